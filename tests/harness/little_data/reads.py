"""What the reads of all interfaces have in common: the choices of a request, and how its reply is judged."""

import random
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any

import httpx

from tests.harness.little_data.states import Caller, LittleTenant
from tests.harness.little_data.texts import choose_text

TIMES = ("2026-03-14T09:26:53+02:00", "2031-01-01T00:00:00Z", "1969-07-20T20:17:00Z")
KINDS = (["Memory"], ["Event", "Fact"], ["Task", "Entity"])
STATEMENTS = (
    "SEARCH m:Memory SIMILAR TO $text, MATCHES $text LIMIT 3 SCORE AS score RETURN m, score",
    "MATCH (n) WHERE n.id <> $text RETURN count(*) AS n, min(n.valid_from) AS first, avg(n.importance) AS mean",
    "SEARCH e:Event MATCHES $text RETURN e.content AS content",
    "MATCH (a)-[r]->(b) WHERE type(r) <> $text RETURN a.kind AS kind, collect(b.id) AS ids ORDER BY kind",
    "MATCH p = SHORTEST 1 (a:Entity {name: $text})-[*1..3]-(b) RETURN p",
    "MATCH (m:Memory) WITH HISTORY WHERE m.text CONTAINS $text RETURN m",
    "CALL db.schema() YIELD pattern, count WHERE pattern <> $text RETURN pattern, count",
)
"""Queries in MemQL, each with the parameter `text`."""

_OPTION_SHARE = 0.3
_FAILURE = re.compile(r"\bINTERNAL\b|internal error|Traceback")
_NOT_FOUND = re.compile(r"NOT_FOUND|NotFound|NO_CLUSTER|NO_TYPEDEFS|OTHER_OWNER|ERASED|there is no |nothing matches")
_NOT_ALLOWED = re.compile(r"FORBIDDEN|Forbidden|PARTITION_REQUIRED|USER_REQUIRED")


class Outcome(Enum):
    ANSWERED = auto()
    NOT_FOUND = auto()
    """The read has looked for an item. With little data, this is often the right answer."""
    NOT_ALLOWED = auto()
    """This caller lacks the right, or would have to name a user or a partition."""
    REFUSED = auto()
    FAILED = auto()


@dataclass(frozen=True)
class Reply:
    request: object
    text: str
    is_answer: bool
    has_crashed: bool = False

    @property
    def outcome(self) -> Outcome:
        if self.has_crashed or _FAILURE.search(self.text):
            return Outcome.FAILED
        if self.is_answer:
            return Outcome.ANSWERED
        if _NOT_ALLOWED.search(self.text):
            return Outcome.NOT_ALLOWED
        return Outcome.NOT_FOUND if _NOT_FOUND.search(self.text) else Outcome.REFUSED


@dataclass(frozen=True)
class Draw:
    """The choices for one request. They depend only on the names of the read and the state, and on its `number`."""

    tenant: LittleTenant
    http: httpx.Client
    caller: Caller
    text: str
    number: int
    seed: str

    @property
    def id(self) -> str:
        return self.choose("id", self.tenant.ids)

    @property
    def statement(self) -> str:
        return self.choose("statement", STATEMENTS)

    def choose(self, name: str, values: Sequence[Any]) -> Any:
        return random.Random(f"{self.seed} {self.number} {name}").choice(values)

    def choose_options(self, options: Mapping[str, Sequence[Any]]) -> dict[str, Any]:
        """Return some of the `options`, each with one of its values."""
        return {
            name: self.choose(name, values)
            for name, values in options.items()
            if random.Random(f"{self.seed} {self.number} has {name}").random() < _OPTION_SHARE
        }

    def send(self, method: str, path: str, **content: Any) -> httpx.Response:
        return self.http.request(method, self.tenant.url + path, headers=self.headers, **content)

    @property
    def headers(self) -> dict[str, str]:
        return {"accept": "application/json, text/event-stream", **self.tenant.headers_of(self.caller)}


class Input(Enum):
    """What varies between the requests of a read, apart from the caller."""

    NONE = auto()
    OPTIONS = auto()
    TEXT = auto()


@dataclass(frozen=True)
class Read:
    name: str
    send: Callable[[Draw], Reply]
    input: Input


def draw_requests(read: Read, tenant: LittleTenant, http: httpx.Client, count: int) -> Iterator[Draw]:
    """Yield the choices for `count` requests. The callers take turns, and meet each kind of text in time."""
    seed = f"{read.name} {tenant.state}"
    for number in range(count):
        caller = tenant.callers[number % len(tenant.callers)]
        yield Draw(tenant, http, caller, choose_text(number, seed), number, seed)
