"""Measure the import of a user's history through the Python client, until all of it can be searched.

    python -m bench.chat_import FILE [--messages N] [--set NAME=VALUE]

FILE is as for `bench/chat_turn.py`; its longest history is imported, with one `add` for each conversation. The
processor time is that of the client and of all threads of the server. Linux only.
"""

import argparse
import time
from pathlib import Path

import memql
from bench.chat_turn import read_server_cpu_seconds
from bench.harness.histories import read_histories
from bench.harness.measure import print_line

CONVERSATIONS_PER_SEARCH = 3
"""A search waits for the memories of the added messages, but not for as long as a whole history takes."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--messages", type=int, help="stop after the conversation that reaches this number")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = parser.parse_args()
    history = max(read_histories(options.file), key=lambda each: sum(map(len, each.conversations)))
    with memql.open(settings=dict(each.split("=", 1) for each in options.set)) as db:
        first_user, user, count = db.user("first"), db.user("imported"), 0
        first_user.add([{"role": "user", "content": "I moved to Porto last week."}])
        first_user.search("Porto")  # The models are loaded now.
        client_start, server_start = time.process_time(), read_server_cpu_seconds(db)
        for number, messages in enumerate(history.conversations):
            user.add(messages, conversation=f"c{number}")
            count += len(messages)
            if options.messages and count >= options.messages:
                break
            if number % CONVERSATIONS_PER_SEARCH == 0:
                user.search("anything")
        user.search("anything")
        client, server = time.process_time() - client_start, read_server_cpu_seconds(db) - server_start
    print_line(f"{count} messages")
    print_line(f"CPU of the import: {client + server:.1f} s (client {client:.1f}, server {server:.1f})")
    print_line(f"CPU of a message: {(client + server) * 1000 / count:.1f} ms")


if __name__ == "__main__":
    main()
