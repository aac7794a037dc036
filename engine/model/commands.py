"""Commands that a tenant accepts. They only carry data; `engine.database.write.decide` converts them to events."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Annotated, Any, ClassVar, Literal, Self

from pydantic import (
    BeforeValidator,
    Field,
    InstanceOf,
    PlainSerializer,
    SerializerFunctionWrapHandler,
    model_serializer,
    model_validator,
)

from engine.model.bulk_rows import BulkRows
from engine.model.principal import Principal
from engine.model.references import Domain, FrozenModel, ItemReference, Reference
from engine.model.statement_reads import StatementReads
from engine.model.write_budget import WriteBudget
from memql.catalog.catalog import PROPERTY_NAME
from memql.catalog.kinds import STATE
from memql.types.values import ValueMismatch, instant, parse_instant, read_utc_offset


def _parse_time(value: object) -> object:
    """Convert ISO 8601 text to a datetime; return any other value unchanged."""
    if not isinstance(value, str):
        return value
    parsed_value = parse_instant(value)
    if isinstance(parsed_value, ValueMismatch):
        raise ValueError(parsed_value.message)
    return instant(parsed_value)


def _parse_local_time(value: object) -> object:
    """Convert ISO 8601 text to a datetime at the offset from UTC with which it is written."""
    time = _parse_time(value)
    return datetime.fromisoformat(value) if isinstance(value, str) and read_utc_offset(value) else time


def _to_utc(time: datetime) -> datetime:
    return time.astimezone(UTC) if time.utcoffset() else time


Time = Annotated[datetime, BeforeValidator(_parse_time)]
LocalTime = Annotated[datetime, BeforeValidator(_parse_local_time), PlainSerializer(_to_utc)]
"""A time that keeps its offset. Stored digests of requests have it in UTC, so a retry must too."""
Values = Mapping[str, Any]
OnExistingKey = Literal["fail", "replace"]


class Embedding(FrozenModel):
    """A vector and the model that produced it. It is recorded with its text, so that a replay calls no model."""

    model: str
    vector: tuple[float, ...] | bytes
    """Little-endian float32 bytes, or numbers."""
    passages: tuple[tuple[int, int], ...] = ()
    """The characters of each passage of a long text, if `vector` has one vector after the other for them."""


class NewEntity(FrozenModel):
    """An entity to create under the name by which a link refers to it."""

    category: str | None = None
    aliases: tuple[str, ...] | None = None


class Link(FrozenModel):
    """A relation from a new item to `target`. If there is no entity with that name, `new_entity` is created."""

    kind: str
    target: Reference = Field(strict=False)
    new_entity: NewEntity | None = None
    weight: float = 1.0
    valid_from: Time | None = None
    valid_to: Time | None = None
    properties: Values = Field(default_factory=dict)

    @model_serializer(mode="wrap")
    def _serialize(self, handler: SerializerFunctionWrapHandler) -> dict[str, Any]:
        """Serialize a key as digests of requests contain it: by the fields `external_key` and `of`."""
        fields: dict[str, Any] = handler(self)
        key, kind = self.target.key, self.target.kind
        if key is None or kind is None or self.target != ItemReference(key=key, kind=kind):
            return fields
        target = {"external_key": key} | ({} if kind == "Memory" else {"of": kind})
        return {"kind": self.kind, **target} | {name: fields[name] for name in fields if name != "target"}


class Command(FrozenModel):
    """Base class of all commands. One command becomes one record: it is applied completely or not at all."""


# Streams and events


class OpenStream(Command):
    """Create a stream. Its external key identifies it, by default its first name; the name can be corrected."""

    name: str
    external_key: str | None = None
    owner: str | None = None
    domain: Domain = "user"
    metadata: Values | None = None


class EventInput(FrozenModel):
    content: str
    role: str | None = None
    author: str | None = None
    occurred_at: LocalTime | None = None
    external_key: str | None = None
    importance: float | None = None
    metadata: Values | None = None
    reply_to: Reference | None = Field(None, strict=False)
    payload: str | None = None
    consolidate: bool | None = None
    valid_to: Time | None = None
    message_id: str | None = None


class RecordEvents(Command):
    """Append events to a stream. A key that names none creates it, in `domain` unless the reference has one.

    If an event has an error, nothing is recorded; with `on_error` skip, the others are. `consolidate_stream` sets the
    stream's `consolidate` first, and needs no events. So does `fiction`.
    """

    stream: Reference = Field(strict=False)
    events: tuple[EventInput, ...]
    domain: Domain = "user"
    on_error: Literal["fail", "skip"] = "fail"
    consolidate_stream: bool | None = None
    fiction: bool | None = None


# Items


class NewItem(Command):
    """Base class of commands that create an item, with the fields that all kinds share."""

    kind_name: ClassVar[str]

    owner: str | None = None
    domain: Domain = "user"
    labels: tuple[str, ...] = ()
    valid_from: Time | None = None
    valid_to: Time | None = None
    external_key: str | None = None
    metadata: Values | None = None
    properties: Values = Field(default_factory=dict)
    """Properties that have no field of their own."""
    links: tuple[Link, ...] = ()
    reason: str | None = None
    embedding: Embedding | None = None


class Remember(NewItem):
    kind_name = "Memory"
    text: str
    author: str | None = None
    category: str | None = None
    tags: tuple[str, ...] | None = None
    importance: float | None = None
    confidence: float | None = None
    happened_from: Time | None = None
    happened_to: Time | None = None
    payload: str | None = None
    pinned: bool | None = None
    on_existing_key: OnExistingKey = "fail"


class EndedFact(FrozenModel):
    """What another fact ends: leaving Acme ends working there. `object` has the last words of its object, so that "car"
    is also a red car; None means any. If several different facts fit, none ends. `at`: when it had certainly ended."""

    predicate: str
    object: str | None = None
    at: Time | None = None


class RememberFact(NewItem):
    """Record what is known about an entity: `subject`, `predicate` and `object`, such as Ada, `lives_in` and Porto.

    If the fact is known, only its new sources are recorded. If the predicate has one object at a time, the fact ends
    the validity of the one before it. An event can end facts with other predicates, which are in `ends`.
    """

    kind_name = "Fact"
    subject: Reference = Field(strict=False)
    predicate: str
    object: str = ""
    object_entity: Reference | None = Field(None, strict=False)
    """The entity that `object` names."""
    qualifier: str | None = None
    """What a general predicate is about: `colour` for the predicate `favorite`."""
    negated: bool = False
    text: str | None = None
    """The fact as a sentence. Default: made from the other fields."""
    confidence: float | None = None
    happened_from: Time | None = None
    happened_to: Time | None = None
    ends: tuple[EndedFact, ...] = ()


class DeriveInsight(NewItem):
    kind_name = "Insight"
    text: str
    category: str | None = None
    tags: tuple[str, ...] | None = None
    confidence: float | None = None


class SetGoal(NewItem):
    """A goal that is `part_of` another one is a milestone of it."""

    kind_name = "Goal"
    title: str
    description: str | None = None
    status: str = "open"
    priority: int | None = None
    progress: float | None = None
    due_at: Time | None = None
    remind_at: Time | None = None
    part_of: Reference | None = Field(None, strict=False)


class AddTask(NewItem):
    """`depends_on` lists tasks or goals to finish first; `part_of` is the goal that the task belongs to."""

    kind_name = "Task"
    title: str
    description: str | None = None
    status: str = "open"
    priority: int | None = None
    progress: float | None = None
    due_at: Time | None = None
    remind_at: Time | None = None
    assignee: str | None = None
    result: str | None = None
    part_of: Reference | None = Field(None, strict=False)
    depends_on: tuple[Reference, ...] = Field((), strict=False)


class NameEntity(NewItem):
    kind_name = "Entity"
    name: str
    category: str | None = None
    aliases: tuple[str, ...] | None = None


class Propose(NewItem):
    """Propose to run the command `command` with the fields `input`. `text` is that of the new item, or a reason."""

    kind_name = "Proposal"
    text: str
    command: str
    input: Values
    category: str | None = None
    confidence: float | None = None


class AddItem(NewItem):
    """Create an item of a user-defined kind."""

    kind: str
    on_existing_key: OnExistingKey = "fail"


def replaces_by_key(command: Command) -> bool:
    """Return whether the command makes a new version of the item with its external key, if there is one."""
    return isinstance(command, Remember | AddItem) and command.on_existing_key == "replace"


class ItemCommand(ItemReference, Command):
    """Base class of commands that change an item. The command is also the reference to that item."""

    @model_validator(mode="after")
    def _check_kind(self) -> Self:
        if self.key is not None and self.kind is None:
            raise ValueError("a `key` needs the `kind` of the item")
        return self


NO_END = datetime.max.replace(tzinfo=UTC)
"""The `valid_to` with which consolidation lets an item continue that it has ended."""


class ReviseItem(ItemCommand):
    """Create a new version of an item. A property set to null is removed; properties not given are kept."""

    set: Values = Field(default_factory=dict)
    labels: tuple[str, ...] | None = None
    valid_from: Time | None = None
    valid_to: Time | None = None
    if_version: int | None = None
    reason: str | None = None
    embedding: Embedding | None = None
    keep_derived: bool = False


class SupersedeItem(ItemCommand):
    """Retire an item and record that the item `by` replaces it."""

    by: Reference = Field(strict=False)
    is_duplicate: bool = False
    if_version: int | None = None
    reason: str | None = None


class RetireItem(ItemCommand):
    """Forget an item and, unless `keep_derived` is set, what was derived from it alone. With `echoes`, the sentences
    that tell or repeat it leave their memories; by default those of a fact do, and the echoes of a message."""

    if_version: int | None = None
    reason: str | None = None
    keep_derived: bool = False
    echoes: bool | None = None
    sentence: str | None = None
    """Words of the one sentence that a memory loses, in place of being forgotten."""


class AcceptProposal(ItemCommand):
    """Run the proposed command as the caller, in the same record."""

    if_version: int | None = None
    reason: str | None = None


class RejectProposal(ItemCommand):
    if_version: int | None = None
    reason: str | None = None


class EraseItem(Command):
    """Permanently remove the content of items, and of what was derived from them alone, from the journal and from every
    store. Exactly one field selects the items: one of them by `id`, several by `ids`, or all of an author or owner.
    `derived_from_erased` selects what was derived from items that were erased earlier. A stream includes its events.

    With `keep_mentioned_entities`, selected entities stay if remaining texts name them. With `allow_resending`, erased
    messages leave no tombstones.
    """

    id: str | None = None
    ids: tuple[str, ...] = ()
    author: str | None = None
    owner: str | None = None
    derived_from_erased: bool = False
    keep_mentioned_entities: bool = False
    allow_resending: bool = False
    reason: str | None = None


# Relations


class Relate(Command):
    source: Reference = Field(strict=False)
    kind: str
    target: Reference = Field(strict=False)
    weight: float = 1.0
    valid_from: Time | None = None
    valid_to: Time | None = None
    properties: Values = Field(default_factory=dict)
    reason: str | None = None


class ReviseRelation(Command):
    id: str
    weight: float | None = None
    valid_from: Time | None = None
    valid_to: Time | None = None
    set: Values = Field(default_factory=dict)
    if_version: int | None = None
    reason: str | None = None


class RetireRelation(Command):
    id: str
    if_version: int | None = None
    reason: str | None = None


# Answers


class GivenItem(FrozenModel):
    """An item in the context of an answer. `label` is how the answer cites it: `2` for `[2]`."""

    id: str
    version: int | None = None
    label: str | None = None
    cited: bool | None = None


class RecordAnswer(Command):
    """Record what an agent has answered, and which versions of items it was given."""

    content: str
    question: str | None = None
    given_items: tuple[GivenItem, ...] = ()
    stream: Reference | None = Field(None, strict=False)
    author: str | None = None
    model: str | None = None
    input_tokens: int | None = None
    output_tokens: int | None = None
    executed_query: str | None = None
    answered_at: Time | None = None
    metadata: Values | None = None
    owner: str | None = None
    domain: Domain = "user"


class RateAnswer(Command):
    """Set the feedback on an answer; None withdraws it."""

    id: str
    feedback: Literal["helpful", "wrong"] | None = None
    reason: str | None = None


# Sharing


class CreateGrant(Command):
    """Let `recipient`, or the whole organization, read private memories and facts of the owner. Whoever sends a `query`
    runs it, and adds the ids of its results."""

    recipient: str | None = None
    organization: bool = False
    stream: Reference | None = Field(None, strict=False)
    labels: tuple[str, ...] | None = None
    kinds: tuple[str, ...] | None = None
    item_ids: tuple[str, ...] | None = None
    query: str | None = None
    parameters: Values | None = None
    query_results: tuple[str, ...] | None = Field(None, exclude=True)
    include_sources: bool = False
    valid_to: Time | None = None
    name: str | None = None
    owner: str | None = None
    reason: str | None = None


class RevokeGrant(Command):
    id: str
    reason: str | None = None
    block: bool = False


class AcceptGrant(Command):
    id: str


class BlockSharer(Command):
    sharer: str
    recipient: str | None = None


class UnblockSharer(Command):
    sharer: str
    recipient: str | None = None


# Statements


class MeetEntity(Command):
    """Find an entity by its exact name and update it with the other values of `entity`, or create `entity`."""

    entity: NameEntity

    @property
    def reference(self) -> ItemReference:
        """The entity to find. Its domain only matters if it was given."""
        domain = self.entity.domain if "domain" in self.entity.model_fields_set else None
        return ItemReference(key=self.entity.name, owner=self.entity.owner, domain=domain)


class Curate(Command):
    """The writes of a MemQL statement. All steps are applied, or none; each sees the results of those before it, but
    items are retired last. An id `@n` refers to the item that step n, counted from 0, created or found.

    Requests with equal `statement` and `parameters` are the same. The steps were computed at the position `read_at`; if
    an item or relation in `read` has changed since, or anything that `reads` describes, the command is refused.
    `new_ids` are for what the first steps create. The rows of `bulk` count as steps before all others. `now` and `seed`
    are recorded as in `StatementExecuted`.
    """

    statement: str
    parameters: str = ""
    read_at: int = Field(exclude=True)
    read: tuple[str, ...] = Field(exclude=True)
    steps: tuple[Command, ...] = Field(exclude=True)
    reads: InstanceOf[StatementReads] | None = Field(None, exclude=True)
    new_ids: tuple[str, ...] = Field((), exclude=True)
    bulk: InstanceOf[BulkRows] | None = Field(None, exclude=True)
    now: int = Field(0, exclude=True)
    seed: str = Field("", exclude=True)


class Undo(Command):
    """Undo the record at `position`, with others of its principal up to `through`, or a `run` of consolidation, or
    the deletion of the nodes with `item_ids`."""

    position: int | None = None
    through: int | None = None
    run: str | None = None
    item_ids: tuple[str, ...] | None = None
    reason: str | None = None


# Vectors


class VectorInput(FrozenModel):
    """The vector of the text that the version `dense` of an item has."""

    id: str
    dense: int
    embedding: Embedding


class RecordVectors(Command):
    """Add vectors to current versions that were written without them, or with those of another model, in the order of
    their dense ids. Those that were replaced meanwhile are left out."""

    vectors: tuple[VectorInput, ...]


# State


class StateInput(FrozenModel):
    id: str
    set: Values = Field(default_factory=dict)
    add: Values = Field(default_factory=dict)


class FoldState(Command):
    """Set or add to derived state values of many items at once. State values are not versioned."""

    items: tuple[StateInput, ...]


class RecordUse(FoldState):
    """Record what was learned from use. Relations whose items have ended meanwhile are left out."""

    relations: tuple[Relate | ReviseRelation, ...] = ()


assert all(PROPERTY_NAME.match(name) for name in STATE)


REREAD_STATEMENT = "rereadMessage"
"""The statement by which consolidation withdraws what it has wrongly derived from a message."""
UNDO_CHANGE_STATEMENT = "undoChange"
"""The statement by which a person takes back one thing that a message has changed."""
SETTINGS_STATEMENT = "applySettings"
"""The statement by which consolidation applies the labels of the settings, and a mark of fiction, to a fact."""
REREAD_REASON = "its message was read again with its conversation"
MODEL_READING_REASON = "a language model has read its message"
IGNORED_REASON = "its sentence has an ignored label, or is fiction"
"""These reasons are stored, and tell the facts that may be derived again from those that were forgotten."""


@dataclass(frozen=True, slots=True)
class SentenceRemoval:
    """Sentences that the memory with an id loses. `embedding` is that of `rest`, the text that is expected to stay."""

    memory: str
    sentences: Sequence[str]
    rest: str
    embedding: Embedding | None


@dataclass(frozen=True, slots=True)
class CommandRequest:
    """A command and its sender. Repeating a request with the same `key` (idempotency key) has no further effect."""

    command: Command
    principal: Principal
    key: str | None = None
    budget: WriteBudget | None = None
    """What the client's request may still write. The server's own commands have none."""
    removals: Sequence[SentenceRemoval] = ()
    """The sentences that tell what the command forgets or erases."""
    echoes: Mapping[int, int] = field(default_factory=dict)
    """The roots of the messages that repeat what the command erases, each with the root of what it repeats."""
    withheld: Sequence[int] = ()
    """The roots of the items that are withheld from prompts for repeating what the command erases."""
