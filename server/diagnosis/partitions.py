"""Check whether the partitioned tenants are whole and even, and whether the settings suit them."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.tenant.partitions.journals import name_journal, parse_journal_name, read_index
from engine.tenant.tenant_source import is_journal_name
from memql.catalog.partitions import HOME, Partition, describe_partition
from server.config.settings import Settings
from server.diagnosis.finding import Finding

_UNEVEN_FACTOR, _MIN_UNEVEN_VERSIONS = 2, 10_000
"""A partition is too large if it has that many times the average of the others, and that many versions of items."""


def list_journals(settings: Settings) -> dict[str, dict[Partition, Path]]:
    """Return the directories of each tenant's journals. A tenant without partitions has only its home."""
    tenants: dict[str, dict[Partition, Path]] = {}
    for path in sorted(settings.data.glob("tenants/*")):
        if is_journal_name(path.name):
            tenant, partition = parse_journal_name(path.name)
            tenants.setdefault(tenant, {})[partition] = path
    return tenants


def describe_journal(directory: Path) -> str:
    tenant, partition = parse_journal_name(directory.name)
    return f"`{tenant}`" if partition == HOME else f"partition {partition} of `{tenant}`"


def check_partitions(settings: Settings) -> Iterator[Finding]:
    if settings.cluster.etcd:  # A node has only some of the journals.
        return
    count = 0
    for tenant, journals in list_journals(settings).items():
        sizes, partitions = dict[Partition, int](), None
        for partition, directory in journals.items():
            with suppress(*JOURNAL_READ_ERRORS), read_index(directory) as index:  # The check of the tenants reports it.
                if found := load_catalog(index).partitions:
                    partitions, sizes[partition] = found, index.db.execute("SELECT count(*) FROM items").fetchone()[0]
        if partitions is None:
            continue
        count += -(-len(partitions.partitions) // settings.processes)
        findings = [*_check_processes(tenant, partitions.count, settings.processes), *_check_sizes(tenant, sizes)]
        for missing in (each for each in partitions.partitions if each not in journals):
            message = f"`{tenant}` lacks {describe_partition(missing)}: tenants/{name_journal(tenant, missing)} is gone"
            findings.append(Finding("problem", message, "put it back, or restore the whole tenant from one backup"))
        yield from findings or [Finding("ok", f"`{tenant}` has its home and its {partitions.count} partitions")]
    if count > max(settings.limits.open_tenants // settings.processes, 1):
        message = f"a process has up to {count} partitions and homes, which `limits.open_tenants` doesn't keep open"
        yield Finding("warning", message, f"raise it to at least {count * settings.processes}")


def _check_processes(tenant: str, count: int, processes: int) -> Iterator[Finding]:
    if processes == 1 < count:
        yield Finding("warning", f"one process serves all {count} partitions of `{tenant}`", "raise `processes`")
    elif count < processes:
        message = f"only {count} of {processes} processes serve the users of `{tenant}`, with their share of the limits"
        yield Finding("warning", message, f"if it needs more: memql tenants split {tenant} --partitions {processes}")


def _check_sizes(tenant: str, sizes: dict[Partition, int]) -> Iterator[Finding]:
    """`sizes` are numbers of versions, among them the copies of those of the home."""
    own = {number: max(size - sizes.get(HOME, 0), 0) for number, size in sizes.items() if number != HOME}
    if len(own) < 2:
        return
    largest = max(own, key=own.__getitem__)
    average = (sum(own.values()) - own[largest]) / (len(own) - 1)
    if own[largest] > max(_UNEVEN_FACTOR * average, _MIN_UNEVEN_VERSIONS):
        message = f"partition {largest} of `{tenant}` has {own[largest]:,} versions of items, the others {average:,.0f}"
        yield Finding("warning", f"{message} on average", "look for a very large user or group: one process serves it")


def check_model_budget(settings: Settings) -> Iterator[Finding]:
    """Say what the daily limits of the language model come to, where several processes or nodes count them."""
    llm, processes = settings.llm, settings.processes
    if not settings.has_language_model or not (settings.cluster.etcd or processes > 1):
        return
    calls, tokens = (max(each // processes, 1) for each in (llm.calls_per_day, llm.tokens_per_day))
    amount = f"may use {calls:,} calls and {tokens:,} tokens a day"
    if settings.cluster.etcd:
        yield Finding("ok", f"each node {amount}, so N nodes may use N times as much")
    else:
        yield Finding("ok", f"each of the {processes} processes {amount}, and can't use what the others leave")
