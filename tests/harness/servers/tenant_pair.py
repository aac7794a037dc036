"""Two tenants with the same history, except for Bob's private items: the tenant `with` has them, and `without` never
had them. A caller who may not see them must get the same responses from both.

Values that differ by design are normalized before responses are compared. IDs are replaced by names, and positions,
times, cursors and milliseconds by a placeholder, since they depend on everything that happens in a tenant. In
`without`, the name of a private item stands for an ID that never existed.
"""

import asyncio
import re
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from difflib import unified_diff
from pprint import pformat
from typing import Any

import httpx

from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from tests.harness.stored_kinds import DeclareKind, store_kind_in
from tests.harness.waiting import MAX_SECONDS

PRIVATE_TENANT, PUBLIC_TENANT = "with", "without"
ROLES = ("reader", "member", "curator")
PRIVATE_PREFIX = "private"

_ID = re.compile(r"\b([a-z]{2,12})_[0-9A-HJKMNP-TV-Z]{26}\b")
_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
_VARIABLE_TEXTS = (
    (re.compile(r" +\d+(\.\d+)? ms\b"), " ~ ms"),
    (re.compile(r"\bpositions? [\d,]+"), "position ~"),
    (re.compile(r"\bat [\d,]+\b(?=;| of)"), "at ~"),
)
_VARIABLE_FIELDS = frozenset(
    "position recordedAt recorded_at retiredAt validFrom valid_from validTo cursor startCursor endCursor requestId ms "
    "totalMs createdAt usedAt secret follows at".split()
)
"""Fields whose values depend on positions, times or random numbers."""

Step = tuple[str, str, str, Mapping[str, Any]]
"""The caller, the name of the created item, the mutation and its input. Items whose names begin with `private` are
Bob's private ones."""

ADA = "Ada prefers green tea in the morning"


def link(source: str, kind: str, target: str, **fields: Any) -> Mapping[str, Any]:
    """Return the input of the mutation `link` between two items."""
    return {"source": {"id": source}, "kind": kind, "target": {"id": target}, **fields}


def derived_from(source: str) -> Mapping[str, Any]:
    return {"kind": "DERIVED_FROM", "target": {"id": source}}


def given(*ids: str) -> Sequence[Mapping[str, str]]:
    return [{"id": id_, "label": str(number)} for number, id_ in enumerate(ids, 1)]


PRIVATE_SOURCE = derived_from("%private-said")

STORE_KIND = "store a kind"
"""Stands for the mutation of a step that has none."""

HISTORY: Sequence[Step] = (
    ("bob", "private-said", "recordEvents",
     {"stream": {"key": "chat"},
      "events": [{"content": "Bob hides the tea in the cellar"}, {"content": "nobody knows of it"}]}),
    ("alice", "said", "recordEvents",
     {"stream": {"key": "chat"}, "events": [{"content": "Ada prefers green tea", "externalKey": "e1", "author": "Ada"},
                                   {"content": "she moved to Oslo in spring"}]}),
    ("bob", "town", "recordEvents",
     {"stream": {"key": "town", "domain": "ORGANIZATION"},
      "events": [{"content": "the office opens at nine and serves tea"}]}),
    ("bob", "private-recipe", "remember",
     {"text": "the secret tea recipe of the cellar", "domain": "AGENT", "externalKey": "k1", "tags": ["hidden"],
      "links": [derived_from("%private-said")]}),
    ("alice", "tea", "remember",
     {"text": ADA, "externalKey": "k1", "tags": ["drinks"], "importance": 0.5,
      "links": [derived_from("%said")]}),
    ("bob", "office", "remember",
     {"text": "the office serves tea at nine", "domain": "ORGANIZATION", "confidence": 0.9,
      "links": [derived_from("%town")]}),
    ("alice", "team", "remember", {"text": "the team drinks coffee", "owner": "team", "domain": "AGENT"}),
    ("bob", "private-ada", "rememberEntity", {"name": "Ada", "aliases": ["the countess"], "category": "person"}),
    ("alice", "ada", "rememberEntity", {"name": "Ada", "category": "person"}),
    ("bob", "oslo", "rememberEntity", {"name": "Oslo", "domain": "ORGANIZATION", "category": "place"}),
    ("bob", "private-zanzibar", "rememberEntity", {"name": "Zanzibar", "domain": "AGENT"}),
    ("bob", "private-voyage", "remember",
     {"text": "a ship sails from Oslo to Zanzibar", "domain": "AGENT",
      "links": [{"kind": "MENTIONS", "target": {"id": id_}} for id_ in ("%oslo", "%private-zanzibar")]}),
    ("alice", "fact", "rememberFact",
     {"subject": {"id": "%ada"}, "predicate": "lives_in", "object": "Oslo", "objectEntity": {"id": "%oslo"},
      "links": [derived_from("%said")]}),
    ("bob", "private-fact", "rememberFact",
     {"subject": {"id": "%private-ada"}, "predicate": "likes", "object": "secrets", "links": [PRIVATE_SOURCE]}),
    ("bob", "private-fact-of-all", "rememberFact",
     {"subject": {"id": "%oslo"}, "predicate": "has", "object": "a cellar", "links": [PRIVATE_SOURCE]}),
    ("bob", "private-proposal", "propose",
     {"text": "buy the largest cup", "command": "rememberTask", "input": {"title": "buy the largest cup"}}),
    ("alice", "proposal", "propose",
     {"text": "visit Oslo", "command": "rememberTask", "input": {"title": "visit Oslo"}}),
    ("alice", "about", "link", link("%tea", "ABOUT", "%ada", weight=0.7)),
    ("alice", "mentions", "link", link("%tea", "MENTIONS", "%oslo")),
    ("bob", "private-about", "link", link("%office", "ABOUT", "%private-ada")),
    ("bob", "private-supports", "link", link("%private-recipe", "SUPPORTS", "%office")),
    ("bob", "insight", "rememberInsight",
     {"text": "everybody likes tea", "domain": "ORGANIZATION",
      "links": [derived_from("%office"), derived_from("%private-recipe")]}),
    ("bob", "private-goal", "rememberGoal", {"title": "drink all the tea", "status": "ACTIVE"}),
    ("alice", "goal", "rememberGoal", {"title": "drink less tea", "status": "ACTIVE"}),
    ("alice", "task", "rememberTask", {"title": "buy a smaller cup", "partOf": {"id": "%goal"}}),
    ("bob", "private-task", "rememberTask", {"title": "buy the largest cup", "partOf": {"id": "%private-goal"}}),
    ("admin", "kind", STORE_KIND, {"name": "Paper", "text": "title", "properties": {"title": "string"}}),
    ("bob", "private-paper", "rememberItem", {"kind": "Paper", "properties": {"title": "on hiding tea"}}),
    ("bob", "paper", "rememberItem",
     {"kind": "Paper", "domain": "ORGANIZATION", "properties": {"title": "on serving tea"}, "labels": ["Paper"]}),
    ("alice", "tea", "correctItem", {"id": "%tea", "set": {"importance": 0.8}, "reason": "she said so again"}),
    ("bob", "private-recipe", "correctItem", {"id": "%private-recipe", "set": {"importance": 1.0}}),
    ("bob", "old", "remember", {"text": "the office serves water", "domain": "ORGANIZATION"}),
    ("bob", "private-answer", "recordAnswer",
     {"content": "water [1], or a secret [2]", "givenItems": given("%old", "%private-recipe", "%office")}),
    ("bob", "private-reply", "recordAnswer", {"content": "Bob asked for tea", "givenItems": given("%office", "%oslo")}),
    ("alice", "answer", "recordAnswer",
     {"content": "water or tea", "stream": {"key": "chat"}, "givenItems": given("%old", "%tea", "%fact", "%office")}),
    ("bob", "old", "supersedeItem", {"id": "%old", "by": {"id": "%office"}, "reason": "they bought tea"}),
    ("bob", "private-manual", "putDocument", {"key": "manual", "text": "# Hiding\n\nHide the tea well."}),
    ("bob", "private-gone", "remember", {"text": "a tea that is gone", "domain": "USER"}),
    ("bob", "private-gone", "forgetItem", {"id": "%private-gone", "reason": "nobody shall drink the tea"}),
    ("bob", "plan", "rememberGoal",
     {"title": "tea for all", "status": "ACTIVE", "domain": "ORGANIZATION", "priority": 2}),
    ("bob", "step", "rememberTask",
     {"title": "find a larger pot", "partOf": {"id": "%plan"}, "domain": "ORGANIZATION", "status": "OPEN"}),
    ("bob", "private-step", "rememberTask", {"title": "hide the pot", "partOf": {"id": "%plan"}}),
    ("bob", "needs", "link", link("%plan", "DEPENDS_ON", "%step")),
    ("bob", "private-needs", "link", link("%plan", "DEPENDS_ON", "%private-goal")),
    ("bob", "supports", "link", link("%office", "SUPPORTS", "%insight", weight=0.3)),
    ("bob", "private-hints", "link", link("%private-recipe", "SUPPORTS", "%insight")),
    ("alice", "doubts", "link", link("%tea", "CONTRADICTS", "%insight")),
    ("bob", "private-doubts", "link", link("%private-recipe", "CONTRADICTS", "%insight")),
    ("bob", "private-mentions", "link", link("%private-recipe", "MENTIONS", "%oslo")),
    ("bob", "supports", "correctRelation", {"id": "%supports", "weight": 0.6, "reason": "the office is sure"}),
    ("bob", "private-about", "correctRelation",
     {"id": "%private-about", "weight": 0.1, "reason": "she knows too much"}),
    ("bob", "private-hints", "forgetRelation", {"id": "%private-hints", "reason": "it gives the cellar away"}),
    ("bob", "private-cellar", "createStream", {"name": "cellar"}),
    ("bob", "private-first", "remember", {"text": "a first secret", "domain": "AGENT"}),
    ("bob", "private-first", "supersedeItem",
     {"id": "%private-first", "by": {"id": "%private-recipe"}, "reason": "the better secret"}),
    ("bob", "private-burnt", "remember", {"text": "a recipe that is ashes"}),
    ("bob", "burnt", "remember", {"text": "an office that is ashes", "domain": "ORGANIZATION"}),
    ("bob", "private-burnt", "erase", {"selection": {"ids": ["%private-burnt"]}}),
    ("bob", "burnt", "erase", {"selection": {"ids": ["%burnt"]}}),
    # Bob shares one memory of a private source with Alice, and has shared all of them for a while.
    ("admin", "label", "declareLabel", {"label": "Lent"}),
    ("bob", "lent", "remember", {"text": "a lent tea recipe", "labels": ["Lent"]}),
    ("bob", "private-source", "link", link("%lent", "DERIVED_FROM", "%private-said")),
    ("bob", "private-lent", "link", link("%lent", "SUPPORTS", "%private-recipe")),
    ("bob", "grant", "createGrant", {"recipient": "alice", "labels": ["Lent"]}),
    ("bob", "private-grant", "createGrant", {"recipient": "carol", "kinds": ["Memory", "Fact"]}),
    ("bob", "private-block", "blockSharer", {"sharer": "alice"}),
    ("bob", "revoked", "createGrant", {"organization": True, "kinds": ["Memory", "Fact"], "includeSources": True}),
    ("bob", "revoked", "revokeGrant", {"id": "%revoked"}),
    # These statements change both visible and private memories and relations.
    ("bob", "stated", "memqlWrite",
     {"statement": "MATCH (m:Memory) WHERE m.owner = 'bob' CORRECT m SET m.confidence = 0.7"}),
    ("bob", "unsaid", "memqlWrite",
     {"statement": "MATCH (m {id: '%office'})-[r:ABOUT|SUPPORTS]->(x) CORRECT r SET r.weight = 0.5"}),
    ("bob", "theme", "rememberInsight",
     {"text": "tea is a matter of trust", "domain": "ORGANIZATION", "reason": "it shows",
      "links": [derived_from("%private-recipe"), derived_from("%office")]}),
)  # fmt: skip

_ID_PREFIXES = {"said": "evt", "ada": "ent", "zanzibar": "ent", "goal": "goal", "task": "task", "step": "task",
           "paper": "paper", "about": "rel", "supports": "rel", "needs": "rel", "hints": "rel", "doubts": "rel",
           "mentions": "rel", "cellar": "str", "fact": "fact", "proposal": "prop", "answer": "ans",
           "reply": "ans", "grant": "grant"}  # fmt: skip
"""Prefixes of the IDs that stand for items that a tenant doesn't have."""

RECEIPT_FIELDS = (
    "__typename ... on Receipt { ids repeated position } ... on Error { message problems { code message place hint } }"
)
PAYLOAD_FIELDS: Mapping[str, str] = {
    "writeBatch": "... on WriteBatchPayload { position results { ... on Receipt { ids } } }",
    "memqlWrite": "... on MemqlResult { receipt { ids position } }",
}
"""The fields to select from payloads without a receipt of their own."""


@dataclass(slots=True)
class TenantClient:
    """A client of one of the two tenants, with an API key for each caller."""

    http: httpx.AsyncClient
    tenants: TenantRegistry
    tenant: str
    keys: dict[str, str] = field(default_factory=dict)
    ids: dict[str, str] = field(default_factory=dict)
    positions: dict[str, int] = field(default_factory=dict)

    def id_of(self, name: str) -> str:
        """Return the ID of the item with this name, or an ID that doesn't exist."""
        if name in self.ids:
            return self.ids[name]
        kind = _ID_PREFIXES.get(name.removeprefix("private-"), "mem")
        return f"{kind}_{zlib.crc32(name.encode()):026d}"

    def resolve_names(self, value: Any) -> Any:
        """Replace names after a percent sign by the IDs of this tenant."""
        if isinstance(value, str):
            return re.sub(r"%([a-z]+(?:-[a-z]+)*)", lambda match: self.id_of(match[1]), value)
        if isinstance(value, Mapping):
            return {name: self.resolve_names(member) for name, member in value.items()}
        if isinstance(value, list | tuple):
            return [self.resolve_names(each) for each in value]
        return value

    async def execute(self, caller: str, document: str, variables: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Run an operation, and return the whole body of the response."""
        body = {"query": self.resolve_names(document), "variables": self.resolve_names(variables or {})}
        headers = {"authorization": f"Bearer {self.keys[caller]}"}
        response: dict[str, Any] = (await self.http.post("/graphql", json=body, headers=headers)).json()
        return response

    async def run_mutation(
        self, caller: str, mutation: str, input_: Mapping[str, Any], selection: str = RECEIPT_FIELDS
    ) -> dict[str, Any]:
        input_type = f"{mutation[0].upper()}{mutation[1:]}Input"
        document = f"mutation ($input: {input_type}!) {{ answer: {mutation}(input: $input) {{ {selection} }} }}"
        return await self.execute(caller, document, {"input": input_})

    async def apply_history(self, *, consolidate: bool = False) -> None:
        """Run all steps of the history, and wait until all stores have them.

        With `consolidate`, wait for the memories after each step, so that they are the same every time.
        """
        for step in HISTORY:
            await self.apply_step(step)
            if consolidate:
                await self.execute("admin", "{ position(waitForMemories: true) }")
        await self.wait_for_stores()

    async def apply_step(self, step: Step) -> None:
        """Run one step. In the tenant without private items, private steps are skipped and links to private items are
        left out."""
        caller, name, mutation, input_ = step
        if mutation == STORE_KIND:
            self.positions[name] = (await store_kind_in(self.tenants, self.tenant, DeclareKind(**input_))).position
            return
        if self.tenant == PUBLIC_TENANT:
            if name.startswith(PRIVATE_PREFIX):
                return
            input_ = {
                key: _without_private(value) if isinstance(value, list) else value for key, value in input_.items()
            }
        payload = (
            (await self.run_mutation(caller, mutation, input_, PAYLOAD_FIELDS.get(mutation, RECEIPT_FIELDS)))
            .get("data", {})
            .get("answer", {})
        )
        payload = payload.get("receipt") or payload
        ids = payload.get("ids", [each["ids"][0] for each in payload.get("results", ())])
        assert "position" in payload, (name, payload)
        self.positions[name] = payload["position"]
        if ids and mutation != "memqlWrite":
            self.ids[name] = ids[-1] if mutation == "writeBatch" else ids[0]

    async def wait_for_stores(self) -> None:
        """Wait until all stores have everything that was written. Otherwise responses would depend on the slowest
        store."""

        def wait() -> bool:
            with self.tenants.use(self.tenant) as tenant:
                return isinstance(tenant, Tenant) and tenant.wait_for_stores(MAX_SECONDS)

        assert await asyncio.to_thread(wait)

    def normalize(self, response: Any) -> Any:
        """Return the response without the values that differ by design."""
        names = {id_: f"%{name}" for name, id_ in self.ids.items()}
        names |= {self.id_of(name): f"%{name}" for _, name, _, _ in HISTORY}
        return _normalize(response, names, self.tenant)


def _without_private(entries: list[Any]) -> list[Any]:
    """Return the links or inputs that don't refer to private items."""
    return [entry for entry in entries if PRIVATE_PREFIX not in repr(entry)]


def _normalize(data: Any, names: Mapping[str, str], tenant: str) -> Any:
    match data:
        case {"signal": "text" | "stream" | "TEXT" | "STREAM", **part}:
            # The weight of a word depends on the texts of the whole tenant, as docs/reference/security.md explains.
            return {"signal": data["signal"], "rank": part["rank"]}
        case dict():
            return {
                name: "~" if name in _VARIABLE_FIELDS and value is not None else _normalize(value, names, tenant)
                for name, value in data.items()
            }
        case list():
            return [_normalize(each, names, tenant) for each in data]
        case str():
            text = _ID.sub(lambda match: names.get(match[0], f"<{match[1]}>"), data)
            text = _TIME.sub("<time>", text)
            for pattern, replacement in _VARIABLE_TEXTS:
                text = pattern.sub(replacement, text)
            return "<tenant>" if text == tenant else text
    return data


async def create_keys(server: Any, client: TenantClient) -> None:
    """Create keys for Alice in three roles and as a member of her team, for Bob, and for an administrator."""
    key_specs = [(role, "alice", role.upper(), ["team"]) for role in ROLES]
    key_specs += [("alice", "alice", "MEMBER", ["team"]), ("bob", "bob", "MEMBER", []), ("admin", "root", "ADMIN", [])]
    document = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"
    for name, principal, role, owners in key_specs:
        key_input = {"name": name, "principal": principal, "role": role, "owners": owners}
        client.keys[name] = (await server.ask(document, client.tenant, input=key_input))["createKey"]["secret"]


async def create_tenant_pair(server: Any, *, consolidate: bool = False) -> tuple[TenantClient, TenantClient]:
    """Create both tenants with their keys and their history."""
    clients = (
        TenantClient(server.http, server.tenants, PRIVATE_TENANT),
        TenantClient(server.http, server.tenants, PUBLIC_TENANT),
    )
    for client in clients:
        server.tenants.create(client.tenant)
        await create_keys(server, client)
        await client.apply_history(consolidate=consolidate)
    return clients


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
