"""List the properties of a type for people, with their types, origins and descriptions."""

from collections.abc import Iterator
from dataclasses import dataclass

from memql.binder.calls import SCORE_PARTS
from memql.binder.names import property_type
from memql.binder.scope import BindingContext
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import REJECTION_REASONS, STATE, Kind, RelationKind
from memql.functions.times import COMPONENT_NAMES, DATE_COMPONENT_NAMES
from memql.language_service.visible_variables import SCORE
from memql.syntax.ast import NO_LOCATION
from memql.types.expression_types import Type
from memql.types.graph_values import NODE_PROPERTIES, RELATION_PROPERTIES

RESERVED_DOCS = {
    "id": "the id",
    "kind": "the kind",
    "labels": "additional labels",
    "version": "the number of this version",
    "owner": "the owner",
    "domain": "the domain it is for: agent, user or organization",
    "weight": "the strength of the relation",
    "valid_from": "when it became true",
    "valid_to": "when it stopped being true; null if it is still true",
    "recorded_at": "when this version was recorded",
    "retired_at": "when this version was replaced or retired; null for the current version",
}
"""Descriptions of the properties that every item or relation has."""
STATE_DOCS = {
    "access_count": "how often a search has found it",
    "accessed_at": "when a search last found it; null if none has",
    "cite_count": "how many answers have cited it",
    "helpful_count": "how many of these were rated helpful",
    "wrong_count": "how many of these were rated wrong",
    "activation": "how much it is used: this grows with each use, and decays by a half-life",
    "activated_at": "when a use last changed its activation; null if none has",
    "learned_version": "the version of an answer up to which its citations and feedback are counted",
    "rank": "how central it is among all related items",
    "community": "the number of the group of related items that it belongs to",
    "noise": "why an event makes no memory; 0 if it makes one",
    "consolidated": "how far the events of a stream have been consolidated",
    "run_events": "events that this run of consolidation has read",
    "run_memories": "memories that it has made",
    "run_facts": "facts that it has found",
    "run_model_calls": "calls of a language model in it",
    "run_input_tokens": "tokens that were sent to the model",
    "run_output_tokens": "tokens that the model returned",
    **{f"run_rejected_{reason}": f"facts left out because {text}" for reason, text in REJECTION_REASONS.items()},
}
"""Descriptions of the derived state values."""
_MAX_KINDS_SHOWN = 3
"""Number of kinds that are named if several have the property."""


@dataclass(frozen=True, slots=True)
class PropertyDoc:
    """A property of a type. `origin` is `own` for a property of a kind, `reserved` for one that every item or relation
    has, and `state` for a derived state value."""

    name: str
    type: str
    description: str
    origin: str


def properties_of(catalog: Catalog, owner: Type) -> Iterator[PropertyDoc]:
    """Iterate over the properties of a type: its own, then those that every item or relation has, then state values."""
    context = BindingContext(catalog, "")
    types = (Type("node"), Type("relation")) if owner.name == "any" else (owner,)
    plain_names = set[str]().union(*map(context.plain_properties, types))
    for name in sorted(plain_names):
        yield PropertyDoc(name, "any", "used by plain nodes or their relations", "own")
    yield from (each for each in _declared_properties(catalog, owner) if each.name not in plain_names)


def _declared_properties(catalog: Catalog, owner: Type) -> Iterator[PropertyDoc]:
    if owner == SCORE:
        for name, part in SCORE_PARTS.items():
            yield PropertyDoc(name, str(part), "", "own")
    elif owner.name in ("date", "datetime"):
        for name in COMPONENT_NAMES:
            if owner.name == "datetime" or name in DATE_COMPONENT_NAMES:
                yield PropertyDoc(name, "integer", "", "own")
    elif owner.name == "node":
        yield from _kind_properties(list(catalog.kinds.values()), owner)
        yield from _reserved_properties(catalog, owner, NODE_PROPERTIES)
        for name, state_type in STATE.items():
            yield PropertyDoc(name, state_type, STATE_DOCS.get(name, ""), "state")
    elif owner.name == "relation":
        yield from _kind_properties(list(catalog.relations.values()), owner)
        yield from _reserved_properties(catalog, owner, RELATION_PROPERTIES)
    elif owner.name == "any":
        by_name: dict[str, PropertyDoc] = {}
        for name in ("node", "relation"):
            for property_doc in _declared_properties(catalog, Type(name)):
                by_name.setdefault(property_doc.name, property_doc)
        yield from by_name.values()


def _kind_properties(kinds: list[Kind] | list[RelationKind], owner: Type) -> Iterator[PropertyDoc]:
    kinds_by_name: dict[str, list[str]] = {}
    types_by_name: dict[str, set[str]] = {}
    descriptions: dict[str, str] = {}
    possible = [kind for kind in kinds if owner.kinds is None or kind.name in owner.kinds]
    for kind in possible:
        for definition in kind.properties.values():
            kinds_by_name.setdefault(definition.name, []).append(kind.name)
            types_by_name.setdefault(definition.name, set()).add(definition.type)
            descriptions[definition.name] = definition.description or descriptions.get(definition.name, "")
    for name, names in kinds_by_name.items():
        more = f" and {len(names) - _MAX_KINDS_SHOWN} more" if len(names) > _MAX_KINDS_SHOWN else ""
        kinds_shown = "" if len(possible) == 1 else f"of {', '.join(names[:_MAX_KINDS_SHOWN])}{more}"
        description = descriptions[name]
        text = f"{description} ({kinds_shown})" if description and kinds_shown else description or kinds_shown
        yield PropertyDoc(name, " or ".join(sorted(types_by_name[name])), text, "own")


def _reserved_properties(catalog: Catalog, owner: Type, names: frozenset[str]) -> Iterator[PropertyDoc]:
    context = BindingContext(catalog, "")
    for name in (each for each in RESERVED_DOCS if each in names):
        type_ = property_type(context, Type(owner.name), name, NO_LOCATION)
        yield PropertyDoc(name, str(type_) if type_ else "any", RESERVED_DOCS[name], "reserved")
