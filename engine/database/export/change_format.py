"""The changes in an export: each event of the journal as a JSON object that names items and relations by their ids.

`CHANGES` lists the fields of each type of event once, for writing and for reading. It leaves out what follows from the
order of the changes: the numbers that the index gives to versions, and which version was replaced.
"""

import base64
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, get_args

from engine.model.events import (
    CatalogSet,
    DependentsFollowed,
    Event,
    IndexDeclared,
    IndexDropped,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    LabelDeclared,
    LossAccepted,
    MembersChanged,
    PredicateDeclared,
    PropertyDeclared,
    RecordCopied,
    RecordUndone,
    RelationKindDeclared,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    StatementExecuted,
    TenantConfigured,
    TenantPartitioned,
    TypesDeclared,
    ValuePlace,
    Vector,
    VectorRecorded,
    VersionsErased,
)
from engine.model.record_format import decode_constraints, encode_constraints
from engine.model.references import DOMAINS
from engine.runtime.refusals import RefusedError
from engine.text.labels.labels import CONTENT_LABELS
from memql.catalog.indexes import IndexType
from memql.catalog.partitions import HOME
from memql.catalog.tenant_settings import DEFAULT_LABELS
from memql.errors import invalid, suggest_name
from memql.types.temporal import InvalidTimeError
from memql.types.values import (
    FOREVER,
    ValueMismatch,
    convert_value,
    iso,
    parse_instant,
    properties_from_json,
    properties_to_json,
)

FORMAT, VERSION = "memql-export", 1
END: Mapping[str, Any] = {"end": True}
"""The last line."""
EXPORTED_MARK = "readsCallsByDefault"
"""The key in the first line that stands for the `MARK` of the first record."""
IDEMPOTENCY = "idempotency"
"""The key of the line with the digests by which a repeated request is recognized."""

_REQUIRED = object()
"""Stands for the default of a field that has none."""


@dataclass(frozen=True, slots=True)
class ExportedIds:
    """The ids of items and relations by their roots, and the version numbers of items by their dense ids."""

    items: Mapping[int, str]
    relations: Mapping[int, str]
    versions: Mapping[int, int]


def invalid_data(code: str, message: str, place: str = "", hint: str = "") -> RefusedError:
    """Return the exception for invalid data at a place within a line."""
    return RefusedError(invalid(code, message, place, hint))


type RootLookup = Callable[[str], int]
"""Returns the root of the item or relation with that id. Raises `RefusedError` if there is none."""


@dataclass(frozen=True, slots=True)
class ValueFormat:
    """How a value of an event is written and read. `read` raises `ValueError` or `TypeError` for an invalid one, which
    is then refused with what is `expected`."""

    expected: str
    read: Callable[[Any, RootLookup], Any]
    write: Callable[[Any, ExportedIds], Any] = lambda value, ids: value


def _value_of(expected: str, *types: type) -> ValueFormat:
    """Return the format of values that are the same in JSON."""

    def read(data: Any, find_root: RootLookup) -> Any:
        if type(data) not in types:
            raise TypeError
        return data

    return ValueFormat(expected, read)


def _list_of(expected: str, member: ValueFormat) -> ValueFormat:
    def read(data: Any, find_root: RootLookup) -> tuple[Any, ...]:
        if not isinstance(data, list):
            raise TypeError
        return tuple(member.read(each, find_root) for each in data)

    return ValueFormat(expected, read, lambda values, ids: [member.write(value, ids) for value in values])


def _one_of(choices: tuple[str, ...]) -> ValueFormat:
    def read(data: Any, find_root: RootLookup) -> str:
        return choices[choices.index(data)]

    return ValueFormat(f"one of {', '.join(choices)}", read)


def _read_time(data: Any, find_root: RootLookup) -> int:
    time = parse_instant(data)
    if isinstance(time, ValueMismatch):
        raise ValueError
    return time


def _read_properties(data: Any, find_root: RootLookup) -> Mapping[str, Any]:
    """Return properties as the journal has them. Their conversion only finds invalid ones."""
    properties = properties_from_json(data)
    mismatch = convert_value(properties, "map")
    if isinstance(mismatch, ValueMismatch):
        raise invalid_data("INVALID_VALUE", mismatch.message, mismatch.place.removeprefix("."))
    return properties


def _read_vector(data: Any, find_root: RootLookup) -> Vector:
    numbers = base64.b64decode(data["numbers"], validate=True)
    passages = tuple((int(start), int(end)) for start, end in data.get("passages", ()))
    if not numbers or len(numbers) % (4 * max(1, len(passages))):
        raise ValueError
    return Vector(TEXT.read(data["model"], find_root), numbers, passages)


def _write_vector(vector: Vector, ids: ExportedIds) -> dict[str, Any]:
    passages = {"passages": vector.passages} if vector.passages else {}
    return {"model": vector.model, "numbers": base64.b64encode(vector.data).decode(), **passages}


def _read_state(data: Any, find_root: RootLookup) -> dict[str, tuple[tuple[int, float], ...]]:
    return {
        name: tuple((_read_item(id_, find_root), NUMBER.read(value, find_root)) for id_, value in values.items())
        for name, values in data.items()
    }


def _write_state(values: Mapping[str, Sequence[tuple[int, float]]], ids: ExportedIds) -> dict[str, dict[str, float]]:
    return {name: {ids.items[root]: value for root, value in pairs} for name, pairs in values.items()}


def _read_value_place(data: Any, find_root: RootLookup) -> ValuePlace:
    name, length, index = data
    return TEXT.read(name, find_root), INTEGER.read(length, find_root), INTEGER.read(index, find_root)


def _read_item(id_: Any, find_root: RootLookup) -> int:
    if not isinstance(id_, str) or id_.startswith("rel_"):
        raise TypeError
    return find_root(id_)


TEXT, INTEGER = _value_of("a text", str), _value_of("a whole number", int)
NUMBER, FLAG = _value_of("a number", int, float), _value_of("true or false", bool)
DOMAIN = _one_of(DOMAINS)
_TYPE_CONSTRAINTS = ValueFormat(
    "a map with the constraints of types",
    lambda data, find_root: decode_constraints(data),
    lambda constraints, ids: encode_constraints(constraints),
)
_LABELS = _list_of("a list of labels of sentences", _one_of(tuple(map(str, CONTENT_LABELS))))
INDEX_TYPE = _one_of(get_args(IndexType))
TIME = ValueFormat("a time such as 2026-03-14T09:26:53Z", _read_time, lambda time, ids: iso(time))
ITEM = ValueFormat("the id of an item", _read_item, lambda root, ids: ids.items.get(root))
PROPERTIES = ValueFormat("a map of properties", _read_properties, lambda values, ids: properties_to_json(values))
VECTOR = ValueFormat("a map with `model` and `numbers`", _read_vector, _write_vector)
STATE = ValueFormat("a map from names to maps from items to numbers", _read_state, _write_state)
TEXTS = _list_of("a list of texts", TEXT)
POSITIONS = _list_of("a list of positions", INTEGER)
VERSIONS = _list_of("a list of version numbers", replace(INTEGER, write=lambda dense, ids: ids.versions[dense]))
VALUE_PLACES = _list_of("a list with the name, length and index of each value", ValueFormat("", _read_value_place))
RELATIONS = ValueFormat(
    "a list of the ids of relations",
    lambda data, find_root: tuple(map(find_root, data)),
    lambda roots, ids: [ids.relations[root] for root in roots],
)
DECLARED_PROPERTIES = _list_of("a list with the name, type and description of each property", TEXTS)


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a change. `attribute` is its name in the event. A field with the value `default` is left out."""

    attribute: str
    format: ValueFormat
    default: Any = _REQUIRED
    name: str = ""

    def __post_init__(self) -> None:
        first, *words = self.attribute.split("_")
        object.__setattr__(self, "name", self.name or first + "".join(map(str.capitalize, words)))


@dataclass(frozen=True, slots=True)
class ChangeFormat:
    """How a type of event is written: under the key `name`, with these fields."""

    name: str
    event_type: type[Event]
    fields: tuple[Field, ...]
    field_names: frozenset[str] = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "field_names", frozenset(each.name for each in self.fields))


_ID, _REASON, _POSITIONS = Field("id", TEXT), Field("reason", TEXT, ""), Field("positions", POSITIONS)
_REPLACED_BY = Field("by", ITEM, 0, "replacedBy")
_VALIDITY = Field("valid_from", TIME), Field("valid_to", TIME, FOREVER)
_DECLARED_PROPERTIES = Field("properties", DECLARED_PROPERTIES, ())
_PARTITION = ValueFormat("a number or `home`", lambda data, find_root: data if data == HOME else int(data))
_DESCRIPTION = Field("description", TEXT, "")

CHANGES = (
    ChangeFormat("item", ItemRecorded, (
        _ID, Field("kind", TEXT), Field("version", INTEGER), Field("owner", TEXT), Field("domain", DOMAIN),
        Field("stream", ITEM, 0), *_VALIDITY, Field("labels", TEXTS, ()), Field("properties", PROPERTIES, {}), _REASON,
        _REPLACED_BY, Field("erased", FLAG, False), Field("vector", VECTOR, None),
    )),
    ChangeFormat("relation", RelationRecorded, (
        _ID, Field("kind", TEXT), Field("version", INTEGER), Field("source", ITEM), Field("target", ITEM),
        Field("weight", NUMBER), *_VALIDITY, Field("read_version", INTEGER, 0), Field("properties", PROPERTIES, {}),
        _REASON,
    )),
    ChangeFormat("forgottenItem", ItemRetired, (_ID, _REPLACED_BY, _REASON)),
    ChangeFormat("forgottenRelation", RelationRetired, (_ID, _REASON)),
    ChangeFormat("erasedItem", ItemErased, (_ID, _POSITIONS)),
    ChangeFormat("erasedVersions", VersionsErased, (
        _ID, Field("versions", VERSIONS), _POSITIONS, Field("values", VALUE_PLACES, ()),
    )),
    ChangeFormat("erasedRelations", RelationsErased, (Field("roots", RELATIONS, name="ids"), _POSITIONS)),
    ChangeFormat("vector", VectorRecorded, (
        Field("root", ITEM, name="item"), Field("previous", INTEGER, 0, "previousPosition"),
        Field("vector", VECTOR, None),
    )),
    ChangeFormat("state", StateFolded, (Field("set", STATE, {}), Field("add", STATE, {}))),
    ChangeFormat("statement", StatementExecuted, (
        Field("read", INTEGER, name="readPosition"), Field("statement", TEXT, "", "text")
    )),
    ChangeFormat("undone", RecordUndone, (Field("position", INTEGER),)),
    ChangeFormat("declaredKind", KindDeclared, (
        Field("name", TEXT), Field("prefix", TEXT), Field("text", TEXT, ""), _DECLARED_PROPERTIES, _DESCRIPTION,
    )),
    ChangeFormat("declaredRelationKind", RelationKindDeclared, (
        Field("name", TEXT), Field("acyclic", FLAG, False), _DECLARED_PROPERTIES, _DESCRIPTION,
    )),
    ChangeFormat("declaredProperty", PropertyDeclared, (
        Field("kind", TEXT), Field("name", TEXT), Field("type", TEXT), _DESCRIPTION,
    )),
    ChangeFormat("declaredLabel", LabelDeclared, (Field("label", TEXT, name="name"),)),
    ChangeFormat("declaredPredicate", PredicateDeclared, (
        Field("name", TEXT), Field("category", TEXT), Field("functional", FLAG, False), Field("inverse", TEXT, ""),
        _DESCRIPTION,
    )),
    ChangeFormat("declaredIndex", IndexDeclared, (
        Field("name", TEXT), Field("type", INDEX_TYPE), Field("label", TEXT), Field("keys", TEXTS),
    )),
    ChangeFormat("droppedIndex", IndexDropped, (Field("name", TEXT),)),
    ChangeFormat("declaredTypes", TypesDeclared, (Field("text", TEXT, ""), Field("constraints", _TYPE_CONSTRAINTS))),
    ChangeFormat("members", MembersChanged, (Field("team", TEXT), Field("added", TEXTS), Field("removed", TEXTS))),
    ChangeFormat("catalog", CatalogSet, (Field("open", FLAG),)),
    ChangeFormat("settings", TenantConfigured, (
        Field("activation_half_life_days", INTEGER, 0), Field("default_ttl_days", INTEGER, 0),
        Field("ttl_since", TIME, 0), Field("labels_since", TIME, 0),
        *(Field(name, _LABELS, default) for name, default in DEFAULT_LABELS.items()),
        Field("read_calls", FLAG, None), Field("unread_tools", TEXTS, ()),
    )),
    ChangeFormat("partitioned", TenantPartitioned, (
        Field("partition", _PARTITION), Field("map_id", TEXT, name="map"), Field("count", INTEGER),
        Field("separator", TEXT, ""), Field("groups", PROPERTIES, {}),
    )),
    ChangeFormat("copied", RecordCopied, (Field("position", INTEGER),)),
    ChangeFormat("followed", DependentsFollowed, (Field("roots", _list_of("a list of items", ITEM), name="ids"),)),
    ChangeFormat("loss", LossAccepted, (
        Field("kept", INTEGER, name="lastKept"), Field("lost", INTEGER, name="lastLost"),
        Field("spoiled", POSITIONS, (), "damagedPositions"),
    )),
)  # fmt: skip
CHANGES_BY_NAME = {change.name: change for change in CHANGES}
_IGNORED_FIELDS = {"declaredTypes": ("hasCallerRules",)}
"""Fields that some exports have, and that follow from the others."""
_CHANGES_BY_TYPE = {change.event_type: change for change in CHANGES}


def write_event(event: Event, ids: ExportedIds) -> dict[str, Any]:
    """Return the event as a map with one key, which names the type of the change."""
    change = _CHANGES_BY_TYPE[type(event)]
    data: dict[str, Any] = {}
    for each in change.fields:
        value = getattr(event, each.attribute)
        if value != each.default and (written_value := each.format.write(value, ids)) is not None:
            data[each.name] = written_value
    return {change.name: data}


def read_change(change: ChangeFormat, data: Any, find_root: RootLookup) -> dict[str, Any]:
    """Return the attributes of the event that was written as `data`. Raise `RefusedError` with the place of the first
    invalid field."""
    if not isinstance(data, dict):
        raise invalid_data("INVALID_TYPE", "a map is expected", change.name)
    known_names = (*change.field_names, *_IGNORED_FIELDS.get(change.name, ()))
    if unknown_name := next((name for name in data if name not in known_names), None):
        hint = suggest_name(unknown_name, change.field_names)
        raise invalid_data("UNKNOWN_FIELD", "there is no such field", f"{change.name}.{unknown_name[:80]}", hint)
    attributes: dict[str, Any] = {}
    for each in change.fields:
        place = f"{change.name}.{each.name}"
        if each.name in data:
            attributes[each.attribute] = read_value(each.format, data[each.name], find_root, place)
        elif each.default is _REQUIRED:
            raise invalid_data("MISSING", "this must be given", place)
        else:
            attributes[each.attribute] = each.default
    return attributes


def read_value(format_: ValueFormat, data: Any, find_root: RootLookup, place: str) -> Any:
    """Return the value that was written as `data`. Raise `RefusedError` with the place of an invalid one."""
    try:
        return format_.read(data, find_root)
    except RefusedError as error:
        (problem,) = error.refusal.problems
        place = ".".join(filter(None, (place, problem.place)))
        raise RefusedError(replace(error.refusal, problems=(replace(problem, place=place),))) from None
    except ValueError, TypeError, KeyError, AttributeError, OverflowError, InvalidTimeError:
        raise invalid_data("INVALID_VALUE", f"{format_.expected} is expected", place) from None
