"""The states in which every application begins, each in a tenant of its own, and those who read them."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from memql.client import Database
from memql.client.local_server import LOG_FILE
from tests.harness.partitions import open_tenant
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.rest_clients import create_key

TYPES = Path(__file__).with_name("types.graphql").read_text("utf-8")
USER, OTHER_USER = "ann", "bob"
RECORD_KEY = "QX41"

_UNKNOWN_ULID = "01JZZZZZZZZZZZZZZZZZZZZZZZ"
_MESSAGES = (
    "I live in Porto, and I am allergic to peanuts.",
    "I have to call the dentist on Friday.",
    "I paid 240 euros for booking QX41 on 3 March.",
)
"""They are model-written, and give memories, facts, entities, a task and an amount."""
_SETTINGS = {"requests.cost": 10**9, "requests.cost_per_minute": 0}
"""A read selects more fields than an application would. A rate would refuse more on a faster machine."""


class State(StrEnum):
    EMPTY_TENANT = "empty-tenant"
    ONLY_TYPES = "only-types"
    """The empty tenant of the typed API. All later states have these types too."""
    NO_ITEMS = "no-items"
    """Only another user has items."""
    ONLY_RECORD = "only-record"
    ALL_ERASED = "all-erased"


@dataclass(frozen=True)
class Caller:
    """`acts_for` is the user whom a service names."""

    name: str
    key: str
    acts_for: str | None = None

    @property
    def headers(self) -> dict[str, str]:
        principal = {"x-memql-principal": self.acts_for} if self.acts_for else {}
        return {"authorization": f"Bearer {self.key}", **principal}


@dataclass(frozen=True)
class LittleTenant:
    """`ids` are those that an application could have: of the record, of another user's items, or of erased ones."""

    state: State
    database: Database
    name: str
    callers: tuple[Caller, ...]
    ids: tuple[str, ...]

    @property
    def url(self) -> str:
        return self.database.url.removesuffix("/graphql")

    @property
    def has_types(self) -> bool:
        return self.state is not State.EMPTY_TENANT

    @property
    def event_ids(self) -> list[str]:
        return [id_ for id_ in self.ids if id_.startswith("evt_")] or [f"evt_{_UNKNOWN_ULID}"]

    def headers_of(self, caller: Caller) -> dict[str, str]:
        return {"x-memql-tenant": self.name, **caller.headers}


def open_server(settings: dict[str, object] | None = None) -> Database:
    """Start a server with the default embedder and parser, whose log has only what its caller causes."""
    return open_with_defaults(settings=_SETTINGS | (settings or {}))


def read_log(server: Database) -> str:
    return (server.path / LOG_FILE).read_text("utf-8")


def find_logged_failures(log: str) -> list[str]:
    """Return the entries of a log that tell of an error. A worker's failure reaches no response."""
    return [line for line in log.splitlines() if "Traceback" in line or '"level":"error"' in line.replace(" ", "")]


@contextmanager
def open_state(server: Database, state: State, partitions: int | None = None) -> Iterator[LittleTenant]:
    with open_tenant(server, partitions) as database:
        ids = _fill(database, state)

        service_key = create_key(database, "app", "SERVICE")
        callers = (
            Caller("user", create_key(database, USER, "USER")),
            Caller("administrator", (server.path / "admin.key").read_text().strip()),
            Caller("service for the user", service_key, acts_for=USER),
            Caller("service", service_key),
        )
        yield LittleTenant(state, database, database.tenant_name, callers, tuple(ids or [f"mem_{_UNKNOWN_ULID}"]))


def _fill(database: Database, state: State) -> list[str]:
    """Bring a new tenant into a state. Return the IDs of what was written."""
    if state is State.EMPTY_TENANT:
        return []
    database.apply_typedefs(TYPES)
    if state is State.ONLY_TYPES:
        return []

    writer = database.user(OTHER_USER if state is State.NO_ITEMS else USER)
    writer.execute("CREATE (:Booking {code: $code})", code=RECORD_KEY)
    if state is not State.ONLY_RECORD:
        writer.add([{"role": "user", "content": text} for text in _MESSAGES])

    # This waits until the messages are consolidated.
    ids = [row["id"] for row in writer.query("MATCH (n) RETURN elementId(n) AS id ORDER BY id")]
    if state is State.ALL_ERASED:
        database.erase_user(USER)
        assert not list(writer.query("MATCH (n) RETURN n"))
    return ids
