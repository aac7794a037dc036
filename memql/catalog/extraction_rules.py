"""What the texts of a tenant may fill, by `@extract` and the access rules of its types."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from memql.catalog.access_rules import is_team_owner, to_team_owner
from memql.catalog.type_constraints import NO_RANGE, Range, ValueConstraint
from memql.types.values import Value

ORGANIZATION = ""
"""The audience of the organization's items. That of any other item is its owner."""


def find_audience(owner: str, domain: str) -> str:
    return ORGANIZATION if domain == "organization" else owner


@dataclass(frozen=True, slots=True)
class ExtractedProperty:
    """A property, under the name of its field."""

    field: str
    name: str
    value: ValueConstraint
    range: Range = NO_RANGE
    description: str = ""
    is_unique: bool = False


@dataclass(frozen=True, slots=True)
class AutomaticValues:
    """What the typed API gives a new node or relation by itself, and what else that needs. All are by property."""

    defaults: Mapping[str, Value] = field(default_factory=dict)
    generated_ids: tuple[str, ...] = ()
    creation_times: tuple[str, ...] = ()
    update_times: tuple[str, ...] = ()
    required: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class ExtractedRelation:
    """The relations of a field, to or from the nodes with a label."""

    field: str
    type: str
    direction: Literal["out", "in"]
    label: str
    is_list: bool
    description: str
    properties: tuple[ExtractedProperty, ...]
    automatic: AutomaticValues


@dataclass(frozen=True, slots=True)
class ExtractedType:
    """How texts name the nodes with a label, and what they fill. Every type has this, since a relation may lead to it.

    `identifier` is its name, or else a key. Without one, each node belongs to the sentence that tells of it.
    """

    label: str
    title: str = ""
    description: str = ""
    domain: Literal["user", "agent", "organization"] = "user"
    team: str = ""
    identifier: ExtractedProperty | None = None
    aliases: ExtractedProperty | None = None
    properties: tuple[ExtractedProperty, ...] = ()
    relations: tuple[ExtractedRelation, ...] = ()
    automatic: AutomaticValues = field(default_factory=AutomaticValues)
    may_create: bool = False
    may_update: bool = False
    may_rename: bool = False
    may_delete: bool = False

    def belongs_to(self, audience: str) -> bool:
        """Return whether an audience's texts may be about its own nodes of this type."""
        if self.domain == "organization":
            return audience == ORGANIZATION
        if self.team:
            return audience == to_team_owner(self.team)
        return audience != ORGANIZATION and not is_team_owner(audience)

    def is_filled_by(self, audience: str) -> bool:
        return self.may_update and self.belongs_to(audience)

    def find_relation(self, type_: str, direction: str, label: str) -> ExtractedRelation | None:
        key = (type_, direction, label)
        return next((each for each in self.relations if (each.type, each.direction, each.label) == key), None)


ExtractionRules = Mapping[str, ExtractedType]
"""By label."""


def select_types(rules: ExtractionRules, audience: str) -> list[ExtractedType]:
    """Return the types that an audience's texts fill, and then those to which their relations only lead."""
    filled = {label: type_ for label, type_ in rules.items() if type_.is_filled_by(audience)}
    neighbours = {relation.label: rules[relation.label] for type_ in filled.values() for relation in type_.relations}
    return list((filled | neighbours).values())
