"""Follow one speaker's statements in the order in which they were made: a later one repeats or replaces others."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from engine.memory.context.messages import Sentence
from engine.memory.context.statements import instructions, tastes
from engine.memory.context.statements.reading import is_stated, may_matter, read_statement
from engine.memory.context.statements.replacement import ReadVector, replaces
from engine.memory.context.statements.statement import OTHER_TOPIC, SCOPED_KINDS, FindNeighbour, Statement
from engine.model.instruction_scope import read_scope
from engine.text.corrections import join_words
from engine.text.english.instructions import PROHIBITION
from engine.text.labels.labels import MIN_PROBABILITY, Act

MAX_COMPARED = 500
"""The newest statements that a sentence can repeat or replace."""


@dataclass(frozen=True, slots=True)
class StatementReader:
    """`list_instructions` returns the speaker's clear instructions, also those for one conversation. Without
    `read_vector`, only tastes and styles are replaced."""

    find_neighbour: FindNeighbour
    list_instructions: Callable[[], Iterable[Sentence]]
    read_vector: ReadVector | None = None

    def follow(self, sentences: Iterable[Sentence]) -> list[Statement]:
        statements: list[Statement] = []
        current: list[Statement] = []
        for sentence in filter(may_matter, sentences):
            new = read_statement(sentence, self.find_neighbour) or self._read_repeated_instruction(sentence)
            rivals = [each for each in current if _shares_scope(each, sentence)]
            if new and (same := next((each for each in rivals if _repeats(new, each)), None)):
                same.repeats.append(sentence)
                continue
            new = self._replace_tastes(sentence, new, [each for each in rivals if each.kind is Act.TASTE])
            for earlier in (each for each in rivals if each.kind is not Act.TASTE):
                if self._replaces(sentence, new, earlier):
                    earlier.replaced_by = sentence
                    new = new or _create_successor(sentence, earlier)
            statements += [new] if new else []
            current = [each for each in (*current[-MAX_COMPARED:], new) if each and not each.replaced_by]
        return statements

    def _read_repeated_instruction(self, sentence: Sentence) -> Statement | None:
        """An instruction lasts once it is given in a second conversation."""
        if not (instructions.is_clear(sentence) and is_stated(sentence, Act.INSTRUCTION)):
            return None
        own = sentence.message
        for earlier in self.list_instructions():
            other = earlier.message
            is_elsewhere = other.order < own.order and other.item.stream != own.item.stream
            is_same = is_elsewhere and read_scope(other.item) == read_scope(own.item)
            if is_same and instructions.ask_the_same(sentence, earlier) and is_stated(earlier, Act.INSTRUCTION):
                statement = instructions.create_instruction(sentence)
                statement.repeats.append(earlier)
                return statement
        return None

    def _replace_tastes(self, sentence: Sentence, new: Statement | None, earlier: list[Statement]) -> Statement | None:
        """Return the statement of the sentence. One that replaces a taste is clear by that, and has its subjects."""
        if not (earlier and tastes.may_tell_taste(sentence) and is_stated(sentence, None)):
            return new
        taste = new if new and new.kind is Act.TASTE else tastes.read_possible_taste(sentence, self.find_neighbour)
        for old in earlier:
            if taste and tastes.has_last_word(sentence, old.sentence):
                old.replaced_by, new = sentence, new or taste
                taste.subjects = sorted({*taste.subjects, *old.subjects}, key=tastes.SUBJECTS.index)
                taste.topic = old.topic if taste.topic == OTHER_TOPIC else taste.topic
        return new

    def _replaces(self, later: Sentence, new: Statement | None, earlier: Statement) -> bool:
        old, kind = earlier.sentence, earlier.kind
        # A condition that is wrongly ended does harm. A context shows what may have ended it instead.
        if kind is Act.HEALTH or later.message is old.message:
            return False
        is_same_kind = new is not None and new.kind is kind
        if kind is Act.INSTRUCTION:
            if max(later.annotation[kind], later.labels[kind]) < MIN_PROBABILITY and not tells_change(later):
                return False
            if later.annotation[kind] >= MIN_PROBABILITY and instructions.asks_the_opposite(later, old):
                # In another conversation, a wish for the opposite may be an exception.
                may_last = later.message.item.stream == old.message.item.stream or is_same_kind
                return (may_last or later.annotation.is_lasting_instruction) and is_stated(later, kind)
        elif later.is_question or not (is_same_kind or tells_change(later)):
            return False
        is_likely = self.read_vector is not None and replaces(later, old, kind, self.read_vector)
        return is_likely and is_stated(later, kind if kind in SCOPED_KINDS else None)


def tells_change(sentence: Sentence) -> bool:
    return max(sentence.annotation[Act.CHANGE], sentence.labels[Act.CHANGE]) >= MIN_PROBABILITY


def _shares_scope(statement: Statement, later: Sentence) -> bool:
    is_scoped = statement.kind in SCOPED_KINDS
    return not is_scoped or read_scope(statement.sentence.message.item) == read_scope(later.message.item)


def _repeats(later: Statement, earlier: Statement) -> bool:
    one, other = later.sentence, earlier.sentence
    if later.kind is not earlier.kind or later.occasion or earlier.occasion:
        return False
    if later.repeats and instructions.ask_the_same(one, other):
        return one.has(PROHIBITION) == other.has(PROHIBITION)
    return one.terms == other.terms and join_words(one.text) == join_words(other.text)


def _create_successor(sentence: Sentence, earlier: Statement) -> Statement | None:
    """What changes a rule or a decision takes its place, even if it is less clear by itself."""
    is_new_rule = instructions.is_clear(sentence) or instructions.asks_the_opposite(sentence, earlier.sentence)
    if earlier.kind is Act.INSTRUCTION and not is_new_rule:
        return None
    return Statement(sentence, earlier.kind, earlier.topic, earlier.subjects) if earlier.kind in SCOPED_KINDS else None
