"""The registry of mutations: the public name, command, payload, scope and cost of each.

The schema, the permissions, the costs, the inputs of `writeBatch` and the names of commands in the audit log are built
from it. To add a mutation, add its command, its decider and its entry here.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from engine.model.catalog_commands import (
    ChangeTeam,
    ConfigureTenant,
    DeclareLabel,
    DeclarePredicate,
    DeclareProperty,
    DeclareRelationKind,
    DeclareTypes,
    SetCatalog,
)
from engine.model.commands import (
    AcceptGrant,
    AcceptProposal,
    AddItem,
    AddTask,
    BlockSharer,
    Command,
    CreateGrant,
    Curate,
    DeriveInsight,
    EraseItem,
    NameEntity,
    OpenStream,
    Propose,
    RateAnswer,
    RecordAnswer,
    RecordEvents,
    RejectProposal,
    Relate,
    Remember,
    RememberFact,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    RevokeGrant,
    SetGoal,
    SupersedeItem,
    UnblockSharer,
    Undo,
)
from engine.model.document_commands import PutDocument, RemoveDocument
from server.auth.identity import Scope
from server.graphql.policy.cost import Cost
from server.graphql.types.answers import AgentAnswer
from server.graphql.types.grants import AccessGrant, GrantResponse
from server.graphql.types.items import Entity, Fact, Goal, Insight, Memory, Proposal, Task
from server.graphql.types.nodes import Event, Item, Relation, Stream


class PayloadField(NamedTuple):
    """The field of a payload that returns what was written. `type` is an item, a list of items or a relation."""

    name: str
    type: Any
    description: str


@dataclass(frozen=True, slots=True)
class MutationEntry:
    """One mutation. Its input, payload and result union are named after it. `command` is None if it runs no command, or
    several."""

    name: str
    command: type[Command] | None
    description: str
    payload_field: PayloadField | None = None
    input_fields: Mapping[str, str] = field(default_factory=dict)
    """Descriptions of the fields that need another one than `FIELD_DESCRIPTIONS` has."""
    scope: Scope = Scope.WRITE
    cost: Cost = field(default_factory=lambda: Cost(weight=10))

    @property
    def type_prefix(self) -> str:
        """The first part of the names of its types: `CorrectItem` of `CorrectItemInput`."""
        return self.name[0].upper() + self.name[1:]


_ITEM = PayloadField("item", Item | None, "The item after the change.")
_RELATION = PayloadField("relation", Relation | None, "The relation after the change.")
_DECIDED_PROPOSAL = PayloadField("proposal", Proposal | None, "The proposal after the decision.")
_NEW_VALIDITY = {
    "valid_from": "From when it is true. Default: unchanged.",
    "valid_to": "Until when it is true, exclusive. Default: unchanged.",
}


def _new_item(kind: type[Item]) -> PayloadField:
    name = kind.__name__.lower()
    return PayloadField(name, kind | None, f"The {name} that was created.")


COMMANDS_WITH_OWN_INPUT = (Curate, EraseItem, PutDocument, RemoveDocument, DeclareTypes, ChangeTeam)
"""Their inputs aren't derived from their fields, and they can't be part of a batch."""

MUTATIONS: Sequence[MutationEntry] = (
    MutationEntry(
        "createStream", OpenStream, "Creates a stream for the events of one session.", _new_item(Stream),
        {
            "external_key": "Its key in another system, unique among the owner's streams. Default: the name.",
            "name": "Name of the stream for people, such as the title of the conversation. It can be corrected.",
        },
    ),
    MutationEntry(
        "recordEvents", RecordEvents,
        "Appends events to a stream: all of them, or none; with `onError: SKIP`, those without an error.",
        PayloadField("events", list[Event], "The events, in the order of the input."),
        cost=Cost(weight=10, multipliers=["input.events"]),
    ),
    MutationEntry(
        "remember", Remember, "Creates a memory.", _new_item(Memory),
        {"text": "What to remember. It may be empty if there is a `payload`; no search finds the memory then."},
    ),
    MutationEntry(
        "rememberFact", RememberFact,
        "Records what is known about an entity. A known fact only gets the new sources. If the predicate has one "
        "object at a time, the fact ends the validity of the one before it.",
        PayloadField("fact", Fact | None, "The new fact, or the one that was known."),
        {"object": "What the predicate leads to, such as `Porto`. Default: the name of `objectEntity`.",
         "text": "The fact as a sentence. Default: made from the other fields."},
    ),
    MutationEntry(
        "rememberInsight", DeriveInsight, "Creates an insight: a theme or conclusion drawn from memories.",
        _new_item(Insight), {"text": "The theme or conclusion."},
    ),
    MutationEntry("rememberGoal", SetGoal, "Creates a goal.", _new_item(Goal)),
    MutationEntry("rememberTask", AddTask, "Creates a task: a step towards a goal.", _new_item(Task)),
    MutationEntry(
        "rememberEntity", NameEntity, "Creates an entity: a person, place, organization or thing.", _new_item(Entity),
    ),
    MutationEntry(
        "rememberItem", AddItem, "Creates an item of a declared kind.", _new_item(Item),
        {"kind": "Name of the kind, which must be declared."},
    ),
    MutationEntry(
        "recordAnswer", RecordAnswer,
        "Records what an agent has answered, and the versions of the items that it was given. It is no event, so it "
        "becomes no memory.",
        PayloadField("answer", AgentAnswer | None, "The answer that was recorded."),
        {
            "answered_at": "When it was answered. Default: now.",
            "author": "The agent that has answered.",
            "content": "What was answered. Citations such as `[2]` and `[P1]` refer to the labels of `givenItems`.",
            "domain": "Who it is for. It can be `ORGANIZATION` only if that may see all given items.",
            "given_items": "The items of its context, as `promptContext` returns them; at most "
            "`limits.relations_per_command`.",
            "input_tokens": "Tokens that were sent to the model.",
            "model": "The language model that wrote it.",
            "output_tokens": "Tokens that the model returned.",
            "owner": "Principal that owns it. Default: the owner of its private stream, if they may see all given "
            "items; else you.",
            "question": "What was asked.",
            "stream": "Its conversation. A key that is not in use creates one.",
        },
    ),
    MutationEntry(
        "rateAnswer", RateAnswer,
        "Gives feedback on an answer, in place of any earlier one. It counts for the items that the answer cites.",
        PayloadField("answer", AgentAnswer | None, "The answer with the feedback."),
        {"feedback": "The feedback. Null withdraws it.", "id": "ID of the answer."},
    ),
    MutationEntry(
        "ask", None,
        "Answers a question from what you may see, with the server's language model, and records the answer. If the "
        "tenant has types, the model may read their nodes with one query. Without a model, "
        "it fails with the code `NO_LANGUAGE_MODEL`.",
        cost=Cost(weight=1_000),
    ),
    MutationEntry(
        "putDocument", PutDocument,
        "Creates a document, or its next version. Unchanged sections keep their IDs; the others end, with their facts.",
        cost=Cost(weight=100),
    ),
    MutationEntry(
        "putDocuments", None,
        "Puts several documents in one commit. Each is a journal record of its own, and succeeds or fails by itself.",
        cost=Cost(weight=100, multipliers=["input.documents"]),
    ),
    MutationEntry("removeDocument", RemoveDocument, "Forgets a document with its sections and their facts."),
    MutationEntry(
        "createGrant", CreateGrant,
        "Lets a user, an agent or the organization read some of your private memories and facts. Those that match "
        "`stream`, `labels` and `kinds` are shared, also later ones; or else those of `itemIds` and `query`.",
        PayloadField("grant", AccessGrant | None, "The grant that was created."),
        {
            "include_sources": "Whether they also see the whole events from which the items come, and their streams.",
            "item_ids": "The memories and facts to share, at most `limits.list_members`.",
            "kinds": "Only items of these kinds: `Memory`, `Fact`. Alone, it shares all of them.",
            "labels": "Only items that have one of these labels.",
            "name": "What it is for. The recipient sees it.",
            "organization": "Whether everybody in the tenant may read, instead of a `recipient`.",
            "owner": "Whose items are shared. Default: yours.",
            "parameters": "Values of the parameters of `query`, as a JSON object.",
            "query": "A MemQL query that returns the items to share. It runs once, now, and is not stored. Items that "
            "the grant can't share are left out.",
            "recipient": "The user or agent that may read. Whoever acts for it may too.",
            "stream": "Only items that come from this stream.",
            "valid_to": "When it ends. Default: when it is revoked.",
        },
    ),
    MutationEntry(
        "revokeGrant", RevokeGrant,
        "Ends a grant at once: its items, and the answers that may repeat them, are hidden from its recipients, also "
        "in the past. Its `recipient` can revoke it too.",
        PayloadField("grant", AccessGrant | None, "The grant that has ended."),
        {"id": "ID of the grant.", "block": "Whether its recipient also blocks its owner, as by `blockSharer`."},
    ),
    MutationEntry(
        "acceptGrant", AcceptGrant,
        "Accepts a grant to you. One from an end user shares nothing before; see `limits.grant_acceptance`.",
        PayloadField("grant", AccessGrant | None, "The grant that was accepted."),
        {"id": "ID of the grant."},
    ),
    MutationEntry(
        "blockSharer", BlockSharer,
        "Hides all grants of an owner from you, with their items: also later ones, and those to the organization. The "
        "owner isn't told.",
        PayloadField("block", GrantResponse | None, "The block."),
        {"sharer": "The user or agent whose grants are hidden.", "recipient": "From whom. Default: you."},
    ),
    MutationEntry(
        "unblockSharer", UnblockSharer,
        "Ends a block. The grants of this owner that have not ended apply again.",
        PayloadField("block", GrantResponse | None, "The block that has ended."),
        {"sharer": "The user or agent that is blocked.", "recipient": "Who has blocked it. Default: you."},
    ),
    MutationEntry(
        "correctItem", ReviseItem,
        "Changes an item by adding a version to it. Its ID and its history stay. What was derived from a changed "
        "sentence alone is forgotten.",
        _ITEM,
        {"labels": "The new labels, which replace the current ones.", **_NEW_VALIDITY},
    ),
    MutationEntry(
        "pinItem", None,
        "Puts a memory, fact or insight of yours into each of your prompts, up to `limits.pinned_lines`, or takes it "
        "out. Unpinning a memory also unpins the facts and statements that come from it.",
        cost=Cost(weight=50),
    ),
    MutationEntry(
        "undoChange", None,
        "Takes back one of the `turnChanges`. The message stays in the transcript, and doesn't cause the change again.",
        cost=Cost(weight=50),
    ),
    MutationEntry(
        "supersedeItem", SupersedeItem,
        "Ends the validity of an item when that of its replacement begins. The replacement takes over its `MENTIONS` "
        "and `ABOUT` relations if it has none. An entity that replaces another one takes over its names and everything "
        "that refers to it.",
        _ITEM,
    ),
    MutationEntry(
        "forgetItem", RetireItem,
        "Forgets an item, and what was derived from it alone: reads no longer return them, but their history stays. A "
        "stream includes its events and answers, and a fact the sentences that tell it.",
        _ITEM,
    ),
    MutationEntry(
        "propose", Propose, "Proposes a change, which somebody has to accept or reject.", _new_item(Proposal),
        {"command": "The mutation to run, such as `rememberTask` or `supersedeItem`.",
         "text": "What the change is for. If it creates an item: the text of the item."},
        scope=Scope.PROPOSE,
    ),
    MutationEntry(
        "acceptProposal", AcceptProposal,
        "Runs the proposed mutation with your permissions, in the same journal record.", _DECIDED_PROPOSAL,
    ),
    MutationEntry(
        "rejectProposal", RejectProposal, "Rejects a proposal. Nothing else is changed.", _DECIDED_PROPOSAL,
    ),
    MutationEntry(
        # Erasing items of others also requires the scope `erase`, which the engine checks.
        "erase", EraseItem,
        "Permanently removes items, and what was derived from them alone, from the tenant and from every file.",
        cost=Cost(weight=100),
    ),
    MutationEntry(
        "link", Relate, "Creates a relation between two items.", _RELATION,
        {"kind": "Name of the relation kind.", "properties": "Properties of the relation, as a JSON object."},
    ),
    MutationEntry(
        "correctRelation", ReviseRelation,
        "Changes weight, valid time or properties of a relation by adding a version to it.", _RELATION, _NEW_VALIDITY,
    ),
    MutationEntry(
        "forgetRelation", RetireRelation, "Forgets a relation: reads no longer return it, but its history stays.",
    ),
    MutationEntry(
        "undo", Undo,
        "Undoes journal records: the items and relations that they changed become what they were before. Fails with "
        "`Conflict` if they have changed since, or if content was erased. Reads of earlier positions stay the same.",
        input_fields={
            "position": "Position of the record, as its receipt and the audit log have it.",
            "through": "Also undoes what the same principal wrote after it, up to this position: all of an import, for "
            "example. If the record at `position` has changed nothing, the range may begin with a later one. At most "
            "`limits.undone_records`.",
            "run": "Instead of a position, the ID of a `ConsolidationRun`: undoes all memories and facts that it made.",
            "item_ids": "Instead of a position, deleted nodes of your own graph: restores them, and the relations that "
            "were deleted with them. At most `limits.curated_rows`.",
        },
        cost=Cost(weight=20),
    ),
    MutationEntry(
        "writeBatch", None, "Runs many writes in one request: each on its own, or all of them as one journal record.",
        cost=Cost(weight=10, multipliers=["input.writes"]),
    ),
    MutationEntry(
        "memqlWrite", Curate,
        "Runs a MemQL statement that writes. All of its changes take effect, or none, unless it has IN TRANSACTIONS.",
        cost=Cost(weight=100),
    ),
    MutationEntry("callTool", None, "Runs one of the `tools` that writes, for a model.", cost=Cost(weight=100)),
    MutationEntry(
        "declareRelationKind", DeclareRelationKind, "Declares a kind of relation.",
        input_fields={
            "name": "Name of the relation kind, in capital letters.",
            "properties": "The properties that relations of this kind can have.",
        },
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "declareProperty", DeclareProperty, "Declares a property of a kind of item or relation.",
        input_fields={"kind": "Name of the kind or relation kind that gets the property."}, scope=Scope.ADMIN,
    ),
    MutationEntry(
        "declarePredicate", DeclarePredicate, "Declares a predicate of facts, or changes one.",
        input_fields={
            "category": "One of preference, attribute, relationship, plan, event, procedure and decision.",
            "description": "What a fact with this predicate says.",
            "name": "Name of the predicate: letters, digits and _, such as `works_at`.",
        },
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "changeTeam", ChangeTeam, "Adds or removes members of a team, at once. For services and administrators."
    ),
    MutationEntry("declareLabel", DeclareLabel, "Declares a label.", scope=Scope.ADMIN),
    MutationEntry(
        "applyTypedefs", DeclareTypes,
        "Replaces the type definitions of the tenant's own graph, if its data fits them. They then hold for every "
        "write, and `/graphql/app` serves their API.",
        scope=Scope.ADMIN, cost=Cost(weight=1_000),
    ),
    MutationEntry(
        "setCatalog", SetCatalog, "Sets whether the tenant accepts names that were not declared.", scope=Scope.ADMIN
    ),
    MutationEntry(
        "configureTenant", ConfigureTenant, "Changes the settings of this tenant at once. Omitted ones stay.",
        input_fields={
            "activation_half_life_days": "Days in which unused activation falls to half; 0 for the server's setting.",
            "default_ttl_days": "Days after which new events and memories without `validTo` are forgotten; 0: never.",
            "ignored_labels": "Labels of sentences from which no fact, statement, task, goal or amount is derived.",
            "pinned_labels": "Labels of the facts and statements that are in every prompt.",
            "withheld_labels": "Labels of what never reaches a prompt, such as `health` or `@money`.",
            "read_calls": "Whether the calls of tools in new events become items, and calls may reach prompts.",
            "unread_tools": "Exact names of the tools whose calls are left out. It replaces the list.",
        },
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "createKey", None, "Creates an API key for this tenant and returns its secret, once.", scope=Scope.ADMIN
    ),
    MutationEntry(
        "rotateKey", None, "Replaces an API key by a new one. The old one stays valid for a while.", scope=Scope.ADMIN
    ),
    MutationEntry("revokeKey", None, "Revokes an API key: from now on, it is refused.", scope=Scope.ADMIN),
    MutationEntry("createAccount", None, "Creates an account with a password for this tenant.", scope=Scope.ADMIN),
    MutationEntry(
        "inviteAccount", None, "Creates an account, and an invitation with which its owner chooses the password.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "resetAccount", None,
        "Returns a new invitation for an account, in place of an earlier one. The password is valid until it is used.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "updateAccount", None, "Changes, disables or enables an account. Its sessions, tokens and subscriptions end.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "deleteAccount", None, "Deletes an account and ends its sessions. The items of its principal stay.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "createWebhook", None, "Sends the changes of all principals in this tenant to a URL.", scope=Scope.ADMIN
    ),
    MutationEntry("deleteWebhook", None, "Deletes a webhook. It sends no further request.", scope=Scope.ADMIN),
    MutationEntry("createTenant", None, "Creates an empty tenant.", scope=Scope.ADMIN),
    MutationEntry(
        "deleteTenant", None, "Permanently deletes a tenant with its data, API keys and accounts.", scope=Scope.ADMIN
    ),
    MutationEntry(
        "restoreTenant", None, "Puts the data that `memql restore` or `memql import` has prepared into service.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "recoverTenant", None, "Continues with a damaged journal, without its unreadable records.", scope=Scope.ADMIN
    ),
    MutationEntry(
        "changeClusterNode", None, "Drains or resumes a node of the cluster, or removes one that has stopped.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "moveTenant", None,
        "Moves a tenant to a node of the cluster, with the other tenants of its shard, and pins it there. While that "
        "node is stopped or drained, another one has it.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "setTimeZone", None,
        "Chooses your time zone, for `today`, due dates and sums. Your later events get its offset if they come in UTC "
        "or without a time. Nothing is written if it is your zone already.",
    ),
    MutationEntry(
        "consolidate", None,
        "Finds facts in events that were consolidated before, by the present method. Each call reads the next events; "
        "repeat it with `after` until `lastEvent` is null. New events need no call.",
        scope=Scope.ADMIN, cost=Cost(weight=100),
    ),
    MutationEntry(
        "updateInsights", None, "Derives the insights from all memories and facts now, instead of after a while.",
        scope=Scope.ADMIN,
    ),
    MutationEntry(
        "applyRetentionRules", None, "Forgets what the retention rules select now, instead of at their next run.",
        scope=Scope.ADMIN, cost=Cost(weight=100),
    ),
    MutationEntry(
        "rebuildStores", None, "Deletes stores of this tenant and rebuilds them from its journal, in the background.",
        scope=Scope.ADMIN,
    ),
)  # fmt: skip


# Names of commands in the audit log

_NAMES_BY_COMMAND = {entry.command.__name__: entry.name for entry in MUTATIONS if entry.command}
_COMMANDS_BY_NAME = {name: command for command, name in _NAMES_BY_COMMAND.items()}


def public_command_name(command: str) -> str:
    """Return the name of the mutation for a command of the journal: `correctItem` for `ReviseItem`. A command of the
    server itself is no mutation: `foldState` for `FoldState`."""
    return _NAMES_BY_COMMAND.get(command) or command[:1].lower() + command[1:]


FREE_FORM_FIELDS = frozenset({"metadata", "properties", "set"})
"""Fields of inputs that hold maps with names of the caller's own."""


def convert_field_names(value: Any, convert: Callable[[str], str]) -> Any:
    """Convert the names of the fields in the input of a proposed mutation, also in nested inputs."""
    if isinstance(value, Mapping):
        return {
            convert(name): each if name in FREE_FORM_FIELDS else convert_field_names(each, convert)
            for name, each in value.items()
        }
    return [convert_field_names(each, convert) for each in value] if isinstance(value, list) else value


def journal_command_name(name: str) -> str:
    """Return the name in the journal for a public name. This is the inverse of `public_command_name`."""
    return _COMMANDS_BY_NAME.get(name) or name[:1].upper() + name[1:]
