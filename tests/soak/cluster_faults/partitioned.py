"""Clients of one partitioned tenant, while its cluster fails: users chat, and the organization's documents change and
are erased.

Every request is repeated, with its idempotency key, until it succeeds. A user must see each document as soon as it is
acknowledged, and none whose erasure is. Users quote the documents in answers, which have to go with them.
"""

import asyncio
import itertools
import random
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from itertools import pairwise
from typing import Any

import httpx

from tests.harness.partitions import name_users

TENANT = "shop"
SECONDS_BETWEEN_TURNS, SECONDS_BETWEEN_CHANGES = 0.3, 0.3
TIMEOUT_SECONDS = 25.0

_RESULT = "__typename ... on Error { problems { code } retryable }"
CHAT = f"""mutation ($text: String!) {{ result: recordEvents(input: {{
    stream: {{key: "chat"}}, events: [{{content: $text}}], idempotencyKey: $text
}}) {{ {_RESULT} }} }}"""
CONTEXT = "query ($text: String!) { result: promptContext(input: {text: $text}) { text } }"
EVENTS = """query ($after: String) {
    result: events(first: 500, after: $after, where: {domain: {eq: USER}}) {
        nodes { content } pageInfo { endCursor hasNextPage }
    }
}"""
PUT = f"""mutation ($key: String!, $text: String!) {{ result: putDocument(input: {{
    key: $key, text: $text, domain: ORGANIZATION, idempotencyKey: $text
}}) {{ {_RESULT} ... on PutDocumentPayload {{ document {{ id }} }} }} }}"""
SECTIONS = """query ($word: String!) {
    result: events(first: 5, where: {domain: {eq: ORGANIZATION}, text: {contains: $word}}) { nodes { id } }
}"""
ANSWER = f"""mutation ($text: String!, $id: ID!) {{ result: recordAnswer(input: {{
    content: $text, givenItems: [{{id: $id, cited: true}}], idempotencyKey: $text
}}) {{ {_RESULT} }} }}"""
ERASE = f"""mutation ($id: ID!, $key: String!) {{
    result: erase(input: {{selection: {{ids: [$id]}}, idempotencyKey: $key}}) {{
        {_RESULT} ... on ErasePayload {{ purged unpurgedPlaces }}
    }}
}}"""


class PartitionedClients:
    """Two users of each partition, and an administrator. `choose_url` returns the URL of a node for each request."""

    def __init__(self, choose_url: Callable[[], str], chance: random.Random, partition_count: int) -> None:
        self.users = [*name_users(partition_count, "ann"), *name_users(partition_count, "ben")]
        self.codes: Counter[str] = Counter()
        self.acknowledged: defaultdict[str, dict[str, float]] = defaultdict(dict)
        """The messages of each user, with the times of their acknowledgements."""
        self.erasures: dict[str, list[str]] = {}
        """The words that only one erased document had, by its ID."""
        self.stale_count = self.change_count = 0
        self._choose_url, self._random = choose_url, chance
        self._http = httpx.AsyncClient(limits=httpx.Limits(max_connections=None), trust_env=False)
        self._is_ended = False
        self._tasks: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        await asyncio.gather(*(self._chat(user, "hello") for user in self.users))
        work = [*map(self._chat_continuously, self.users), self._change_continuously()]
        self._tasks = [asyncio.create_task(each) for each in work]

    async def execute(self, user: str | None, query: str, **variables: object) -> dict[str, Any]:
        """Repeat an operation of a user, or else of the administrator, until it succeeds."""
        headers = {"x-memql-tenant": TENANT} | ({"x-memql-principal": user} if user else {})
        while True:
            request = {"query": query, "variables": variables}
            try:
                response = await self._http.post(
                    self._choose_url(), json=request, headers=headers, timeout=TIMEOUT_SECONDS
                )
                body = response.json()
            except (httpx.TransportError, ValueError) as error:
                code = "connection refused" if isinstance(error, httpx.ConnectError) else type(error).__name__
            else:
                if "errors" in body:
                    code = body["errors"][0]["extensions"]["code"]
                    assert code not in ("INTERNAL", "GRAPHQL_INVALID"), body
                elif "problems" in body["data"]["result"]:
                    code = body["data"]["result"]["problems"][0]["code"]
                    assert body["data"]["result"]["__typename"] == "Unavailable", body
                else:
                    return dict(body["data"]["result"])
            self.codes[code] += 1
            await asyncio.sleep(0.1)

    async def _chat(self, user: str, text: str) -> None:
        await self.execute(user, CHAT, text=text)
        self.acknowledged[user][text] = time.monotonic()

    async def _chat_continuously(self, user: str) -> None:
        for number in itertools.takewhile(lambda _: not self._is_ended, itertools.count()):
            await self.execute(user, CONTEXT, text="Where is my parcel?")
            await self._chat(user, f"Parcel {number} of {user} is late.")
            await asyncio.sleep(SECONDS_BETWEEN_TURNS)

    async def _change_continuously(self) -> None:
        """Write each document twice, and erase two of three."""
        for number in itertools.takewhile(lambda _: not self._is_ended, itertools.count()):
            words = [f"quillon{number}x{version}" for version in (1, 2)]
            for word in words:
                text = f"# Depot\n\nThe code of the depot is {word}."
                id_ = (await self.execute(None, PUT, key=f"depot{number}", text=text))["document"]["id"]
                self.change_count += 1
                user = self._random.choice(self.users)
                sections = (await self.execute(user, SECTIONS, word=word))["nodes"]
                self.stale_count += not sections
                for section in sections[:1]:
                    await self.execute(user, ANSWER, text=f"It is {word}.", id=section["id"])
                await asyncio.sleep(SECONDS_BETWEEN_CHANGES)
            if number % 3 != 2:
                await self.execute(None, ERASE, id=id_, key=id_)
                self.erasures[id_] = words
                reader = self._random.choice(self.users)
                self.stale_count += bool((await self.execute(reader, SECTIONS, word=words[-1]))["nodes"])

    def find_longest_pause(self, start: float) -> float:
        """Return the longest time since `start` in which no message of some user was acknowledged."""
        times = ([each for each in own.values() if each > start] for own in self.acknowledged.values())
        return max(after - before for each in times for before, after in pairwise([start, *each, time.monotonic()]))

    async def stop(self) -> None:
        """Let all clients finish their current requests."""
        self._is_ended = True
        await asyncio.gather(*self._tasks)

    async def read_messages(self, user: str) -> Counter[str]:
        texts: Counter[str] = Counter()
        page: dict[str, Any] = {"hasNextPage": True, "endCursor": None}
        while page["hasNextPage"]:
            result = await self.execute(user, EVENTS, after=page["endCursor"])
            texts.update(node["content"] for node in result["nodes"])
            page = result["pageInfo"]
        return texts

    async def find_violations(self) -> bool:
        """Compare what users were told with what the cluster has. Return whether it broke a promise."""
        lost = doubled = 0
        for user, acknowledged in self.acknowledged.items():
            texts = await self.read_messages(user)
            lost += len(acknowledged.keys() - texts.keys())
            doubled += sum(count > 1 for count in texts.values())
        for id_ in self.erasures:
            while not (erasure := await self.execute(None, ERASE, id=id_, key=id_))["purged"]:
                print(f"{id_} is not purged yet from {erasure['unpurgedPlaces']}", file=sys.stderr)
        print(
            f"acknowledged {sum(map(len, self.acknowledged.values())):,} lost {lost} doubled {doubled}"
            f" documents: changes {self.change_count} erased {len(self.erasures)} stale {self.stale_count}"
        )
        return bool(lost or doubled or self.stale_count or not self.erasures)

    async def close(self) -> list[Exception]:
        """End all clients. Return the exceptions of those that have failed."""
        for task in self._tasks:
            task.cancel()
        results = await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._http.aclose()
        return [result for result in results if isinstance(result, Exception)]
