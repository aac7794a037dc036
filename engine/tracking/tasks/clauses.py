"""Cut a person's sentences into the parts that may each name a task."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.tracking.tasks.dates import Due, find_due
from engine.tracking.tasks.matters import HEDGES, read_matter, stem_all
from engine.tracking.turns import Turn

CLAUSE_REACH = 20
"""Earlier clauses of a message that may tell what a clause is about. Each is read again for it."""
_MAX_NAME_WORDS = 4
_MAX_TITLE_WORDS = 12


@dataclass(frozen=True, slots=True)
class Clause:
    """Characters of a message between commas or conjunctions. `text` has them in lower case, with spaces in place of
    quotations, and `link` is what separates them from the clause before."""

    turn: Turn
    start: int
    text: str
    link: str

    @property
    def end(self) -> int:
        return self.start + len(self.text)

    @property
    def is_joined(self) -> bool:
        """Whether it may be the next item of a list."""
        return english.JOINT.fullmatch(self.link) is not None

    @property
    def is_name(self) -> bool:
        """Whether it only names something, and says nothing of it."""
        is_short = len(self.text.split()) <= _MAX_NAME_WORDS
        return is_short and not (english.FINITE.search(self.text) or english.PAST.search(self.text))

    @property
    def is_hypothetical(self) -> bool:
        return bool(english.SUBORDINATION.search(self.link) or english.CONDITION.search(self.text))

    @property
    def is_chore(self) -> bool:
        """Whether it begins with the basic form of a verb: one such as "buy", or any word before "the"."""
        text = self.skip(english.OPENING).text
        verb, *rest = text.split() or [""]
        is_verb = verb not in english.NO_CHORE_VERBS and english.IMPERATIVE.match(text) and read_matter(verb)
        return bool(verb in english.CHORE_VERBS or (is_verb and not english.FINITE.match(verb))) and not any(
            map(english.FINITE.fullmatch, rest[:2])
        )

    @property
    def names_thing(self) -> bool:
        """Whether it can explain a title, unlike "sounds like" and "I've been busy"."""
        if english.OWN_STATEMENT.match(self.text) and not english.OBJECT.search(self.text):
            return False
        verbs = HEDGES | stem_all(english.PAST.findall(self.text))
        return bool(read_matter(shorten(self.quote(self.find_due().spans)), verbs))

    def cut(self, start: int, end: int | None = None) -> "Clause":
        """Return the part between these characters of `text`."""
        return replace(self, start=self.start + start, text=self.text[start:end])

    def skip(self, beginning: re.Pattern[str]) -> "Clause":
        match = beginning.match(fold(self.turn.text.sincere_words[self.start : self.end]))
        return self.cut(match.end()) if match else self

    def join(self, following: "Clause") -> "Clause":
        return replace(self, text=fold(self.turn.text.unquoted_words[self.start : following.end]))

    def find_due(self) -> Due:
        return find_due(self.text, self.turn.time)

    def quote(self, omitted: Sequence[tuple[int, int]] = ()) -> str:
        """Return the words as they were written, without some spans of `text`."""
        edges = [self.start, *(self.start + edge for span in omitted for edge in span), self.end]
        parts = (
            self.turn.text.excerpt(*span) for span in zip(edges[::2], edges[1::2], strict=True) if span[0] < span[1]
        )
        return " ".join(" ".join(parts).split())


def split_clauses(turn: Turn, sentence: AnnotatedSentence) -> Iterator[Clause]:
    text, with_quotations = fold(sentence.sincere_words), turn.text.sincere_words[sentence.start : sentence.end]
    start = previous_end = bullet.end() if (bullet := english.BULLET.match(with_quotations)) else 0
    for end, following in (*(each.span() for each in english.SEPARATOR.finditer(text)), (len(text), 0)):
        part = with_quotations[start:end]
        if any(map(str.isalnum, part)):
            first, last = end - len(part.lstrip()), start + len(part.rstrip(" .!?\t"))
            yield Clause(turn, sentence.start + first, text[first:last], text[previous_end:first])
            previous_end = last
        start = max(start, following)


def is_statement(sentence: AnnotatedSentence) -> bool:
    return not sentence.is_question and not english.QUESTION.match(fold(sentence.sincere_words))


def find_topic(before: Sequence[Clause], clause: Clause, *, is_needed: bool) -> Clause | None:
    """Return the words before a clause that say what it is about: "the tap is dripping". Unless they are needed, only
    a statement about a thing will do, in the clause just before."""
    for each in reversed(before):
        topic = each.skip(english.OPENING)
        if obligation := english.OBLIGATION.search(topic.text) or english.REMINDER.search(topic.text):
            topic = topic.cut(0, obligation.start())
            if topic.is_name and english.DEMAND.search(obligation[0]):
                continue  # That is only who asked for it.
        if not topic.names_thing or english.PROMISE.search(topic.text):
            continue
        if english.PRONOUN_SUBJECT.match(topic.text) or english.QUESTION.match(each.text) or each.end > clause.start:
            continue
        is_about_thing = english.FINITE.search(topic.text) and not english.SPEAKER.search(topic.text)
        between = clause.turn.text.text[each.end : clause.start]
        is_near = not any(mark in between for mark in ".!?\n") and not english.AND.match(between.lstrip())
        return topic if is_needed or (is_about_thing and is_near) else None
    # A deadline is worth keeping even with a poor name.
    return before[-2] if is_needed and len(before) > 1 and clause.find_due().is_vague else None


def shorten(words: str) -> str:
    """Return the words up to what only comments on them."""
    words = " ".join(words.split()[:_MAX_TITLE_WORDS])
    for pattern in (english.TITLE_END, english.TITLE_TAIL):
        if match := pattern.search(fold(words)):
            words = words[: match.start()]
    words = words.strip(" ,.!?-")
    return words[1:-1].strip(".") if words[:1] in "\"“'" and words[-1:] in "\"”'" else words
