"""Measure whether a context tells of a change, among hundreds of other messages.

    python -m bench.changes HISTORIES_JSON [--half tuning|held-out] [--tokens 400] [--data DIRECTORY] [--save FILE]

`tests/cases/texts/changes.json` has 60 changes in everyday words and 60 look-alikes, after which the old statement
still holds. A model that had not seen the code wrote and labelled them; both halves have been used for tuning. Each
user gets 15 of them, and 300 messages of a history (`bench/harness/histories.py`), most after the old statements.
"""

import argparse
import json
from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import cycle, islice
from pathlib import Path

import memql
from bench.contexts import record_history
from bench.harness.histories import History, read_histories
from bench.harness.plain_sentences import find_words

CASES = Path(__file__).parent.parent / "tests/cases/texts/changes.json"
USERS, OTHER_MESSAGES = 4, 300
START = datetime(2025, 1, 1, tzinfo=UTC)


def create_history(other: History, cases: list[dict[str, str]]) -> History:
    conversations = []
    for conversation in other.conversations:
        if sum(map(len, conversations)) < OTHER_MESSAGES:
            conversations.append(conversation)
    for field, place in (("later", len(conversations) // 2), ("old", 3)):
        for number, case in enumerate(cases):
            conversations.insert(place + number, [{"id": f"{field} {number}", "role": "user", "content": case[field]}])
    dated = [
        [{**each, "time": (START + timedelta(days=day)).isoformat()} for each in messages]
        for day, messages in enumerate(conversations)
    ]
    return History(dated, (), [(case["old"], case["later"]) for case in cases if case["kind"] == "changes"])


def create_histories(file: Path, half: str) -> Iterator[tuple[History, list[dict[str, str]]]]:
    """Yield the history of each user, with their cases."""
    first = int(half == "held-out")
    cases = [{**case, "kind": kind} for kind, each in json.loads(CASES.read_text()).items() for case in each[first::2]]
    # With fewer histories than users, some serve twice, so that no case is left out.
    for number, other in enumerate(islice(cycle(read_histories(file)[first::2]), USERS)):
        yield create_history(other, cases[number::USERS]), cases[number::USERS]


def has_statement(text: str, statement: str) -> bool:
    words = find_words(statement)
    return any(len(words & find_words(line)) >= 0.7 * len(words) for line in text.splitlines())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file", type=Path)
    parser.add_argument("--half", choices=("tuning", "held-out"), default="held-out")
    parser.add_argument("--tokens", type=int, default=400)
    parser.add_argument("--data", type=Path, help="keep the memories here, so that the next run need not make them")
    parser.add_argument("--save", type=Path, help="write all contexts to this file, to be read")
    options = parser.parse_args()
    rows = []
    with memql.open(options.data, settings={"limits.memory_wait_ms": 3_600_000}, timeout=3_600) as db:
        for number, (history, own_cases) in enumerate(create_histories(options.file, options.half)):
            user = db.user(f"{options.half}-{number}")
            record_history(user, history)
            for case in own_cases:
                text = user.context(case["request"], max_tokens=options.tokens).text
                shown = " and ".join(field for field in ("old", "later") if has_statement(text, case[field]))
                rows.append({**case, "text": text, "shown": shown or "neither"})
    for kind in ("changes", "look_alikes"):
        print(kind, dict(Counter(row["shown"] for row in rows if row["kind"] == kind)))
    if options.save:
        options.save.write_text(json.dumps(rows))


if __name__ == "__main__":
    main()
