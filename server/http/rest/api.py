"""The routes of the REST API. Each does what the method of the same name does in the Python client."""

from typing import Any

from memql.catalog.access_rules import to_team_owner
from memql.client import operations
from memql.client.answers import to_answer_input
from memql.client.context_lines import OmittedAlways
from memql.client.core.protocol import Document
from memql.client.core.runtime import raise_problems
from memql.client.documents import DocumentChange
from memql.client.failed_calls import describe_failure
from memql.client.messages import read_recent_turns
from memql.client.results import Item
from memql.client.tracked_items import STATEMENT_FILTER, UNFINISHED
from memql.client.variables import to_filter, without_none
from server.http.rest import api_types as types
from server.http.rest.call import Call
from server.http.rest.errors import refuse
from server.http.rest.routes import Routes
from server.routing.routes import EACH, PARTITION_HEADER

routes = Routes("MemQL", "The memory of an agent's users: record what was said, and get what a prompt needs.")

_CONTEXT = Document(
    "Context",
    """query Context($input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime, $turns: [String!]) {
    result: promptContext(input: $input, maxTokens: $maxTokens, profile: $profile, now: $now, recentTurns: $turns) {
        text tokens notices given_items: givenItems { id version label }
        omittedAlways { kind name id omittedCount totalCount }
    }
}""",
)
"""The client's also reads the hits with their sources, which this route doesn't return."""
_LISTS = {"memory": operations.MEMORIES, "fact": operations.FACTS, "statement": operations.STATEMENTS}


@routes.add("POST /api/messages", events="messages", stream="conversation")
async def add_messages(call: Call, request: types.NewMessages) -> types.AddedMessages:
    """Record what was said. Send the whole conversation or its last messages: only what is new is recorded, and becomes
    memories, facts and tasks."""
    conversation = call.user(request.user, "user", request.name, request.time_zone).conversation(request.conversation)
    if request.consolidate_conversation is not None:
        await conversation.set_consolidation(request.consolidate_conversation)
    if request.fiction is not None:
        await conversation.set_fiction(request.fiction)
    added = await conversation.add(
        request.messages, metadata=request.metadata, expires=request.expires, consolidate=request.consolidate
    )
    return types.AddedMessages(
        ids=list(added.ids), known_count=added.known_count, system_count=added.system_count, notices=call.list_notices()
    )


@routes.add("POST /api/context", text="question")
async def get_context(call: Call, request: types.ContextRequest) -> types.Context:
    """Get what a model should know to answer the user. The text has what always holds, such as allergies, and the
    sentences that matter, with their days and with what is no longer true."""
    call.set_waiting(request.wait_for_memories)
    connection = call.connect(request.user, "user", request.time_zone)
    variables = without_none(
        input=without_none(
            text=request.question,
            where=request.where and to_filter(request.where),
            conversation=request.conversation and {"key": request.conversation},
        ),
        maxTokens=request.max_tokens,
        profile=request.profile,
        now=request.now,
        turns=read_recent_turns(request.recent_turns or (), request.question) or None,
    )
    context = await connection.read_filtered(_CONTEXT, variables)
    omitted = list(map(OmittedAlways.parse, context.pop("omittedAlways", ())))
    notices = call.list_notices(*context["notices"])
    return types.Context.model_validate(context | {"omitted_always": omitted, "notices": notices})


@routes.add("POST /api/recap")
async def get_recap(call: Call, request: types.RecapRequest) -> types.PromptText:
    """Get what was asked, what was done with tools and what is open in a conversation, for an agent that has lost its
    history."""
    call.set_waiting(request.wait_for_memories)
    connection = call.connect(request.user, "user", request.time_zone)
    variables = {"conversation": request.conversation, "question": request.question, "maxTokens": request.max_tokens}
    return _to_prompt_text(call, await connection.read(operations.RECAP, variables))


@routes.add("POST /api/lessons")
async def get_lessons(call: Call, request: types.LessonsRequest) -> types.PromptText:
    """Get what got past the same error of a tool in the user's earlier calls. Usually the text is empty."""
    call.set_waiting(request.wait_for_memories)
    variables = without_none(
        tool=request.tool,
        **describe_failure(request.arguments, request.result),
        maxTokens=request.max_tokens,
        where=request.where and to_filter(request.where),
    )
    return _to_prompt_text(call, await call.connect(request.user, "user").read_filtered(operations.LESSONS, variables))


def _to_prompt_text(call: Call, context: dict[str, Any]) -> types.PromptText:
    fields = {"given_items": context["givenItems"], "notices": call.list_notices(*context["notices"])}
    return types.PromptText.model_validate(context | fields)


@routes.add("POST /api/answers", content="text", stream="conversation")
async def record_answer(call: Call, request: types.NewAnswer) -> types.RecordedAnswer:
    """Record what a model has answered from a context. The answer then leads to its sources, and is marked when they
    change. This adds no message."""
    fields = to_answer_input(
        request.text,
        request.question,
        [item.model_dump() for item in request.given_items],
        {"conversation": request.conversation, "author": request.author, "model": request.model},
    )
    variables = {"input": fields | without_none(metadata=request.metadata)}
    receipt = (await call.connect(request.user, "user").execute(operations.RECORD_ANSWER, variables))["result"]
    return types.RecordedAnswer(id=receipt["ids"][0])


@routes.add("POST /api/search", first="limit")
async def search(call: Call, request: types.SearchRequest) -> types.Hits:
    """Find single memories with their IDs, the best first. To answer the user, get a context instead."""
    call.set_waiting(request.wait_for_memories)
    hits = await call.user(request.user, "user").search(
        request.text, where=request.where, limit=request.limit, min_relevance=request.min_relevance
    )
    return types.Hits.model_validate({"hits": hits, "notices": call.list_notices(*hits.notices)})


@routes.add("POST /api/memories", externalKey="key", validTo="expires")
async def remember(call: Call, request: types.NewMemory) -> types.Item:
    """Store a text as a memory, unchanged."""
    fields = request.model_dump(exclude={"user"})
    return types.Item.model_validate(await call.user(request.user, "user").remember(**fields))


@routes.add("GET /api/memories", first="limit")
async def list_memories(call: Call, request: types.ListRequest) -> types.ItemPage:
    """List the user's own current memories, facts or statements, the last written first."""
    connection = call.connect(request.user, "user")
    where = {"owner": {"eq": connection.principal}, **(STATEMENT_FILTER if request.kind == "statement" else {})}
    order = [{"field": "RECORDED_AT", "direction": "DESC"}]
    variables = without_none(where=where, orderBy=order, first=request.limit, after=request.after)
    call.set_waiting(request.after is None)
    page = await connection.read(_LISTS[request.kind], variables)
    cursor = page["pageInfo"]["endCursor"] if page["pageInfo"]["hasNextPage"] else None
    items = list(map(Item.parse, page["nodes"]))
    return types.ItemPage.model_validate({"items": items, "next": cursor, "notices": call.list_notices()})


@routes.add("POST /api/update", validTo="expires")
async def update(call: Call, request: types.Correction) -> types.Item:
    """Correct a memory, fact or statement. The earlier version stays in its history."""
    if request.text is None and request.metadata is None and request.expires is None:
        raise refuse("MISSING", "text", "pass `text`, `metadata` or `expires`")
    fields = request.model_dump(exclude={"user"})
    return types.Item.model_validate(await call.user(request.user, "user").update(**fields))


@routes.add("POST /api/pin")
async def pin(call: Call, request: types.ItemRequest) -> types.Item:
    """Put a memory, fact or statement into every context of the user."""
    return types.Item.model_validate(await call.user(request.user, "user").pin(request.id, reason=request.reason))


@routes.add("POST /api/unpin")
async def unpin(call: Call, request: types.ItemRequest) -> types.Item:
    """Keep an item, but only for the contexts that need it."""
    return types.Item.model_validate(await call.user(request.user, "user").unpin(request.id, reason=request.reason))


@routes.add("GET /api/pinned")
async def list_pinned(call: Call, request: types.ForUser) -> types.Items:
    """List what every context of the user has."""
    items = await call.user(request.user, "user").pinned()
    return types.Items.model_validate({"items": items, "notices": call.list_notices()})


@routes.add("POST /api/changes", events="ids", first="limit")
async def list_changes(call: Call, request: types.ChangesRequest) -> types.Changes:
    """List what some messages have added, pinned, changed, finished, ended or forgotten. It waits for them."""
    changes = await call.user(request.user, "user").changes(request.ids, limit=request.limit)
    return types.Changes.model_validate({"changes": changes, "has_more": changes.total_count > len(changes)})


@routes.add("POST /api/undo", deletes=True)
async def undo(call: Call, request: types.UndoRequest) -> types.Undone:
    """Take back one thing that a message has changed."""
    return types.Undone(undone=await call.user(request.user, "user").undo(request.id))


@routes.add("GET /api/profile")
async def get_profile(call: Call, request: types.ForUser) -> types.Profile:
    """Get the few facts that say most about the user."""
    profile = await call.user(request.user, "user").profile()
    return types.Profile.model_validate(
        {"text": profile.text, "facts": profile.facts, "quoted": profile.quoted, "notices": call.list_notices()}
    )


@routes.add("GET /api/tasks")
async def list_tasks(call: Call, request: types.TaskRequest) -> types.Tasks:
    """List the user's to-dos and appointments, the soonest due first. One with a `speaker` is that person's."""
    status = UNFINISHED if request.status == "unfinished" else None if request.status == "all" else request.status
    tasks = await call.user(request.user, "user").tasks(status=status, limit=request.limit + 1)
    return types.Tasks.model_validate(
        {"tasks": tasks[: request.limit], "has_more": len(tasks) > request.limit, "notices": call.list_notices()}
    )


@routes.add("POST /api/forget", deletes=True)
async def forget(call: Call, request: types.ForgetRequest) -> types.Forgotten:
    """Forget a memory, fact or task. No read finds it any more. It stays in the history, and can be restored."""
    if (request.id is None) == (request.key is None):
        raise refuse("INVALID_VALUE", "id", "pass either `id` or `key`")
    user = call.user(request.user, "user")
    await user.forget(
        request.id, key=request.key, reason=request.reason, echoes=request.echoes, sentence=request.sentence
    )
    return types.Forgotten()


@routes.add("POST /api/erase", deletes=True)
async def erase_user(call: Call, request: types.EraseRequest) -> types.Erased:
    """Erase everything of a user, with its history. This can't be undone."""
    erased = await call.user(request.user, "user").erase(reason=request.reason)
    notices = call.list_notices(*filter(None, [erased.notice]))
    return types.Erased(
        count=len(erased.ids), is_purged=erased.is_purged, retained=list(erased.retained), notices=notices
    )


@routes.add("PUT /api/documents")
async def put_document(call: Call, request: types.NewDocument) -> types.DocumentChange:
    """Store a document, or the next version of one. One of the organization or of a team needs no user."""
    is_shared = (request.domain == "organization" or request.team is not None) and request.user is None
    connection = call.connection if is_shared else call.connect(request.user, "user")
    fields = request.model_dump(exclude={"user", "team"}, exclude_none=True) | {"domain": request.domain.upper()}
    if request.team is not None:
        fields["owner"] = to_team_owner(request.team)
    payload = (await connection.execute(operations.PUT_DOCUMENT, {"input": fields}))["result"]
    return types.DocumentChange.model_validate(DocumentChange.parse(payload))


@routes.add("POST /api/query", params="parameters")
async def query(call: Call, request: types.QueryRequest) -> types.Rows:
    """Run a query that reads, such as `MATCH (f:Fact) RETURN f.text AS text`."""
    if request.all_users and request.user is not None:
        raise refuse("INVALID_VALUE", "all_users", "pass either `user` or `all_users`")
    connection = call.connection if request.all_users else call.connect(request.user, "user")
    if request.all_users and PARTITION_HEADER not in call.request.headers:
        connection = connection.in_partition(EACH)
    variables = {"query": request.query, "params": request.parameters}
    table = raise_problems(await connection.read(operations.JSON_QUERY, variables))
    columns = [column["name"] for column in table["columns"]]
    rows = [dict(zip(columns, row, strict=True)) for row in table["rows"]]
    return types.Rows(columns=columns, rows=rows, notices=call.list_notices(*table["notices"]))
