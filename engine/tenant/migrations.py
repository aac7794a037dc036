"""Repair once what a journal without the mark in its first record may hold, and in any the rules of the template `old`.

A migration changes only what is still in its earlier form, so one that was interrupted can be repeated. Its last
record has an idempotency key, which says that it is done. Backups and exports keep it.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from itertools import batched

import numpy as np
import structlog

from engine.database.journal.catalog_loader import has_mark
from engine.database.journal.item_index import ItemIndex
from engine.database.read.hidden_sentences import read_memory_versions
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.retention.templates import find_template
from engine.model.catalog_commands import MigrateJournal
from engine.model.commands import ReviseItem
from engine.model.messages import inherit_metadata
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, describe_for_log, unwrap
from memql.catalog.kinds import RULE_KIND, RUN_KIND
from memql.catalog.partitions import HOME, Partition
from memql.types.values import Value

log = structlog.get_logger(__name__)

_BATCH_SIZE = 256

_CUTOFF = "datetime() - duration({days: DAYS})"
_RULE_CONDITIONS = {
    "old": f"m.valid_from < {_CUTOFF}",
    "unimportant": f"m.importance < THRESHOLD AND m.valid_from < {_CUTOFF}",
    "inactive": f"m.activation < THRESHOLD AND m.recorded_at < {_CUTOFF}",
    "trivial": f"m.valid_from < {_CUTOFF} AND estimated_importance(m) < THRESHOLD",
}
_SPARES_DOCUMENTS = " AND coalesce(m.role, '') <> 'document' AND m.owner <> 'memql:consolidation'"
_SPARES_UPDATES = (
    " AND NOT EXISTS { (m)<-[r:DERIVED_FROM]-(t:Task|Goal|Insight) "
    "WHERE t.method = 'extractive' AND r.essential IS NULL AND (NOT t:Insight OR t.category = 'amount') }"
)
_RULE_ENDINGS = ("", _SPARES_DOCUMENTS, _SPARES_UPDATES + _SPARES_DOCUMENTS)
"""The stored forms of the ready rules that forget documents, pinned items or reminders."""


def needs_migration(tenant: TenantInterface) -> bool:
    """Return whether the journal lacks the mark, and hasn't been migrated."""
    return _awaits_migration(tenant, tenant.catalog.partition)


def is_rule_outdated(tenant: TenantInterface, id_: str, query: str) -> bool:
    """Return whether a retention rule has a query that is yet to be renewed, as after a refused write. A partition
    waits for its home, whose rules it has."""
    is_migrated = not _awaits_migration(tenant, HOME)
    templates, endings = (["old"], [_SPARES_DOCUMENTS]) if is_migrated else (list(_RULE_CONDITIONS), _RULE_ENDINGS)
    renewed_query = _renew_query(query, templates, endings)
    if renewed_query == query:
        return False

    with tenant.read_view(WORKER, ANY_TIME) as view:
        queries = [version.properties.get("query") for version in view.index.read_versions(view.root_of(id_))]
    is_changed_back = renewed_query in queries and queries[-1] == query
    return not is_changed_back


def _awaits_migration(tenant: TenantInterface, partition: Partition) -> bool:
    with tenant.journal.read_connection() as db:
        if has_mark(ItemIndex(db)):
            return False
    return tenant.find_previous(MigrateJournal(), WORKER, _create_key(partition)) is None


def migrate(tenant: TenantInterface) -> None:
    """Write the repairs. After a refusal, such as for a full disk, the tenant is served, and tries again when it is
    next opened. Until then, the rules that it hasn't renewed don't run."""
    try:
        with tenant.read_view(WORKER, ANY_TIME) as view:
            revisions = [*_revise_rules(view, _RULE_CONDITIONS, _RULE_ENDINGS), *_complete_memories(view)]
        _write(tenant, revisions)
        unwrap(tenant.write_sync(MigrateJournal(), WORKER, _create_key(tenant.catalog.partition)))
    except RefusedError as error:
        log.error("journal not migrated", tenant=tenant.name, problem=describe_for_log(error.refusal))
    else:
        log.info("journal migrated", tenant=tenant.name, revised_items=len(revisions))


def renew_old_rules(tenant: TenantInterface) -> None:
    """Let the rules that 0.8.0 has made from the template `old` spare pins. No mark tells its journals from later ones,
    but nobody writes the ending of that query by hand."""
    if RULE_KIND not in tenant.columns.codes:
        return
    try:
        with tenant.read_view(WORKER, ANY_TIME) as view:
            revisions = list(_revise_rules(view, ["old"], [_SPARES_DOCUMENTS]))
        _write(tenant, revisions)
    except RefusedError as error:
        log.error("retention rules not renewed", tenant=tenant.name, problem=describe_for_log(error.refusal))


def _write(tenant: TenantInterface, revisions: Sequence[ReviseItem]) -> None:
    for batch in batched(revisions, _BATCH_SIZE, strict=False):
        for result in tenant.write_batch([(revision, None) for revision in batch], WORKER):
            unwrap(result)


def _create_key(partition: Partition) -> str:
    """Each journal needs a key of its own, since a partition gets those of its home too."""
    return f"migration 1 of {partition}"


def _list_own_versions(view: ReadView, kind: str, end: int | None = None) -> list[int]:
    """Return the current items of a kind before the dense ID `end`, without a partition's copies."""
    versions = np.flatnonzero(view.scope.visible_of_kinds(kind)[:end])
    own_versions: list[int] = view.scope.columns.remove_copies(versions).tolist()
    return own_versions


def _revise_rules(view: ReadView, templates: Collection[str], endings: Sequence[str]) -> Iterator[ReviseItem]:
    """Give the rules of these templates, with one of these endings, the present query with their own parameters. If one
    had that query before, a person has changed it on purpose."""
    for rule in view.items(_list_own_versions(view, RULE_KIND)):
        stored_query = str(rule.properties.get("query", ""))
        query = _renew_query(stored_query, templates, endings)
        if all(version.properties.get("query") != query for version in view.index.read_versions(rule.root)):
            reason = "the ready rule now spares documents, pinned items and reminders, as new ones do"
            yield ReviseItem(id=rule.id, set={"query": query}, reason=reason)


def _renew_query(query: str, templates: Collection[str], endings: Sequence[str]) -> str:
    ending = "|".join(map(re.escape, endings))
    for name in templates:
        pattern = re.escape(f"MATCH (m:Memory) WHERE {_RULE_CONDITIONS[name]}")
        pattern = pattern.replace("DAYS", r"(?P<days>\d+(?:\.\d+)?)")
        pattern = pattern.replace("THRESHOLD", r"(?P<threshold>\d+(?:\.\d+)?)")

        if match := re.fullmatch(f"{pattern}(?:{ending}) RETURN m", query):
            values = {parameter: float(text) for parameter, text in match.groupdict().items()}
            try:
                return find_template(name).create_query(values)
            except RefusedError:  # The template never had this value, so a person wrote the rule.
                break
    return query


def _list_first_events(view: ReadView) -> list[int]:
    """Return the events from before the last run with the first version of the steps ended."""
    runs = view.items(np.flatnonzero(view.scope.visible_of_kinds(RUN_KIND)))
    if not any(run.properties.get("steps_version") == 1 for run in runs):
        return []

    end = next((run.dense for run in runs if run.properties.get("steps_version") != 1), None)
    return _list_own_versions(view, "Event", end)


def _complete_memories(view: ReadView) -> Iterator[ReviseItem]:
    """Give the memories of the first version of the steps the role and the metadata of their events."""
    for batch in batched(_list_first_events(view), _BATCH_SIZE, strict=False):
        for event in view.items(batch):
            versions = read_memory_versions(view, event)
            if versions and not versions[-1].retired and (missing := _find_missing(view, event, versions)):
                reason = "a memory now has the role and the metadata of its event"
                yield ReviseItem(id=versions[-1].id, set=missing, reason=reason, keep_derived=True)


def _find_missing(view: ReadView, event: ItemState, versions: list[ItemState]) -> dict[str, Value]:
    """Return what a memory lacks of its event. What an earlier version of it had was removed on purpose."""
    inherited: dict[str, Value] = {
        "role": event.properties.get("role"),
        "metadata": inherit_metadata(event.properties.get("metadata"), view.limits.inherited_metadata_bytes),
    }
    return {
        name: value
        for name, value in inherited.items()
        if value and not view.catalog.is_redeclared("Memory", name)
        if all(name not in version.properties for version in versions)
    }
