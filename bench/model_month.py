"""Add a month of chat with or without a language model, and print the contexts of its checks for a judge.

    python -m bench.model_month bench/model_months/held-out.json [--url http://127.0.0.1:8640/v1] [--later]

The key of the API is read from MEMQL_LLM_KEY. Each conversation is added whole, and read before the next.
"""

import argparse
import json
import tempfile
import time
from collections.abc import Mapping
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import memql
from memql.client import Database, User

type Month = Mapping[str, Any]

BUDGETS, NOW, TIMEOUT_SECONDS = (1_000, 500), datetime.fromisoformat("2026-07-01T12:00Z"), 3_000
_WAITING = "MATCH (s:Stream) WHERE s.facts_read < s.consolidated RETURN s.id"
_CONSOLIDATE = """mutation ($after: ID) {
  consolidate(input: {after: $after}) { ... on ConsolidatePayload { lastEvent } }
}"""


def add_month(user: User, month: Month) -> None:
    for number, conversation in enumerate(month["conversations"]):
        start = datetime.fromisoformat(conversation["time"])
        messages = [
            {"role": role, "content": text, "time": (start + timedelta(minutes=minute)).isoformat()}
            for minute, turn in enumerate(conversation["turns"])
            for role, text in zip(("user", "assistant"), turn, strict=True)
        ]
        user.add(messages, conversation=f"c{number}")
        wait_for_model(user)


def wait_for_model(user: User) -> None:
    user.search("a search waits for the memories")
    while list(user.query(_WAITING)):
        time.sleep(0.1)


def read_earlier_messages(db: Database) -> None:
    after = None
    while after := db.graphql(_CONSOLIDATE, {"after": after})["consolidate"]["lastEvent"]:
        pass


def print_contexts(user: User, month: Month) -> None:
    for number, check in enumerate(month["checks"], 1):
        print(f"\n# {number}. {check['request']}\nMust: {check['must']}\nMust not: {check['must_not']}")
        for tokens in BUDGETS:
            print(f"## {tokens} tokens\n{user.context(check['request'], max_tokens=tokens, now=NOW)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("month", type=Path)
    parser.add_argument("--url", help="the model's API; without it, no model is used")
    parser.add_argument("--model", default="gpt-4.1-mini")
    parser.add_argument("--later", action="store_true", help="turn the model on after the month, and consolidate")
    parser.add_argument("--data", type=Path, help="keep the data in this new directory")
    arguments = parser.parse_args()
    month = json.loads(arguments.month.read_text("utf-8"))
    settings = {
        "language_model": "openai", "llm.base_url": arguments.url, "llm.model": arguments.model,
        "llm.timeout_seconds": TIMEOUT_SECONDS, "limits.model_gather_ms": 0,
    }  # fmt: skip
    with tempfile.TemporaryDirectory() as folder:
        directory = arguments.data or Path(folder, "data")
        if arguments.later:
            with memql.open(directory) as db:
                add_month(db.user("user", name=month["name"]), month)
        with memql.open(directory, settings=settings if arguments.url else {}, timeout=TIMEOUT_SECONDS) as db:
            user = db.user("user", name=month["name"])
            if arguments.later:
                read_earlier_messages(db)
            else:
                add_month(user, month)
            print_contexts(user, month)


if __name__ == "__main__":
    main()
