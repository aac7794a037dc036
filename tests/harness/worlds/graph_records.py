"""A generated tenant for the tests of the graph store: records from a seed, and a simple model of what the graph must
contain after them."""

import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime
from typing import Any

from engine.model.events import (
    CatalogSet,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    LabelDeclared,
    LossAccepted,
    PropertyDeclared,
    RelationKindDeclared,
    RelationRecorded,
    RelationRetired,
    StateFolded,
)
from engine.model.record_format import Record

MARK = "zqx9"
"""Part of every text that a user wrote in this world."""

# Values as they are recorded, and as the graph stores them.
SAMPLES: dict[str, list[tuple[Any, Any]]] = {
    "string": [(f"{MARK} `'\"; {word}", f"{MARK} `'\"; {word}") for word in ("ä", "RETURN 1;", "//", "\\", "$p0", "")],
    "integer": [(-(2**63), -(2**63) + 1), *((n, n) for n in (0, 1, -1, 127, 2**40, 2**63 - 1))],
    "float": [(x, x) for x in (0.0, -0.5, 1e300, 5e-324)],
    "boolean": [(True, True), (False, False)],
    "date": [(date(1970, 1, 2), 1), (date(1969, 12, 31), -1), (date(2026, 3, 14), 20_526)],
    "datetime": [
        (datetime(1970, 1, 1, 0, 0, 1, 5, UTC), 1_000_005),
        (datetime(1969, 12, 31, 23, 59, 59, tzinfo=UTC), -1_000_000),
    ],
}

# Properties of each kind that the graph stores. It has no lists and maps, and no contents of events.
GRAPH_PROPERTIES = {
    "Memory": {"category": "string", "importance": "float", "confidence": "float", "external_key": "string"},
    "Task": {"status": "string", "priority": "integer", "progress": "float", "due_at": "datetime"},
    "Event": {"role": "string", "author": "string", "reply_to": "string"},
    "Entity": {"category": "string"},
}
DECLARABLE_PROPERTIES = {"dueAt": "datetime", "dueat": "string", "day": "date", "done": "boolean", "size": "integer"}
RELATION_KINDS = ("ABOUT", "MENTIONS", "DERIVED_FROM", "SUPPORTS", "SAME_AS", "LIKES")


@dataclass
class World:
    """Creates records. `expected_dump` is the content of a graph that applied all of them."""

    seed: int
    records: list[Record] = field(default_factory=list)
    nodes: dict[int, dict[str, Any]] = field(default_factory=dict)
    relations: dict[int, list[Any]] = field(default_factory=dict)
    dense: int = 0
    row: int = 0

    def __post_init__(self) -> None:
        self.rng = random.Random(self.seed)
        self.graph_properties = {kind: dict(properties) for kind, properties in GRAPH_PROPERTIES.items()}
        self.roots: list[int] = []

    def ids(self, roots: Sequence[int]) -> list[str]:
        return [self.nodes[root]["id"] for root in roots]

    def record(self, *events: Event) -> None:
        position = len(self.records) + 1
        self.records.append(Record(position, 1_700_000_000_000_000 + position, "usr_me", "Test", events))

    # Events. Each method also updates the expected content.

    def write_item(self, kind: str, root: int = 0, erased: bool = False) -> ItemRecorded:
        self.dense += 1
        previous = self.nodes[root]["dense"] if root else 0
        root = root or self.dense
        public_id = f"{kind.lower()[:3]}_{root:026}"
        properties: dict[str, Any] = {"text": f"{MARK} long", "tags": [MARK], "metadata": {MARK: 1}, "unheard": MARK}
        values = {"text:string": properties["text"]} if kind == "Memory" else {}
        for name, type_name in self.graph_properties.get(kind, {}).items():
            if self.rng.random() < 0.6:
                properties[name], values[f"{name}:{type_name}"] = self.rng.choice(SAMPLES[type_name])
        labels = tuple(self.rng.sample([f"{MARK} red", f"{MARK} blue"], self.rng.randrange(3)))
        self.nodes[root] = {
            "id": public_id, "dense": self.dense, "kind": kind, "labels": labels, "erased": False, "retired": False,
            "values": values
        }  # fmt: skip
        if not previous:
            self.roots.append(root)
        return ItemRecorded(
            public_id, root, self.dense, 1, previous, kind, "usr_me", "user", 0, labels=labels, properties=properties
        )

    def retire_item(self, root: int) -> ItemRetired:
        node = self.nodes[root]
        node["retired"] = True
        return ItemRetired(node["id"], root, node["dense"], reason=MARK)

    def erase_item(self, root: int) -> ItemErased:
        node = self.nodes[root]
        node |= {"labels": (), "erased": True, "values": {}}
        positions = tuple(
            record.position
            for record in self.records
            if any(isinstance(event, ItemRecorded) and event.root == root for event in record.events)
        )
        return ItemErased(node["id"], root, positions)

    def write_relation(self, kind: str) -> RelationRecorded:
        self.row += 1
        source, target, weight = self.rng.choice(self.roots), self.rng.choice(self.roots), self.rng.random()
        self.relations[self.row] = [self.row, kind, source, target, weight]
        return RelationRecorded(f"rel_{self.row}", self.row, self.row, 1, 0, kind, source, target, weight, 0)

    def revise_relation(self, root: int, keep_weight: bool = False) -> RelationRecorded:
        self.row += 1
        previous, kind, source, target, weight = self.relations[root]
        weight = weight if keep_weight else self.rng.random()
        self.relations[root] = [self.row, kind, source, target, weight]
        return RelationRecorded(f"rel_{root}", root, self.row, 2, previous, kind, source, target, weight, 0)

    # Records

    def add_random_records(self, count: int) -> None:
        """Add `count` records with random events."""
        if not self.records:
            self.record(*(self.write_item(kind) for kind in self.graph_properties))
        for _ in range(count):
            match self.rng.randrange(16):
                case 0 | 1 | 2 | 3:
                    self.record(
                        *(self.write_item(self.rng.choice([*self.graph_properties, "Unheard"])) for _ in range(3))
                    )
                case 4 | 5 | 6:
                    self.record(*(self.write_relation(self.rng.choice(RELATION_KINDS)) for _ in range(4)))
                case 7 | 8:
                    root = self.rng.choice(self.roots)
                    self.record(self.write_item(self.nodes[root]["kind"], root))
                case 9 | 10 if self.relations:
                    self.record(self.revise_relation(self.rng.choice(list(self.relations)), self.rng.random() < 0.3))
                case 11:
                    self.record(
                        self.write_item("Memory"), self.write_relation("LIKES"), self.write_item("Memory", self.dense)
                    )
                case 12 if self.rng.random() < 0.4:
                    self.add_declaration()
                case 13:
                    root = self.rng.choice(self.roots)
                    self.record(self.retire_item(root))
                case 14 if self.relations:
                    root = self.rng.choice(list(self.relations))
                    self.record(RelationRetired(f"rel_{root}", root, self.relations[root][0]))
                case _:
                    self.record(StateFolded({"rank": ((1, 0.5),)}, {"access_count": ((1, 1),)}))

    def add_declaration(self) -> None:
        name = self.rng.choice(list(DECLARABLE_PROPERTIES))
        kind = self.rng.choice(["Memory", "Boat"])
        if kind == "Boat" and kind not in self.graph_properties:
            self.graph_properties["Boat"] = {"sails": "integer"}
            kind_event = KindDeclared(
                "Boat", "boat", "name", (("name", "string", ""), ("sails", "integer", MARK)), MARK
            )
            relation_kind_event = RelationKindDeclared("LIKES", False, (("why", "string", ""),))
            self.record(kind_event, relation_kind_event, LabelDeclared(MARK), CatalogSet(True), LossAccepted(1, 2))
        elif name not in self.graph_properties[kind]:
            self.graph_properties[kind][name] = DECLARABLE_PROPERTIES[name]
            self.record(
                PropertyDeclared(kind, name, DECLARABLE_PROPERTIES[name], MARK),
                PropertyDeclared("ABOUT", name, "string"),
            )

    def add_bulk_records(self, item_count: int, relation_count: int) -> None:
        """Add records of a thousand events each, as an import does."""
        kinds = list(self.graph_properties)
        for numbers in _chunks(item_count):
            self.record(*(self.write_item(kinds[n % len(kinds)]) for n in numbers))
        for numbers in _chunks(relation_count):
            self.record(*(self.write_relation(RELATION_KINDS[n % len(RELATION_KINDS)]) for n in numbers))

    def revise_items(self, count: int) -> None:
        for numbers in _chunks(count):
            roots = [self.roots[n] for n in numbers]
            self.record(*(self.write_item(self.nodes[root]["kind"], root) for root in roots))

    # Results to compare

    def replayed_records(self) -> list[Record]:
        """Return the records as the journal returns them now, without the content of erased items."""
        erased_versions = {
            (event.root, position)
            for record in self.records
            for event in record.events
            if isinstance(event, ItemErased)
            for position in event.positions
        }
        return [
            replace(
                record,
                events=tuple(
                    replace(event, labels=(), properties={}, erased=True)
                    if isinstance(event, ItemRecorded) and (event.root, record.position) in erased_versions
                    else event
                    for event in record.events
                ),
            )
            for record in self.records
        ]

    @property
    def expected_dump(self) -> tuple[list[tuple[Any, ...]], list[tuple[Any, ...]]]:
        nodes = []
        for root, node in sorted(self.nodes.items()):
            values = [(name.replace("dueAt", "due$At"), value) for name, value in node["values"].items()]
            fixed = (node[name] for name in ("id", "dense", "kind", "labels", "erased", "retired"))
            nodes.append((root, *fixed, tuple(sorted(values))))
        return nodes, [(root, *relation) for root, relation in sorted(self.relations.items())]


def _chunks(count: int) -> Iterator[range]:
    for start in range(0, count, 1_000):
        yield range(start, min(start + 1_000, count))
