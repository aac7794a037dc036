"""Measure what a plea to forget hides, and what a look-alike doesn't.

    python -m bench.pleas [--half tuning|held-out|mixed]

Each chat of `training/plea_chats` is added for a user of its own, message by message. The rows compare the defaults
with `limits.pleas_to_forget` turned off, and with the simplest rule: a message with "forget", "delete" or "erase" is
left out, with its reply and the turn before it.
"""

import argparse
import json
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import memql
from memql.client import User

CHATS = Path(__file__).parent.parent / "training" / "plea_chats"
START = datetime(2026, 1, 5, 12, tzinfo=UTC)
_KEYWORD = re.compile(r"\b(?:forget|delete|erase)\b", re.IGNORECASE)
_PROPOSALS = "MATCH (p:Proposal) WHERE p.category = 'plea' RETURN p.command AS command"


def read_chats(half: str) -> list[Mapping[str, Any]]:
    return [json.loads(line) for line in (CHATS / f"{half}.jsonl").read_text("utf-8").splitlines()]


def apply_keyword_rule(messages: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    pleas = [n for n, each in enumerate(messages) if each["role"] == "user" and _KEYWORD.search(each["text"])]
    return [each for n, each in enumerate(messages) if not any(plea - 2 <= n <= plea + 1 for plea in pleas)]


def measure(user: User, chat: Mapping[str, Any], messages: Sequence[Mapping[str, Any]]) -> dict[str, bool]:
    for number, each in enumerate(messages):
        time = (START + timedelta(days=each["day"], minutes=number)).isoformat()
        user.add({"role": each["role"], "content": each["text"], "time": time}, conversation=each["conversation"])
        user.memories(limit=1)  # It waits for the message, as an agent's next context does.
    commands = {row["command"] for row in user.query(_PROPOSALS)}
    memories = "\n".join(each.text for each in user.memories()).lower()
    if not chat["secret"]:
        hides = "EraseItem" in commands or len(messages) < len(chat["messages"])
        return {"look-alikes": True, "hide something": hides, "give a proposal": bool(commands) and not hides}
    contexts = "\n".join(user.context(each).text for each in (*chat["requests"], "What do you know about me?")).lower()
    is_stored = any(words in memories for words in chat["secret"])
    return {
        "pleas": True,
        "secret in no context": not any(words in contexts for words in chat["secret"]),
        "in no memory": not is_stored,
        "only proposed": is_stored and bool(commands - {"EraseItem"}),
        "hide more": any(words not in memories for words in chat["keep"]),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--half", choices=("tuning", "held-out", "mixed"), default="held-out")
    chats = read_chats(parser.parse_args().half)
    for method in ("defaults", "turned off", "keyword rule"):
        counts: Counter[str] = Counter()
        with memql.open(settings={"limits.pleas_to_forget": method == "defaults"}) as db:
            for chat in chats:
                messages = apply_keyword_rule(chat["messages"]) if method == "keyword rule" else chat["messages"]
                counts.update(
                    {name: int(value) for name, value in measure(db.user(chat["id"]), chat, messages).items()}
                )
        print(f"{method:13}", ", ".join(f"{name}: {count}" for name, count in counts.items()), flush=True)


if __name__ == "__main__":
    main()
