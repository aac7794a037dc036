"""Find what people say they will do by some time, in English texts: "I'll send it by Friday".

A commitment has a first person, a verb of something that gets done, and a time that is still to come. Questions,
conditions, guesses and jokes are none. It is better to miss one than to invent one.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import pairwise

from engine.text.annotated_text import AnnotatedText
from engine.text.english import read_words
from engine.text.english.grammar import PRONOUN_I
from engine.text.facts.clauses import VerbGroup, VerbReader, Word, split_sentences
from engine.text.time_expressions import TimeExpression, find_time_expressions

_ACTIONS = read_words("words.commitments.actions")
_VERBS = VerbReader(sorted(_ACTIONS))
_OBLIGATIONS = frozenset([("need", "to"), ("have", "to")])
_UNCERTAIN = read_words("words.commitments.uncertain")
_LINKS = read_words("words.commitments.links")
_CLAUSE_ENDS = read_words("words.commitments.clause_ends")
_INNER_CLAUSES = read_words("words.commitments.inner_clauses")
_BEFORE_NAME = read_words("words.commitments.before_name")
_APPOINTMENTS = read_words("words.commitments.appointments")
_OPENINGS = frozenset([("calling", "about"), ("calling", "to"), ("writing", "about"), ("writing", "to")])
"""What somebody is doing, and not going to do."""
_SUBJECTS = read_words("words.commitments.subjects")
_EMPTY_OBJECTS = read_words("words.commitments.empty_objects")
_MAX_WORDS = 40
"""Words of a commitment. A longer clause tells a story."""
_SECOND = 1_000_000


@dataclass(frozen=True, slots=True)
class Commitment:
    """What somebody will do: `title` in the words of the text, without the time, and `due_at` in microseconds. `start`
    and `end` are the characters of the sentence."""

    title: str
    due_at: int
    start: int
    end: int


def find_commitments(message: AnnotatedText, moment: datetime) -> list[Commitment]:
    """Return what the author of a text will do, in order. `moment` is when it was said, in the zone of the speaker."""
    if not PRONOUN_I.search(message.text):
        return []
    text = message.sincere_words
    times = [time for time in find_time_expressions(text, moment) if _deadline(time, moment) is not None]
    if not times:
        return []
    return [
        commitment
        for sentence in split_sentences(text)
        if sentence[-1].text != "?" and not any(word.lower in _UNCERTAIN for word in sentence)
        for commitment in _read_sentence(text, sentence, times, moment)
    ]


def _deadline(time: TimeExpression, moment: datetime) -> int | None:
    """Return the last moment of a time by which something can be done; None if it is past, or no deadline."""
    if time.relation not in ("by", "before", "during"):
        return None
    span = time.time_span
    is_moment = time.precision in ("hour", "minute")
    deadline = span.start if time.relation == "before" or is_moment else span.end - _SECOND
    return deadline if deadline > moment.timestamp() * _SECOND else None


def _read_sentence(
    text: str, sentence: Sequence[Word], times: Sequence[TimeExpression], moment: datetime
) -> Iterator[Commitment]:
    for index, word in enumerate(sentence):
        if word.lower != "i" or not _begins_clause(sentence, index, times):
            continue
        clause = _read_clause(sentence[index + 1 :])
        time = _find_time(text, word, clause, times)
        group = _read_verb(clause)
        if time is None or group is None or _is_time_of_other(clause, time):
            continue
        words = _remove_time(clause[group.end - 1 :], time)
        deadline = _deadline(time, moment)
        if deadline is not None and any(each.is_word and each.lower not in _EMPTY_OBJECTS for each in words[1:]):
            title = _to_title(words, group.verb)
            yield Commitment(title, deadline, sentence[0].start, sentence[-1].end)


def _begins_clause(sentence: Sequence[Word], index: int, times: Sequence[TimeExpression]) -> bool:
    """Return whether nothing stands before the word but a link, a mark or a time: "Tomorrow I'll call"."""
    previous = sentence[index - 1] if index else None
    is_after_time = previous is not None and any(time.start <= previous.start < time.end for time in times)
    return previous is None or not previous.is_word or previous.lower in _LINKS or is_after_time


def _read_clause(words: Sequence[Word]) -> Sequence[Word]:
    """Return the words up to the end of the clause."""
    for index, word in enumerate(words):
        following = words[index + 1].lower if index + 1 < len(words) else ""
        is_end = word.lower in _INNER_CLAUSES or (word.lower in _CLAUSE_ENDS and following in _SUBJECTS | {"that"})
        is_end |= word.lower in _BEFORE_NAME and index + 1 < len(words) and words[index + 1].is_capitalized
        if is_end or word.text in ".!?…\n;:()-–—" or (word.text in (",", "and") and following in _SUBJECTS | _LINKS):
            return words[:index]
    return words


def _find_time(
    text: str, subject: Word, clause: Sequence[Word], times: Sequence[TimeExpression]
) -> TimeExpression | None:
    """Return the time in the clause, or directly before it; None if there is none or more than one."""
    end = clause[-1].end if clause else subject.end
    matches = [
        time
        for time in times
        if subject.start < time.start < end
        or (time.end <= subject.start and not text[time.end : subject.start].strip(" ,"))
    ]
    return matches[0] if len(matches) == 1 else None


def _is_time_of_other(clause: Sequence[Word], time: TimeExpression) -> bool:
    """Return whether a time says when something else takes place: "tomorrow's meeting", "the party on Friday"."""
    before = next((word.lower for word in reversed(clause) if word.start < time.start), "")
    after = next((word.lower for word in clause if word.start >= time.end), "")
    return after == "'s" or (before in _APPOINTMENTS and time.relation == "during")


def _read_verb(clause: Sequence[Word]) -> VerbGroup | None:
    """Return the verb if the clause says that something will be done, or has to be."""
    is_obligation = tuple(word.lower for word in clause[:2]) in _OBLIGATIONS
    groups = _VERBS.read(clause[2:] if is_obligation else clause)
    group = next((each for each in groups if each.verb in _ACTIONS), None)
    if group is None or group.is_negated or group.is_perfect or len(clause) > _MAX_WORDS:
        return None
    if tuple(word.lower for word in clause[group.end - 1 : group.end + 1]) in _OPENINGS:
        return None
    if is_obligation:
        return VerbGroup(group.verb, group.end + 2) if group.is_simple else None
    return group if group.tense == "future" or (group.tense == "present" and not group.is_simple) else None


def _remove_time(words: Sequence[Word], time: TimeExpression) -> list[Word]:
    """Return the words without the time, and without what follows it after a comma."""
    end = next((index for index, word in enumerate(words) if word.text == "," and word.start >= time.end), len(words))
    return [word for word in words[:end] if not time.start <= word.start < time.end]


def _to_title(words: Sequence[Word], verb: str) -> str:
    """Return the words as a title, beginning with the verb."""
    rest = (f" {word.text}" if previous.end < word.start else word.text for previous, word in pairwise(words))
    return (verb.capitalize() + "".join(rest)).strip(" ,-")
