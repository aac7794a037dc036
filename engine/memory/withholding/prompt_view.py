"""The read view from which a prompt is written: without what has a withheld label, and without fiction.

Whole versions are taken out of the scope, and the view returns partly withheld messages with spaces in place of those
words. So no step that reads through it needs a check of its own. The present labels hold at every position.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import takewhile

import numpy as np

from engine.database.projections.columns.shared_access import NO_SHARED_ACCESS, SharedAccess, unite
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.screening_cache import Screening, Verdict
from engine.database.read.tracked_items import read_sentence_links
from engine.memory.context.messages import MessageReader
from engine.memory.reads.fiction import may_have_fiction, tell_fiction
from engine.memory.reads.model_view import withhold_versions
from engine.memory.reads.stored_claims import StoredClaims
from engine.memory.withholding.pleaded_words import withhold_pleaded
from engine.memory.withholding.relations import RelationScreener
from engine.memory.withholding.screener import ALL, Screener
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.model.tombstones import WITHHELD_STATE
from engine.model.tracked_items import TRACKED_KINDS, read_sort
from engine.text.annotation import ANNOTATION_PROPERTY, format_annotation, read_annotation
from engine.text.corrections import has_phrase
from engine.text.label_matching import blank_spans, overlaps, read_labels
from engine.text.passages import Span
from engine.text.sentences import find_sentences
from engine.text.speakers import is_from_person
from memql.catalog.kinds import (
    ANSWERED_FROM,
    CLAIM_KIND,
    GRANT_KIND,
    POSSIBLY_OUTDATED_BY,
    RESPONSE_KIND,
    RUN_KIND,
    WORK_KINDS,
)

UNSCREENED_NOTICE = (
    "the newest items are left out until they are screened for withheld labels, which each request continues "
    "(`limits.screened_characters`)"
)
_UNSCREENED_KINDS = ("Event", "Entity", "Stream", CLAIM_KIND, RUN_KIND, GRANT_KIND, RESPONSE_KIND)
"""Events, entities and claims follow the memories. The others have nobody's words."""


def withhold_fiction(view: ReadView, own_streams: Iterable[int] = ()) -> ReadView:
    """Return the view without the conversations that are fiction, except for those with these roots."""
    if not may_have_fiction(view):
        return view
    versions = view.scope.list_versions(view.scope.accessible_mask)
    is_foreign = ~np.isin(view.scope.columns.column("stream")[versions], list(own_streams))
    return withhold_versions(view, versions[tell_fiction(view, versions) & is_foreign])


def withhold_words(view: ReadView, *, keeps_rest: bool = True) -> ReadView:
    """Return the view without what a waiting forget request may concern, or has one of the tenant's withheld labels.
    A query may read texts from the stores, so it needs `keeps_rest` off, which leaves out all of a partly withheld
    message."""
    view = withhold_pleaded(view)
    if not (names := view.catalog.settings.withheld_labels) or view.redact:
        return view
    withheld = WithheldVersions(view, names, screening := _find_screening(view))
    hidden = withheld.find(keeps_rest=keeps_rest)
    return replace(
        withhold_versions(view, hidden),
        redact=partial(_redact, screening, withheld.further_spans),
        redaction_state=hash((names, repr(withheld.further_spans))),
        has_unscreened=not withheld.is_complete,
        redact_relation=RelationScreener(view, read_labels(names), screening).redact,
    )


def find_withheld_echoes(view: ReadView, roots: Iterable[int]) -> set[int] | None:
    """Return the roots of the items that are withheld for repeating words of these; None if not all are screened."""
    names, screening = view.catalog.settings.withheld_labels, _find_screening(view)
    if names and not WithheldVersions(view, names, screening).is_complete:
        return None
    with screening.lock:
        return {echo for root in roots for echo in screening.echoes.get(root, ())}


def _find_screening(view: ReadView) -> Screening:
    labels = view.catalog.settings.withheld_labels
    types = view.catalog.types.by_label.keys(), view.prompt_rules.unscreened_labels
    return view.screening_cache.find((labels, MessageReader(view).vector_state, types))


class WithheldVersions:
    """Screens what a principal may access for some labels. What isn't screened yet counts as withheld."""

    def __init__(self, view: ReadView, names: Sequence[str], screening: Screening) -> None:
        self._view, self._screening, self._column = view, screening, view.scope.columns.column
        # All principals share the verdicts, so those on granted items need the earlier messages of their owners too.
        principal = replace(view.scope.principal, owners=view.scope.principal.owners | view.scope.shared.owners)
        nodes = view.scope.shared.nodes
        shared = SharedAccess(nodes) if len(nodes) else NO_SHARED_ACCESS
        scope = replace(view.scope, principal=principal, shared=shared)
        versions = scope.list_versions(scope.accessible_mask)
        self._erased = versions[self._column("erased")[versions]]
        self.further_spans: dict[int, Sequence[Span]] = {}
        """What `find` withholds of messages although their own words are clean, by their roots."""
        self._versions = versions = versions[~self._column("erased")[versions]]
        self.screened = versions[~self._has_kind(versions, *_UNSCREENED_KINDS)]
        self.is_complete = Screener(view, read_labels(names), screening).screen(self.screened)

    def find(self, *, keeps_rest: bool) -> Numbers:
        """Return the versions to take out of the scope."""
        versions, roots, verdicts = self._versions, self._column("root"), self._screening.verdicts
        events = versions[self._has_kind(versions, "Event")]
        is_unclean = verdicts[roots[events]] != Verdict.CLEAN
        events = events[is_unclean]
        unclean = self.screened[verdicts[self.screened] != Verdict.CLEAN]
        spans: dict[int, Sequence[Span]] = {}
        for dense in (*unclean.tolist(), *roots[events].tolist()):
            if own := self._screening.spans.get(dense):
                root = int(roots[dense])
                spans[root] = [*spans.get(root, ()), *own]
        echoes = [*self._find_echoes_of_erased()]
        spans |= dict.fromkeys(echoes, ALL)
        # Consolidation writes the facts of a message before its memory.
        is_unscreened = verdicts[roots[events]] == Verdict.UNSCREENED
        unread = roots[events][is_unscreened]
        following = [*self._find_derived(spans), *self._find_named(spans), *self._follow(unread, "target", "Fact")]
        following += self._follow(unread, "target", CLAIM_KIND).tolist()
        following += self._find_filled(np.array(following, np.int64))
        hidden = unclean[verdicts[unclean] != Verdict.PARTLY_WITHHELD] if keeps_rest else unite(unclean, events)
        self.further_spans = self._find_outdated(following, spans)
        quoted = self._follow(np.array([*echoes, *self.further_spans], np.int64), "source", "Event")
        self.further_spans |= dict.fromkeys(quoted.tolist(), ALL)
        following += echoes if keeps_rest else (*echoes, *self.further_spans)
        return unite(hidden, versions[np.isin(roots[versions], following)])

    def _find_echoes_of_erased(self) -> Iterator[int]:
        """Yield the roots of what may repeat erased words, which can't be screened any more: the items that were
        withheld for that before, and the memories of all replies to an erased message."""
        if not len(self._erased):
            return
        view, roots, streams = self._view, self._column("root"), self._column("stream")
        marked = np.array([*view.scope.columns.state.get(WITHHELD_STATE, {})], np.int64)
        yield from np.intersect1d(marked, self._versions).tolist()
        events = np.unique(roots[unite(self._versions, self._erased)])
        events = events[self._has_kind(events, "Event")]
        events = events[np.argsort(streams[events], kind="stable")]
        unquoted = self._follow(self._erased[self._has_kind(self._erased, "Memory")], "source", "Event")
        is_erased = self._column("erased")[events] | np.isin(events, unquoted)
        for index in np.flatnonzero(is_erased[:-1] & ~is_erased[1:]).tolist():
            end = np.searchsorted(streams[events], streams[events[index]], "right")
            later = (view.items([root])[0] for root in events[index + 1 : end])
            replies = [each.root for each in takewhile(lambda it: not (is_from_person(it) or is_section(it)), later)]
            yield from self._follow(np.array(replies, np.int64), "target", "Memory").tolist()

    def _find_outdated(self, withheld: Sequence[int], spans: dict[int, Sequence[Span]]) -> dict[int, Sequence[Span]]:
        """Return the other sentences of the tasks, goals and amounts that withheld words may have ended or changed.
        Alone, they would seem to hold still."""
        view, roots = self._view, np.array(withheld, np.int64)
        items = view.last_known_items(roots[self._has_kind(roots, *TRACKED_KINDS)])
        items = [each for each in items if read_sort(each) in ("task", "goal", "amount") and not each.retired]
        outdated: dict[int, Sequence[Span]] = {}
        for links in read_sentence_links(view, items).values():
            is_withheld = [overlaps(each.start, each.end, spans.get(each.memory, ())) for each in links]
            for link in (each for number, each in enumerate(links) if any(is_withheld[number + 1 :])):
                text = "".join(str(each.properties.get("text")) for each in view.last_known_items([link.memory]))
                sentences = (each for each in find_sentences(text) if overlaps(*each, [(link.start, link.end)]))
                outdated[link.memory] = [*outdated.get(link.memory, ()), *sentences]
        return outdated

    def _follow(self, roots: Numbers, end: str, kind: str) -> Numbers:
        """Return the items of a kind at the other ends of the derivations that have one of the roots as their `end`."""
        ends = self._view.adjacency.column("source" if end == "target" else "target")
        others: Numbers = ends[self._find_links(roots, end, "DERIVED_FROM")]
        return others[self._has_kind(others, kind)]

    def _find_derived(self, spans: dict[int, Sequence[Span]]) -> set[int]:
        """Return the roots of what rests on these characters of some roots, also indirectly."""
        view, derived = self._view, set[int]()
        while spans:
            roots = np.fromiter(spans, np.int64)
            rows = self._find_links(roots, "target", "DERIVED_FROM", ANSWERED_FROM)
            sources = view.adjacency.column("source")[rows]
            doubts = view.adjacency.find_current(roots, "in", POSSIBLY_OUTDATED_BY, view.position)
            doubts = doubts[self._has_kind(view.adjacency.column("source")[doubts], *WORK_KINDS)]  # They may be done.
            rows = np.concatenate([rows[~self._has_kind(sources, "Entity")], doubts])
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

    def _find_filled(self, roots: Numbers) -> list[int]:
        """Return the typed nodes that have a value from the claims among these roots, or their name only from them."""
        claims = roots[self._has_kind(roots, CLAIM_KIND)]
        if not len(claims):
            return []

        view, stored = self._view, StoredClaims(self._view)
        nodes = []
        for node in view.last_known_items(stored.find_nodes(stored.read(claims.tolist()))):
            applied = [link.claim for link in stored.list_links(node.root) if link.is_applied]
            withheld = [claim.statement.category for claim in applied if claim.item.root in claims]
            names = [claim for claim in applied if claim.statement.category == "name"]
            is_screened = view.prompt_rules.unscreened_labels.isdisjoint((node.kind, *node.labels))
            if is_screened and withheld and (set(withheld) != {"name"} or len(withheld) == len(names)):
                nodes.append(node.root)
        return nodes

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
            if view.catalog.types.has_names((entity.kind, *entity.labels)):  # It isn't known from these words.
                continue
            memories = [(it.properties, spans[it.root]) for it in view.items(sources[targets == entity.root])]
            texts = " ".join(str(each.get("text")) for each, _ in memories)
            rest = " ".join(f"{it.get('author')} {blank_spans(str(it.get('text')), own)}" for it, own in memories)
            if has_phrase(texts, name := str(entity.properties.get("name"))) and not has_phrase(rest, name):
                yield entity.root

    def _find_links(self, roots: Numbers, end: str, *kinds: str) -> Numbers:
        """Return the rows of the relations, also retired ones, that have one of the roots as their `end`."""
        view = self._view
        column, rows = view.adjacency.column, view.adjacency.rows_at(roots)
        rows = rows[np.isin(column(end)[rows], roots) & view.adjacency.are_of_kinds(rows, kinds)]
        known: Numbers = rows[column("born")[rows] <= view.position]
        return known

    def _has_kind(self, versions: Numbers, *kinds: str) -> Mask:
        return self._view.scope.columns.are_of_kinds(versions, kinds)


def _redact(screening: Screening, further: Mapping[int, Sequence[Span]], item: ItemState) -> ItemState:
    """Return a version without its withheld words. Events stay in the scope, since they tell who spoke and when."""
    if item.kind == "Event" and not item.erased:
        return _redact_event(screening, item, is_withheld=item.root in further)
    spans = *screening.spans.get(item.dense, ()), *further.get(item.root, ())
    if not spans or not isinstance(text := item.properties.get("text"), str):
        return item
    properties = {**item.properties, "text": (text := blank_spans(text, spans))}
    if annotation := read_annotation(item.properties):
        sentences = [each for each in annotation.sentences if text[each.start : each.end].strip()]
        properties[ANNOTATION_PROPERTY] = format_annotation(replace(annotation, sentences=sentences), text)
    return replace(item, properties=properties)


def _redact_event(screening: Screening, event: ItemState, *, is_withheld: bool) -> ItemState:
    if (verdict := screening.verdicts[event.root]) == Verdict.CLEAN and not is_withheld:
        return event
    spans = ALL if is_withheld or verdict == Verdict.UNSCREENED else screening.spans.get(event.root, ())
    properties = {name: value for name, value in event.properties.items() if name != "payload"}
    return replace(event, properties=properties | {"content": blank_spans(str(properties.get("content", "")), spans)})
