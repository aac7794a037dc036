"""Say in words who may read and write the nodes of a type, for those who apply it."""

from collections.abc import Iterator
from typing import NamedTuple, get_args

from memql.catalog.access_rules import AccessRule, Operation
from server.typedefs.definitions import NodeType, PropertyField, RelationField


class Right(NamedTuple):
    """Who may do an operation with a node, or with one `field`. Unless `is_declared`, that is the default."""

    operation: Operation
    field: str | None
    who: str
    is_declared: bool


def describe_readers(node: NodeType) -> str:
    if node.domain == "organization":
        return "every user"

    rule = node.complete_rule(node.access)
    teams = filter(None, (node.team, "team" in rule.read and rule.team))
    names = [f"the team {team}" for team in dict.fromkeys(teams)]
    if "staff" in rule.read:
        names += ["the staff"]
    else:
        names += ["services", "administrators"] if names else ["administrators"]
    return _join(names if node.team else ["its owner", *names])


def list_rights(node: NodeType) -> Iterator[Right]:
    """Yield the rights to write the type, and then those of the fields that have their own."""
    for operation in get_args(Operation):
        is_declared = bool(node.access.get_audiences(operation))
        yield Right(operation, None, _describe_writers(node, node.access, operation), is_declared)

    fields: tuple[PropertyField | RelationField, ...] = (*node.properties, *node.relations)
    for field in fields:
        for operation in filter(field.access.get_audiences, get_args(Operation)):
            yield Right(operation, field.name, _describe_writers(node, field.access, operation), is_declared=True)


def _describe_writers(node: NodeType, rule: AccessRule, operation: Operation) -> str:
    audiences = rule.get_audiences(operation)
    if not audiences and not node.is_private:
        return "services and administrators" if node.team else "everybody but end users"

    names = {
        "user": "every user" if operation == "create" or not node.is_private else "whoever reads it",
        "owner": "every user" if operation == "create" else "its owner",
        "team": f"the team {node.complete_rule(rule).team}",
    }
    others = dict.fromkeys(names[audience] for audience in audiences or ("owner",) if audience != "staff")
    reads_all = node.domain == "organization" or "staff" in node.access.read
    return _join([*others, "the staff" if reads_all else "the staff that reads it"])


def _join(names: list[str]) -> str:
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1])))
