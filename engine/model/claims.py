"""Claims: what a language model has read in one sentence about a typed node, and the values that follow from them.

A claim is an item that is derived from its sentence. Its relation SUBJECT leads to the node that it
is about. The weight of that relation is 1 if the claim takes part in deciding the value, and 0 if people have decided
it. Both change in one record, so a node always has the values that its links of weight 1 give, unless a person has
changed one since.

A claim with a doubt has `pending_key` in place of `subject_key`, so that no release finds it for a node. It gets that
key when a person confirms it, which is the only way in which a claim changes.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Literal, NamedTuple, cast

import orjson

from engine.model.state import ItemState
from memql.catalog.kinds import CLAIM_KIND, is_lookalike
from memql.types.values import Value, micros

SUBJECT, OBJECT = "SUBJECT", "OBJECT"
APPLIED, OVERRULED = 1.0, 0.0
_NAME_KEY_PARTS = 3

type Category = Literal["name", "alias", "value", "member", "relation", "end"]
"""A sentence names a thing, gives it another name too, tells a value, a member of a list or a relation, or says that
the thing is gone. A new name in place of the old one is a value."""
type Doubt = Literal["value", "name", "ambiguous", "taken", "misfit"]
"""Its sentence doesn't confirm the value or the name; the name may mean other nodes; only one node may have it; or the
value doesn't fit its field."""


class Thing(NamedTuple):
    """What a text names. `key` is the same for all spellings of the name, within one type and audience. `node` is the
    ID of the node that the model has recognized, if the name alone doesn't lead to it."""

    label: str
    name: str
    key: str
    node: str = ""

    @property
    def is_namesake(self) -> bool:
        """Whether a text has kept it apart from another thing with its name. Its key then says which text."""
        return bool(self.name) and len(orjson.loads(self.key)) > _NAME_KEY_PARTS


@dataclass(frozen=True, slots=True)
class Statement:
    """The content of a claim. `property` is the type of a relation too, and `other` its other end, or another name of
    the subject. A statement that is `negated` ends its value, or without one all values."""

    category: Category
    subject: Thing
    property: str = ""
    value: Value = None
    other: Thing | None = None
    direction: Literal["out", "in"] = "out"
    details: str = ""
    """The properties of a relation, as JSON with the texts of their values."""
    negated: bool = False

    def to_properties(self) -> dict[str, Value]:
        properties: dict[str, Value] = {
            "category": self.category,
            "label": self.subject.label,
            "subject": self.subject.name,
            "subject_key": self.subject.key,
            "subject_node": self.subject.node or None,
            "property": self.property or None,
            "value": self.value,
            "details": self.details or None,
            "negated": self.negated,
        }
        if self.category == "relation":
            properties["direction"] = self.direction
        if other := self.other:
            properties |= {"object_label": other.label, "object_key": other.key or None}
            properties["object_node"] = other.node or None
        return {name: value for name, value in properties.items() if value is not None}

    def read_details(self) -> dict[str, str]:
        details: dict[str, str] = orjson.loads(self.details or "{}")
        return details


@dataclass(frozen=True, slots=True)
class Claim:
    item: ItemState
    statement: Statement

    @property
    def order(self) -> tuple[int, int, int, int]:
        """Later texts win, whenever they were read, and the date of a document comes before the time of its put. The
        claims of one put are recorded in its order."""
        return (
            self._read_time("dated", self.item.valid_from),
            self.item.valid_from,
            self.first_recorded_at,
            self.item.root,
        )

    @property
    def first_recorded_at(self) -> int:
        """When the statement was recorded, also for an earlier version of its section."""
        return self._read_time("first_recorded_at", self.item.recorded_at)

    @property
    def is_pending(self) -> bool:
        """Whether it waits for a person to confirm it."""
        return "subject_key" not in self.item.properties

    def _read_time(self, name: str, default: int) -> int:
        time = self.item.properties.get(name)
        return micros(time) if isinstance(time, datetime) else default


def is_claim(item: ItemState) -> bool:
    return item.kind == CLAIM_KIND and not is_lookalike(item.kind, item.id)


def read_claim(item: ItemState) -> Claim:
    """Return the claim of an item that isn't erased."""

    def read(name: str) -> str:
        return str(item.properties.get(name, ""))

    other = Thing(read("object_label"), read("value"), read("object_key"), read("object_node"))
    statement = Statement(
        category=cast(Category, read("category")),
        subject=Thing(read("label"), read("subject"), read("subject_key") or read("pending_key"), read("subject_node")),
        property=read("property"),
        value=item.properties.get("value"),
        other=other if other.label else None,
        direction="in" if read("direction") == "in" else "out",
        details=read("details"),
        negated=item.properties.get("negated") is True,
    )
    return Claim(item, statement)


def sort_claims(claims: Iterable[Claim]) -> list[Claim]:
    return sorted(claims, key=lambda claim: claim.order)


def create_thing_key(audience: str, label: str, *identity: str | int) -> str:
    return orjson.dumps([audience, label, *identity]).decode()


def read_audience(key: str) -> str:
    """Return the audience of the node that the key of a thing stands for."""
    return str(orjson.loads(key)[0])


def gives_name(statement: Statement) -> bool:
    """Return whether a statement gives its subject another name, beside the old one or in its place."""
    return statement.other is not None and statement.category != "relation"


def is_member(statement: Statement) -> bool:
    return statement.category in ("member", "alias")


def has_property(statement: Statement) -> bool:
    """Return whether a statement is about a property of its node."""
    return bool(statement.property) and statement.category not in ("relation", "end")


def derive_values(claims: Iterable[Claim]) -> dict[str, Value]:
    """Return the properties that the claims about one node give it. The latest value wins, and a list has all members
    that haven't ended."""
    statements = [claim.statement for claim in sort_claims(claims)]
    values: dict[str, Value] = {}
    for statement in (each for each in statements if has_property(each) and each.category != "name"):
        present = values.get(statement.property)
        if is_member(statement):
            values[statement.property] = _apply_member(present if isinstance(present, list) else [], statement)
        elif not statement.negated:
            values[statement.property] = statement.value
        elif statement.value in (None, present):
            values.pop(statement.property, None)

    if naming := _choose_naming(statements):
        values.setdefault(naming.property, naming.value)
    return {name: value for name, value in values.items() if value != []}


def _apply_member(members: list[Value], statement: Statement) -> list[Value]:
    if statement.negated:
        return [member for member in members if statement.value not in (None, member)]
    return members if statement.value in members else [*members, statement.value]


def _choose_naming(statements: Sequence[Statement]) -> Statement | None:
    """Return the first statement of the main name: neither an alias, nor a short form that the model has recognized."""
    alias_keys = {each.other.key for each in statements if each.category == "alias" and each.other}
    namings = (each for each in statements if each.category == "name" and each.property)
    return min(namings, key=lambda each: (bool(each.subject.node), each.subject.key in alias_keys), default=None)


def has_ended(claims: Iterable[Claim]) -> bool:
    """Return whether a text says that a thing is gone, and no later one tells a value of it. Its name alone doesn't
    bring it back, since people go on talking about what is gone."""
    telling = [
        each for each in claims if each.statement.category not in ("name", "alias") and not each.statement.negated
    ]
    return bool(telling) and max(telling, key=lambda claim: claim.order).statement.category == "end"
