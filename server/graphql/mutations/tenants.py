"""The mutations that maintain tenants while the server runs. All except `rebuildStores` need an administrator of all
tenants."""

from dataclasses import replace
from functools import partial
from typing import Any

import strawberry
import structlog

from engine.database.journal.recovery import LossRecovery, verify_journal
from engine.database.projections.stores import STORES
from engine.runtime.clock import create_ulid
from engine.tenant.partitions.journals import find_journals
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import check_tenant_name
from memql.catalog.partitions import MAX_PARTITIONS, PartitionMap, create_partition_map
from memql.errors import Refusal, conflict, invalid, suggest_name
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.tenant_access import TenantAccess
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Position
from server.webhooks.restore import keep_webhooks

log = structlog.get_logger("memql")


@strawberry.input(description="Users who live in the same partition, and so can share with each other.")
class UserGroupInput:
    name: str = field("Name of the group.")
    users: list[str] = field("IDs of its users.")


@strawberry.input(description="A tenant to create.")
class CreateTenantInput:
    name: str = field("Name of the tenant: up to 63 lower-case letters, digits, - and _.")
    partitions: int | None = optional_field(
        f"Divides its users among so many partitions, up to {MAX_PARTITIONS}, which different processes or nodes serve."
    )
    group_separator: str | None = optional_field(
        "With `partitions`: users whose IDs are equal up to this character are one group, such as `acme/ada` and "
        "`acme/ben`."
    )
    groups: list[UserGroupInput] | None = optional_field("With `partitions`: further groups of users.")


@strawberry.type(description="A tenant that was created, or that existed already.")
class CreateTenantPayload:
    name: str = field("Name of the tenant.")
    created: bool = field("Whether this mutation created it.")


@strawberry.input(description="A tenant to delete.")
class DeleteTenantInput:
    name: str = field("Name of the tenant.")


@strawberry.type(description="A tenant that was deleted.")
class DeleteTenantPayload:
    name: str = field("Name of the tenant.")


@strawberry.input(
    description="A tenant whose data `memql restore` or `memql import` has prepared in the data directory."
)
class RestoreTenantInput:
    name: str = field("Name of the tenant.")
    source: str = field("Name of the tenant in the backup.")
    replace: bool = strawberry.field(description="Whether to replace the tenant if it has data.", default=False)


@strawberry.type(description="A tenant that was restored.")
class RestoreTenantPayload:
    name: str = field("Name of the tenant.")


@strawberry.input(description="A tenant whose journal is damaged.")
class RecoverTenantInput:
    name: str = field("Name of the tenant.")


@strawberry.type(description="What remains of a damaged journal.")
class RecoverTenantPayload:
    last_kept: Position = field("The last position that was kept.")
    last_lost: Position = field("The last position that was lost; the same as `lastKept` if none was.")
    damaged_positions: list[Position] = field("Positions of the records that lost some of their content.")
    evidence: str = field("Directory on the server with copies of the damaged files.")


@strawberry.input(description="Stores to rebuild.")
class RebuildStoresInput:
    stores: list[str] | None = optional_field("Some of `graph`, `vectors` and `texts`. Default: all of them.")


@strawberry.type(description="Stores that are being rebuilt.")
class RebuildStoresPayload:
    stores: list[str] = field("The stores. Reads that need them are refused until they are complete.")
    position: Position = field("The position up to which they are rebuilt.")


# The work on tenants, as functions that another process can run.


def _create(name: str, partitions: PartitionMap | None, tenants: TenantAccess) -> bool | Refusal:
    is_created = tenants.registry.create(name, partitions)
    if is_created is not False or partitions is None:
        return is_created
    existing = tenants.registry.source.find_partitions(name)
    if isinstance(existing, Refusal):
        return existing
    if existing and replace(existing, id=partitions.id) == partitions:
        return False
    message = f"tenant `{name}` exists with other partitions or groups"
    return conflict("TENANT_EXISTS", message, "partitions", "change them with `memql tenants split`")


def _delete(name: str, tenants: TenantAccess) -> Refusal | None:
    return tenants.delete(name)


def _restore(name: str, source: str, actor: str, replace: bool, tenants: TenantAccess) -> Refusal | None:
    def retire(journal: str) -> Refusal | None:
        return tenants.maintain(journal, partial(_retire_partition, journal))

    complete = partial(keep_webhooks, tenants.registry.directory(name), source)
    return tenants.registry.restore(name, source, actor, replace=replace, retire=retire, complete=complete)


def _retire_partition(journal: str, tenants: TenantAccess) -> Refusal | None:
    return tenants.registry.retire_partition(journal)


def _recover(name: str, actor: str, tenants: TenantAccess) -> LossRecovery | Refusal:
    """Recover a tenant; of a partitioned one, the first journal that is damaged."""
    if refusal := check_tenant_name(name):
        return refusal
    journals = find_journals(tenants.registry.directory(name).parent, name)
    damaged = (journal for journal, directory in journals.items() if not verify_journal(directory).is_intact)
    journal = next(damaged, name) if len(journals) > 1 else name
    return tenants.maintain(journal, partial(_recover_journal, journal, actor))


def _recover_journal(journal: str, actor: str, tenants: TenantAccess) -> LossRecovery | Refusal:
    return tenants.registry.recover(journal, actor)


async def _create_tenant(info: ResolverInfo, input_: CreateTenantInput) -> Any:
    name, partitions = input_.name, _read_partitions(input_, create_ulid(info.context.tenants.registry.clock))
    if isinstance(partitions, Refusal):
        return partitions
    created = await info.context.maintain(name, partial(_create, name, partitions))
    return created if isinstance(created, Refusal) else CreateTenantPayload(name=name, created=created)


def _read_partitions(input_: CreateTenantInput, id_: str) -> PartitionMap | Refusal | None:
    groups = [(group.name, group.users) for group in input_.groups or ()]
    if input_.partitions is not None:
        return create_partition_map(id_, input_.partitions, input_.group_separator or "", groups)
    if groups or input_.group_separator:
        return invalid("MISSING", "only a tenant with partitions has groups", "partitions", "give their number")
    return None


async def _delete_tenant(info: ResolverInfo, input_: DeleteTenantInput) -> Any:
    name = input_.name
    if refusal := await info.context.maintain(name, partial(_delete, name)):
        return refusal
    log.info("a tenant was deleted", tenant=name, by=info.context.principal.id)
    return DeleteTenantPayload(name=name)


async def _restore_tenant(info: ResolverInfo, input_: RestoreTenantInput) -> Any:
    name, actor = input_.name, info.context.principal.id
    if refusal := check_tenant_name(input_.source):
        return refusal
    if refusal := await info.context.maintain(name, partial(_restore, name, input_.source, actor, input_.replace)):
        return refusal
    log.info("a tenant was restored", tenant=name, by=actor)
    return RestoreTenantPayload(name=name)


async def _recover_tenant(info: ResolverInfo, input_: RecoverTenantInput) -> Any:
    name, actor = input_.name, info.context.principal.id
    recovery = await info.context.maintain(name, partial(_recover, name, actor))
    if isinstance(recovery, Refusal):
        return recovery
    log.warning("a loss was accepted", tenant=name, by=actor, kept=recovery.last_kept, lost=recovery.last_lost)
    return RecoverTenantPayload(
        last_kept=Position(recovery.last_kept), last_lost=Position(recovery.last_lost),
        damaged_positions=list(map(Position, recovery.damaged_positions)), evidence=str(recovery.evidence),
    )  # fmt: skip


async def _rebuild_stores(info: ResolverInfo, input_: RebuildStoresInput) -> Any:
    stores = [store for store in STORES if input_.stores is None or store in input_.stores]
    if unknown_stores := sorted(set(input_.stores or ()) - set(STORES)):
        hint = suggest_name(unknown_stores[0], STORES) or f"use {', '.join(STORES)}"
        return invalid("INVALID_VALUE", f"there is no store `{unknown_stores[0][:80]}`", "stores", hint)

    def work(tenant: Tenant) -> int | Refusal:
        tenant.rebuild(stores)
        return tenant.position

    position = await info.context.run_on_tenant(work)
    if isinstance(position, Refusal):
        return position
    return RebuildStoresPayload(stores=list(stores), position=Position(position))


TENANT_MUTATIONS = [
    create_mutation("createTenant", CreateTenantInput, CreateTenantPayload, _create_tenant),
    create_mutation("deleteTenant", DeleteTenantInput, DeleteTenantPayload, _delete_tenant),
    create_mutation("restoreTenant", RestoreTenantInput, RestoreTenantPayload, _restore_tenant),
    create_mutation("recoverTenant", RecoverTenantInput, RecoverTenantPayload, _recover_tenant),
    create_mutation("rebuildStores", RebuildStoresInput, RebuildStoresPayload, _rebuild_stores),
]
