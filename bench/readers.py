"""Measure the time and memory of reading a document, and one with ten times the pages.

    python -m bench.readers [PAGES]

A page has about 2,500 characters, or 40 rows, or is one mail. Each file is read by a new process, after a small one has
loaded the libraries. Time is that of the processors, and memory is the peak, each of the importing process and its
reader together. It needs Linux.
"""

import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from server.importers.documents.reader_processes import stop_idle_processes
from server.importers.inputs import create_source, open_file
from server.importers.lines import EventLine
from server.importers.sources import ReadOptions
from tests.harness.document_files import create_docx, create_mail, create_mbox, create_pdf, create_xlsx, draw, paragraph

LINE = "the shop takes back sheets of tin within fourteen days if they are not cut or"


def create_file(suffix: str, count: int) -> bytes:
    pages = [
        (f"Part {page}", [f"Rule {page}-{n}: {' '.join([LINE] * 4)} bent." for n in range(8)]) for page in range(count)
    ]
    match suffix:
        case "pdf":
            body = "".join(draw(LINE, 100 + 12 * (line + line // 4)) for line in range(32))
            return create_pdf(*(draw(title, 70, size=16) + body for title, _ in pages))
        case "docx":
            return create_docx(*(paragraph(title, "Clause") + "".join(map(paragraph, texts)) for title, texts in pages))
        case "xlsx":
            return create_xlsx([f"Sheet of tin {row}", row, row / 8, "in stock"] for row in range(40 * count))
        case "html":
            return "".join(f"<h2>{title}</h2><p>{'<p>'.join(texts)}" for title, texts in pages).encode()
        case "mbox":
            return create_mbox(
                *(create_mail("\n\n".join(texts), Message_ID=f"<{n}@a>") for n, (_, texts) in enumerate(pages))
            )
    return "".join("\n\n".join([f"## {title}", *texts, ""]) for title, texts in pages).encode()


def read(path: Path) -> None:
    for input_file in open_file(create_source(path), ReadOptions()):
        assert all(isinstance(line, EventLine) for line in input_file.read_lines())


def measure(small: Path, path: Path) -> None:
    """Print the seconds and the megabytes."""
    read(small)
    children = Path("/proc/thread-self/children").read_text().split()
    start = time.process_time() + sum(
        int(Path(f"/proc/{id_}/schedstat").read_text().split()[0]) / 1e9 for id_ in children
    )
    read(path)
    stop_idle_processes()
    reader = resource.getrusage(resource.RUSAGE_CHILDREN)
    kilobytes = int(Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0]) + reader.ru_maxrss
    print(time.process_time() + reader.ru_utime + reader.ru_stime - start, kilobytes / 1024)


def measure_median(small: Path, path: Path) -> list[float]:
    """Return the figures of the middle one of three runs."""
    command = [sys.executable, "-m", "bench.readers", small, path]
    return sorted([*map(float, subprocess.check_output(command).split())] for _ in range(3))[1]


def main(pages: int = 100) -> None:
    print(f"| format | {pages:,} pages | {10 * pages:,} pages | time | memory |\n|---|--:|--:|--:|--:|")
    with tempfile.TemporaryDirectory() as folder:
        for suffix in ("pdf", "docx", "xlsx", "html", "mbox", "md"):
            paths = {count: Path(folder, f"{count}.{suffix}") for count in (1, pages, 10 * pages)}
            for count, path in paths.items():
                path.write_bytes(create_file(suffix, count))
            few, many = (measure_median(paths[1], paths[count]) for count in (pages, 10 * pages))
            figures = " | ".join(f"{seconds:.2f} s, {megabytes:.0f} MB" for seconds, megabytes in (few, many))
            print(f"| {suffix} | {figures} | {many[0] / few[0]:.1f}× | {many[1] / few[1]:.1f}× |", flush=True)


if __name__ == "__main__":
    if len(sys.argv) == 3:
        measure(*map(Path, sys.argv[1:]))
    else:
        main(*map(int, sys.argv[1:]))
