"""What the type definitions of a tenant offer to prompts, and what else is read from their text and never stored."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Literal

from memql.catalog.extraction_rules import ExtractionRules
from memql.catalog.field_defaults import FieldDefaults
from memql.catalog.type_summary import NO_TYPE_SUMMARY, TypeSummary


class ModelUse(Enum):
    """A way by which a language model gets typed nodes."""

    CONTEXT = "context"
    SEARCH = "search"
    TOOL = "tool"


@dataclass(frozen=True, slots=True)
class ShownProperty:
    """A property that a model gets, under the name of its field."""

    field: str
    name: str
    type_name: str = "String"
    is_list: bool = False
    is_enum: bool = False


@dataclass(frozen=True, slots=True)
class NeighbourOrder:
    """Orders the neighbours in a field by the weights of their relations, or by the stored property `name`."""

    source: Literal["weight", "relation", "neighbour"]
    name: str = ""
    is_descending: bool = False


BY_WEIGHT = NeighbourOrder("weight", is_descending=True)


@dataclass(frozen=True, slots=True)
class ShownRelation:
    """Relations that contexts follow to the nodes with a label, and the properties of theirs that they show."""

    field: str
    type: str
    direction: Literal["out", "in"]
    label: str
    is_list: bool = False
    properties: tuple[ShownProperty, ...] = ()
    order: NeighbourOrder | None = None


@dataclass(frozen=True, slots=True)
class NodeDisplay:
    """What contexts show of the nodes with a label. `title` is the name of their type, and `caption` the property that
    stands for one. Unless `is_described`, they are only neighbours of others, and have no more than that."""

    label: str
    title: str
    caption: str = ""
    is_described: bool = False
    properties: tuple[ShownProperty, ...] = ()
    relations: tuple[ShownRelation, ...] = ()
    description: str = ""
    keys: tuple[ShownProperty, ...] = ()
    """The unique properties by which a request may name a node."""
    is_private: bool = False
    """Whether each node belongs to a user."""
    user_property: str = ""
    """It has the ID of the user for whom a node stands."""
    time_property: str = ""
    """It says which nodes are the latest. Without one, those are the last that were created."""
    has_name: bool = False
    """Whether the caption is a name, and not just a key."""
    is_always: bool = False
    """Whether each context has the reader's nodes, whatever the request."""
    omits_other_users: bool = False
    """Whether the values that other users have supplied are left out, and not only marked."""
    lists_fields: bool = False
    """Whether `@context` lists its fields, and so hides the others from searches and queries of models too."""

    @property
    def has_texts(self) -> bool:
        return any(shown.type_name == "String" and not shown.is_list for shown in self.properties)


@dataclass(frozen=True, slots=True)
class UserMutation:
    """A mutation with `writeAs` that users call: the properties that may get their words, and the labels of the nodes
    that it may create."""

    texts: frozenset[str]
    labels: frozenset[str]


@dataclass(frozen=True, slots=True)
class PromptRules:
    """`displays` has all types by their labels, or none if contexts describe none. Withholding leaves the
    organization's nodes with the `unscreened_labels` alone. `extraction` says what a model is asked to fill, and
    `defaults` what Cypher fills. `staff_mutations` are the names of the mutations with `writeAs` that
    choose no owner."""

    displays: Mapping[str, NodeDisplay]
    unscreened_labels: frozenset[str]
    summary: TypeSummary = NO_TYPE_SUMMARY
    extraction: ExtractionRules = field(default_factory=dict)
    defaults: FieldDefaults = field(default_factory=FieldDefaults)
    staff_mutations: frozenset[str] = frozenset()
    properties: Mapping[tuple[str, ModelUse], tuple[ShownProperty, ...]] = field(default_factory=dict)
    """What each use offers of the nodes with a label, including their caption."""
    user_mutations: Mapping[str, UserMutation] = field(default_factory=dict)


NO_PROMPT_RULES = PromptRules({}, frozenset())
