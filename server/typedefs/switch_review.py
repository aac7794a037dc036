"""Find the types that seem to forbid an operation by `@query`, `@mutation` or `@exclude`, but leave it to every user.

These directives only remove fields from the generated API. Relations, Cypher and searches follow `@access`.
"""

from collections.abc import Iterator
from typing import get_args

from memql.catalog.access_rules import Operation
from memql.errors import Problem
from server.typedefs.definitions import NodeType, TypeDefinitions
from server.typedefs.source_reader import INVALID_TYPEDEFS


def list_unprotected_types(types: TypeDefinitions) -> Iterator[Problem]:
    """Yield a problem for each such type. A rule for the operation settles it, also one that names the users."""
    for node in types.nodes.values():
        if not (rules := _suggest_rules(node)):
            continue

        operations = ", ".join(rules)
        message = f"`{node.name}`: the API lacks {operations}, but users could still do that by Cypher or relations"
        arguments = ", ".join(f"{operation}: {audience}" for operation, audience in rules.items())
        hint = f"say who may, as in `@access({arguments})`"
        if "read" in rules:
            hint += "; to hide the nodes from users, give them to a team with `@node(team: …)`"
        yield Problem(INVALID_TYPEDEFS, message, "", hint, node.span)


def _suggest_rules(node: NodeType) -> dict[str, str]:
    """Return an audience for each operation that is switched off, has no rule, and is open to users without one."""
    rules = {}
    if "read" not in node.operations and not node.access.read and not node.team:
        rules["read"] = "OWNER" if node.is_private else "USER"

    for operation in get_args(Operation):
        is_undecided = operation not in node.operations and not node.access.get_audiences(operation)
        if is_undecided and node.is_open_to_users(operation):
            rules[operation] = "STAFF"
    return rules
