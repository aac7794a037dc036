"""Find the values of a typed node that a user has written, so that a prompt doesn't give them as records."""

from engine.database.journal.provenance import RecordActors
from engine.database.read.read_view import ReadView
from engine.model.permissions import find_types
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from memql.catalog.access_rules import Operation
from memql.catalog.type_constraints import NodeConstraint

_MAX_VERSIONS = 20
"""A value that is older counts as written in the first of these."""


def find_user_fields(view: ReadView, node: ItemState, actors: RecordActors) -> set[str]:
    """Return the properties whose values are a user's own.

    On a private node, these are the ones that its owner may write and has last written or said. A record doesn't have
    the role of its actor, so on a shared node they are all that users may write.
    """
    types = find_types(view.catalog, node.kind, node.labels)
    if node.domain == "organization":
        return node.properties.keys() & (_list_open(types, "create") | _list_open(types, "update"))
    if any(type_.domain == "organization" for type_ in types):  # A private copy is never the organization's record.
        return set(node.properties)

    principal = view.scope.principal
    is_staff = principal.is_staff or principal.admin
    if not any(type_.is_private for type_ in types) or (is_staff and principal.id == node.owner):
        return set()

    open_at_creation = _list_open(types, "create")
    open_at_update = _list_open(types, "update")
    if node.properties.keys().isdisjoint(open_at_creation | open_at_update):  # This saves reading its history.
        return set()

    users = {node.owner, principal.id} if principal.owns(node.owner) and not is_staff else {node.owner}
    users.add(CONSOLIDATION_ID)  # It fills a private node only from the texts of its owner.

    versions = view.history(node.id)[-_MAX_VERSIONS:]
    names: set[str] = set()
    for old, new in zip([None, *versions], versions, strict=False):
        changed = {name for name, value in new.properties.items() if old is None or old.properties.get(name) != value}
        names -= changed
        is_older = old is None and new.version > 1
        if is_older or actors.read(new.born) in users:
            names |= changed & (open_at_creation if new.version == 1 else open_at_update)
    return names & node.properties.keys()


def may_stand_for_reader(view: ReadView, node: ItemState, user_property: str) -> bool:
    """Return whether to believe a node that has the reader's ID. Another user's isn't the reader, whatever it says."""
    if view.scope.principal.owns(node.owner):
        return True
    return user_property not in find_user_fields(view, node, RecordActors(view.index.db))


def _list_open(types: list[NodeConstraint], operation: Operation) -> set[str]:
    """Return the properties that users may write in an operation."""
    names = set()
    for type_ in types:
        for field in type_.properties:
            audiences = field.access.get_audiences(operation) or type_.access.get_audiences(operation)
            if "user" in audiences or "owner" in audiences or (type_.is_private and not audiences):
                names.add(field.name)
    return names
