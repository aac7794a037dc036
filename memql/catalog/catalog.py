"""The catalog of a tenant: its kinds, labels, properties and relation kinds, both built in and declared.

A catalog is immutable; a declaration creates a new one. A closed catalog refuses unknown names, an open one accepts
them.
"""

import re
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from types import MappingProxyType

from memql.catalog.indexes import IndexDefinition
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.catalog.predicates import PREDICATES, Predicate
from memql.catalog.tenant_settings import TenantSettings
from memql.catalog.type_constraints import NO_TYPES, TypeConstraints
from memql.types.plain_nodes import PLAIN_KIND, PlainNames, join_texts
from memql.types.values import SCALARS

NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,62}\Z")
"""Any valid name. An open catalog accepts them without a declaration."""
KIND_NAME = re.compile(r"[A-Z][A-Za-z0-9]{0,62}\Z")
RELATION_NAME = re.compile(r"[A-Z][A-Z0-9_]{0,62}\Z")
PROPERTY_NAME = re.compile(r"[a-z_][A-Za-z0-9_]{0,62}\Z")
PREFIX = re.compile(r"[a-z]{2,12}\Z")

RESERVED = frozenset(
    {"id", "kind", "labels", "version", "owner", "domain", "valid_from", "valid_to", "recorded_at", "retired_at"}
)
"""Properties that every item has. A kind cannot declare a property with one of these names."""


ANNOTATION_PROPERTY = "sentence_annotations"
"""The property in which a memory has the labels of its sentences: see engine/text/annotation/stored.py."""

PINNED, PINNABLE_KINDS = "pinned", ("Memory", "Fact", "Insight")
"""The property that says whether an item is in every prompt of its owner, and the kinds that have it."""

MODEL_LABELS = "model_labels"
"""The property with the kind and the subjects that a language model has given to a fact."""

FICTION, FICTION_STATE = "fiction", "marked_as_fiction"
"""The property of a stream from which nothing is derived, and the state value of each that has ever had it."""

LINKED_STATE = "linked_position"
"""The state value of a document's stream: the position up to which its relations are up to date."""

MENTION_STATE = ("mentions_digest", "mentions_of_memories", "mentions_of_nodes")
"""The state values with the progress of engine/memory/lifecycle/workers/mention_worker.py."""

CLAIMS_STATE = "claims_digest"
"""The state value of an event that was read for claims: see engine/memory/lifecycle/claims/step.py."""
FILLED_STATE = "filled_position"
"""The state value with the progress of engine/memory/lifecycle/workers/filling_worker.py."""

_NO_GRAPH_COLUMNS = ("utc_offset", "payload", "consolidate", "message_id", ANNOTATION_PROPERTY, MODEL_LABELS)
"""Properties that the graph store doesn't hold: they say nothing about an item's meaning."""

QUERY_PROPERTY = "executed_query"
"""Of an answer: the JSON of the query that its model has written, with the rows."""

ADDED_PROPERTIES: Mapping[tuple[str, str], str] = MappingProxyType({
    ("Event", "utc_offset"): "integer", ("Memory", "utc_offset"): "integer", ("Insight", "title"): "string",
    ("Fact", "tense"): "string", ("Fact", "exclusivity"): "string", ("Fact", "ends"): "string[]",
    ("DERIVED_FROM", "asserted_at"): "datetime", ("DERIVED_FROM", "essential"): "boolean",
    ("Event", "payload"): "string", ("Event", "consolidate"): "boolean", ("Memory", "payload"): "string",
    ("Memory", "role"): "string", ("ANSWERED_FROM", "left_unused"): "boolean",
    ("RetentionRule", "erase_after_days"): "integer", ("AgentAnswer", QUERY_PROPERTY): "string",
    ("Insight", "value"): "float", ("Insight", "unit"): "string", ("Insight", "day"): "date",
    ("Insight", "summary"): "string", ("Task", "category"): "string",
    ("Goal", "target"): "float", ("Goal", "unit"): "string", ("Goal", "period"): "string",
    ("Goal", "is_maximum"): "boolean", ("Goal", "tags"): "string[]", ("Goal", "method"): "string",
    ("Event", "message_id"): "string", ("Stream", "consolidate"): "boolean", ("Stream", FICTION): "boolean",
    ("Memory", ANNOTATION_PROPERTY): "string", **{(kind, PINNED): "boolean" for kind in PINNABLE_KINDS},
    ("Task", "recurrence"): "string", ("Task", "is_reminder"): "boolean", ("Fact", MODEL_LABELS): "string[]",
    ("Task", "method"): "string", **{(kind, "speaker"): "string" for kind in ("Insight", "Goal", "Task")},
})  # fmt: skip
"""The types of the built-in properties that release 0.1.0 lacked, by kind and name. A tenant may declare them with
another type, as it could then."""

ANSWER_KIND = "AgentAnswer"
ANSWERED_FROM, CITED_WITH = "ANSWERED_FROM", "CITED_WITH"
POSSIBLY_OUTDATED_BY = "POSSIBLY_OUTDATED_BY"
RETRIEVED_WITH = "RETRIEVED_WITH"
LINKS_TO = "LINKS_TO"
GRANT_KIND, RESPONSE_KIND = "AccessGrant", "GrantResponse"
READING_KIND = "ModelReading"
CLAIM_KIND = "ModelClaim"
CALL_KIND, CALL_WROTE = "AgentCall", "CALL_WROTE"
SHAREABLE_KINDS = ("Fact", "Memory")
"""The kinds that a grant can select."""

ADDED_KINDS = frozenset(
    {ANSWER_KIND, ANSWERED_FROM, CITED_WITH, POSSIBLY_OUTDATED_BY, RETRIEVED_WITH, GRANT_KIND, RESPONSE_KIND}
    | {READING_KIND, CLAIM_KIND, LINKS_TO, CALL_KIND, CALL_WROTE}
)
"""The built-in kinds and relation kinds that release 0.1.0 lacked. A tenant may declare its own under these names, as
it could then, and does without the built-in ones."""

STREAM_KINDS = ("Event", ANSWER_KIND, CALL_KIND)
"""The kinds whose items are forgotten and erased with their stream."""

EPISODE_CATEGORIES = ("conversation", "procedure")
"""The categories of the server's insights that are about a part of one stream, and belong to it like its memories."""

LESSON_CATEGORY = "lesson"
"""The category of the insights that say what got past the error of a tool. They belong to the stream of their calls."""

TRACKED_CATEGORIES = ("amount", "thread", "statement")
"""The categories of the insights that consolidation tracks in a person's messages, as it does tasks and goals. All of
these belong to the stream of their first source."""

PAYLOAD_KINDS = ("Event", "Memory")
"""The kinds with a `payload`: a text of the application, which is stored and returned. Only the attachments and
the calls of tools in that of an event are read."""

SEARCHABLE_TYPES = ("string", "string[]", "any")
"""Types of properties that a text search can use."""


@dataclass(frozen=True, slots=True)
class Property:
    """A declared property of a kind or relation kind."""

    name: str
    type: str
    description: str = ""


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of item. `prefix` is the start of its ids. `text` is the property that text search and semantic search
    use."""

    name: str
    prefix: str
    layer: int | None
    text: str
    properties: Mapping[str, Property]
    description: str = ""
    is_declared: bool = False

    @property
    def text_property(self) -> str:
        """Return the property that search uses; `text` if the kind does not declare one."""
        return self.text or "text"

    def graph_properties(self) -> list[Property]:
        """Return the declared scalar properties that the graph store holds. It has no contents of events: their
        memories quote them. Nor has it the properties of `ADDED_KINDS`, whose items only refer to knowledge."""
        if self.name in ADDED_KINDS and not self.is_declared:
            return []
        own = {"Event": (self.text,), "Task": ("recurrence", "is_reminder"), "Stream": (FICTION,)}.get(self.name, ())
        omitted = (*_NO_GRAPH_COLUMNS, *own, *([PINNED] if self.name in PINNABLE_KINDS else []))
        return [p for p in self.properties.values() if p.type in SCALARS and p.name not in omitted]


@dataclass(frozen=True, slots=True)
class RelationKind:
    """A kind of relation.

    If `acyclic`, relations of this kind cannot form a cycle. If `lasting`, the node at the other end stays visible
    after it was retired or became invalid, so that provenance is never lost.
    """

    name: str
    description: str = ""
    acyclic: bool = False
    lasting: bool = False
    properties: Mapping[str, Property] = field(default_factory=dict)
    is_declared: bool = False


def _create_properties(**types: str) -> Mapping[str, Property]:
    return MappingProxyType({name: Property(name, of) for name, of in types.items()})


_SOURCE_PROPERTIES = {"external_key": "string", "metadata": "map"}
COMMON_PROPERTIES = _create_properties(**_SOURCE_PROPERTIES)
"""Properties of every kind."""

_WORK_PROPERTIES = {
    "title": "string",
    "description": "string",
    "status": "string",
    "priority": "integer",
    "progress": "float",
    "due_at": "datetime",
    "remind_at": "datetime",
    "method": "string",
    "speaker": "string",
}

RUN_KIND = "ConsolidationRun"
"""The kind of the runs of consolidation. Only consolidation itself creates them."""
RULE_KIND = "RetentionRule"
"""The kind of the rules that say what the tenant forgets by itself."""

_TIME_PROPERTIES = {"happened_from": "datetime", "happened_to": "datetime"}
"""When the event that a text tells of happened, unlike the time at which it was told."""

KINDS = (
    Kind(
        "Stream",
        "str",
        None,
        "",
        _create_properties(name="string", consolidate="boolean", fiction="boolean", **_SOURCE_PROPERTIES),
        "the events of one session, in order",
    ),
    Kind(
        "Event",
        "evt",
        0,
        "content",
        _create_properties(
            content="string",
            role="string",
            author="string",
            importance="float",
            reply_to="string",
            message_id="string",
            payload="string",
            consolidate="boolean",
            utc_offset="integer",
            **_SOURCE_PROPERTIES,
        ),
        "a message or an action, stored unchanged",
    ),
    Kind(
        "Memory",
        "mem",
        1,
        "text",
        _create_properties(
            text="string",
            author="string",
            role="string",
            category="string",
            tags="string[]",
            importance="float",
            confidence="float",
            payload="string",
            utc_offset="integer",
            sentence_annotations="string",
            pinned="boolean",
            **_TIME_PROPERTIES,
            **_SOURCE_PROPERTIES,
        ),
        "something worth remembering, such as the quotation of an event",
    ),
    Kind(
        "Fact",
        "fact",
        1,
        "text",
        _create_properties(
            text="string",
            subject="string",
            predicate="string",
            qualifier="string",
            object="string",
            negated="boolean",
            tense="string",
            exclusivity="string",
            ends="string[]",
            model_labels="string[]",
            pinned="boolean",
            category="string",
            confidence="float",
            **_TIME_PROPERTIES,
            **_SOURCE_PROPERTIES,
        ),
        "what is known about an entity: a subject, a predicate and an object",
    ),
    Kind(
        "Insight",
        "ins",
        2,
        "text",
        _create_properties(
            text="string",
            title="string",
            category="string",
            tags="string[]",
            confidence="float",
            method="string",
            memory_count="integer",
            monthly_counts="map",
            trend="string",
            value="float",
            unit="string",
            day="date",
            summary="string",
            pinned="boolean",
            speaker="string",
            **_SOURCE_PROPERTIES,
        ),
        "a theme, thread, amount or conclusion from memories",
    ),
    Kind(
        "Goal",
        "goal",
        3,
        "title",
        _create_properties(
            **_WORK_PROPERTIES,
            target="float",
            unit="string",
            period="string",
            is_maximum="boolean",
            tags="string[]",
            **_SOURCE_PROPERTIES,
        ),
        "an outcome that someone wants to achieve",
    ),
    Kind(
        "Task",
        "task",
        3,
        "title",
        _create_properties(
            **_WORK_PROPERTIES,
            assignee="string",
            result="string",
            category="string",
            recurrence="string",
            is_reminder="boolean",
            **_SOURCE_PROPERTIES,
        ),
        "a step towards a goal",
    ),
    Kind(
        "Entity",
        "ent",
        None,
        "name",
        _create_properties(name="string", category="string", aliases="string[]", **_SOURCE_PROPERTIES),
        "a person, place, organisation or thing that memories mention",
    ),
    Kind(
        "Proposal",
        "prop",
        None,
        "text",
        _create_properties(
            text="string",
            category="string",
            command="string",
            input="map",
            confidence="float",
            decision="string",
            results="string[]",
            **_SOURCE_PROPERTIES,
        ),
        "a change that somebody has to accept or reject",
    ),
    Kind(
        "SavedQuery",
        "sqry",
        None,
        "query",
        _create_properties(name="string", query="string", parameters="map", description="string", **_SOURCE_PROPERTIES),
        "a MemQL query that somebody keeps to run it again",
    ),
    Kind(
        RULE_KIND,
        "rule",
        None,
        "query",
        _create_properties(
            name="string",
            query="string",
            description="string",
            all_owners="boolean",
            erase_after_days="integer",
            **_SOURCE_PROPERTIES,
        ),
        "a MemQL query whose results are forgotten, as soon as there are any",
    ),
    Kind(
        ANSWER_KIND,
        "ans",
        None,
        "",
        _create_properties(
            content="string",
            question="string",
            author="string",
            recipient="string",
            model="string",
            input_tokens="integer",
            output_tokens="integer",
            feedback="string",
            unknown_citations="string[]",
            executed_query="string",
            **_SOURCE_PROPERTIES,
        ),
        "what an agent has answered, with relations to the items that it was given",
    ),
    Kind(
        CALL_KIND,
        "call",
        None,
        "",
        _create_properties(
            tool="string",
            arguments="string",
            result="string",
            failed="boolean",
            error="string",
            read_only="boolean",
            call_id="string",
            **_SOURCE_PROPERTIES,
        ),
        "an agent's call of a tool, with what it returned then",
    ),
    Kind(
        GRANT_KIND,
        "grant",
        None,
        "",
        _create_properties(
            name="string",
            recipient="string",
            organization="boolean",
            stream_id="string",
            shared_labels="string[]",
            shared_kinds="string[]",
            item_ids="string[]",
            includes_sources="boolean",
            **_SOURCE_PROPERTIES,
        ),
        "lets a principal or the organization read some private memories and facts of its owner",
    ),
    Kind(
        RESPONSE_KIND,
        "consent",
        None,
        "",
        _create_properties(accepted_grant="string", blocked_owner="string", **_SOURCE_PROPERTIES),
        "accepts a grant to its owner, or blocks all grants of another owner",
    ),
    Kind(
        READING_KIND,
        "reading",
        None,
        "text",
        _create_properties(text="string", start="integer", length="integer", entries="string", **_SOURCE_PROPERTIES),
        "what a language model has made of a message, for consolidation and contexts; not a person's words",
    ),
    Kind(
        CLAIM_KIND,
        "claim",
        None,
        "",
        _create_properties(
            category="string",
            label="string",
            subject="string",
            property="string",
            value="any",
            negated="boolean",
            sentence="string",
            direction="string",
            details="string",
            subject_key="string",
            subject_node="string",
            object_label="string",
            object_key="string",
            object_node="string",
            dated="datetime",
            first_recorded_at="datetime",
            doubt="string",
            pending_key="string",
            **_SOURCE_PROPERTIES,
        ),
        "what a language model has read in a sentence about a node of a type with `@extract`",
    ),
    Kind(
        RUN_KIND,
        "run",
        None,
        "",
        _create_properties(method="string", embedder="string", steps_version="integer", **_SOURCE_PROPERTIES),
        "how consolidation made the memories and facts that were recorded after it, up to the next run",
    ),
)

RELATIONS = (
    RelationKind(
        "DERIVED_FROM",
        "was derived from",
        lasting=True,
        properties=_create_properties(start="integer", end="integer", asserted_at="datetime", essential="boolean"),
    ),
    RelationKind("MENTIONS", "mentions an entity"),
    RelationKind("ABOUT", "is about"),
    RelationKind("SUBJECT", "states something about"),
    RelationKind("OBJECT", "states a relation to"),
    RelationKind("FOLLOWS", "comes after, in the same stream"),
    RelationKind("SIMILAR_TO", "is semantically similar to"),
    RelationKind("SUPPORTS", "is evidence for"),
    RelationKind("CONTRADICTS", "is evidence against"),
    RelationKind("SUPERSEDES", "replaces", acyclic=True, lasting=True),
    RelationKind("EXTENDS", "adds to"),
    RelationKind("PART_OF", "is part of", acyclic=True),
    RelationKind("DEPENDS_ON", "depends on", acyclic=True),
    RelationKind("USES", "used for its result"),
    RelationKind("SAME_AS", "is the same thing in another domain"),
    RelationKind(
        ANSWERED_FROM,
        "was given this item; the weight is 1 if the answer relied on it, else 0",
        lasting=True,
        properties=_create_properties(
            label="string",
            cited="boolean",
            given_version="integer",
            implied="boolean",
            read_only="boolean",
            left_unused="boolean",
        ),
    ),
    RelationKind(CITED_WITH, "was cited by the same answers as", properties=_create_properties(count="integer")),
    RelationKind(
        POSSIBLY_OUTDATED_BY,
        "may no longer be true because of a sentence of this later event",
        properties=_create_properties(start="integer", end="integer"),
    ),
    RelationKind(
        RETRIEVED_WITH, "was returned by the same searches as", properties=_create_properties(count="integer")
    ),
    RelationKind(
        LINKS_TO, "links to this document or section", properties=_create_properties(start="integer", end="integer")
    ),
    RelationKind(
        CALL_WROTE,
        "created, changed or deleted this typed node",
        lasting=True,
        properties=_create_properties(written_version="integer"),
    ),
)
LASTING = frozenset(relation.name for relation in RELATIONS if relation.lasting)
"""Relation kinds whose other end stays visible after it was retired or became invalid."""
UNRELATED_TO_MEANING = frozenset(
    {"DERIVED_FROM", "FOLLOWS", "SUBJECT", "OBJECT", ANSWERED_FROM, CITED_WITH, RETRIEVED_WITH, CALL_WROTE}
)
"""Relation kinds that record origin, order or use. The second hop of a search follows all others."""

_STATEMENTS = frozenset({"Memory", "Fact", "Insight", "Goal", "Task", "Proposal"})
_EVIDENCE = frozenset({"Event", "Memory", "Fact"})
USUAL_ENDS: Mapping[str, tuple[tuple[Set[str], Set[str]], ...]] = {
    "MENTIONS": ((_STATEMENTS | {"Event"}, {"Entity"}),),
    "ABOUT": ((_STATEMENTS | {"Event", "Stream"}, {"Entity"}),),
    **dict.fromkeys(("SUBJECT", "OBJECT"), (({"Fact"}, {"Entity"}),)),
    "DERIVED_FROM": (
        (_STATEMENTS | {"Entity"}, _EVIDENCE),
        ({"Insight", "Goal", "Task", "Proposal"}, _STATEMENTS),
        ({CALL_KIND}, {"Event"}),
        ({"Insight"}, {CALL_KIND}),
    ),
    **dict.fromkeys(("SUPPORTS", "CONTRADICTS"), ((_EVIDENCE, _STATEMENTS), ({"Insight"}, {"Insight"}))),
    "PART_OF": (({"Goal", "Task"}, {"Goal"}), ({"Task"}, {"Task"})),
    ANSWERED_FROM: (({ANSWER_KIND}, _STATEMENTS | {"Event", "Entity", CALL_KIND}),),
    POSSIBLY_OUTDATED_BY: (({"Fact"}, {"Event"}), ({"Goal", "Task"}, {"Memory"})),
}
"""Between which built-in kinds these relations usually lead: sets of sources, each with its targets. Others can be
linked too."""

STATUSES = ("open", "active", "blocked", "done", "abandoned")
"""Values of the property `status` of goals and tasks."""
FINISHED_STATUSES = ("done", "abandoned")
"""The statuses of goals and tasks that no longer block others."""
WORK_KINDS = ("Goal", "Task")
"""The kinds with a status. A goal that is PART_OF another one is a milestone of it."""

FEEDBACK = ("helpful", "wrong")
"""Values of the property `feedback` of answers."""

REJECTION_REASONS: Mapping[str, str] = {
    "quotation": "its quotation is in none of the events",
    "invalid": "it lacks a subject or an object, or has an impossible predicate or time",
    "unstated": "it quotes a question, a condition, a joke, pasted text or an assistant",
    "invented": "it has names or numbers that are in none of its owner's texts",
    "past": "it was true only at an unknown time in the past",
    "entity": "its subject was forgotten, or has the name of several people",
    "limit": "its event tells more facts than `limits.facts_per_event`",
    "refused": "it could not be written",
    "unread": "a text, or a part of it, could not be read for facts",
}
"""Why consolidation leaves out a fact. A run counts each reason in the state value `run_rejected_<reason>`."""

ADDED_STATE = MappingProxyType(
    {
        "cite_count": "integer",
        "helpful_count": "integer",
        "wrong_count": "integer",
        "activation": "float",
        "activated_at": "datetime",
        "learned_version": "integer",
        "tracked_position": "integer",
        "off_record_since": "integer",
        "reread_through": "integer",
        "annotated_through": "integer",
        "unread_after": "integer",
        "unread_through": "integer",
        "statements_since": "integer",
        "revised_position": "integer",
        "ignored_sentences": "integer",
        FICTION_STATE: "integer",
        LINKED_STATE: "integer",
        CLAIMS_STATE: "integer",
        FILLED_STATE: "integer",
        **dict.fromkeys(MENTION_STATE, "integer"),
    }
)
"""State values that release 0.1.0 lacked, so that properties of a tenant may have their names."""

STATE = MappingProxyType(
    {
        **ADDED_STATE,
        "access_count": "integer",
        "accessed_at": "datetime",
        "rank": "float",
        "community": "integer",
        "noise": "integer",
        "consolidated": "integer",
        "facts_read": "integer",
        "run_events": "integer",
        "run_memories": "integer",
        "run_facts": "integer",
        "run_model_calls": "integer",
        "run_input_tokens": "integer",
        "run_output_tokens": "integer",
        **{f"run_rejected_{reason}": "integer" for reason in REJECTION_REASONS},
    }
)
"""State values that every item has. They are derived in batches, not versioned, and an error under AS OF.

`access_count` is how often a search has returned the item, `accessed_at` the last time, in microseconds since 1970.
`noise` is the reason why no memory is derived from an event, 0 if one can be. `consolidated` is the position up to
which the events of a stream have been consolidated, `facts_read` that up to which a language model has found their
facts. The highest `tracked_position` among the streams of an owner and domain is the position up to which their tasks,
amounts, goals and threads are up to date, and the lowest `statements_since` is that from which their statements are
stored. The highest `reread_through` is the last version of a memory from before the reader that was read again.
The events after `unread_after`, up to `unread_through`, were consolidated without a language model.
Those that begin with `run_` count the results of a run of consolidation.
`linked_position` is the position up to which the relations of a document are up to date.
`revised_position` and `ignored_sentences` are the progress of engine/memory/lifecycle/keeping.
"""


COUNTERS = frozenset(name for name in STATE if name.startswith("run_") or name.endswith("_count"))
"""State values that are 0 before something was counted."""


_ADDED_PREFIXES = {kind.name: f"{kind.prefix}_" for kind in KINDS if kind.name in ADDED_KINDS}


def is_lookalike(kind: str, id_: str) -> bool:
    """Return whether an item is of a tenant's own kind that has the name of one of `ADDED_KINDS`."""
    return kind in _ADDED_PREFIXES and not id_.startswith(_ADDED_PREFIXES[kind])


@dataclass(frozen=True, slots=True)
class Catalog:
    """The names of one tenant. `version` increases with each declaration, so that outdated plans are detected."""

    kinds: Mapping[str, Kind] = field(default_factory=lambda: MappingProxyType({k.name: k for k in KINDS}))
    relations: Mapping[str, RelationKind] = field(
        default_factory=lambda: MappingProxyType({r.name: r for r in RELATIONS})
    )
    labels: frozenset[str] = frozenset()
    open: bool = False
    version: int = 0
    predicates: Mapping[str, Predicate] = field(default_factory=lambda: PREDICATES)
    was_open: bool = False
    """Whether it has been open before, so that items of any kind may have undeclared names."""
    plain_names: PlainNames | None = None
    """What one principal sees of plain nodes. None if it can have none, or if the catalog is nobody's in particular."""
    indexes: tuple[IndexDefinition, ...] = ()
    """The declared indexes, including the constraints."""
    settings: TenantSettings = field(default_factory=TenantSettings)
    typedefs: str = ""
    """The type definitions in GraphQL, as they were applied; empty if there are none."""
    types: TypeConstraints = NO_TYPES
    partitions: PartitionMap | None = None
    partition: Partition = HOME
    """Which journal of a partitioned tenant this is."""

    @property
    def constraints(self) -> tuple[IndexDefinition, ...]:
        """The unique keys: those that were declared, and those of the types."""
        return (*(each for each in self.indexes if each.is_constraint), *self.types.unique_keys)

    @property
    def kind_names(self) -> list[str]:
        """The kinds that a filter may name."""
        return list(dict.fromkeys([*self.kinds, CALL_KIND, PLAIN_KIND]))

    @property
    def relation_names(self) -> list[str]:
        """The relation kinds that a filter may name."""
        return [*self.relations, *sorted(self.plain_names.relation_types if self.plain_names else ())]

    def kinds_with_labels(self, labels: Sequence[str]) -> frozenset[str] | None:
        """Return the kinds of the items that may have all these labels; None for any kind."""
        for label in (label for label in labels if label not in self.labels):
            if kind := self.kinds.get(label):
                # Plain nodes may have had the label before it was declared.
                return frozenset({label, PLAIN_KIND} if kind.is_declared else {label})
            if not (self.open or self.was_open):
                return frozenset({PLAIN_KIND})
        return None

    def relation(self, name: str, *, is_plain: bool = False) -> RelationKind | None:
        """Return the relation kind with that name, or None. In an open catalog every valid name is a relation kind. The
        relations of plain nodes may have any name; of the built-in rules, provenance and typed properties apply."""
        relation = self.relations.get(name)
        if name == LINKS_TO and (is_plain or self.open) and not self.is_declared(name):
            return RelationKind(name)  # Before it was built in, its properties could have any type.
        if is_plain and not (relation and (relation.is_declared or relation.lasting or relation.properties)):
            return RelationKind(name)
        return relation or (RelationKind(name) if self.open and NAME.match(name) else None)

    def is_redeclared(self, owner: str, name: str) -> bool:
        """Return whether the tenant has declared one of `ADDED_PROPERTIES` with another type. `owner` is a kind or a
        relation kind."""
        built_in_type = ADDED_PROPERTIES.get((owner, name))
        if built_in_type is None:
            return False
        return (self.kinds.get(owner) or self.relations[owner]).properties[name].type != built_in_type

    def is_declared(self, name: str) -> bool:
        """Return whether the tenant has declared the kind or relation kind with that name."""
        return any(name in kinds and kinds[name].is_declared for kinds in (self.kinds, self.relations))

    def list_own_kinds(self) -> frozenset[str]:
        """Return the kinds of the nodes that may have a type."""
        return frozenset([PLAIN_KIND, *filter(self.is_own_kind, {*self.kinds, *self.types.by_label})])

    def is_own_kind(self, name: str) -> bool:
        """Return whether the items of a kind are the tenant's own data: it is plain, or isn't built in."""
        return name not in self.kinds or self.kinds[name].is_declared

    def gets_vectors(self, kind: str, labels: Sequence[str]) -> bool:
        """Return False for a call, and for an item of a type that does without vectors."""
        if kind == CALL_KIND and not self.is_own_kind(kind):
            return False
        return self.types.labels_without_vectors.isdisjoint((kind, *labels)) or not self.is_own_kind(kind)

    def is_built_in(self, kind: str, id_: str) -> bool:
        """Return whether an item is of one of `ADDED_KINDS`, and not of the tenant's own kind with that name."""
        return kind in _ADDED_PREFIXES and not is_lookalike(kind, id_) and not self.is_declared(kind)

    def with_kind(self, kind: Kind) -> "Catalog":
        kinds = MappingProxyType({**self.kinds, kind.name: kind})
        return replace(self, kinds=kinds, version=self.version + 1)

    def with_relation(self, relation: RelationKind) -> "Catalog":
        relations = MappingProxyType({**self.relations, relation.name: relation})
        return replace(self, relations=relations, version=self.version + 1)

    def with_property(self, owner: str, definition: Property) -> "Catalog":
        """Return a catalog in which the kind or relation kind `owner` has this property too."""
        if owner in self.kinds:
            kind = self.kinds[owner]
            return self.with_kind(replace(kind, properties={**kind.properties, definition.name: definition}))
        relation = self.relations[owner]
        return self.with_relation(replace(relation, properties={**relation.properties, definition.name: definition}))

    def with_label(self, label: str) -> "Catalog":
        return replace(self, labels=self.labels | {label}, version=self.version + 1)

    def with_predicate(self, predicate: Predicate) -> "Catalog":
        predicates = MappingProxyType({**self.predicates, predicate.name: predicate})
        return replace(self, predicates=predicates, version=self.version + 1)

    def with_indexes(self, *indexes: IndexDefinition) -> "Catalog":
        return replace(self, indexes=indexes, version=self.version + 1)

    def with_settings(self, settings: TenantSettings) -> "Catalog":
        return replace(self, settings=settings, version=self.version + 1)

    def with_calls_by_default(self, reads_calls: bool) -> "Catalog":
        """Return the catalog of a journal whose first record has this mark. The version stays: nothing is declared."""
        return replace(self, settings=replace(self.settings, reads_calls_by_default=reads_calls))

    def with_types(self, typedefs: str, types: TypeConstraints) -> "Catalog":
        """Return a catalog with these types. One with the label of calls takes the place of the built-in kind for
        good, since its nodes outlast it. Earlier releases allowed that label."""
        kinds = self.kinds
        if CALL_KIND in types.by_label and not self.is_own_kind(CALL_KIND):
            kinds = MappingProxyType({name: kind for name, kind in kinds.items() if name != CALL_KIND})
        return replace(self, kinds=kinds, typedefs=typedefs, types=types, version=self.version + 1)

    def with_partition(self, partitions: PartitionMap, partition: Partition) -> "Catalog":
        return replace(self, partitions=partitions, partition=partition, version=self.version + 1)

    def with_open(self, is_open: bool) -> "Catalog":
        return replace(self, open=is_open, was_open=self.was_open or self.open, version=self.version + 1)

    def text_of(self, kind: str, properties: Mapping[str, object]) -> str:
        """Return the text by which search finds an item of that kind; empty if it has none."""
        if kind == PLAIN_KIND:
            return join_texts(properties)
        # In an open catalog, a program may have had its own items of this kind, with a text.
        if kind == CALL_KIND and "text" not in properties and not self.is_declared(kind):
            parts = (properties.get(name) for name in ("tool", "arguments", "result"))
            return "\n".join(part for part in parts if isinstance(part, str))
        definition = self.kinds.get(kind)
        text = properties.get(definition.text_property if definition else "text")
        return text if isinstance(text, str) else ""
