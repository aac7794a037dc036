"""Compare the processor time of a context after a long history with that after a short one.

    python -m bench.long_history FILE [--data DIRECTORY] [--turns 100]

`bench/harness/histories.py` names the data sets. Two users get the first 500 and 5,000 messages of the file, and then
the same further turns. Only the context of each turn is measured. A `--data` directory is filled once. Linux only.
"""

import argparse
import time
from itertools import groupby
from pathlib import Path

import memql
from bench.chat_turn import WARM_UP_TURNS, list_turns, read_server_cpu_seconds
from bench.harness.histories import read_histories
from bench.harness.measure import print_line

SHORT, LONG = 500, 5_000
_SETTLING_SECONDS = 0.2
"""The stores apply a turn in the background, which isn't the context's work."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--data", type=Path)
    parser.add_argument("--turns", type=int, default=100)
    options = parser.parse_args()
    turns, seconds = list(list_turns(read_histories(options.file))), dict.fromkeys((SHORT, LONG), 0.0)
    with memql.open(options.data) as db:
        users = {count: db.user(f"user{count}") for count in seconds}
        for count, user in users.items():
            loaded = [] if user.memories(limit=1) else turns[: count // 2]
            for key, own in groupby(loaded, key=lambda turn: f"{turn.user}/{turn.conversation}"):
                user.add([message for turn in own for message in turn.messages], conversation=key)
                user.memories(limit=1)
        for number, turn in enumerate(turns[LONG // 2 :][: WARM_UP_TURNS + options.turns]):
            for count, user in users.items():
                user.conversation("measured").append(turn.messages)
                user.search(turn.messages[0]["content"], limit=1)
                time.sleep(_SETTLING_SECONDS)
                start = read_server_cpu_seconds(db)
                user.context(turn.next_question)
                seconds[count] += (read_server_cpu_seconds(db) - start) * (number >= WARM_UP_TURNS)
    for count, total in seconds.items():
        print_line(f"CPU of a context after {count:,} messages: {1_000 * total / options.turns:.0f} ms")
    print_line(f"ratio: {seconds[LONG] / seconds[SHORT]:.2f}")


if __name__ == "__main__":
    main()
