"""What an export contains, and which files can't be imported."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import orjson
import pytest

from engine.database.export.change_format import CHANGES
from engine.database.export.journal_export import Line, export_everything, read_part
from engine.database.export.journal_import import InvalidLineError, import_journal
from engine.model.commands import EraseItem, EventInput, Link, RecordEvents, Remember, ReviseItem
from tests.harness.ledger import Ledger, SteppingClock
from tests.harness.repository import ROOT

Edit = Callable[[list[Any]], object]


def create_lines(ledger: Ledger) -> list[Line]:
    """Return an export with an erased event, a memory of two versions, and a relation."""
    event, secret = ledger.write(
        RecordEvents(stream="tea", events=(EventInput(content="Green tea."), EventInput(content="xyzzy")))
    ).ids
    (memory,) = ledger.write(Remember(text="tea", links=(Link(kind="DERIVED_FROM", target=event),)), key="k").ids
    ledger.write(ReviseItem(id=memory, set={"text": "green tea"}))
    ledger.write(EraseItem(id=secret))
    return read_part(export_everything(ledger.index, ledger.journal.position, vectors=True), ledger.index, 0).lines


def test_erased_content_is_not_exported(ledger: Ledger) -> None:
    lines = create_lines(ledger)
    assert b"Green tea." in orjson.dumps(lines)
    assert b"xyzzy" not in orjson.dumps(lines)
    assert [line["item"].get("erased", False) for line in lines if "item" in line] == [False, False, True, False, False]


@pytest.mark.parametrize(
    ("edit", "problem"),
    [
        (lambda lines: lines.pop(0), "line 1: NO_EXPORT"),
        (lambda lines: lines[0].update(version=2), "line 1: NEWER_EXPORT at version"),
        (lambda lines: lines[0].update(complete=False), "line 1: PARTIAL_EXPORT at complete"),
        (lambda lines: lines.pop(), "line 10: INCOMPLETE"),
        (lambda lines: lines.append(lines[0]), "line 12: AFTER_END"),
        (lambda lines: lines.pop(2), "line 6: NOT_FOUND at relation.target"),
        (lambda lines: lines.pop(7), "line 8: INVALID_RECORD"),
        (lambda lines: lines[2].update(actor="bob"), "line 3: INVALID_VALUE at actor"),
        (lambda lines: lines[2].update(itme=lines[2].pop("item")), "line 3: UNKNOWN_FIELD at itme"),
        (lambda lines: lines[2]["item"].update(validFrom="soon"), "line 3: INVALID_VALUE at item.validFrom"),
        (lambda lines: lines[2]["item"].pop("owner"), "line 3: MISSING at item.owner"),
        (lambda lines: lines[2]["item"].update(kind="Evnt"), "line 3: UNKNOWN_KIND at item.kind"),
        (lambda lines: lines[2]["item"]["properties"].update(a=2**63), "line 3: INVALID_VALUE at item.properties.a"),
        (lambda lines: lines[7]["item"].update(version=3), "line 8: INVALID_VALUE at item.version"),
    ],
)
def test_invalid_lines_are_refused(ledger: Ledger, tmp_path: Path, edit: Edit, problem: str) -> None:
    """The error names the line, and the field if one is to blame."""
    lines = create_lines(ledger)
    edit(lines)
    (tmp_path / "copy").mkdir()
    with pytest.raises(InvalidLineError) as error:
        import_journal(enumerate(lines, 1), tmp_path / "copy", SteppingClock(), lambda position, end: None)
    assert str(error.value).startswith(problem)


def test_documentation_has_every_type_of_change_and_a_valid_example(tmp_path: Path) -> None:
    _, _, section = (ROOT / "docs/guides/export.md").read_text("utf-8").partition("## Format")
    assert [change.name for change in CHANGES if f"`{change.name}`" not in section] == []
    example = section.split("```")[1].removeprefix("json").strip()
    lines = enumerate(map(orjson.loads, example.splitlines()), 1)
    assert import_journal(lines, tmp_path, SteppingClock(), lambda position, end: None).position == 1
