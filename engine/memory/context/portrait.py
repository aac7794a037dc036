"""Offer who the user is and what they like now, if the request depends on that."""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cached_property, partial

import numpy as np

from engine.database.read.tracked_items import read_tags
from engine.database.search.weights import SELECTION_WEIGHTS, SOURCE_SCORES
from engine.memory.context.candidates import Candidate
from engine.memory.context.draft import Draft
from engine.memory.context.history import History
from engine.memory.context.messages import Sentence, find_terms
from engine.memory.context.packer import LEFTOVER, Offer
from engine.memory.context.pinned_lines import quote_statement
from engine.memory.context.profile_facts import ProfileStatement
from engine.memory.context.quoted_profile import select_describing
from engine.memory.context.request import Request
from engine.memory.context.selection import Selection
from engine.memory.context.statements import tastes
from engine.memory.context.statements.own_statements import OwnStatement, OwnStatements
from engine.memory.context.statements.reading import CIRCUMSTANCES, is_stated
from engine.memory.context.statements.statement import OTHER_TOPIC
from engine.memory.context.statements.tastes import SUBJECTS
from engine.model.state import ItemState
from engine.text.english.circumstances import PRAISE, TASTE_WORDS
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.labels import Act, Ask, to_signal

_TOPIC_STATEMENTS = 3
_MIN_TASTES = 4
"""Tastes from which they count as the answer."""
_ENOUGH_TASTES = 12
"""With fewer clear tastes, sentences that only praise something fill up to this number."""
_PROFILE_TASTES = 8
_MAX_UNPLACED = 5
"""Tastes of no known subject that come with those of a request."""
_MAX_PRAISE_READ, _PRAISED, _MIN_PRAISE = 60, 0.4, 0.08
_TASTE_TERMS = sorted(find_terms(" ".join(TASTE_WORDS)))


class Portrait:
    def __init__(self, own: OwnStatements, history: History, request: Request, *, is_personal: bool) -> None:
        self._own, self._history, self._request = own, history, request
        self._is_whole = Ask.PROFILE in request.labels and not request.is_overview
        asks_for_advice = is_personal and Ask.ADVICE in request.labels and not request.is_overview
        self._subjects = request.labels.select(SUBJECTS) if asks_for_advice else {}

    def offer_profile(
        self, selection: Selection, draft: Draft, facts: Sequence[ProfileStatement], *, is_whole: bool
    ) -> Iterator[Offer]:
        """Offer the user's circumstances, and these lines of a profile. `is_whole`: the request asks for all."""
        counts = Counter[str]()
        for each in self._own.read([Act.ABOUT], _is_circumstance) if self._is_whole else ():
            counts[each.topic] += 1
            if each.topic in CIRCUMSTANCES and counts[each.topic] <= _TOPIC_STATEMENTS:
                yield Offer(SOURCE_SCORES["profile"], partial(selection.add_sentence, self._quote(each)))

        def add_unless_quoted(fact: ProfileStatement) -> bool:
            return fact.sentence in draft.sentences or selection.add_statement(fact)

        for fact in facts:
            # A fact that says less than its sentence waits, since that may come as a match.
            if is_whole or fact.sentence.terms <= fact.terms:
                yield Offer(SOURCE_SCORES["profile"], partial(selection.add_statement, fact))
            else:
                yield Offer(LEFTOVER, partial(add_unless_quoted, fact))

        yield Offer(LEFTOVER, partial(self._add_praise, selection))

    def select_facts(self, facts: Sequence[ProfileStatement], draft: Draft) -> list[ProfileStatement]:
        """Return those lines of the user's own profile that belong into the context."""
        return select_describing(self._own, facts, self._tastes, draft.changes) if facts else []

    @cached_property
    def wanted_tastes(self) -> list[OwnStatement]:
        present = [each for each in self._tastes if each.topic != OTHER_TOPIC and not each.is_given_up]
        return present[:_PROFILE_TASTES] if self._is_whole else self._requested_tastes

    def find_outdated(self, candidates: Sequence[Candidate]) -> set[Sentence]:
        """Return the sentences on whose matter one of the wanted tastes may have the last word."""
        relevant = [each.sentence for each in candidates if each.is_relevant]
        return self._find_outdated(relevant) if self._is_whole or self.wanted_tastes else set()

    @property
    def answers_with_tastes(self) -> bool:
        return sum(each.topic != OTHER_TOPIC for each in self.wanted_tastes) >= _MIN_TASTES

    def offer_tastes(self, selection: Selection) -> list[Offer]:
        """Offer the last word on each taste that matters. Only clear matches go first."""
        sentences = map(self._quote, self.wanted_tastes)
        score = SELECTION_WEIGHTS["clear match"]
        return [Offer(score, partial(selection.add_last_word, each)) for each in sentences]

    def _add_praise(self, selection: Selection) -> None:
        """Add what may tell a taste in passing, if the request is for advice and few tastes are clear."""
        if self._subjects and len(clear := self._requested_tastes) < _ENOUGH_TASTES:
            praise = self._find_praise()
            known = {each.sentence for each in clear} | self._find_outdated(praise)
            for sentence in [each for each in praise if each not in known][: _ENOUGH_TASTES - len(clear)]:
                selection.add_sentence(sentence)

    def _quote(self, statement: OwnStatement) -> Sentence:
        return quote_statement(self._own.corpus, statement)[0]

    def _find_outdated(self, sentences: Sequence[Sentence]) -> set[Sentence]:
        current = {each.sentence for each in self._tastes}
        return self._own.find_replaced(sentences) - current

    @cached_property
    def _requested_tastes(self) -> list[OwnStatement]:
        """First the present ones, and of those first what has a name: "I prefer something mellow" fits many answers."""
        selected = [each for each in self._tastes if self._has_subject(each.tags)]
        unplaced = [each for each in self._tastes if each.topic == OTHER_TOPIC and each not in selected]
        unplaced = [each for each in unplaced if not each.is_given_up and tastes.is_emphatic(each.sentence)]
        unplaced.sort(key=lambda each: -each.sentence.labels[Act.TASTE])
        selected.sort(key=lambda each: (each.is_given_up, not each.sentence.names))
        return [*selected, *unplaced[:_MAX_UNPLACED]]

    @cached_property
    def _tastes(self) -> list[OwnStatement]:
        return self._own.read([Act.TASTE], self._may_need) if self._is_whole or self._subjects else []

    def _may_need(self, taste: ItemState) -> bool:
        is_unplaced = taste.properties.get("title") == OTHER_TOPIC
        return self._is_whole or is_unplaced or self._has_subject(read_tags(taste))

    def _has_subject(self, tags: Sequence[str]) -> bool:
        return any(tag in self._subjects for tag in tags)

    def _find_praise(self) -> list[Sentence]:
        """Return the user's sentences on the request's subjects that praise something, the likeliest first."""
        history, wanted = self._history, np.array([self._subjects.get(each, 0) for each in SUBJECTS], np.float32)
        liking = to_signal(history.read_probabilities(Act.TASTE))
        for _, rows, _ in history.find_terms(_TASTE_TERMS):
            liking[rows] += _PRAISED
        ranks = liking + to_signal(history.read_probabilities(*self._subjects))
        ranks[history.rows["question"]] = 0
        sentences = [
            each
            for each in history.read_sentences(history.sort_rows(ranks)[:_MAX_PRAISE_READ])
            if each and each.message.item.domain != ORGANIZATION and self._own.is_own(each.message.item)
            if is_stated(each, None)
        ]
        history.corpus.load_neighbours([each.message.item.dense for each in sentences])
        scores = {}
        for each in sentences:
            match = to_signal(float((tastes.read_subjects(each, self._own.find_neighbour) * wanted).max()))
            scores[each] = match * (to_signal(each.labels[Act.TASTE]) + _PRAISED * each.has(PRAISE))
        return sorted((each for each in scores if scores[each] >= _MIN_PRAISE), key=lambda each: -scores[each])


def _is_circumstance(statement: ItemState) -> bool:
    return statement.properties.get("title") in CIRCUMSTANCES
