"""The built-in kinds of items and relations, with their properties and state values. Declared kinds use the same
classes."""

from collections.abc import Mapping, Set
from dataclasses import dataclass, field
from types import MappingProxyType

from memql.types.values import SCALARS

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
"""The types of the built-in properties that a journal may declare with another type, by kind and name. The
declaration then holds."""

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
"""The built-in kinds and relation kinds under whose names a journal may declare its own. The tenant then does
without the built-in ones."""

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
            needs_acceptance="boolean",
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
        "guesses_checked": "integer",
        "possible_plea": "integer",
        "revised_position": "integer",
        "ignored_sentences": "integer",
        FICTION_STATE: "integer",
        LINKED_STATE: "integer",
        CLAIMS_STATE: "integer",
        FILLED_STATE: "integer",
        **dict.fromkeys(MENTION_STATE, "integer"),
    }
)
"""State values whose names a journal may also declare as properties."""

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
stored. One of them has `guesses_checked` once these items have passed the classifier of assertions.
An event has `possible_plea` if it may be a forget request, and has waited behind a long backlog.
The highest `reread_through` is the last version of a memory from before the reader that was read again.
The events after `unread_after`, up to `unread_through`, were consolidated without a language model.
Those that begin with `run_` count the results of a run of consolidation.
`linked_position` is the position up to which the relations of a document are up to date.
`revised_position` and `ignored_sentences` are the progress of engine/memory/lifecycle/keeping.
"""


COUNTERS = frozenset(name for name in STATE if name.startswith("run_") or name.endswith("_count"))
"""State values that are 0 before something was counted."""


ADDED_PREFIXES = {kind.name: f"{kind.prefix}_" for kind in KINDS if kind.name in ADDED_KINDS}


def is_lookalike(kind: str, id_: str) -> bool:
    """Return whether an item is of a tenant's own kind that has the name of one of `ADDED_KINDS`."""
    return kind in ADDED_PREFIXES and not id_.startswith(ADDED_PREFIXES[kind])
