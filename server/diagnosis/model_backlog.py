"""Check what the language model has yet to read, by the journals of the tenants: no server has to run.

One that does run is asked whether it has a model, since that may be set only in its own command or environment.
"""

from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.directory_lock import find_holder
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.database.projections.columns.version_columns import Columns
from engine.database.projections.columns.visibility import create_scope
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.reading_backlog import BackfillEstimator, count_waiting, list_unread
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.runtime.clock import SystemClock
from engine.tenant.partitions.journals import parse_journal_name
from server.config.fact_extractor_choice import create_fact_extractor
from server.config.settings import Settings
from server.diagnosis.finding import Finding
from server.diagnosis.partitions import describe_journal, list_journals
from server.diagnosis.readiness import READINESS_ERRORS, read_readiness
from server.installation import program_name

_MAX_WAITING_SECONDS = 900
"""As in the alert `MemqlModelBehind`."""
_WAITING_REMEDY = "read the problem in /readyz; without one, use the tenant, or raise `limits.model_concurrency`"


def check_model_backlog(settings: Settings) -> Iterator[Finding]:
    if not settings.has_language_model and _has_server_with_model(settings):
        # No call is made: the estimates only need the sizes of calls.
        settings = settings.model_copy(update={"language_model": "openai"})
    if (extractor := create_fact_extractor(settings, SystemClock())) is None:
        return

    findings: list[Finding] = []
    for directory in (each for journals in list_journals(settings).values() for each in journals.values()):
        with suppress(*JOURNAL_READ_ERRORS):  # The check of the tenants reports it.
            findings += _check_tenant(directory, extractor, settings.limits.consolidation_events)
    yield from findings or [Finding("ok", "no message waits for the language model")]


def _has_server_with_model(settings: Settings) -> bool:
    holder = find_holder(settings.data)
    if holder and holder.url:
        with suppress(*READINESS_ERRORS):  # The check of the load reports it.
            return bool(read_readiness(settings, holder.url)["has_language_model"])
    return False


def _check_tenant(directory: Path, extractor: ModelFactExtractor, batch_size: int) -> Iterator[Finding]:
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        db.execute("BEGIN")  # One snapshot, while a server writes.
        index, (position,) = ItemIndex(db), db.execute("SELECT coalesce(max(position), 0) FROM records").fetchone()
        scope = create_scope(Columns(index, position), position, WORKER, None)
        waiting = count_waiting(scope, SystemClock().now())
        unread = BackfillEstimator(scope, index, load_catalog(index), extractor).estimate(
            list_unread(scope), batch_size
        )
    name, journal = parse_journal_name(directory.name)[0], describe_journal(directory)
    if waiting.count:
        age = f"the oldest for {waiting.seconds / 60:,.0f} min"
        message = f"in {journal}, events wait for the language model: {waiting.count:,}, {age}"
        is_late = waiting.seconds > _MAX_WAITING_SECONDS
        yield Finding("warning", message, _WAITING_REMEDY) if is_late else Finding("ok", message)
    if unread.calls:
        yield Finding("warning", f"in {journal}, {unread.describe()}", f"{program_name()} consolidate --tenant {name}")
