"""The command `memql tenants split`: divide the users of an existing tenant among partitions."""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.data_directory import find_tenants, lock_directory, show_progress
from server.cli.options import DataOptions, exit_with_problems
from server.cli.output import print_note, print_rows
from server.cli.tenants import PARTITIONS_HELP, Groups, GroupSeparator, TenantName, parse_groups

if TYPE_CHECKING:
    from engine.tenant.partitions.split.plan import SplitPlan
    from engine.tenant.partitions.split.tenant_split import TenantSplit
    from memql.catalog.partitions import PartitionMap
    from server.config.settings import Settings

_IN_A_CLUSTER = (
    "a tenant of a cluster can't be split in place: back it up, restore it to a single server's directory, split it "
    "there, back that up, delete it in the cluster, and restore it. See docs/guides/scaling.md"
)
GroupsFile = Annotated[
    Path | None,
    typer.Option("--groups", metavar="FILE", exists=True, dir_okay=False, help="A file with one --group in each line."),
]


def split_tenant(
    options: DataOptions,
    name: TenantName,
    partitions: Annotated[int, typer.Option("--partitions", metavar="N", help=PARTITIONS_HELP)],
    group_separator: GroupSeparator = None,
    groups: Groups = None,
    groups_file: GroupsFile = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only report the sizes, and what would cross.")] = False,
    drop_links: Annotated[
        bool, typer.Option("--drop-links", help="Leave out the ended and derived links between partitions.")
    ] = False,
) -> None:
    """Divide the users of a tenant among partitions, or change their number or groups. No server may be running.

    It first reports what would cross partitions, and changes nothing while a current grant or relation does. IDs and
    history are kept, and so are the groups that the tenant has. The result is verified before it replaces the old
    files, so the disk needs room for both. The command can be killed at any time, and repeated.

    [bold]memql tenants split shop --partitions 8 --dry-run[/bold]
    """
    from engine.environment import Environment
    from engine.runtime.clock import SystemClock, create_ulid
    from engine.runtime.refusals import RefusedError
    from engine.tenant.partitions.split.tenant_split import open_split
    from engine.tenant.registry import finish_maintenance

    settings, clock = options.settings, SystemClock()
    if settings.cluster.etcd:
        exit_with_problems([_IN_A_CLUSTER])
    named_groups = parse_groups([*(groups or ()), *_read_lines(groups_file)])
    with lock_directory(settings, "tenants split"):
        finish_maintenance(settings.data)
        find_tenants(settings, name)
        try:
            with open_split(settings.data, name, Environment(clock, settings.limits)) as split:
                new_map = _create_map(create_ulid(clock), partitions, group_separator, named_groups, split)
                if split.old_partitions == replace(new_map, id=split.old_partitions.id if split.old_partitions else ""):
                    typer.echo(f"{name} has these partitions and groups already")
                    return
                plan = split.create_plan(new_map)
                notes = _describe_keys(settings, name, new_map)
                if unknown := [user for _, users in named_groups for user in users if user not in plan.owners]:
                    notes.append(f"Users of these groups who have no items: {len(unknown):,}, such as {unknown[0]!r}")
                _report(plan, drop_links=drop_links, notes=notes)
                if not dry_run:
                    _carry_out(split, plan, name)
        except RefusedError as error:
            exit_with_problems(error.refusal.problems)


def _read_lines(file: Path | None) -> list[str]:
    try:
        return [line.strip() for line in file.read_text("utf-8-sig").splitlines() if line.strip()] if file else []
    except UnicodeDecodeError:
        raise typer.BadParameter("the file is not in UTF-8", param_hint="--groups") from None


def _create_map(
    id_: str, count: int, separator: str | None, groups: list[tuple[str, list[str]]], split: TenantSplit
) -> PartitionMap:
    """Return the new map. What the options don't change stays as in the old one."""
    from engine.runtime.refusals import unwrap
    from memql.catalog.partitions import create_partition_map

    if old := split.old_partitions:
        moved_users = {user for _, users in groups for user in users}
        groups = [*groups, *((group, [user]) for user, group in old.groups.items() if user not in moved_users)]
        separator = old.separator if separator is None else separator
    return unwrap(create_partition_map(id_, count, separator or "", groups))


def _describe_keys(settings: Settings, tenant: str, partitions: PartitionMap) -> list[str]:
    from contextlib import closing

    from engine.runtime.clock import SystemClock
    from engine.runtime.refusals import unwrap
    from server.auth.credential_database import KEYS_FILE
    from server.auth.startup import open_key_store

    if not (settings.data / KEYS_FILE).exists():
        return []
    with closing(open_key_store(settings, clock := SystemClock())) as store:
        keys = [key for key in unwrap(store.list_keys(tenant, include_global=True)) if not key.end_reason(clock.now())]
    return [
        f"The key `{key.name}` reads for users of several groups: some of its requests will have to name a user."
        for key in keys
        if not partitions.are_grouped((key.principal, *key.owners))
    ]


def _report(plan: SplitPlan, *, drop_links: bool, notes: Iterable[str]) -> None:
    """Print the plan. Exit if something crosses that may not be left out, or if a mutation would break."""
    from server.typedefs.reviews import review_split

    broken_mutations = review_split(plan.catalog)
    sizes = zip(plan.partitions.partitions, plan.count_places(), strict=True)
    names = "partition", "users", "item versions", "relation versions"
    print_rows([dict(zip(names, (str(partition), *counts), strict=True)) for partition, counts in sizes], "table")
    for note in notes:
        typer.echo(note)
    if ids := sorted(plan.derived_shared_ids):
        typer.echo(f"Shared items that will stay if their private source is erased: {len(ids):,}, such as {ids[0]}")
    for name, each in plan.crossings.items():
        verdict = "In the way" if each.blocks else "To be left out"
        typer.echo(f"{verdict}: {name}: {each.count:,}, such as {'; '.join(each.examples)}")
    for mutation in broken_mutations:
        typer.echo(f"In the way: {mutation}")
    if groups := plan.suggest_groups():
        typer.echo("These options keep their users together:")
        for name, users in groups.items():
            typer.echo(f"  --group {quote(name + '=' + ','.join(users))}")
    if broken_mutations:
        exit_with_problems(["nothing was changed: these mutations would fail; apply types with others first"])
    if any(each.blocks for each in plan.crossings.values()):
        exit_with_problems(["nothing was changed: put these users into groups, or end what connects them"])
    if plan.crossings and not drop_links:
        exit_with_problems(["nothing was changed: put these users into groups, or accept the loss with --drop-links"])


def _carry_out(split: TenantSplit, plan: SplitPlan, name: str) -> None:
    from server.webhooks.split import divide_webhooks

    with show_progress(f"splitting {name}") as on_progress:
        dropped_count = split.write(plan, on_progress)
    divide_webhooks(split)
    places = split.switch()
    typer.echo(f"{name} has {plan.partitions.count} partitions. Their stores are built when they are first used.")
    if dropped_count:
        print_note(f"The audit log has lost the texts of statements that wrote to several journals: {dropped_count:,}.")
    for place in places:
        print_note(f"Back up now: memql backup {quote(place)}. That deletes the old backup there, which erasures miss.")
