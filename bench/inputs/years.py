"""Reads the simulated founder `morgan` of DolphinBench (mem0), for `bench.years`.

The entry has `messages` (`id`, `time`, `text`) and `orders` (`text`, `day`, `facts`). Each fact has its `statement`,
and the IDs of the `messages` that tell it.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from bench.inputs.files import Entry

PERSONA = "morgan"
_NAME_STATEMENT = "The user is "
"""An application knows its user's name, so a prompt doesn't need that fact."""


def build_years(checkout: Path) -> list[Entry]:
    folder = checkout / "registry" / "personas" / PERSONA
    sessions = _load(folder / "life_sim.yaml")["sessions"]
    facts = {fact["id"]: fact for fact in _load(folder / "facts.yaml")["facts"]}
    tests = map(_load, sorted((checkout / "tests" / PERSONA).glob("*.yaml")))
    return [
        {
            "name": PERSONA,
            "messages": [
                {"id": session["id"], "time": session["narrative_date"], "text": "\n\n".join(session["messages"])}
                for session in sessions
            ],
            "orders": [_convert_order(test, facts) for test in tests],
        }
    ]


def _load(path: Path) -> Any:
    # This loader keeps every value as a text, so an ID such as 000010 doesn't become an octal number.
    return yaml.load(path.read_text("utf-8"), Loader=yaml.CBaseLoader)


def _convert_order(test: Entry, facts: Mapping[str, Entry]) -> Entry:
    needed = [facts[number] for number in test["load_bearing_facts"]]
    needed = [fact for fact in needed if not fact["statement"].startswith(_NAME_STATEMENT)] or needed
    return {
        "text": test["test"],
        "day": test["narrative_anchor_date"][:10],
        "facts": [{"statement": fact["statement"], "messages": fact["source_session_ids"]} for fact in needed],
    }
