"""Quote the documents that are put with `always`: whole if they fit, and else the parts that match best.

A part is the text under one heading. Half of a rule misleads, so parts are kept whole where the room allows it.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain, zip_longest

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.memory.context.always_omissions import AlwaysKind, AlwaysOmission
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.candidates import find_section_candidates
from engine.memory.context.documents.search import AlwaysSections
from engine.memory.context.documents.sentences import find_announced
from engine.memory.context.draft import SPARE_BYTES, Cause, Draft, Reason, Unit
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.packer import MAX_MISFITS
from engine.memory.context.request import Request
from engine.model.documents import read_headings, read_metadata, read_order
from engine.model.partitions import is_shared

_ALWAYS = Cause(Reason.ALWAYS)
_BUDGET_SHARE, _ROOM_SHARE = 0.6, 0.9
"""What is kept for documents that don't fit, of the budget and of the room that is left. Matches may take the rest."""
_LEADING_PARTS, _LEADING_RANGE = 4, 4.0
"""The parts that get a section before any is completed, and how near the log odds of the first ones must be to those
of the best: a clear request gets its rule whole."""
_FURTHER_PARTS = 8
"""Scores tell less apart further down, so more of the next parts share the room."""
_MIN_BYTES_PER_SECTION = 5

type _PartName = tuple[int, tuple[str, ...]]
"""The root of a document's stream, and some headings in it."""


class AlwaysDocuments:
    """Adds the sections of `found` to a draft."""

    def __init__(self, corpus: Corpus, request: Request, found: AlwaysSections, draft: Draft) -> None:
        self._corpus = corpus
        self._request = request
        self._found = found
        self._draft = draft
        self._reserved = 0
        self._long_streams: set[int] = set()
        self._max_sections = corpus.view.limits.relations_per_command // 2
        """A recorded answer gets a relation to each item of its context."""

    def reserve_room(self) -> None:
        """Take their room out of the budget, so that the next sources divide the rest as usual."""
        draft = self._draft
        most = int(_ROOM_SHARE * (draft.budget - draft.size))
        whole_size = self._measure_whole(self._found.versions, most)

        self._reserved = min(most, int(_BUDGET_SHARE * draft.budget)) if whole_size is None else whole_size
        draft.budget -= self._reserved

    def add_sections(self) -> None:
        """Fill the reserved room, and what the other sources have left."""
        draft = self._draft
        draft.budget += self._reserved
        draft.limit = draft.budget
        self._reserved = 0

        # A user's own documents get what the rules of the organization and of teams leave.
        rules = [versions for stream, versions in self._found.documents if is_shared(stream)]
        own = [versions for stream, versions in self._found.documents if not is_shared(stream)]
        for documents in filter(None, (rules, own)):
            self._add_documents(documents)

    def _add_documents(self, documents: Sequence[Numbers]) -> None:
        # The measure has some bytes to spare, which must not keep out what fits exactly.
        versions = np.concatenate(documents)
        if self._measure_whole(versions, self._draft.budget + SPARE_BYTES) is not None and self._add_versions(versions):
            return
        if long_documents := self._add_short_documents(documents):
            self._add_best(long_documents)

    def list_omissions(self) -> Iterator[AlwaysOmission]:
        """Yield the documents of which the text lacks a section, or a sentence of one."""
        shown = [each.item.dense for each in self._draft.entries if self._has_whole(each)]
        for stream, versions in self._found.documents:
            if omitted_count := int(np.count_nonzero(~np.isin(versions, shown))):
                key = str(stream.properties.get("external_key"))
                yield AlwaysOmission(AlwaysKind.DOCUMENT, key, stream, omitted_count, len(versions))

    def list_unquoted(self) -> list[int]:
        """Return the versions of the sections without a line."""
        quoted = [each.item.dense for each in self._draft.entries]
        return list(np.setdiff1d(self._found.versions, quoted).tolist())

    def _has_whole(self, section: Message) -> bool:
        return all(each in self._draft.sentences for each in section.sentences)

    def _measure_whole(self, versions: Numbers, room: int) -> int | None:
        """Return what these sections add to the text; None if that is more than `room`."""
        # Each word and each line takes some bytes, so a long document needn't be read.
        word_count = int(self._corpus.view.stores.texts.traits.word_counts(versions).sum())
        if max(word_count, len(versions) * _MIN_BYTES_PER_SECTION) > room or len(versions) > self._max_sections:
            return None

        sections = self._corpus.messages.read(versions.tolist())
        if not self._draft.may_fit(_list_sentences(sections), self._draft.size + room):
            return None
        size = self._draft.measure_sections(sections)
        return size if size <= room else None

    def _add_short_documents(self, documents: Sequence[Numbers]) -> list[Numbers]:
        """Add each document whole that fits into an even share of the room. Return the sections of the others."""
        draft = self._draft
        documents = sorted(documents, key=len)
        others: list[Numbers] = []
        for number, versions in enumerate(documents):
            self._corpus.view.check_deadline()
            share = (draft.limit - draft.size) // (len(documents) - number + len(others))
            if self._measure_whole(versions, share) is None or not self._add_versions(versions):
                others.append(versions)
        return others

    def _add_best(self, documents: Sequence[Numbers]) -> None:
        """Add the likeliest parts, a few at a time, and then whatever fits."""
        streams = self._corpus.view.scope.columns.column("stream")
        self._long_streams = {int(streams[versions[0]]) for versions in documents}

        # A part that can't be completed needs the rest of the room more than the next ones.
        leading = _select_leading(self._score_sections(), _LEADING_PARTS, _LEADING_RANGE)
        while leading and self._add_parts(leading):
            self._corpus.view.check_deadline()
            leading = _select_leading(self._score_sections(), _FURTHER_PARTS, math.inf)

        failures = 0
        for section in chain(self._score_sections(), self._read_in_order(documents)):
            self._corpus.view.check_deadline()
            if not (self._has_whole(section) or self._add(self._read_part(section)) or self._add([section])):
                failures += 1
            if failures == MAX_MISFITS:
                break

        if not self._has_lines():
            self._add_sentences(next(self._read_in_order(documents)).sentences)

    def _add_parts(self, leading: Sequence[Message]) -> bool:
        """Add these sections, and then the rest of their parts. Return whether all are whole. Each gets its section
        first: a request may ask for several things, and its words seldom tell which of two similar rules applies."""
        for section in leading:
            if not self._add([section, *self._find_announced(section)]) and not self._has_lines():
                self._add_sentences([each.sentence for each in self._candidates if each.sentence.message is section])

        are_whole = [self._add(self._read_part(section)) for section in leading]
        return all(are_whole)

    def _has_lines(self) -> bool:
        """Return whether the text has anything of the documents that don't fit."""
        return any(each.item.stream in self._long_streams for each in self._draft.entries)

    def _score_sections(self) -> dict[Message, float]:
        """Return the long documents' sections that the text lacks, with their best sentences' scores, best first."""
        scores: dict[Message, float] = {}
        for each in self._candidates:
            if each.sentence.message.item.stream in self._long_streams and each.sentence not in self._draft.sentences:
                scores.setdefault(each.sentence.message, each.score)
        return scores

    @cached_property
    def _candidates(self) -> list[Candidate]:
        ranking = self._found.ranking
        if ranking is None or self._request.is_overview:
            return []
        return find_section_candidates(self._corpus.with_query(ranking.passage_query), self._request, ranking)

    def _read_in_order(self, documents: Sequence[Numbers]) -> Iterator[Message]:
        """Yield the sections from the start of each document, taking turns."""
        ordered = (sorted(self._corpus.view.items(versions), key=read_order) for versions in documents)
        for item in filter(None, chain.from_iterable(zip_longest(*ordered))):
            yield self._corpus.messages.read([item.dense])[0]

    def _read_part(self, section: Message) -> list[Message]:
        """Return a section with its neighbours under the same headings. Stop once they are too long to be added."""
        part = [section]
        name = _name_part(section)
        for is_next in (False, True):
            last = section
            while self._draft.may_fit(_list_sentences(part), self._draft.limit):
                neighbour = self._corpus.find_neighbour(last, is_next=is_next)
                if neighbour is None or neighbour in part or _name_part(neighbour) != name:
                    break
                part.append(last := neighbour)
        return part

    def _find_announced(self, section: Message) -> list[Message]:
        """Return the list or the answer after a section that only leads up to it."""
        announced = find_announced(self._corpus, section.sentences[-1])
        return [each.message for each in announced[:1] if each.message.item.stream == section.item.stream]

    def _add_versions(self, versions: Numbers) -> bool:
        return self._add(self._corpus.messages.read(versions.tolist()))

    def _add(self, sections: Sequence[Message]) -> bool:
        sentences = _list_sentences(sections)
        if not self._draft.may_fit(sentences, self._draft.limit):
            return False
        if len({*sections, *(each for each in self._draft.entries if each.is_section)}) > self._max_sections:
            return False

        self._draft.prepare(sections)
        return self._draft.add(Unit(dict.fromkeys(sentences, _ALWAYS)))

    def _add_sentences(self, sentences: Sequence[Sentence]) -> None:
        """Add the first of these sentences, of a section that is longer than the room."""
        for sentence in sentences:
            if not self._draft.add(Unit({sentence: _ALWAYS})):
                return


def _select_leading(scores: Mapping[Message, float], count: int, max_gap: float) -> list[Message]:
    """Return the best section of each of the likeliest parts, and then that of each other document. The odds of a
    part are the sum of those of its sections."""
    parts: defaultdict[_PartName, list[Message]] = defaultdict(list)
    for section in scores:
        parts[_name_part(section)].append(section)

    totals = {part[0]: float(np.logaddexp.reduce([scores[each] for each in part])) for part in parts.values()}
    ranked = sorted(totals, key=totals.__getitem__, reverse=True)
    leading = [each for each in ranked[:count] if totals[each] >= totals[ranked[0]] - max_gap]

    streams = {each.item.stream for each in leading}
    for section in ranked:
        if section.item.stream not in streams:
            streams.add(section.item.stream)
            leading.append(section)
    return leading


def _name_part(section: Message) -> _PartName:
    return section.item.stream, tuple(read_headings(read_metadata(section.item)))


def _list_sentences(sections: Sequence[Message]) -> list[Sentence]:
    return [sentence for section in sections for sentence in section.sentences]
