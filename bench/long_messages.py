"""Measure what one user's long message costs, and how long it makes another user wait.

    python -m bench.long_messages [FILE…]

One user adds a log, prose, a list of names, or each of the files. Until that is a memory, another user repeats the turn
of a chat: `add`, then `context`. The slowest turn is compared with one on the idle server. The CPU time is that of the
server for the first 24 kB alone. Needs Linux.
"""

import argparse
import os
import threading
import time
from contextlib import suppress
from itertools import count
from pathlib import Path

import memql
from memql.client import Database

LONG_CHARACTERS, CPU_CHARACTERS = 200_000, 24_000
_NUMBERS = count()


def create_texts() -> dict[str, str]:
    log = (
        f"2026-03-01T10:{n // 60:02}:{n % 60:02} INFO worker-{n % 4} processed batch {n} in {n % 90} ms"
        for n in range(3_600)
    )
    names = [
        "".join("bdklmnrstv"[int(digit)] + "aeiou"[n % 5] for digit in str(n)).title() for n in range(1_000, 6_000)
    ]
    prose = (f"Last week I met {name} at the market, and we talked about the new bridge." for name in names)
    return {"log": "\n".join(log), "prose": " ".join(prose), "names": ", ".join(names)}


def time_turn(db: Database, user_id: str, text: str) -> float:
    started_at, user = time.perf_counter(), db.user(user_id)
    user.add(text, conversation=f"c{next(_NUMBERS)}")
    user.context("Where do I live?")
    return time.perf_counter() - started_at


def read_server_cpu(db: Database) -> float:
    """Return the CPU seconds of the processes that have the data directory in their command line."""
    ticks = 0
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.fsencode(str(db.path)) in (process / "cmdline").read_bytes():
                ticks += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("files", type=Path, nargs="*")
    texts = {file.name: file.read_text() for file in parser.parse_args().files} or create_texts()
    with memql.open() as db:
        idle = min(time_turn(db, "bob", "I live in Porto.") for _ in range(5))
        for name, text in texts.items():
            cpu_before = read_server_cpu(db)
            time_turn(db, f"short {name}", text[:CPU_CHARACTERS])
            cpu = read_server_cpu(db) - cpu_before
            paste = threading.Thread(target=time_turn, args=(db, f"long {name}", text[:LONG_CHARACTERS]))
            paste.start()
            turns = []
            while paste.is_alive():
                time.sleep(0.2)
                turns.append(time_turn(db, "bob", "I live in Porto."))
            slowest = max(turns)
            print(
                f"{name}: slowest of {len(turns)} turns {slowest:.2f} s, {slowest / idle:.0f} × idle; CPU {cpu:.2f} s"
            )


if __name__ == "__main__":
    main()
