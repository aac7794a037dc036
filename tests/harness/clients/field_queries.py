"""Queries for every root field of the GraphQL API, on the tenants of `tenant_pair.py`, and limits that admit them.

Most constants are selections of GraphQL fields, such as `ITEM` for the fields that all items have.
"""

from collections.abc import Mapping, Sequence
from functools import cache

from graphql import GraphQLObjectType

from server.config.request_limits import RequestLimits
from server.graphql.executable_schema import Schema
from server.graphql.schema import make_schema
from server.graphql.types.connection import GroupBy
from server.graphql.types.order_inputs import ItemOrderField

CHANGE = "actor command reason"
ITEM = f"""
    __typename id kind version labels owner sharedBy domain erased properties retiredAt
    provenance {{ {CHANGE} derivedFrom {{ id kind }} }} retirement {{ {CHANGE} }}
    history {{ id version properties }}
    sources {{ id content }}
    lineage {{ totalCount nodes {{ item {{ id }} relation {{ id }} parent depth repeated passage {{ text }} }} }}
    answers(first: 3, includeUncited: true) {{ totalCount nodes {{ id }} }}
    derivedItems {{ id }} restatements {{ id }} relationCounts {{ kind direction otherKind count }}
    relations(first: 50) {{
        totalCount pageInfo {{ hasNextPage hasPreviousPage }}
        edges {{
            other {{ id kind properties relations {{ totalCount }} }}
            node {{ id kind weight properties source {{ id }} target {{ id }} provenance {{ {CHANGE} }}
                history {{ id version weight retirement {{ {CHANGE} }} }} }}
        }}
    }}
"""
PROFILE = """
    entity { id } text omittedCount sections { kind lines { text when fact { id } source { id } passage { text } } }
"""
KIND_FIELDS = {
    "Event": "eventStream: stream { id name owner } replyTo { id } context { id content } calls { totalCount }",
    "Memory": "stream { id name } similar(first: 9) { score node { id } } entities { id }",
    "Insight": "similar(first: 9) { score node { id } } supportedBy { id } contradictedBy { id }",
    "Goal": "tasks { id blockedBy { id } } blockedBy { id }",
    "Task": "goal { id tasks { id } } blockedBy { id }",
    "Entity": "mentions(last: 5) { totalCount nodes { id } } facts { totalCount nodes { id ... on Fact { text } } } "
    f"profile {{ {PROFILE} }}",
    "Fact": "predicate object subject { id name } objectEntity { id name }",
    "AgentAnswer": "outdated givenItems { label change item { id version } current { id } }",
    "AgentCall": "tool failed asked: question { id } callEvent { id } resultEvent { id } writes { current { id } }",
    "AccessGrant": "awaitsAcceptance sharedStream { id } sharedItems { totalCount nodes { id properties } }",
    "Proposal": "command input decision results",
    "Stream": "name externalKey metadata eventCount firstEventAt lastEventAt calls { totalCount }",
}
"""Fields that only items of one kind have."""
CONNECTION_KINDS = {"events": "Event", "memories": "Memory", "insights": "Insight", "goals": "Goal", "tasks": "Task"}
CONNECTION_KINDS |= {"entities": "Entity", "streams": "Stream", "facts": "Fact", "proposals": "Proposal"}
ANY_ITEM = " ".join((ITEM, *(f"... on {kind} {{ {own} }}" for kind, own in KIND_FIELDS.items())))
PAGE = "nodes { id } pageInfo { hasNextPage endCursor } position"
NODE = "... on Relation { id kind weight source { id } target { id } } ... on Item { id kind properties }"
OUTCOME = """
    __typename
    ... on MemqlResult {
        columns { name type } rows notices plan nodes { id } changes { action kind id summary }
        planNodes { operator detail engine rows estimatedRows visibility }
    }
    ... on MemqlError { problems { code message line column hint rendered } }
    ... on Error { message problems { code message place hint } }
"""
EFFECTS = f"isEmpty counts {{ outcome kind count }} effects {{ outcome reason origin lostValues node {{ {NODE} }} }}"
WRITE_EFFECT = f"action kind summary node {{ {NODE} }}"
HISTORY_NAMES = (
    "said", "town", "tea", "office", "team", "ada", "oslo", "insight", "goal", "task", "paper", "old", "about",
    "mentions", "private-said", "private-recipe", "private-ada", "private-zanzibar", "private-goal", "private-task",
    "private-paper", "private-gone", "private-about", "private-supports", "plan", "step", "needs", "supports", "doubts",
    "theme", "private-step", "private-needs", "private-hints", "private-first", "burnt", "private-burnt",
    "fact", "private-fact", "private-fact-of-all", "proposal", "private-proposal", "lent", "private-grant",
)  # fmt: skip


def page_query(field: str, arguments: str = "") -> str:
    argument_list = f"({arguments})" if arguments else ""
    fields = ANY_ITEM if field == "items" else f"{ITEM} {KIND_FIELDS[CONNECTION_KINDS[field]]}"
    return f"{{ {field}{argument_list} {{ edges {{ cursor node {{ {fields} }} }} {PAGE} }} }}"


def item_queries(field: str, *names: str) -> list[str]:
    """Return a query for each of these names or IDs, each for one item."""
    argument = 'key: "' if field == "entity" else 'id: "%'
    return [f'{{ {field}({argument}{name}") {{ {ITEM} {KIND_FIELDS[field.capitalize()]} }} }}' for name in names]


def summary_query(field: str, arguments: str) -> str:
    """Return a query for the count, the aggregates and the cursors of a connection."""
    page_info = "pageInfo { hasNextPage hasPreviousPage startCursor endCursor }"
    summary = f"totalCount aggregate {{ {AGGREGATE} }} {page_info}"
    return f"{{ {field}({arguments}) {{ {summary} edges {{ cursor node {{ id kind }} }} }} }}"


def memql_queries(*statements: str) -> list[str]:
    return [f'{{ memql(query: """{text}""") {{ {OUTCOME} }} }}' for text in statements]


READS = (
    "MATCH (n) RETURN n.id AS id, labels(n) AS labels ORDER BY n.kind, n.recorded_at",
    "MATCH (n) RETURN count(*) AS n",
    "MATCH (a)-[r]->(b) RETURN a, type(r) AS kind, b ORDER BY a.recorded_at, b.recorded_at",
    "MATCH (a)-[r]-(b) RETURN a.kind AS a, count(r) AS n, collect(b.kind) AS of ORDER BY a",
    "MATCH (m:Memory) WHERE m.external_key = 'k1' RETURN m",
    "MATCH (e:Entity {name: 'Ada'}) RETURN e, EXISTS { MATCH (e)<-[:ABOUT]-(:Memory) } AS told",
    "MATCH (m:Memory) WHERE m.tags = ['hidden'] OR 'hidden' IN m.tags RETURN m",
    "MATCH p = (a:Insight)-[:DERIVED_FROM*1..4]->(b) RETURN p",
    "MATCH p = SHORTEST 1 (a:Entity)-[*1..4]-(b:Memory) RETURN p",
    "MATCH (m:Memory) WITH HISTORY RETURN m.text AS text, m.importance AS importance",
    "MATCH (m) RETURN m.domain AS domain, m.owner AS owner, count(*) AS n ORDER BY domain, owner",
    "MATCH (m {id: '%private-recipe'}) RETURN m",
    "MATCH (m {id: '%office'})-[r]-(x) RETURN r, x",
    "MATCH (p:Paper) RETURN p.title AS title",
    "MATCH (g:Goal) RETURN COUNT { MATCH (g)<-[:PART_OF]-(:Task) } AS n, g.title AS title",
)
SEARCHES = (
    "SEARCH m:Memory MATCHES 'secret tea recipe' LIMIT 5 RETURN m.text AS text",
    "SEARCH m:Memory SIMILAR TO 'secret tea recipe' LIMIT 5 SCORE AS score RETURN m.text AS text, score",
    "SEARCH m:Memory MATCHES 'tea', SIMILAR TO 'tea' LIMIT 9 RETURN m.text AS text",
    "SEARCH e:Entity MATCHES 'Zanzibar' ON name LIMIT 5 RETURN e.name AS name",
    "MATCH (e:Entity {name: 'Ada'}) SEARCH m:Memory NEAR e WITHIN 3 LIMIT 5 SCORE AS s RETURN m.text AS text, s",
)

AGGREGATE = "count importance { min max avg sum } recordedAt { min max }"
GROUPS = f"totalCount nodes {{ {AGGREGATE} keys {{ by value node {{ id }} }} }}"
GROUP_KEYS = tuple(each.name for each in GroupBy)
ORDER_FIELDS = tuple(each.name for each in ItemOrderField)
FILTERS = (
    '{relations: {some: {other: {owner: {eq: "bob"}}}}}',
    "{relations: {some: {other: {domain: {eq: AGENT}}}}}",
    "{relations: {every: {other: {domain: {eq: ORGANIZATION}}}}}",
    '{relations: {none: {other: {tags: {has: "hidden"}}}}}',
    '{relations: {kinds: ["ABOUT"], direction: OUT, some: {other: {text: {contains: "Ada"}}}}}',
    '{relations: {kinds: ["SUPPORTS"], direction: IN, some: {weight: {gt: 0.5}}}}',
    "{relations: {direction: OUT, none: {}}}",
    '{relations: {some: {other: {relations: {some: {other: {kind: {eq: "Event"}}}}}}}}',
    '{not: {relations: {some: {other: {id: {eq: "%private-recipe"}}}}}}',
    '{relations: {some: {kind: {eq: "DERIVED_FROM"}, other: {externalKey: {eq: "k1"}}}}}',
    '{properties: [{name: "title", string: {contains: "tea"}}]}',
    "{author: {isNull: false}}",
)
"""Filters, most of them on the items at the other end of a relation."""
SCORE_PARTS = "signal rank raw normalized weight share"
AUDIT = """nodes { position recordedAt actor command reason statement changes { action id name reason
    node { id ... on Item { version properties } ... on Relation { version weight source { id } target { id } } }
    before { id ... on Item { version } ... on Relation { version weight } } } }"""
DESCRIPTION = """... on MemqlDescription { columns { name type } statementType estimatedRows kinds labels
    parameters { name type }
    properties relations rows warnings }"""
PLAN = "... on MemqlPlan { text estimatedRows nodes { operator detail engine estimatedRows visibility } }"
ERROR = """__typename ... on MemqlError { problems { code message hint rendered } }
    ... on Error { message problems { code message place hint } }"""

DIFF = "addedCount changedCount removedCount rows { difference before after }"
ITEM_DIFF = "totalCount counts { difference kind count } nodes { difference before { id } after { id } }"
GRAPH = """nodeTotal relationTotal themes { id label } nodes { id kind label category degree theme x y }
    relations { relationId factId label kind source target weight }
    coMentionTotal coMentions { source target weight }"""
COUNTS = """start events memories facts searches emptySearches answers helpfulAnswers wrongAnswers modelCalls
    inputTokens outputTokens"""
ANALYTICS = f"""from to totals {{ {COUNTS} }} series {{ {COUNTS} }} streams {{ events stream {{ id name }} }}
    users {{ principal events memories facts answers searches }} authors {{ author events }}
    memoryUse {{ memories neverUsedCount mostUsed {{ id }} neverUsed {{ id }} }}
    embeddings {{ memories model embedded models {{ model memories }} }}"""
MISTAKES = ("MATCH (m:Memory) FORGET m", "MATCH (n:Nothing) RETURN n")

QUERIES: Mapping[str, Sequence[str]] = {
    "node": [f'{{ node(id: "%{name}") {{ {NODE} }} }}' for name in HISTORY_NAMES],
    "nodes": ["{ nodes(ids: [" + ", ".join(f'"%{name}"' for name in HISTORY_NAMES) + f"]) {{ {NODE} }} }}"],
    "event": item_queries("event", "said", "town", "private-said"),
    "memory": item_queries("memory", "tea", "office", "team", "private-recipe"),
    "entity": item_queries("entity", "Ada", "Oslo", "Zanzibar", "the countess", "nobody"),
    "item": [
        f"{{ item({arguments}) {{ {ITEM} }} }}"
        for arguments in (
            'id: "%private-recipe"',
            'key: "k1"',
            'key: "k1", owner: "bob"',
            'key: "town", kind: "Stream"',
            'key: "town", domain: ORGANIZATION',
            'key: "Zanzibar"',
            'key: "e1"',
            'key: "k1", domain: AGENT',
        )
    ],
    "streams": [
        page_query("streams"),
        summary_query("streams", "orderBy: [{field: LAST_EVENT_AT, direction: DESC}, {field: EVENT_COUNT}], first: 2"),
    ],
    "items": [
        page_query("items", "first: 50"),
        page_query("items", "first: 2"),
        page_query("items", 'kinds: ["Paper", "Stream"], first: 50'),
        page_query("items", 'first: 50, where: {owner: {eq: "bob"}}'),
        page_query("items", "first: 50, where: {domain: {eq: AGENT}}"),
        page_query("items", 'first: 50, where: {mentions: {eq: "Zanzibar"}}'),
        page_query("items", 'first: 50, where: {stream: {key: "chat"}}'),
        page_query("items", 'first: 50, where: {not: {text: {contains: "tea"}}}'),
        page_query("items", 'first: 50, where: {externalKey: {eq: "k1"}}'),
        *(summary_query("items", f"where: {where}") for where in FILTERS),
        *(summary_query("items", f"orderBy: [{{field: {field}, direction: DESC}}], last: 3") for field in ORDER_FIELDS),
        *(
            f"{{ items {{ totalCount aggregate {{ {AGGREGATE} groups(by: [{by}]) {{ {GROUPS} }} }} }} }}"
            for by in (*GROUP_KEYS, "OWNER, DOMAIN", "ENTITY, KIND")
        ),
        '{ items(kinds: ["Memory"]) { nodes { id relations(where: {other: {owner: {eq: "bob"}}}, orderBy: '
        "[{field: WEIGHT}], last: 2) { totalCount nodes { id } pageInfo { hasPreviousPage } } } } }",
    ],
    "events": [
        page_query("events", "first: 50"),
        page_query("events", 'stream: {key: "chat"}'),
        page_query("events", 'stream: {key: "town"}'),
        page_query("events", 'stream: {key: "nowhere"}'),
    ],
    "memories": [
        page_query("memories"),
        page_query("memories", 'where: {tags: {has: "hidden"}}'),
        summary_query("memories", "orderBy: [{field: IMPORTANCE, nulls: FIRST}], first: 2"),
    ],
    "insights": [page_query("insights"), summary_query("insights", "last: 1")],
    "goals": [page_query("goals"), page_query("goals", "where: {status: {eq: ACTIVE}}")],
    "tasks": [page_query("tasks"), summary_query("tasks", "where: {status: {eq: OPEN}}")],
    "entities": [page_query("entities"), summary_query("entities", "orderBy: [{field: NAME}], last: 2")],
    "facts": [page_query("facts"), summary_query("facts", "last: 1")],
    "proposals": [page_query("proposals"), summary_query("proposals", "last: 1")],
    "answers": [
        f"{{ answers({arguments}) {{ totalCount nodes {{ {ITEM} {KIND_FIELDS['AgentAnswer']} }} }} }}"
        for arguments in ("first: 9", "outdated: true", 'reliedOn: ["%office"]', 'reliedOn: ["%private-recipe"]')
    ],
    "blockedSharers": [f"{{ blockedSharers {{ totalCount nodes {{ {ITEM} blockedOwner }} }} }}"],
    "grants": [
        f"{{ grants({arguments}) {{ totalCount nodes {{ {ITEM} {KIND_FIELDS['AccessGrant']} }} }} }}"
        for arguments in ("first: 50", "received: true")
    ],
    "documents": [
        f"{{ documents({arguments}) {{ totalCount pageInfo {{ hasNextPage }} nodes {{ id key title source collection "
        "digest version owner domain metadata updatedAt sectionCount sections { id text headings page } "
        "outline { text level sectionId } part { number partCount containedId linkDefinitions "
        "sections { id links { start end documentId sectionId } } } "
        "versions { totalCount nodes { version title change { actor } addedSections removedSections movedSections "
        "hasMoreEdits edits { before { id text } after { id text } } } } } } }"
        for arguments in ("first: 5", 'owner: "bob"', 'key: "manual"')
    ],
    "fact": item_queries("fact", "fact", "private-fact", "private-fact-of-all"),
    "proposal": item_queries("proposal", "proposal", "private-proposal"),
    "insight": item_queries("insight", "insight", "theme", "private-recipe"),
    "goal": item_queries("goal", "goal", "plan", "private-goal"),
    "task": item_queries("task", "task", "step", "private-task", "private-step"),
    "stream": [f'{{ stream(key: "{name}") {{ {ITEM} }} }}' for name in ("chat", "town", "cellar", "%private-cellar")],
    "undoPreview": ["{ undoPreview(position: 1000000) { totalCount effects { outcome summary node { id } } } }"],
    "writePreview": [
        f"{{ writePreview(write: {{{write}}}) {{ counts {{ action kind count }} effects {{ {WRITE_EFFECT} }} "
        "outdatedAnswers { totalCount nodes { id } } } }"
        for write in (
            'forgetItem: {id: "%tea"}',
            'forgetItem: {id: "%office", keepDerived: true}',
            'forgetItem: {id: "%private-recipe"}',
            'supersedeItem: {id: "%ada", by: {id: "%oslo"}}',
        )
    ],
    "erasurePreview": [
        f"{{ erasurePreview(selection: {{{selection}}}) {{ {EFFECTS} }} }}"
        for selection in (
            'ids: ["%tea"]',
            'ids: ["%private-recipe"]',
            'ids: ["%said"]',
            'owner: "bob"',
            "derivedFromErased: true",
        )
    ],
    "promptContext": [
        f'{{ promptContext(input: {{text: "{text}"}}, maxTokens: {max_tokens}) {{ '
        f"text givenItems {{ id }} omittedCount notices hits {{ node {{ {ANY_ITEM} }} sources {{ id }} }} "
        "omitted { node { id } } } }"
        for text, max_tokens in (("secret tea recipe", 2_000), ("tea in the cellar", 40), ("Zanzibar", 2_000))
    ]
    + [
        f'{{ promptContext(input: {{text: "tea"}}, {argument}) {{ text notices profile {{ {PROFILE} }} }} }}'
        for argument in ("profile: true", 'profileOf: {id: "%ada"}', 'profileOf: {id: "%private-ada"}')
    ],
    "lessons": ['{ lessons(tool: "bash", result: "sh: tea: not found") { text givenItems { id } notices } }'],
    "recap": ['{ recap(conversation: "town", question: "tea") { text givenItems { id } lines { id text } } }'],
    "profile": [f"{{ profile {{ {PROFILE} }} }}"],
    "expectedHits": [
        f'{{ expectedHits(input: {{text: "{text}"{rest}}}, items: [{{id: "%{name}"}}]) {{ '
        f"rank reason failedFilters candidateRank item {{ {ANY_ITEM} }} }} }}"
        for text, rest, name in (
            ("secret tea recipe", "", "tea"),
            ("secret tea recipe", "", "private-recipe"),
            ("tea", ', where: {author: {eq: "bob"}}', "tea"),
            ("tea", "", "said"),
        )
    ],
    "audit": [
        f"{{ audit(first: 99{rest}) {{ totalCount {PAGE.replace('nodes { id }', AUDIT)} }} }}"
        for rest in (
            "",
            ', actor: "bob"',
            ', actor: "alice"',
            ', command: "supersedeItem"',
            ', command: "rememberInsight"',
        )
    ]
    + [f'{{ audit(target: "%{name}", first: 99) {{ totalCount {AUDIT} }} }}' for name in HISTORY_NAMES]
    + [f"{{ audit(last: 2) {{ totalCount {AUDIT} pageInfo {{ hasNextPage hasPreviousPage }} }} }}"],
    "search": [
        f'{{ search(input: {{text: "{text}"{rest}}}, first: {first}) {{ '
        f"edges {{ node {{ {ANY_ITEM} }} sources {{ id }} }} notices pageInfo {{ hasNextPage }} }} }}"
        for text, rest, first in (
            ("secret tea recipe", "", 20),
            ("tea", "", 2),
            ("tea in the cellar", ', kinds: ["Event"]', 20),
            ("what does Ada drink", ", where: {domain: {eq: USER}}", 10),
            ("the countess", "", 20),
            ("Zanzibar", "", 20),
        )
    ]
    + [
        f'{{ search(input: {{text: "secret tea recipe", {rest}}}, first: 20) {{ totalCount embedder '
        f"edges {{ {score} node {{ id }} explanation {{ parts {{ {SCORE_PARTS} }} }} }} notices }} }}"
        for score, rest in (
            ("", "where: {tags: {isEmpty: false}}"),
            ("", 'near: ["%ada"], weights: {graph: 2, text: 0.5}'),
            ("", 'near: ["%private-ada"]'),
            ("score", 'near: ["%ada"], weights: {graph: 2, text: 0}'),
            (
                "score",
                'near: ["%office"], nearHops: 2, weights: {text: 0}, fuse: {method: LINEAR, normalize: ZSCORE}',
            ),
            ("score", "fuse: {method: RRF, k: 10}"),
            ("", "fuse: {method: ZSUM}"),
            ("score", "fuse: {method: LINEAR, normalize: MINMAX}, weights: {vector: 3, text: 0}"),
            ("", "where: {relations: {some: {other: {domain: {eq: AGENT}}}}}"),
        )
    ],
    "memql": memql_queries(
        *READS,
        *SEARCHES,
        *(f"EXPLAIN {text}" for text in READS),
        *(f"EXPLAIN {stage} {text}" for stage in ("AST", "BOUND") for text in READS[:2]),
        *(f"PROFILE {text}" for text in (*READS, *SEARCHES)),
        "EXPLAIN MATCH (m {id: '%private-recipe'}) FORGET m",
        "EXPLAIN REMEMBER (m:Memory {text: 'new'})-[:ABOUT]->(e:Entity {name: 'Zanzibar'})",
    )
    + memql_queries(*MISTAKES)
    + [
        f'{{ memql(query: """{text}""", {args}) {{ {OUTCOME} ... on MemqlResult {{ truncated }} }} }}'
        for text in READS[:3]
        for args in ("first: 3", 'first: 100, validAt: "2999-01-01T00:00:00Z"', 'asOf: {time: "2999-01-01T00:00:00Z"}')
    ],
    "memqlDiff": [
        f'{{ memqlDiff(query: """{text}""", from: {{position: 0}}) {{ ... on MemqlDiff {{ {DIFF} }} {ERROR} }} }}'
        for text in (*READS, *MISTAKES)
    ],
    "itemDiff": [
        f"{{ itemDiff(from: {{position: 0}}, first: 99{rest}) {{ {ITEM_DIFF} }} }}"
        for rest in ("", ', where: {owner: {eq: "bob"}}')
    ],
    "graph": [
        f"{{ graph({arguments}) {{ {GRAPH} }} }}"
        for arguments in (
            "maxNodes: 99",
            "maxNodes: 5, maxRelations: 3",
            "factsAsRelations: true",
            'factsAsRelations: true, around: ["%ada", "%oslo", "%private-ada"]',
            "factsAsRelations: true, coMentions: true",
            'factsAsRelations: true, coMentions: true, around: ["%oslo", "%private-ada"]',
            'around: ["%tea", "%private-recipe"]',
            'around: ["%office"], hops: 2, kinds: ["Memory", "Event", "Entity"], minWeight: 0.5',
            'query: "MATCH (m:Memory) RETURN m", hops: 0, relationKinds: ["ABOUT", "SUPPORTS"]',
        )
    ],
    "coMentionSentences": [
        f'{{ coMentionSentences(entity: "%oslo", other: "%{other}") {{ hasMore nodes {{ text memory {{ id }} }} }} }}'
        for other in ("ada", "private-zanzibar")
    ],
    "embeddingMap": [
        f"{{ embeddingMap({arguments}) {{ graph {{ {GRAPH} }} question {{ x y }} hits {{ id label }} notices }} }}"
        for arguments in ("maxNodes: 3", 'question: "secret tea recipe", maxNodes: 99')
    ],
    "shortestPaths": [
        f'{{ shortestPaths(from: "%{start}", to: "%{end}", first: 9) {{ items {{ id }} relations {{ id kind }} }} }}'
        for start, end in (("tea", "office"), ("said", "oslo"), ("tea", "private-recipe"), ("team", "tea"))
    ],
    "memqlCheck": [
        '{ memqlCheck(text: "MATCH (m:Secret {zanzibar: 1}) RETURN m") { problems { code message hint } } }'
    ],
    "memqlComplete": [
        f'{{ memqlComplete(text: "{text}", offset: {len(text)}) {{ text kind detail }} }}'
        for text in ("MATCH (m:", "MATCH (m:Memory {", "MATCH (m)-[:", "MATCH (m:Memory) WHERE m.")
    ],
    "memqlWord": ['{ memqlWord(text: "MATCH (m:Paper) RETURN m", offset: 10) { title text } }'],
    "memqlFormat": ['{ memqlFormat(text: "match (m:Secret) return m") }'],
    "memqlDescribe": [
        f'{{ memqlDescribe(query: """{text}""") {{ {DESCRIPTION} {ERROR} }} }}'
        for text in (*READS, *SEARCHES, *MISTAKES)
    ],
    "memqlExplain": [
        f'{{ memqlExplain(query: """{text}""") {{ {PLAN} {ERROR} }} }}' for text in (*READS, *SEARCHES, *MISTAKES)
    ],
    "typedefs": ["{ typedefs { text schema inferred } }"],
    "catalog": ["{ catalog { version open labels kinds { name properties { name type } } relations { name } } }"],
    "position": ["{ position }"],
    "teams": ["{ teams { name owner members } }"],
    "timeZone": ["{ timeZone }"],
    "agenda": ["{ agenda { totalCount entries { id title status due speaker } } }"],
    "tools": ["{ tools { name description parameters writes } }"],
    "userNodeIds": ["{ userNodeIds }"],
    "typeSummary": ["{ typeSummary }"],
    "toolOutput": ['{ toolOutput(name: "missing") }'],
    "pinnedItems": ["{ pinnedItems { limit nodes { id properties } } }"],
    "turnChanges": [
        """{ turnChanges(events: ["%said", "%private-said"], waitForMemories: false) {
            totalCount nodes { action text eventId item { id properties } }
        } }"""
    ],
    "users": [
        f'{{ users(search: "{text}") {{ totalCount nodes {{ id name eventCount factCount }} }} }}' for text in ("", "a")
    ],
    "analytics": [
        f"{{ analytics({arguments}) {{ {ANALYTICS} }} }}"
        for arguments in ("interval: MONTH, first: 50", "interval: MONTH, by: RECORDED_AT, first: 1")
    ],
    "retentionTemplates": ["{ retentionTemplates { name query parameters { name default } } }"],
    "labelPreview": [f'{{ labelPreview(withheldLabels: ["about"]) {{ withheld {{ items {{ {ITEM} }} }} }} }}'],
    "retentionPreview": [
        f"{{ retentionPreview(rule: {{{rule}}}, first: 50) {{ query itemCount isCountExact items {{ {ITEM} }} }} }}"
        for rule in (
            'template: "inactive", days: 1',
            'query: "MATCH (m:Memory) RETURN m"',
            'query: "MATCH (e:Event) RETURN e"',
            'query: "MATCH (m:Memory) RETURN m", allOwners: true',
        )
    ],
    "export": [f"{{ export(history: {history}, vectors: true) {{ lines }} }}" for history in ("true", "false")],
    "documentProgress": ["{ documentProgress { sections sectionsWithoutVectors unreadSections problem } }"],
    "consolidation": ["{ consolidation { pendingEvents problem } }"],
    "me": ["{ me { principal kind owners tenant role scopes expiresAt } }"],
    "operations": ["{ operations { version embedder { name } settings { name } } }"],
    "keys": ["{ keys { id name principal role } }"],
    "accounts": ["{ accounts { name principal role } }"],
    "receiptKey": ["{ receiptKey }"],
    "webhooks": ["{ webhooks { id url } }"],
    "tenants": ["{ tenants { name } }"],
    "cluster": ["{ cluster { name } }"],
}

WITH_GRAPH_STORE = {"small_tenant_items": 0}
"""Plans say whether the graph store is ready. Small tenants would write theirs at different moments."""
REQUEST_LIMITS = RequestLimits(cost=10_000_000, cost_per_minute=0, compiled=4_000, kept_characters=20_000_000)
"""Some of the queries cost more than the default limit allows. All of them run several times, so they stay compiled."""


@cache
def shared_schema() -> Schema:
    return make_schema(REQUEST_LIMITS)


def root_fields(kind: str) -> set[str]:
    graphql_type = make_schema(RequestLimits())._schema.get_type(kind)
    return set(graphql_type.fields) if isinstance(graphql_type, GraphQLObjectType) else set()
