"""Find the figures of a sentence, and decide whether each was spent or measured by its speaker.

A number is an amount only with evidence (a verb of paying or doing, or the brevity of a log entry), and only if nothing
in its clause makes it a plan, a price, a habit or somebody else's.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise

from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import amounts as english
from engine.text.english.amount_words import MEASURED_KINDS
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask, Subject
from engine.tracking.amounts.kinds import (
    add_parents,
    find_content_words,
    find_kinds,
)
from engine.tracking.amounts.quantities import (
    DISTANCES,
    READINGS,
    UNKNOWN_CURRENCY,
    Quantity,
    find_quantities,
    is_currency,
    may_be_time,
)
from engine.tracking.turns import Turn

MAX_LOG_WORDS = 25
"""A fragment in a longer sentence is an item of a list or an aside."""
_POSSIBLE, _LIKELY, _SURE = 0.05, 0.25, 0.8
_NEAR_WORDS = 7
_LIST_NUMBER = re.compile(r"\d\d?[.)] +\w")
_TAG_CENTS = {*range(0, 100, 5), 49, 99}
_MIN_DISTANCE, _MAX_DISTANCE = 0.2, 9_000
"""In km or miles. Less is a size, and more a mileage."""
_MAX_COUNT = 9
"""A bare whole number up to this is a count unless something says otherwise."""
_MIN_UNNAMED_PRICE, _MAX_UNNAMED_PRICE = 20, 1900
"""Without a currency or a known thing to buy, other numbers are more often counts, years and codes."""
_NUMBERED_SUBJECTS = (
    Subject.CODE,
    Subject.INFRASTRUCTURE,
    Subject.HEALTH,
    Subject.EXERCISE,
    Subject.STUDY,
    Subject.GAMES,
)
_NO_LOG = Act.GOAL, Act.TO_DO, Act.APPOINTMENT, Act.DECISION, Ask.DRAFT, Ask.GENERAL, Ask.ADVICE


@dataclass
class Figure:
    """A quantity in the folded `text` of its sentence. The characters from `start` to `end` are its share of that."""

    sentence: AnnotatedSentence
    text: str
    quantity: Quantity
    start: int
    end: int

    @cached_property
    def leads(self) -> list[str]:
        """The clauses before the number, the last of which is the start of its own."""
        return english.CLAUSE_BREAK.split(self.text[: self.quantity.start])

    @cached_property
    def tail(self) -> str:
        """The rest of its clause."""
        return english.CLAUSE_BREAK.split(self.text[self.quantity.end : self.end])[0]

    @cached_property
    def lead(self) -> str:
        """The words before the number, from the last clause with a subject or verb. In "the 40 I paid" and "my $5
        coffee today", the telling words follow."""
        if self.is_reference and english.OWN_RELATIVE_CLAUSE.match(self.tail):
            return self.tail
        if self.is_reference and english.RECENT_DAY.search(self.tail) and self.quantity.unit != UNKNOWN_CURRENCY:
            return self.leads[-1].split()[-1] + self.tail
        clauses = [*(each for each in self.leads[:-1] if not english.ASIDE.match(each)), self.leads[-1]]
        finite = [number for number, clause in enumerate(clauses) if english.FINITE.search(clause)]
        words = ",".join(clauses[finite[-1] if finite else 0 :])
        return words[max((each.start() for each in english.OWN_DEED.finditer(words)), default=0) :]

    @property
    def share(self) -> str:
        """Its share of the sentence, with spaces in place of the quantity."""
        start, end = self.quantity.start, self.quantity.end
        return self.text[self.start : start] + " " * (end - start) + self.text[end : self.end]

    @property
    def is_reference(self) -> bool:
        return bool(english.DEFINITE.search(self.leads[-1]))

    @property
    def is_paid(self) -> bool:
        return bool(english.PAYING.search(self.lead))

    @property
    def is_off_receipt(self) -> bool:
        """Whether it has a currency, and cents that no price tag or example would have."""
        quantity = self.quantity
        is_odd = quantity.has_cents and round(quantity.value * 100) % 100 not in _TAG_CENTS
        return is_odd and is_currency(quantity.unit) and quantity.unit != UNKNOWN_CURRENCY

    @property
    def is_noted(self) -> bool:
        """Whether it is a price in a short sentence that the classifier takes for an amount, whatever its grammar."""
        is_price = self.quantity.has_cents or self.quantity.unit != UNKNOWN_CURRENCY
        is_likely = self.sentence.labels[Act.AMOUNT] >= (_POSSIBLE if self.quantity.has_cents else _LIKELY)
        is_short = len(self.text.split()) <= MAX_LOG_WORDS and not self.is_reference
        return is_currency(self.quantity.unit) and is_price and is_likely and is_short

    @property
    def is_own_deed(self) -> bool:
        """Whether the speaker says that they paid it, or names themselves in a clear report of a measurement."""
        is_measured = not is_currency(self.quantity.unit) and self.is_told and Act.AMOUNT in self.sentence.labels
        return self.is_paid or (is_measured and bool(english.SPEAKER.search(self.lead)))

    @property
    def is_told(self) -> bool:
        """Whether it is in a sentence on what happened."""
        return self.is_paid or bool(english.PAST.search(self.lead))


def find_figures(sentence: AnnotatedSentence) -> tuple[list[Figure], Quantity | None]:
    """Return the figures of a sentence, and the quantity that they replace if it names one."""
    text = fold(sentence.sincere_words)
    quantities = [each for quantity in find_quantities(text) if (each := _complete_unit(quantity, text, sentence))]
    old = _find_old_quantity(quantities, text)
    quantities = [each for each in quantities if each is not old]
    borders = [0, *(_find_border(text, *pair) for pair in pairwise(quantities)), len(text)]
    shares = zip(quantities, pairwise(borders), strict=False)
    return [Figure(sentence, text, quantity, start, end) for quantity, (start, end) in shares], old


def _complete_unit(quantity: Quantity, text: str, sentence: AnnotatedSentence) -> Quantity | None:
    """Return the quantity with the unit that its sentence implies, or None if it is just a number."""
    if quantity.unit:
        return None if quantity.is_spelled and quantity.value == 1 and quantity.unit != "minutes" else quantity
    if _LIST_NUMBER.match(text, quantity.start) and sentence.labels[Act.AMOUNT] < _LIKELY:
        return None
    is_paying = english.PAYING.search(text)
    if text[quantity.end - 1] == "k" and quantity.value <= 100_000 and not is_paying:
        is_exercise = Subject.EXERCISE in sentence.labels or "exercise" in add_parents(find_kinds(text))
        if is_exercise:
            return replace(quantity, value=quantity.value / 1000, unit="km")
    is_uncounted = sentence.labels[Act.AMOUNT] >= 2 * _LIKELY and not english.PLURAL_NOUN.match(text, quantity.end)
    if english.AFTER_PRICE.match(text, quantity.end) or _is_till_figure(quantity, sentence) or is_uncounted:
        is_age = text[: quantity.start].endswith("(") and not quantity.has_cents
        if is_age or english.WEIGHING.search(text) or (quantity.is_spelled and (quantity.value < 10 or not is_paying)):
            return None
        return replace(quantity, unit=UNKNOWN_CURRENCY)
    noun = english.COUNTED_NOUN.match(text, quantity.end)
    is_log = sentence.labels[Act.AMOUNT] >= _SURE and english.RECENT_DAY.search(text) and not is_paying
    if noun and is_log and noun[1] not in english.UNCOUNTED_NOUNS and not quantity.is_spelled:
        return replace(quantity, end=noun.end(), unit=noun[1])
    return None


def _is_till_figure(quantity: Quantity, sentence: AnnotatedSentence) -> bool:
    """Return whether a number has cents that no time of day would have, outside of talk about software."""
    is_time = may_be_time(quantity.value) and sentence.labels[Act.AMOUNT] < _POSSIBLE / 2
    return quantity.has_cents and not is_time and sentence.labels.find_max(_NUMBERED_SUBJECTS[:2]) < MIN_PROBABILITY


def _find_old_quantity(quantities: Sequence[Quantity], text: str) -> Quantity | None:
    """Return the one of two quantities that the other replaces: "14 not 12", "that 12 was actually 14"."""
    if len(quantities) != 2:
        return None
    denied = [each for each in quantities if english.DENIED.search(text, 0, each.start)]
    if not denied and english.CORRECTING.search(text, quantities[0].end, quantities[1].end):
        return quantities[0]
    return denied[0] if denied else None


def _find_border(text: str, quantity: Quantity, following: Quantity) -> int:
    """Return where the words of one quantity end and those of the next begin."""
    for pattern in (english.CLAUSE_BREAK, english.JOINT):
        if breaks := list(pattern.finditer(text, quantity.end, following.start)):
            worded = [each for each in breaks if find_content_words(text[each.end() : following.start])]
            return (worded or breaks)[-1].end()
    return following.start


def is_real(figure: Figure) -> bool:
    """Return whether nothing says that the speaker didn't spend or measure just this."""
    lead, tail, unit = figure.lead, figure.tail, figure.quantity.unit
    is_question = figure.sentence.is_question or english.QUESTION.match(figure.text)
    if is_question and not (english.SPEAKER.search(lead) and figure.is_paid):
        return False
    deed = english.SECOND_DEED.split(lead)[-1] if not english.WISH.search(lead) else lead
    if english.UNREAL.search(deed) or english.UNREAL_AFTER.match(tail) or english.FOR_OTHERS.search(lead + tail):
        return False
    if unit == "minutes" and english.DELAY.match(tail):
        return False
    rest = figure.text[figure.quantity.end :]
    if english.DECLINED.search(rest) or (english.OWN_SHARE.search(rest) and figure.end < len(figure.text)):
        return False
    if english.RATE.search(figure.leads[-1] + tail) or english.TOTAL.search(lead + tail):
        return False
    if english.PRESENT.search(figure.leads[-1]) and unit not in READINGS and not figure.is_paid:
        return False
    if unit in READINGS and (english.BODY_OF_OTHERS.search(lead) or english.WEIGHT_CHANGE.search(lead)):
        return False
    is_bill = figure.quantity.has_cents or english.CHARGING.search(lead)
    if english.OTHER_SUBJECT.match(figure.leads[-1]) and not is_bill:
        return False
    subjects = english.AGENT.findall(lead)
    return not subjects or not _is_somebody_else(subjects[-1]) or bool(english.FROM_SPEAKER.match(tail))


def is_plausible(figure: Figure) -> bool:
    """Return whether the figure looks like an amount, and the words next to it say nothing else. That is enough from
    somebody who keeps telling their amounts, in whatever grammar."""
    labels, quantity = figure.sentence.labels, figure.quantity
    is_exact = quantity.value % 1 > 0 or quantity.unit in DISTANCES
    is_run_on = len(figure.text.split()) > MAX_LOG_WORDS
    if is_exact:
        least = _POSSIBLE if is_run_on and not quantity.has_cents else 0
    else:
        least = _LIKELY if quantity.unit == UNKNOWN_CURRENCY else 2 * _POSSIBLE
    is_count = quantity.unit == UNKNOWN_CURRENCY and not is_exact and quantity.value <= _MAX_COUNT
    if quantity.is_spelled or is_count or figure.is_reference or labels[Act.AMOUNT] < least:
        return False
    if labels.find_max(_NO_LOG) > max(0.5, labels[Act.AMOUNT]) or figure.sentence.is_question:
        return False
    clause = figure.leads[-1] if find_content_words(figure.leads[-1]) else " ".join(figure.leads[-2:])
    before = " ".join(english.NEW_SUBJECT.split(clause)[-1].split()[-_NEAR_WORDS:]) + " "
    after = " " + " ".join(english.NEW_SUBJECT.split(figure.tail)[0].split()[:_NEAR_WORDS])
    if not (is_run_on or quantity.has_cents or is_real(figure)):
        return False
    if english.UNREAL.search(before) or english.UNREAL_AFTER.match(after) or english.PRESENT.search(before):
        return False
    if english.RATE.search(after) or english.FOR_OTHERS.search(before + after):
        return False
    if english.TOTAL.search(before + after) and not quantity.has_cents:
        return False
    if english.OTHER_SUBJECT.match(before) or any(map(_is_somebody_else, english.AGENT.findall(before))):
        return False
    return not english.DECLINED.search(figure.text, quantity.end)


def _is_somebody_else(subject: str) -> bool:
    if subject in english.OTHER_PEOPLE:
        return True
    return bool(find_content_words(subject)) and not (find_kinds(subject) or english.PAST.match(subject))


def is_log_entry(turn: Turn, figure: Figure) -> bool:
    """Return whether the figure is in a brief note, with no verb in the present: "latte 3.60", "ran home, 5 km"."""
    labels, quantity, clause = figure.sentence.labels, figure.quantity, figure.leads[-1]
    if len(figure.text.split()) > MAX_LOG_WORDS or len(clause.split()) > MAX_LOG_WORDS // 2 or quantity.is_spelled:
        return False
    if labels.find_max([Act.APPOINTMENT] if quantity.has_cents else _NO_LOG) > max(0.5, labels[Act.AMOUNT]):
        return False
    if any(each.labels[Ask.DRAFT] >= _SURE for each in turn.text.sentences) or english.BEFORE_NO_LOG.search(clause):
        return False
    is_sentence = english.FINITE.search(figure.lead) or english.SUBJECT_START.match(clause)
    return figure.is_told or not is_sentence or (quantity.unit in READINGS and Act.AMOUNT in labels)


def has_evidence(turn: Turn, figure: Figure, kinds: Sequence[str]) -> bool:
    """Return whether something says that the figure was spent or measured."""
    quantity, is_labelled = figure.quantity, Act.AMOUNT in figure.sentence.labels
    is_log, is_own = is_log_entry(turn, figure), bool(english.SPEAKER.search(figure.lead))
    if quantity.unit in DISTANCES and not _MIN_DISTANCE <= quantity.value <= _MAX_DISTANCE:
        return False
    if (quantity.has_cents or quantity.unit in DISTANCES) and is_labelled and is_plausible(figure):
        return True
    if not is_currency(quantity.unit):
        if quantity.unit in MEASURED_KINDS and MEASURED_KINDS[quantity.unit].isdisjoint(kinds):
            is_sure = figure.sentence.labels[Act.AMOUNT] >= _SURE
            return is_log and (is_sure or (quantity.unit in DISTANCES and (is_labelled or not figure.is_told)))
        return is_log or (is_own and is_labelled)
    is_price = quantity.unit != UNKNOWN_CURRENCY or quantity.has_cents
    if figure.is_reference and not english.RECENT_DAY.search(figure.tail):
        return False
    if figure.is_paid:
        is_own = is_own or bool(english.PAYING.match(figure.lead.lstrip()))
        return is_labelled or (is_price and (is_own or bool(kinds))) or (is_own and bool(kinds))
    if figure.is_noted and "rent" not in kinds:
        return True
    if "rent" in kinds or (figure.is_reference and quantity.unit == UNKNOWN_CURRENCY):
        return False
    if not is_log:
        is_exact = (quantity.has_cents or figure.is_reference) and quantity.unit != UNKNOWN_CURRENCY and is_own
        return bool(
            kinds
            and (is_exact or figure.is_off_receipt or (english.BUYING.search(figure.lead) and is_labelled and is_price))
        )
    if answers_price_question(turn):
        return True
    if figure.is_told and not (kinds or english.BUYING.search(figure.lead) or not figure.leads[-1].strip()):
        return is_price and is_labelled and is_own and quantity.value < _MAX_UNNAMED_PRICE
    return is_price or _is_bare_price(figure, kinds)


def _is_bare_price(figure: Figure, kinds: Sequence[str]) -> bool:
    """Return whether a whole number in a log entry is a price: it is beside a thing to buy, or ends a few words."""
    message = figure.sentence.message
    has_lead = bool(find_content_words(fold(message.text[: figure.sentence.start + figure.quantity.start])))
    if kinds:
        is_count = figure.quantity.value <= (_MAX_COUNT if figure.is_told else 2)
        return not is_count and (has_lead or bool(english.OBJECT.match(figure.tail)))
    is_last = not find_content_words(fold(message.text[figure.sentence.start + figure.quantity.end :]))
    is_alone = len(message.sentences) == 1 and len([*find_quantities(figure.text)]) == 1
    is_round = figure.quantity.value % 5 == 0 and _MIN_UNNAMED_PRICE <= figure.quantity.value < _MAX_UNNAMED_PRICE
    is_technical = figure.sentence.labels.find_max(_NUMBERED_SUBJECTS) >= MIN_PROBABILITY
    return (
        has_lead
        and is_last
        and is_alone
        and is_round
        and not is_technical
        and not english.SUBJECT_START.match(figure.text)
    )


def answers_price_question(turn: Turn) -> bool:
    previous = turn.previous
    last = previous.text.sentences[-1:] if previous and not previous.is_by_person else []
    return any(each.is_question and english.PRICE_QUESTION.search(fold(each.text)) for each in last)
