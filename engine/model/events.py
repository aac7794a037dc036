"""Events: the facts that the journal's records hold, and the catalog that results from them.

Recorded events never change. They are not frozen dataclasses, because creating one would take four times as long (2.1
instead of 0.5 µs), and an import or a rebuild creates one for every item.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from types import MappingProxyType
from typing import ClassVar, get_args

from memql.catalog.catalog import Catalog
from memql.catalog.indexes import IndexDefinition, IndexType
from memql.catalog.kinds import COMMON_PROPERTIES, Kind, Property, RelationKind
from memql.catalog.partitions import Partition, PartitionMap
from memql.catalog.predicates import Predicate
from memql.catalog.tenant_settings import DEFAULT_LABELS, TenantSettings
from memql.catalog.type_constraints import TypeConstraints
from memql.types.values import FOREVER, Value


@dataclass(slots=True)
class Vector:
    """An embedding as recorded: the id of its model and little-endian float32 numbers. A long text has a vector for
    each of its passages, one after the other; `passages` has their characters (start and end). It is empty if there is
    one vector for the text."""

    model: str
    data: bytes
    passages: tuple[tuple[int, int], ...] = ()

    @property
    def width(self) -> int:
        """The number of dimensions."""
        return len(self.data) // 4 // max(1, len(self.passages))

    def split_sentences(self) -> tuple[Vector, Vector | None]:
        """Return the vectors that cover the text, and those of single sentences if it has any. These are further
        passages after the one with which the text ends."""
        ends = [end for _, end in self.passages]
        count = ends.index(max(ends)) + 1 if ends else 0
        if count == len(ends):
            return self, None
        size = 4 * self.width * count
        covering = Vector(self.model, self.data[:size], self.passages[:count] if count > 1 else ())
        return covering, Vector(self.model, self.data[size:], self.passages[count:])


@dataclass(slots=True)
class ItemRecorded:
    """A new version of an item. `dense` is the dense id of the version, `root` that of the item's first version,
    `previous` that of the version before (0: none). `stream` is the root of the event stream that the item belongs to
    (0: none). `by` is the root of the item that replaces it from `valid_to` on, if this version was made for that (0:
    none)."""

    tag: ClassVar[str] = "item"

    id: str
    root: int
    dense: int
    version: int
    previous: int
    kind: str
    owner: str
    domain: str
    valid_from: int
    valid_to: int = FOREVER
    stream: int = 0
    labels: tuple[str, ...] = ()
    properties: Mapping[str, Value] = field(default_factory=dict)
    vector: Vector | None = None
    reason: str = ""
    erased: bool = False
    by: int = 0


@dataclass(slots=True)
class VectorRecorded:
    """The vector of a version that was recorded without one of that model. `previous` is the position of the record
    with the last such vector of the item (0: none). The vector is None if it was erased."""

    tag: ClassVar[str] = "vector"

    root: int
    dense: int
    previous: int = 0
    vector: Vector | None = None


@dataclass(slots=True)
class ItemRetired:
    """An item was retired; `dense` is its last version. `by` is the root of the item that replaces it altogether
    (0: none)."""

    tag: ClassVar[str] = "retired"

    id: str
    root: int
    dense: int
    by: int = 0
    reason: str = ""


@dataclass(slots=True)
class ItemErased:
    """The content of all versions of an item was removed, also from the frames of the records at `positions`."""

    tag: ClassVar[str] = "erased"

    id: str
    root: int
    positions: tuple[int, ...]


type ValuePlace = tuple[str, int, int]
"""Where a version has a value: the name of a property, and for one member of a list its length and the member's index,
else two zeros. Lists only get shorter by erasures, so the length tells whether the member was removed already."""
REASON_PLACE: ValuePlace = ("", 0, 0)
"""Stands for the reason of a version."""


@dataclass(slots=True)
class VersionsErased:
    """The content of some versions of an item was removed, also from the frames of the records at `positions`.
    `versions` has their dense ids; the item itself stays.

    With `values`, the versions were **reduced**: they have lost only these and their vectors.
    """

    tag: ClassVar[str] = "erased_versions"

    id: str
    root: int
    versions: tuple[int, ...]
    positions: tuple[int, ...]
    values: tuple[ValuePlace, ...] = ()


@dataclass(slots=True)
class RelationRecorded:
    """A new version of a relation between two items. `row` is the number of the version, `root` that of the relation's
    first version; `source` and `target` are roots of items. `read_version` is the version of the target that was read,
    for provenance (0: unknown)."""

    tag: ClassVar[str] = "relation"

    id: str
    root: int
    row: int
    version: int
    previous: int
    kind: str
    source: int
    target: int
    weight: float
    valid_from: int
    valid_to: int = FOREVER
    read_version: int = 0
    properties: Mapping[str, Value] = field(default_factory=dict)
    reason: str = ""


@dataclass(slots=True)
class RelationRetired:
    tag: ClassVar[str] = "unrelated"

    id: str
    root: int
    row: int
    reason: str = ""


@dataclass(slots=True)
class RelationsErased:
    """The properties and reasons of relations were removed, also from the frames of the records at `positions`. `roots`
    are those of the relations. Of these, only the kinds that show provenance are still returned by reads."""

    tag: ClassVar[str] = "erased_relations"

    roots: tuple[int, ...]
    positions: tuple[int, ...]


@dataclass(slots=True)
class KindDeclared:
    tag: ClassVar[str] = "kind"

    name: str
    prefix: str
    text: str
    properties: tuple[tuple[str, str, str], ...] = ()
    description: str = ""


@dataclass(slots=True)
class RelationKindDeclared:
    tag: ClassVar[str] = "relation_kind"

    name: str
    acyclic: bool
    properties: tuple[tuple[str, str, str], ...] = ()
    description: str = ""


@dataclass(slots=True)
class PropertyDeclared:
    tag: ClassVar[str] = "property"

    kind: str
    name: str
    type: str
    description: str = ""


@dataclass(slots=True)
class LabelDeclared:
    tag: ClassVar[str] = "label"

    label: str


@dataclass(slots=True)
class PredicateDeclared:
    tag: ClassVar[str] = "predicate"

    name: str
    category: str
    functional: bool = False
    inverse: str = ""
    description: str = ""


@dataclass(slots=True)
class IndexDeclared:
    tag: ClassVar[str] = "index"

    name: str
    type: IndexType
    label: str
    keys: tuple[str, ...]

    @property
    def definition(self) -> IndexDefinition:
        return IndexDefinition(self.name, self.type, self.label, self.keys)


@dataclass(slots=True)
class IndexDropped:
    tag: ClassVar[str] = "index_dropped"

    name: str


@dataclass(slots=True)
class TypesDeclared:
    """The type definitions of the tenant were replaced by `text`. The engine uses only the `constraints` that follow
    from it, so replaying the journal doesn't depend on how a release reads GraphQL."""

    tag: ClassVar[str] = "types"

    text: str
    constraints: TypeConstraints


@dataclass(slots=True)
class MembersChanged:
    """Users have joined or left a team."""

    tag: ClassVar[str] = "members"

    team: str
    added: tuple[str, ...]
    removed: tuple[str, ...]


@dataclass(slots=True)
class CatalogSet:
    tag: ClassVar[str] = "catalog"

    open: bool


@dataclass(slots=True)
class TenantConfigured:
    tag: ClassVar[str] = "settings"

    activation_half_life_days: int
    default_ttl_days: int
    ttl_since: int
    ignored_labels: tuple[str, ...] = ()
    pinned_labels: tuple[str, ...] = DEFAULT_LABELS["pinned_labels"]
    withheld_labels: tuple[str, ...] = ()
    labels_since: int = 0
    read_calls: bool | None = None
    unread_tools: tuple[str, ...] = ()

    @classmethod
    def from_settings(cls, settings: TenantSettings) -> TenantConfigured:
        return cls(*(getattr(settings, name) for name in cls.__slots__))

    @property
    def settings(self) -> TenantSettings:
        return TenantSettings(**asdict(self))


@dataclass(slots=True)
class StateFolded:
    """State values of many items. `set` and `add` map the name of a state value to pairs of root and number."""

    tag: ClassVar[str] = "state"

    set: Mapping[str, tuple[tuple[int, float], ...]]
    add: Mapping[str, tuple[tuple[int, float], ...]]


@dataclass(slots=True)
class StatementExecuted:
    """The record was written by a MemQL statement, which read the tenant at the position `read`. If a repeated
    request needs them to return the same result, `now` is the statement's time, and `seed` that of its random numbers,
    in hexadecimal digits. Both are erased with the text."""

    tag: ClassVar[str] = "curated"

    read: int
    statement: str = ""
    now: int = 0
    seed: str = ""


@dataclass(slots=True)
class RecordUndone:
    """The record undid the one at `position`. Only such a record has versions of items and relations that had been
    retired before."""

    tag: ClassVar[str] = "undone"

    position: int


@dataclass(slots=True)
class LossAccepted:
    """An operator continued after data was lost. The records after `kept` up to `lost` are missing; these positions are
    not reused. The records at `spoiled` have lost the content of some of their events."""

    tag: ClassVar[str] = "loss"

    kept: int
    lost: int
    spoiled: tuple[int, ...] = ()


@dataclass(slots=True)
class TenantPartitioned:
    """This journal is one `partition` of a tenant, or its home. The other fields are those of `PartitionMap`."""

    tag: ClassVar[str] = "partitioned"

    partition: Partition
    map_id: str
    count: int
    separator: str
    groups: Mapping[str, str]

    @property
    def partitions(self) -> PartitionMap:
        return PartitionMap(self.map_id, self.count, self.separator, self.groups)


def declare_partition(partitions: PartitionMap, partition: Partition) -> TenantPartitioned:
    return TenantPartitioned(partition, partitions.id, partitions.count, partitions.separator, dict(partitions.groups))


@dataclass(slots=True)
class RecordCopied:
    """The record is a partition's copy of the one at `position` of the home. It is its last event."""

    tag: ClassVar[str] = "copied"

    position: int


@dataclass(slots=True)
class DependentsFollowed:
    """An administrator has changed the items with these roots at home, and what depends on them alone has followed,
    whoever owns it. Each partition does the same for its private items."""

    tag: ClassVar[str] = "followed"

    roots: tuple[int, ...]


Event = (
    ItemRecorded | VectorRecorded | ItemRetired | ItemErased | VersionsErased | RelationRecorded | RelationRetired
    | RelationsErased | KindDeclared | RelationKindDeclared | PropertyDeclared | LabelDeclared | PredicateDeclared
    | IndexDeclared | IndexDropped | CatalogSet | StateFolded | StatementExecuted | RecordUndone | LossAccepted
    | TenantConfigured | TypesDeclared | TenantPartitioned | RecordCopied | DependentsFollowed | MembersChanged
)  # fmt: skip

EVENTS: Mapping[str, type[Event]] = {event.tag: event for event in get_args(Event)}

REPLACED_BY_STATEMENT = "a later statement replaces it"
"""The reason of a fact's end that consolidation checks again whenever the later memory is reworded."""
SAME_STATEMENT = "it told what was forgotten"
"""The reason with which a memory loses the sentences that tell or repeat an item which somebody forgets."""
FOLLOWED_SOURCE = "its source was forgotten or corrected"
"""The reason of a change that follows from that of a source. It is stored, and tells these changes from those that a
person chose."""

DECLARATION_EVENTS = (
    KindDeclared, RelationKindDeclared, PropertyDeclared, LabelDeclared, PredicateDeclared, CatalogSet,
    IndexDeclared, IndexDropped, TenantConfigured, TypesDeclared, TenantPartitioned, MembersChanged,
)  # fmt: skip
"""The events that change the catalog or the teams."""


def apply_declaration(catalog: Catalog, event: Event) -> Catalog:
    """Return the catalog after an event; the same object if the event declares nothing."""
    match event:
        case KindDeclared(name, prefix, text, properties, description):
            all_properties = {**COMMON_PROPERTIES, **_properties_by_name(properties)}
            return catalog.with_kind(Kind(name, prefix, None, text, all_properties, description, is_declared=True))
        case RelationKindDeclared(name, acyclic, properties, description):
            return catalog.with_relation(
                RelationKind(name, description, acyclic, False, _properties_by_name(properties), is_declared=True)
            )
        case PropertyDeclared(kind, name, type_name, description):
            return catalog.with_property(kind, Property(name, type_name, description))
        case LabelDeclared(label):
            return catalog.with_label(label)
        case PredicateDeclared(name, category, is_functional, inverse, description):
            return catalog.with_predicate(Predicate(name, category, is_functional, inverse or None, description))
        case IndexDeclared():
            return catalog.with_indexes(*catalog.indexes, event.definition)
        case IndexDropped(name):
            return catalog.with_indexes(*(each for each in catalog.indexes if each.name != name))
        case TenantConfigured():
            # An event without `read_calls` leaves it as it is.
            read_calls = catalog.settings.read_calls if event.read_calls is None else event.read_calls
            return catalog.with_settings(replace(event.settings, read_calls=read_calls))
        case TypesDeclared(text, constraints):
            return catalog.with_types(text, constraints)
        case TenantPartitioned():
            return catalog.with_partition(event.partitions, event.partition)
        case CatalogSet(is_open):
            return catalog.with_open(is_open)
    return catalog


def _properties_by_name(properties: Sequence[tuple[str, str, str]]) -> Mapping[str, Property]:
    return MappingProxyType(
        {name: Property(name, type_name, description) for name, type_name, description in properties}
    )
