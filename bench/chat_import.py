"""Measure the import of a user's history through the Python client, until all of it can be searched.

    python -m bench.chat_import FILE [--all] [--messages N] [--set NAME=VALUE]

`bench/harness/histories.py` names the data sets. The longest history is imported, with one `add` for each conversation.
The processor time is that of the client and of all threads of the server. The disk space is that of the tenant's
files after the server has stopped. Linux only.
"""

import argparse
import tempfile
import time
from collections import Counter
from pathlib import Path

import memql
from bench.harness.histories import History, read_histories
from bench.harness.measure import print_line
from bench.harness.turns import read_server_cpu_seconds
from memql.client import User

CONVERSATIONS_PER_SEARCH = 3
"""A search waits for the memories of the added messages, but not for as long as a whole history takes."""


def import_history(user: User, history: History, max_messages: int | None) -> int:
    """Add the conversations, and wait until they can be searched. Return the number of their messages."""
    count = 0
    for number, messages in enumerate(history.conversations):
        user.add(messages, conversation=f"c{number}")
        count += len(messages)
        if max_messages and count >= max_messages:
            break
        if number % CONVERSATIONS_PER_SEARCH == 0:
            user.search("anything")
    user.search("anything")
    return count


def measure_files(tenant_folder: Path) -> Counter[str]:
    """Return the bytes of each part of a tenant, such as `journal` for `journal.db` and `journal.head`."""
    sizes: Counter[str] = Counter()
    for path in tenant_folder.rglob("*"):
        if path.is_file():
            sizes[path.relative_to(tenant_folder).parts[0].partition(".")[0]] += path.stat().st_size
    return sizes


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--all", action="store_true", help="import every history, each for a user of its own")
    parser.add_argument("--messages", type=int, help="end a history after the conversation that reaches this number")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = parser.parse_args()
    histories = read_histories(options.file)
    if not options.all:
        histories = [max(histories, key=lambda each: sum(map(len, each.conversations)))]
    with tempfile.TemporaryDirectory() as directory:
        with memql.open(directory, settings=dict(each.split("=", 1) for each in options.set)) as db:
            first_user = db.user("first")
            first_user.add([{"role": "user", "content": "I moved to Porto last week."}])
            first_user.search("Porto")  # The models are loaded now.
            client_start, server_start = time.process_time(), read_server_cpu_seconds(db)
            count = sum(
                import_history(db.user(f"user{number}"), history, options.messages)
                for number, history in enumerate(histories)
            )
            client, server = time.process_time() - client_start, read_server_cpu_seconds(db) - server_start
        sizes = measure_files(Path(directory, "tenants", "default"))
    print_line(f"{count} messages")
    print_line(f"CPU of the import: {client + server:.1f} s (client {client:.1f}, server {server:.1f})")
    print_line(f"CPU of a message: {(client + server) * 1000 / count:.1f} ms")
    print_line(f"disk: {sizes.total() / 1e6:.1f} MB, or {sizes.total() / 1e3 / count:.1f} kB for a message")
    for part, size in sizes.most_common():
        print_line(f"  {part}: {size / 1e6:.1f} MB")


if __name__ == "__main__":
    main()
