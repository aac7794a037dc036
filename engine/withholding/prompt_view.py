"""The read view from which a prompt is written: without what has a withheld label, and without fiction.

Whole versions are taken out of the scope, and the view returns partly withheld messages with spaces in place of those
words. So no step that reads through it needs a check of its own. The present labels hold at every position.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from engine.context.messages import MessageReader
from engine.model.state import ItemState
from engine.projections.columns.shared_access import NO_SHARED_ACCESS, unite
from engine.projections.columns.visibility import Mask, Numbers, isin_codes
from engine.read.fiction import may_have_fiction, tell_fiction
from engine.read.read_view import ReadView
from engine.read.screening_cache import Screening, Verdict
from engine.text.annotation import ANNOTATION_PROPERTY, format_annotation, read_annotation
from engine.text.corrections import has_phrase
from engine.text.label_matching import blank_spans, overlaps, read_labels
from engine.text.passages import Span
from engine.withholding.screener import ALL, Screener
from memql.catalog.catalog import ANSWERED_FROM, GRANT_KIND, RESPONSE_KIND, RUN_KIND

UNSCREENED_NOTICE = (
    "the newest items are left out until they are screened for withheld labels, which each request continues "
    "(`limits.screened_characters`)"
)
_UNSCREENED_KINDS = ("Event", "Entity", "Stream", RUN_KIND, GRANT_KIND, RESPONSE_KIND)
"""Events and entities follow the memories. The others have nobody's words."""


def withhold_fiction(view: ReadView, own_streams: Iterable[int] = ()) -> ReadView:
    """Return the view without the conversations that are fiction, except for those with these roots."""
    if not may_have_fiction(view):
        return view
    versions = view.scope.list_versions(view.scope.accessible_mask)
    is_foreign = ~np.isin(view.scope.columns.column("stream")[versions], list(own_streams))
    return _hide(view, versions[tell_fiction(view, versions) & is_foreign])


def withhold_labels(view: ReadView, *, keeps_rest: bool = True) -> ReadView:
    """Return the view without what has one of the tenant's withheld labels. A query may read texts from the stores, so
    it needs `keeps_rest` off, which leaves out all of a partly withheld message."""
    if not (names := view.catalog.settings.withheld_labels) or view.redact:
        return view
    screening = view.screening_cache.find((names, MessageReader(view).vector_state))
    withheld = WithheldVersions(view, names, screening)
    hidden = withheld.find(keeps_rest=keeps_rest)
    return replace(_hide(view, hidden), redact=partial(_redact, screening), has_unscreened=not withheld.is_complete)


class WithheldVersions:
    """Screens what a principal may access for some labels. What isn't screened yet counts as withheld."""

    def __init__(self, view: ReadView, names: Sequence[str], screening: Screening) -> None:
        self._view, self._screening, self._column = view, screening, view.scope.columns.column
        # All principals share the verdicts, so those on granted items need the earlier messages of their owners too.
        principal = replace(view.scope.principal, owners=view.scope.principal.owners | view.scope.shared.owners)
        scope = replace(view.scope, principal=principal, shared=NO_SHARED_ACCESS)
        versions = scope.list_versions(scope.accessible_mask)
        self._versions = versions = versions[~self._column("erased")[versions]]
        self.screened = versions[~self._has_kind(versions, *_UNSCREENED_KINDS)]
        self.is_complete = Screener(view, read_labels(names), screening).screen(self.screened)

    def find(self, *, keeps_rest: bool) -> Numbers:
        """Return the versions to take out of the scope."""
        versions, roots, verdicts = self._versions, self._column("root"), self._screening.verdicts
        events = versions[self._has_kind(versions, "Event")]
        events = events[verdicts[roots[events]] != Verdict.CLEAN]
        unclean = self.screened[verdicts[self.screened] != Verdict.CLEAN]
        spans: dict[int, Sequence[Span]] = {}
        for dense in (*unclean.tolist(), *roots[events].tolist()):
            if own := self._screening.spans.get(dense):
                root = int(roots[dense])
                spans[root] = [*spans.get(root, ()), *own]
        # Consolidation writes the facts of a message before its memory.
        unread = roots[events][verdicts[roots[events]] == Verdict.UNSCREENED]
        early = self._view.adjacency.column("source")[self._find_links(unread, "target", "DERIVED_FROM")]
        following = [*self._find_derived(spans), *self._find_named(spans), *early[self._has_kind(early, "Fact")]]
        hidden = unclean[verdicts[unclean] != Verdict.PARTLY_WITHHELD] if keeps_rest else unite(unclean, events)
        return unite(hidden, versions[np.isin(roots[versions], following)])

    def _find_derived(self, spans: dict[int, Sequence[Span]]) -> set[int]:
        """Return the roots of what rests on these characters of some roots, also indirectly."""
        view, derived = self._view, set[int]()
        while spans:
            roots = np.fromiter(spans, np.int64)
            rows = self._find_links(roots, "target", "DERIVED_FROM", ANSWERED_FROM)
            sources = view.adjacency.column("source")[rows]
            rows = rows[~self._has_kind(sources, "Entity")]
            found = {
                link.source
                for link in view.relations(rows)
                if overlaps(link.properties.get("start"), link.properties.get("end"), spans[link.target])
                and not self._is_quotation(link.source)
            }
            supported = view.adjacency.column("target")[self._find_links(roots, "source", "SUPPORTS")]
            found.update(supported[self._has_kind(supported, "Insight")].tolist())
            spans = dict.fromkeys(found - derived, ALL)
            derived |= found
        return derived

    def _is_quotation(self, root: int) -> bool:
        """Return whether an item is the memory of an event, which has spans of its own."""
        (item,) = self._view.items([root])
        return item.kind == "Memory" and str(item.properties.get("external_key")).startswith("evt_")

    def _find_named(self, spans: dict[int, Sequence[Span]]) -> Iterator[int]:
        """Yield the roots of the entities that only withheld words mention."""
        view, column = self._view, self._view.adjacency.column
        mentioned = np.unique(column("target")[self._find_links(np.fromiter(spans, np.int64), "source", "MENTIONS")])
        rows = self._find_links(mentioned, "target", "MENTIONS")
        sources, targets = column("source")[rows], column("target")[rows]
        for entity in view.items(np.setdiff1d(mentioned, targets[~np.isin(sources, list(spans))])):
            memories = [(it.properties, spans[it.root]) for it in view.items(sources[targets == entity.root])]
            texts = " ".join(str(each.get("text")) for each, _ in memories)
            rest = " ".join(f"{it.get('author')} {blank_spans(str(it.get('text')), own)}" for it, own in memories)
            if has_phrase(texts, name := str(entity.properties.get("name"))) and not has_phrase(rest, name):
                yield entity.root

    def _find_links(self, roots: Numbers, end: str, *kinds: str) -> Numbers:
        """Return the rows of the relations, also retired ones, that have one of the roots as their `end`."""
        view = self._view
        column, rows = view.adjacency.column, view.adjacency.rows_at(roots)
        codes = [view.scope.columns.codes.get(kind, -1) for kind in kinds]
        rows = rows[np.isin(column(end)[rows], roots) & isin_codes(column("kind")[rows], codes)]
        known: Numbers = rows[column("born")[rows] <= view.position]
        return known

    def _has_kind(self, versions: Numbers, *kinds: str) -> Mask:
        return isin_codes(self._column("kind")[versions], [self._view.scope.columns.codes.get(it, -1) for it in kinds])


def _hide(view: ReadView, versions: Numbers) -> ReadView:
    shared = replace(view.scope.shared, withheld=unite(view.scope.shared.withheld, versions))
    return replace(view, scope=replace(view.scope, shared=shared)) if len(versions) else view


def _redact(screening: Screening, item: ItemState) -> ItemState:
    """Return a version without its withheld words. Events stay in the scope, since they tell who spoke and when."""
    if item.kind == "Event" and not item.erased:
        return _redact_event(screening, item)
    if not (spans := screening.spans.get(item.dense)) or not isinstance(text := item.properties.get("text"), str):
        return item
    properties = {**item.properties, "text": (text := blank_spans(text, spans))}
    if annotation := read_annotation(item.properties):
        sentences = [each for each in annotation.sentences if text[each.start : each.end].strip()]
        properties[ANNOTATION_PROPERTY] = format_annotation(replace(annotation, sentences=sentences), text)
    return replace(item, properties=properties)


def _redact_event(screening: Screening, event: ItemState) -> ItemState:
    if (verdict := screening.verdicts[event.root]) == Verdict.CLEAN:
        return event
    spans = ALL if verdict == Verdict.UNSCREENED else screening.spans.get(event.root, ())
    properties = {name: value for name, value in event.properties.items() if name != "payload"}
    return replace(event, properties=properties | {"content": blank_spans(str(properties.get("content", "")), spans)})
