"""Infer type definitions from the plain nodes and declared kinds of a tenant, so that its data fits them."""

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import product

import numpy as np
import orjson

from engine.database.projections.columns.key_index import create_key
from engine.database.read.read_view import ReadView
from memql.catalog.type_constraints import ValueConstraint
from memql.types.plain_nodes import list_labels
from memql.types.values import Value
from server.typedefs.definitions import SCALARS, TIMES, FieldType
from server.typedefs.naming import correct_plural, find_free_name, lower_first, pluralize, split_words, upper_first

_ROWS_PER_READ = 2_000
_CANDIDATES = {
    name: ValueConstraint(name, SCALARS[name]) for name in ("String", "Boolean", "Int", "BigInt", "Float", *TIMES)
}
"""The scalars that a value may get, the narrowest first. A string stays one, even if it spells a time."""
_KEY_NAMES = ("id", "{}id", "code", "{}code", "key", "sku", "uuid", "slug")
"""Names of properties that are taken for keys if their values differ, in lower case. `{}` is the label."""
_HEADER = (
    "# Inferred from the data. Check what is required (!), unique, or a single node: every write must then keep to it."
)


@dataclass(slots=True)
class _PropertyProfile:
    """The values of one property. `keys` has them while they all differ, if it may be a key."""

    count: int = 0
    shapes: set[bool] = field(default_factory=set)
    """Whether they are lists."""
    scalars: list[str] = field(default_factory=lambda: list(_CANDIDATES))
    has_null_members: bool = False
    keys: set[object] | None = None

    def add(self, value: Value) -> None:
        self.count += 1
        self.shapes.add(isinstance(value, list))
        for member in value if isinstance(value, list) else (value,):
            self.has_null_members |= member is None
            self.scalars = [name for name in self.scalars if _CANDIDATES[name].accepts(member)]
        if self.keys is not None:
            self.keys.add(create_key([value]))

    def find_type(self, total: int) -> FieldType:
        if len(self.shapes) > 1 or not self.scalars:
            return FieldType("JSON", self.count == total)
        return FieldType(self.scalars[0], self.count == total, True in self.shapes, not self.has_null_members)


@dataclass(slots=True)
class _Profile:
    """The nodes with one label, or the relations of one type between two labels."""

    count: int = 0
    properties: dict[str, _PropertyProfile] = field(default_factory=dict)
    domains: set[str] = field(default_factory=set)
    sources: set[int] = field(default_factory=set)
    targets: set[int] = field(default_factory=set)

    def add(self, properties: Mapping[str, Value], key_names: Container[str] = ()) -> None:
        self.count += 1
        for name, value in properties.items():
            if name not in self.properties:
                self.properties[name] = _PropertyProfile(keys=set() if _simplify(name) in key_names else None)
            self.properties[name].add(value)


def infer_typedefs(view: ReadView) -> str:
    """Return a file with a type for each label. Raise `RefusedError` if reading them exceeds the limits of a read."""
    nodes, labels = _profile_nodes(view)
    relations, left_out = _profile_relations(view, labels)
    return _FileWriter(view, nodes).write(relations, left_out)


def _profile_nodes(view: ReadView) -> tuple[dict[str, _Profile], dict[int, list[str]]]:
    """Return the profile of each label, and the labels of each of the tenant's own nodes by its root."""
    scope, catalog = view.scope, view.catalog
    profiles = defaultdict(_Profile, {name: _Profile() for name, kind in catalog.kinds.items() if kind.is_declared})
    labels: dict[int, list[str]] = {}
    built_in = scope.visible_of_kinds(*(name for name in catalog.kinds if not catalog.is_own_kind(name)))
    versions, key_names = np.flatnonzero(scope.visible_mask & ~built_in), {}
    for start in range(0, len(versions), _ROWS_PER_READ):
        view.check_deadline()
        for item in view.items(versions[start : start + _ROWS_PER_READ]):
            labels[item.root] = list(dict.fromkeys(filter(catalog.is_own_kind, list_labels(item.kind, item.labels))))
            for label in labels[item.root]:
                if label not in key_names:
                    key_names[label] = _list_key_names(label)
                profiles[label].add(item.properties, key_names[label])
                profiles[label].domains.add(item.domain)
    return dict(sorted(profiles.items())), labels


def _profile_relations(
    view: ReadView, labels: Mapping[int, list[str]]
) -> tuple[dict[tuple[str, str, str], _Profile], set[str]]:
    """Return the profiles by the label of the source, the type and the label of the target, and the types that no
    definitions can have, since they connect a node that has a type to one that has none."""
    profiles: defaultdict[tuple[str, str, str], _Profile] = defaultdict(_Profile)
    left_out: set[str] = set()
    scope, column, own_roots = view.scope, view.adjacency.column, np.fromiter(labels, np.int64)
    is_own = np.zeros(scope.count, np.bool_)
    is_own[own_roots] = True
    for batch in view.adjacency.current_batches(scope, None):
        rows = np.arange(batch.start, batch.stop) if isinstance(batch, slice) else batch
        sources, targets = column("source")[rows], column("target")[rows]
        is_visible = (scope.visible_versions(sources) > 0) & (scope.visible_versions(targets) > 0)
        rows = rows[is_visible & (is_own[sources] | is_own[targets])]
        for start in range(0, len(rows), _ROWS_PER_READ):
            view.check_deadline()
            for relation in view.relations(rows[start : start + _ROWS_PER_READ]):
                ends = labels.get(relation.source), labels.get(relation.target)
                is_built_in = relation.kind in view.catalog.relations and not view.catalog.is_declared(relation.kind)
                if any(ends) and not all(ends) and not (is_built_in and None in ends):
                    left_out.add(relation.kind)
                for source, target in product(ends[0] or (), ends[1] or ()):
                    profile = profiles[source, relation.kind, target]
                    profile.add(relation.properties)
                    profile.sources.add(relation.source)
                    profile.targets.add(relation.target)
    return {key: profiles[key] for key in sorted(profiles) if key[1] not in left_out}, left_out


class _FileWriter:
    def __init__(self, view: ReadView, nodes: Mapping[str, _Profile]) -> None:
        self._catalog, self._nodes = view.catalog, nodes
        self._type_names = {*SCALARS, "Query", "Mutation"}
        self._names = {label: self._name_type(_to_name(label)) for label in nodes}
        self._fields: dict[str, dict[str, str]] = {label: self._format_node_properties(label) for label in nodes}
        """The text after the name of each field, by label."""

    def write(self, relations: Mapping[tuple[str, str, str], _Profile], left_out: Iterable[str]) -> str:
        if not self._nodes:
            return "# The tenant has no nodes with labels of its own yet.\n"
        pair_counts = Counter(frozenset((source, target)) for source, _, target in relations)
        type_counts = Counter(type_ for _, type_, _ in relations)
        property_types = []
        for (source, type_, target), profile in relations.items():
            options = ""
            if profile.properties:
                parts = [type_] if type_counts[type_] == 1 else [source, type_, target]
                name = self._name_type("".join(upper_first(_to_name(each)) for each in parts))
                property_types.append(_format_type(f"{name} @relationshipProperties", _format_properties(profile)))
                options = f', properties: "{name}"'
            is_ambiguous = source == target or pair_counts[frozenset((source, target))] > 1
            # One relation for each node may be chance, unless the nodes at the other end have several.
            is_single = len(profile.targets) < len(profile.sources) == profile.count
            self._add_relation(source, type_, target, f"OUT{options}", is_single=is_single, is_ambiguous=is_ambiguous)
            is_single = len(profile.sources) < len(profile.targets) == profile.count
            self._add_relation(target, type_, source, f"IN{options}", is_single=is_single, is_ambiguous=is_ambiguous)
        notes = [f"# {_quote(each)} is left out: it also leads to nodes without a type." for each in sorted(left_out)]
        return "\n\n".join(["\n".join([_HEADER, *notes]), *self._format_nodes(), *property_types]) + "\n"

    def _format_nodes(self) -> Iterator[str]:
        root_fields = {lower_first(name) for name in self._names.values()}
        for label, name in self._names.items():
            options = [f"labels: [{_quote(label)}]"] if name != label else []
            options += ["domain: ORGANIZATION"] if self._nodes[label].domains == {"organization"} else []
            head = f"{name} @node({', '.join(options)})" if options else f"{name} @node"
            if (plural := pluralize(lower_first(name))) in root_fields:
                plural = find_free_name(f"all{upper_first(plural)}", root_fields)
                head += f' @plural(value: "{plural}")'
            root_fields.add(plural)
            yield _format_type(head, self._fields[label] or {"externalKey": 'String @alias(property: "external_key")'})

    def _name_type(self, name: str) -> str:
        self._type_names.add(name := find_free_name(upper_first(name), self._type_names))
        return name

    def _format_node_properties(self, label: str) -> dict[str, str]:
        profile, kind = self._nodes[label], self._catalog.kinds.get(label)
        keys = [each.keys[0] for each in self._catalog.constraints if each.label == label and len(each.keys) == 1]
        distinct = {
            _simplify(name): name for name, it in profile.properties.items() if len(it.keys or ()) == profile.count
        }
        keys = keys or [distinct[name] for name in _list_key_names(label) if name in distinct][:1]
        if kind is None:
            return _format_properties(profile, keys)
        types = {}
        for name, declared in kind.properties.items():
            values = profile.properties.get(name)
            if values or name not in ("external_key", "metadata"):
                inferred = values.find_type(profile.count) if values else FieldType("JSON")
                types[name] = _choose_declared_type(declared.type, inferred, values.scalars if values else _CANDIDATES)
        return _format_fields(types, keys)

    def _add_relation(
        self, label: str, type_: str, other: str, options: str, *, is_single: bool, is_ambiguous: bool
    ) -> None:
        """Add a field that is named after the type to which it leads, and if that isn't enough after its relation."""
        fields, target = self._fields[label], self._names[other]
        name = lower_first(target if is_single else correct_plural(target))
        if is_ambiguous or name in fields:
            relation = upper_first(_to_name(type_))
            name = lower_first(relation + upper_first(name)) if options.startswith("OUT") else name + relation
        field_type = target if is_single else f"[{target}!]!"
        fields[find_free_name(name, fields)] = (
            f"{field_type} @relationship(type: {_quote(type_)}, direction: {options})"
        )


def _choose_declared_type(declared: str, inferred: FieldType, scalars: Container[str]) -> FieldType:
    """Return the type of a kind's property. Plain nodes with its label may have values that don't fit it."""
    names = (name for name in _CANDIDATES if SCALARS[name].replace("int32", "integer") == declared.removesuffix("[]"))
    name = next((each for each in names if each in scalars), None)
    if name is None:
        return inferred if declared == "any" else FieldType("JSON", inferred.is_required)
    return FieldType(name, inferred.is_required, declared.endswith("[]"), inferred.has_required_members)


def _format_properties(profile: _Profile, keys: Container[str] = ()) -> dict[str, str]:
    return _format_fields({name: each.find_type(profile.count) for name, each in profile.properties.items()}, keys)


def _format_fields(types: Mapping[str, FieldType], keys: Container[str]) -> dict[str, str]:
    fields: dict[str, str] = {}
    for property_, type_ in types.items():
        is_valid = re.fullmatch("[A-Za-z][A-Za-z0-9_]*", property_) and property_ not in fields
        name = property_ if is_valid else find_free_name(lower_first(_to_name(property_)), {*fields, *types})
        is_unique = property_ in keys and not type_.is_list and type_.name != "JSON"
        fields[name] = f"{type_}{' @unique' * is_unique}" + (
            f" @alias(property: {_quote(property_)})" * (name != property_)
        )
    return fields


def _format_type(head: str, fields: Mapping[str, str]) -> str:
    return "\n".join([f"type {head} {{", *(f"  {name}: {text}" for name, text in fields.items()), "}"])


def _to_name(text: str) -> str:
    """Return a name in GraphQL for any label, type or property.

    >>> [_to_name(each) for each in ("OrderLine", "IN_CATEGORY", "Größe (cm)", "2nd")]
    ['OrderLine', 'InCategory', 'GrosseCm', 'N2nd']
    """
    if re.fullmatch("[A-Za-z][A-Za-z0-9]*", text) and not text.isupper():
        return text
    letters = unicodedata.normalize("NFKD", text.replace("ß", "ss")).encode("ascii", "ignore").decode()
    name = "".join(
        upper_first(word.lower() if word.isupper() else word) for word in re.findall("[A-Za-z0-9]+", letters)
    )
    return name if name[:1].isalpha() else f"N{name}"


def _list_key_names(label: str) -> list[str]:
    return [each.format(_simplify(label)) for each in _KEY_NAMES]


def _simplify(name: str) -> str:
    return "".join(split_words(name)).lower()


def _quote(text: str) -> str:
    return orjson.dumps(text).decode()
