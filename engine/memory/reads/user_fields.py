"""Find the values of a typed node that a user has supplied, so that a prompt doesn't give them as records.

A record doesn't have the role of its actor. So this goes by what users could write under the types of that time: the
fields that were open to them, and the texts that they passed to a mutation with `writeAs`.
"""

from bisect import bisect_left
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property

import numpy as np

from engine.database.journal.provenance import RecordActors
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.type_history import AppliedTypes, find_file
from engine.model.commands import Undo
from engine.model.permissions import find_types
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState, RelationState
from memql.catalog.access_rules import Operation
from memql.catalog.prompt_rules import UserMutation
from memql.catalog.type_constraints import NodeConstraint
from memql.types.values import Value

_MAX_UNDONE_VERSIONS = 20
_OPERATIONS: tuple[Operation, ...] = ("create", "update")


class ValueSuppliers:
    """Tells who has supplied the values in one view."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self._actors = RecordActors(view.index.db)
        self._ever_open: dict[tuple[str, tuple[str, ...], int], set[str]] = {}

    @cached_property
    def _files(self) -> Sequence[AppliedTypes]:
        return self._view.type_history.list_files(self._view.index)

    @cached_property
    def _administrators(self) -> set[str]:
        return {file.administrator for file in self._files}

    @cached_property
    def _has_staff_writes(self) -> bool:
        return any("writeAs" in file.text for file in self._files)

    def find_users(self, node: ItemState, names: Iterable[str]) -> dict[str, str]:
        """Return those of the properties whose values a user has supplied, each with that user's ID."""
        view = self._view
        types = find_types(view.catalog, node.kind, node.labels)
        values = {name: node.properties[name] for name in names if name in node.properties}
        principal = view.scope.principal
        if node.domain != "organization":
            if any(type_.domain == "organization" for type_ in types):  # A private copy is never its record.
                return dict.fromkeys(values, node.owner)
            if (principal.is_staff or principal.admin) and principal.id == node.owner:
                return {}

        # This saves reading the history of most nodes.
        ever_open = self._list_ever_open(node)
        values = {name: value for name, value in values.items() if name in ever_open or self._may_be_passed(value)}

        versions = [node.dense] if node.version == 1 or not values else view.index.versions(node.root)[: node.version]
        users = {}
        for name, value in values.items():
            version = self._find_writing(versions, lambda dense: view.items([dense])[0], name, value)
            if (user := self._find_user(node, version, name)) is not None:
                users[name] = user
        return users

    def find_relation_users(self, relation: RelationState, names: Iterable[str]) -> dict[str, str]:
        """Return the same for a relation's texts. Its other values have the rights, and the mark, of its start."""
        view = self._view
        values = {name: relation.properties.get(name) for name in names}
        values = {name: value for name, value in values.items() if self._may_be_passed(value)}
        rows = (
            [relation.row] if relation.version == 1 or not values else view.relation_versions([relation.root]).tolist()
        )

        users = {}
        for name, value in values.items():
            version = self._find_writing(rows, lambda row: view.relations([row])[0], name, value)
            if self._is_passed(name, version.born):
                users[name] = self._actors.read(version.born)
        return users

    def select_calls(self, label: str, positions: Numbers) -> list[int]:
        """Return the positions at which a user's mutation with `writeAs` may have created a node with this label."""
        cache = self._view.type_history.creating_calls
        calls = []
        for position in np.unique(positions).tolist() if self._has_staff_writes else ():
            # Most labels are created by no such mutation, which saves reading their records.
            if any(label in mutation.labels for mutation in self._read_mutations(position).values()):
                if position not in cache:
                    cache[position] = bool(self._list_mutations(position))
                if cache[position]:
                    calls.append(position)
        return calls

    def _find_writing[V: (ItemState, RelationState)](
        self, versions: Sequence[int], read: Callable[[int], V], name: str, value: Value
    ) -> V:
        """Return a version that has set a property to this value. A counter may have millions, so they are bisected."""

        def has_value(number: int) -> bool:
            return read(number).properties.get(name) == value

        if len(versions) == 1 or has_value(versions[0]):
            return read(versions[0])
        index = min(bisect_left(versions, True, key=has_value), len(versions) - 1)
        version = read(versions[index])

        # An undo brings back what somebody else has written.
        if self._actors.read_command(version.born) == Undo.__name__:
            for earlier in reversed(range(index)[-_MAX_UNDONE_VERSIONS:]):
                if has_value(versions[earlier]):
                    return self._find_writing(versions[: earlier + 1], read, name, value)
        return version

    def _list_ever_open(self, node: ItemState) -> set[str]:
        """Return the properties that users could write at some time since a node was created."""
        first_file = find_file(self._files, int(self._view.scope.columns.column("born")[node.root]))
        key = node.kind, node.labels, first_file
        if key not in self._ever_open:
            files = self._files[first_file:]
            name_sets = (_list_open(node, file, operation) for file in files for operation in _OPERATIONS)
            self._ever_open[key] = set[str]().union(*name_sets)
        return self._ever_open[key]

    def _may_be_passed(self, value: Value) -> bool:
        return self._has_staff_writes and isinstance(value, str | list | dict)

    def _find_user(self, node: ItemState, version: ItemState, name: str) -> str | None:
        """Return the user who has supplied a value in this version of a node."""
        position = version.born
        operation: Operation = "create" if version.version == 1 else "update"
        was_open = name in _list_open(node, self._files[find_file(self._files, position)], operation)

        if node.domain == "organization":
            # The node lacks an owner that its reader may not know.
            columns = self._view.scope.columns
            owner = columns.get_name(int(columns.column("owner")[node.dense]))

            # The staff may import a review for its author.
            writer = owner if version.version == 1 else self._actors.read(position)
            is_open = any(name in _list_open(node, self._files[-1], it) for it in _OPERATIONS)
            if is_open or (was_open and writer not in self._administrators):
                return writer
        elif (was_open or name in _list_open(node, self._files[-1], operation)) and self._is_owner(node, position):
            return node.owner

        return self._actors.read(position) if self._is_passed(name, position) else None

    def _is_passed(self, name: str, position: int) -> bool:
        """Return whether the record at a position has this property from the caller of a mutation."""
        if not any(name in mutation.texts for mutation in self._read_mutations(position).values()):
            return False  # This saves reading the record.
        return any(name in mutation.texts for mutation in self._list_mutations(position))

    def _is_owner(self, node: ItemState, position: int) -> bool:
        """Return whether the owner of a private node has written a record, or said what it has."""
        principal = self._view.scope.principal
        actor = self._actors.read(position)
        if actor in (node.owner, CONSOLIDATION_ID):  # That fills a private node only from the texts of its owner.
            return True
        return actor == principal.id and principal.owns(node.owner) and not (principal.is_staff or principal.admin)

    def _read_mutations(self, position: int) -> Mapping[str, UserMutation]:
        text = self._files[find_file(self._files, position)].text
        return self._view.type_history.read_rules(text).user_mutations if "writeAs" in text else {}

    def _list_mutations(self, position: int) -> Collection[UserMutation]:
        """Return the users' mutations from which the record at a position may have its values."""
        mutations = self._read_mutations(position)
        if not mutations:
            return ()
        if self._actors.read_command(position) == Undo.__name__:  # Its value is too old to be traced.
            return mutations.values()
        if self._actors.read(position) in self._administrators:
            return ()

        statement = self._actors.read_statement(position)
        if statement == "":  # It was erased, perhaps with the user.
            return mutations.values()
        return [mutations[statement]] if statement and statement in mutations else ()


def may_stand_for_reader(view: ReadView, node: ItemState, user_property: str) -> bool:
    """Return whether to believe a node that has the reader's ID. Another user's isn't the reader, whatever it says."""
    principal = view.scope.principal
    if principal.owns(node.owner):
        return True
    return all(map(principal.owns, ValueSuppliers(view).find_users(node, [user_property]).values()))


def _list_open(node: ItemState, file: AppliedTypes, operation: Operation) -> set[str]:
    """Return the properties of a node that users may write in an operation, under the types of a file."""
    types: list[NodeConstraint] = [
        it for label in (node.kind, *node.labels) if (it := file.constraints.by_label.get(label))
    ]
    names = set()
    for type_ in types:
        for field in type_.properties:
            audiences = field.access.get_audiences(operation) or type_.access.get_audiences(operation)
            if "user" in audiences or "owner" in audiences or (type_.is_private and not audiences):
                names.add(field.name)
    return names
