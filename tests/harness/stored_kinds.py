"""Give tenants declared kinds. Journals have the record `DeclareKind`, but no command of the product writes it."""

import asyncio
import sys
import uuid
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import memql
from engine.database.write.committer import Committer
from engine.database.write.decide.decision import Decision
from engine.database.write.prepared_decision import PreparedDecision, ReadSet
from engine.limits import Limits
from engine.model.commands import Command, CommandRequest
from engine.model.events import KindDeclared
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.client import Database
from memql.errors import Refusal, conflict
from tests.harness.ledger import Ledger
from tests.harness.waiting import MAX_SECONDS

_ADMINISTRATOR = Principal("usr_admin", admin=True)


class DeclareKind(Command):
    """The record has the name of this class. `properties` has their types, and `text` names the one that search uses.
    IDs begin with `prefix`, or else with the name in lower case."""

    name: str
    properties: Mapping[str, str] = {}
    text: str = ""
    prefix: str = ""
    description: str = ""


def write_requests(committer: Committer, requests: Sequence[CommandRequest]) -> list[Receipt | Refusal]:
    """Commit commands together, of which some may be `DeclareKind`."""
    return committer.write_prepared([(request, _prepare(committer, request.command)) for request in requests])


def _prepare(committer: Committer, command: Command) -> PreparedDecision | None:
    if not isinstance(command, DeclareKind):
        return None

    properties = tuple((name, type_name, "") for name, type_name in command.properties.items())
    prefix = command.prefix or command.name.lower()
    result: Decision | Refusal = Decision(
        (KindDeclared(command.name, prefix, command.text, properties, command.description),)
    )
    if committer.catalog.is_declared(command.name):
        result = conflict("KIND_EXISTS", f"the kind `{command.name}` exists already", "name", "declare it once")

    # No record may outdate it, since the committer can't decide it again.
    return PreparedDecision(result, ReadSet(sys.maxsize), 0)


def write_any(tenant: Tenant, command: Command, principal: Principal, key: str | None = None) -> Receipt | Refusal:
    """Write a command like `Tenant.write_sync`, also if it is `DeclareKind`."""
    if isinstance(command, DeclareKind):
        return write_requests(tenant.committer, [CommandRequest(command, principal, key)])[0]
    return tenant.write_sync(command, principal, key)


def store_kind(tenant: Tenant | Ledger, kind: DeclareKind, key: str | None = None) -> Receipt:
    (receipt,) = write_requests(tenant.committer, [CommandRequest(kind, _ADMINISTRATOR, key)])
    assert isinstance(receipt, Receipt), receipt
    return receipt


async def store_kind_in(tenants: TenantRegistry, name: str, kind: DeclareKind) -> Receipt:
    """Store a kind in a tenant of a server that runs in this process."""

    def store() -> Receipt:
        with tenants.use(name) as tenant:
            return store_kind(unwrap(tenant), kind)

    return await asyncio.to_thread(store)


def store_tenant(data: Path, name: str, *kinds: DeclareKind) -> None:
    """Put a tenant with these kinds into the data directory of a server, which may be running."""
    with TemporaryDirectory(dir=data.parent) as folder:
        draft = Path(folder, name)
        draft.mkdir()
        with closing(Ledger(draft, SystemClock(), Limits())) as ledger:
            for kind in kinds:
                store_kind(ledger, kind)
        draft.rename(data / "tenants" / name)


@contextmanager
def open_with_kinds(server: Database, *kinds: DeclareKind) -> Iterator[Database]:
    """Yield the administrator's client of a new tenant with these kinds, on a server from `memql.open`."""
    assert server.path
    name = f"test-{uuid.uuid4().hex}"
    store_tenant(server.path, name, *kinds)
    with memql.open(server.path, tenant=name, timeout=MAX_SECONDS) as database:
        yield database
    server.graphql("mutation ($name: String!) { deleteTenant(input: {name: $name}) { __typename } }", {"name": name})
