"""Query results: columns and rows, and their conversion to JSON."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from engine.database.query.write_summary import Change
from engine.database.read.read_view import ReadView
from engine.model.record_format import Receipt
from engine.model.state import ItemState, RelationState
from memql.catalog.captions import find_caption
from memql.catalog.catalog import Catalog
from memql.compiler import CompiledQuery
from memql.explain.plan_tree import PlanNode
from memql.explain.signature import describe_compiled, type_text
from memql.types.graph_values import Datum, Node, Path, Relation
from memql.types.temporal.python_conversion import TemporalValue, type_name
from memql.types.values import to_plain_json


@dataclass(frozen=True, slots=True)
class Column:
    """A column of a result.

    `type` is the name of the type in the language: string, node, or list for integer[]. `type_text` is the full type,
    with nullability and the kinds of nodes.
    """

    name: str
    type: str
    type_text: str = field(default="", compare=False)
    nullable: bool = field(default=True, compare=False)


def result_columns(compiled: CompiledQuery, catalog: Catalog) -> tuple[Column, ...]:
    """Return the columns of a compiled query. They are computed once and cached with it."""
    cached = compiled.runtime_cache.get(id(compiled))
    if cached is None:
        descriptions = describe_compiled(compiled, catalog).columns
        cached = compiled.runtime_cache[id(compiled)] = tuple(
            Column(variable.name, str(variable.type), type_text(description.type), description.type.nullable)
            for variable, description in zip(compiled.columns, descriptions, strict=True)
        )
    assert isinstance(cached, tuple)
    return cached


@dataclass(frozen=True, slots=True)
class PathState:
    """The items of a path, and the relations between consecutive items."""

    nodes: tuple[ItemState, ...]
    relations: tuple[RelationState, ...]


@dataclass(frozen=True, slots=True)
class QueryResult:
    """The result of a query or statement.

    In the rows a node is an `ItemState`, a relation a `RelationState` and a path a `PathState`; everything else is a
    plain value. `plan_text` is set for EXPLAIN and PROFILE, `plan` where they show operators. `at` is the time of the
    request in microseconds.
    """

    columns: tuple[Column, ...]
    rows: list[tuple[Any, ...]]
    position: int
    notices: tuple[str, ...] = ()
    plan_text: str = ""
    plan: PlanNode | None = None
    at: int = 0
    receipt: Receipt | None = None
    """Receipt of a writing statement; None if it wrote nothing."""
    changes: tuple[Change, ...] = ()
    """The first changes of a previewed statement."""
    change_count: int = 0
    """Number of all changes of a previewed statement."""
    wants_graph: bool = False
    """Whether the query has used the graph store, or would have if it had been ready."""


def measure_size(value: Datum, maximum: int) -> int:
    """Return the number of characters and list members in a value, including the properties of nodes and relations.
    Stop counting at about `maximum`."""
    size, pending = 0, [value]
    while pending and size <= maximum:
        match pending.pop():
            case str() as text:
                size += len(text)
            case list() as members:
                size += len(members)
                pending += members
            case dict() as entries:
                size += len(entries)
                pending += entries.values()
            case Node() | Relation() as entity:
                size += len(entity.properties)
                pending += entity.properties.values()
            case Path() as path:
                pending += path.nodes
                pending += path.relations
    return size


def to_result_value(datum: Datum) -> Any:
    """Convert an evaluated value to the form it has in a result."""
    match datum:
        case Node() | Relation():
            return datum.state
        case Path():
            return PathState(
                tuple(node.state for node in datum.nodes), tuple(relation.state for relation in datum.relations)
            )
        case list():
            return [to_result_value(member) for member in datum]
        case dict():
            return {key: to_result_value(member) for key, member in datum.items()}
    return datum


def _find_states(values: Iterable[Any]) -> Iterator[ItemState | RelationState]:
    """Yield the items and relations in these values, also those within paths, lists and maps."""
    for value in values:
        match value:
            case ItemState() | RelationState():
                yield value
            case PathState():
                yield from value.nodes
                yield from value.relations
            case list():
                yield from _find_states(value)
            case dict():
                yield from _find_states(value.values())


def collect_items(rows: Sequence[Sequence[Any]]) -> list[ItemState]:
    """Return every item in the rows once, in order of first appearance."""
    items: dict[str, ItemState] = {}
    for state in _find_states(chain.from_iterable(rows)):
        if isinstance(state, ItemState):
            items.setdefault(state.id, state)
    return list(items.values())


def find_captions(catalog: Catalog, rows: Sequence[Sequence[Any]]) -> Any:
    """Return which property is the caption of each of the tenant's own nodes in the rows, as JSON by their IDs."""
    nodes = (item for item in collect_items(rows) if catalog.is_own_kind(item.kind))
    captions = ((node.id, find_caption(catalog, node.kind, node.labels, node.properties)) for node in nodes)
    return {
        id_: {"property": caption.property_name, "isKey": caption.is_key} for id_, caption in captions if caption.text
    }


def json_rows(view: ReadView, rows: Sequence[Sequence[Any]]) -> list[list[Any]]:
    """Convert all rows to plain JSON, with a single lookup for the ends of all relations.

    An item has `id`, `kind` and its properties, a relation the ids of its ends. Times become ISO 8601 texts, and NaN
    and infinite floats null.
    """
    return plain_rows(rows, ids_by_root(view, relation_ends(rows)))


def relation_ends(rows: Sequence[Sequence[Any]]) -> list[int]:
    """Return the identities of the ends of all relations in the rows. `plain_rows` needs their ids."""
    relations = (state for state in _find_states(chain.from_iterable(rows)) if isinstance(state, RelationState))
    return sorted({root for relation in relations for root in (relation.source, relation.target)})


def ids_by_root(view: ReadView, roots: Sequence[int]) -> dict[int, str]:
    return {item.root: item.id for item in view.items(roots)}


def plain_rows(rows: Sequence[Sequence[Any]], ids: Mapping[int, str]) -> list[list[Any]]:
    """Convert all rows to plain JSON. `ids` maps the identities of relation ends to public ids."""
    return [[_plain_value(value, ids) for value in row] for row in rows]


def find_time_types(value: Any) -> Any:
    """Return the type of a time, or the types of the times within a value, by the keys and indexes of its JSON.

    For the rows `[[1, {"due": date}]]`, that is `{"0": {"1": {"due": "date"}}}`, as in the `$types` of parameters.
    """
    members: Iterable[tuple[object, Any]]
    match value:
        case ItemState() | RelationState():
            if not (types := find_time_types(value.properties)):
                return {}
            plain = _plain_value(value, defaultdict(str))
            values = _plain_value(dict(value.properties), {})
            own = {name: type_ for name, type_ in types.items() if plain[name] == values[name]}
            return own | ({"properties": types} if plain.get("properties") == values else {})
        case PathState():
            members = [("nodes", value.nodes), ("relations", value.relations)]
        case _ if isinstance(value, TemporalValue):
            return type_name(value)
        case Mapping():
            members = value.items()
        case list() | tuple():
            members = enumerate(value)
        case _:
            return {}
    return {str(key): types for key, member in members if (types := find_time_types(member))}


def _plain_value(value: Any, ids: Mapping[int, str]) -> Any:
    match value:
        case ItemState():
            fields: dict[str, Any] = {"id": value.id, "kind": value.kind}
            if value.labels:
                fields["labels"] = list(value.labels)
            return _with_properties(fields, value.properties, ids)
        case RelationState():
            fields = {"id": value.id, "kind": value.kind, "source": ids[value.source], "target": ids[value.target],
                   "weight": value.weight}  # fmt: skip
            return _with_properties(fields, value.properties, ids)
        case PathState():
            return {
                "nodes": [_plain_value(node, ids) for node in value.nodes],
                "relations": [_plain_value(relation, ids) for relation in value.relations],
            }
        case list():
            return [_plain_value(member, ids) for member in value]
        case dict():
            return {key: _plain_value(member, ids) for key, member in value.items()}
    return to_plain_json(value)


def _with_properties(fields: dict[str, Any], properties: Mapping[str, Any], ids: Mapping[int, str]) -> dict[str, Any]:
    """Return these fields and the properties of an item or relation. If one differs from the field of its name, as the
    `id` of a plain node does, `properties` has all of them too."""
    values = {name: _plain_value(value, ids) for name, value in properties.items()}
    result = fields | {name: value for name, value in values.items() if name not in fields}
    if any(values.get(name, each) != each for name, each in fields.items()):
        result["properties"] = values
    return result
