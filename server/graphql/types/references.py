"""The input that names an item, and the arguments with the same meaning."""

from collections.abc import Mapping
from typing import Annotated, Any

import strawberry

from engine.model.command_parsing import build_reference
from engine.model.references import ItemReference
from server.graphql.execution.input_conversion import use_fast_conversion
from server.graphql.types.fields import optional_field
from server.graphql.types.scalars import Domain

REFERENCE_FIELDS: Mapping[str, str] = {
    "id": "ID of the item. No other field is needed then.",
    "key": "Instead of `id`: external key of the item. An entity can also be given by its name or an alias.",
    "owner": "Owner of the item with that key. Default: you.",
    "domain": "Domain of the item with that key. In `ORGANIZATION`, it can belong to any owner.",
    "kind": "Kind of the item with that key, where other fields do not imply it.",
}
"""Descriptions of the fields that name an item."""

IdArgument = Annotated[strawberry.ID | None, strawberry.argument(name="id", description=REFERENCE_FIELDS["id"])]
KeyArgument = Annotated[str | None, strawberry.argument(description=REFERENCE_FIELDS["key"])]
OwnerArgument = Annotated[str | None, strawberry.argument(description=REFERENCE_FIELDS["owner"])]
DomainArgument = Annotated[Domain | None, strawberry.argument(description=REFERENCE_FIELDS["domain"])]
KindArgument = Annotated[str | None, strawberry.argument(description="Kind of the item with that key. Default: any.")]


@use_fast_conversion
@strawberry.input(
    name="ItemReference",
    description="An item, given by its `id` or by its `key`. A key names an item of your own, unless you add its "
    "`owner` or the domain `ORGANIZATION`; entities of the organization are found without them. If the key is that of "
    "several items, or only of items of others, the request is refused with a list of those that you may see.",
)
class ItemReferenceInput:
    id: strawberry.ID | None = optional_field(REFERENCE_FIELDS["id"])
    key: str | None = optional_field(REFERENCE_FIELDS["key"])
    owner: str | None = optional_field(
        "Owner of the item with that key. Default: you or, in a link of a new item, the owner of the new item."
    )
    domain: Domain | None = optional_field(REFERENCE_FIELDS["domain"])
    kind: str | None = optional_field(REFERENCE_FIELDS["kind"])


def read_reference(value: ItemReferenceInput, place: str) -> ItemReference:
    """Convert the input. Raise `RefusedError` if its fields contradict each other."""
    domain = value.domain.value if value.domain else None
    fields: dict[str, Any] = {"id": value.id, "key": value.key, "owner": value.owner, "kind": value.kind}
    return build_reference({**fields, "domain": domain}, place)
