"""The worker that lets a model transcribe the recordings in messages, or describe their pictures.

The tags of a message's memory say that there is something to read. The model's words become another memory, which is
derived from the event and from that memory, and can't do without either. Its external key says that the attachment has
been read, so no progress is recorded.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.embedding.passage_embedding import embed_accepted_texts
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext, is_temporary
from engine.memory.lifecycle.pipeline import write_memories
from engine.memory.lifecycle.revision.derivation import plan_missing_facts
from engine.memory.lifecycle.state import ConsolidationState
from engine.model.commands import FoldState, Link, Remember, StateInput
from engine.model.key_scopes import item_scope
from engine.model.local_time import known_until, utc_offset
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.openai_api.attachment_reader import AttachmentReader
from engine.openai_api.failure import Failure
from engine.runtime.refusals import RefusedError, describe_for_log, unwrap
from engine.runtime.worker import RetryingWorker, WorkerPhase, WorkerStatus
from engine.text import event_attachments
from engine.text.annotated_text import AnnotatedText
from engine.text.event_attachments import READABLE_TAGS, READING_PREFIX, TRANSCRIPTION, UNREAD
from memql.errors import Problem, Refusal
from memql.text.attachments import Attachment
from memql.text.cleaning import clean_message
from memql.types.values import instant

log = structlog.get_logger(__name__)

_SCANNED_ITEMS = 512


class AttachmentWorker(RetryingWorker):
    """Reads the attachments of one kind in one tenant, the oldest first."""

    def __init__(self, tenant: TenantInterface, reader: AttachmentReader) -> None:
        super().__init__(reader.names.table, "attachments wait")
        self._tenant, self._reader, self._tag = tenant, reader, READABLE_TAGS[reader.kind]
        self._context = StepContext(tenant, tenant.embedder, tenant.extractor, ConsolidationState())
        self._last_dense = 0
        """The version up to which memories are done."""
        self._position: int | None = None
        """The position before the message that is being read."""
        self._unwritten: dict[str, str | Problem] = {}
        """The last result by its key, until it is written: an embedder that fails must not cause another call."""

    def notify(self, records: Sequence[Record]) -> None:
        items = (event for record in records for event in record.item_events)
        if any(self._tag in tags for item in items if isinstance(tags := item.properties.get("tags"), list)):
            self.wake()

    def status(self) -> WorkerStatus:
        target, position = self._tenant.position, self._position
        name = self._reader.names.table
        return WorkerStatus(
            name, WorkerPhase.FOLLOWING, target if position is None else position, target, self._problem
        )

    # The thread

    def _take_turn(self) -> bool:
        """Do what the next memories with tags need. Return whether there may be more."""
        with self._tenant.read_view(WORKER, replace(ANY_TIME, at_least=self._tenant.position)) as view:
            memories = view.items(self._find_tagged(view)[:_SCANNED_ITEMS].tolist())
            if not memories:
                self._last_dense, self._position = view.scope.count - 1, None
        for memory in memories:
            self._position = memory.born - 1
            if self._tag in event_attachments.read_tags(memory):
                while self._read_next_attachment(memory):
                    self._problem = ""
            elif event_attachments.read_reading_category(memory) == self._reader.category == TRANSCRIPTION:
                self._find_facts(memory)
            if self._is_closing:
                return False
            self._last_dense = memory.dense
        return bool(memories)

    def _find_tagged(self, view: ReadView) -> Numbers:
        """Return the further memories that may have tags. Few have, and the column spares reading the others."""
        memories: Numbers = np.flatnonzero(view.scope.visible_of_kinds("Memory")[self._last_dense + 1 :])
        memories = view.scope.columns.remove_copies(memories + self._last_dense + 1)
        column = view.properties.get_column("tags", view.scope.count, len(memories), view.index, lambda: None)
        return memories[np.flatnonzero(column.type_codes[memories])] if column else memories

    def _read_next_attachment(self, memory: ItemState) -> bool:
        """Read one attachment of the message that a memory quotes. Return whether there may be more."""
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            unread = None if self._is_closing else self._find_unread(view, memory)
        if unread is None:
            return False
        event, attachment, key = unread
        if key not in self._unwritten:
            self._unwritten = {key: self._call_model(attachment)}
        result = self._tenant.write_sync(self._create_command(event, memory, key, self._unwritten[key]), WORKER)
        if isinstance(result, Refusal) and is_temporary(result):
            raise RefusedError(result)
        if isinstance(problem := self._unwritten.pop(key), Problem):
            log.warning("attachment not read", id=event.id, problem=problem.message, hint=problem.hint)
        if isinstance(result, Refusal):  # Usually the message was forgotten meanwhile.
            log.warning("words of an attachment not recorded", id=event.id, problem=describe_for_log(result))
        return not isinstance(result, Refusal)

    def _find_unread(self, view: ReadView, memory: ItemState) -> tuple[ItemState, Attachment | None, str] | None:
        """Return the event, its next attachment, and the key for that. The attachment is None beyond the limit.

        Keys count down, so that the last one shows that all are done without reading the large event."""
        event_id, scope = str(memory.properties.get("external_key")), item_scope("Memory", memory.owner)
        prefix = f"{READING_PREFIX}{event_id}/{self._reader.kind}/"
        if view.index.root_by_key(scope, f"{prefix}0") or not view.item(memory.id) or _has_erased_reading(view, memory):
            return None
        event = view.item(event_id)
        if event is None or not _is_source(event, memory) or event.valid_to <= view.now:
            return None
        readable = filter(event_attachments.is_readable, event_attachments.read_attachments(event))
        attachments: list[Attachment | None] = [each for each in readable if each.kind == self._reader.kind]
        if len(attachments) > view.limits.read_attachments:
            attachments[view.limits.read_attachments :] = [None]
        keys = (f"{prefix}{number}" for number in reversed(range(len(attachments))))
        pairs = zip(attachments, keys, strict=True)
        return next(((event, each, key) for each, key in pairs if not view.index.root_by_key(scope, key)), None)

    def _call_model(self, attachment: Attachment | None) -> str | Problem:
        """Return the words, or why this attachment has none. Raise `RefusedError` if the API is to blame."""
        names = self._reader.names
        if attachment is None:
            return names.problem("LIMIT", "the message has more than `limits.read_attachments`", "send fewer at once")
        result = self._reader.read(attachment)
        if isinstance(result, Failure):
            if not result.is_text_fault:
                raise RefusedError(result.refusal)
            return result.problem
        text = clean_message(result).text.strip()[: self._tenant.limits.text_characters]
        return text or names.problem("EMPTY", "the model has no words for it", names.rejection_hint)

    def _create_command(self, event: ItemState, memory: ItemState, key: str, result: str | Problem) -> Remember:
        """Only a transcription has the message's speaker. Nothing takes a tool's words for a person's."""
        reader, valid_from = self._reader, instant(memory.valid_from)
        text = result if isinstance(result, str) else f"[{reader.kind}] not read: {result.message}"
        category = reader.category if isinstance(result, str) else UNREAD
        is_speech, author, metadata = category == TRANSCRIPTION, *map(memory.properties.get, ("author", "metadata"))
        properties = {"role": event.properties.get("role") if is_speech else "tool", "utc_offset": utc_offset(event)}
        embedder = self._tenant.embedder
        spoken = [AnnotatedText(text, "")] if is_speech else []
        (vector,) = unwrap(embed_accepted_texts(embedder, [text], spoken)) if embedder else [None]
        return Remember(
            text=text,
            author=author if is_speech and isinstance(author, str) else None,
            category=category,
            tags=(f"model:{reader.model}"[: self._tenant.limits.name_characters],),
            owner=event.owner,
            domain=event.domain,  # type: ignore[arg-type]
            valid_from=valid_from,
            valid_to=known_until(event),
            external_key=key,
            metadata=metadata if isinstance(metadata, dict) else None,
            properties={name: value for name, value in properties.items() if value},
            links=tuple(
                Link(kind="DERIVED_FROM", target=source.id, valid_from=valid_from, properties={"essential": True})
                for source in (event, memory)
            ),
            embedding=None if isinstance(vector, Refusal) else vector,
        )

    def _find_facts(self, transcription: ItemState) -> None:
        """Derive from a transcription the facts that its message would tell if it were typed."""
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            if transcription.root in view.scope.columns.state.get("facts_read", {}) or not view.item(transcription.id):
                return
            self._context.state.update_entities(view)
            self._context.state.update_run(view)
            event = view.item(str(transcription.properties["external_key"]).split("/")[1])
        if event is None or not _is_source(event, transcription):
            return
        properties = {**event.properties, "content": transcription.properties["text"]}
        batch = Batch([replace(event, id=transcription.id, root=transcription.root, properties=properties)])
        batch.remembered = {transcription.id}
        plan_missing_facts(self._context, batch)
        write_memories(self._context, batch)
        progress = StateInput(id=transcription.id, set={"facts_read": transcription.dense})
        result = self._tenant.write_sync(FoldState(items=(progress,)), WORKER)
        if isinstance(result, Refusal) and is_temporary(result):
            raise RefusedError(result)


def _is_source(event: ItemState, memory: ItemState) -> bool:
    """Return whether the key of a memory may name this event. Clients can write any key and tag."""
    is_in_same_place = (event.stream, event.owner, event.domain) == (memory.stream, memory.owner, memory.domain)
    return event.kind == "Event" and is_in_same_place


def _has_erased_reading(view: ReadView, memory: ItemState) -> bool:
    """Return whether something that was derived from a memory is erased. Its key is free, but it must not come back."""
    relations = view.relations(view.adjacency.rows_at(np.array([memory.root])))
    roots = [each.source for each in relations if each.kind == "DERIVED_FROM" and each.target == memory.root]
    return any(item.erased and item.kind == "Memory" for item in view.index.items(roots).values())
