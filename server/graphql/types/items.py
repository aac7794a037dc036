"""The types of the built-in kinds of items, besides events and streams, and that of all other kinds."""

from collections.abc import Mapping
from datetime import date
from typing import Annotated, Any

import strawberry
from strawberry.scalars import JSON
from strawberry.utils.str_converters import to_camel_case

from engine.database.read.tracked_items import is_derived
from engine.model.state import ItemState
from memql.catalog.kinds import is_lookalike
from server.graphql.execution.field_access import SHARED, read_as
from server.graphql.execution.selection import LOADED, path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.answers import AgentAnswer
from server.graphql.types.calls import AgentCall
from server.graphql.types.connection import Connection, ItemConnection
from server.graphql.types.fields import ResolverInfo, field, read_loaded_field, resolve_loaded
from server.graphql.types.grants import AccessGrant, GrantResponse
from server.graphql.types.nodes import ConsolidationRun, Event, Item, Stream, resolve_page
from server.graphql.types.paging import First
from server.graphql.types.profiles import PROFILE_COST, Profile
from server.graphql.types.scalars import Decision, Status, Timestamp
from server.graphql.types.version_fields import computed_field, property_field, to_response, to_text

# Converters of the properties whose fields do not hold plain values


def _to_list(value: Any) -> Any:
    return value or []


def _to_texts(value: Any) -> list[str]:
    return value if isinstance(value, list) and all(isinstance(each, str) for each in value) else []


def _to_number(value: Any) -> float | None:
    return float(value) if type(value) in (int, float) else None


def _to_boolean(value: Any) -> bool | None:
    return value if isinstance(value, bool) else None


def _to_day(value: Any) -> str | None:
    return value.isoformat() if type(value) is date else None


def _is_true(value: object) -> bool:
    return value is True


def _to_status(value: Any) -> Status | None:
    return None if value is None else Status(value)


def _to_decision(value: Any) -> Decision | None:
    return None if value is None else Decision(value)


def _to_public_command(value: Any) -> str | None:
    from server.graphql.types.mutations import public_command_name  # the registry refers to the types of this module

    return public_command_name(value) if isinstance(value, str) else None


def _to_public_input(value: Any) -> Any:
    from server.graphql.types.mutations import convert_field_names

    return convert_field_names(to_response(value), to_camel_case)


def _to_monthly_counts(value: Any) -> "list[MonthlyCount]":
    counts = value if isinstance(value, dict) else {}
    return [MonthlyCount(month=month, count=count) for month, count in sorted(counts.items()) if isinstance(count, int)]


_LIST_COST = Cost(weight=2, assumed_size=5)
"""The cost of relations that lead to a few items."""


@read_as(read_loaded_field)
def resolve_list(root: Any, info: ResolverInfo, first: First = None) -> Any:
    """Return the items that were loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


DEFAULT_PERIODS, MAX_PERIODS = 8, 366
LastPeriods = Annotated[int, strawberry.argument(description=f"Maximum number of periods; at most {MAX_PERIODS}.")]


@read_as(read_loaded_field)
def resolve_periods(root: Any, info: ResolverInfo, last: LastPeriods = DEFAULT_PERIODS) -> Any:
    """Return the periods that were loaded with this argument."""
    return root.loaded_fields[path_of(info.path)]


@strawberry.type(description="An item with its similarity to another one.")
class ScoredItem:
    node: Item = field("The similar item.")
    score: float = field("Cosine similarity of the embeddings, from -1 to 1; 1 for the same meaning.")


_SEARCH_COST = Cost(weight=20, multipliers=["first"], assumed_size=20)
_SIMILAR = "Items of the same kind with the most similar embeddings, best first; empty if it has no embedding."


_PINNED = (
    "Whether it is in every prompt of its owner, or of the team or organization whose item it is; null if that was "
    "never set. `pinnedItems` lists all that are."
)
_HAPPENED_FROM = "When what it tells of began to happen; null if it is unknown. `validFrom` is when it was said."
_HAPPENED_TO = "When what it tells of had happened, exclusive; null if it is unknown."


@strawberry.type(description="Something worth remembering, such as the quotation of an event.")
class Memory(Item):
    text: str | None = property_field("What is remembered; null if erased.")
    author: str | None = property_field("Who said or did it; null if unknown.")
    role: str | None = property_field("Role of the author of the event that it quotes; null if unknown.", to_text)
    category: str | None = property_field("Category, as free text; null if it has none.")
    tags: list[str] = property_field("Tags; full-text search matches them too.", _to_list)
    importance: float | None = property_field("Importance, from 0 to 1; null if not set.")
    confidence: float | None = property_field("Confidence that it is true, from 0 to 1; null if not set.")
    happened_from: Timestamp | None = property_field(_HAPPENED_FROM, to_response)
    happened_to: Timestamp | None = property_field(_HAPPENED_TO, to_response)
    payload: str | None = property_field("The payload that it was remembered with; null if it has none.", to_text)
    pinned: bool | None = property_field(_PINNED, _to_boolean)
    stream: Stream | None = strawberry.field(
        resolver=resolve_loaded,
        description="The stream of the event that the memory quotes; null if it quotes none.",
        metadata=SHARED,
    )
    similar: list[ScoredItem] = strawberry.field(resolver=resolve_list, description=_SIMILAR, directives=[_SEARCH_COST])
    entities: list["Entity"] = strawberry.field(
        resolver=resolve_loaded, description="The entities that the memory mentions.", directives=[_LIST_COST]
    )


@strawberry.type(description="A sentence that may have outdated an earlier fact.")
class LaterSentence:
    text: str = field("The sentence, without secrets.")
    said_at: Timestamp = field("When it was said.")
    event: Event = field("The event that has it.")
    relation_id: strawberry.ID = field(
        "ID of the POSSIBLY_OUTDATED_BY relation. Pass it to `forgetRelation` if the fact is still true."
    )


@strawberry.type(description="What is known about an entity: a subject, a predicate and an object.")
class Fact(Item):
    text: str | None = property_field("The fact as a sentence; null if erased.")
    subject: "Entity | None" = strawberry.field(
        resolver=resolve_loaded, description="What the fact is about; null if erased.", metadata=SHARED
    )
    predicate: str | None = property_field("What is said about the subject, such as `lives_in`; null if erased.")
    qualifier: str | None = property_field(
        "What a general predicate is about, such as `colour` for `favorite`; else null."
    )
    object: str | None = property_field(
        "What the predicate leads to, such as `Porto`; empty if it needs none, null if erased."
    )
    object_entity: "Entity | None" = strawberry.field(
        resolver=resolve_loaded, description="The entity that `object` names; null if it names none.", metadata=SHARED
    )
    negated: bool = property_field("Whether the fact denies this.", bool)
    category: str | None = property_field(
        "Category of the predicate: preference, attribute, relationship, plan, event and so on."
    )
    confidence: float | None = property_field("Confidence that it is true, from 0 to 1; null if not set.")
    happened_from: Timestamp | None = property_field(_HAPPENED_FROM, to_response)
    happened_to: Timestamp | None = property_field(_HAPPENED_TO, to_response)
    pinned: bool | None = property_field(_PINNED, _to_boolean)
    possibly_outdated_by: list[LaterSentence] = strawberry.field(
        resolver=resolve_loaded,
        description="The later sentences that may have outdated the fact, the newest first; usually none. Only those "
        "of its owner that you may see.",
        directives=[Cost(weight=1, assumed_size=1)],
    )


@strawberry.type(description="How many memories of a theme or pattern a month has.")
class MonthlyCount:
    month: str = field("The month in UTC, such as `2026-03`.")
    count: int = field("Number of memories that were said in it.")


@strawberry.type(description="Words of a message from which a task, a goal or an insight comes.")
class ItemSentence:
    text: str = field("The words, without secrets.")
    said_at: Timestamp = field("When they were said.")
    is_doubt: bool = field("Whether they are no source, but later words that may have ended the task or goal.")
    memory: Memory = field("The memory that has them.")
    event: Event | None = field("The event that the memory quotes; null if it quotes none that you may see.")


def _sentences_field() -> Any:
    return strawberry.field(
        resolver=resolve_loaded,
        description="The sentences that it comes from, and those that may have ended it, in the order in which they "
        "were said. Without those of memories that are forgotten, or that you may not see.",
        directives=[Cost(weight=2, assumed_size=3)],
    )


def _is_derived_field() -> Any:
    return computed_field(
        "Whether the server derived it from messages. It stays so after a correction.",
        lambda item: is_derived(item.state),
    )


_SPEAKER = (
    "Name of the person from whose words it was derived, as in a group chat; null if they are known to be its owner."
)
_UNITS = "the ISO code of a currency, `MONEY` if none was named, or a unit such as `km`"


@strawberry.type(description="A theme, thread, amount or conclusion that was drawn from memories and facts.")
class Insight(Item):
    text: str | None = property_field("The theme or conclusion; null if erased.")
    title: str | None = property_field(
        "For a theme or thread, a few words that name it, such as `Brass key`; for an amount, what it was for. Null if "
        "it has no title.",
        to_text,
    )
    category: str | None = property_field(
        "`theme`, `pattern`, `change`, `contradiction`, `question`, `summary`, `conversation`, `procedure`, `thread` "
        "or `amount` if the server derived it; else free text, or null."
    )
    tags: list[str] = property_field("Tags; full-text search matches them too.", _to_list)
    confidence: float | None = property_field("Confidence that it is true, from 0 to 1; null if not set.")
    method: str | None = property_field(
        "`extractive` if the server derived it, and its text quotes its sources; `model_summary` if a language model "
        "wrote it from them; else null."
    )
    memory_count: int | None = property_field(
        "For a theme, thread, pattern, conversation or procedure, the number of its memories; else null."
    )
    monthly_counts: list[MonthlyCount] = property_field(
        "For a theme or pattern, its memories by month, without empty months.", _to_monthly_counts
    )
    trend: str | None = property_field(
        "For a theme, `rising`, `steady` or `falling`: its last three months compared with those before; else null."
    )
    value: float | None = property_field("For an amount, how much was spent or measured; else null.", _to_number)
    unit: str | None = property_field(f"For an amount, {_UNITS}; else null.", to_text)
    day: str | None = property_field("For an amount, its speaker's day, such as `2026-06-03`; else null.", _to_day)
    summary: str | None = property_field(
        "For a thread, its present state as a language model has written it; null if there is none.", to_text
    )
    speaker: str | None = property_field(_SPEAKER, to_text)
    pinned: bool | None = property_field(_PINNED, _to_boolean)
    is_derived: bool = _is_derived_field()
    sentences: list[ItemSentence] = _sentences_field()
    similar: list[ScoredItem] = strawberry.field(resolver=resolve_list, description=_SIMILAR, directives=[_SEARCH_COST])
    supported_by: list[Item] = strawberry.field(
        resolver=resolve_loaded,
        description="The evidence for it: the sources of the SUPPORTS relations that lead to it.",
        directives=[_LIST_COST],
    )
    contradicted_by: list[Item] = strawberry.field(
        resolver=resolve_loaded,
        description="The evidence against it: the sources of the CONTRADICTS relations that lead to it.",
        directives=[_LIST_COST],
    )


_BLOCKED_BY = "The unfinished goals and tasks on which it depends, by DEPENDS_ON relations."


_PROGRESS = (
    "Progress, from 0 to 1. If it was not set, it is 1 for what is done, else the mean of the goals and tasks that are "
    "part of it, and null if there are none. Filters and orders use only the value that was set."
)
_REMIND_AT = "When to send a reminder before it is due; null if not set."


_WORK_METHOD = "`extractive` if the server derived it; else null."


@strawberry.type(description="The amounts that count for a goal in one of its periods.")
class GoalPeriod:
    first_day: str = field("Its first day, such as `2026-06-01`. Weeks begin on Monday.")
    last_day: str = field("Its last day, which may be still to come.")
    total: float = field("Sum of the amounts; of readings such as weights, the latest. 0 if there are none.")
    unit: str = field("Unit of the amounts: that of the goal, or the commonest currency if the goal names none.")
    count: int = field("Number of the amounts. Only what was mentioned and recognized counts.")


@strawberry.type(description="Something that is to be achieved.")
class Goal(Item):
    title: str | None = property_field("The goal in one line; null if erased.")
    description: str | None = property_field("A longer description; null if there is none.")
    status: Status | None = property_field("Status of the goal; null if erased.", _to_status)
    priority: int | None = property_field("Priority: higher numbers come first; null if not set.")
    progress: float | None = strawberry.field(resolver=resolve_loaded, description=_PROGRESS, directives=[_LIST_COST])
    due_at: Timestamp | None = property_field("When it is due; null if it has no date.", to_response)
    remind_at: Timestamp | None = property_field(_REMIND_AT, to_response)
    target: float | None = property_field("The sum that it aims at in each `period`; null if it has none.", _to_number)
    unit: str | None = property_field(f"Unit of `target`: {_UNITS}. Null if it has none.", to_text)
    period: str | None = property_field("`day`, `week`, `month` or `year`; null if `target` is for all time.", to_text)
    is_maximum: bool | None = property_field(
        "Whether `target` is a limit, such as a budget, so that less is better; null if not set.", _to_boolean
    )
    tags: list[str] = property_field("Words for the amounts that count, such as `coffee`.", _to_texts)
    method: str | None = property_field(_WORK_METHOD, to_text)
    speaker: str | None = property_field(_SPEAKER, to_text)
    is_derived: bool = _is_derived_field()
    sentences: list[ItemSentence] = _sentences_field()
    periods: list[GoalPeriod] = strawberry.field(
        resolver=resolve_periods,
        description="The sums of the amounts that count for `target` and that you may see, in its latest periods, "
        "oldest first. They end with the owner's latest memory. Without a `period` there is one, without a `target` "
        "none.",
        directives=[Cost(weight=5, multipliers=["last"], assumed_size=DEFAULT_PERIODS)],
    )
    goal: "Goal | None" = strawberry.field(
        resolver=resolve_loaded,
        description="The goal of which this one is a milestone, by a PART_OF relation; null if there is none.",
        metadata=SHARED,
    )
    milestones: list["Goal"] = strawberry.field(
        resolver=resolve_loaded, description="The goals that are PART_OF the goal.", directives=[_LIST_COST]
    )
    tasks: list["Task"] = strawberry.field(
        resolver=resolve_loaded, description="The tasks that are PART_OF the goal.", directives=[_LIST_COST]
    )
    blocked_by: list[Item] = strawberry.field(resolver=resolve_loaded, description=_BLOCKED_BY, directives=[_LIST_COST])


@strawberry.type(description="Something to do, an appointment, or a step towards a goal.")
class Task(Item):
    title: str | None = property_field("The task in one line; null if erased.")
    description: str | None = property_field("A longer description; null if there is none.")
    status: Status | None = property_field("Status of the task; null if erased.", _to_status)
    priority: int | None = property_field("Priority: higher numbers come first; null if not set.")
    progress: float | None = strawberry.field(resolver=resolve_loaded, description=_PROGRESS, directives=[_LIST_COST])
    due_at: Timestamp | None = property_field("When it is due; null if it has no date.", to_response)
    remind_at: Timestamp | None = property_field(_REMIND_AT, to_response)
    assignee: str | None = property_field("Who is to do it; null if not set.")
    result: str | None = property_field("Outcome of the task; null if there is none yet.")
    category: str | None = property_field(
        "`todo` or `appointment` if the server derived it; else free text, or null.", to_text
    )
    recurrence: str | None = property_field(
        "How a derived task repeats, as a rule of RFC 5545 such as `FREQ=WEEKLY;BYDAY=TH`; null if it doesn't.", to_text
    )
    is_reminder: bool = property_field("Whether the user has asked to be reminded of a derived task.", _is_true)
    method: str | None = property_field(_WORK_METHOD, to_text)
    speaker: str | None = property_field(_SPEAKER, to_text)
    is_derived: bool = _is_derived_field()
    sentences: list[ItemSentence] = _sentences_field()
    goal: Goal | None = strawberry.field(
        resolver=resolve_loaded,
        description="The goal that the task is PART_OF, the first one if there are several; null if there is none.",
        metadata=SHARED,
    )
    blocked_by: list[Item] = strawberry.field(resolver=resolve_loaded, description=_BLOCKED_BY, directives=[_LIST_COST])
    uses: list[Item] = strawberry.field(
        resolver=resolve_loaded,
        description="What was used for its result, such as memories: the targets of its USES relations.",
        directives=[_LIST_COST],
    )
    produced: list[Item] = strawberry.field(
        resolver=resolve_loaded,
        description="What was made by it, such as memories: the items that are DERIVED_FROM the task.",
        directives=[_LIST_COST],
    )


@strawberry.type(description="A person, place, organisation or thing that items mention.")
class Entity(Item):
    name: str | None = property_field("Name of the entity; null if erased.")
    category: str | None = property_field("Category, as free text; null if it has none.")
    aliases: list[str] = property_field("Other names of the entity.", _to_list)
    mentions: ItemConnection = strawberry.field(
        resolver=resolve_page, description="A page of the items that mention the entity, oldest first."
    )
    facts: Connection[Fact] = strawberry.field(
        resolver=resolve_page, description="A page of the facts about the entity, oldest first."
    )
    profile: Profile = strawberry.field(
        resolver=resolve_loaded,
        description="The few current facts that say most about the entity, in sections.",
        directives=[PROFILE_COST],
    )


@strawberry.type(description="A change that somebody has to accept or reject.")
class Proposal(Item):
    text: str | None = property_field("What is proposed; null if erased.")
    category: str | None = property_field("Category, as free text; null if it has none.")
    command: str | None = property_field(
        "The mutation that would be run, such as `rememberTask`; null if erased.", _to_public_command
    )
    input: JSON | None = property_field("The input of that mutation; null if erased.", _to_public_input)
    confidence: float | None = property_field("Confidence that it is right, from 0 to 1; null if not set.")
    decision: Decision | None = property_field(
        "Whether it was accepted or rejected; null if it is undecided.", _to_decision
    )
    results: list[str] = property_field("After it was accepted: the IDs of what was created or changed.", _to_list)


@strawberry.type(
    description="A MemQL query that somebody keeps to run it again. `rememberItem` creates one: its fields are "
    "`properties` of the input."
)
class SavedQuery(Item):
    name: str | None = property_field("Name of the query; null if it has none, or was erased.")
    query: str | None = property_field("The query, in MemQL; null if erased.")
    parameters: JSON | None = property_field(
        "Values of its parameters, as a JSON object; null if there are none.", to_response
    )
    description: str | None = property_field("What it is for; null if there is no description.")


@strawberry.type(
    description="A MemQL query whose results are forgotten: the server runs it once an hour, or as "
    "`limits.retention_interval_ms` says. `rememberItem` creates a rule: its fields are `properties` of the input. "
    "`applyRetentionRules` applies it at once, or shows its results."
)
class RetentionRule(Item):
    name: str | None = property_field("Name of the rule; null if it has none, or was erased.")
    query: str | None = property_field("The query, in MemQL: it returns the items to forget. Null if erased.")
    description: str | None = property_field("What the rule is for; null if there is no description.")
    erase_after_days: int | None = property_field(
        "Days after which it erases what it has forgotten, and matching events that had ended before; null: never.",
        lambda days: days if type(days) is int else None,
    )
    all_owners: bool = property_field(
        "Whether it applies to the items of all owners, instead of those that its owner may see. Only administrators "
        "can set it.",
        bool,
    )


@strawberry.type(description="An item of a kind that the tenant declared. Its content is in `properties`.")
class CustomItem(Item):
    caption_property: str | None = strawberry.field(
        resolver=resolve_loaded,
        description="The property that `caption` shows; null if that is empty.",
        metadata=LOADED,
    )
    is_caption_key: bool = strawberry.field(
        resolver=resolve_loaded,
        description="Whether `caption` is a key, such as the number of an order, rather than a name.",
        metadata=LOADED,
    )


ITEMS: Mapping[str, type[Item]] = {
    type_.__name__: type_
    for type_ in (
        Stream,
        Event,
        Memory,
        Fact,
        Insight,
        Goal,
        Task,
        Entity,
        Proposal,
        SavedQuery,
        RetentionRule,
        ConsolidationRun,
        AgentAnswer,
        AgentCall,
        AccessGrant,
        GrantResponse,
    )
}
"""The types of the built-in kinds by name."""


def find_item_type(state: ItemState) -> type[Item]:
    return CustomItem if is_lookalike(state.kind, state.id) else ITEMS.get(state.kind, CustomItem)
