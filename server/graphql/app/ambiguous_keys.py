"""Refuse a call of an own field that names the nodes of several users.

Each owner has their own keys. The staff reads all nodes, so a refund of "order 7" could reach two customers.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import conflict
from memql.types.values import Value
from server.typedefs.definitions import OwnField, TypeDefinitions


@dataclass(frozen=True, slots=True)
class AmbiguityCheck:
    """The checks of one call, which raise `RefusedError`. A field that returns a list may mean several nodes."""

    types: TypeDefinitions
    field: OwnField
    parameters: Mapping[str, Value]

    def check_result(self, values: Iterable[object]) -> None:
        """Check the rows of a mutation. Its result would show one node while it changes a stranger's too."""
        type_ = self.field.type
        if type_.name in self.types.nodes and not type_.is_list:
            nodes = (value for value in values if isinstance(value, ItemState))
            if len({node.owner for node in nodes if node.domain != "organization"}) > 1:
                raise self._refuse(type_.name)

    def check_matches(self, view: ReadView, ids: Collection[str]) -> None:
        """Check the items that a mutation changes, or reads for a write."""
        principal = view.scope.principal
        if principal.admin or principal.owners or principal.reach.labels:  # Others read the nodes of one user.
            self.check_keys(view.last_known_items(view.roots_of(ids).values()))

    def check_keys(self, items: Iterable[ItemState]) -> None:
        """Check that no argument is the key of several owners' nodes among these."""
        if self.field.type.is_list:
            return
        arguments = {str(value) for value in self.parameters.values() if not isinstance(value, list | dict)}
        types = {node.label: node for node in self.types.nodes.values() if node.is_private}

        owners: defaultdict[tuple[str, str, str], set[str]] = defaultdict(set)
        for item in items:
            for node in filter(None, map(types.get, (item.kind, *item.labels))):
                for key in node.keys:
                    if key.property in item.properties and (value := str(item.properties[key.property])) in arguments:
                        owners[node.name, key.name, value].add(item.owner)

        for (type_name, _, _), key_owners in owners.items():
            if len(key_owners) > 1:
                raise self._refuse(type_name)

    def _refuse(self, type_name: str) -> RefusedError:
        message = f"`{self.field.full_name}`: several owners have a `{type_name}` that matches these arguments"
        hint = "act for its owner, or let the statement test the `owner`"
        return RefusedError(conflict("AMBIGUOUS", message, "", hint))
