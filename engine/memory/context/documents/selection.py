"""Offer the likeliest parts of documents to the packer: sentences, sections, and short documents."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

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
from engine.memory.context.packer import Offer, Packer
from engine.memory.context.passages import measure_length
from engine.memory.context.request import USUAL_TOKENS, Request
from engine.memory.context.selection import Selection
from engine.memory.context.surroundings import find_needed
from engine.memory.context.tokens import measure_size
from engine.model.documents import is_section, read_body

_MAX_DOCUMENT_SHARE, _MAX_DOCUMENT_SECTIONS = 0.25, 20
"""The part of the budget, and the number of sections, up to which a document is offered whole."""


class _Part(NamedTuple):
    """One sentence, or all of a section or a document."""

    priority: float
    sentences: Sequence[Sentence]


class SectionSelection:
    """Adds the sections of `candidates`, given the best first, and the text around them to a draft."""

    def __init__(
        self, corpus: Corpus, request: Request, candidates: Sequence[Candidate], selection: Selection, draft: Draft
    ) -> None:
        self._corpus = corpus
        self._request = request
        self._selection = selection
        self._draft = draft
        self._matches = {each.sentence: each for each in candidates if each.is_relevant}

        scores = spread_scores(corpus, list(self._matches.values())) if self._matches else {}
        if request.min_relevance is not None:
            relevant = {sentence.message for sentence in self._matches}
            scores = {sentence: score for sentence, score in scores.items() if sentence.message in relevant}

        parts = sorted(_list_parts(corpus, scores, draft.budget), key=lambda part: -part.priority)
        if request.min_relevance is not None:
            parts = [part for part in parts if all(each in scores for each in part.sentences)]
        floor = self._find_floor(parts[0].priority) if parts else 0
        self._parts = [part for part in parts if part.priority >= floor]

        likely = {sentence.message for part in self._parts for sentence in part.sentences}
        unlikely = {each.sentence.message for each in candidates} - likely
        selection.omissions |= dict.fromkeys(unlikely, Omission.IRRELEVANT)

    def add_parts(self) -> None:
        """Add the parts that fit into the draft's limit, the likeliest first."""
        self._draft.prepare(list({sentence.message for part in self._parts for sentence in part.sentences}))
        packer = Packer(self._corpus, self._draft, fills_gaps=self._request.min_relevance is not None)
        packer.propose(
            Offer(priority, 0, partial(self._add_part, sentences), is_shortest=len(sentences) == 1)
            for priority, sentences in self._parts
        )
        packer.fill()

    def _find_floor(self, best: float) -> float:
        if self._request.min_relevance is not None:
            return -math.inf
        leniency = 2 * math.log(max(1, self._request.max_tokens / USUAL_TOKENS))
        return best - SELECTION_WEIGHTS["range"] - leniency

    def _add_part(self, sentences: Sequence[Sentence]) -> bool:
        """Add the sentences that say something new, with what they need. Return False if there is no room."""
        draft = self._draft
        section = sentences[0].message
        new = [each for each in sentences if each not in draft.sentences and not self._is_repeat(each)]
        if not new:
            self._selection.omissions.setdefault(section, Omission.REPEATED)
            return True
        if not draft.may_fit(new, draft.limit):
            return False

        needed = [each for sentence in new for each in self._find_needed(sentence)]
        return self._selection.add_sentences(list(dict.fromkeys(needed)), self._find_cause(section))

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


def _list_parts(corpus: Corpus, scores: Mapping[Sentence, float], budget: int) -> Iterator[_Part]:
    """Yield each sentence, each section of several, and each short document of several sections."""
    priorities: dict[Sentence, float] = {}
    sections: defaultdict[Message, list[Sentence]] = defaultdict(list)
    for sentence, score in scores.items():
        cost = SELECTION_WEIGHTS["length in a section"] * measure_length(len(sentence.visible_text))
        priorities[sentence] = score - cost
        sections[sentence.message].append(sentence)
        yield _Part(score - cost, [sentence])

    def join(sentences: Sequence[Sentence], bonus: float) -> _Part:
        """Several sentences have the mean odds of their characters."""
        odds = sum(math.exp(priorities.get(each, -math.inf)) * len(each.text) for each in sentences)
        length = sum(len(each.text) for each in sentences)
        room = sum(measure_size(each.visible_text) for each in sentences) / budget
        return _Part(math.log(odds / length) + bonus - SELECTION_WEIGHTS["room of a section"] * room, sentences)

    for sentences in sections.values():
        if len(sentences) > 1:
            yield join(sentences, SELECTION_WEIGHTS["whole section"])

    for stream in dict.fromkeys(section.item.stream for section in sections):
        sentences = _read_short_document(corpus, stream, int(_MAX_DOCUMENT_SHARE * budget))
        if any(each in priorities for each in sentences):
            yield join(sentences, SELECTION_WEIGHTS["whole document"])


def _read_short_document(corpus: Corpus, stream: int, max_characters: int) -> list[Sentence]:
    """Return the sentences of a document that a context may quote; none if it is longer, or has only one section."""
    view = corpus.view
    versions = corpus.select(view.scope.visible_in_stream(stream, "Memory"))
    if not 1 < len(versions) <= _MAX_DOCUMENT_SECTIONS:
        return []

    items = view.items(versions)
    if not all(map(is_section, items)) or sum(len(read_body(item)) for item in items) > max_characters:
        return []

    sections = sorted(corpus.messages.read(versions.tolist()), key=lambda section: section.order)
    return [sentence for section in sections for sentence in select_content(section)]
