"""Measure how rightly a language model fills types from careless chats.

    python -m bench.careless [--url http://127.0.0.1:8640/v1] [--model NAME] [--half tuning|held-out]

The key of the API is read from MEMQL_LLM_KEY. Each chat is that of a user of its own, and each message is read before
the next is added. The chats and their records are model-written and model-labelled, by writers who had seen only the
types. Their people and firms don't exist.
"""

import argparse
import json
import tempfile
from collections import Counter
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import memql
from bench.careless.scoring import Node, Verdict, judge
from bench.model_month import TIMEOUT_SECONDS, wait_for_model
from memql.client import Database, User

FOLDER = Path(__file__).parent
_LABELS = ("Contact", "Firm", "Deal", "Animal", "Volunteer")
_RELATION_FIELDS = {"WORKS_AT": "employer", "SOLD_TO": "customer", "FOSTERED_BY": "foster"}
_NODES = """MATCH (n) WHERE any(label IN labels(n) WHERE label IN $labels)
RETURN elementId(n) AS id, labels(n) AS labels, properties(n) AS properties"""
_RELATIONS = "MATCH (a)-[r]->(b) WHERE type(r) IN $types RETURN elementId(a) AS a, type(r) AS type, elementId(b) AS b"
_PROPOSALS = "MATCH (p:Proposal) WHERE p.category IN ['claim', 'plea'] RETURN p.text AS text"


def read_nodes(user: User) -> list[Node]:
    rows = list(user.query(_NODES, {"labels": list(_LABELS)}))
    values = {row["id"]: dict(row["properties"]) for row in rows}
    for row in user.query(_RELATIONS, {"types": list(_RELATION_FIELDS)}):
        values[row["a"]][_RELATION_FIELDS[row["type"]]] = row["b"]
    return [Node(row["id"], next(it for it in row["labels"] if it in _LABELS), values[row["id"]]) for row in rows]


def measure_chat(db: Database, chat: Mapping[str, Any]) -> list[Verdict]:
    user = db.user(chat["id"])
    for message in chat["messages"]:
        user.add({"role": "user", "content": message["text"], "time": message["time"]}, conversation="notes")
        wait_for_model(user)
    db.graphql("{ position(waitForMemories: true) }")  # The nodes follow their claims.

    verdicts = list(judge(read_nodes(user), chat["records"]))
    return verdicts + [Verdict("in Review", "", "", row["text"]) for row in user.query(_PROPOSALS)]


def measure_types(
    name: str, chats: Sequence[Mapping[str, Any]], settings: Mapping[str, Any], root: Path
) -> list[Verdict]:
    with memql.open(root / name, settings=settings, timeout=TIMEOUT_SECONDS) as db, ThreadPoolExecutor() as pool:
        db.apply_typedefs((FOLDER / f"{name}.graphql").read_text("utf-8"))
        results = pool.map(partial(measure_chat, db), [chat for chat in chats if chat["types"] == name])
        return [verdict for verdicts in results for verdict in verdicts]


def print_figures(verdicts: Sequence[Verdict]) -> None:
    for verdict in verdicts:
        if verdict.outcome != "right":
            print(*filter(None, map(str, verdict)), sep=" | ")

    counts = Counter(verdict.outcome for verdict in verdicts)
    stored_share = counts["right"] / (counts["right"] + counts["missing"])
    wrong_share = counts["wrong"] / max(counts["right"] + counts["wrong"], 1)
    print(", ".join(f"{outcome}: {counts[outcome]}" for outcome in ("right", "missing", "wrong", "in Review")))
    print(f"{stored_share:.1%} of the right values are stored, and {wrong_share:.1%} of the stored ones are wrong")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--url", default="https://api.openai.com/v1", help="the model's API")
    parser.add_argument("--model", default="gpt-4.1-mini")
    parser.add_argument("--half", choices=("tuning", "held-out"), default="held-out")
    parser.add_argument("--data", type=Path, help="keep the data in this new directory")
    options = parser.parse_args()

    chats = json.loads((FOLDER / f"{options.half}.json").read_text("utf-8"))
    settings = {
        "language_model": "openai",
        "llm.base_url": options.url,
        "llm.model": options.model,
        "llm.timeout_seconds": TIMEOUT_SECONDS,
        "limits.model_gather_ms": 0,
    }
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor() as pool:
        measure = partial(measure_types, chats=chats, settings=settings, root=options.data or Path(folder))
        results = pool.map(measure, sorted({chat["types"] for chat in chats}))
        print_figures([verdict for verdicts in results for verdict in verdicts])


if __name__ == "__main__":
    main()
