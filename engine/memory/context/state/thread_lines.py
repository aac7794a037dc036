"""The thread that a request is about: a line that says what it covers, and the sentences that say most about its
present state."""

import math
from collections.abc import Iterator, Sequence, Set
from functools import cached_property, partial

from engine.database.read.tracked_items import read_sentence_links, read_tags, select_sources
from engine.database.search.weights import SELECTION_WEIGHTS, SOURCE_SCORES
from engine.memory.context.candidates import Candidate
from engine.memory.context.draft import MATCH, Cause, Draft, Reason, Unit
from engine.memory.context.messages import Sentence
from engine.memory.context.packer import Offer
from engine.memory.context.request import Request
from engine.memory.context.state.own_items import OwnItems
from engine.memory.context.state_lines import StateLine, format_days
from engine.memory.context.tokens import measure_size
from engine.memory.tracking.threads.wording import MATTER_TERMS, MAX_CHARACTERS, Wording, find_words, read_wording
from engine.model.state import ItemState
from engine.text.english import threads as english
from engine.text.folding import fold
from engine.text.labels.labels import Ask
from memql.syntax.quoting import quote_string

_MIN_NAMED_SHARE = 0.6
"""The share of a clause's words that a thread must have."""
_MAX_SENTENCES, _MAX_FAILURES, _SENTENCES_BESIDE_SUMMARY = 120, 8, 8
_VAST = 4
"""A thread of so many times the budget can't answer a request."""
_LABEL_BYTES = len("[S10] \n\n")
_SAME_SHARE, _CHANGED_SHARE = 0.75, 0.5
"""Shares of an edit's terms from which another edit is about the same, and from which it changes a statement."""
_LINE_BYTES = 30
"""What a line takes beside its words."""
_VALUE_TERMS, _FILLER_TERMS = 2, 2
"""How many terms a number or a name is worth, and how many new ones any sentence has."""


def offer_thread(draft: Draft, own: OwnItems, request: Request, candidates: Sequence[Candidate]) -> Iterator[Offer]:
    """Offer the thread that a request names, unless it asks for one fact."""
    wording = Wording(fold(request.text[-MAX_CHARACTERS:]))
    if not (thread := _find_thread(own.read("thread"), wording, is_draft=Ask.DRAFT in request.labels)):
        return

    links = select_sources(read_sentence_links(own.view, [thread]).get(thread.root, ()))
    sentences = [sentence for link in links for sentence in own.read_sentences(link)]
    if sentences and not _is_outranked(sentences, candidates):
        is_vast = sum(len(each.text) for each in sentences) > _VAST * draft.budget
        add = partial(_add_thread, draft, own, thread, sentences, is_vast=is_vast)
        yield Offer(SOURCE_SCORES["vast thread" if is_vast else "thread"], add, is_elastic=True)


def _add_thread(
    draft: Draft, own: OwnItems, thread: ItemState, sentences: Sequence[Sentence], *, is_vast: bool
) -> None:
    """Add its line, with as many of its sentences as fit."""
    for summary in dict.fromkeys((str(thread.properties.get("summary") or ""), "")):
        longest = _describe(own, thread, sentences, len(sentences) - 1, summary)
        # Its line may be half of a small budget, so only the sentences count towards the limit.
        room = min(draft.limit, draft.budget - measure_size(longest.text) - _LABEL_BYTES)
        if room <= draft.size:
            continue

        _add_sentences(draft, thread, sentences[-_SENTENCES_BESIDE_SUMMARY:] if summary else sentences, room)
        count = sum(each in draft.sentences for each in sentences)
        line = _describe(own, thread, sentences, count, summary)
        if (count or summary) and draft.add_state([line], draft.budget) and not is_vast:
            draft.cover(each.message.item for each in sentences)
            draft.is_answered = True
        return


def _is_outranked(sentences: Sequence[Sentence], candidates: Sequence[Candidate]) -> bool:
    """Return whether other messages match the request far better. It then has the words of the title by chance."""
    messages = {each.message for each in sentences}
    best = max((each.score for each in candidates if each.sentence.message in messages), default=-math.inf)
    return bool(candidates) and best < candidates[0].score - SELECTION_WEIGHTS["thread"]


def _find_thread(threads: Sequence[ItemState], request: Wording, *, is_draft: bool) -> ItemState | None:
    """Return the thread that has most of the words of the request or of a clause, unless another has as many.
    A question for one fact gets none."""
    recap, narrow = english.RECAP.search(request.unquoted), english.NARROW.search(request.unquoted)
    is_asked = is_draft or (recap is not None and (not narrow or recap.start() <= narrow.start()))
    if not threads or (narrow and not is_asked):
        return None
    clauses = [request, *map(Wording, english.CLAUSE_END.split(request.text) if is_asked else ())]
    scores = [_measure_naming(thread, clauses, is_asked=is_asked) for thread in threads]
    best = max(scores)
    return threads[scores.index(best)] if best and scores.count(best) == 1 else None


def _measure_naming(thread: ItemState, clauses: Sequence[Wording], *, is_asked: bool) -> float:
    """Return how many words of a clause name a thread; 0 if all are about something else. A word of the title counts
    more than a tag. The sort of a matter counts half, and is enough in "the proposal"."""
    title = find_words(str(thread.properties.get("title"))).keys()
    names, best = title | find_words(" ".join(read_tags(thread))).keys(), 0.0
    for clause in clauses:
        terms, sorts = clause.terms & names, clause.words.keys() & MATTER_TERMS & names
        if terms & title:
            sorts |= clause.words.keys() & find_words(english.PLAN)
        is_known = clause.has(english.KNOWN_MATTER)
        is_named = len(terms) >= _MIN_NAMED_SHARE * len(clause.terms) and bool(terms or is_known)
        is_named |= len(terms) + bool(sorts) > 1 and bool(terms & title or (is_asked and sorts and is_known))
        is_passing = len(terms) == 1 and (clause.is_opening or not (sorts or is_known or terms & title))
        if is_named and not is_passing and (is_asked or terms & title or sorts):
            best = max(best, len(terms) + (len(terms & title) + len(sorts)) / 2)
    return best


def _add_sentences(draft: Draft, thread: ItemState, sentences: Sequence[Sentence], max_bytes: int) -> None:
    """Add the sentences that say most, each with those that change it."""
    if draft.add(Unit(dict.fromkeys(sentences, MATCH)), max_bytes):
        return
    ranking = ThreadSentences(sentences[-_MAX_SENTENCES:], find_words(str(thread.properties.get("title"))).keys())
    quoted, failures = set(draft.sentences), 0
    for sentence in ranking.rank(quoted):
        later = dict.fromkeys(ranking.find_changes(sentence), Cause(Reason.LATER, sentence.message.item.root))
        failures += not draft.add(Unit({sentence: MATCH} | later), max_bytes)
        quoted.update(draft.sentences)
        if failures == _MAX_FAILURES:
            return


def _describe(own: OwnItems, thread: ItemState, sentences: Sequence[Sentence], count: int, summary: str) -> StateLine:
    memories = [each.message.item for each in sentences]
    days = format_days(own.to_day(memories[0].valid_from), own.to_day(memories[-1].valid_from))
    share = f"{count} of its {len(sentences)}" if count < len(sentences) else f"the {count} recognized"
    row = (
        f"Thread “{thread.properties.get('title')}”: {share} sentences, from "
        f"{len({each.stream for each in memories})} conversations, {days}, are quoted below; "
        "later ones override earlier ones"
    )
    query = (
        f"MATCH (t:Insight {{id: {quote_string(thread.id)}}})-[r:DERIVED_FROM]->(m:Memory) "
        "RETURN substring(m.text, r.start, r.`end` - r.start) AS text ORDER BY m.valid_from, m.id"
    )
    return StateLine([row, *([f"A language model's summary: {summary}"] if summary else [])], [thread], query)


class ThreadSentences:
    """`sentences` are in order. `names` are the terms of the title."""

    def __init__(self, sentences: Sequence[Sentence], names: Set[str]) -> None:
        self._sentences, self._names = sentences, names
        self._places = {sentence: place for place, sentence in enumerate(sentences)}
        self._terms = {sentence: self._read_subject(sentence) for sentence in sentences}
        self._edits = [each for each in sentences if read_wording(each).is_edit and self._terms[each]]

    def find_changes(self, sentence: Sentence) -> list[Sentence]:
        """Return the later sentences without which one would mislead: the last edit of each thing that it says."""
        changes = [sentence]
        for earlier in changes:
            changes += [each for each in self._current_edits if each not in changes and self._changes(each, earlier)]
        return changes[1:]

    def rank(self, quoted: Set[Sentence]) -> Iterator[Sentence]:
        """Yield each time the sentence that adds most for its length to `quoted`, which the caller may extend."""
        yield from (each for each in self._sentences if each in quoted)
        pending = [each for each in self._sentences if self._terms[each] and not self._is_obsolete(each)]
        # A change in other words than its statement's can't be paired with that, so all of them come first.
        yield from (each for each in reversed(pending) if read_wording(each).is_change and len(self._terms[each]) > 1)
        while pending := [each for each in pending if each not in quoted]:
            known = {term for each in quoted for term in self._terms.get(each, ())}
            pending.remove(best := max(pending, key=lambda each: self._measure_gain(each, known)))
            yield best

    def _measure_gain(self, sentence: Sentence, known: Set[str]) -> float:
        changes = self._changes_by_sentence[sentence]
        removed = {term for each in changes if self._is_removal(each) for term in self._terms[each]}
        new = self._terms[sentence] - known - removed
        gain = sum(_VALUE_TERMS if term.isdigit() or term in sentence.names else 1 for term in new) - _FILLER_TERMS
        return gain / sum(len(each.text) + _LINE_BYTES for each in (sentence, *changes))

    def _read_subject(self, sentence: Sentence) -> frozenset[str]:
        """Return the terms of what a sentence says or edits; none if it only names the matter again."""
        wording = read_wording(sentence)
        quotations = [each for each in wording.quotations if len(each & self._names) < _SAME_SHARE * len(each)]
        if quotations and wording.is_edit:
            return frozenset().union(*quotations)
        is_naming = len(quotations) < len(wording.quotations) or wording.has(english.KNOWN_MATTER)
        return frozenset() if is_naming and not wording.terms - self._names else wording.terms

    @cached_property
    def _current_edits(self) -> list[Sentence]:
        """The edits that no later one has undone or repeated."""
        edits = self._edits
        return [each for place, each in enumerate(edits, 1) if not any(self._overrides(x, each) for x in edits[place:])]

    @cached_property
    def _changes_by_sentence(self) -> dict[Sentence, list[Sentence]]:
        return {each: self.find_changes(each) for each in self._sentences}

    def _is_removal(self, sentence: Sentence) -> bool:
        """Return whether a sentence only removes words that it quotes."""
        wording = read_wording(sentence)
        return bool(wording.quotations) and wording.has(english.REMOVAL) and not wording.has(english.REPLACEMENT)

    def _is_obsolete(self, sentence: Sentence) -> bool:
        """Return whether a sentence is an edit that was overridden, or matters only beside what it removes."""
        return sentence in self._edits and (sentence not in self._current_edits or self._is_removal(sentence))

    def _overrides(self, later: Sentence, earlier: Sentence) -> bool:
        """Return whether an edit is about all that an earlier one is. Their numbers may differ."""
        first, second = ({term for term in self._terms[each] if term.isalpha()} for each in (earlier, later))
        if read_wording(earlier).quotations:
            return bool(first) and len(first & second) >= _SAME_SHARE * max(len(first), len(second))
        has_numbers = first != self._terms[earlier] and second != self._terms[later]
        return has_numbers and bool(first) and first <= second and read_wording(later).has(english.REPLACEMENT)

    def _changes(self, edit: Sentence, earlier: Sentence) -> bool:
        """Return whether an edit may remove or replace something that a sentence says. One that quotes nothing may mean
        any sentence with which it has a word in common."""
        if self._places[edit] <= self._places[earlier]:
            return False
        shared, wording = self._terms[edit] & self._terms[earlier], read_wording(edit)
        if not wording.is_change:
            return self._is_removal(earlier) and self._overrides(edit, earlier)
        if self._is_removal(edit):
            return len(shared) >= _CHANGED_SHARE * len(self._terms[edit])
        return bool(shared - self._names)
