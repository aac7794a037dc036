"""The inputs that sort items and relations."""

from enum import Enum

import strawberry
from strawberry import UNSET

from server.graphql.types.scalars import member


@strawberry.enum(description="The direction of a sort.")
class SortDirection(Enum):
    ASC = member("asc", "Ascending: smallest, earliest or alphabetically first value first.")
    DESC = member("desc", "Descending: largest, latest or alphabetically last value first.")


@strawberry.enum(description="Where null values are sorted.")
class Nulls(Enum):
    FIRST = member("first", "Before all other values.")
    LAST = member("last", "After all other values.")


@strawberry.enum(description="The fields by which items can be sorted. The value is null for kinds without the field.")
class ItemOrderField(Enum):
    RECORDED_AT = member("recorded_at", "When this version was recorded.")
    VALID_FROM = member("valid_from", "From when it is true; for an event, when it happened.")
    VALID_TO = member("valid_to", "Until when it is true.")
    KIND = member("kind", "Name of the kind, alphabetically.")
    OWNER = member("owner", "ID of the owner, alphabetically.")
    TEXT = member("text", "The main text, such as a memory's text, a goal's title or an event's content.")
    NAME = member("name", "Name of an entity or stream.")
    AUTHOR = member("author", "Author of an event or memory.")
    CATEGORY = member("category", "Category of a memory, insight, task or entity.")
    STATUS = member("status", "Status of a goal or task, alphabetically.")
    IMPORTANCE = member("importance", "Importance of an event or memory.")
    CONFIDENCE = member("confidence", "Confidence of a memory or insight.")
    PRIORITY = member("priority", "Priority of a goal or task.")
    PROGRESS = member("progress", "Progress of a goal or task.")
    DUE_AT = member("due_at", "When a goal or task is due.")
    EXTERNAL_KEY = member("external_key", "Key of the item in another system.")
    EVENT_COUNT = member("event_count", "Number of events of a stream.")
    FIRST_EVENT_AT = member("first_event_at", "When the first event of a stream happened.")
    LAST_EVENT_AT = member("last_event_at", "When the last event of a stream happened.")


@strawberry.input(
    description="A sort key for items: a field or a property. Items with equal keys are sorted in the order of "
    "recording."
)
class ItemOrder:
    field: ItemOrderField | None = strawberry.field(default=UNSET, description="The field to sort by.")
    property: str | None = strawberry.field(
        default=UNSET, description="Instead of `field`: the name of a property in the catalog."
    )
    direction: SortDirection = strawberry.field(default=SortDirection.ASC, description="The direction of the sort.")
    nulls: Nulls = strawberry.field(default=Nulls.LAST, description="Where null values are sorted.")


@strawberry.enum(description="The fields by which relations can be sorted.")
class RelationOrderField(Enum):
    RECORDED_AT = member("recorded_at", "When this version was recorded.")
    WEIGHT = member("weight", "Weight of the relation.")
    VALID_FROM = member("valid_from", "From when it is true.")


@strawberry.input(
    description="A sort key for relations. Relations with equal keys are sorted in the order of recording."
)
class RelationOrder:
    field: RelationOrderField = strawberry.field(description="The field to sort by.")
    direction: SortDirection = strawberry.field(default=SortDirection.ASC, description="The direction of the sort.")
