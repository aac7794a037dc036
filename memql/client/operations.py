"""The GraphQL operations of the client. The only field of each is called `result`.

No mutation selects its errors, so the transport raises them.
"""

from dataclasses import replace

from .core.protocol import Document, Resumption
from .core.runtime import PROBLEMS

_VERSION = "id kind version validFrom validTo recordedAt retiredAt properties caption"
_ITEM = f"{_VERSION} sharedBy ... on Event {{ stream {{ externalKey }} }}"
_SOURCES = f"sources {{ {_ITEM} }}"
_HIT = f"score relevance node {{ {_ITEM} }} passage {{ text }} {_SOURCES} facts {{ {_VERSION} }}"
_PROFILE = f"text sections {{ title lines {{ fact {{ {_VERSION} }} }} }}"
_ANSWER = (
    "id content question validFrom feedback outdated stream { externalKey } "
    "executedQuery { text label columns rows truncated } "
    f"givenItems(reliedOnOnly: true) {{ label cited change item {{ {_VERSION} }} }}"
)
_GRANT = "id owner recipient name validTo includesSources awaitsAcceptance sharedItems(first: 0) { totalCount }"
_TEXT = "id ... on Memory { text } ... on Fact { text }"
_PAGE = "pageInfo { hasNextPage endCursor }"
_JSON_TABLE = "columns { name type } rows notices plan"
_TABLE = f"{_JSON_TABLE} timeTypes"
_WAIT = "$waitForMemories: Boolean! = false"


def _query(name: str, variables: str, field: str, directive: str = "") -> Document:
    return Document(name, f"query {name}({variables}){directive} {{ result: {field} }}")


def _mutation(field: str, selection: str, directive: str = "", *, has_key: bool = True) -> Document:
    name = field[0].upper() + field[1:]
    text = f"mutation {name}($input: {name}Input!){directive} {{ result: {field}(input: $input) {{ {selection} }} }}"
    return Document(name, text, key_paths=(("input", "idempotencyKey"),) if has_key else ())


def _list(field: str, selection: str) -> Document:
    return _query(
        field.capitalize(),
        f"$where: ItemFilter, $first: Int!, $after: String, $orderBy: [ItemOrder!], {_WAIT}",
        f"{field}(where: $where, first: $first, after: $after, orderBy: $orderBy, waitForMemories: $waitForMemories) "
        f"{{ nodes {{ {selection} }} {_PAGE} }}",
    )


MEMORIES = _list("memories", f"{_VERSION} sharedBy {_SOURCES}")
FACTS = _list("facts", f"{_VERSION} sharedBy {_SOURCES} possiblyOutdatedBy {{ text saidAt relationId }}")
_SENTENCES = "sentences { text saidAt isDoubt memory { id } }"
_WORK = f"id title status dueAt speaker isDerived {_SENTENCES}"
_TASK = f"{_WORK} category recurrence isReminder"
TASKS = _list("tasks", _TASK)
GOALS = _list("goals", f"{_WORK} target unit period isMaximum periods {{ firstDay lastDay total unit count }}")
AMOUNTS = _list("insights", f"id title value unit day tags speaker {_SENTENCES}")
THREADS = _list("insights", f"id title summary speaker {_SENTENCES}")
STATEMENTS = _list("insights", f"{_VERSION} {_SOURCES}")
STREAMS = _list("streams", _VERSION)
EVENTS = _query(
    "Events",
    "$stream: ItemReference!, $last: Int!, $before: String",
    "events(stream: $stream, last: $last, before: $before) "
    f"{{ nodes {{ {_ITEM} }} pageInfo {{ hasPreviousPage startCursor }} }}",
)
EVENT_KEYS = Document(
    "EventKeys",
    """query EventKeys($stream: ItemReference!, $last: Int!) {
    first: events(stream: $stream, first: 1) { nodes { externalKey metadata } }
    last: events(stream: $stream, last: $last) {
        nodes { id externalKey role author consolidate validFrom recordedAt metadata }
    }
}""",
)
ITEM = _query(
    "Item", "$id: ID, $key: String, $kind: String", f"item(id: $id, key: $key, kind: $kind) {{ {_ITEM} {_SOURCES} }}"
)
HISTORY = _query(
    "History",
    "$id: ID!",
    f"node(id: $id) {{ ... on Item {{ history {{ {_VERSION} provenance {{ actor reason }} }} }} }}",
)
SEARCH = _query(
    "Search",
    "$input: SearchInput!, $first: Int!",
    f"search(input: $input, first: $first) {{ embedder notices edges {{ {_HIT} }} }}",
)
_CONTEXT = (
    f"text tokens embedder omittedCount notices hits {{ {_HIT} }} profile {{ {_PROFILE} }} "
    "givenItems { id version label } omittedAlways { kind name id omittedCount totalCount }"
)
CONTEXT = _query(
    "Context",
    "$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime, $recentTurns: [String!]",
    "promptContext(input: $input, maxTokens: $maxTokens, profile: $profile, now: $now, recentTurns: $recentTurns) "
    f"{{ {_CONTEXT} }}",
)
EXPLAINED_CONTEXT = _query(
    "ExplainedContext",
    "$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime, $recentTurns: [String!], "
    "$expected: [ItemReference!]",
    "promptContext(input: $input, maxTokens: $maxTokens, profile: $profile, now: $now, recentTurns: $recentTurns, "
    f"expected: $expected) {{ {_CONTEXT} stateText expected {{ label omission absence step advice }} "
    "lines { label id text reason origin query itemIds signals { name share } sentenceLabels { name probability } } }",
)
LESSONS = _query(
    "Lessons",
    f"$tool: String!, $arguments: JSON, $result: String!, $maxTokens: Int!, $where: ItemFilter, {_WAIT}",
    "lessons(tool: $tool, arguments: $arguments, result: $result, maxTokens: $maxTokens, where: $where, "
    f"waitForMemories: $waitForMemories) {{ {_CONTEXT} }}",
)
RECAP = _query(
    "Recap",
    "$conversation: String!, $question: String!, $maxTokens: Int!, $waitForMemories: Boolean",
    "recap(conversation: $conversation, question: $question, maxTokens: $maxTokens, waitForMemories: $waitForMemories) "
    f"{{ {_CONTEXT} stateText lines {{ label id text reason origin query itemIds signals {{ name share }} }} }}",
)
ANSWERS = _query(
    "Answers",
    "$outdated: Boolean, $reliedOn: [ID!], $last: Int!, $before: String",
    "answers(outdated: $outdated, reliedOn: $reliedOn, last: $last, before: $before) "
    f"{{ nodes {{ {_ANSWER} }} pageInfo {{ hasPreviousPage startCursor }} }}",
)
ANSWER_IDS = _query(
    "AnswerIds",
    "$outdated: Boolean, $reliedOn: [ID!], $first: Int!, $after: String",
    f"answers(outdated: $outdated, reliedOn: $reliedOn, first: $first, after: $after) {{ nodes {{ id }} {_PAGE} }}",
)
GRANTS = _query(
    "Grants",
    "$received: Boolean, $first: Int!, $after: String",
    f"grants(received: $received, first: $first, after: $after) {{ nodes {{ {_GRANT} }} {_PAGE} }}",
)
DOCUMENTS = _query(
    "Documents",
    "$domain: Domain, $first: Int!, $after: String",
    "documents(domain: $domain, first: $first, after: $after) "
    f"{{ nodes {{ id key title version domain sectionCount source owner metadata updatedAt always }} {_PAGE} }}",
)
BLOCKED_SHARERS = _query(
    "BlockedSharers",
    "$first: Int!, $after: String",
    f"blockedSharers(first: $first, after: $after) {{ nodes {{ blockedOwner }} {_PAGE} }}",
)
PROFILE = _query(
    "Profile",
    _WAIT,
    f"profile(waitForMemories: $waitForMemories) "
    f"{{ {_PROFILE} sections {{ quotations {{ item {{ {_VERSION} }} }} }} }}",
)
PINNED = _query("Pinned", _WAIT, f"pinnedItems(waitForMemories: $waitForMemories) {{ nodes {{ {_VERSION} }} }}")
CHANGES = _query(
    "Changes",
    "$events: [ID!]!, $first: Int!",
    "turnChanges(events: $events, first: $first) "
    f"{{ totalCount nodes {{ id action text eventId item {{ {_VERSION} }} }} }}",
)


def _memql_query(name: str, selection: str, directive: str = "") -> Document:
    return _query(
        name,
        f"$query: String!, $params: JSON, $atLeast: Position, {_WAIT}",
        "memql(query: $query, params: $params, atLeast: $atLeast, waitForMemories: $waitForMemories) "
        f"{{ ... on MemqlResult {{ {selection} }} {PROBLEMS} }}",
        directive,
    )


QUERY = _memql_query("Query", _TABLE)
JSON_QUERY = _memql_query("Query", _JSON_TABLE)
"""For rows that are passed on as JSON, whose times stay texts."""
SNAPSHOT = _memql_query("Snapshot", "position rows")
QUERY_PAGE = _query(
    "QueryPage",
    "$query: String!, $params: JSON, $asOf: AsOf!, $validAt: DateTime!",
    "memql(query: $query, params: $params, asOf: $asOf, validAt: $validAt) "
    f"{{ ... on MemqlResult {{ {_TABLE} }} {PROBLEMS} }}",
)
OWN_TOOLS = Document("Tools", "query Tools { result: tools { name description parameters writes } typeSummary }")
TOOL_OUTPUT = _query(
    "ToolOutput",
    f"$name: String!, $arguments: JSON, $atLeast: Position, {_WAIT}",
    "toolOutput(name: $name, arguments: $arguments, atLeast: $atLeast, waitForMemories: $waitForMemories)",
)
TOOL_OUTPUT = replace(TOOL_OUTPUT, may_skip_wait=True)
CALL_TOOL = _mutation("callTool", "... on CallToolPayload { output }")
QUERY_FOR_MODEL = _memql_query("QueryForModel", _JSON_TABLE, " @forModel")
TABLE_FOR_MODEL = _memql_query("TableForModel", _TABLE, " @forModel")
CONTEXT_FOR_MODEL = _query(
    "ContextForModel",
    "$input: SearchInput!, $maxTokens: Int!, $profile: Boolean!, $now: DateTime",
    "promptContext(input: $input, maxTokens: $maxTokens, profile: $profile, now: $now) "
    "{ text omittedCount notices lines { label id itemIds } }",
)
AGENDA = _query(
    "Agenda",
    f"$status: Status, $first: Int!, {_WAIT}",
    "agenda(status: $status, first: $first, waitForMemories: $waitForMemories) "
    "{ entries { id title status due speaker } totalCount }",
)
RECEIVED_GRANTS = Document(
    "ReceivedGrants",
    "query ReceivedGrants { result: grants(received: true, awaitsAcceptance: false, first: 0) { totalCount } }",
)
MODEL_BACKLOG = Document("ModelBacklog", "query ModelBacklog { result: operations { modelBacklog { notice } } }")
READS_CALLS = Document("ReadsCalls", "query ReadsCalls { result: catalog { settings { readCalls } } }")
RETENTION_TEMPLATES = Document(
    "RetentionTemplates",
    "query RetentionTemplates { result: retentionTemplates { name description query parameters { name default } } }",
)
RETENTION_PREVIEW = _query(
    "RetentionPreview",
    "$rule: RetentionPreviewInput!, $first: Int!",
    f"retentionPreview(rule: $rule, first: $first) {{ query itemCount isCountExact derivedCount items {{ {_ITEM} }} }}",
)
CALL_SETTINGS = Document(
    "CallSettings", "query CallSettings { result: catalog { settings { readCalls unreadTools } } }"
)
CONFIGURE_TENANT = _mutation("configureTenant", "... on ConfigureTenantPayload { position }")
TYPEDEFS = Document("Typedefs", "query Typedefs { result: typedefs { text } }")
TABLES = Document("Tables", "query Tables { result: typedefs { tables partitionsOf(owners: []) } }")
"""The schema doesn't cover the keys of `tables`. A server that is too old to have them all refuses the second field."""
PARTITIONS_OF = _query("PartitionsOf", "$owners: [String!]!", "typedefs { partitionsOf(owners: $owners) }")
INFER_TYPEDEFS = Document("InferTypedefs", "query InferTypedefs { result: typedefs { inferred } }")

APPLY_TYPEDEFS = _mutation(
    "applyTypedefs",
    "... on ApplyTypedefsPayload { position isChanged additions breakingChanges brokenOperations notices "
    "access { name domain readers publicNodeCount promptFields isScreened } }",
    has_key=False,
)
CHANGE_TEAM = _mutation("changeTeam", "... on ChangeTeamPayload { position added removed }", has_key=False)
TEAM_MEMBERS = Document("TeamMembers", "query TeamMembers($name: String!) { result: teams(name: $name) { members } }")
RECORD_EVENTS = _mutation("recordEvents", "... on RecordEventsPayload { position ids unchangedIds }")
REMEMBER = _mutation("remember", f"... on RememberPayload {{ memory {{ {_VERSION} }} }}")
REMEMBER_ITEM = _mutation("rememberItem", f"... on RememberItemPayload {{ item {{ {_VERSION} }} }}")
PUT_DOCUMENT = _mutation(
    "putDocument", "... on PutDocumentPayload { addedSections keptSections removedSections outdatedAnswerIds notices }"
)
REMOVE_DOCUMENT = _mutation("removeDocument", "... on RemoveDocumentPayload { removedSections outdatedAnswerIds }")
CORRECT = _mutation("correctItem", f"... on CorrectItemPayload {{ item {{ {_ITEM} }} }}")
CORRECT_TASK = _mutation("correctItem", f"... on CorrectItemPayload {{ item {{ ... on Task {{ {_TASK} }} }} }}")
PIN = _mutation("pinItem", f"... on PinItemPayload {{ item {{ {_VERSION} }} }}", has_key=False)
UNDO = _mutation("undo", "... on UndoPayload { position }")
PREVIEW_RESTORE = _query("PreviewRestore", "$itemIds: [ID!]", "undoPreview(itemIds: $itemIds, first: 0) { position }")
UNDO_CHANGE = _mutation("undoChange", "... on UndoChangePayload { position undone }", has_key=False)
FORGET = _mutation("forgetItem", "... on ForgetItemPayload { position }")
FORGET_WITH_REPEATS = _mutation(
    "forgetItem",
    f"... on ForgetItemPayload {{ item {{ restatements {{ {_TEXT} }} echoes {{ {_TEXT} }} }} }}",
    " @forPrompt",
)
SET_TIME_ZONE = Document(
    "SetTimeZone",
    "mutation SetTimeZone($input: SetTimeZoneInput!) "
    "{ result: setTimeZone(input: $input) { ... on SetTimeZonePayload { position } } }",
)
ERASE = _mutation(
    "erase",
    "... on ErasePayload { ids purged mayLeaveFragments "
    "remaining { isEmpty counts { outcome count } effects { reason node { id } } } }",
)
RECORD_ANSWER = _mutation("recordAnswer", "... on RecordAnswerPayload { ids }")
RATE_ANSWER = _mutation("rateAnswer", "... on RateAnswerPayload { position }")
CREATE_GRANT = _mutation("createGrant", f"... on CreateGrantPayload {{ grant {{ {_GRANT} }} }}")
ACCEPT_GRANT = _mutation("acceptGrant", "... on AcceptGrantPayload { position }")
BLOCK_SHARER = _mutation("blockSharer", "... on BlockSharerPayload { position }")
UNBLOCK_SHARER = _mutation("unblockSharer", "... on UnblockSharerPayload { position }")
REVOKE_GRANT = _mutation("revokeGrant", "... on RevokeGrantPayload { position }")
ASK = Document(
    "Ask",
    "mutation Ask($input: AskInput!) "
    f"{{ result: ask(input: $input) {{ ... on AskPayload {{ answer {{ {_ANSWER} }} }} }} }}",
    is_repeatable=False,
)
WRITE = _mutation("memqlWrite", f"... on MemqlResult {{ {_TABLE} }} {PROBLEMS}")

_LIVE_ROW = "key row place timeTypes"
LIVE = Document(
    "Live",
    f"""subscription Live($query: String!, $params: JSON, $after: String) {{
    result: memqlLive(query: $query, params: $params, after: $after) {{
        __typename
        ... on LiveSnapshot {{ cursor columns {{ name type }} notices rows {{ {_LIVE_ROW} }} }}
        ... on LiveDelta {{ cursor added {{ {_LIVE_ROW} }} changed {{ {_LIVE_ROW} }} removed }}
        ... on ResumeAfter {{ after }}
        {PROBLEMS}
    }}
}}""",
    resumption=Resumption("after", "result", "ResumeAfter"),
)
