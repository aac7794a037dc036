"""The rules for fields that go to all journals, and how the objects of their resolvers add up."""

import asyncio
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import fields, replace
from typing import Any

from engine.memory.lifecycle.revision.backfill import list_next_events
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition
from server.graphql.journal_calls.calls import gather
from server.graphql.merging.places import locate
from server.graphql.merging.root_field import Answer, RootField, check_answers
from server.graphql.queries.analytics.types import Analytics
from server.graphql.queries.catalog import selects_only_settings
from server.graphql.queries.users import UserList

_MAX_SKIP = 2**31 - 1
_RETENTION_RUN_SECONDS = 60
"""Time within which a repeated `applyRetentionRules` continues its run, as in one journal."""


def add_up[T](values: Sequence[T], *kept: str) -> T:
    """Return the first of some objects with the sums of their numbers, their joined lists, and the flags that all have.
    Of texts, of `position` and of the fields in `kept`, it has the first value that isn't null."""
    merged: dict[str, Any] = {}
    for name in (each.name for each in fields(values[0]) if each.init):  # type: ignore[arg-type]
        members = [member for each in values if (member := getattr(each, name)) is not None]
        match members[0] if members and name not in (*kept, "position") else None:
            case bool():
                merged[name] = all(members)
            case int() | float():
                merged[name] = sum(members)
            case list():
                merged[name] = [each for member in members for each in member]
            case _:
                merged[name] = members[0] if members else None
    return replace(values[0], **merged)  # type: ignore[type-var]


def add_up_by[T](values: Iterable[T], key: Callable[[T], Any], *kept: str) -> list[T]:
    groups = defaultdict(list)
    for value in values:
        groups[key(value)].append(value)
    return [add_up(group, *kept) for group in groups.values()]


async def _read_values(field: RootField) -> list[Any]:
    return [each.value for each in await field.run_in_all()]


async def run_everywhere(field: RootField) -> Any:
    """Return the value of the home when all journals have run the field."""
    return (await _read_values(field))[0]


async def read_position(field: RootField) -> Any:
    return await run_everywhere(field) if field.read("waitForMemories") else await field.run_alone(HOME)


async def read_nodes(field: RootField) -> Any:
    return [next(filter(None, nodes), None) for nodes in zip(*await _read_values(field), strict=True)]


async def list_users(field: RootField) -> UserList:
    answers = check_answers(await gather(field.run, field.journals[1:]))
    users, search, first = add_up([each.value for each in answers]), field.read("search"), field.read("first")
    users.nodes.sort(key=lambda user: (user.id != search, -user.last_recorded_at))
    return UserList(
        nodes=users.nodes[: field.context.limits.page if first is None else first], total_count=users.total_count
    )


async def read_consolidation(field: RootField) -> Any:
    values = list(filter(None, await _read_values(field)))
    return add_up(values) if values else None


async def read_document_progress(field: RootField) -> Any:
    progress = add_up(await _read_values(field))
    return replace(progress, seconds_left=None) if progress.problem else progress


async def read_catalog(field: RootField) -> Any:
    """All journals have the same declarations, but their own plain nodes."""
    if selects_only_settings(field.info):
        return await field.run_alone(HOME)

    catalogs = await _read_values(field)
    if not (parts := [each.plain_names for each in catalogs if each.plain_names]):
        return catalogs[0]
    lists = {name: sorted(set(each)) for name, each in vars(add_up(parts)).items() if isinstance(each, list)}
    return replace(catalogs[0], plain_names=replace(parts[0], has_nodes=any(it.has_nodes for it in parts), **lists))


async def read_analytics(field: RootField) -> Analytics:
    """A first round finds the period, and the owners of the organization's items, whose counts are in two journals."""
    parts: list[Analytics] = await _read_values(field)
    period = {"from": min(each.from_ for each in parts), "to": parts[0].to}
    answers = await field.run_in_all(period, users=[each.principal for each in parts[0].users])
    parts, first = [each.value for each in answers], field.read("first")
    merged = add_up(parts, "from_", "to")
    users = add_up_by(merged.users, lambda each: each.principal)
    users.sort(key=lambda it: (-(it.events + it.memories + it.facts + it.answers + it.searches), it.principal))
    authors = sorted(add_up_by(merged.authors, lambda each: each.author), key=lambda it: (-it.events, it.author))
    use: Any = parts[0].memory_use  # These two are None unless they are selected.
    coverage: Any = parts[0].embeddings
    if use:
        use = add_up([each.memory_use for each in parts])
        ranked = sorted(zip(use.most_used, use.use_counts, strict=True), key=lambda pair: -pair[1])
        use.most_used = [memory for memory, _ in ranked[:first]]
        use.never_used = sorted(use.never_used, key=lambda each: each.recorded_at)[:first]
    if coverage:
        coverage = add_up([each.embeddings for each in parts])
        coverage.models = sorted(add_up_by(coverage.models, lambda each: each.model), key=lambda each: each.model)
    return replace(
        merged, totals=add_up([each.totals for each in parts], "start"),
        series=add_up_by(merged.series, lambda each: each.start, "start"),
        streams=sorted(merged.streams, key=lambda each: (-each.events, each.stream.recorded_at))[:first],
        users=users[:first], authors=authors[:first], memory_use=use, embeddings=coverage,
    )  # fmt: skip


async def preview_labels(field: RootField) -> Any:
    previews = await _read_values(field)
    names = "withdrawn", "read_again", "pinned", "unpinned", "withheld"
    effects = {name: add_up([getattr(each, name) for each in previews]) for name in names}
    for effect in effects.values():
        effect.items = sorted(effect.items, key=lambda each: -each.recorded_at)[: field.read("first")]
    return replace(add_up(previews), **effects)


async def preview_retention(field: RootField) -> Any:
    previews = await _read_values(field)
    merged = add_up(previews)
    derived_count = None if any(each.derived_count is None for each in previews) else merged.derived_count
    return replace(merged, items=merged.items[: field.read("first")], derived_count=derived_count)


async def apply_retention_rules(field: RootField) -> Any:
    """A repeated request goes only to the journals that aren't done: the others would begin a new run."""
    context, rules = field.context, field.read("input.rules")
    runs, now = context.tenants.unfinished_retention, context.tenants.registry.clock.monotonic()
    for expired in [key for key, (ends_at, _) in runs.items() if ends_at < now]:
        del runs[expired]
    key = field.partitions.id, context.principal.id, field.read("input.dryRun"), repr(rules)
    answers = check_answers(await gather(field.run, runs.pop(key, (0, field.journals))[1]))
    if unfinished := [each.partition for each in answers if not each.value.is_done]:
        runs[key] = context.tenants.registry.clock.monotonic() + _RETENTION_RUN_SECONDS, unfinished
    merged = add_up([each.value for each in answers])
    return replace(merged, results=add_up_by(merged.results, lambda each: each.id))


async def consolidate(field: RootField) -> Any:
    """The events of the journals are one list, and `after` says which journal is next."""
    after, journals = field.read("input.after"), field.journals
    place = (await locate(field, [after])).get(after, HOME) if after else HOME
    later = journals[journals.index(place) + 1 :]
    counts = dict(zip(later, await gather(lambda each: field.call(each, "count_events", None), later), strict=True))
    (answer,) = check_answers([await field.run(place)])
    if not answer.value.event_count and (following := next((it for it in later if counts[it]), None)) is not None:
        del counts[following]
        (answer,) = check_answers([await field.run(following, {"input": {"after": None}})])
    return replace(answer.value, remaining_count=answer.value.remaining_count + sum(counts.values()))


async def count_events(tenant: Tenant, _: None) -> int:
    """Respond to `consolidate` with the number of events that it will read in this journal."""
    return (await asyncio.to_thread(list_next_events, tenant, None))[1]


async def update_insights(field: RootField) -> Any:
    """The groups of the journals are one list, and `skip` says which journal is next."""
    answers: list[Answer] = await field.run_in_all({"input": {"skip": _MAX_SKIP}})
    counts = Counter[Partition]({each.partition: each.value.total_groups for each in answers})
    skip, skipped = max(field.read("input.skip"), 0), 0
    for partition, count in counts.items():
        if skip < skipped + count:
            (answer,) = check_answers([await field.run(partition, {"input": {"skip": skip - skipped}})])
            total = counts.total() - count + answer.value.total_groups
            return replace(answer.value, updated_groups=skipped + answer.value.updated_groups, total_groups=total)
        skipped += count
    return add_up([each.value for each in answers])
