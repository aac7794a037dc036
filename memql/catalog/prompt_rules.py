"""What the type definitions of a tenant offer to prompts."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class ShownProperty:
    """A property that contexts show, under the name of its field."""

    field: str
    name: str


@dataclass(frozen=True, slots=True)
class ShownRelation:
    """Relations that contexts follow to the nodes with a label, and the properties of theirs that they show."""

    field: str
    type: str
    direction: Literal["out", "in"]
    label: str
    is_list: bool = False
    properties: tuple[ShownProperty, ...] = ()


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


@dataclass(frozen=True, slots=True)
class PromptRules:
    """`displays` has all types by their labels, or none if contexts describe none. Withholding leaves the
    organization's nodes with the `unscreened_labels` alone."""

    displays: Mapping[str, NodeDisplay]
    unscreened_labels: frozenset[str]


NO_PROMPT_RULES = PromptRules({}, frozenset())
