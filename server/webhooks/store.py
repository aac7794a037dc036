"""Where webhooks are stored: the interface, and the files of a server that is not in a cluster."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

from engine.runtime.durable_files import replace_file
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import unavailable
from server.webhooks.webhook import Webhook, decode_webhooks, encode_webhooks

WEBHOOKS_FILE = "webhooks.json"

type WebhookChange = Callable[[dict[str, Webhook]], None]
"""Changes the webhooks of a tenant in place. It may be called several times."""


class WebhookStore(Protocol):
    """The webhooks of all tenants, which are deleted with their tenant. All methods block, and may raise
    `RefusedError`. The caller has acquired the tenant that it passes."""

    def scan(self, registry: TenantRegistry) -> Iterator[tuple[str, bytes, int | None]]:
        """Yield each tenant of this process that has webhooks, without opening it: its name, the encoded webhooks, and
        its position if that is known."""
        ...

    def read(self, tenant: Tenant) -> dict[str, Webhook]: ...

    def update(self, tenant: Tenant, change: WebhookChange) -> None:
        """Apply a change atomically, and return when it is durable."""
        ...


class WebhookFiles:
    """A `WebhookStore` with a file in the directory of each tenant. Only the tenant's process writes it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._names: set[str] | None = None
        """The tenants that may have the file, so that only the first scan visits all directories."""

    def scan(self, registry: TenantRegistry) -> Iterator[tuple[str, bytes, int | None]]:
        with self._lock:
            if self._names is None:
                self._names = {name for name in registry.names() if (registry.directory(name) / WEBHOOKS_FILE).exists()}
            names = sorted(self._names)
        for name in names:
            try:
                content = _read_file(registry.directory(name))
            except RefusedError:
                content = b""  # It is reported as damaged, and doesn't hold up the other tenants.
            if content is not None and registry.source.find_owner(name) is None:
                yield name, content, registry.read_position(name)

    def read(self, tenant: Tenant) -> dict[str, Webhook]:
        return read_webhooks(tenant.directory)

    def update(self, tenant: Tenant, change: WebhookChange) -> None:
        with self._lock:
            webhooks = self.read(tenant)
            change(webhooks)
            with _translate_errors(), replace_file(tenant.directory / WEBHOOKS_FILE) as file:
                file.write(encode_webhooks(webhooks))
            if self._names is not None:
                self._names.add(tenant.name)


def read_webhooks(directory: Path) -> dict[str, Webhook]:
    """Return the webhooks in the directory of a journal. Raise `RefusedError` if they can't be read."""
    content = _read_file(directory)
    return {} if content is None else decode_webhooks(content)


def _read_file(directory: Path) -> bytes | None:
    with _translate_errors():
        try:
            return (directory / WEBHOOKS_FILE).read_bytes()
        except FileNotFoundError:
            return None


@contextmanager
def _translate_errors() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        message = f"{WEBHOOKS_FILE} of this tenant can't be used: {error.strerror}"
        raise RefusedError(unavailable("WEBHOOKS_UNUSABLE", message, "check its permissions and the disk")) from None
