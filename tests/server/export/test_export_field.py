"""The field `export`: parts of limited size, which together are the state at one position."""

from typing import Any

import pytest

from engine.database.export import journal_export

EXPORT = "query ($after: String) { export(after: $after) { lines position lastPosition endCursor } }"


async def test_parts_are_the_state_at_one_position(caller: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """What is written meanwhile is left out. An erasure ends the export, since earlier parts may have its content."""
    monkeypatch.setattr(journal_export, "PART_BYTES", 0)
    texts = ["one", "two", "three"]
    ids = [(await caller.do("remember", text=text))["ids"][0] for text in texts]
    parts = [(await caller.ask(EXPORT))["export"]]
    await caller.do("remember", text="four")
    while cursor := parts[-1]["endCursor"]:
        parts.append((await caller.ask(EXPORT, None, after=cursor))["export"])
    assert len(parts) == 3
    assert {part["lastPosition"] for part in parts} == {3}
    header, *changes, end = [line for part in parts for line in part["lines"]]
    assert (header["position"], end) == (3, {"end": True})
    assert [(line["command"], line["item"]["properties"]["text"]) for line in changes] == [
        ("remember", text) for text in texts
    ]
    await caller.do("erase", selection={"ids": ids[:1]})
    (error,) = await caller.errors(EXPORT, None, after=parts[0]["endCursor"])
    assert error["extensions"]["code"] == "ERASED"
