"""Access tests of every root field of Query and Mutation, for every role.

Two tenants have the same history, except that one also has private items. A caller who may not see these must get the
same responses from both tenants. A root field without an entry in the tables of this file, or without a required scope,
fails the tests.

Most constants are selections of GraphQL fields, such as `ITEM` for the fields that all items have.
"""

from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from difflib import unified_diff
from functools import cache
from pprint import pformat
from typing import Any

import pytest
import pytest_asyncio
from graphql import GraphQLObjectType

from server.auth.identity import ROLES, Role
from server.config.request_limits import RequestLimits
from server.graphql.policy.permissions import REQUIRED_SCOPES
from server.graphql.schema import Schema, make_schema
from server.graphql.types import mutations as registry
from server.graphql.types.connection import GroupBy
from server.graphql.types.order_inputs import ItemOrderField
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.servers.tenant_pair import (
    PRIVATE_TENANT,
    PUBLIC_TENANT,
    RECEIPT_FIELDS,
    TenantClient,
    create_tenant_pair,
    derived_from,
    given,
)
from tests.server.conftest import run_server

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
    "Event": "eventStream: stream { id name owner } replyTo { id } context { id content }",
    "Memory": "stream { id name } similar(first: 9) { score node { id } } entities { id }",
    "Insight": "similar(first: 9) { score node { id } } supportedBy { id } contradictedBy { id }",
    "Goal": "tasks { id blockedBy { id } } blockedBy { id }",
    "Task": "goal { id tasks { id } } blockedBy { id }",
    "Entity": "mentions(last: 5) { totalCount nodes { id } } facts { totalCount nodes { id ... on Fact { text } } } "
    f"profile {{ {PROFILE} }}",
    "Fact": "predicate object subject { id name } objectEntity { id name }",
    "AgentAnswer": "outdated givenItems { label change item { id version } current { id } }",
    "AccessGrant": "awaitsAcceptance sharedStream { id } sharedItems { totalCount nodes { id properties } }",
    "Proposal": "command input decision results",
    "Stream": "name externalKey metadata eventCount firstEventAt lastEventAt",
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
    relations { relationId factId label kind source target weight }"""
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
        "digest version owner domain metadata updatedAt sectionCount sections { id text headings page } } } }"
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
            'around: ["%tea", "%private-recipe"]',
            'around: ["%office"], hops: 2, kinds: ["Memory", "Event", "Entity"], minWeight: 0.5',
            'query: "MATCH (m:Memory) RETURN m", hops: 0, relationKinds: ["ABOUT", "SUPPORTS"]',
        )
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
    "catalog": ["{ catalog { version open labels kinds { name properties { name type } } relations { name } } }"],
    "position": ["{ position }"],
    "timeZone": ["{ timeZone }"],
    "agenda": ["{ agenda { totalCount entries { id title status due speaker } } }"],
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

PRIVATE_LINK = derived_from("%private-recipe")
Inputs = Sequence[Mapping[str, Any]]

MUTATIONS: Mapping[str, Inputs] = {
    "createStream": [{"name": "private"}, {"name": "chat"}, {"name": "x", "owner": "bob"}],
    "recordEvents": [
        {"stream": {"id": "%private-said"}, "events": [{"content": "into what is Bob's"}]},
        {"stream": {"key": "chat"}, "events": [{"content": "again", "externalKey": "e1"}]},
        {"stream": {"key": "chat"}, "events": [{"content": "so", "replyTo": {"id": "%private-said"}}]},
        {"stream": {"key": "chat"}, "events": [{"content": "tea again", "externalKey": "e2"}]},
        {"stream": {"key": "cellar", "owner": "bob"}, "events": [{"content": "into his stream"}]},
        {"stream": {"key": "cellar"}, "events": [{"content": "into a new stream"}]},
        {"stream": {"key": "town"}, "events": [{"content": "into whose stream?"}]},
    ],
    "remember": [
        {"text": "a copy", "externalKey": "k1"},
        {"text": "from what is Bob's", "links": [PRIVATE_LINK]},
        {"text": "as Bob", "owner": "bob", "externalKey": "k1"},
        {"text": "by key", "links": [{"kind": "DERIVED_FROM", "target": {"key": "k1", "kind": "Memory"}}]},
    ],
    "rememberInsight": [{"text": "drawn from it", "links": [PRIVATE_LINK]}, {"text": "tea is popular here"}],
    "rememberFact": [
        {"subject": {"id": "%private-ada"}, "predicate": "likes", "object": "tea"},
        {"subject": {"key": "Ada"}, "predicate": "likes", "object": "tea", "links": [PRIVATE_LINK]},
        {"subject": {"id": "%oslo"}, "predicate": "has", "object": "a cellar"},
        {"subject": {"key": "Zanzibar"}, "predicate": "likes", "object": "tea"},
    ],
    "propose": [
        {"text": "so", "command": "forgetItem", "input": {"id": "%private-recipe"}},
        {"text": "so", "command": "forgetItem", "input": {"id": "%tea"}, "links": [PRIVATE_LINK]},
    ],
    "acceptProposal": [{"id": "%private-proposal"}, {"id": "%tea"}, {"id": "%proposal"}],
    "rejectProposal": [{"id": "%private-proposal"}, {"id": "%proposal"}],
    "rememberGoal": [{"title": "drink all the tea", "status": "OPEN"}],
    "rememberTask": [
        {"title": "help him", "partOf": {"id": "%private-goal"}},
        {"title": "help her", "partOf": {"id": "%goal"}},
    ],
    "rememberEntity": [{"name": "Zanzibar"}, {"name": "Ada", "owner": "bob"}],
    "rememberItem": [{"kind": "Paper", "properties": {"title": "on tea"}}, {"kind": "Secret"}],
    "correctItem": [
        {"id": "%private-recipe", "set": {"importance": 0.1}},
        {"id": "%private-recipe", "set": {"importance": 0.1}, "ifVersion": 1},
        {"id": "%private-gone", "set": {"importance": 0.1}},
        {"id": "%office", "set": {"importance": 0.1}},
        {"key": "k1", "kind": "Memory", "owner": "bob", "set": {"importance": 0.1}},
        {"key": "Zanzibar", "kind": "Entity", "set": {"category": "place"}},
    ],
    "pinItem": [{"id": id_, "pinned": it} for id_ in ("%private-recipe", "%office", "%tea") for it in (True, False)],
    "undoChange": [{"id": "%private-said.added.%private-recipe"}, {"id": "%said.added.%private-recipe"}],
    "supersedeItem": [
        {"id": "%private-recipe", "by": {"id": "%tea"}},
        {"id": "%team", "by": {"id": "%private-recipe"}},
    ],
    "recordAnswer": [{"content": "tea [1]", "givenItems": given(id_)} for id_ in ("%private-recipe", "%office")],
    "rateAnswer": [{"id": id_, "feedback": "WRONG"} for id_ in ("%private-answer", "%answer", "%private-recipe")],
    "createGrant": [
        {"recipient": "carol", **selection}
        for selection in (
            {"itemIds": ["%private-recipe"]},
            {"itemIds": ["%lent"]},
            {"stream": {"key": "cellar", "owner": "bob"}},
            {"kinds": ["Memory"], "owner": "bob"},
            {"query": "MATCH (m:Memory) RETURN m"},
        )
    ],
    "acceptGrant": [{"id": id_} for id_ in ("%private-grant", "%private-recipe", "%revoked")],
    "blockSharer": [{"sharer": "alice", "recipient": "bob"}],
    "unblockSharer": [{"sharer": "alice", "recipient": "bob"}, {"sharer": "alice"}],
    "revokeGrant": [{"id": id_} for id_ in ("%private-grant", "%private-recipe", "%revoked")],
    "putDocument": [
        {"key": "manual", "text": "Tea is hot."},
        {"key": "manual", "text": "Tea is cold.", "owner": "bob"},
    ],
    "removeDocument": [{"key": "manual", "owner": "bob"}, {"key": "manual", "domain": "ORGANIZATION"}],
    "ask": [{"question": "the secret recipe?"}],
    "forgetItem": [{"id": "%private-recipe"}, {"id": "%private-gone"}],
    "link": [
        {"source": {"id": "%tea"}, "kind": "ABOUT", "target": {"id": "%private-ada"}},
        {"source": {"id": "%private-recipe"}, "kind": "ABOUT", "target": {"id": "%ada"}},
        {"source": {"id": "%tea"}, "kind": "SUPPORTS", "target": {"id": "%office"}},
    ],
    "correctRelation": [
        {"id": "%private-about", "weight": 0.5},
        {"id": "%private-supports", "weight": 0.5},
        {"id": "%about", "weight": 0.5},
    ],
    "forgetRelation": [{"id": "%private-about"}, {"id": "%mentions"}],
    "memqlWrite": [
        {"statement": "MATCH (m {id: '%private-recipe'}) FORGET m"},
        {"statement": "MATCH (m:Memory) WHERE m.text CONTAINS 'secret' CORRECT m SET m.text = 'told'"},
        {"statement": "REMEMBER (m:Memory {text: 'of Zanzibar'})-[:ABOUT]->(e:Entity {name: 'Zanzibar'}) RETURN m, e"},
        {"statement": "MATCH (m {id: '%office'})-[r:ABOUT]->(e) FORGET r"},
        {"statement": "MATCH (a {id: '%tea'}) REMEMBER (m:Memory {text: 'x'}) FROM '%private-recipe'"},
        {"statement": "REMEMBER (e:Entity {name: 'Ada', owner: 'bob'})"},
    ],
    "undo": [{"position": 1_000_000}],
    "erase": [
        *({"selection": {"ids": [id_]}} for id_ in ("%private-recipe", "%private-gone", "%paper", "%team")),
        {"selection": {"owner": "bob"}},
        {"selection": {"derivedFromErased": True}},
    ],
    "writeBatch": [
        {"atomic": atomic, "writes": writes}
        for atomic in (False, True)
        for writes in (
            [
                {"remember": {"text": "one of many"}},
                {"forgetItem": {"id": "%private-recipe"}},
                {"link": {"source": {"id": "%tea"}, "kind": "ABOUT", "target": {"id": "%private-ada"}}},
                {"remember": {"text": "by his key", "externalKey": "k1"}},
            ],
            [{"rememberTask": {"title": "as Bob", "owner": "bob"}}],
            [{"correctItem": {"id": "%private-recipe", "set": {"importance": 0.2}, "ifVersion": 9}}],
            [
                {"link": {"source": {"id": "%tea"}, "kind": "EXTENDS", "target": {"id": "%team"}}},
                {"rememberEntity": {"name": "Zanzibar"}},
            ],
        )
    ],
    "declareKind": [{"name": "Secret"}],
    "declareRelationKind": [{"name": "HIDES"}],
    "declareProperty": [{"kind": "Memory", "name": "hidden", "type": "STRING"}],
    "declareLabel": [{"label": "Hidden"}],
    "declarePredicate": [{"name": "hides", "category": "attribute"}],
    "configureTenant": [{"activationHalfLifeDays": 7}],
    "setCatalog": [{"open": False}],
    "createKey": [{"name": "own", "principal": "bob"}],
    "rotateKey": [{"id": "aaaaaaaaaaaaaaaa"}],
    "revokeKey": [{"id": "aaaaaaaaaaaaaaaa"}],
    "createAccount": [{"name": "bob", "password": "a password of his own"}],
    "inviteAccount": [{"name": "bob"}],
    "resetAccount": [{"name": "bob"}],
    "updateAccount": [{"name": "bob", "role": "ADMIN"}],
    "deleteAccount": [{"name": "bob"}],
    "createWebhook": [{"url": "https://a.test/hooks"}],
    "deleteWebhook": [{"id": "whk_none"}],
    "createTenant": [{"name": "other"}],
    "deleteTenant": [{"name": PUBLIC_TENANT}],
    "restoreTenant": [{"name": PUBLIC_TENANT, "source": PUBLIC_TENANT}],
    "recoverTenant": [{"name": PUBLIC_TENANT}],
    "rebuildStores": [{"stores": ["texts"]}],
    "setTimeZone": [{"timeZone": "Asia/Tokyo"}, {}],
    "updateInsights": [{}],
    "applyRetentionRules": [{"dryRun": True}, {}],
    "consolidate": [{"dryRun": True}, {}],
    "changeClusterNode": [{"name": "node-1", "action": "DRAIN"}],
    "moveTenant": [{"name": "default", "node": "node-1"}],
}
"""The inputs of each mutation. Every role runs them in this order, in both tenants."""


PAYLOADS = {
    "memqlWrite": OUTCOME + " ... on MemqlResult { receipt { ids } }",
    "recordEvents": RECEIPT_FIELDS + f" ... on RecordEventsPayload {{ events {{ {ITEM} }} }}",
    "remember": RECEIPT_FIELDS + f" ... on RememberPayload {{ memory {{ {ITEM} }} }}",
    "correctItem": RECEIPT_FIELDS + f" ... on CorrectItemPayload {{ item {{ {ITEM} }} }}",
    "writeBatch": """__typename ... on WriteBatchPayload { writtenCount refusedCount results { __typename
        ... on Receipt { ids repeated } ... on WritePayload { nodes { id } }
        ... on Error { message problems { code message place hint } } } }
        ... on Error { message problems { code message place hint } }""",
    "link": RECEIPT_FIELDS + " ... on LinkPayload { relation { id source { id } target { id } } }",
    **dict.fromkeys(
        (
            "createKey",
            "rotateKey",
            "revokeKey",
            "createAccount",
            "inviteAccount",
            "resetAccount",
            "updateAccount",
            "deleteAccount",
            "createWebhook",
            "deleteWebhook",
            "createTenant",
            "deleteTenant",
            "restoreTenant",
            "recoverTenant",
            "changeClusterNode",
            "moveTenant",
            "rebuildStores",
            "setTimeZone",
            "pinItem",
            "undoChange",
            "updateInsights",
            "applyRetentionRules",
            "consolidate",
        ),
        "__typename ... on Error { message problems { code message } }",
    ),
}
"""The fields to select from payloads that have more than a receipt."""


SCOPES = {**REQUIRED_SCOPES, "Mutation": {entry.name: entry.scope for entry in registry.MUTATIONS}}
"""The scope that each root field requires."""


WITH_GRAPH_STORE = {"small_tenant_items": 0}
"""Plans say whether the graph store is ready. Small tenants would write theirs at different moments."""
REQUEST_LIMITS = RequestLimits(cost=10_000_000, cost_per_minute=0, compiled=4_000, kept_characters=20_000_000)
"""Some of the queries cost more than the default limit allows. All of them run several times, so they stay compiled."""


@cache
def shared_schema() -> Schema:
    return make_schema(REQUEST_LIMITS)


@pytest_asyncio.fixture(loop_scope="module", scope="module")
async def clients(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[tuple[TenantClient, TenantClient]]:
    """Clients of both tenants, for tests that only read."""
    data = tmp_path_factory.mktemp("tenants")
    async with run_server(data, HashEmbedder(), requests=REQUEST_LIMITS, schema=shared_schema()) as server:
        yield await create_tenant_pair(server)


uses_shared_tenants = pytest.mark.asyncio(loop_scope="module")


def root_fields(kind: str) -> set[str]:
    graphql_type = make_schema(RequestLimits())._schema.get_type(kind)
    return set(graphql_type.fields) if isinstance(graphql_type, GraphQLObjectType) else set()


@pytest.mark.parametrize(("kind", "rows"), [("Query", QUERIES), ("Mutation", MUTATIONS)])
def test_every_root_field_has_a_test_and_a_required_scope(kind: str, rows: Mapping[str, Any]) -> None:
    assert root_fields(kind) == rows.keys(), f"add an entry for each field of {kind} to the table in this file"
    assert root_fields(kind) == SCOPES[kind].keys(), f"declare the scope of each field of {kind}"


def _is_forbidden(response: Mapping[str, Any]) -> bool:
    return "errors" in response and response["errors"][0]["extensions"]["code"] == "FORBIDDEN"


@pytest.mark.timeout(300)
@pytest.mark.parametrize("role", ["reader", "member", "curator"])
@pytest.mark.slow
async def test_responses_hide_private_items(open_server: Callable[..., Any], role: str) -> None:
    """Results, counts, ranks, plans and errors equal those of a tenant that never had the private items."""
    async with open_server(
        model=HashEmbedder(), requests=REQUEST_LIMITS, schema=shared_schema(), limits=WITH_GRAPH_STORE
    ) as server:
        clients = await create_tenant_pair(server)
        differences: list[str] = []
        for field, documents in QUERIES.items():
            for document in documents:
                actual, expected = [client.normalize(await client.execute(role, document)) for client in clients]
                differences += compare(f"{field}: {document}", actual, expected)
                assert SCOPES["Query"][field] in ROLES[Role(role)] or _is_forbidden(actual), field
        for mutation, inputs in MUTATIONS.items():
            for input_ in inputs:
                selection = PAYLOADS.get(mutation, RECEIPT_FIELDS)
                actual, expected = [
                    client.normalize(await client.run_mutation(role, mutation, input_, selection)) for client in clients
                ]
                differences += compare(f"{mutation}: {input_}", actual, expected)
                for client in clients:
                    await client.wait_for_stores()
                assert SCOPES["Mutation"][mutation] in ROLES[Role(role)] or _is_forbidden(actual), (mutation, actual)
        for field, documents in QUERIES.items():
            for document in documents:
                actual, expected = [client.normalize(await client.execute(role, document)) for client in clients]
                differences += compare(f"afterwards {field}: {document}", actual, expected)
        assert not differences, "\n".join(differences)


def compare(request: str, actual: Any, expected: Any) -> list[str]:
    """Compare two responses. Return the request with the lines that differ, or an empty list if they are equal."""
    codes = {error["extensions"]["code"] for error in actual.get("errors", ())}
    assert not codes & {"GRAPHQL_INVALID", "INTERNAL"}, (request, actual)
    if actual == expected:
        return []
    before, after = (pformat(each, width=120, sort_dicts=False).splitlines() for each in (actual, expected))
    diff = [
        line
        for line in unified_diff(before, after, PRIVATE_TENANT, PUBLIC_TENANT, n=0, lineterm="")
        if not line.startswith("@@")
    ]
    return [f"{request}\n" + "\n".join(diff)] if diff else []


@uses_shared_tenants
@pytest.mark.slow
async def test_administrator_sees_private_items(clients: tuple[TenantClient, TenantClient]) -> None:
    """This shows that the tenants differ, and that the tests above compare results and not errors: for an
    administrator, every field that returns items returns more in one tenant."""
    equal_fields = []
    for field, documents in QUERIES.items():
        responses = [[await client.execute("admin", document) for document in documents] for client in clients]
        for document, response in zip(documents, responses[0], strict=True):
            data = response.get("data") or {}
            is_refused = (
                "errors" in response or (data.get("memql") or {}).get("__typename", "MemqlResult") != "MemqlResult"
            )
            may_be_refused = any(
                each in document for each in ("stream:", "key:", "REMEMBER", "undoPreview", "cluster", *MISTAKES)
            )
            assert not is_refused or may_be_refused, response
        if clients[0].normalize(responses[0]) == clients[1].normalize(responses[1]):
            equal_fields.append(field)
    assert set(equal_fields) == {
        "timeZone",  # These three have only what is the caller's own.
        "agenda",
        "pinnedItems",
        "undoPreview",
        "memqlCheck",
        "memqlComplete",
        "memqlWord",
        "memqlFormat",
        "catalog",
        "retentionTemplates",
        "position",
        "me",
        "profile",
        "accounts",
        "tenants",
        "webhooks",
        "receiptKey",
        "consolidation",
        "operations",
        "cluster",
    }


@uses_shared_tenants
@pytest.mark.slow
async def test_pages_and_past_positions_hide_private_items(clients: tuple[TenantClient, TenantClient]) -> None:
    """Both tenants have the same pages, and the same items at each position at which a visible change was written."""
    pages_by_tenant = []
    for client in clients:
        pages: list[Any] = []
        for paging, has_more, cursor_field in (("first: 2, after", "hasNextPage", "endCursor"),
                                ("last: 2, before", "hasPreviousPage", "startCursor")):  # fmt: skip
            selection = f"edges {{ cursor node {{ {ANY_ITEM} }} }} pageInfo {{ {has_more} {cursor_field} }}"
            order = "orderBy: [{field: OWNER}, {field: TEXT, direction: DESC}]"
            document = f"query ($cursor: String) {{ items({paging}: $cursor, {order}) {{ {selection} }} }}"
            page_info = {has_more: True, cursor_field: None}
            while page_info[has_more]:
                response = await client.execute("reader", document, {"cursor": page_info[cursor_field]})
                pages.append(response["data"]["items"])
                page_info = pages[-1]["pageInfo"]
        pages_by_tenant.append(client.normalize(pages))
    assert len(pages_by_tenant[0]) > 4
    assert pages_by_tenant[0] == pages_by_tenant[1]
    document = f"query ($asOf: AsOf) {{ items(first: 99, asOf: $asOf) {{ nodes {{ {ANY_ITEM} }} }} }}"
    for name in clients[1].positions:
        past_items = []
        for client in clients:
            response = await client.execute("reader", document, {"asOf": {"position": client.positions[name]}})
            past_items.append(client.normalize(response))
        assert past_items[0] == past_items[1], name


@pytest.mark.slow
async def test_consolidation_hides_private_events(open_server: Callable[..., Any]) -> None:
    """The memories, links and mentions that consolidation creates are the same with and without the private events."""
    async with open_server(
        model=HashEmbedder(), consolidate=True, requests=REQUEST_LIMITS, schema=shared_schema()
    ) as server:
        clients = await create_tenant_pair(server, consolidate=True)
        items_by_tenant = []
        for client in clients:
            document = f"{{ items(first: 99) {{ nodes {{ {ITEM} }} }} }}"
            nodes = client.normalize((await client.execute("reader", document))["data"]["items"]["nodes"])
            items_by_tenant.append(sorted(nodes, key=repr))
    assert sum(node["kind"] == "Memory" for node in items_by_tenant[0]) == 7
    assert items_by_tenant[0] == items_by_tenant[1]


@uses_shared_tenants
@pytest.mark.slow
async def test_visibility_depends_on_owner_and_domain(clients: tuple[TenantClient, TenantClient]) -> None:
    """Items of the organization are visible to everyone. Items of an agent or a user are visible to their owner, and to
    principals that act for the owner."""
    document = "{ items(first: 100) { nodes { owner domain sharedBy } } }"
    visible = {}
    for caller in ("alice", "bob", "admin"):
        items = (await clients[0].execute(caller, document))["data"]["items"]["nodes"]
        visible[caller] = {(item["owner"], item["domain"]) for item in items if not item["sharedBy"]}
    shared = {("bob", "ORGANIZATION")}
    assert visible["alice"] == shared | {("alice", "USER"), ("team", "AGENT")}
    assert visible["bob"] == shared | {("bob", "USER"), ("bob", "AGENT")}
    assert visible["admin"] == visible["alice"] | visible["bob"]


@uses_shared_tenants
async def test_key_is_valid_only_for_its_own_tenant(clients: tuple[TenantClient, TenantClient]) -> None:
    """Neither the header for the tenant nor the role of the key changes that."""
    for caller in ("reader", "admin"):
        headers = {"authorization": f"Bearer {clients[0].keys[caller]}", "x-memql-tenant": clients[1].tenant}
        response = await clients[0].http.post("/graphql", json={"query": "{ position }"}, headers=headers)
        assert (response.status_code, response.json()["errors"][0]["extensions"]["code"]) == (403, "WRONG_TENANT")
    assert clients[0].tenant == PRIVATE_TENANT
