"""Measure what a large catalog of names costs: a chat turn, and the time to load it.

    python -m bench.names [--sizes 1000,1000000] [--turns 20]

A tenth of the names are equal, and a tenth begin with the same common word. The others have three English words.
"""

import argparse
import random
import time
from collections.abc import Iterator
from itertools import islice

import wordfreq

import memql
from bench.harness.turns import read_server_cpu_seconds
from memql.client import Database

_TYPES = "type Product @node(domain: ORGANIZATION, vectors: false, words: false) @context { name: String! @name }"
_WAIT = "{ position(waitForMemories: true) }"
_BATCH = 1_000
_REQUESTS = {
    "no name": "My sister is coming over next weekend, and I wonder what we could cook together.",
    "one name": "do you have the ridge tent",
    "a typo": "How much is the Rigde Tent?",
    "a common first word": "We are flying to New Zealand with a new suitcase.",
    "an equal name": "How much is the Gift Card?",
}


def generate_names() -> Iterator[str]:
    generator = random.Random(0)
    words = [word.title() for word in wordfreq.top_n_list("en", 25_000, "small")[200:] if word.isalpha()]
    yield "Ridge Tent"
    while True:
        yield "Gift Card"
        yield " ".join(["New", *generator.choices(words, k=2)])
        for _ in range(8):
            yield " ".join(generator.choices(words, k=3))


def measure_turn(db: Database, owner: str, request: str, turns: int) -> float:
    """Return the server's CPU milliseconds for a context and a stored message, with the work in the background."""
    user = db.user(owner)
    start = read_server_cpu_seconds(db)
    for number in range(turns):
        user.context(request)
        user.add(request, conversation=str(number))
        db.graphql(_WAIT)
    return (read_server_cpu_seconds(db) - start) * 1_000 / turns


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sizes", default="1000,1000000", help="ascending multiples of 1,000")
    parser.add_argument("--turns", type=int, default=20)
    options = parser.parse_args()
    names = generate_names()
    count = 0
    with memql.open() as db:
        db.apply_typedefs(_TYPES)
        for size in map(int, options.sizes.split(",")):
            start = read_server_cpu_seconds(db)
            for _ in range(count, size, _BATCH):
                db.execute("UNWIND $names AS name CREATE (:Product {name: name})", names=list(islice(names, _BATCH)))
            count = size
            wait_until_idle(db)
            print(f"{size:,} names: loaded in {read_server_cpu_seconds(db) - start:.0f} s of CPU", flush=True)
            measure_turn(db, f"warm-{size}", _REQUESTS["a typo"], 3)
            for number, (title, request) in enumerate(_REQUESTS.items()):
                print(
                    f"  {title:20} {measure_turn(db, f'{number}-{size}', request, options.turns):4.0f} ms", flush=True
                )


def wait_until_idle(db: Database) -> None:
    before = -1.0
    while (now := read_server_cpu_seconds(db)) > before + 0.1:
        before = now
        time.sleep(2)


if __name__ == "__main__":
    main()
