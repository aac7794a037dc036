"""The messages of a long backlog that searches may find by their words, before they are memories.

A later message may ask to forget an earlier one. So none is found, or becomes a memory, until all of its owner's
messages are screened for such requests, and none is found that came before a possible request. Only the requests are
marked in the journal: after a start, the backlog is screened again.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import StepContext, write_state
from engine.memory.lifecycle.forgetting.repeats import list_changed_memories
from engine.memory.lifecycle.forgetting.step import find_possible_pleas
from engine.memory.lifecycle.store_reads import read_when_ready
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.memory.lifecycle.waiting_pleas import POSSIBLE_PLEA_STATE, WaitingPleas, list_marked
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import StateInput
from engine.model.documents import is_section
from engine.model.messages import is_transcript_only
from engine.model.pleas import OFF_RECORD_STATE
from engine.model.state import NEVER, ItemState
from engine.runtime.refusals import RefusedError, describe_bug
from engine.runtime.turns import finish
from engine.text.event_text import read_memory_text
from engine.text.gazetteer import ORGANIZATION
from engine.text.noise_filter import detect_noise
from engine.text.roles import read_message_role

log = structlog.get_logger(__name__)

MIN_BACKLOG = 128
"""Waiting events of an owner from which they are screened. Fewer are memories within seconds."""
MAX_EARLY_MESSAGES = 50_000
"""Of a longer backlog only the last are found: each search has to select among them."""
_EVENTS_PER_READ = 32
"""The last events of its principal that a read screens itself, if the worker hasn't reached them."""
_EVENTS_PER_TURN = 64
_NO_EVENTS = np.empty(0, np.int64)


@dataclass(frozen=True, slots=True)
class _Screening:
    """An owner's events up to the version `last` are screened. `closed_streams` have a possible request, or hidden
    words that later messages may repeat."""

    last: int = 0
    events: Numbers = field(default_factory=lambda: _NO_EVENTS)
    closed_streams: frozenset[int] = frozenset()
    pleas: WaitingPleas = field(default_factory=WaitingPleas)


class EarlyMessages:
    """The worker of consolidation screens, and any thread may select."""

    def __init__(self) -> None:
        self._screenings: dict[int, _Screening] = {}
        """By the code of the owner."""
        self.unscreened_owners: set[str] = set()
        """Those with a long backlog whose screening is unfinished. Their messages must not become memories yet."""

    def screen(self, context: StepContext, model: PhraseModel) -> bool:
        """Screen the next events of an owner with a long backlog. Return whether there were any."""
        columns = context.tenant.columns
        backlog = context.state.backlog.events
        if len(backlog) < MIN_BACKLOG and not self._screenings:
            return False

        owners = columns.column("owner")[backlog]
        counts = np.bincount(owners, minlength=max(self._screenings, default=0) + 1)
        remaining = {owner: each for owner, each in self._screenings.items() if counts[owner]}
        self._screenings = dict.fromkeys(np.flatnonzero(counts >= MIN_BACKLOG).tolist(), _Screening()) | remaining

        last_events = np.zeros(len(counts), np.int64)
        last_events[owners] = backlog
        unscreened = [owner for owner, each in self._screenings.items() if last_events[owner] > each.last]
        self.unscreened_owners = {columns.names[owner] for owner in unscreened if counts[owner] >= MIN_BACKLOG}
        if not unscreened:
            return False

        owner = min(unscreened, key=counts.__getitem__)
        screening = self._screenings[owner]
        waiting = backlog[owners == owner]
        screening = replace(screening, events=screening.events[screening.events >= waiting[0]])
        versions = waiting[waiting > screening.last][:_EVENTS_PER_TURN]
        self._screenings[owner] = _continue_screening(context, model, screening, versions)
        return True

    def compare_pleas(self, context: StepContext, model: PhraseModel) -> None:
        """Find out what the waiting requests concern. Until then, prompts lack all that came before them."""
        columns = context.tenant.columns
        backlog = context.state.backlog.events
        self._screenings = _add_marked(columns, self._screenings)
        for code, screening in self._screenings.items():
            waiting = backlog[columns.column("owner")[backlog] == code] if screening.pleas.pleas else _NO_EVENTS
            if not (len(waiting) and screening.pleas.needs_comparison(columns, columns.names[code], int(waiting[0]))):
                continue

            compare = partial(screening.pleas.compare, model, int(waiting[0]))
            try:
                pleas = finish(read_when_ready(context.tenant, ("vectors", "texts"), compare))
            except RefusedError:
                raise
            except Exception as error:  # Consolidation must go on, to reach the request and isolate the bug.
                log.error("forget requests not compared", **describe_bug(error))
            else:
                self._screenings[code] = replace(screening, pleas=pleas)

    def select(self, view: ReadView) -> Numbers:
        """Return the principal's visible events that have no memory yet, and may be found."""
        scope = view.scope
        columns = scope.columns
        screening = self._screenings.get(columns.codes.get(scope.principal.id, -1))
        # Only consolidation tells which sentences have a withheld label.
        if screening is None or view.is_as_of or view.catalog.settings.withheld_labels:
            return _NO_EVENTS

        # The view may be behind, and a request counts from the moment at which it was acknowledged.
        own = columns.find_versions("owner", scope.principal.id, columns.count)
        newer = own[own > screening.last]
        if (columns.are_of_kinds(newer, ["Event"]) & ~columns.are_put_sections(newer)).any():
            return _NO_EVENTS

        events = screening.events[screening.events < scope.count]
        events = events[scope.visible_mask[events]]
        events = events[~np.isin(columns.column("stream")[events], _list_changed_streams(columns, own))]
        early: Numbers = np.setdiff1d(events, view.expand(events, "in", ["DERIVED_FROM"]).origins)
        return early

    def list_pleaded(self, view: ReadView, own_backlog: Numbers) -> Numbers:
        """Return the events of all owners that a waiting request may concern. `own_backlog` has the principal's
        waiting events."""
        columns = view.scope.columns
        screenings = _add_marked(columns, self._screenings)
        own_code = columns.codes.get(view.scope.principal.id, -1)
        if own_code in screenings or len(own_backlog) >= MIN_BACKLOG:
            own = screenings.get(own_code, _Screening())
            screenings[own_code] = replace(own, pleas=own.pleas.add(_screen_last(view, own_backlog, own.last)))

        parts = (each.pleas.list_withheld(view, columns.names[code]) for code, each in screenings.items())
        return np.concatenate([_NO_EVENTS, *parts])


def _add_marked(columns: Columns, screenings: dict[int, _Screening]) -> dict[int, _Screening]:
    """Return a copy that also has the requests which were found before the tenant was opened."""
    result = screenings.copy()
    for owner, pleas in list_marked(columns).items():
        screening = result.get(owner, _Screening())
        result[owner] = replace(screening, pleas=screening.pleas.add(pleas))
    return result


def _screen_last(view: ReadView, backlog: Numbers, last_screened: int) -> list[int]:
    """Return the possible requests among the last events. A user who chats during an import is ahead of the worker."""
    versions = backlog[(backlog > last_screened) & (backlog < view.scope.count)][-_EVENTS_PER_READ:]
    if not len(versions):
        return []

    events = [each for each in view.items(versions.tolist()) if not each.erased]
    model = TurnReader(view.embedder, view.reader).model
    try:
        return [each.dense for each in _find_pleas(view, events, model)]
    except RefusedError:  # The embedder isn't available, which only a conceivable request needs.
        return [each.dense for each in events]


def _find_pleas(view: ReadView, events: Sequence[ItemState], model: PhraseModel) -> Sequence[ItemState]:
    try:
        return list(find_possible_pleas(view, events, model))
    except RefusedError:
        raise
    except Exception as error:  # Consolidation isolates the event with the bug. Until then, any may be a request.
        log.error("messages not screened", **describe_bug(error))
        return events


def _continue_screening(context: StepContext, model: PhraseModel, before: _Screening, versions: Numbers) -> _Screening:
    with context.read_view() as view:
        events = [each for each in view.items(versions.tolist()) if not each.erased]
        pleas = _find_pleas(view, events, model)
        closed_streams = before.closed_streams.union(_find_hiding_streams(view, events), (it.stream for it in pleas))

    marks = [StateInput(id=each.id, set={POSSIBLE_PLEA_STATE: 1}) for each in pleas if not each.retired]
    write_state(context.tenant, marks)

    quotable = [each.dense for each in events if each.stream not in closed_streams and _is_quotable(each)]
    found = np.concatenate([before.events, np.array(quotable, np.int64)])
    found = found[found > max((each.dense for each in pleas), default=0)]
    waiting_pleas = before.pleas.add(each.dense for each in pleas)
    return _Screening(int(versions[-1]), found[-MAX_EARLY_MESSAGES:], closed_streams, waiting_pleas)


def _find_hiding_streams(view: ReadView, events: Sequence[ItemState]) -> list[int]:
    streams = {event.stream for event in events}
    return [it for it in streams if OFF_RECORD_STATE in view.state_values(it) or list_changed_memories(view, it)]


def _list_changed_streams(columns: Columns, versions: Numbers) -> Numbers:
    """Return the streams in which a message or its memory was edited, forgotten or erased. Others may repeat it."""
    ended = versions[columns.column("died")[versions] != NEVER]
    streams: Numbers = columns.column("stream")[ended[columns.are_of_kinds(ended, ["Event", "Memory"])]]
    return streams


def _is_quotable(event: ItemState) -> bool:
    """Return whether an event will get a private memory with exactly its text."""
    is_turn = read_message_role(event.properties) in ("user", "assistant")
    if not is_turn or event.domain == ORGANIZATION or is_section(event) or is_transcript_only(event):
        return False

    text = read_memory_text(event)
    return event.version == 1 and text == event.properties.get("content") and detect_noise(text) is None
