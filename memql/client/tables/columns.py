"""Find the field of each column of a table, and the fields that identify a row."""

import re
import unicodedata
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from memql.client.core.errors import Problem

from .fields import OWNER, Field, NodeType, Relation
from .results import TableError, refuse

_DEFAULT_KEY = "id"
_OWNER_NAME = "_owner"
"""As in the typed API. A column `owner` finds it too, unless a field has that name."""


def simplify_name(name: str) -> str:
    """Return what `Release Date`, `release_date` and `releaseDate` have in common."""
    return re.sub(r"[\W_]", "", name.casefold()) or name.strip()


def _keep_symbols(name: str) -> str:
    """Like `simplify_name`, but `Votes %` and `Votes #` differ from `Votes`."""
    return "".join(
        character
        for character in name.casefold()
        if character.isalnum() or character in "%‰#" or unicodedata.category(character).startswith("S")
    )


def _shorten_foreign_keys(fields: Mapping[str, Field], *, is_link: bool) -> dict[str, Field]:
    """Return the simplified names that databases give to foreign keys. `rep.staffId` is `rep_id`, and `staff_id` if no
    other relation leads to that key."""
    by_key: defaultdict[str, set[Field]] = defaultdict(set)
    names: dict[str, Field] = {}
    for name, field in fields.items():
        if field.relation:
            key = simplify_name(field.relation.key.name)
            # In a table of nodes, a column such as `name` is more likely the row's own.
            if is_link or key.endswith(_DEFAULT_KEY):
                by_key[key].add(field)
            if key.endswith(_DEFAULT_KEY):
                names.setdefault(simplify_name(name.partition(".")[0]) + _DEFAULT_KEY, field)

    # A column `id` is the row's own, even if its type lacks that field.
    return {key: found.pop() for key, found in by_key.items() if len(found) == 1 and key != _DEFAULT_KEY} | names


class FieldNames:
    """The names by which columns find the fields of a table.

    A row is a node of `type`, or with `link` a relation from such a node. `properties` are those of that node or
    relation. `renames`, `key` and `owner_column` are the caller's options.
    """

    def __init__(
        self,
        type_: NodeType,
        link: Relation | None,
        fields: Mapping[str, Field],
        renames: Mapping[str, str | None],
        key: Sequence[str],
        owner_column: str | None,
    ) -> None:
        self.type = type_
        self.link = link
        self.properties = link.properties if link else type_.properties
        self._fields = fields
        self._renames = renames
        self._key = key
        self._owner_column = owner_column
        self._given_names = set(map(simplify_name, [*renames, *filter(None, [owner_column])]))

        self._simple_names = _shorten_foreign_keys(fields, is_link=link is not None)
        self._simple_names |= {simplify_name(field.property): field for field in self.properties}
        self._simple_names |= {simplify_name(name): field for name, field in reversed(list(fields.items()))}

    def is_known(self, column: str) -> bool:
        return simplify_name(column) in self._given_names or self._find(column) is not None

    def is_near_end(self, field: Field) -> bool:
        """Return whether a column of a link table names the node of `type`, and not the other one."""
        return bool(self.link and field.relation and field.relation.is_outgoing != self.link.is_outgoing)

    def match(self, columns: Sequence[str]) -> dict[Field, int]:
        """Return the number of each field's column. Raise `TableError` unless all have a field or are left out."""
        renamed = self._select_columns(list(self._renames), columns)
        numbers = {} if self._owner_column is None else {OWNER: self._find_owner_column(self._owner_column, columns)}

        problems = []
        for number, column in enumerate(columns):
            name = self._renames[renamed[number]] if number in renamed else column
            field = None if name is None else self._find(name)
            # The owner's column may also fill a field, as a foreign key to the customer does.
            if name is None or (numbers.get(OWNER) == number and field in (None, OWNER)):
                continue

            if field is None:
                hint = f"map the column to nothing, or to one of {', '.join(self._fields)}"
                subject = f"the relation `{self.link.type}`" if self.link else f"`{self.type.name}`"
                problems.append(
                    Problem("UNKNOWN_COLUMN", f"{subject} has no field `{name}`", f"column `{column}`", hint)
                )
            elif problem := self._check_column(column, field, numbers):
                problems.append(problem)
            else:
                numbers[field] = number

        if problems:
            raise TableError(problems)
        if OWNER in numbers:
            self._check_has_owners(columns[numbers[OWNER]])
        return numbers

    def choose_key(self, columns: Sequence[str], numbers: Mapping[Field, int]) -> tuple[Field, ...]:
        """Return the fields that identify a row. `numbers` is the result of `match`. Raise `TableError`."""
        has_private_end = self.type.is_private or (self.link and self.link.target.is_private)
        fields = [OWNER] if OWNER in numbers and has_private_end else []
        if self.link:
            fields += [self._find_end(numbers, is_near=True), self._find_end(numbers, is_near=False)]

        for name in self._list_key_names():
            field = self._find_key_field(name, columns, numbers)
            if field is None:
                raise refuse("NO_KEY", f"no column has the key `{name}`", "", f"name one of {', '.join(columns)}")
            if field in fields:
                continue
            if field.relation or field.is_list or field.scalar == "JSON":
                hint = "name a property with a single value"
                if field.relation:
                    hint += "; if the rows are relations, name their field as the type, such as `Order.products`"
                raise refuse("NO_KEY", f"`{name}` can't be the key", "", hint)
            fields.append(field)
        return tuple(fields)

    def list_key_columns(self) -> list[str]:
        """Return the columns that a table needs at least."""
        columns = self._list_key_names()
        if self._owner_column is not None and self._owner_column not in columns:
            columns.append(self._owner_column)

        fields = {self._find(self._renames.get(column) or column) for column in columns}
        sides = {self.is_near_end(field) for field in fields if field and field.relation}
        for name, field in self._fields.items():
            if self.link and field.relation and self.is_near_end(field) not in sides:
                sides.add(self.is_near_end(field))
                columns.append(name)
        return columns

    def _find(self, name: str) -> Field | None:
        return self._fields.get(name) or self._simple_names.get(simplify_name(name))

    def _select_columns(self, names: Sequence[str], columns: Sequence[str]) -> dict[int, str]:
        """Return, by the number of a column, which of the caller's names means it. The closest spelling counts."""

        def differs_in_symbols(name: str, column: str) -> bool:
            # `Votes %` must not take the column `Votes` from its field.
            return simplify_name(name) == simplify_name(column) and self._find(column) is None

        tests: list[Callable[[str, str], bool]] = [
            lambda name, column: name == column,
            lambda name, column: _keep_symbols(name) == _keep_symbols(column) != "",
            differs_in_symbols,
        ]
        selected: dict[int, str] = {}
        for is_meant in tests:
            for name in [name for name in names if name not in selected.values()]:
                numbers = [number for number, column in enumerate(columns) if is_meant(name, column)]
                selected = dict.fromkeys(numbers, name) | selected
        return selected

    def _find_owner_column(self, name: str, columns: Sequence[str]) -> int:
        numbers = list(self._select_columns([name], columns))
        if len(numbers) != 1:
            message = f"{'several columns have' if numbers else 'no column has'} the name `{name}`"
            raise refuse("INVALID_OPTION", message, "owner_column", f"name one of {', '.join(columns)}")
        return numbers[0]

    def _check_has_owners(self, column: str) -> None:
        has_owners = self.link.target.is_private if self.link else self.type.has_authors
        if not (has_owners or self.type.is_private):
            message = f"the nodes of `{self.type.name}` belong to {'a team' if self.type.team_owner else 'everybody'}"
            raise refuse("INVALID_COLUMN", message, f"column `{column}`", "leave the column out, or map it to a field")

    def _check_column(self, column: str, field: Field, numbers: Mapping[Field, int]) -> Problem | None:
        place = f"column `{column}`"
        if any(self._overlap(field, other) for other in numbers):
            return Problem("DUPLICATE_COLUMN", f"`{field.name}` has two columns", place, "leave one out")
        if not self.link and field.relation and any(own.is_required for own in field.relation.properties):
            message = f"the relations of `{field.name}` have required properties"
            return Problem("INVALID_COLUMN", message, place, f"sync them as the table `{self.type.name}.{field.name}`")
        return None

    def _overlap(self, field: Field, other: Field) -> bool:
        """Return whether two columns would write the same, as the parent and the children within one type do."""
        if not (field.relation and other.relation):
            return field is other
        if (field.relation.type, field.relation.target) != (other.relation.type, other.relation.target):
            return False
        is_within_type = field.relation.target is self.type and not self.link
        return is_within_type or field.relation.is_outgoing == other.relation.is_outgoing

    def _list_key_names(self) -> list[str]:
        """Return the names in `key`, which commas may separate."""
        names = []
        for text in self._key or ([] if self.link else [_DEFAULT_KEY]):
            is_one_name = text in self._renames or not all(map(self.is_known, text.split(",")))
            names += [text] if is_one_name and self.is_known(text) else [name.strip() for name in text.split(",")]
        return names

    def _find_key_field(self, name: str, columns: Sequence[str], numbers: Mapping[Field, int]) -> Field | None:
        """Return the field that has this name, or whose column has it."""
        if (field := self._find(name)) in numbers and name not in self._renames:
            return field
        selected = self._select_columns([name], columns)
        return next((field for field in reversed(list(numbers)) if numbers[field] in selected), None)

    def _find_end(self, numbers: Mapping[Field, int], *, is_near: bool) -> Field:
        ends = {
            name: field for name, field in self._fields.items() if field.relation and self.is_near_end(field) == is_near
        }
        for field in ends.values():
            if field in numbers:
                return field
        name = next(iter(ends.values())).name
        raise refuse("NO_KEY", f"no column names the `{name}` of each row", "", f"map one to {' or '.join(ends)}")


def create_names(
    types: Sequence[Mapping[str, Any]],
    name: str,
    renames: Mapping[str, str | None],
    key: str | Sequence[str] | None,
    owner_column: str | None,
) -> FieldNames:
    """Return the names for a type such as `Playlist`, or for its relations `Playlist.tracks`. Raise `TableError`."""
    node_types = {data["name"]: NodeType.parse(data) for data in types}
    type_name, is_link, field_name = name.partition(".")
    if type_name not in node_types:
        hint = f"use one of {', '.join(node_types)}" if types else "apply type definitions first"
        if example := next(
            (f"{data['name']}.{data['relations'][0]['name']}" for data in types if data["relations"]), ""
        ):
            hint += f"; for a link table, name a relation field, such as {example}"
        raise refuse("UNKNOWN_TYPE", f"there is no type `{type_name}`", "", hint)

    type_ = node_types[type_name]
    relations = {data["name"]: data for data in next(data["relations"] for data in types if data["name"] == type_name)}
    if is_link and field_name not in relations:
        hint = f"use one of {', '.join(relations)}" if relations else "give it a field with `@relationship`"
        raise refuse("UNKNOWN_TYPE", f"`{type_name}` has no relation field `{field_name}`", "", hint)

    link = None
    if is_link:
        data = relations[field_name]
        link, fields = _name_link_fields(type_, data, node_types[data["type"].strip("[]!")])
    else:
        fields = {field.name: field for field in type_.properties}
        for data in relations.values():
            foreign_keys = _list_foreign_keys(data, node_types[data["type"].strip("[]!")])
            fields |= _name_keys([data["name"]], foreign_keys)

    fields.setdefault(_OWNER_NAME, OWNER)
    return FieldNames(type_, link, fields, renames, [key] if isinstance(key, str) else key or [], owner_column)


def _list_foreign_keys(data: Mapping[str, Any], target: NodeType) -> list[Field]:
    """Return a field for each key by which a column can name the far end of a relation field."""
    is_list = data["type"].startswith("[")
    is_required = data["type"].endswith("!") and not is_list
    is_outgoing = data["direction"] == "out"
    properties = tuple(map(Field.parse, data["properties"]))

    fields = []
    for key in target.keys:
        relation = Relation(
            data["relationType"], is_outgoing, target, key, not is_list, data["isExclusive"], properties
        )
        fields.append(_create_foreign_key(data["name"], relation, is_list=is_list, is_required=is_required))
    return fields


def _create_foreign_key(name: str, relation: Relation, *, is_list: bool = False, is_required: bool = True) -> Field:
    return replace(
        relation.key,
        name=name,
        is_list=is_list,
        is_required=is_required,
        has_required_members=True,
        is_unique=False,
        default=None,
        relation=relation,
    )


def _name_keys(prefixes: Sequence[str], foreign_keys: Sequence[Field]) -> dict[str, Field]:
    """Return foreign keys by names such as `director.id`. A prefix alone means the first."""
    fields: dict[str, Field] = {}
    for prefix in prefixes:
        for field in foreign_keys:
            assert field.relation
            fields.setdefault(prefix, field)
            fields[f"{prefix}.{field.relation.key.name}"] = field
    return fields


def _name_link_fields(type_: NodeType, data: Mapping[str, Any], target: NodeType) -> tuple[Relation, dict[str, Field]]:
    """Return the relation of a link table, and its properties and the keys of both ends by their names."""
    for end in (type_, target):
        if not end.keys:
            message = f"no column can name a `{end.name}`, since that type has no unique field"
            raise refuse("NO_KEY", message, "", "give one of its fields `@unique`")

    relations = [field.relation for field in _list_foreign_keys(data, target) if field.relation]
    link = relations[0]
    inverse = replace(
        link, is_outgoing=not link.is_outgoing, target=type_, is_single=link.is_exclusive, is_exclusive=link.is_single
    )
    near_keys = [_create_foreign_key(type_.name, replace(inverse, key=key)) for key in type_.keys]
    far_keys = [_create_foreign_key(data["name"], relation) for relation in relations]

    # Within one type, its name means the near end.
    ends = _name_keys([type_.name, *data["inverseNames"]], near_keys)
    far_ends = _name_keys([target.name, data["name"]], far_keys)
    ends |= {name: field for name, field in far_ends.items() if name not in ends or name.startswith(data["name"])}

    fields = {field.name: field for field in link.properties}
    return link, fields | {name: field for name, field in ends.items() if name not in fields}
