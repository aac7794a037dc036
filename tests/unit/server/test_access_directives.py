"""Rules that contradict their types, or would have no effect, are refused with their line."""

import pytest

from server.typedefs.parser import parse_typedefs
from server.typedefs.rights import describe_readers, list_rights
from tests.harness.film_shop import FILM_TYPES, TICKET_TYPES


@pytest.mark.parametrize(
    ("on_type", "field", "message"),
    [
        ("@access", "a: Int", "has no rule"),
        ("@access(update: [])", "a: Int", "names nobody"),
        ("@access(call: USER)", "a: Int", "can't have `call` here"),
        ("@access(read: TEAM)", "a: Int", "names no team"),
        ("@access(read: USER)", "a: Int", "can't be for all users"),
        ('@access(team: "hr", update: TEAM)', "a: Int", "can't write nodes that it can't read"),
        ("@node(domain: ORGANIZATION) @access(read: STAFF)", "a: Int", "everybody reads"),
        ("@node(domain: ORGANIZATION, screened: false) @access(create: USER)", "a: Int", "always screened"),
        ('@node(team: "hr", domain: ORGANIZATION)', "a: Int", "no other `domain`"),
        ('@node(team: "hr") @access(update: OWNER)', "a: Int", "to no user"),
        ('@node(team: "")', "a: Int", "a team's name"),
        ("", "a: Int @access(read: STAFF)", "a node is read whole"),
        ("", 'a: A @relationship(type: "R", direction: IN) @access(update: STAFF)', "at its start"),
        ("", "a: Int @unique(scope: TENANT)", "which keys other users have"),
        ("", "a: String @range(min: 1)", "for numbers"),
        ("", "a: Int @range(min: 2, max: 1)", "greater than `max`"),
        ("", "a: Int @range(min: 1) @default(value: 0)", "not at least 1"),
    ],
)
def test_mistake_is_refused(on_type, field, message):
    (problem,) = parse_typedefs(f"\ntype A {on_type} {{ {field} }}").problems
    assert message in f"{problem.message} {problem.hint}"
    assert problem.span.line == 2


def test_rights_are_described_with_the_defaults_that_a_rule_leaves():
    nodes = parse_typedefs(FILM_TYPES + TICKET_TYPES).nodes
    assert [describe_readers(nodes[name]) for name in ("Film", "Costing", "Order", "Ticket")] == [
        "every user",
        "the team buyers, services and administrators",
        "its owner and the staff",
        "its owner, the team support, services and administrators",
    ]
    assert list(list_rights(nodes["Order"]))[-1] == ("update", "note", "its owner and the staff", True)
    assert list(list_rights(nodes["Note"]))[-1] == ("delete", None, "services and administrators", False)
