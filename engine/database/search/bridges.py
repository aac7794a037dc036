"""Find the bridges from a section to others: the names that it shares with them, its links, and its other relations.

Only what the view shows is followed and counted. The work doesn't grow with the mentions of a name.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize, tokenize_query
from engine.database.read.read_view import ReadView
from engine.database.search.graph_proximity import Chains, measure_rarity
from engine.database.search.ranking import Way
from engine.model.documents import read_body, read_headings, read_metadata
from engine.model.state import ItemState
from engine.text.passages import Span
from engine.text.sentences import find_sentences
from memql.catalog.kinds import UNRELATED_TO_MEANING

MAX_MENTIONS = 128
"""A name with more mentions leads only to the documents about it."""
MAX_RELATIONS = 48
"""Relations that are followed from a section and its document, the strongest first."""


@dataclass(frozen=True, slots=True)
class Bridge:
    """One way out of a section, with the versions to which it leads and the strength of each chain. `novelty` says
    how far the question lacks its name, and `match` the share of the question's words in its sentence."""

    signal: Literal["name", "subject", "subject of the origin", "heading", "link", "link back"]
    way: Way
    targets: Numbers
    strengths: NDArray[np.float64]
    novelty: float = 1.0
    match: float = 0.0


class _Origin:
    """A section, with the words of a question and their shares."""

    def __init__(self, item: ItemState, shares: Mapping[str, float]) -> None:
        self.item, self._shares = item, shares
        self._text = str(item.properties.get("text") or "")
        self._matches: dict[Span, float] = {}

    @cached_property
    def _sentences(self) -> list[Span]:
        offset = len(self._text) - len(read_body(self.item))
        return [(offset + start, offset + end) for start, end in find_sentences(self._text[offset:])]

    def find_sentence(self, character: int) -> Span | None:
        return next((each for each in self._sentences if each[0] <= character < each[1]), None)

    def find_name(self, entity: ItemState) -> Span | None:
        """Return the sentence that names an entity and matches best. A person may be named by the surname alone."""
        names, is_person = list_names(entity), entity.properties.get("category") == "person"
        for wanted in (names, [name.split()[-1] for name in names[:is_person]]):
            starts = (start for name in wanted for start in _find_word(self._text, name))
            if sentences := [*filter(None, map(self.find_sentence, starts))]:
                return max(sentences, key=self.match)
        return None

    def match(self, sentence: Span | None) -> float:
        if sentence and sentence not in self._matches:
            terms = set(tokenize(self._text[slice(*sentence)]))
            self._matches[sentence] = sum(share for term, share in self._shares.items() if term in terms)
        return self._matches[sentence] if sentence else 0.0


class BridgeFinder:
    """Finds bridges to the items of the mask `keep`, for a question with these `terms`, of which the informative ones
    have `shares`. `hits` are the sections that it has found so far."""

    def __init__(
        self, view: ReadView, keep: Mask, terms: Sequence[str], shares: Mapping[str, float], hits: Sequence[ItemState]
    ) -> None:
        self._view, self._keep, self._terms, self._shares = view, keep, frozenset(terms), shares
        self._columns = view.scope.columns
        self._headings = {each.dense: it for each in hits for it in read_headings(read_metadata(each))[-1:]}

    def find(self, sections: Sequence[ItemState]) -> list[list[Bridge]]:
        """Return the bridges of each section. Raise `RefusedError` if an item on the way has too many relations."""
        first = [self._leave(each) for each in sections]
        names = Chains.join([chains.take(~self._are_texts(chains.ends)) for chains in first])
        names = Chains.join([names, self._follow_same(names)])
        second = self._follow_names(names)
        bridges = []
        for section, chains in zip(sections, first, strict=True):
            origin, roots = _Origin(section, self._shares), [section.root, section.stream]
            own_names, own_second = (each.take(np.isin(each.origins, roots)) for each in (names, second))
            links = self._read_links(origin, chains.take(self._are_texts(chains.ends)))
            bridges.append([*links, *self._read_names(origin, own_names, own_second)])
        return bridges

    # Chains

    def _are_texts(self, roots: Numbers) -> Mask:
        return self._columns.are_of_kinds(roots, ["Memory", "Stream", "Event"])

    def _leave(self, section: ItemState) -> Chains:
        """Return the relations of a section and of its document."""
        view, start = self._view, Chains.start(np.array([section.root, section.stream][: 1 + bool(section.stream)]))
        outgoing, incoming = (
            start.extend(steps.take(~view.adjacency.are_of_kinds(steps.rows, UNRELATED_TO_MEANING)))
            for steps in (view.expand(start.ends, "out"), view.expand(start.ends, "in"))
        )
        # One of many links to a page says little about it.
        rarity = measure_rarity(np.array([len(incoming.ends)]))
        chains = Chains.join([outgoing, incoming._replace(rarities=incoming.rarities * rarity)])
        return chains.take(np.lexsort((chains.rows, -chains.strengths))[:MAX_RELATIONS])

    def _follow_same(self, names: Chains) -> Chains:
        """Return the chains on to the same entities in the organization, and in the reader's own domain."""
        view, entities = self._view, np.unique(names.ends)
        incoming = view.expand(entities, "in", ["SAME_AS"])
        is_own = self._columns.column("owner")[incoming.ends] == self._columns.codes.get(view.scope.principal.id, -1)
        return Chains.join(
            [names.extend(view.expand(entities, "out", ["SAME_AS"])), names.extend(incoming.take(is_own))]
        )

    def _follow_names(self, names: Chains) -> Chains:
        """Return the chains on to the texts that mention these items, or are about them."""
        view, entities = self._view, np.unique(names.ends)
        hubs = view.adjacency.find_hubs(view.scope, entities, "MENTIONS", MAX_MENTIONS)
        rare = names.extend(view.expand(np.setdiff1d(entities, hubs), "in", ["MENTIONS", "ABOUT"]))
        common = names.extend(view.expand(hubs, "in", ["ABOUT"]))
        rarity = measure_rarity(np.array([MAX_MENTIONS]))
        return Chains.join([rare, common._replace(rarities=common.rarities * rarity)])

    # Bridges

    def _read_links(self, origin: _Origin, chains: Chains) -> Iterator[Bridge]:
        """Yield the single relations between a section or its document and other texts."""
        item = origin.item
        relations = self._view.relations(chains.rows)
        for relation, end, strength in zip(relations, chains.ends.tolist(), chains.strengths.tolist(), strict=True):
            is_own = relation.source == item.root
            start = relation.properties.get("start") if is_own else None
            sentence = origin.find_sentence(start) if isinstance(start, int) else None
            is_withheld = isinstance(start, int) and sentence is None and self._view.redact is not None
            if end != item.stream and not is_withheld and len(targets := self._list_sections(end)):
                strengths = np.full(len(targets), strength) * measure_rarity(np.array([len(targets)]))
                way = Way(item.dense, relation.kind, sentence=sentence)
                yield Bridge("link" if is_own else "link back", way, targets, strengths, match=origin.match(sentence))

    def _read_names(self, origin: _Origin, names: Chains, chains: Chains) -> Iterator[Bridge]:
        """Yield the bridges at which `names` end. `chains` lead on from them."""
        view, item = self._view, origin.item
        subjects = set(names.ends[names.origins == item.stream].tolist())
        is_foreign = (chains.ends != item.stream) & (self._columns.column("stream")[chains.ends] != item.stream)
        is_document = self._columns.are_of_kinds(chains.ends, ["Stream"])
        versions = self._select_kept(view.scope.visible_versions(chains.ends))
        for entity in view.items(view.scope.visible_versions(np.unique(names.ends)).tolist()):
            spellings, rows = list_names(entity), np.flatnonzero(is_foreign & (chains.bridges == entity.root))
            headed = [
                dense
                for dense, heading in self._headings.items()
                if dense != item.dense and any(any(True for _ in _find_word(heading, name)) for name in spellings)
            ]
            sentence = origin.find_name(entity) if len(rows) or headed else None
            # In a view for a prompt, the name may stand only in words that are withheld.
            if not (len(rows) or headed) or (view.redact and sentence is None and entity.root not in subjects):
                continue
            weights = self._measure_novelty(spellings), origin.match(sentence)
            mentioned, about = (Way(item.dense, kind, entity.dense, sentence) for kind in ("MENTIONS", "ABOUT"))
            if len(mentions := rows[~is_document[rows] & (versions[rows] > 0)]):
                signal: Literal["name", "subject of the origin"] = (
                    "subject of the origin" if entity.root in subjects else "name"
                )
                yield Bridge(signal, mentioned, versions[mentions], chains.strengths[mentions], *weights)
            for row in rows[is_document[rows]].tolist():
                targets = self._list_sections(chains.ends.item(row))
                yield Bridge("subject", about, targets, np.full(len(targets), chains.strengths[row] ** 0.5), *weights)
            if headed and sentence and entity.root not in subjects:
                strength = names.strengths[names.ends == entity.root].max() / len(headed) ** 0.5
                yield Bridge("heading", mentioned, np.array(headed), np.full(len(headed), strength), *weights)

    def _list_sections(self, root: int) -> Numbers:
        """Return the searched version of a memory, or those in a stream."""
        scope, roots = self._view.scope, np.array([root])
        is_stream = self._columns.are_of_kinds(roots, ["Stream"])[0]
        versions = scope.visible_in_stream(root, "Memory") if is_stream else scope.visible_versions(roots)
        return versions[self._select_kept(versions) > 0]

    def _select_kept(self, versions: Numbers) -> Numbers:
        """Return the versions with 0 for those that aren't searched."""
        return np.where(versions < len(self._keep), versions * self._keep.take(versions, mode="clip"), 0)

    def _measure_novelty(self, names: Sequence[str]) -> float:
        """Return 1 if the question lacks half of a name or more: the rest may be a word such as "team"."""
        terms = (tokenize_query(name).keys() for name in names)
        return min([1.0, *(2 * len(each - self._terms) / len(each) for each in terms if each)])


def list_names(item: ItemState) -> list[str]:
    """Return the name and the aliases of an entity, or of another item that has them."""
    aliases = item.properties.get("aliases")
    names = (item.properties.get("name"), *(aliases if isinstance(aliases, list) else ()))
    return [each for each in names if isinstance(each, str) and each.strip()]


def _find_word(text: str, name: str) -> Iterator[int]:
    """Yield where a name stands in a text, in any case. Only in Latin letters must it be a word of its own."""
    lower, name = text.lower(), name.lower()
    lower = lower if len(lower) == len(text) else "".join(each.lower()[0] for each in text)
    start = lower.find(name)
    while start >= 0:
        before, after = lower[start - 1 : start], lower[start + len(name) :][:2].removeprefix("s")[:1]
        if not (name.isascii() and (before.isalnum() or after.isalnum())):
            yield start
        start = lower.find(name, start + 1)
