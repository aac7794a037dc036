"""Subscribe to every subscription field of the GraphQL API, and record the messages."""

import asyncio
import json
import re
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from types import MappingProxyType
from typing import Any

import httpx

from engine.tenant.tenant import Tenant
from tests.harness.clients.field_queries import ANY_ITEM, ITEM, KIND_FIELDS
from tests.harness.servers.server_process import Socket, connect_websocket
from tests.harness.servers.tenant_pair import TenantClient

ERROR = "__typename ... on Error { message problems { code message place hint } }"
MESSAGE = f"{ERROR} ... on Message {{ cursor }} ... on ResumeAfter {{ after endReason }}"
CHANGE = f"{MESSAGE} ... on ChangeMessage {{ action id matches actor command reason recordedAt position }}"
BEFORE = "before { id version ... on Item { properties } }"
END = "{ id kind }"
RELATION = f"id version weight properties source {END} target {END} history {{ version weight }}"
SELECTIONS: Mapping[str, str] = {
    "itemChanged": f"... on ItemChanged {{ item {{ {ANY_ITEM} }} {BEFORE} }}",
    "memoryChanged": f"... on MemoryChanged {{ memory {{ {ITEM} {KIND_FIELDS['Memory']} }} {BEFORE} }}",
    "factChanged": f"... on FactChanged {{ fact {{ {ITEM} {KIND_FIELDS['Fact']} }} {BEFORE} }}",
    "proposalChanged": f"... on ProposalChanged {{ proposal {{ {ITEM} {KIND_FIELDS['Proposal']} }} {BEFORE} }}",
    "insightChanged": f"... on InsightChanged {{ insight {{ {ITEM} {KIND_FIELDS['Insight']} }} {BEFORE} }}",
    "goalChanged": f"... on GoalChanged {{ goal {{ {ITEM} {KIND_FIELDS['Goal']} }} {BEFORE} }}",
    "taskChanged": f"... on TaskChanged {{ task {{ {ITEM} {KIND_FIELDS['Task']} }} {BEFORE} }}",
    "relationChanged": f"... on RelationChanged {{ relation {{ {RELATION} }} before {{ version weight }} }}",
    "answerOutdated": f"... on AnswerOutdated {{ changedIds reason answer {{ {ITEM} {KIND_FIELDS['AgentAnswer']} }} }}",
    "auditRecorded": "... on RecordAudited { position recordedAt actor command ids reason }",
    "reminders": f"... on RemindersDue {{ position reminders {{ time isDue item {{ {ANY_ITEM} }} }} }}",
    "memqlLive": """
        ... on LiveSnapshot { position columns { name } ordered notices resetReason rows { key place row } }
        ... on LiveDelta { position added { key place row } changed { key place row } removed }
    """,
    "searchStream": "... on SearchResults { complete results { totalCount notices nodes { id } } }",
}
"""The fields to select from the messages of each subscription."""
ARGUMENTS: Mapping[str, Sequence[str]] = {
    "itemChanged": (
        "", 'kinds: ["Memory", "Stream", "Entity"]', 'where: {relations: {some: {other: {owner: {eq: "bob"}}}}}',
        'where: {relations: {some: {other: {domain: {eq: AGENT}}}}}', 'where: {tags: {has: "hidden"}}',
    ),
    "memoryChanged": ("", 'where: {not: {text: {contains: "tea"}}}'),
    "insightChanged": ("", 'where: {relations: {kinds: ["SUPPORTS"], none: {other: {owner: {eq: "bob"}}}}}'),
    "goalChanged": ("",),
    "factChanged": ("",),
    "proposalChanged": ("", 'where: {text: {contains: "pot"}}'),
    "taskChanged": ("", "where: {status: {eq: DONE}}"),
    "relationChanged": (
        "", 'kinds: ["SUPPORTS"]', 'where: {either: ["%private-recipe"]}', 'where: {either: ["%office"]}',
        "where: {weight: {gt: 0.5}}",
    ),
    "auditRecorded": ("", 'actors: ["bob"]', 'commands: ["rememberInsight", "forgetItem"]'),
    "answerOutdated": ("",),
    "reminders": ("", 'assignee: "bob"'),
    "memqlLive": tuple(
        f'query: """LIVE {text}"""'
        for text in (
            "MATCH (n) RETURN count(*) AS n",
            "MATCH (m:Memory) RETURN m.id AS id, m.text AS text ORDER BY m.text",
            "MATCH (a)-[r]->(b) RETURN a.kind AS a, type(r) AS kind, count(*) AS n",
            "MATCH (m {id: '%office'})-[r]-(x) RETURN r.weight AS weight, x.kind AS kind",
            "MATCH (m {id: '%private-recipe'}) RETURN m.importance AS importance",
            "MATCH (g:Goal) RETURN COUNT { MATCH (g)<-[:PART_OF]-(:Task) } AS n, g.title AS title",
            "MATCH (i:Insight) RETURN i.text AS text, EXISTS { MATCH (i)-[:DERIVED_FROM]->(:Memory) } AS made",
        )
    ),
    "searchStream": ('input: {text: "secret tea recipe"}', 'input: {text: "Zanzibar", near: ["%private-ada"]}'),
}  # fmt: skip
"""The arguments with which each field is subscribed to."""


def subscription_documents(cursors: Mapping[str, str]) -> dict[str, str]:
    """Return the document of each subscription by its name. Subscriptions with a cursor in `cursors` resume after
    it."""
    documents = {}
    for field, argument_lists in ARGUMENTS.items():
        for field_arguments in argument_lists:
            name = f"{field} {field_arguments}"
            after = f'after: "{cursors[name]}"' if name in cursors else ""
            arguments = f"({field_arguments} {after})" if field_arguments or after else ""
            fields = CHANGE if "Changed" in field else ERROR if field == "searchStream" else MESSAGE
            documents[name] = f"subscription {{ {field}{arguments} {{ {fields} {SELECTIONS[field]} }} }}"
    return documents


class MessageRecorder:
    """Subscribes one caller to all fields of one tenant, and records the messages. Each field is also subscribed to
    over server-sent events."""

    def __init__(
        self, client: TenantClient, caller: str, url: str, cursors: Mapping[str, str] = MappingProxyType({})
    ) -> None:
        self.client, self.caller, self.url, self._cursors = client, caller, url, cursors
        self.messages: dict[str, list[Any]] = {}
        self.message_count = 0

    @asynccontextmanager
    async def subscribe(self) -> AsyncIterator[None]:
        """Keep the subscriptions open while the block runs."""
        async with AsyncExitStack() as stack:
            authorization = f"Bearer {self.client.keys[self.caller]}"
            socket = await stack.enter_async_context(connect_websocket(self.url, {"authorization": authorization}))
            headers = {"authorization": authorization, "accept": "text/event-stream"}
            http = await stack.enter_async_context(httpx.AsyncClient(timeout=None, headers=headers))
            tasks = [asyncio.create_task(self._read_websocket(socket))]
            for name, document in subscription_documents(self._cursors).items():
                payload = {"query": self.client.resolve_names(document)}
                self.messages[name] = []
                await socket.send({"type": "subscribe", "id": name, "payload": payload})
                if name in (f"{field} " for field in ARGUMENTS):
                    self.messages[f"events of {name}"] = []
                    tasks.append(asyncio.create_task(self._read_events(http, f"events of {name}", payload)))
            try:
                yield
            finally:
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)

    async def _read_websocket(self, socket: Socket) -> None:
        while True:
            message = await socket.next(3_600)
            self._add_message(message["id"], {key: message.get(key) for key in ("type", "payload")})

    async def _read_events(self, http: httpx.AsyncClient, name: str, payload: Mapping[str, Any]) -> None:
        async with http.stream("POST", self.url, json=payload) as response:
            async for line in response.aiter_lines():
                if line.startswith("data: {"):
                    self._add_message(name, {"type": "next", "payload": json.loads(line.removeprefix("data: "))})
                elif line == "event: complete":
                    self._add_message(name, {"type": "complete", "payload": None})

    def _add_message(self, name: str, message: Any) -> None:
        self.message_count += 1
        self.messages[name].append(message)

    def start_cursors(self) -> dict[str, str]:
        """Return the cursors of the first messages, for the subscriptions that have one."""
        starts = {name: messages[0] for name, messages in self.messages.items() if messages[0]["type"] == "next"}
        data = {name: next(iter((first["payload"].get("data") or {"": {}}).values())) for name, first in starts.items()}
        return {name: fields["cursor"] for name, fields in data.items() if "cursor" in fields}

    def normalized_messages(self) -> dict[str, Any]:
        """Return the messages without the values that differ by design. Of a cursor, only the place of the change in
        its record remains. The keys of rows of live queries are replaced by numbers."""
        return {name: self.client.normalize(_number_row_keys(messages)) for name, messages in self.messages.items()}


def _number_row_keys(messages: list[Any]) -> Any:
    keys: dict[str, str] = {}

    def replace_keys(part: Any, name: str = "") -> Any:
        match part:
            case dict():
                return {key: replace_keys(value, key) for key, value in part.items()} | _place_in_record(part)
            case list():
                return [replace_keys(each, name) for each in part]
            case str() if name in ("key", "removed"):
                return keys.setdefault(part, f"row {len(keys)}")
        return part

    return replace_keys(messages)


def _place_in_record(message: dict[str, Any]) -> dict[str, Any]:
    match = re.fullmatch(r"c1-\d+(-\d{1,9})", str(message.get("cursor")))
    return {"place": match[1]} if match else {}


async def wait_until_quiet(recorders: Sequence[MessageRecorder], seconds: float = 0.6) -> None:
    """Wait until all live queries have run, and no recorder has received a message for this number of seconds."""
    for recorder in recorders:
        with recorder.client.tenants.use(recorder.client.tenant) as tenant:
            assert isinstance(tenant, Tenant)
            live_queries = tenant.live_queries
        while not live_queries.is_idle:  # noqa: ASYNC110 - they run on a thread
            await asyncio.sleep(0.05)
    message_count = -1
    while message_count < sum(recorder.message_count for recorder in recorders):
        message_count = sum(recorder.message_count for recorder in recorders)
        await asyncio.sleep(seconds)
