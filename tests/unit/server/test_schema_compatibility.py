"""Compatibility of the schema: which changes would break clients of a released version, and how fields can be
removed."""

from datetime import UTC, datetime
from pathlib import Path

import pytest
from typer.testing import CliRunner

from server.cli.main import app
from server.graphql.schema import schema_text
from server.graphql.schema_compatibility import find_breaks, find_undated_deprecations
from tests.harness.repository import ROOT

TODAY = datetime(2027, 3, 1, tzinfo=UTC).date()
RELEASED = """
    directive @cost(weight: Int) on FIELD_DEFINITION
    interface Node { id: ID! }
    type Query { item(id: ID!, deep: Boolean): Item, search(input: SearchInput!): Answer, mode: Mode }
    type Item implements Node {
        id: ID!, name: String!, old: Gone @deprecated(reason: "removed after 2027-02-01; use name")
    }
    type Gone { x: Int }
    type Other { y: Int }
    union Answer = Item | Other
    enum Mode { A B C @deprecated(reason: "rarely used; removed after 2027-04-01; use B") }
    input SearchInput {
        text: String!, limit: Int @deprecated(reason: "removed after 2027-02-28; use first"), first: Int
    }
"""


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("name: String!, ", "", "Field Item.name was removed."),
        ("name: String!", "name: String", "Field Item.name changed type from String! to String."),
        ("name: String!", "name: Int!", "Field Item.name changed type from String! to Int!."),
        (", deep: Boolean", "", "Argument Query.item(deep:) was removed."),
        ("deep: Boolean", "deep: Boolean!", "Argument Query.item(deep:) has changed type from Boolean to Boolean!."),
        ("deep: Boolean", "deep: Boolean, far: Int!", "A required argument Query.item(far:) was added."),
        ("A B", "A", "Enum value Mode.B was removed."),
        ('C @deprecated(reason: "rarely used; removed after 2027-04-01; use B")', "", "Enum value Mode.C was removed."),
        ("Item | Other", "Item", "Other was removed from union type Answer."),
        ("type Item implements Node", "type Item", "Item no longer implements interface Node."),
        ("first: Int", "first: Int, last: Int!", "A required field SearchInput.last was added."),
        ("text: String!, ", "", "Field SearchInput.text was removed."),
        ("type Other { y: Int }", "input Other { y: Int }", "Other changed from an Object type to an Input type."),
        ("weight: Int", "weight: Int, by: Int!", "A required argument @cost(by:) was added."),
    ],
)
def test_breaking_change_is_reported(old: str, new: str, message: str) -> None:
    """A change is breaking if it affects what clients may query, read or send."""
    assert old in RELEASED
    changed_schema = RELEASED.replace(old, new)
    if "input Other" in new:
        changed_schema = changed_schema.replace("Item | Other", "Item")
    assert message in find_breaks(RELEASED, changed_schema, TODAY)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("name: String!", "name: String!, size: Int"),
        ("A B", "A B D"),
        ("first: Int", "first: Int, last: Int"),
        ("deep: Boolean", "deep: Boolean, far: Int"),
        (', old: Gone @deprecated(reason: "removed after 2027-02-01; use name")', ""),
        ('limit: Int @deprecated(reason: "removed after 2027-02-28; use first"), ', ""),
        ("type Other", "type More { z: Int }\n type Other"),
    ],
)
def test_compatible_change_is_not_reported(old: str, new: str) -> None:
    """Additions are compatible. So is the removal of a field whose deprecation period is over, with the types that only
    it used."""
    assert old in RELEASED
    changed_schema = RELEASED.replace(old, new)
    if "old: Gone" in old:
        changed_schema = changed_schema.replace("type Gone { x: Int }", "")
    assert find_breaks(RELEASED, changed_schema, TODAY) == []


def test_deprecated_field_can_be_removed_after_its_last_day() -> None:
    """On the last day itself, clients may still use the field."""
    changed_schema = RELEASED.replace('limit: Int @deprecated(reason: "removed after 2027-02-28; use first"), ', "")
    for day, expected in (("2027-02-28", ["Field SearchInput.limit was removed."]), ("2027-03-01", [])):
        assert find_breaks(RELEASED, changed_schema, datetime.fromisoformat(day).date()) == expected


def test_deprecation_needs_a_date_and_a_replacement() -> None:
    """The current schema is checked too."""
    assert find_undated_deprecations(
        'type Query { a: Int @deprecated(reason: "old"), b: Int @deprecated, c: Int }'
    ) == [
        "a: old",
        "b: No longer supported",
    ]
    assert find_undated_deprecations('type Query { a: Int @deprecated(reason: "removed after 2027-13-40; use b") }')
    assert not find_undated_deprecations('type Query { a: Int @deprecated(reason: "It keeps working; use b") }')
    assert find_undated_deprecations(RELEASED) == find_undated_deprecations(schema_text()) == []


@pytest.mark.slow
def test_schema_command_lists_breaking_changes(tmp_path: Path) -> None:
    """Its exit code then stops a build."""
    released_file = tmp_path / "earlier.graphql"
    text = schema_text().replace("type Query {", 'type Query {\n  """A removed field."""\n  gone: Int\n')
    released_file.write_text(text, "utf-8")
    result = CliRunner().invoke(app, ["schema", "--against", str(released_file)])
    assert (result.exit_code, result.output) == (4, "Field Query.gone was removed.\n")
    assert CliRunner().invoke(app, ["schema", "--against", str(ROOT / "schema.graphql")]).exit_code == 0
    assert CliRunner().invoke(app, ["schema", "--against", "nowhere"]).exit_code != 0
