"""The typed schemas of the tenants that were used last."""

import asyncio
import threading
from collections.abc import Sequence
from weakref import WeakValueDictionary

from cachetools import LRUCache, cached
from graphql import DocumentNode

from engine.tenant.tenant import Tenant
from memql.errors import Problem, Reason, Refusal
from server.config.request_limits import RequestLimits
from server.graphql.app.roots import build_types
from server.graphql.executable_schema import Schema
from server.graphql.execution.documents import read_manifests
from server.graphql.policy.cost_rates import CostRates
from server.typedefs.parser import parse_typedefs

_MAX_TENANTS, _MAX_FILES = 256, 16
"""Tenants whose documents are cached, and different files whose types are. Tenants with the same file share these."""
_MAX_CACHED_CHARACTERS = 200_000
"""Characters of the documents that are cached for one tenant."""
_MAX_KEPT_DOCUMENTS = 100
"""Cached documents that are validated again for new types, while the first request waits."""
_NO_TYPEDEFS_HINT = "name another tenant in X-MemQL-Tenant, or apply some with `memql typedefs apply FILE`"
NO_TYPES = Refusal(
    Reason.NOT_FOUND,
    (Problem("NO_TYPEDEFS", "this tenant has no type definitions", "", _NO_TYPEDEFS_HINT),),
)


@cached(LRUCache(_MAX_FILES), condition=threading.Condition())
def find_types(text: str) -> Schema | Refusal:
    """Return the types of the API for a file. Blocks the calling thread while they are built, but not for others."""
    types = parse_typedefs(text)
    return types if isinstance(types, Refusal) else build_types(types)


def read_trusted_documents(limits: RequestLimits) -> dict[str, str] | Refusal:
    """Return the trusted documents of the typed API: those in the folder `app` of `requests.documents`."""
    folder = limits.documents / "app" if limits.documents else None
    return read_manifests(folder) if folder and folder.is_dir() else {}


class AppSchemas:
    """A schema for each tenant. All count towards the rate limits of the main schema."""

    def __init__(self, limits: RequestLimits, rates: CostRates) -> None:
        self._limits = limits.model_copy(
            update={"kept_characters": min(limits.kept_characters, _MAX_CACHED_CHARACTERS)}
        )
        self._rates = rates
        documents = read_trusted_documents(limits)
        self._trusted_documents = {} if isinstance(documents, Refusal) else documents  # A server doesn't start then.
        self._schemas: LRUCache[bytes, tuple[str, Schema]] = LRUCache(_MAX_TENANTS)
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def find(self, tenant: Tenant) -> Schema | Refusal:
        """Return the schema for the present types of a tenant."""
        if not (text := tenant.catalog.typedefs):
            return NO_TYPES
        if (entry := self._schemas.get(tenant.journal.uid)) and entry[0] == text:
            return entry[1]
        # Requests for one file wait here, so that they don't take the threads that other tenants need.
        async with self._locks.setdefault(text, asyncio.Lock()):
            return await self._update(tenant, text)

    async def _update(self, tenant: Tenant, text: str) -> Schema | Refusal:
        if (entry := self._schemas.get(tenant.journal.uid)) is None or entry[0] != text:
            # Clients go on sending their documents, and the next change of the types is compared with them.
            documents = entry[1].documents.list_cached_texts() if entry else []
            schema = await asyncio.to_thread(self._create, text, documents)
            if isinstance(schema, Refusal):
                return schema
            entry = self._schemas[tenant.journal.uid] = text, schema
        return entry[1]

    def _create(self, text: str, documents: Sequence[str]) -> Schema | Refusal:
        if isinstance(types := find_types(text), Refusal):
            return types
        schema = types.configure(self._limits, self._rates)
        # Some may be for other tenants, and fail if they are used.
        schema.documents.add_trusted(self._trusted_documents)
        for document in documents[-_MAX_KEPT_DOCUMENTS:]:
            schema.documents.prepare(document)
        return schema

    async def list_documents(self, tenant: Tenant) -> list[DocumentNode]:
        """Return the valid documents that are trusted, or that clients have sent to this process lately."""
        schema = await self.find(tenant)
        return [] if isinstance(schema, Refusal) else schema.documents.list_valid()
