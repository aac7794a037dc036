"""Measure how fast documents fill types, with a scripted model that takes one second for each call.

    python -m bench.extraction [--documents 200] [--words 500]

The second row reads one document at a time. Both must give the same graph. The script measures the protocol, and
says nothing about the quality of a model.
"""

import argparse
import hashlib
import random
import time
from collections.abc import Mapping, Sequence
from typing import Any

import memql
from tests.harness.scripted_claims import TYPES, read_graph, serve_claims

_CALL_SECONDS = 1.0
_WAITING = "{ position(waitForMemories: true) operations { modelBacklog { waitingEvents } } }"
_FILLER = "The weather was mild that week, and the meeting ended early."
_STATEMENTS = (
    "{firm} was founded in {year}.",
    "{firm} makes {product}.",
    "{firm} stopped making {product}.",
    "{firm} is based in {town}.",
    "{firm} belongs to {other}.",
)


def write_documents(count: int, words: int) -> list[str]:
    """Return notes that tell of the same firms again and again, so that their order matters."""
    chance = random.Random(0)
    firms = [f"Firm{number}" for number in range(60)]

    def write_paragraph(filler_count: int) -> str:
        firm, other = chance.sample(firms, 2)
        values = {"year": chance.randint(1900, 2020), "product": chance.choice(("valves", "pumps", "boats"))}
        statement = chance.choice(_STATEMENTS).format(
            firm=firm, other=other, town=f"Town{chance.randrange(20)}", **values
        )
        return " ".join([statement, *[_FILLER] * filler_count])

    return ["\n\n".join(write_paragraph(words // 55 - 1) for _ in range(5)) for _ in range(count)]


def measure(name: str, documents: Sequence[str], extra_settings: Mapping[str, Any]) -> float:
    """Print the figures, and return the seconds from the first put until the graph is complete."""
    with serve_claims() as (model, settings), memql.open(settings=settings | extra_settings, timeout=600) as db:
        model.failure = lambda _: time.sleep(_CALL_SECONDS)
        db.apply_typedefs(TYPES)

        start = time.perf_counter()
        for key, text in enumerate(documents):
            db.put_document(f"note{key}", text, domain="organization")
        while db.graphql(_WAITING)["operations"]["modelBacklog"]["waitingEvents"]:
            time.sleep(0.2)
        db.graphql(_WAITING)  # The nodes follow the last claims.
        seconds = time.perf_counter() - start

        nodes, relations = read_graph(db)
        digest = hashlib.sha256(repr(([sorted(node.items()) for node in nodes], relations)).encode()).hexdigest()[:8]
        graph = f"{len(nodes)} nodes and {len(relations)} relations with the digest {digest}"
        print(f"{name}: {seconds:.0f} s, {len(model.documents)} calls, {graph}", flush=True)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--documents", type=int, default=200)
    parser.add_argument("--words", type=int, default=500, help="of each document")
    options = parser.parse_args()

    documents = write_documents(options.documents, options.words)
    together = measure("on the defaults", documents, {})
    alone = measure("one at a time", documents, {"limits.model_concurrency": 1})
    print(f"{alone / together:.1f}x as fast")


if __name__ == "__main__":
    main()
