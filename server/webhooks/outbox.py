"""The webhooks of tenants, and the next request of each.

There is no queue: each attempt reads its changes from the journal. So a write does nothing for a webhook, an outage of
the receiver takes no space, and what was erased meanwhile is not sent.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Reason, Refusal, not_found
from server.auth.credential_database import CredentialDatabase
from server.webhooks.destinations import check_destination
from server.webhooks.sender import WebhookRequest, format_secret
from server.webhooks.store import WebhookStore
from server.webhooks.webhook import Offset, Webhook

MAX_WEBHOOKS = 20
"""Webhooks of a tenant."""

type BatchReader = Callable[[Tenant, Webhook], tuple[bytes | None, Offset]]
"""Returns the body of the next request, or None if the next records have nothing for it, and where they end."""


@dataclass(frozen=True, slots=True)
class Outbox:
    """All methods block, and may raise `RefusedError`. The caller has acquired the tenant."""

    store: WebhookStore
    credentials: CredentialDatabase
    destinations: str
    read_batch: BatchReader

    def add(self, tenant: Tenant, webhook: Webhook) -> str:
        """Store a new webhook, and return its secret."""
        unwrap(check_destination(webhook.url, self.destinations))
        secret = format_secret(derive_webhook_key(self.credentials, webhook))

        def add(webhooks: dict[str, Webhook]) -> None:
            webhooks.setdefault(webhook.id, webhook)
            if len(webhooks) > MAX_WEBHOOKS:
                problem = Problem("LIMIT_EXCEEDED", f"a tenant can have {MAX_WEBHOOKS} webhooks", "", "delete one")
                raise RefusedError(Refusal(Reason.LIMIT, (problem,)))

        self.store.update(tenant, add)
        return secret

    def remove(self, tenant: Tenant, id_: str) -> Webhook:
        """Delete a webhook, and return it."""
        if (webhook := self.store.read(tenant).get(id_)) is None:
            raise RefusedError(not_found("webhook", id_[:80], "id"))

        def remove(webhooks: dict[str, Webhook]) -> None:
            webhooks.pop(id_, None)

        self.store.update(tenant, remove)
        return webhook

    def prepare(self, tenant: Tenant, id_: str) -> tuple[Webhook, WebhookRequest | None]:
        """Return a webhook and its next request, if there is one. Until `confirm`, that stays the same."""
        if (webhook := self.store.read(tenant).get(id_)) is None:
            raise RefusedError(not_found("webhook", id_, "id"))
        unwrap(check_destination(webhook.url, self.destinations))  # The operator may have withdrawn it.
        body, end = self.read_batch(tenant, webhook)
        if body is None:
            return self._save(tenant, webhook, replace(webhook, offset=end, batch_end=None)), None
        key = derive_webhook_key(self.credentials, webhook)
        request = WebhookRequest(f"{id_}_{end[0]}_{end[1]}{format_journal_suffix(tenant)}", webhook.url, body, key)
        return self._save(tenant, webhook, replace(webhook, batch_end=end)), request

    def confirm(self, tenant: Tenant, webhook: Webhook) -> Webhook:
        """Note that the receiver has accepted the prepared request."""
        assert webhook.batch_end, "a request was prepared"
        return self._save(tenant, webhook, replace(webhook, offset=webhook.batch_end, batch_end=None))

    def _save(self, tenant: Tenant, previous: Webhook, webhook: Webhook) -> Webhook:
        def save(webhooks: dict[str, Webhook]) -> None:
            if webhooks.get(webhook.id) == previous:  # else it was deleted, or another node has continued it
                webhooks[webhook.id] = webhook

        if webhook != previous:
            self.store.update(tenant, save)
        return webhook


def format_journal_suffix(tenant: Tenant) -> str:
    """Return what tells the offsets of a partitioned tenant's journal from those of others, also of earlier splits."""
    catalog = tenant.catalog
    return f"_{catalog.partitions.checksum}_{catalog.partition}" if catalog.partitions else ""


def derive_webhook_key(credentials: CredentialDatabase, webhook: Webhook) -> bytes:
    """Return the key that signs the requests of a webhook. It is stored nowhere."""
    return unwrap(credentials.derive_key(f"webhook {webhook.id}"))
