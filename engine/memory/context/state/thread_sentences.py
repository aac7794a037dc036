"""Which sentences of a thread say most about its present state, and which have to come together."""

from collections.abc import Iterator, Sequence, Set
from functools import cached_property

from engine.memory.context.messages import Sentence
from engine.memory.tracking.threads.wording import read_wording
from engine.text.english import threads as english

_SAME_SHARE, _CHANGED_SHARE = 0.75, 0.5
"""Shares of an edit's terms from which another edit is about the same, and from which it changes a statement."""
_LINE_BYTES = 30
"""What a line takes beside its words."""
_VALUE_TERMS, _FILLER_TERMS = 2, 2
"""How many terms a number or a name is worth, and how many new ones any sentence has."""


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
