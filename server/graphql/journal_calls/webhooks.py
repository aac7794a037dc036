"""The webhooks of a partitioned tenant. Each journal has a copy of a webhook, and delivers its own changes.

The home gets a webhook first and loses it last, so that its limit holds for all, and it lists what was interrupted.
Calls have a webhook in the format in which it is stored.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition
from memql.errors import Reason, invalid
from server.graphql.connections.cursors import parse_offset
from server.graphql.journal_calls.calls import JournalCalls, gather
from server.graphql.journal_calls.change_cursors import find_starts
from server.routing.peers import Handler
from server.webhooks.dispatcher import DeliveryStatus, WebhookDispatcher
from server.webhooks.webhook import Webhook, decode_webhook

WebhookCopies = dict[Partition, tuple[Webhook, DeliveryStatus]]


async def list_copies(calls: JournalCalls) -> dict[str, WebhookCopies]:
    """Return what the journals have of each webhook, by its id. Raise `RefusedError`, like the next two functions."""
    lists = await gather(lambda each: calls.call(each, "list_webhooks", None), calls.journals)
    copies: dict[str, WebhookCopies] = {}
    for partition, entries in zip(calls.journals, lists, strict=True):
        for fields, failures, problem in entries:
            copies.setdefault(fields["id"], {})[partition] = decode_webhook(fields), DeliveryStatus(failures, problem)
    return copies


async def add_copies(calls: JournalCalls, webhook: Webhook, after: str | None) -> tuple[WebhookCopies, str]:
    """Give a webhook to every journal. Return these copies, and its secret."""
    starts = await find_starts(calls, after)
    copies = {each: replace(webhook, offset=(*unwrap(parse_offset(starts[each])),)) for each in starts}
    calls.context.note_effects()
    try:
        secret = await calls.call(HOME, "add_webhook", asdict(copies[HOME]))
        await gather(lambda each: calls.call(each, "add_webhook", asdict(copies[each])), calls.journals[1:])
    except RefusedError:
        with suppress(RefusedError):  # Then `webhooks` shows it as incomplete.
            await remove_copies(calls, webhook.id)
        raise
    return {partition: (each, DeliveryStatus()) for partition, each in copies.items()}, secret


async def remove_copies(calls: JournalCalls, id_: str) -> None:
    calls.context.note_effects()
    for journals in (calls.journals[1:], [HOME]):
        await gather(lambda each: calls.call(each, "remove_webhook", id_), journals)


def create_handlers(dispatcher: WebhookDispatcher) -> dict[str, Handler]:
    return {
        "list_webhooks": partial(_list_here, dispatcher),
        "add_webhook": partial(_add_here, dispatcher),
        "remove_webhook": partial(_remove_here, dispatcher),
    }


async def _list_here(dispatcher: WebhookDispatcher, tenant: Tenant, _: None) -> Any:
    webhooks = await asyncio.to_thread(dispatcher.outbox.store.read, tenant)
    statuses = {id_: dispatcher.find_status(tenant.name, id_) for id_ in webhooks}
    return [[asdict(webhooks[id_]), status.failures, status.problem] for id_, status in statuses.items()]


async def _add_here(dispatcher: WebhookDispatcher, tenant: Tenant, fields: Mapping[str, Any]) -> Any:
    webhook = decode_webhook(fields)
    if webhook.offset[0] > tenant.record_feed.position:
        return invalid("BAD_CURSOR", "this cursor is ahead of the tenant", "after", "leave it out to begin now")
    secret = await asyncio.to_thread(dispatcher.outbox.add, tenant, webhook)
    dispatcher.start_delivery(tenant.name, webhook.id)
    return secret


async def _remove_here(dispatcher: WebhookDispatcher, tenant: Tenant, id_: str) -> None:
    try:
        await asyncio.to_thread(dispatcher.outbox.remove, tenant, id_)
    except RefusedError as error:
        if error.refusal.reason is not Reason.NOT_FOUND:
            raise
    dispatcher.cancel_delivery(tenant.name, id_)
