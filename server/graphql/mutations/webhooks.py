"""The mutations that create and delete webhooks."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import strawberry
import structlog

from engine.runtime.clock import create_ulid
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.catalog import Catalog
from memql.errors import Refusal, invalid, not_found
from server.graphql.connections.cursors import ChangeCursor, parse_offset
from server.graphql.connections.filter_compiler import check_names
from server.graphql.context import ResolverInfo
from server.graphql.journal_calls.calls import JournalCalls, list_relation_names
from server.graphql.journal_calls.webhooks import add_copies, list_copies, remove_copies
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.webhooks import Webhook, get_dispatcher, merge_copies, to_webhook
from server.graphql.subscriptions.webhook_types import TypeSelection, read_node_types
from server.graphql.types.fields import field, optional_field
from server.webhooks import webhook as stored

log = structlog.get_logger("memql")

MAX_KIND_CHARACTERS = 1_000
"""Total length of the kinds of a webhook. An open catalog accepts any name."""


@strawberry.input(description="A webhook to create.")
class CreateWebhookInput:
    url: str = field("URL of the receiver. The server's setting `webhook_destinations` must allow it.")
    kinds: list[str] | None = optional_field("Only changes of items and relations of these kinds. Default: all.")
    types: list[str] | None = optional_field(
        "Only changes of the nodes of these types in the type definitions, and those of `kinds`. They have the "
        "node's type and key."
    )
    include_texts: bool = strawberry.field(
        description="Also sends the text of each new version of an item, whoever owns it.", default=False
    )
    after: str | None = optional_field(
        "Begins after this cursor of a change, or this journal position; `0` for the whole history. Default: now."
    )


@strawberry.type(description="A webhook that was created.")
class CreateWebhookPayload:
    webhook: Webhook = field("The webhook.")
    secret: str = field("The secret with which the receiver verifies the requests. It is shown only this once.")


@strawberry.input(description="A webhook to delete.")
class DeleteWebhookInput:
    id: strawberry.ID = field("ID of the webhook.")


@strawberry.type(description="A webhook that was deleted.")
class DeleteWebhookPayload:
    webhook: Webhook = field("The webhook. Another one can continue after its `cursor`.")


async def _create_webhook(info: ResolverInfo, input_: CreateWebhookInput) -> Any:
    context, kinds = info.context, tuple(dict.fromkeys(input_.kinds or ()))
    types = tuple(dict.fromkeys(input_.types or ()))
    if sum(map(len, kinds)) > MAX_KIND_CHARACTERS:
        message = f"the kinds have more than {MAX_KIND_CHARACTERS:,} characters"
        return invalid("INVALID_VALUE", message, "kinds", "leave them out to get all")

    def prepare(tenant: Tenant, other_names: Sequence[str] = ()) -> stored.Webhook | Refusal:
        catalog = tenant.catalog_for(context.principal)
        names = [*catalog.kind_names, *catalog.relation_names, *other_names]
        if refusal := check_names("kind", kinds, names, catalog.open):
            return _suggest_types(catalog, kinds) or refusal
        TypeSelection(catalog, types)  # It refuses an unknown name.

        return stored.Webhook(
            f"whk_{create_ulid(tenant.clock)}", input_.url, kinds, input_.include_texts, context.principal.id,
            tenant.clock.now(), (0, 0), types=types,
        )  # fmt: skip

    def work(tenant: Tenant) -> CreateWebhookPayload | Refusal:
        webhook, start = unwrap(prepare(tenant)), unwrap(_find_start(tenant, input_.after))
        webhook = replace(webhook, offset=(start.position, start.change))
        secret = get_dispatcher(context).outbox.add(tenant, webhook)
        return CreateWebhookPayload(webhook=to_webhook(context, webhook), secret=secret)

    try:
        if partitions := context.route.partitions:
            names = await list_relation_names(JournalCalls(context))
            webhook = unwrap(await context.run_on_tenant(lambda tenant: prepare(tenant, names)))
            copies, secret = await add_copies(JournalCalls(context), webhook, input_.after)
            payload = CreateWebhookPayload(webhook=merge_copies(context, partitions, copies), secret=secret)
        else:
            payload = unwrap(await context.run_on_tenant(work, for_write=True))
            get_dispatcher(context).start_delivery(context.tenant_name, payload.webhook.id)
    except RefusedError as error:
        return error.refusal
    log.info("a webhook was created", webhook=payload.webhook.id, by=context.principal.id)
    return payload


def _suggest_types(catalog: Catalog, kinds: Sequence[str]) -> Refusal | None:
    """Return a refusal if one of the kinds is really a type."""
    for name in kinds:
        if name in read_node_types(catalog.typedefs) and name not in catalog.kinds:
            return invalid("UNKNOWN_KIND", f"`{name}` is a type, and no kind", "kinds", "name it in `types`")
    return None


def _find_start(tenant: Tenant, after: str | None) -> ChangeCursor | Refusal:
    position = tenant.record_feed.position
    start = ChangeCursor(position) if after is None else parse_offset(after)
    if isinstance(start, Refusal):
        return start
    if start.position > position:
        return invalid("BAD_CURSOR", "this cursor is ahead of the tenant", "after", "leave it out to begin now")
    return max(start, ChangeCursor(0))


async def _delete_webhook(info: ResolverInfo, input_: DeleteWebhookInput) -> Any:
    context = info.context

    def work(tenant: Tenant) -> Webhook | Refusal:
        return to_webhook(context, get_dispatcher(context).outbox.remove(tenant, input_.id))

    try:
        if partitions := context.route.partitions:
            calls = JournalCalls(context)
            if not (copies := (await list_copies(calls)).get(input_.id)):
                return not_found("webhook", input_.id[:80], "id")
            await remove_copies(calls, input_.id)
            webhook = merge_copies(context, partitions, copies)
        else:
            webhook = unwrap(await context.run_on_tenant(work, for_write=True))
            get_dispatcher(context).cancel_delivery(context.tenant_name, webhook.id)
    except RefusedError as error:
        return error.refusal
    log.info("a webhook was deleted", webhook=webhook.id, by=context.principal.id)
    return DeleteWebhookPayload(webhook=webhook)


WEBHOOK_MUTATIONS = [
    create_mutation("createWebhook", CreateWebhookInput, CreateWebhookPayload, _create_webhook),
    create_mutation("deleteWebhook", DeleteWebhookInput, DeleteWebhookPayload, _delete_webhook),
]
