"""Find the facts that people tell about themselves and others in English texts, by rules.

A fact is only found in a clause with a subject that is known: the author, the person who is addressed, a name, or "my
sister". Questions, conditions, wishes, quotations, what others say, and jokes that announce themselves tell no facts.
It is better to miss a fact than to invent one.

The phrases that express each predicate are in `engine.text.english.predicates`.
"""

from bisect import bisect_left
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from functools import cached_property
from itertools import dropwhile

from engine.text.annotated_text import AnnotatedText
from engine.text.english import read_words
from engine.text.english.predicates import ANY_NAME, PHRASES_BY_VERB, PredicatePhrases
from engine.text.english.sincerity import AMUSED
from engine.text.facts.changes import adjust_changes, find_endings
from engine.text.facts.clauses import VerbGroup, VerbReader, Word, split_sentences
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.idioms import is_idiom, is_other_sense
from engine.text.facts.objects import read_object, split_object
from engine.text.facts.statements import read_procedure, read_statements
from engine.text.facts.subjects import NOBODY, Antecedents, Subject, read_name, read_relative
from engine.text.facts.surroundings import account_for_words
from engine.text.facts.tenses import add_validity, fact_tense, is_passing, read_perfect, start_tense
from engine.text.time_expressions import TimeExpression, find_time_expressions

__all__ = ["Antecedents", "Fact", "Mention", "Speech", "extract_facts", "extract_procedures", "find_antecedents"]


@dataclass(frozen=True)
class Speech:
    """A message with who said it, to whom, and when. `moment` is in the zone of the speaker.

    `names` are other people that the text may be about: a name at the start of a sentence is only recognized if it is
    one of them. `antecedents` are whom "he" and "she" mean before the text says so. `title` is that of a document."""

    message: AnnotatedText
    author: str
    moment: datetime
    addressee: str | None = None
    names: Collection[str] = ()
    antecedents: Antecedents = NOBODY
    title: str | None = None

    @property
    def text(self) -> str:
        return self.message.text


def extract_facts(speech: Speech) -> list[Fact]:
    """Return the facts that a text tells, in order. What it says of "we" is a fact about the author."""
    return _TextReader(speech).read()


def extract_procedures(speech: Speech) -> list[Fact]:
    """Return only those facts that say how something is done."""
    return _TextReader(speech).read_procedures()


def find_antecedents(speech: Speech) -> Antecedents:
    """Return whom "he" and "she" mean after a text. Those who take part in the conversation are "I" and "you"."""
    reader = _TextReader(speech)
    reader.read()
    return reader.antecedents.without(speech.author, speech.addressee)


MAX_SENTENCE_WORDS = 150
"""Words of a sentence that is read. A longer one is a list or a table rather than speech."""
_VERBS = VerbReader(PHRASES_BY_VERB)
_AMUSED_CERTAINTY = 0.7
"""The part of the confidence that remains beside laughter."""
_CERTAINTY = {1: 0.9, 2: 0.7, 3: 0.8}
"""How reliable a statement is, by the person of its subject."""
_CONDITIONS = read_words("words.rules.conditions")
_LINKS = read_words("words.rules.links")
_CIRCUMSTANCES = read_words("words.rules.circumstances")


class _TextReader:
    """Reads the sentences of one text, as far as they are in the words of its author."""

    def __init__(self, speech: Speech) -> None:
        self.antecedents = speech.antecedents
        self._speech, self._text = speech, speech.message.sincere_words
        self._names = {name.casefold() for name in speech.names}
        self._certainty = _AMUSED_CERTAINTY if AMUSED.search(self._text) else 1.0

    def read(self) -> list[Fact]:
        return [fact for sentence in split_sentences(self._text) for fact in self._read_sentence(sentence)]

    def read_procedures(self) -> list[Fact]:
        return [
            self._add_sentence(procedure, sentence)
            for sentence in split_sentences(self._text)
            if (words := _find_stated_words(sentence))
            and (procedure := read_procedure(self._text, words, self._speech.author))
        ]

    @cached_property
    def _times(self) -> list[TimeExpression]:
        return find_time_expressions(self._text, self._speech.moment)

    def _read_sentence(self, sentence: Sequence[Word]) -> list[Fact]:
        text, author, start, end = self._text, self._speech.author, sentence[0].start, sentence[-1].end
        words = _find_stated_words(sentence)
        if not words:
            self._find_clauses(sentence)  # They say who "he" is in the next sentence.
            return []
        if procedure := read_procedure(text, words, author):
            return [self._add_sentence(procedure, sentence)]
        first, last = (bisect_left(self._times, edge, key=lambda time: time.start) for edge in (start, end))
        times = self._times[first:last]
        statements = (add_validity(fact, times) for fact in read_statements(text, words, author))
        facts = [*statements, *self._read_clauses(words, times)]
        if facts and self._speech.message.may_be_ironic(start, end):
            facts = [fact for fact in facts if fact.predicate.name != "likes"]
        facts = adjust_changes(
            text, start, end, [*filter(None, (account_for_words(each, sentence, times) for each in facts))]
        )
        facts.sort(key=lambda fact: (fact.object or fact.subject).start)
        return [self._add_sentence(fact, sentence) for fact in facts]

    def _add_sentence(self, fact: Fact, sentence: Sequence[Word]) -> Fact:
        """Return a fact with the place of its sentence, and less certain if the text is amused."""
        confidence = round(fact.confidence * self._certainty, 2)
        return replace(fact, start=sentence[0].start, end=sentence[-1].end, confidence=confidence)

    # Clauses

    def _read_clauses(self, sentence: Sequence[Word], all_times: Sequence[TimeExpression]) -> Iterator[Fact]:
        """Iterate over the facts of all clauses. A time may belong to the clauses after it, but not to those before."""
        words = _remove_times(sentence, all_times)
        clauses = self._find_clauses(words)
        starts = [*(start for start, _ in clauses[1:]), len(words)]
        text_start = sentence[0].start
        for (_, subject), next_start in zip(clauses, starts, strict=False):
            end = next_start
            while end > subject.end and words[end - 1].lower in _LINKS:
                end -= 1
            text_end = words[next_start].start if next_start < len(words) else sentence[-1].end
            times = [time for time in all_times if time.start < text_end]
            clause_times = [time for time in times if time.start >= text_start]
            for fact in self._read_clause(subject, words[subject.end : end], clause_times):
                yield add_validity(fact, times)
            text_start = text_end

    def _find_clauses(self, words: Sequence[Word]) -> list[tuple[int, Subject]]:
        """Return the clauses as their first word and their subject. After "and", this may be the previous one."""
        clauses: list[tuple[int, Subject]] = []
        subject: Subject | None = None
        for index, word in enumerate(words):
            previous = words[index - 1] if index else None
            begins_clause = not (previous and previous.is_word) or previous.lower in _LINKS or previous.is_adverb
            if begins_clause and (new_subject := self._read_subject(words, index)):
                is_plural = subject is not None and subject.end == index - 1 and words[index - 1].lower == "and"
                if subject and is_plural:
                    new_subject = replace(new_subject, conjunct=subject.mention)
                    self.antecedents = NOBODY
                subject = new_subject
                clauses.append((index, subject))
                continue
            continues = subject and previous and previous.lower in ("and", "but", "then") and _VERBS.is_past(word)
            if subject and continues:
                subject = replace(subject, end=index)
                clauses.append((index, subject))
            if subject is None or index >= subject.end:
                self.antecedents = self.antecedents.after_word(words, index)
        return clauses

    def _read_subject(self, words: Sequence[Word], index: int) -> Subject | None:
        word, speech, end = words[index], self._speech, index + 1
        match word.lower:
            case "i" | "we":
                return Subject(Mention(speech.author, word.start, word.end), 1, end)
            case "you" if speech.addressee:
                return Subject(Mention(speech.addressee, word.start, word.end), 2, end)
            case "he" | "she":
                person = self.antecedents.he if word.lower == "he" else self.antecedents.she
                self.antecedents = self.antecedents.after_word(words, index)
                return Subject(Mention(person, word.start, word.end), 3, end) if person else None
            case "my" | "our":
                if (relative := read_relative(words, index)) is None:
                    return None
                end, role = relative.end, relative.role
                name = relative.name or Mention(f"{speech.author}'s {relative.role}", word.start, words[end - 1].end)
            case _:
                if (name_and_end := read_name(words, index)) is None:
                    return None
                name, end = name_and_end
                role = word.lower
                is_pair = end + 1 < len(words) and words[end].lower == "and" and words[end + 1].is_capitalized
                if index == 0 and name.text.casefold() not in self._names and not is_pair:
                    return None
        self.antecedents = self.antecedents.after_subject(name.text, role)
        return Subject(name, 3, end)

    def _read_clause(self, subject: Subject, words: Sequence[Word], times: Sequence[TimeExpression]) -> list[Fact]:
        """Return the facts of the words after a subject: one or none for most phrases, and as many again for "Ada and
        Tom"."""
        for group in (read_perfect(group, words, times) for group in _VERBS.read(words)):
            if group.is_simple and group.is_third_person != (subject.person == 3 and subject.conjunct is None):
                continue
            for rest, rows in PHRASES_BY_VERB[group.verb].items():
                start = _match_words(words, group.end, rest)
                if start is None:
                    continue
                facts = [fact for row in rows for fact in self._create_facts(subject, group, row, words[start - 1 :])]
                if subject.conjunct:
                    facts += [replace(fact, subject=subject.conjunct) for fact in facts]
                if facts:
                    return [fact for fact in facts if not is_passing(fact, times)]
        return []

    def _create_facts(
        self, subject: Subject, group: VerbGroup, phrases: PredicatePhrases, words: Sequence[Word]
    ) -> list[Fact]:
        """Return a fact, none if it isn't one, or several for "a boat and a dog". `words` are the last word of the
        phrase and those after it."""
        predicate, kind = phrases.predicate, phrases.object_kind
        tense = start_tense(group) if phrases.is_start else fact_tense(group, predicate)
        if tense is None:
            return []
        if subject.person == 2 and (tense == "future" or predicate.category not in ("preference", "attribute")):
            return []
        values: list[Mention | None] = [None]
        if kind in ("none", "end") and not _ends_clause(words[1:], allow_circumstance=kind == "none"):
            return []  # "We split up the work."
        if predicate.name == "dies" and subject.person < 3:
            return []  # "I died when I saw it."
        if kind not in ("none", "end"):
            is_infinitive = kind == "action" and words[0].lower == "to"
            if kind == "trait":
                words = [words[0], *dropwhile(lambda word: word.is_adverb, words[1:])]
            value = read_object(self._text, words[1:], kind, is_infinitive=is_infinitive)
            if value is None or is_idiom(phrases, group, words[1:]):
                return []
            values = [*split_object(self._text, value)] if kind != "action" else [value]
            following = next((word.lower for word in words if word.start >= value.end), "")
            if phrases.particle not in ("", following) or is_other_sense(value.text, following):
                return []
        has_happened = tense == "past" and not group.is_negated
        return [
            Fact(
                subject.mention,
                predicate,
                value,
                is_negated=group.is_negated,
                tense=tense,
                confidence=_CERTAINTY[subject.person],
                is_start=phrases.is_start,
                ends=find_endings(phrases, value.text if value else "") if has_happened else (),
            )
            for value in values
        ]


def _ends_clause(words: Sequence[Word], *, allow_circumstance: bool) -> bool:
    """Return whether nothing that belongs to the verb follows it: "got fired by Acme", but not "got fired up"."""
    rest = list(dropwhile(lambda word: word.is_adverb, words)) if allow_circumstance else words
    return not rest or not rest[0].is_word or (allow_circumstance and rest[0].lower in _CIRCUMSTANCES)


def _find_stated_words(sentence: Sequence[Word]) -> Sequence[Word]:
    """Return the clauses of a sentence before the one with "if": what is said there, and after it, may not be true.
    Return nothing for a question, or for a sentence that is too long."""
    if sentence[-1].text == "?" or len(sentence) > MAX_SENTENCE_WORDS:
        return ()
    condition = next((index for index, word in enumerate(sentence) if word.lower in _CONDITIONS), None)
    if condition is None:
        return sentence
    end = next((index for index in range(condition, 0, -1) if not sentence[index].is_word), 0)
    return sentence[:end]


def _remove_times(words: Sequence[Word], times: Sequence[TimeExpression]) -> list[Word]:
    """Return the words that aren't part of a time, except where it is the object: "born in 1990"."""
    remaining: list[Word] = []
    for word in words:
        is_time = any(time.start <= word.start < time.end for time in times)
        if not is_time or any(previous.lower == "born" for previous in remaining[-4:]):
            remaining.append(word)
    return remaining


def _match_words(words: Sequence[Word], index: int, patterns: Sequence[frozenset[str]]) -> int | None:
    """Return the index after the words that a phrase needs, or None if they don't follow."""
    for pattern in patterns:
        if ANY_NAME in pattern:
            name = read_name(words, index)
            if name is None:
                return None
            index = name[1]
            continue
        while index < len(words) and words[index].lower not in pattern and words[index].is_adverb:
            index += 1
        if index == len(words) or words[index].lower not in pattern:
            return None
        index += 1
    return index
