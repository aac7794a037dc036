"""Read files in child processes, where one that takes too much time or memory, or crashes a library, harms no other.

A request is a line of JSON and the bytes of the file, and its result is a line of JSON. `worker` is the other end.
"""

import atexit
import os
import signal
import subprocess
import sys
import threading
from collections import deque
from contextlib import suppress
from dataclasses import replace

from pydantic import TypeAdapter

from memql.errors import Problem
from server.config.import_limits import ImportLimits
from server.importers.documents.document import (
    RECOGNIZED,
    ConversionRequest,
    ConversionResult,
    Document,
    Mail,
    remove_notion_id,
)
from server.importers.lines import RefusedInputError, create_limit_problem
from server.importers.sources import ReadOptions, Source
from server.installation import find_missing_extra

MAX_PROCESSES = 2
"""Files that are read at once. Each may take `imports.reader_memory_bytes`."""
MAX_WAITING_FILES = 6
"""Files that may wait for a process. Each blocks a thread."""

_LARGE_BYTES = 2_000_000
"""A process is ended after a file or a text of this size, since it would keep the memory."""
_PROGRAM = "import sys; sys.path[:] = sys.argv[1:]; from server.importers.documents.worker import main; main()"
_VARIABLES = ("PYTHON", "LD_", "DYLD_", "LANG", "LC_")
"""Prefixes of the environment variables that a child gets. Others may have keys."""
_REQUEST = TypeAdapter(ConversionRequest)
_RESULT = TypeAdapter[ConversionResult](ConversionResult)

_admissions = threading.Semaphore(MAX_PROCESSES + MAX_WAITING_FILES)
_slots = threading.Semaphore(MAX_PROCESSES)
_idle_processes: deque[subprocess.Popen[bytes]] = deque()
os.register_at_fork(after_in_child=_idle_processes.clear)


def convert_document(format_: str, source: Source, options: ReadOptions) -> Document:
    """Return a file of one of `CONVERTED_FORMATS` other than mail as a document. Raise `RefusedInputError`."""
    if format_ == "image" and (problem := find_missing_extra("ocr", "reading scans and photos")):
        raise RefusedInputError(problem)
    document = _convert(format_, source.read_bytes(options), options)
    assert isinstance(document, Document)
    return replace(document, title=document.title or remove_notion_id(source.path.stem) or source.name)


def convert_mail(data: bytes, options: ReadOptions) -> Mail:
    """Return the mail with these headers and this body. Raise `RefusedInputError`."""
    mail = _convert("mail", data, options)
    assert isinstance(mail, Mail)
    return mail


def create_time_problem(limits: ImportLimits) -> Problem:
    message = f"reading it takes more than {limits.reader_seconds:g} seconds"
    return create_limit_problem(message, "imports.reader_seconds", "split it")


@atexit.register
def stop_idle_processes() -> None:
    while _idle_processes:
        _stop(_idle_processes.pop())


def _convert(format_: str, data: bytes, options: ReadOptions) -> Document | Mail:
    request = ConversionRequest(format_, len(data), options.encoding, options.is_upload, options.import_limits)
    if not _admissions.acquire(blocking=False):
        raise RefusedInputError(Problem("BUSY", "too many files are being read", "", "send it again in a minute"))
    try:
        with _slots:
            result = _send(_take_process(), request, data)
    finally:
        _admissions.release()
    if isinstance(result, Problem):
        raise RefusedInputError(result)
    return result


def _take_process() -> subprocess.Popen[bytes]:
    with suppress(IndexError):
        while (process := _idle_processes.pop()).poll() is not None:
            _stop(process)
        return process
    if problem := find_missing_extra("documents", "reading documents and mail"):
        raise RefusedInputError(problem)
    environment = {name: value for name, value in os.environ.items() if name.startswith(_VARIABLES)}
    # openpyxl imports NumPy, which would reserve memory for a thread on each processor.
    environment["OPENBLAS_NUM_THREADS"] = "1"
    command, pipe = [sys.executable, "-P", "-c", _PROGRAM, *sys.path], subprocess.PIPE
    return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, env=environment)


def _send(process: subprocess.Popen[bytes], request: ConversionRequest, data: bytes) -> ConversionResult:
    """Return the result of a request. There is no timeout here: the child sets a timer, at which the kernel ends it."""
    assert process.stdin
    assert process.stdout
    is_reusable = False
    try:
        with suppress(BrokenPipeError):
            process.stdin.writelines([_REQUEST.dump_json(request), b"\n", data])
            process.stdin.flush()
        if not (line := process.stdout.readline()).endswith(b"\n"):
            return _describe_exit(process.wait(), request.limits)
        result = _RESULT.validate_json(line)
        has_met_limit = isinstance(result, Problem) and result.code == "LIMIT_EXCEEDED"
        is_reusable = max(len(data), len(line)) < _LARGE_BYTES and not has_met_limit
        if request.is_upload and (request.format == "image" or RECOGNIZED.encode() in line):
            is_reusable = False  # A server would keep the models of OCR in memory.
        return result
    finally:
        if is_reusable:
            _idle_processes.append(process)
        else:
            _stop(process)


def _describe_exit(status: int, limits: ImportLimits) -> Problem:
    if status == -signal.SIGALRM:
        return create_time_problem(limits)
    # Libraries in C abort when they get no memory, which looks like any other crash.
    message = (
        f"its reader ended with status {status}: it is damaged, or needs over {limits.reader_memory_bytes:,} bytes"
    )
    return create_limit_problem(f"{message} of memory", "imports.reader_memory_bytes", "save it again, split it")


def _stop(process: subprocess.Popen[bytes]) -> None:
    with suppress(BrokenPipeError), process:
        process.kill()
