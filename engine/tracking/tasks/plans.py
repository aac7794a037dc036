"""Find the to-dos and appointments that a message names, whether or not they are known already."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask, Subject
from engine.tracking.tasks.clauses import Clause, find_terms, lower, split_clauses, split_words, stem
from engine.tracking.tasks.dates import Due, find_due
from engine.tracking.turns import Turn

PLAUSIBLE = 0.1
"""The probability of a label that is enough if the grammar agrees."""
_LIKELY = 0.5
_MAX_TITLE_WORDS = 12
_TEXT_TERMS = frozenset(map(stem, english.TEXT_NOUNS))
_OCCASION_TERMS = frozenset(map(stem, english.OCCASIONS))


@dataclass(frozen=True, slots=True)
class Plan:
    """Something that is still to come, and its characters in the message. `verb` is the stem of what is to be done, if
    that is said, and `terms` are those of the rest."""

    category: Literal["todo", "appointment"]
    start: int
    end: int
    title: str
    verb: str
    terms: tuple[str, ...]
    due: Due


@dataclass(frozen=True, slots=True)
class PlanReader:
    """Reads one sentence of a turn."""

    turn: Turn
    sentence: AnnotatedSentence
    clauses: Sequence[Clause]

    def read(self) -> list[Plan]:
        plans = list(self._read_list()) or list(self._read_to_dos())
        rest = [each for each in self.clauses if not any(p.start < each.end and each.start < p.end for p in plans)]
        return [*plans, *self._read_appointments(rest, has_to_dos=bool(plans))]

    # Lists

    def _read_list(self) -> Iterator[Plan]:
        """Read "to do: a, b and c", a line below such a head, or several chores in a row."""
        colon = next((index for index, each in enumerate(self.clauses) if ":" in each.link), 0)
        items = self.clauses[colon:]
        is_announced = bool(english.LIST_HEAD.search(self.clauses[colon - 1].text)) if colon else self._follows_head()
        chores = sum(_begins_with_chore(each) for each in items)
        labels = self.sentence.labels
        if not is_announced and (
            chores < (2 if colon else 3)
            or not _begins_with_chore(items[0])
            or labels.find_max(Ask) > max(labels[Act.TO_DO], _LIKELY)
            or labels[Act.TO_DO] < PLAUSIBLE / 2
        ):
            return
        if self._is_technical() or (not colon and not chores and not self._is_bulleted()):
            return
        for item in _join_items(items, needs_verb=not is_announced):
            if not english.FINITE.match(item.text) and (plan := self._create_to_do(item)):
                yield plan

    def _is_bulleted(self) -> bool:
        return english.BULLET.match(self.sentence.sincere_words) is not None

    def _follows_head(self) -> bool:
        """Return whether the sentence is below the head of a list, which may be a message of its own."""
        text = self.turn.text
        for above in reversed(text.sentences[: self.sentence.number]):
            if english.LIST_HEAD.search(lower(above.sincere_words)) and not english.BULLET.match(above.text):
                return is_statement(above) and Ask.DRAFT not in above.labels
            if "\n" not in text.text[above.end : above.end + 3] or above.text.endswith(":"):
                return False
        return False

    # Single to-dos

    def _read_to_dos(self) -> Iterator[Plan]:
        for index, clause in enumerate(self.clauses):
            if english.SUBORDINATION.search(clause.link) or english.CONDITION.search(clause.text):
                continue
            if english.CONDITION.search(self.clauses[0].link):
                return
            if action := self._find_action(index):
                following = _take_items(self.clauses[index + 1 :])
                items = list(_join_items([action, *following], needs_verb=True))
                plans = [plan for item in items if (plan := self._create_to_do(item))]
                if len(plans) == 1 and not plans[0].due:  # "Tomorrow I must …", "…, the deadline is Friday"
                    plans = [replace(plans[0], due=self._find_due_nearby(index, action))]
                yield from (replace(each, start=clause.start) if each is plans[0] else each for each in plans)

    def _find_action(self, index: int) -> Clause | None:
        """Return the words of a clause that say what the person has to do."""
        clause, probability = self.clauses[index], self.sentence.labels[Act.TO_DO]
        before = self.clauses[index - 1] if index else None
        if match := english.ADDITION.search(clause.text):
            item = clause.cut(*match.span("item"))
            if find_terms(self._quote(item)):
                return item if english.LIST.search(clause.text) else None
            return before if before and Act.APPOINTMENT not in self.sentence.labels else None
        if match := english.REMINDER.search(clause.text):
            if match.end() < len(clause.text):
                return clause.cut(match.end()) if probability >= PLAUSIBLE else None
            return (
                before if before and not english.OBLIGATION.search(before.text) and probability >= PLAUSIBLE else None
            )
        if not is_statement(self.sentence) or probability < PLAUSIBLE or english.QUESTION.match(clause.text):
            return None
        if match := english.OBLIGATION.search(clause.text):
            action = clause.cut(match.end())
            is_weak = english.WEAK_MODAL.search(match["modal"]) is not None
            is_plain = _begins_with_chore(action) and not is_weak
            return action if (is_plain or probability >= MIN_PROBABILITY) and self._is_chore(action) else None
        if match := english.PROMISE.search(clause.text):
            action = clause.cut(match.end())
            is_dated = find_due(clause.text, self.turn.time).day is not None
            return (
                action
                if is_dated and probability >= _LIKELY and _begins_with_chore(action) and self._is_chore(action)
                else None
            )
        if match := english.OMISSION.search(clause.text):
            return clause.cut(match.end()) if probability >= _LIKELY else None
        is_needed = probability >= MIN_PROBABILITY and english.NEED_OF_THING.search(clause.text)
        return clause if is_needed and not self._is_technical() and not english.NEGATION.search(clause.text) else None

    def _is_chore(self, action: Clause) -> bool:
        """Return whether an action can be finished, and is neither a manner of speaking nor the work of this chat."""
        verb = next(iter(split_words(action.text)), "")
        if (
            not verb
            or verb in english.NO_CHORE_VERBS
            or english.NEGATION.match(verb)
            or english.IDIOM.match(action.text)
        ):
            return False
        if english.HABIT.search(action.text) or self._is_technical():
            return False
        if verb not in english.DESK_VERBS or find_due(action.text, self.turn.time).day:
            return True
        if english.REQUEST.search(lower(self.turn.text.unquoted_words)):
            return False
        if verb not in english.EDITING_VERBS:
            return True
        is_text = not _TEXT_TERMS.isdisjoint(find_terms(action.text))
        if is_text and english.NAMED_TEXT.search(lower(self._quote(action))):
            return False
        return bool(english.POSSESSIVE.search(action.text)) or not (is_text or _is_about_text(self.turn))

    def _is_technical(self) -> bool:
        text = self.turn.text
        return (
            text.prose != text.text or self.sentence.labels.find_max((Subject.CODE, Subject.INFRASTRUCTURE)) >= _LIKELY
        )

    def _find_due_nearby(self, index: int, action: Clause) -> Due:
        clause = self.clauses[index]
        texts = [clause.text[: action.start - clause.start]] if action.start > clause.start else [clause.text]
        texts += [each.text for each in self.clauses[index + 1 :] if english.DEADLINE.search(each.text)]
        due = next(filter(None, (find_due(text, self.turn.time) for text in texts)), Due())
        return due if due or not index else self._find_bare_due(self.clauses[index - 1])

    def _find_bare_due(self, clause: Clause) -> Due:
        due = find_due(clause.text, self.turn.time)
        return Due() if find_terms(self._quote(clause, due)) else due

    def _create_to_do(self, item: Clause) -> Plan | None:
        item = item.cut(english.OPENING.match(lower(self._quote(item))).end())  # type: ignore[union-attr]
        due = find_due(item.text, self.turn.time)
        title = _shorten(self._quote(item, due))
        words = split_words(lower(title))
        if not words:
            return None
        has_verb = _begins_with_chore(item) or not (item.is_name or english.NEED_OF_THING.search(item.text))
        verb = stem(words[0]) if has_verb else ""
        if need := english.NEED_OF_THING.search(lower(title)):
            verb = stem(need[0].split()[-1])
        terms = tuple(each for each in find_terms(title) if each != verb)
        start = item.start
        if all(each in _VERB_TERMS for each in terms) and (not terms or english.PRONOUN.search(item.text)):
            topic = next(
                (each for each in reversed(self.clauses) if each.end < item.start and self._is_topic(each)), None
            )
            if topic is None:
                return None
            name = _shorten(self._quote(topic.cut(english.OPENING.match(topic.text).end())))  # type: ignore[union-attr]
            title, terms, start = f"{title} ({name})", find_terms(name)[:2], topic.start
        return Plan("todo", start, item.end, title[0].upper() + title[1:], verb, terms, due)

    def _is_topic(self, clause: Clause) -> bool:
        return len(find_terms(clause.text)) > 1 and not english.OBLIGATION.search(clause.text)

    # Appointments

    def _read_appointments(self, clauses: Sequence[Clause], *, has_to_dos: bool) -> Iterator[Plan]:
        labels = self.sentence.labels
        if labels[Act.APPOINTMENT] < MIN_PROBABILITY or not is_statement(self.sentence):
            return
        if labels.find_max((Ask.DRAFT, Ask.ADVICE, Ask.GENERAL)) > labels[Act.APPOINTMENT]:
            return
        for index, clause in enumerate(clauses):
            due = find_due(clause.text, self.turn.time)
            if due.day is None or not _is_certain(clause):
                continue
            end = clause.end
            if due.clock is None and index + 1 < len(clauses):
                later = find_due(clauses[index + 1].text, self.turn.time)
                if later.clock and not later.day:
                    due, end = replace(due, clock=later.clock), clauses[index + 1].end
            for named in reversed(clauses[max(0, index - 2) : index + 1]):
                title = self._name_appointment(named)
                if terms := tuple(each for each in find_terms(title) if each not in _OCCASION_TERMS):
                    yield Plan("appointment", named.start, end, title[0].upper() + title[1:], "", terms, due)
                if terms or english.OCCASION.search(lower(title)):
                    break

    def _name_appointment(self, clause: Clause) -> str:
        """Return the words before the date without "I have a" and "is on", or else those after it."""
        spans = find_due(clause.text, self.turn.time).spans or ((len(clause.text), len(clause.text)),)
        for part in (clause.cut(0, spans[0][0]), clause.cut(spans[-1][1])):
            part = part.cut(english.APPOINTMENT_HEAD.match(lower(self._quote(part))).end())  # type: ignore[union-attr]
            words = f" {self._quote(part)}"
            name = _shorten(words[: english.APPOINTMENT_TAIL.search(lower(words)).start()])  # type: ignore[union-attr]
            if find_terms(english.NO_NAME.sub("", lower(name))):
                return name
        return ""

    def _quote(self, clause: Clause, due: Due | None = None) -> str:
        """Return the words of a clause as they were written, without those of a date."""
        edges = [0, *(edge for span in (due.spans if due else ()) for edge in span), len(clause.text)]
        parts = zip(edges[::2], edges[1::2], strict=True)
        return " ".join(
            self.turn.text.excerpt(clause.start + start, clause.start + end) for start, end in parts if start < end
        )


_VERB_TERMS = frozenset(map(stem, english.CHORE_VERBS))


def is_statement(sentence: AnnotatedSentence) -> bool:
    return not sentence.is_question and not english.QUESTION.match(lower(sentence.sincere_words))


def _begins_with_chore(clause: Clause) -> bool:
    words = clause.text[english.OPENING.match(clause.text).end() :].split()  # type: ignore[union-attr]
    return bool(words) and words[0] in english.CHORE_VERBS and not (words[1:] and english.FINITE.fullmatch(words[1]))


def _take_items(clauses: Sequence[Clause]) -> Iterator[Clause]:
    """Iterate over the clauses that continue an action: further chores, and the further objects of one."""
    for index, clause in enumerate(clauses):
        words = clause.text.split()
        has_object = (
            len(words) > 2 and english.DETERMINER.fullmatch(words[1]) and not english.FINITE.search(clause.text)
        )
        is_chore = _begins_with_chore(clause) or (has_object and not english.PAST.match(clause.text))
        is_object = clause.is_name and any(english.AND.search(each.link) for each in clauses[index : index + 3])
        if not clause.is_joined or not (
            is_chore or is_object or english.AND.search(clause.link) and not english.FINITE.search(clause.text)
        ):
            return
        if (
            english.REMINDER.search(clause.text)
            or english.ADDITION.search(clause.text)
            or english.REQUEST.search(clause.text)
        ):
            return
        yield clause


def _join_items(clauses: Sequence[Clause], *, needs_verb: bool) -> Iterator[Clause]:
    """Iterate over the tasks among clauses. "Buy milk and eggs" is one, and so is "sign the form and post it"."""
    item = clauses[0]
    for clause in clauses[1:]:
        words = clause.text.split()
        has_verb = _begins_with_chore(clause) or bool(words[1:] and english.DETERMINER.fullmatch(words[1]))
        is_own = has_verb or not (needs_verb or (english.AND.search(clause.link) and _begins_with_chore(item)))
        is_bare_verb = item.text in english.CHORE_VERBS
        if not clause.is_joined:
            continue
        if is_own and not is_bare_verb and not (words[1:] and words[1] in english.THING_PRONOUNS):
            yield item
            item = clause
        elif clause.start - len(clause.link) == item.end:
            item = Clause(item.start, clause.end, item.text + clause.link + clause.text, item.link)
    yield item


def _shorten(words: str) -> str:
    """Return the words up to what only comments on them."""
    words = " ".join(words.split())
    for pattern in (english.TITLE_END, english.TITLE_TAIL):
        if match := pattern.search(lower(words)):
            words = words[: match.start()]
    return re.sub(r'\A["“](.*)["”]\Z', r"\1", " ".join(words.split()[:_MAX_TITLE_WORDS]).strip(" ,.!?-"))


def _is_certain(clause: Clause) -> bool:
    """Return whether a clause says that something will take place."""
    text = clause.text
    if english.SUBORDINATION.search(clause.link) or english.DOUBT.search(text) or english.NEGATION.search(text):
        return False
    if english.ABANDONMENT.search(text) or english.QUESTION.match(text) or english.REQUEST.search(text):
        return False
    return not english.SIMPLE_PAST.search(text) or bool(english.BOOKING.search(text) or english.MOVE.search(text))


def _is_about_text(turn: Turn) -> bool:
    """Return whether the last messages work on a text, so that "I need to change the budget" is an edit of it."""
    for _ in range(3):
        if (previous := turn.previous) is None:
            break
        if not _TEXT_TERMS.isdisjoint(find_terms(previous.text.text[:600])):
            return True
        turn = previous
    return False


def read_plans(turn: Turn, sentence: AnnotatedSentence) -> list[Plan]:
    clauses = list(split_clauses(sentence))
    return PlanReader(turn, sentence, clauses).read() if clauses else []
