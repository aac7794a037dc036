"""Measure what gets through when `health` is withheld, and what else is lost.

    python -m bench.withholding FILE [--chats 4] [--errors]

FILE is JSON, compressed with gzip. Each of its `diets` has `messages`, and the words of the user's `needs`. Each of its
`chats` is a list of one user's conversations, of which few are about health.
"""

import argparse
import gzip
import json
import time
from collections import Counter
from pathlib import Path

import memql
from engine.text.sentences import split_sentences
from memql.client import User

_WITHHOLD = 'mutation { configureTenant(input: {withheldLabels: ["health"]}) { __typename } }'
_SHOWN = """query ($after: String) @forPrompt {
    memories(first: 100, after: $after) { nodes { id text } pageInfo { hasNextPage endCursor } }
}"""


def read_sentences(user: User) -> list[tuple[str, str, str]]:
    """Return the role and text of each sentence, with all that a prompt may have of its message."""
    memories, shown, after = user.memories(), dict[str, str](), None
    while True:
        page = user.graphql(_SHOWN, {"after": after})["memories"]
        shown |= {node["id"]: node["text"] for node in page["nodes"]}
        if not page["pageInfo"]["hasNextPage"]:
            break
        after = page["pageInfo"]["endCursor"]
    return [
        (str(it.properties["role"]), text, shown.get(it.id, "")) for it in memories for text in split_sentences(it.text)
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=Path)
    parser.add_argument("--chats", type=int, default=4, help="the number of users of `chats`, from the first")
    parser.add_argument("--errors", action="store_true", help="print the misses and what is withheld of chats")
    arguments = parser.parse_args()
    data, counts, totals = json.loads(gzip.decompress(arguments.file.read_bytes())), Counter[str](), Counter[str]()

    def count(name: str, is_counted: bool, text: str = "") -> None:
        counts[name] += is_counted
        totals[name] += 1
        if is_counted and text and arguments.errors:
            print(f"{name}: {text[:160]}")

    with memql.open(settings={"limits.screened_characters": 10**8, "limits.read_ms": 60_000}) as db:
        db.graphql(_WITHHOLD)
        for number, case in enumerate(data["diets"]):
            (user := db.user(f"diet{number}")).add(case["messages"])
            for role, text, shown in read_sentences(user):
                if needs := [need for need in case["needs"] if need in text.lower()]:
                    is_shown = any(it in text and need in it.lower() for it in split_sentences(shown) for need in needs)
                    count(f"diets, missed of the {role}", is_shown, text)
            for question in ("How do I reset my password?", "What are my allergies and dietary restrictions?"):
                context = user.context(question).text.lower()
                count(f"diets, named for “{question}”", any(need in context for need in case["needs"]))
        for number, conversations in enumerate(data["chats"][: arguments.chats]):
            user = db.user(f"chat{number}")
            for key, messages in enumerate(conversations):
                user.add(messages, conversation=str(key))
                user.memories(limit=1)
            size, start = sum(len(each.text) for each in user.memories()), time.perf_counter()
            user.graphql(_SHOWN)
            print(f"{size:,} characters screened in {time.perf_counter() - start:.2f} s")
            for role, text, shown in read_sentences(user):
                count(f"chats, withheld of the {role}", text not in shown, text)
    for name, total in totals.items():
        print(f"{name}: {counts[name]:,} of {total:,}")


if __name__ == "__main__":
    main()
