"""The inputs that filter items and relations, field by field, combined by and, or and not.

Each operator is one of MemQL, and null values are treated as in MemQL.
"""

from enum import Enum
from typing import Annotated, Any

import strawberry
from strawberry import UNSET
from strawberry.scalars import JSON

from server.graphql.types.references import ItemReferenceInput
from server.graphql.types.scalars import Direction, Domain, Status, Timestamp, member


def _optional(description: str, name: str | None = None) -> Any:
    return strawberry.field(default=UNSET, description=description, name=name)


_EQ, _NE, _IN = "Equals this value.", "Differs from this value. Null does not match.", "Equals one of these values."
_NULL = "True: the value is null. False: it is not null."


@strawberry.input(description="Conditions on an ID. All of them must hold.")
class IdFilter:
    eq: strawberry.ID | None = _optional(_EQ)
    ne: strawberry.ID | None = _optional(_NE)
    in_: list[strawberry.ID] | None = _optional(_IN, "in")


@strawberry.input(description="Conditions on the name of a kind. All of them must hold.")
class KindFilter:
    eq: str | None = _optional(_EQ)
    ne: str | None = _optional(_NE)
    in_: list[str] | None = _optional(_IN, "in")


@strawberry.input(description="Case-sensitive conditions on a string. All of them must hold.")
class StringFilter:
    eq: str | None = _optional(_EQ)
    ne: str | None = _optional(_NE)
    in_: list[str] | None = _optional(_IN, "in")
    starts_with: str | None = _optional("Starts with this text.")
    contains: str | None = _optional("Contains this text.")
    contains_ignore_case: str | None = _optional("Contains this text, in upper or lower case.")
    is_null: bool | None = _optional(_NULL)


@strawberry.input(description="Conditions on a number. All of them must hold.")
class FloatFilter:
    eq: float | None = _optional(_EQ)
    ne: float | None = _optional(_NE)
    in_: list[float] | None = _optional(_IN, "in")
    gt: float | None = _optional("Greater than this number.")
    gte: float | None = _optional("Greater than or equal to this number.")
    lt: float | None = _optional("Less than this number.")
    lte: float | None = _optional("Less than or equal to this number.")
    is_null: bool | None = _optional(_NULL)


@strawberry.input(description="Conditions on a time. All of them must hold.")
class DateTimeFilter:
    eq: Timestamp | None = _optional(_EQ)
    ne: Timestamp | None = _optional(_NE)
    in_: list[Timestamp] | None = _optional(_IN, "in")
    gt: Timestamp | None = _optional("After this time.")
    gte: Timestamp | None = _optional("At this time or after it.")
    lt: Timestamp | None = _optional("Before this time.")
    lte: Timestamp | None = _optional("At this time or before it.")
    is_null: bool | None = _optional(_NULL)


@strawberry.input(description="Conditions on a boolean. All of them must hold.")
class BooleanFilter:
    eq: bool | None = _optional(_EQ)
    is_null: bool | None = _optional(_NULL)


@strawberry.input(description="Conditions on a list of strings. All of them must hold.")
class ListFilter:
    has: str | None = _optional("Contains this string.")
    has_any: list[str] | None = _optional("Contains at least one of these strings.")
    has_all: list[str] | None = _optional("Contains all of these strings.")
    is_empty: bool | None = _optional("True: the list is empty or null. False: it is neither.")


@strawberry.input(description="Conditions on the status of a goal or task. All of them must hold.")
class StatusFilter:
    eq: Status | None = _optional(_EQ)
    ne: Status | None = _optional(_NE)
    in_: list[Status] | None = _optional(_IN, "in")


@strawberry.input(description="Conditions on the domain. All of them must hold.")
class DomainFilter:
    eq: Domain | None = _optional(_EQ)
    ne: Domain | None = _optional(_NE)
    in_: list[Domain] | None = _optional(_IN, "in")


@strawberry.input(description="Conditions on the name of another item. All of them must hold.")
class NameFilter:
    eq: str | None = _optional("Has this name.")
    in_: list[str] | None = _optional("Has one of these names.", "in")


@strawberry.input(
    description="Conditions on a property that is built in, declared, or used by plain nodes that you see. Use the "
    "operators for the type of the property. All conditions must hold."
)
class PropertyFilter:
    name: str = strawberry.field(description="Name of the property.")
    string: StringFilter | None = _optional("For a string.")
    number: FloatFilter | None = _optional("For an integer or a float.")
    time: DateTimeFilter | None = _optional("For a datetime or a date.")
    boolean: BooleanFilter | None = _optional("For a boolean.")
    list_: ListFilter | None = _optional("For a list of strings.", "list")


@strawberry.input(
    description="Conditions on one value in the metadata. All of them must hold. Numbers compare with numbers and "
    "texts with texts; a value that is missing is null."
)
class MetadataFilter:
    path: list[str] = strawberry.field(description='The keys that lead to the value, such as `["project"]`.')
    eq: JSON | None = _optional(_EQ)
    ne: JSON | None = _optional(_NE)
    in_: list[JSON] | None = _optional(_IN, "in")
    gt: JSON | None = _optional("Greater than this number or text.")
    gte: JSON | None = _optional("Greater than or equal to this number or text.")
    lt: JSON | None = _optional("Less than this number or text.")
    lte: JSON | None = _optional("Less than or equal to this number or text.")
    starts_with: str | None = _optional("Starts with this text.")
    contains: JSON | None = _optional("Is a text with this part, or a list with this element.")
    contains_ignore_case: str | None = _optional("Like `contains`, ignoring case.")
    by_element: bool | None = _optional(
        "If true, a list also meets `eq`, `in`, `startsWith` or a comparison if one of its elements does. A value that "
        "is missing or can't be compared then fails the condition, and so meets its negation."
    )
    is_null: bool | None = _optional(_NULL)


@strawberry.input(description="Selects relations. All given conditions must hold. Null is treated as in `ItemFilter`.")
class RelationFilter:
    and_: list["RelationFilter"] | None = _optional("All of these filters match.", "and")
    or_: list["RelationFilter"] | None = _optional("At least one of these filters matches.", "or")
    not_: "RelationFilter | None" = _optional("This filter does not match.", "not")
    kind: KindFilter | None = _optional("Kind of the relation.")
    weight: FloatFilter | None = _optional("Weight of the relation.")
    valid_from: DateTimeFilter | None = _optional("From when it is true.")
    valid_to: DateTimeFilter | None = _optional("Until when it is true.")
    recorded_at: DateTimeFilter | None = _optional("When this version was recorded.")
    properties: list[PropertyFilter] | None = _optional("Properties that are declared, or used at plain nodes.")
    other: "ItemFilter | None" = _optional("The item at the other end.")


@strawberry.input(
    description="Conditions on the relations of an item, like EXISTS in MemQL. `some`, `every` and `none` apply to the "
    "relations of this direction and these kinds that you may see."
)
class RelationsFilter:
    direction: Direction = strawberry.field(default=Direction.ANY, description="Direction of the relations.")
    kinds: list[str] | None = _optional("Only these kinds. Default: all.")
    some: RelationFilter | None = _optional("At least one relation matches. `{}` matches any relation.")
    every: RelationFilter | None = _optional("All relations match, or there are none.")
    none: RelationFilter | None = _optional("No relation matches.")


@strawberry.input(
    description="Selects items. All given conditions must hold. As in MemQL, a null value matches no condition except "
    "`isNull`, and no negated one either."
)
class ItemFilter:
    and_: list["ItemFilter"] | None = _optional("All of these filters match.", "and")
    or_: list["ItemFilter"] | None = _optional("At least one of these filters matches.", "or")
    not_: "ItemFilter | None" = _optional("This filter does not match.", "not")
    id: IdFilter | None = _optional("ID of the item.")
    kind: KindFilter | None = _optional("Kind of the item. A declared kind includes the plain nodes with that label.")
    text: StringFilter | None = _optional(
        "The main text, such as a memory's text, a goal's title or an event's content."
    )
    values_contain: list[str] | None = _optional(
        "Plain nodes and items of declared kinds that have each of these texts in their kind, a label or the value of "
        "a property, in upper or lower case. Numbers and dates count as text. It reads these nodes, without an index."
    )
    author: StringFilter | None = _optional("Author of an event, or of a memory that quotes one.")
    role: StringFilter | None = _optional(
        "Role of an event's author. A memory or fact without a role matches if one of its events does."
    )
    metadata: list[MetadataFilter] | None = _optional(
        "Values in the metadata. All must match. A memory or fact without metadata matches if one of its events does."
    )
    category: StringFilter | None = _optional("Category of a memory, insight, task or entity.")
    is_derived: bool | None = _optional(
        "True: goals, tasks and insights that the server derived. False: all other items."
    )
    tags: ListFilter | None = _optional("Tags of the item.")
    labels: ListFilter | None = _optional("Labels of the item. A declared kind counts as a label of its items.")
    importance: FloatFilter | None = _optional("Importance, from 0 to 1.")
    confidence: FloatFilter | None = _optional("Confidence, from 0 to 1.")
    status: StatusFilter | None = _optional("Status of a goal or task.")
    priority: FloatFilter | None = _optional("Priority of a goal or task.")
    progress: FloatFilter | None = _optional("Progress that was set for a goal or task, from 0 to 1.")
    due_at: DateTimeFilter | None = _optional("When a goal or task is due.")
    remind_at: DateTimeFilter | None = _optional("When to remind of a goal or task before it is due.")
    assignee: StringFilter | None = _optional("Who is to do a task.")
    valid_from: DateTimeFilter | None = _optional("From when it is true; for an event, when it happened.")
    valid_to: DateTimeFilter | None = _optional("Until when it is true.")
    recorded_at: DateTimeFilter | None = _optional("When this version was recorded.")
    owner: StringFilter | None = _optional("ID of the owner.")
    domain: DomainFilter | None = _optional("Domain of the item.")
    external_key: StringFilter | None = _optional("Key of the item in another system.")
    stream: ItemReferenceInput | None = _optional("Stream of an event, of a memory that quotes one, or of a call.")
    mentions: NameFilter | None = _optional("An entity that the item mentions: its name or an alias, ignoring case.")
    relations: RelationsFilter | None = _optional("Relations of the item, and the items at their other ends.")
    properties: list[PropertyFilter] | None = _optional("Any properties by name.")


WHERE = "Only items that match this filter. Default: all."
Where = Annotated[ItemFilter | None, strawberry.argument(description=WHERE)]


@strawberry.enum(description="Whether an item is true now, and whether it was forgotten.")
class Lifecycle(Enum):
    CURRENT = member("current", "True now, or at `validAt`: what all other reads return.")
    ENDED = member("ended", "No longer true: `validTo` has passed, for example because another item superseded it.")
    UPCOMING = member("upcoming", "True only later: `validFrom` has not come yet.")
    FORGOTTEN = member("forgotten", "Forgotten, in its last version. Erased items are never returned.")


LifecycleArgument = Annotated[
    list[Lifecycle], strawberry.argument(name="lifecycle", description="Which items to return.")
]
