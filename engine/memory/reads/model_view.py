"""The read view for what a language model gets: without anything that could show a hidden sentence.

People see transcripts, histories and sources, so that they can review and undo. For a model, these versions are taken
out of the scope, which covers each way to an item at once. What is hidden now is so at every position.
"""

from collections.abc import Iterator, Set
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.shared_access import unite
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.hidden_sentences import find_lost_sentences
from engine.database.read.read_view import ReadView
from engine.model.claims import SUBJECT
from engine.model.messages import is_transcript_only
from engine.model.pleas import read_erased_ids
from engine.model.state import NEVER
from engine.model.tombstones import ECHO_STATE
from engine.text.corrections import has_phrase
from engine.text.gazetteer import is_extracted
from engine.text.noise_filter import Noise
from engine.text.speakers import is_kept_out
from memql.catalog.kinds import ANSWER_KIND, CALL_KIND, CLAIM_KIND


def withhold_hidden(view: ReadView) -> ReadView:
    """Return the view without the messages that are forgotten, partly hidden or kept out of memory, and without the
    versions of other items that may repeat them. The rest of a partly hidden message is in its memory."""
    return withhold_versions(view, _HiddenVersions(view).find())


def withhold_other_authors(view: ReadView) -> ReadView:
    """Return the view without the shared nodes that other users have written, unless their types have `@context`.
    Otherwise anybody could put instructions into everybody's prompts."""
    offered = {label for label, display in view.prompt_rules.displays.items() if display.is_described}
    labels = view.catalog.types.labels_with_authors
    if labels <= offered:
        return view

    versions = view.scope.list_by_others()
    if labels & offered:
        graph = LazyGraph(replace(view, catalog=view.own_catalog), view.now)
        versions = unite(*(versions[TypedNodes(graph, label).contains(versions)] for label in labels - offered))
    return withhold_versions(view, versions)


def withhold_versions(view: ReadView, versions: Numbers) -> ReadView:
    if not len(versions):
        return view
    shared = replace(view.scope.shared, withheld=unite(view.scope.shared.withheld, versions))
    return replace(view, scope=replace(view.scope, shared=shared))


class _HiddenVersions:
    """All methods but `find` take and return roots."""

    def __init__(self, view: ReadView) -> None:
        self._view, self._columns, self._column = view, view.scope.columns, view.scope.columns.column
        latest = replace(view.scope, position=self._columns.position)
        versions = latest.list_versions(latest.accessible_mask)
        self._versions = versions[~self._column("erased")[versions]]
        self._erased_memories = self._select(versions[self._column("erased")[versions]], "Memory")
        self._roots = self._column("root")[self._versions]
        self._has_ended = self._column("died")[self._versions] != NEVER

    def find(self) -> Numbers:
        # A grant may include a message without the versions of its memory that show what is hidden.
        quoting = self._follow(self._select(self._view.scope.shared.granted, "Event"), "target", "DERIVED_FROM")
        quoting = quoting[self._column("died")[quoting] != NEVER]
        changed = self._select(unite(self._roots[self._has_ended], quoting), "Memory", "Event", CALL_KIND)
        changed = changed[self._column("stream")[changed] > 0]
        forgotten = np.setdiff1d(changed, self._list_current(changed))
        revised = self._select(np.setdiff1d(changed, forgotten), "Memory").tolist()
        shortened = np.array(
            [it for it in revised if find_lost_sentences(self._view.index.read_versions(it))], np.int64
        )
        messages = unite(forgotten, shortened)
        events = unite(self._select(forgotten, "Event"), self._find_quoted(self._select(messages, "Memory")))
        events = unite(events, self._select(self._follow(self._erased_memories, "source", "DERIVED_FROM"), "Event"))
        echoes = np.fromiter(self._columns.state.get(ECHO_STATE, {}), np.int64)  # Some have no memory to tell it.
        events = unite(events, np.sort(echoes[np.isin(echoes, self._roots)]))
        events = unite(events, np.fromiter(self._find_kept_out(set(events.tolist())), np.int64))
        events = unite(events, self._find_payloads(self._select(forgotten, CALL_KIND)))
        messages = unite(messages, events)
        derived = self._follow(messages, "target", "DERIVED_FROM")
        entities = self._select(unite(derived, self._follow(messages, "source", "MENTIONS")), "Entity")
        unnamed = np.array([it for it in entities.tolist() if not self._is_named(it, events, shortened)], np.int64)
        past = unite(messages, np.setdiff1d(derived, entities))
        past = unite(past, self._follow(past, "target", "DERIVED_FROM"))
        past = unite(past, self._follow(self._select(past, CLAIM_KIND), "source", SUBJECT))  # They had its values.
        is_past = self._has_ended & np.isin(self._roots, past)
        answers = self._select(self._follow(unite(events, self._roots[is_past]), "target"), ANSWER_KIND)
        hidden: Numbers = self._versions[is_past | np.isin(self._roots, unite(events, unnamed, answers))]
        return hidden

    def _find_quoted(self, memories: Numbers) -> Numbers:
        """Return the events that these memories quote. A program's note may be derived from an event too."""
        keys = (str(each.properties.get("external_key")) for each in self._view.items(memories))
        return np.fromiter(
            self._view.index.item_roots(key for key in keys if key.startswith("evt_")).values(), np.int64
        )

    def _find_payloads(self, calls: Numbers) -> Numbers:
        """Return the events that have nothing but these calls or their results."""
        noise = self._columns.state.get("noise", {})
        events = self._follow(calls, "source", "DERIVED_FROM").tolist()
        return np.array([root for root in events if noise.get(root) == Noise.TRANSCRIPT_ONLY], np.int64)

    def _find_kept_out(self, hidden: Set[int]) -> Iterator[int]:
        """Yield the messages that are only in the transcript, and the calls of tools that follow these or the `hidden`
        events. Other calls stay: an agent may look up what a tool has returned."""
        view, state = self._view, self._columns.state
        proposals = view.items(self._select(self._versions[~self._has_ended], "Proposal"))
        yield from view.index.item_roots(id_ for each in proposals for id_ in read_erased_ids(each)).values()
        noise, progress = state.get("noise", {}), state.get("consolidated", {})
        events = self._select(np.unique(self._roots), "Event")
        streams = dict(zip(events.tolist(), self._column("stream")[events].tolist(), strict=True))
        unread = (it for it in streams if noise.get(it) == Noise.TRANSCRIPT_ONLY or it > progress.get(streams[it], 0))
        kept_out = {each.root: each for each in view.items(unread) if is_transcript_only(each)}
        follows_hidden: dict[int, bool] = {}
        for root, stream in streams.items() if kept_out else ():
            if (event := kept_out.get(root)) is None:
                follows_hidden[stream] = root in hidden
                continue
            if follows_hidden.get(stream) or is_kept_out(event):
                follows_hidden[stream] = True
                yield root

    def _is_named(self, root: int, events: Numbers, shortened: Numbers) -> bool:
        """Return whether an entity is known from anything else than hidden sentences."""
        (entity,), roots = self._view.items([root]), np.array([root])
        ends = np.setdiff1d(
            self._list_current(unite(self._follow(roots, "source"), self._follow(roots, "target"))), events
        )
        if not is_extracted(entity) or len(np.setdiff1d(ends, shortened)):
            return True
        memories = (self._view.index.read_versions(each)[-1].properties for each in ends.tolist())
        return any(has_phrase(f"{it.get('author')} {it['text']}", str(entity.properties["name"])) for it in memories)

    def _list_current(self, roots: Numbers) -> Numbers:
        current: Numbers = roots[
            self._column("died")[self._columns.newest_versions(roots, self._columns.position)] == NEVER
        ]
        return current

    def _select(self, roots: Numbers, *kinds: str) -> Numbers:
        return roots[self._columns.are_of_kinds(roots, kinds)]

    def _follow(self, roots: Numbers, end: str, kind: str | None = None) -> Numbers:
        """Return the other ends of the relations, also retired ones, that have one of the roots as their `end`."""
        column, rows = self._view.adjacency.column, self._view.adjacency.rows_at(roots)
        rows = rows[np.isin(column(end)[rows], roots)]
        if kind:
            rows = rows[column("kind")[rows] == self._columns.codes.get(kind, -1)]
        ends: Numbers = np.unique(column("source" if end == "target" else "target")[rows])
        return ends[ends < self._view.scope.count]
