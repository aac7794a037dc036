"""Offer the likeliest parts of documents to the packer: single sentences, whole sections, and short pages."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.documents.sentences import (
    find_answer_start,
    find_wrapped,
    repeats_other_document,
    select_content,
)
from engine.memory.context.documents.spread import spread_scores
from engine.memory.context.draft import MATCH, Cause, Draft, Reason
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.omissions import Omission
from engine.memory.context.packer import Offer
from engine.memory.context.passages import measure_length
from engine.memory.context.request import USUAL_TOKENS, Request
from engine.memory.context.selection import Selection
from engine.memory.context.supplements import Supplements
from engine.memory.context.surroundings import find_needed
from engine.memory.context.tokens import measure_size

_BYTES_PER_WORD = 7
_MAX_PAGE_SHARE = 0.6
"""The part of the budget that one whole document may take."""


class _Part(NamedTuple):
    """One sentence, or all of a section."""

    priority: float
    sentences: Sequence[Sentence]


class SectionSelection:
    """Offers the sections of `candidates`, given the best first, and the text around them."""

    def __init__(
        self,
        corpus: Corpus,
        request: Request,
        candidates: Sequence[Candidate],
        selection: Selection,
        draft: Draft,
        supplements: Supplements,
    ) -> None:
        self._corpus = corpus
        self._request = request
        self._selection = selection
        self._draft = draft
        self._supplements = supplements
        self._matches = {each.sentence: each for each in candidates if each.is_relevant}

        scores = spread_scores(corpus, list(self._matches.values())) if self._matches else {}
        if request.min_relevance is not None:
            relevant = {sentence.message for sentence in self._matches}
            scores = {sentence: score for sentence, score in scores.items() if sentence.message in relevant}

        parts = sorted(_list_parts(scores, draft.budget), key=lambda part: -part.priority)
        self._floor = self._find_floor(parts[0].priority) if parts else 0
        self._parts = [part for part in parts if part.priority >= self._floor]

        likely = {part.sentences[0].message for part in self._parts}
        unlikely = {each.sentence.message for each in candidates} - likely
        selection.omissions |= dict.fromkeys(unlikely, Omission.IRRELEVANT)

    def offer_parts(self) -> Iterator[Offer]:
        self._draft.prepare(list({part.sentences[0].message for part in self._parts}))
        for priority, sentences in self._parts:
            yield Offer(priority, partial(self._add_part, sentences), is_shortest=len(sentences) == 1)
        if self._request.min_relevance is None:
            yield from self._offer_pages()

    def _offer_pages(self) -> Iterator[Offer]:
        """Offer short documents whole, since half of a procedure misleads. Each has the odds of all its matches."""
        view = self._corpus.view
        scores: defaultdict[int, list[float]] = defaultdict(list)
        for sentence, match in self._matches.items():
            scores[sentence.message.item.stream].append(match.score)
        total = np.logaddexp.reduce([match.score for match in self._matches.values()])

        for stream, own_scores in scores.items():
            score = SELECTION_WEIGHTS["whole page"] * float(np.logaddexp.reduce(own_scores) - total)
            if score < self._floor:
                continue

            versions = self._corpus.select(view.scope.visible_in_stream(stream, "Memory"))
            size = _BYTES_PER_WORD * view.stores.texts.traits.word_counts(versions).sum()
            if size <= _MAX_PAGE_SHARE * self._draft.budget:
                yield Offer(score, partial(self._add_page, versions))

    def _add_page(self, versions: Numbers) -> bool:
        sections = self._corpus.messages.read(versions.tolist())
        self._draft.prepare(sections)
        sentences = [sentence for section in sections if section.is_section for sentence in select_content(section)]

        # The first one is the reason for the others.
        sentences.sort(key=lambda each: -self._matches[each].score if each in self._matches else math.inf)
        return bool(sentences) and self._add_part(sentences)

    def _find_floor(self, best: float) -> float:
        if self._request.min_relevance is not None:
            return -math.inf
        leniency = 2 * math.log(max(1, self._request.max_tokens / USUAL_TOKENS))
        return best - SELECTION_WEIGHTS["range"] - leniency

    def _add_part(self, sentences: Sequence[Sentence]) -> bool:
        """Add the sentences that say something new, with what they need. Return False if there is no room."""
        draft = self._draft
        section = sentences[0].message
        if self._supplements.excludes(sentences[0]):
            self._selection.omissions.setdefault(section, Omission.IRRELEVANT)
            return True

        new = [each for each in sentences if each not in draft.sentences and not self._is_repeat(each)]
        if not new:
            self._selection.omissions.setdefault(section, Omission.REPEATED)
            return True
        if not draft.may_fit(new, draft.limit):
            return False

        needed = [each for sentence in new for each in self._find_needed(sentence)]
        return self._selection.add_sentences(list(dict.fromkeys(needed)), self._find_cause(new[0].message))

    def _is_repeat(self, sentence: Sentence) -> bool:
        if self._request.min_relevance is not None:
            return False
        return repeats_other_document(self._corpus, sentence, self._draft.sentences, self._request.terms)

    def _find_needed(self, sentence: Sentence) -> list[Sentence]:
        needed = [*find_needed(self._corpus, sentence), *find_answer_start(self._corpus, sentence)]
        if (match := self._matches.get(sentence)) and match.bridge:
            needed += find_needed(self._corpus, match.bridge)
        return [*needed, *(line for each in needed for line in find_wrapped(each))]

    def _find_cause(self, section: Message) -> Cause:
        """A section without a match is there because of a neighbour."""
        if not any(sentence in self._matches for sentence in section.sentences):
            for is_next in (False, True):
                neighbour = self._corpus.find_neighbour(section, is_next=is_next)
                if neighbour and neighbour in self._draft.entries:
                    return Cause(Reason.NEEDED, neighbour.item.root)
        return MATCH


def _list_parts(scores: Mapping[Sentence, float], budget: int) -> Iterator[_Part]:
    """Yield each sentence, and each section of several. A section has the mean odds of its characters."""
    sections: defaultdict[Message, list[_Part]] = defaultdict(list)
    for sentence, score in scores.items():
        cost = SELECTION_WEIGHTS["length in a section"] * measure_length(len(sentence.visible_text))
        part = _Part(score - cost, [sentence])
        sections[sentence.message].append(part)
        yield part

    for parts in (each for each in sections.values() if len(each) > 1):
        sentences = [part.sentences[0] for part in parts]
        odds = sum(math.exp(part.priority) * len(part.sentences[0].text) for part in parts)
        length = sum(len(sentence.text) for sentence in sentences)
        room = sum(measure_size(sentence.visible_text) for sentence in sentences) / budget
        bonus = SELECTION_WEIGHTS["whole section"] - SELECTION_WEIGHTS["room of a section"] * room
        yield _Part(math.log(odds / length) + bonus, sentences)
