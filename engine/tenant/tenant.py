"""One tenant: its journal, its projections, and the async API to them. This module connects the parts of the engine."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Self

import structlog

from engine.database.graph_view.layout_cache import LayoutCache
from engine.database.journal.feed import Feed
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, JournalError
from engine.database.journal.record_log import NOT_OWNER, RecordLog
from engine.database.journal.record_source import RecordSource
from engine.database.journal.recovery import EVIDENCE, JournalDamage, open_journal, rebuild_index
from engine.database.journal.salvage import REPAIR_MARKER
from engine.database.live.live_queries import LiveQueries
from engine.database.projections.analysis_file import AnalysisFile
from engine.database.projections.columns.checkpoint import CheckpointWriter, open_columns
from engine.database.projections.columns.column_file import ColumnFiles
from engine.database.projections.columns.column_writer import ColumnWriter
from engine.database.projections.columns.key_index import KeyIndexes
from engine.database.projections.columns.plain_names import PlainNameCollector
from engine.database.projections.columns.properties import LABELS, PropertyColumn
from engine.database.projections.columns.property_cache import PropertyColumns
from engine.database.projections.columns.shape_file import ShapeFile
from engine.database.projections.columns.statistics import StatisticsCollector
from engine.database.projections.columns.visibility import Scope
from engine.database.projections.contract import Projection, StoreDamagedError
from engine.database.projections.graph.demand import is_written_on_demand
from engine.database.projections.stores import STORES, Stores
from engine.database.projections.texts.property_text import PropertyTextIndex
from engine.database.projections.worker import ProjectionWorker
from engine.database.read.audience import find_audience
from engine.database.read.node_names import NodeNames
from engine.database.read.read_options import ANY_TIME, LATEST, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.request_times import RequestTimes
from engine.database.read.screening_cache import ScreeningCache
from engine.database.read.search_counts import SearchCount, SearchCounts
from engine.database.read.slow_queries import SlowQueryLog
from engine.database.read.type_history import TypeHistory
from engine.database.read.version_cache import VersionCache, cache_new_items
from engine.database.write.command_embedding import embed_command, needs_embedding
from engine.database.write.command_masking import mask_command
from engine.database.write.commit_thread import CommitThread
from engine.database.write.committer import Committer
from engine.database.write.contention import Contention
from engine.database.write.copies.decision import COPY_OUT_OF_ORDER
from engine.database.write.decide.decision import Decision
from engine.database.write.erasure.plan import ErasurePlan, HomeErasure
from engine.database.write.erasure.planner import plan_erasure, plan_with_consequences
from engine.database.write.erasure.repetitions import find_marked_echoes
from engine.database.write.erasure.stored_items import StoredItems
from engine.database.write.prepared_decision import PreparedDecision
from engine.environment import Environment
from engine.memory.context.messages import label_sentences
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.retention.run import UnfinishedRuns
from engine.memory.lifecycle.workers.lifecycle_workers import LifecycleWorkers
from engine.memory.reads.model_view import withhold_hidden, withhold_other_authors
from engine.memory.withholding.prompt_view import withhold_words
from engine.model.catalog_commands import ChangeTeam
from engine.model.commands import Command, CommandRequest, EraseItem
from engine.model.home_records import COPIER, CopyRecord
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record, decode_record
from engine.model.retained_items import Retention
from engine.model.state import ItemState, RelationState
from engine.model.write_budget import WriteBudget
from engine.runtime import tracing
from engine.runtime.cancellation import current_cancellation, run_in_thread
from engine.runtime.clock import Clock
from engine.runtime.durable_files import create_directory, sync_directories, sync_directory
from engine.runtime.key_locks import KeyLocks
from engine.runtime.priorities import current_turn
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.worker import WorkerStatus
from engine.tenant.migrations import is_rule_outdated, migrate, needs_migration, renew_old_rules
from engine.tenant.readiness import Readiness
from engine.tenant.removals import (
    add_removals,
    add_withheld_echoes,
    find_echoes,
    list_unread_owners,
    may_remove_sentences,
)
from engine.tenant.sqlite_purger import SqlitePurger
from engine.tenant.tenant_source import OpenedLog
from engine.text.labels.classifier import is_known_word
from memql.catalog.catalog import Catalog
from memql.catalog.prompt_rules import PromptRules
from memql.compiler import Store
from memql.errors import Refusal, unavailable

log = structlog.get_logger(__name__)

PURGE_MARKER = "purge-pending"
"""An empty file in the directory of a tenant whose stores may hold erased content."""


def _trace_commit(command: Command) -> AbstractContextManager[None]:
    return tracing.trace("commit", {"memql.command": type(command).__name__})


class Tenant:
    """An open tenant, which only this process writes. Create it with `open`. `close` seals its stores and releases all
    files."""

    def __init__(self, name: str, directory: Path, log: RecordLog, index: ItemIndex, environment: Environment) -> None:
        self.name = name
        self.directory = directory
        self.clock = environment.clock
        self.limits = environment.limits
        self.embedder = environment.embedder
        self.extractor = environment.extractor
        self.parser = environment.parser
        self.reader = environment.reader
        self.priorities = environment.priorities
        self._masks_secrets = environment.mask_stored_secrets
        self.log = log
        self.journal = journal = log.journal
        opened_columns = open_columns(directory, journal, index)
        self.columns, self.adjacency = opened_columns.columns, opened_columns.adjacency
        self.column_files = ColumnFiles(directory, journal.uid.hex(), self.columns)
        self.properties = PropertyColumns(self.columns, self.column_files, self.limits)
        self.relation_cache: VersionCache[RelationState] = VersionCache(self.columns, self.limits.relation_memory)
        self.analysis_file = AnalysisFile(directory, journal, self.columns, self._is_small)
        self.statistics = StatisticsCollector(self.columns, self.adjacency, self._read_labels)
        self._plain_names = PlainNameCollector(journal, self.columns, self.adjacency, self.limits)
        self.model_locks = KeyLocks()
        key_indexes = KeyIndexes(self.columns, self.column_files)
        self._record_source = RecordSource(journal, self.limits)
        self.committer = Committer(
            log,
            index,
            self.columns,
            self.adjacency,
            environment,
            self._on_commit,
            key_indexes,
            self._record_source.recent_records,
        )
        self.contention = Contention(self.committer)
        self._screening_cache = ScreeningCache(
            lambda position: self.readiness.wait(ReadOptions(stores=["vectors"]), position, WORKER)
        )
        self._type_history = TypeHistory(environment.read_prompt_rules)
        self._node_names = NodeNames(self.columns, self.parser.is_in_dictionary if self.parser else is_known_word)
        self.item_cache, self.grants = self.committer.item_cache, self.committer.grants
        self.rights = self.committer.rights
        self._column_writer = ColumnWriter(journal, self.columns, self.column_files)
        self._shape_file = ShapeFile(directory, journal, self.columns, self.adjacency, self._plain_names)
        self.checkpoint_writer = CheckpointWriter(directory, journal, opened_columns, self.committer.paused)
        self._sqlite_purger = SqlitePurger(self.committer, self.analysis_file, environment)
        self.stores = Stores.open(directory, journal.uid.hex(), environment, self._ids, self._read_versions)
        self.property_text_index = PropertyTextIndex(self.limits)
        self.graph_layouts = LayoutCache(self.limits.graph_layouts)
        self.slow_queries = SlowQueryLog(self.limits, self.clock)
        self.search_counts = SearchCounts(directory, self.columns, self.limits, self.clock)
        self.request_times = RequestTimes(self.clock)
        self.retention_runs = UnfinishedRuns(self)
        self.record_feed = Feed(
            journal.position, self._record_source, partial(find_audience, self.columns, self.adjacency, self.grants)
        )
        self.live_queries = LiveQueries(self, self.record_feed)
        projections: tuple[Projection, ...] = self.stores
        self._workers = {store.name: self._create_worker(store) for store in projections}
        self._names = {code: self.columns.names[code] for code in self.columns.names.keys() - self.columns.author_codes}
        """Cache of the index's names by number, shared by all read views. Authors may be erased, and aren't read."""
        self._commit_thread = CommitThread(self.committer, name)
        self.writer_count = 0
        """Requests that have written something, and may still read it. Only the event loop's thread changes it."""
        self.needs_repair = False
        """The journal could not be read completely: close the tenant, so that opening it again repairs the index."""
        self._lifecycle = LifecycleWorkers(
            self, consolidate=environment.consolidate, readers=environment.attachment_readers
        )
        self.mention_worker = self._lifecycle.mentions
        self.deferred_sections = self._lifecycle.deferred
        self.fact_worker, self._usage = self._lifecycle.facts, self._lifecycle.usage
        self.readiness = Readiness(
            journal, self.columns, self.grants, self._workers, self._lifecycle.consolidation, self.clock, self.limits,
            self.mention_worker, self._lifecycle.filling,
        )  # fmt: skip
        for worker in self._workers.values():
            worker.wake()
        self._lifecycle.pause()
        if not log.is_follower:
            self.start_writing()

    @classmethod
    def open(
        cls,
        name: str,
        directory: Path,
        environment: Environment,
        open_log: Callable[[Path, Clock], OpenedLog] = open_journal,
    ) -> Self | JournalDamage | Refusal:
        """Open or create the tenant in that directory. Return the damage if its journal cannot be used, or the refusal
        of `open_log`."""
        create_directory(directory)
        opened_log = open_log(directory, environment.clock)
        if isinstance(opened_log, JournalDamage | Refusal):
            return opened_log
        try:
            return cls(name, directory, *opened_log, environment)
        except JOURNAL_READ_ERRORS:
            opened_log[0].close()
            if damage := rebuild_index(directory):
                return damage
            repaired_log = open_log(directory, environment.clock)
            if isinstance(repaired_log, JournalDamage | Refusal):
                return repaired_log
            return cls(name, directory, *repaired_log, environment)

    def follow(self, add_records: Callable[[], None]) -> None:
        """Show the records that `add_records` adds to the journal, while another process writes to the log."""
        self.committer.follow(add_records)

    def start_writing(self) -> None:
        """Start the background work that writes. Call this when the log has become that of this process."""
        with suppress(RefusedError):  # It is in the log, and the tenant works without these counts.
            self.search_counts.apply_missed_erasures()
            self.search_counts.flush()
        if self.columns.has_copies:
            self.show_copies()
        if needs_migration(self):
            # An erasure may have left copies in the unused space of the journal's file.
            self._mark_for_purge()
            self._sqlite_purger.note_erasure()
            migrate(self)
        renew_old_rules(self)
        self._lifecycle.resume()

    def is_rule_outdated(self, id_: str, query: str) -> bool:
        """Return whether a retention rule must not run, because a migration has yet to renew its query."""
        return is_rule_outdated(self, id_, query)

    def _on_commit(self, records: Sequence[Record]) -> None:
        """Pass on the records of a group commit to the projection workers, subscribers and waiting readers."""
        if records[0].erases_content:
            self._sqlite_purger.note_erasure()
        self.item_cache.discard_erased()
        self.relation_cache.discard_erased()
        self.analysis_file.discard_erased()
        cache_new_items(self.item_cache, records, self.columns.erasure_count)
        if self.properties.discard_erased():
            self.slow_queries.clear()
        self._column_writer.notify()
        self._plain_names.note_shapes(records)
        self._shape_file.notify()
        self.checkpoint_writer.notify()
        self._record_source.add(records)
        for worker in self._workers.values():
            worker.notify()
        self._lifecycle.notify(records)
        self.record_feed.publish(records)
        self.readiness.on_commit(records)
        if records[0].erases_content:
            self._mark_for_purge()

    def _mark_for_purge(self) -> None:
        """Let the next process finish the purge, if this one doesn't. A cluster keeps track of that in etcd."""
        if self.log is self.journal and not (marker := self.directory / PURGE_MARKER).exists():
            marker.touch()
            sync_directory(self.directory)

    def _read_labels(self, count: int) -> PropertyColumn | None:
        try:
            with self.journal.read_connection() as db:
                return self.properties.get_column(LABELS, count, count, ItemIndex(db, self._names), lambda: None)
        except JOURNAL_READ_ERRORS as error:
            raise RefusedError(self._report_damage(error)) from error

    def _ids(self, roots: Sequence[int]) -> list[str]:
        with self.journal.read_connection() as db:
            ids = ItemIndex(db, self._names).item_ids(roots)
        return [ids[root] for root in roots]

    def _read_versions(self, dense_ids: Sequence[int]) -> list[ItemState]:
        with self.journal.read_connection() as db:
            return list(ItemIndex(db, self._names).items(dense_ids).values())

    @property
    def position(self) -> int:
        return self.journal.position

    @property
    def catalog(self) -> Catalog:
        return self.committer.catalog

    def resolve(self, principal: Principal) -> Principal:
        """Return the principal with what its teams and the rules of types let it read now."""
        return self.rights.resolve(principal, self.catalog)

    def catalog_for(self, principal: Principal) -> Catalog:
        """Return the catalog with the names of the plain nodes that the principal sees. Raise `RefusedError` if the
        journal is damaged. Blocks the calling thread."""
        try:
            return self._plain_names.extend_catalog(self.catalog, self.resolve(principal))
        except JOURNAL_READ_ERRORS as error:
            raise RefusedError(self._report_damage(error)) from error

    # Writing

    def write_sync(
        self, command: Command, principal: Principal, key: str | None = None, budget: WriteBudget | None = None
    ) -> Receipt | Refusal:
        """Write a command. Return the receipt of its durable record, or a refusal. Blocks the calling thread."""
        # While all other writes wait, vectors are left to the background: an API may take seconds.
        embedder = None if self.committer.is_reserved_by_caller else self.embedder
        full_command = embed_command(self._mask(command), self.catalog, embedder, self.limits)
        if isinstance(full_command, Refusal):
            return full_command
        requests = self._add_removals([CommandRequest(full_command, principal, key, budget)])
        if isinstance(requests, Refusal):
            return requests
        try:
            request = add_withheld_echoes(self, requests[0])
            with _trace_commit(command):
                result = self.committer.write(request)
        except RefusedError as error:
            return error.refusal
        except JOURNAL_READ_ERRORS as error:
            return self._report_damage(error)
        return self._complete_erasure(command, principal, result) if isinstance(command, EraseItem) else result

    def _add_removals(self, requests: list[CommandRequest]) -> list[CommandRequest] | Refusal:
        """Return the requests of one principal with the sentences that tell what they forget."""
        if not any(map(may_remove_sentences, requests)):
            return requests

        def complete(options: ReadOptions) -> list[CommandRequest] | Refusal:
            return self.read_sync(lambda view: list(add_removals(view, requests)), requests[0].principal, options)

        completed = complete(ANY_TIME)
        if isinstance(completed, Refusal) or not (owners := list_unread_owners(self.columns, completed)):
            return completed
        if self._lifecycle.consolidation is None or self.committer.is_reserved_by_caller:
            return completed
        # A reply can lose its sentences only when it has a memory.
        return complete(replace(ANY_TIME, at_least=self.position, wait_for_memories=True, awaited_owners=owners))

    def _mask(self, command: Command) -> Command:
        return mask_command(command) if self._masks_secrets else command

    def _complete_erasure(
        self, command: EraseItem, principal: Principal, result: Receipt | Refusal
    ) -> Receipt | Refusal:
        """Complete an erasure by owner with the counts of their searches, also if they have no items. An
        administrator's erasure also takes them out of their teams, since another person may get the same ID."""
        is_permitted = isinstance(result, Receipt) or result.problems[0].code == "NOTHING_SELECTED"
        try:
            if command.owner and is_permitted:
                self.search_counts.erase(command.owner)
                if principal.admin and not self.columns.has_copies:
                    for team in sorted(self.rights.teams.list_teams([command.owner])):
                        unwrap(self.write_sync(ChangeTeam(team=team, remove=(command.owner,)), principal))
        except RefusedError as error:
            return error.refusal
        return result

    def preview(self, command: Command, principal: Principal, forgotten: Set[int] = frozenset()) -> Decision | Refusal:
        """Return what the command would do now, if the items with the roots `forgotten` were retired. Writes
        nothing."""
        budget = WriteBudget(self.limits.write_bytes)
        requests = self._add_removals([CommandRequest(self._mask(command), principal, budget=budget)])
        try:
            return requests if isinstance(requests, Refusal) else self.committer.preview(requests[0], forgotten)
        except JOURNAL_READ_ERRORS as error:
            return self._report_damage(error)

    def plan_erasure(self, command: EraseItem, principal: Principal, erased: Set[int] = frozenset()) -> ErasurePlan:
        """Return what the command would erase now, without the limit of one record, if the items with the roots
        `erased` were gone. Raise `RefusedError` if it would be refused, or if the journal is damaged."""
        return self._plan(lambda data: plan_erasure(data, command, self.resolve(principal)), erased)

    def plan_remainder(self, command: EraseItem, principal: Principal, receipt: Receipt) -> ErasurePlan:
        """Return what a command that was just written has yet to erase, and what it has left."""

        def plan(data: StoredItems) -> ErasurePlan:
            # The name of an erased author selects nothing any more, but a repeated request has the IDs.
            left = receipt.retained or find_marked_echoes(data, data.index.item_roots(receipt.ids).values())
            return plan_erasure(data, command, self.resolve(principal), left=left)

        return self._plan(plan)

    def preview_erasure(self, command: EraseItem | None, principal: Principal, home: HomeErasure | None) -> ErasurePlan:
        """Return what a command would erase and leave, with its echoes, which `plan_erasure` doesn't look for. In a
        partition, that includes what follows from an erasure at `home`."""
        with self.read_view(principal, ANY_TIME) as view:
            echoes = find_echoes(view, command) if command else {}

        left = {root: Retention("source", origin) for root, origin in echoes.items()}
        if home:
            return self._plan(lambda data: plan_with_consequences(data, command, self.resolve(principal), home, left))
        assert command, "only a partition has no command"
        return self._plan(lambda data: plan_erasure(data, command, self.resolve(principal), left=left))

    def _plan(self, plan: Callable[[StoredItems], ErasurePlan], erased: Set[int] = frozenset()) -> ErasurePlan:
        try:
            with self.committer.paused(), self.journal.read_connection() as db:
                index = ItemIndex(db, self._names)
                data = StoredItems(index, self.adjacency, self.committer.unique_keys, self.catalog, self._read_record)
                data.erased_mask[list(erased)] = True
                with self._guard_reads():
                    return plan(data)
        except JOURNAL_READ_ERRORS as error:
            raise RefusedError(self._report_damage(error)) from error

    def wait_until_purged(self) -> bool:
        """Wait until no file holds content that was erased. Return whether that is so."""
        return not self.find_unpurged_places()

    def find_unpurged_places(self) -> tuple[str, ...]:
        """Wait until no file holds content that was erased, up to `limits.wait_ms` for each store, and as long for a
        cluster. Return the places where it may be left, in addition to those of `purge_files` the names of other nodes,
        and `archive`."""
        return (*self.purge_files(), *self.log.wait_until_purged(self.limits.wait_ms / 1000))

    def purge_files(self) -> tuple[str, ...]:
        """Wait until no file of this process holds content that was erased. Return where it may be left: in `files`,
        and in `evidence`, the copies of damaged files."""
        position, seconds = self.journal.position, self.limits.wait_ms / 1000
        workers = self._workers.values()
        for worker in workers:
            worker.wait_until_purged(position, 0)  # The stores are purged at the same time.
        is_purged = all(worker.wait_until_purged(position, seconds) for worker in workers)
        is_purged = self._sqlite_purger.purge() and is_purged
        try:
            self.checkpoint_writer.purge()
            self.column_files.purge()
            self._shape_file.purge()
            sync_directories(self.directory)  # The stores don't sync the deletion of their files.
        except OSError:
            is_purged = False
        return (*(() if is_purged else ("files",)), *(("evidence",) if (self.directory / EVIDENCE).exists() else ()))

    def find_previous(self, command: Command, principal: Principal, key: str) -> Record | Refusal | None:
        """Return the record of the same request, if it was already made with that idempotency key."""
        try:
            return self.committer.find_previous(CommandRequest(self._mask(command), principal, key))
        except JOURNAL_READ_ERRORS as error:
            return self._report_damage(error)

    def record(self, position: int) -> Record | None:
        """Return the record at a position, or None if it cannot be read."""
        stored_records = self.journal.read_records(position - 1, 1) if position else ()
        record = decode_record(stored_records[0]) if stored_records else None
        return record if isinstance(record, Record) else None

    def _read_record(self, position: int) -> Record:
        if (record := self.record(position)) is None:
            raise JournalError(f"the record at position {position} is damaged")
        return record

    def write_batch(
        self, commands: Sequence[tuple[Command, str | None]], principal: Principal, budget: WriteBudget | None = None
    ) -> list[Receipt | Refusal]:
        """Write several commands with their idempotency keys, decided in this order and committed together. Embeddings
        are not added. Blocks the calling thread."""
        current_turn().give_way()
        requests = self._add_removals([CommandRequest(self._mask(it), principal, key, budget) for it, key in commands])
        try:
            return [requests] * len(commands) if isinstance(requests, Refusal) else self.committer.write_batch(requests)
        except JOURNAL_READ_ERRORS as error:
            return [self._report_damage(error)] * len(commands)

    def prepare(self, request: CommandRequest) -> tuple[CommandRequest, PreparedDecision | None]:
        """Decide the command of a document while others write. Return the arguments for `write_prepared`."""
        request = replace(request, command=self._mask(request.command))
        return request, self.committer.prepare(request)

    def write_prepared(
        self, requests: Sequence[tuple[CommandRequest, PreparedDecision | None]]
    ) -> list[Receipt | Refusal]:
        """Commit commands together, each as a record of its own. Blocks the calling thread."""
        try:
            with _trace_commit(requests[0][0].command):
                return self.committer.write_prepared(requests)
        except JOURNAL_READ_ERRORS as error:
            return [self._report_damage(error)] * len(requests)

    async def write(
        self, command: Command, principal: Principal, key: str | None = None, budget: WriteBudget | None = None
    ) -> Receipt | Refusal:
        """Write a command like `write_sync`, without blocking. Concurrent commands are committed together."""
        if isinstance(command, EraseItem) or may_remove_sentences(CommandRequest(command, principal)):
            return await asyncio.to_thread(self.write_sync, command, principal, key, budget)
        if self._masks_secrets:
            command = await asyncio.to_thread(mask_command, command)
        full_command: Command | Refusal = command
        if self.embedder and needs_embedding(command, self.catalog, self.limits):
            full_command = await asyncio.to_thread(embed_command, command, self.catalog, self.embedder, self.limits)
        if isinstance(full_command, Refusal):
            return full_command
        try:
            with _trace_commit(command):
                return await self._commit_thread.write(CommandRequest(full_command, principal, key, budget))
        except JOURNAL_READ_ERRORS as error:
            return self._report_damage(error)

    def copy_records(self, commands: Sequence[CopyRecord]) -> int | Refusal:
        """Copy records of the home into this partition. Return the home's position up to which it has them afterwards.
        Those that it has already, and those that follow a gap, are left out. Blocks the calling thread."""
        try:
            results = self.committer.write_batch([CommandRequest(command, COPIER) for command in commands])
            refusals = (it for it in results if isinstance(it, Refusal) and it.problems[0].code != COPY_OUT_OF_ORDER)
            with self.journal.read_connection() as db, self._guard_reads():
                return next(refusals, None) or ItemIndex(db).home_position()
        except RefusedError as error:
            return error.refusal
        except JOURNAL_READ_ERRORS as error:
            return self._report_damage(error)

    def show_copies(self) -> None:
        """Let all later reads of this partition show what it has copied so far, also in stores that flush late."""
        with self.journal.read_connection() as db:
            index = ItemIndex(db)
            position = index.position_of_copy(index.home_position())
        self.readiness.min_position = max(self.readiness.min_position, position)

    def _report_damage(self, error: Exception) -> Refusal:
        """Mark the journal as damaged, so that its index is rebuilt when the tenant is next opened."""
        (self.directory / REPAIR_MARKER).touch()
        self.needs_repair, self.checkpoint_writer.is_enabled = True, False
        log.error("journal cannot be read", tenant=self.name, problem=str(error), exc_info=error)
        message = "this tenant's journal is damaged; nothing was changed"
        return unavailable("JOURNAL_DAMAGED", message, f"retry; if that fails: memql verify --tenant {self.name}")

    # Reading

    @contextmanager
    def read_view(self, principal: Principal, options: ReadOptions = LATEST) -> Iterator[ReadView]:
        """Provide a read view for the block. Raise `RefusedError` if the wait for its position or stores times out, if
        the journal is damaged, or if another process may have written meanwhile."""
        current_turn().give_way()
        try:
            as_of = options.as_of if options.as_of_time is None else self.position_at(options.as_of_time)
            with tracing.trace("wait for stores") if options.stores else nullcontext():
                store_positions = self.readiness.wait(options, as_of, self.resolve(principal))
            position = min([self.columns.position, *store_positions]) if as_of is None else as_of
            now = self.clock.now() if options.now is None else options.now
            valid_at = now if options.valid_at == "now" else options.valid_at
            with tracing.trace("read"), self.journal.read_connection() as db, self._guard_reads():
                index = ItemIndex(db, self._names)
                # Rights are those of this moment: after the wait, and whatever time the read asks for.
                reader = self.resolve(principal)
                scope = self.rights.create_scope(self.catalog, reader, position, valid_at, self.clock.now(), index)
                view = self._create_view(scope, index)
                if as_of is not None:
                    view = replace(view, is_as_of=True, scope=replace(scope, present=self.columns.position))
                if principal.reads_for_model:
                    view = withhold_words(withhold_other_authors(withhold_hidden(view)), keeps_rest=False)
                yield view
        except StoreDamagedError as error:
            log.error("store failed", tenant=self.name, store=error.store, problem=str(error))
            self.rebuild([error.store])
            message = f"{error}, and is being rebuilt"
            raise RefusedError(
                unavailable("STORE_REBUILDING", message, "retry in a moment", is_temporary=True)
            ) from error
        except JOURNAL_READ_ERRORS as error:
            raise RefusedError(self._report_damage(error)) from error

    @contextmanager
    def _guard_reads(self) -> Iterator[None]:
        """Raise `RefusedError` after the block, whatever it returns or raises, if its data may have been outdated.
        Whoever acquires a replica accepts that."""
        try:
            yield
        finally:
            if not (self.log.is_current() or self.log.is_follower):
                raise RefusedError(NOT_OWNER)

    def read_sync[T](
        self, query: Callable[[ReadView], T | Refusal], principal: Principal, options: ReadOptions = LATEST
    ) -> T | Refusal:
        """Return the result of `query` for a read view, or the refusal of `read_view`."""
        try:
            with self.read_view(principal, options) as view:
                return query(view)
        except RefusedError as error:
            return error.refusal

    def count_use(self, ids: Iterable[str]) -> None:
        """Count that a search has returned these items."""
        if self._usage:
            self._usage.add(ids)

    def link_hits(self, principal: Principal, hits: Iterable[ItemState]) -> None:
        """Count that one search has returned these items together, the best first."""
        if self._usage:
            self._usage.add_pairs(principal, hits)

    def count_search(self, principal: str, *, is_empty: bool) -> None:
        """Count a search of a principal, for analytics."""
        if self._usage:
            self._usage.add_search(principal, is_empty=is_empty)

    def count_reported_searches(self, counts: Iterable[SearchCount]) -> None:
        """Add the searches that a replica has counted."""
        if self._usage:
            self._usage.add_reported_searches(counts)

    def take_use_counts(self) -> Mapping[str, int]:
        """Return these counts of a replica, for the process that can record them."""
        return self._usage.take_counts() if self._usage else {}

    @property
    def prompt_rules(self) -> PromptRules:
        return self._type_history.read_rules(self.catalog.typedefs)

    def _create_view(self, scope: Scope, index: ItemIndex) -> ReadView:
        cancellation, deadline = current_cancellation(), self.clock.monotonic() + self.limits.read_ms / 1000
        catalog = self.catalog  # Read once: the rules for prompts must be of the same types.
        return ReadView(
            scope, index, self.adjacency, self.rights, self.properties, self.committer.key_indexes, self.stores,
            self.property_text_index, self._plain_names, catalog, self.catalog_for, self.limits,
            lambda: cancellation.is_cancelled or self.clock.monotonic() > deadline,
            self.position_at, scope.position, self.item_cache, self.relation_cache, self._screening_cache,
            self._node_names, self._type_history, self.analysis_file, label_sentences, self.embedder, self.reader,
            self._lifecycle.missing_vector_count, self.clock.now(),
            self._type_history.read_rules(catalog.typedefs), self.deferred_sections.count_unembedded,
            self._lifecycle.select_early_messages, self._lifecycle.list_pleaded_events,
        )  # fmt: skip

    async def read[T](
        self, query: Callable[[ReadView], T | Refusal], principal: Principal, options: ReadOptions = LATEST
    ) -> T | Refusal:
        """Run `read_sync` in a thread. Cancelling the task cancels the read."""
        return await run_in_thread(lambda: self.read_sync(query, principal, options))

    def position_at(self, time: int) -> int:
        """Return the last position recorded at or before a time in microseconds. Raise `RefusedError` if this is a
        replica, and may not have all records of that time yet."""
        if self.log.is_follower and time > self.journal.last_recorded_at:
            raise RefusedError(NOT_OWNER)
        return self.journal.position_at(time)

    # Subscriptions

    async def feed(self, after: int | None = None) -> AsyncGenerator[Record | Refusal]:
        """Yield the records after a position (default: only new ones), in order and without erased content, until the
        tenant closes. After an error the last value is a refusal."""
        position = self.record_feed.position if after is None else after
        while await self.record_feed.wait_for_records(position):
            try:
                records = await asyncio.to_thread(self.record_feed.read_records, position)
            except JOURNAL_READ_ERRORS as error:
                if not self.record_feed.is_closed:
                    yield self._report_damage(error)
                return
            for record in records:
                yield record
                position = record.position

    # Maintenance

    def statuses(self) -> list[WorkerStatus]:
        """Return the progress of each store, of embedding and reading older texts while these last, and of
        consolidation and the models that are on."""
        return [*(worker.status() for worker in self._workers.values()), *self._lifecycle.statuses()]

    def list_stopped_workers(self) -> list[str]:
        """Return the workers that an unexpected error has stopped, and that wait for their restart."""
        workers = [
            *self._workers.values(),
            *self._lifecycle.workers,
            self.live_queries,
            self._column_writer,
            self._shape_file,
            self.checkpoint_writer,
            self._sqlite_purger,
        ]
        return [worker.thread_name for worker in workers if worker.is_stopped]

    def _create_worker(self, store: Projection) -> ProjectionWorker:
        is_dispensable = self._is_graph_dispensable if store is self.stores.graph else self._is_small
        return ProjectionWorker(store, self.journal, self._record_source, self.clock, self.limits, is_dispensable)

    def _is_graph_dispensable(self) -> bool:
        return self._is_small() or (self.limits.pattern_store != "graph" and is_written_on_demand(self.columns))

    def _is_small(self) -> bool:
        return max(self.journal.position, self.columns.count) <= self.limits.small_tenant_items

    def rebuild(self, stores: Iterable[Store] = STORES) -> None:
        """Delete these stores and rebuild them from the journal, in the background."""
        for store in stores:
            self._workers[store].rebuild()

    def wait_for_filling(self, seconds: float) -> None:
        """Wait for up to so many seconds until the typed nodes follow the present claims."""
        if self._lifecycle.filling:
            self._lifecycle.filling.wait_for(self.position, seconds)

    def request_flush(self, store: Store) -> None:
        """Let a store write its buffered records soon, because a query could use it. Does not wait for it."""
        self._workers[store].request_flush()

    def wait_for_store(self, store: Store, position: int, seconds: float, owners: Set[str]) -> None:
        """Wait until a store shows the items of these owners up to a position. Raise `RefusedError` after `seconds`."""
        self.readiness.wait_for_store(store, position, seconds, owners)

    def wait_for_stores(self, seconds: float) -> bool:
        """Wait, up to `seconds` for each store, until all records written so far are shown, and what they erased is
        purged. Return whether that is so."""
        position, workers = self.journal.position, self._workers.values()
        return all(worker.wait(position, seconds) and worker.wait_until_purged(position, seconds) for worker in workers)

    def end_subscriptions(self) -> None:
        """End all feeds and live queries, before the tenant is closed or deleted."""
        self.record_feed.close()
        self.live_queries.close()

    def close(self) -> None:
        self.end_subscriptions()
        self._lifecycle.close()
        self._commit_thread.close()
        if self.columns.erasure_count and not self.log.is_follower:
            with suppress(RefusedError):  # So that the next start does not take them for missed erasures.
                self.search_counts.flush()
        self._column_writer.close()
        self._shape_file.close()
        self.checkpoint_writer.close()
        self._sqlite_purger.close()
        if (marker := self.directory / PURGE_MARKER).exists() and "files" not in self.purge_files():
            marker.unlink()
        for worker in self._workers.values():
            worker.close()
        self.analysis_file.close()
        self.log.close()
