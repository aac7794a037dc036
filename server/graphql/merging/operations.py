"""The table of what each root field does in a partitioned tenant, for a caller who sees several partitions and names no
journal. A field runs in one journal, goes to all and is merged, or is refused: it never gives a partial answer.
"""

from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from graphql import FieldNode, Visitor, visit

from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME
from server.graphql.merging import batches, erasure, feeds, merges, own_fields, pages, report, statements, typed_fields
from server.graphql.merging.home_checks import check_undo
from server.graphql.merging.places import find_common_place, find_filtered_place, find_place, list_references
from server.graphql.merging.root_field import RootField, require_partition

HERE = object()
"""What a rule returns for a field that the journal of the request resolves as usual."""


@dataclass(frozen=True, slots=True)
class Rule:
    """`run` returns the `Answer` of one journal, a value for the field, or `HERE`. `description` is for the manual.
    With `is_for_all`, the rule also holds for the users of one group, whose items are in a partition and at home.
    A subscription gets its first messages from `start_stream`, if there is one. `check_home` comes before the field
    in a request that names the home."""

    run: Callable[[RootField], Awaitable[Any]]
    description: str
    is_for_all: bool = False
    start_stream: Callable[..., AsyncGenerator[Any]] | None = None
    check_home: Callable[[RootField], Awaitable[None]] | None = None

    def refuse(self, name: str, alternative: str = "") -> RefusedError:
        return require_partition(f"this tenant has partitions, and `{name}` covers one of them", alternative)


async def refuse(field: RootField) -> Any:
    raise REFUSED.refuse(field.info.field_name)


async def _run_here(field: RootField) -> Any:
    return HERE


async def _run_for_caller(field: RootField) -> Any:
    return await field.run_alone(field.own_partition)


async def _run_where_named(field: RootField) -> Any:
    return await field.run_alone(await find_place(field, list_references(field.read("input") or field.arguments)))


async def _run_with_documents(field: RootField) -> Any:
    return await field.run_alone(await find_place(field, field.read("input.documents")))


async def _run_with_items(field: RootField) -> Any:
    change = field.read("input.id")  # It begins with the ID of its event.
    return await field.run_alone(
        await find_common_place(field, [change.split(".")[0]] if change else field.read("events"))
    )


async def _run_undo(field: RootField) -> Any:
    place = await find_place(field, list_references(field.read("input") or field.arguments))
    return await field.run_checked(place, check_undo)


async def _run_for_owner(field: RootField) -> Any:
    if not (owner := field.read("owner")):
        raise REFUSED.refuse(field.info.field_name, "give an `owner`")
    return await field.run_alone(field.partitions.partition_of(owner))


async def _run_where_filtered(field: RootField) -> Any:
    place = await find_filtered_place(field, field.read("input.where") or field.read("where"))
    if place is None:
        raise REFUSED.refuse(field.info.field_name, "filter by one `owner`, or by the domain ORGANIZATION")
    # A context also has the caller's own profile, and their partition has copies of the organization's items.
    return await field.run_alone(field.own_partition if place == HOME else place)


async def _refuse_export(field: RootField) -> Any:
    raise REFUSED.refuse("export", "run `memql export`, which joins all journals")


async def _run_query(field: RootField) -> Any:
    return await statements.run_query(field) if field.spans_partitions or field.context.route.is_each else HERE


async def _read_typedefs(field: RootField) -> Any:
    class Search(Visitor):
        def enter_field(self, node: FieldNode, *_: object) -> None:
            if node.name.value == "inferred":
                raise REFUSED.refuse("typedefs.inferred")

    for node in (*field.info.field_nodes, *field.info.fragments.values()):
        visit(node, Search())
    return HERE


AT_HOME = Rule(_run_here, "Runs at home, or needs no journal.")
REFUSED = Rule(refuse, "Is refused.")
_NAMED = (
    "Runs in one journal: that of the ID, that of the `owner`, the home for the domain ORGANIZATION, or else the "
    "caller's partition."
)
_OWN_QUERY = Rule(
    own_fields.run_field,
    "A field with `@cypher` runs in the caller's partition, and is refused if it may match private items of another.",
)
_OWN_MUTATION = replace(_OWN_QUERY, is_for_all=True, check_home=own_fields.check_home)

TABLE: Mapping[Rule, str] = {
    AT_HOME: """
        accounts cluster keys me receiptKey retentionTemplates teams tenants tools typeSummary
        memqlCheck memqlComplete memqlDescribe memqlExplain memqlFormat memqlWord
        changeTeam configureTenant declareLabel declarePredicate declareProperty declareRelationKind setCatalog
        createAccount deleteAccount inviteAccount resetAccount updateAccount createKey revokeKey rotateKey
        createTenant deleteTenant moveTenant recoverTenant restoreTenant changeClusterNode clusterChanged""",
    Rule(_read_typedefs, "Runs at home. With `inferred`, it is refused."): "typedefs",
    Rule(_run_for_caller, "Runs in the caller's partition."): """
        agenda lessons pinnedItems profile recap timeZone userNodeIds setTimeZone""",
    Rule(_run_where_named, _NAMED): """
        node item entity event fact goal insight memory proposal stream task
        remember rememberEntity rememberFact rememberGoal rememberInsight rememberItem rememberTask
        createStream recordEvents recordAnswer rateAnswer putDocument removeDocument link propose
        acceptProposal rejectProposal correctItem supersedeItem forgetItem pinItem correctRelation forgetRelation
        createGrant acceptGrant revokeGrant blockSharer unblockSharer""",
    Rule(
        _run_undo, "Runs in the journal of its `run`. A position needs a name.", True, check_home=check_undo
    ): "undo undoPreview",
    Rule(batches.preview_write, "Runs where the write would. Outdated answers come from all.", True): "writePreview",
    Rule(_run_with_documents, "Runs in the journal of its documents, and refuses those of others."): "putDocuments",
    Rule(_run_with_items, "Runs in the journal of its events."): "turnChanges undoChange",
    Rule(
        batches.write_batch,
        "Each write runs in its journal, those of the home first. An atomic batch must keep to one.", True,
    ): "writeBatch",
    Rule(
        pages.read_page,
        "Merges the pages, counts and aggregates of all journals. It reads only one if it is filtered by an owner, a "
        "private stream or the domain ORGANIZATION.",
    ): "items answers blockedSharers entities events facts goals grants insights memories proposals streams tasks",
    Rule(pages.read_documents, "Merges all journals, unless it has an `id`, `owner` or the organization."): "documents",
    Rule(merges.read_nodes, "Looks in all journals."): "nodes",
    Rule(merges.list_users, "Merges the users of all partitions."): "users",
    Rule(merges.read_analytics, "Adds up all journals, and merges their rankings."): "analytics",
    Rule(merges.read_consolidation, "Adds up all journals."): "consolidation",
    Rule(merges.read_document_progress, "Adds up all journals."): "documentProgress",
    Rule(report.read_operations, "Adds up all journals, and lists their load in `partitions`."): "operations",
    Rule(merges.read_catalog, "Has the plain names of all journals."): "catalog",
    Rule(merges.read_position, "Is that of the home. With `waitForMemories`, it waits for all journals."): "position",
    Rule(merges.preview_labels, "Adds up all journals, and merges their examples."): "labelPreview",
    Rule(merges.preview_retention, "Adds up what the rule selects in each journal.", True): "retentionPreview",
    Rule(merges.apply_retention_rules, "Applies the rules in each journal.", True): "applyRetentionRules",
    Rule(erasure.preview_erasure, "Merges the journals that the selection concerns.", True): "erasurePreview",
    Rule(erasure.erase, "Erases in the journals that the selection concerns, with one receipt.", True): "erase",
    Rule(merges.run_everywhere, "Runs in all journals."): "rebuildStores",
    Rule(merges.consolidate, "Goes through the events of one journal after another."): "consolidate",
    Rule(merges.update_insights, "Goes through the groups of one journal after another."): "updateInsights",
    Rule(
        statements.declare, "Checks the data of all journals, and is written at home.",
        check_home=statements.check_declaration,
    ): "applyTypedefs",
    Rule(_run_query, "Is refused if it reads items. With `each`, it returns the rows of every journal.", True): "memql",
    Rule(
        statements.run_statement,
        "Is refused if it reads items. Else it runs where its items belong; a constraint is checked everywhere.", True,
        check_home=statements.check_home_statement,
    ): "memqlWrite",
    _OWN_QUERY: "toolOutput",
    _OWN_MUTATION: "callTool",
    Rule(
        _run_where_filtered,
        "Is refused, unless it is filtered by an owner, a private stream or the domain ORGANIZATION.",
    ): "search promptContext expectedHits ask itemDiff",
    Rule(_run_for_owner, "Is refused without an `owner`."): "graph coMentionSentences",
    Rule(pages.read_page, "Merges the records of all journals by their times."): "audit",
    Rule(_run_here, "Covers all journals, even if one is named."): "webhooks createWebhook deleteWebhook",
    Rule(_run_here, "Merges the messages of all journals.", start_stream=feeds.follow_all): """
        answerOutdated auditRecorded factChanged goalChanged insightChanged itemChanged memoryChanged proposalChanged
        relationChanged reminders taskChanged""",
    Rule(_run_here, "Needs a filter, as `search` does.", start_stream=feeds.follow_filter): "searchStream",
    Rule(_refuse_export, "Is refused. The command `memql export` joins all journals."): "export",
    REFUSED: "embeddingMap memqlDiff shortestPaths memqlLive",
}  # fmt: skip
"""The rules, each with its fields of Query, Mutation and Subscription at `/graphql`."""
RULES = {name: rule for rule, names in TABLE.items() for name in names.split()}


_BY_KEYS = Rule(
    typed_fields.run_field,
    "A query for one node, or a mutation, runs in the journal of the nodes that its keys name, which are looked for "
    "in all.",
)
_CHANGES = Rule(
    _run_here, "A subscription merges all journals that can change its nodes.", False, typed_fields.follow_changes
)
TYPED_RULES: Mapping[tuple[str, bool], Rule] = {
    ("page", True): Rule(typed_fields.run_field, "A list of a type with the domain ORGANIZATION runs at home."),
    ("page", False): Rule(refuse, "A list of another type is refused."),
    ("node", True): _BY_KEYS,
    ("node", False): _BY_KEYS,
    ("write", True): replace(_BY_KEYS, is_for_all=True, check_home=typed_fields.check_deletion),
    ("write", False): _BY_KEYS,
    ("upsert", True): replace(_BY_KEYS, is_for_all=True),
    ("upsert", False): _BY_KEYS,
    ("changes", True): _CHANGES,
    ("changes", False): _CHANGES,
    ("own", True): _OWN_MUTATION,
    ("own", False): _OWN_QUERY,
}
"""The rules at `/graphql/app`, by the kind of the root field and whether its type has the domain ORGANIZATION. For
one of the file's own, the second part says whether it is a mutation."""
