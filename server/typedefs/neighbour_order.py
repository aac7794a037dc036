"""The order in which contexts show the neighbours in a field: `@context(orderBy: "Knows.commits", direction: DESC)`.

An order tells something about the values behind it, so only those that contexts show may decide it.
"""

from collections.abc import Iterator
from typing import NamedTuple

from memql.catalog.prompt_rules import BY_WEIGHT, ModelUse, NeighbourOrder
from memql.errors import suggest_name
from server.typedefs.access_rules import Mistake
from server.typedefs.definitions import NUMBERS, NodeType, PropertiesType, PropertyField, RelationField, TypeDefinitions
from server.typedefs.offered_fields import is_offered

_ORDERED_SCALARS = (*NUMBERS, "Date", "DateTime", "LocalDateTime")
"""No texts: a prompt may lack a part of one, such as a secret, which their order would give away."""


class _Candidate(NamedTuple):
    """A property of a field's relations or neighbours."""

    owner: PropertiesType
    field: PropertyField

    @property
    def is_orderable(self) -> bool:
        return self.field.type.name in _ORDERED_SCALARS and not self.field.type.is_list


def build_order(types: TypeDefinitions, field: RelationField) -> NeighbourOrder | None:
    """Return the order that a field of a valid file names, or else that by weight; None if the weight is hidden."""
    if field.order:
        owner, key = _find_candidates(types, field)[field.order.key]
        is_of_node = isinstance(owner, NodeType)
        return NeighbourOrder("neighbour" if is_of_node else "relation", key.property, field.order.is_descending)

    own_type = types.find_properties(field)
    if own_type is None:
        return BY_WEIGHT

    weights = (each for each in own_type.properties if each.property == "weight")
    is_hidden = any(not is_offered(types, own_type, weight, ModelUse.CONTEXT) for weight in weights)
    return None if is_hidden else BY_WEIGHT


def check_orders(types: TypeDefinitions) -> Iterator[Mistake]:
    for node in types.nodes.values():
        for field in node.relations:
            if mistake := _check_order(types, node, field):
                yield mistake


def _check_order(types: TypeDefinitions, node: NodeType, field: RelationField) -> Mistake | None:
    if field.order is None:
        return None
    if not field.type.is_list:
        return Mistake(f"`{field.name}` is a single node, which has no order", field.span, "remove its `@context`")
    if not is_offered(types, node, field, ModelUse.CONTEXT):
        hint = f"list it in `@context(fields: […])` of `{node.name}`"
        return Mistake(f"`{field.name}` has an order, but contexts don't show it", field.span, hint)

    key = field.order.key
    refusal = f"`{field.name}` can't be ordered by `{key[:80]}`"
    candidates = _find_candidates(types, field)
    orderable = [name for name, candidate in candidates.items() if candidate.is_orderable]
    choices = (
        f"use one of {', '.join(orderable)}" if orderable else "add such a property to the relation or the neighbor"
    )

    candidate = candidates.get(key)
    if candidate is None:
        message = f"{refusal}, which is no number or date of the relation or the neighbor"
        return Mistake(message, field.span, suggest_name(key, orderable) or choices)
    if not candidate.is_orderable:
        return Mistake(
            f"{refusal}: an order needs a number or a date, not `{candidate.field.type}`", field.span, choices
        )
    if not is_offered(types, candidate.owner, candidate.field, ModelUse.CONTEXT):
        hint = f"list `{candidate.field.name}` in `@context(fields: […])` of `{candidate.owner.name}`"
        return Mistake(f"{refusal}, which contexts don't show", field.span, hint)
    return None


def _find_candidates(types: TypeDefinitions, field: RelationField) -> dict[str, _Candidate]:
    """Return the properties by names such as `Knows.commits`, which `memql typedefs apply` prints too."""
    owners = (types.find_properties(field), types.nodes[field.type.name])
    return {
        f"{owner.name}.{each.name}": _Candidate(owner, each) for owner in owners if owner for each in owner.properties
    }
