"""Offer the matches of a request to the packer: each as a sentence, and the likely ones as passages and messages."""

import math
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import accumulate

import numpy as np

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import MATCH, Cause, Draft, Reason, Unit
from engine.memory.context.later_statements import LaterStatements
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.needs import NeedShares, list_needs
from engine.memory.context.omissions import Omission, find_omission, is_turn_between_people, select_likely
from engine.memory.context.packer import LEFTOVER, Offer, Source
from engine.memory.context.passages import Passage, Passages, measure_length
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection, is_statement, read_log_words
from engine.memory.context.supplements import Supplements
from engine.memory.context.surroundings import find_continuation, find_needed
from engine.text.labels.labels import Act
from engine.text.machine_text import find_log_words
from engine.text.roles import read_role

_WHOLE_TURNS = 3
"""Between people, a turn is about one thing, and the sentence that matches often only leads up to the answer."""
_WHOLE_REPLIES = 2
_TIE = 0.01
_CONTINUATION_SHARE = 0.5
"""The share of the budget that the rest of one list may take."""


class Quotations:
    def __init__(
        self,
        corpus: Corpus,
        request: Request,
        later: LaterStatements,
        selection: Selection,
        draft: Draft,
        supplements: Supplements,
    ) -> None:
        self._corpus = corpus
        self._request = request
        self._later = later
        self._selection = selection
        self._draft = draft
        self._supplements = supplements
        self._needs = NeedShares(list_needs(corpus, request), draft.budget)
        self._passages = Passages()
        self._match_count = 0

    def list_sources(
        self, candidates: Sequence[Candidate], tastes: Sequence[Offer], *, has_long_forms: bool
    ) -> list[Source]:
        """Return a source for the user's own matches and `tastes`, and one for the matches that others have shared.
        `has_long_forms`: passages and whole messages are offered too."""
        is_shared = self._corpus.view.is_granted
        own_candidates = [each for each in candidates if not is_shared(each.sentence.message.item)]
        own = self._create_source(own_candidates, has_long_forms=has_long_forms)
        own.propose(tastes)

        shared_candidates = [each for each in candidates if is_shared(each.sentence.message.item)]
        shared = self._create_source(shared_candidates, has_long_forms=has_long_forms)
        # However well it matches, no grant goes before the user's own best line.
        if -math.inf < own.find_best_gain() < shared.find_best_gain():
            shared.level += own.find_best_gain() - shared.find_best_gain() - _TIE

        return [own, shared, Source([Offer(LEFTOVER, self._complete_replies)])]

    def _create_source(self, candidates: Sequence[Candidate], *, has_long_forms: bool) -> Source:
        """A score is the log odds against needing nothing, so all odds together turn it into a probability."""
        matches = self._select_likely(candidates)
        source = Source(level=-float(np.logaddexp.reduce([0, *(each.score for each in matches)])))
        source.propose(self._offer_sentence(source, match, MATCH) for match in matches)
        if has_long_forms:
            source.propose(self._offer_long_forms(matches, candidates))
        return source

    def _complete_replies(self) -> None:
        """If the request asks for a reply, spend what is left on the rest of those at the best matches. The wanted item
        of a list seldom has the request's words. A reply that doesn't fit continues from its match as far as it can."""
        draft = self._draft
        matches = [each for each, cause in draft.sentences.items() if cause.reason is Reason.MATCH]
        for match in matches[:_WHOLE_REPLIES] if self._request.asks_for_reply else ():
            message = match.message
            reply = self._corpus.find_neighbour(message, is_next=True) if message.is_by_person else message
            if reply is None or read_role(reply.role) != "assistant":
                continue

            rest = [each for each in reply.sentences if each not in draft.sentences and not read_log_words(each)]
            room = draft.limit - draft.size
            if reply is message and sum(len(each.text) for each in rest) > room:
                rest = [each for each in rest if each.number > match.number]

            fitting = sum(size <= room for size in accumulate(len(each.text) for each in rest))
            cause = Cause(Reason.NEEDED, message.item.root)
            while fitting and not draft.add(Unit(dict.fromkeys(rest[:fitting], cause))):
                fitting -= 1 + fitting // 10  # Their indentation takes room too.

    def _select_likely(self, candidates: Sequence[Candidate]) -> list[Candidate]:
        relevant = [each for each in candidates if each.is_relevant]
        if relevant and self._request.min_relevance is None:
            relevant = list(select_likely(self._request, relevant))

        messages = {each.sentence.message for each in candidates} - {each.sentence.message for each in relevant}
        self._selection.omissions |= dict.fromkeys(messages, Omission.IRRELEVANT)
        return relevant

    def _count_room(self, message: Message, add: Callable[[], bool]) -> Callable[[], bool]:
        """Return a function that adds lines of a message, and charges their room to its need."""

        def add_and_count() -> bool:
            start_size = self._draft.size
            has_fitted = add()
            self._needs.count_bytes(message, self._draft.size - start_size)
            return has_fitted

        return add_and_count

    # Sentences

    def _offer_sentence(self, source: Source, match: Candidate, cause: Cause) -> Offer:
        cost = SELECTION_WEIGHTS["length"] * measure_length(len(match.sentence.visible_text))
        add = self._count_room(match.sentence.message, partial(self._add_sentence, source, match, cause))
        return Offer(match.score, add, cost, is_shortest=True, find_penalty=partial(self._find_penalty, match.sentence))

    def _add_sentence(self, source: Source, match: Candidate, cause: Cause) -> bool:
        sentence = match.sentence
        if cause.reason is Reason.MATCH and self._supplements.excludes(sentence):
            self._selection.omissions.setdefault(sentence.message, Omission.IRRELEVANT)
            return True
        if omission := self._find_omission(sentence):
            self._selection.omissions.setdefault(sentence.message, omission)
            return True
        if self._draft.sentences.get(sentence) != cause and not self._selection.add_sentence(sentence, cause):
            return False
        if cause.reason is not Reason.MATCH:
            return True

        self._match_count += 1
        for rest in self._find_rests(sentence):
            self._add_rest(sentence, rest)
        for later, odds in self._find_possible_changes(sentence):
            change = replace(match, sentence=later, score=match.score + math.log(odds))
            if change.score >= change.min_score:
                source.propose([self._offer_sentence(source, change, Cause(Reason.LATER, sentence.message.item.root))])
        return True

    def _find_rests(self, match: Sentence) -> Iterator[Sequence[Sentence]]:
        """Yield the groups of sentences that go with a match if there is room."""
        message = match.message
        yield find_continuation(self._corpus, match)
        if (dated := self._draft.dated.get(match)) and dated is not match:
            yield find_needed(self._corpus, dated)
        if self._match_count <= _WHOLE_TURNS and is_turn_between_people(self._corpus, message):
            yield [each for each in message.sentences if not (each.is_noise or each.is_question)]

    def _add_rest(self, sentence: Sentence, rest: Sequence[Sentence]) -> None:
        """Add what goes with a sentence of the text, if there is room for all of it."""
        draft = self._draft
        if rest and sentence in draft.sentences and find_log_words(sentence.text) is None:
            rest = [each for each in rest if find_log_words(each.text) is None]
            max_bytes = min(draft.limit, draft.size + int(_CONTINUATION_SHARE * draft.budget))
            if rest and draft.may_fit(rest, max_bytes):
                self._selection.add_sentences([sentence, *rest], MATCH, max_bytes)

    def _find_possible_changes(self, sentence: Sentence) -> Iterator[tuple[Sentence, float]]:
        """Yield the likeliest later statement that the text lacks, with its odds as a share of the earlier one's.
        Friends keep returning to their subjects, so theirs need a sign of change."""
        statements = self._later.find(sentence) if is_statement(sentence) else []
        missing = [each for each in statements if each.sentence not in self._draft.sentences]
        for later, share in missing[:1]:
            if Act.CHANGE in later.labels or not is_turn_between_people(self._corpus, sentence.message):
                yield later, min(1, share * SELECTION_WEIGHTS["missed change"])

    def _find_penalty(self, sentence: Sentence) -> float:
        """Return what a sentence loses by the lines of its need, message or conversation."""
        message = sentence.message
        draft = self._draft
        penalty = self._needs.find_penalty(message)
        if message in draft.entries:
            quoted = sum(each in draft.sentences for each in message.sentences)
            penalty += SELECTION_WEIGHTS["same message"] * math.sqrt(quoted)
        if self._request.asks_for_several and message.item.stream:
            neighbours = sum(each.item.stream == message.item.stream for each in draft.entries)
            penalty += SELECTION_WEIGHTS["same conversation"] * math.sqrt(neighbours)
        return penalty

    # Passages and whole messages

    def _offer_long_forms(self, matches: Sequence[Candidate], candidates: Sequence[Candidate]) -> Iterator[Offer]:
        """Yield the passage and the whole message of each match. They have the odds of all their `candidates`."""
        scores: defaultdict[Message, dict[Sentence, float]] = defaultdict(dict)
        for candidate in candidates:
            scores[candidate.sentence.message][candidate.sentence] = candidate.score

        # An answer to a question is mostly one sentence. An order needs the details around it.
        weights = SELECTION_WEIGHTS
        order = max((match.order for match in matches), default=0)
        bonus = weights["passage"] + weights["passage, for an order"] * order
        if self._request.asks_for_several:  # A count needs one line for each of many occasions.
            bonus -= weights["several"] * (1 - order)
        for lead, passage in self._list_long_forms(each.sentence for each in matches):
            own_scores = scores[lead.message]
            score = float(np.logaddexp.reduce([own_scores.get(each, -math.inf) for each in passage.sentences]))
            cost = weights["length"] * measure_length(passage.length) - bonus
            if passage is not self._passages.find(lead):  # Most of its odds are those of that passage.
                cost += weights["whole message"]

            add = self._count_room(lead.message, partial(self._add_passage, lead, passage))
            yield Offer(score, add, cost, find_penalty=partial(self._needs.find_penalty, lead.message))

    def _list_long_forms(self, matches: Iterable[Sentence]) -> Iterator[tuple[Sentence, Passage]]:
        """Yield each form with its best match. An assistant's reply tells little of the user, so it gets none."""
        passages: set[Passage] = set()
        messages: set[Message] = set()
        for match in (each for each in matches if each.message.is_by_person and len(each.message.sentences) > 1):
            message = match.message
            passage = self._passages.find(match)
            if passage not in passages:
                yield match, passage
            if message not in messages and len(passage.sentences) < len(message.sentences):
                yield match, Passage(message.sentences)
            passages.add(passage)
            messages.add(message)

    def _add_passage(self, lead: Sentence, passage: Passage) -> bool:
        if self._supplements.is_answered or not self._draft.may_fit(passage.sentences, self._draft.limit):
            return False
        if self._find_omission(lead):
            return True

        # Small talk within a passage stays: if its label is wrong, no mark would show the gap.
        rest = [each for each in passage.sentences if each.is_small_talk or not self._find_omission(each)]
        return self._selection.add_passage(lead, [each for each in rest if not each.is_noise])

    # Omissions

    def _find_omission(self, sentence: Sentence) -> Omission | None:
        if self._request.min_relevance is not None:
            return None
        if self._is_covered(sentence):
            return Omission.REPEATED
        return find_omission(self._corpus, self._request, sentence)

    def _is_covered(self, sentence: Sentence) -> bool:
        """Return whether computed lines say what a sentence does, or leave it out since it is over. A request that
        names a task may want its details."""
        if sentence in self._draft.outdated or not (covered := self._draft.covered):
            return sentence in self._draft.outdated
        items = [item for item, _ in self._draft.changes.find_items(sentence) if item.root in covered]
        titles = find_terms(" ".join(str(item.properties.get("title")) for item in items if item.kind == "Task"))
        return sentence.message.item.root in covered or (bool(items) and titles.isdisjoint(self._request.terms))
