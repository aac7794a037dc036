"""Read the amounts that one message tells, repeats or corrects, each with its purpose, kinds and day."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from itertools import islice
from weakref import WeakKeyDictionary

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import amounts as english
from engine.text.english.amount_words import MEASURED_KINDS
from engine.text.folding import fold
from engine.text.labels.labels import Act
from engine.text.time_expressions import find_time_expressions, to_datetime
from engine.tracking.amounts.figures import (
    MAX_LOG_WORDS,
    Figure,
    answers_price_question,
    find_figures,
    has_evidence,
    is_log_entry,
    is_plausible,
    is_real,
)
from engine.tracking.amounts.kinds import (
    EXPENSE_KINDS,
    add_parents,
    find_content_words,
    find_kinds,
    find_unit_kinds,
    guess_kinds,
)
from engine.tracking.amounts.other_languages import CHINESE_PRICE, find_payments
from engine.tracking.amounts.quantities import (
    MAX_SENTENCE_LENGTH,
    READINGS,
    find_quantities,
    is_currency,
    may_have_number,
)
from engine.tracking.turns import PhraseModel, Source, Turn

MAX_MESSAGE_LENGTH = 5_000
"""A longer message is a document, and its figures are not its sender's."""
MAX_MENTIONS = 40
"""Of one message. Each is read against the whole message, so their number bounds the work."""
_MAX_PURPOSE_WORDS, _MAX_NOTE_WORDS = 7, 12
_MAX_AGE = timedelta(days=62)


@dataclass(frozen=True, slots=True)
class Mention:
    """An amount as one message has it. `spans` are its characters, and then those of its purpose if they are apart.

    `is_new`: it can be an amount by itself. `is_reference`: it points to a known one ("that 40"). `is_another`: it says
    that it is no repetition. `is_correction`: it replaces one, whose value is `old_value` if it says so.
    `is_possible`: it can be an amount of somebody who often tells such. `is_price`: it has cents or was paid."""

    value: float
    unit: str
    purpose: str
    kinds: Sequence[str]
    day: date | None
    spans: Sequence[tuple[int, int]]
    is_new: bool
    is_reference: bool
    is_another: bool
    is_correction: bool
    old_value: float | None
    is_possible: bool = False
    is_price: bool = False


_mentions: WeakKeyDictionary[Turn, Sequence[Mention]] = WeakKeyDictionary()


def read_mentions(turn: Turn, model: PhraseModel) -> Sequence[Mention]:
    """Return the mentions of amounts in a message, in order. The unit of a bare price is `UNKNOWN_CURRENCY`."""
    if turn.reading.amounts is not None:
        return [
            Mention(
                it.value, it.unit, it.purpose, it.kinds, it.day, [(it.start, it.end)], is_new=not it.is_correction,
                is_reference=False, is_another=it.is_another, is_correction=it.is_correction, old_value=it.old_value,
            )
            for it in turn.reading.amounts
        ]  # fmt: skip
    text = turn.text.text
    if len(text) > MAX_MESSAGE_LENGTH or not (may_have_number(text) or CHINESE_PRICE.search(text)):
        return ()
    if turn not in _mentions:
        read = _read_local_sentence if model.is_multilingual and turn.language else _read_sentence
        mentions = (each for sentence in turn.text.sentences for each in read(turn, sentence, model))
        _mentions[turn] = list(islice(mentions, MAX_MENTIONS))
    return _mentions[turn]


def cite_mention(turn: Turn, mention: Mention) -> list[Source]:
    return [Source(turn, *span) for span in mention.spans]


def iterate_earlier_turns(turn: Turn, steps: int) -> Iterator[Turn]:
    """Iterate backwards over the messages before one, whoever wrote them."""
    for _ in range(steps):
        if (previous := turn.previous) is None:
            return
        yield (turn := previous)


def _read_sentence(turn: Turn, sentence: AnnotatedSentence, model: PhraseModel) -> Iterator[Mention]:
    if len(sentence.text) > MAX_SENTENCE_LENGTH or not may_have_number(sentence.text) or not sentence.is_prose:
        return
    figures, old = find_figures(sentence)
    for figure in figures:
        quantity, text, start = figure.quantity, figure.text, figure.start
        may_correct = bool(old or english.CORRECTING.search(text)) and not sentence.is_question
        is_correction = may_correct and not english.UNDECIDED.search(figure.lead)
        is_report = figure.is_told or figure.is_off_receipt or figure.is_noted or is_log_entry(turn, figure)
        is_own = not old and sentence.annotation.is_about_writer
        may_be_new = is_own and is_real(figure) and (is_report or Act.AMOUNT in sentence.labels)
        is_possible = is_own and is_plausible(figure)
        if not (may_be_new or is_possible or is_correction or figure.is_reference):
            continue
        purpose, spans = _find_purpose(figure)
        kinds = _choose_kinds(turn, figure, purpose, model)
        day = _find_day(turn, figure)
        is_recent = not day or turn.time.date() - day <= _MAX_AGE
        is_new = may_be_new and is_recent and has_evidence(turn, figure, kinds)
        is_possible = is_possible and is_recent and "rent" not in kinds
        if (is_new or is_possible) and turn.is_to_person:
            is_new, is_possible = is_new and figure.is_own_deed, False
        if is_new or is_possible or is_correction or figure.is_reference:
            is_another = bool(english.ANOTHER.search(text[start : quantity.end] + figure.tail))
            yield Mention(
                quantity.value, quantity.unit, purpose, kinds, day, spans,
                is_new, figure.is_reference, is_another, is_correction, old.value if old else None, is_possible,
                quantity.has_cents or figure.is_paid,
            )  # fmt: skip


def _read_local_sentence(turn: Turn, sentence: AnnotatedSentence, model: PhraseModel) -> Iterator[Mention]:
    assert turn.language
    # Units such as "km" are the same in most languages.
    yield from (each for each in _read_sentence(turn, sentence, model) if not is_currency(each.unit))
    if len(sentence.text) > MAX_SENTENCE_LENGTH or not sentence.is_prose or turn.is_to_person:
        return
    for quantity, purpose, day, span in find_payments(sentence, turn.language, turn.time):
        if not day or turn.time.date() - day <= _MAX_AGE:
            kinds = add_parents(guess_kinds(purpose, model) if purpose else [])
            yield Mention(
                quantity.value, quantity.unit, purpose, kinds, day, [span], is_new=True, is_reference=False,
                is_another=False, is_correction=False, old_value=None, is_price=True,
            )  # fmt: skip


def _find_purpose(figure: Figure) -> tuple[str, list[tuple[int, int]]]:
    """Return a few words for what the figure is about, and the characters of the message that have both."""
    sentence, start = figure.sentence, figure.sentence.start
    spans = [(start + figure.end - len(figure.text[figure.start : figure.end].lstrip()), start + figure.end)]
    before, after = figure.share[: figure.quantity.start - figure.start], figure.text[figure.quantity.end : figure.end]
    candidates = [*reversed(english.CLAUSE_BREAK.split(before)), *english.CLAUSE_BREAK.split(after)]
    if not english.FINITE.search(figure.leads[-1]) or not figure.is_paid:
        own = len(english.CLAUSE_BREAK.split(before))
        candidates.insert(1, candidates.pop(own))
    if joint := english.OBJECT.match(figure.tail):
        named = english.PHRASE_END.split(figure.tail[joint.end() :])[0]
        candidates.insert(0 if figure.is_paid or not find_kinds(candidates[0]) else 1, named)
    if len(figure.text.split()) > _MAX_NOTE_WORDS:  # The later clauses of a whole sentence are about other things.
        candidates = [each for each in candidates if each not in english.CLAUSE_BREAK.split(after)[1:]]
    purposes = [each for clause in candidates if (each := _shorten(clause, sentence))]
    if not is_currency(figure.quantity.unit):
        return _name_activity(figure, purposes), spans
    if named := next(filter(_find_expense_kinds, purposes[:3]), None):
        return named, spans
    if purposes:  # Nothing tells which words matter, so a reader gets all that are near.
        return " ".join(
            filter(None, (_shorten(before, sentence, is_end=True), _shorten(figure.tail, sentence)))
        ) or purposes[0], spans
    for earlier in sentence.message.sentences[max(0, sentence.number - 1) : sentence.number]:
        text = fold(earlier.sincere_words)
        if not any(each.unit for each in find_quantities(text)) and (
            purpose := _shorten(english.CLAUSE_BREAK.split(text)[0], earlier)
        ):
            return purpose, [*spans, (earlier.start, earlier.end)]
    return "", spans


def _name_activity(figure: Figure, purposes: Sequence[str]) -> str:
    """Return the word for what was measured, unless the unit tells it. Other words tell only where and how it was."""
    wanted = MEASURED_KINDS.get(figure.quantity.unit, set())
    words = (word for purpose in purposes for word in purpose.split())
    return next((word for word in words if wanted.intersection(add_parents(find_kinds(word)))), "")


def _shorten(clause: str, sentence: AnnotatedSentence, *, is_end: bool = False) -> str:
    """Return the words from the first that has content to the last, or as many as a purpose may have. `is_end`: of too
    many, the last ones matter."""
    words = find_content_words(clause)
    if not words or (len(words) == 1 and english.NO_THING.fullmatch(words[0][0]) and not find_kinds(words[0][0])):
        return ""
    if is_end:
        words = [word for word in words if len(clause[word.start() : words[-1].end()].split()) <= _MAX_PURPOSE_WORDS]
    elif len(clause.split()) > _MAX_PURPOSE_WORDS:
        named = next((number for number, word in enumerate(words) if _find_expense_kinds(word[0])), 0)
        words = words[named:] if named > 1 else words
    kept = [word for word in words if len(clause[words[0].start() : word.end()].split()) <= _MAX_PURPOSE_WORDS]
    purpose = " ".join(clause[words[0].start() : kept[-1].end()].split())
    return purpose if purpose in " ".join(fold(sentence.text).split()) else ""  # Only `text` is without secrets.


def _choose_kinds(turn: Turn, figure: Figure, purpose: str, model: PhraseModel) -> Sequence[str]:
    """Return the kinds by the nearest words that name any."""
    unit = figure.quantity.unit
    if implied := find_unit_kinds(unit):
        return add_parents(implied)
    clause = figure.leads[-1] + " " + figure.tail
    message = fold(turn.text.sincere_words)
    if not is_currency(unit):
        wanted = MEASURED_KINDS.get(unit)
        for text in (clause, figure.lead) if unit == "minutes" else (clause, figure.text, message):
            if kinds := [each for each in find_kinds(text) if not wanted or wanted.intersection(add_parents([each]))]:
                return add_parents(kinds[:1])
        return ("weight",) if unit in READINGS and not find_content_words(figure.share) else ()
    # Further from the purpose, a long message has words on other things.
    is_brief = len(message.split()) <= MAX_LOG_WORDS and not (
        purpose and figure.is_paid and english.OBJECT.match(figure.tail)
    )
    for text in (purpose, clause, figure.share if is_brief and not figure.is_paid else ""):
        if kinds := _find_expense_kinds(text):
            return add_parents(kinds)
    kinds = [kind for each in find_quantities(message) for kind in find_unit_kinds(each.unit) if kind in EXPENSE_KINDS]
    kinds = (
        kinds or (guess_kinds(purpose, model) if purpose else []) or _find_expense_kinds(message if is_brief else "")
    )
    if not kinds and not purpose and answers_price_question(turn):
        earlier = (each.text.sincere_words[:MAX_SENTENCE_LENGTH] for each in iterate_earlier_turns(turn, 2))
        kinds = next(filter(None, (_find_expense_kinds(fold(text)) for text in earlier)), [])
    return add_parents(kinds[:1])


def _find_expense_kinds(text: str) -> list[str]:
    return [kind for kind in find_kinds(text) if kind in EXPENSE_KINDS]


def _find_day(turn: Turn, figure: Figure) -> date | None:
    """Return the past day that the figure's words name, or else those before them, or the rest of its clause."""
    rest = english.CLAUSE_BREAK.split(figure.text[figure.quantity.end :])[0]
    for words in (figure.share, figure.text[: figure.start], rest):
        text = english.PAST_TENSE + english.spell_out_days(words)
        for time in find_time_expressions(text, turn.time):
            day = to_datetime(time.time_span.start).astimezone(turn.time.tzinfo).date()
            if day <= turn.time.date() and not english.PLANNED_FOR.match(text, time.start):
                return day
    return None
