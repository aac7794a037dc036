"""Mark chores and figures where the reader hasn't: without its model, in other languages, and in the assistant's
replies. Only a few plain forms count, and most of them need a label of the linear classifier as well."""

from collections.abc import Iterator

from engine.memory.tracking.quantities import Quantity, find_quantities, is_currency, may_have_number
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import MarkedSpan, SpanKind
from engine.text.english import amounts, tasks
from engine.text.english import plain_forms as english
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask
from engine.text.passages import Span

_CONCEIVABLE, _PLAUSIBLE, _LIKELY = 0.01, 0.1, 0.5


def find_plain_spans(sentence: AnnotatedSentence) -> list[MarkedSpan]:
    """Return the spans of a sentence, in order."""
    text = fold(sentence.sincere_words)
    spans = [*_find_plans(sentence, text)]
    if not spans and not (sentence.is_question or english.QUESTION.match(text)):
        spans += _find_figures(sentence, text) if may_have_number(text) else ()
    end = max((each.end for each in spans), default=0)
    first = min((each.start for each in spans), default=len(text))
    for start, stop in split_at_separators(text):
        if stop <= first or start >= end:
            spans += _find_ending(sentence, text, start, stop)
    return sorted(spans, key=lambda each: each.start)


def _find_plans(sentence: AnnotatedSentence, text: str) -> Iterator[MarkedSpan]:
    labels = sentence.labels
    match = next(filter(None, (each.search(text) for each in english.REQUESTS)), None)
    if not (match or sentence.is_question or labels.find_max(Ask) > max(labels[Act.TO_DO], _LIKELY)):
        duty, appointment = english.DUTY.search(text), english.APPOINTMENT.match(text)
        is_chore = duty and duty["chores"].partition(" ")[0] in tasks.CHORE_VERBS
        if duty and labels[Act.TO_DO] >= (_CONCEIVABLE if is_chore else MIN_PROBABILITY):
            match = None if english.UNREAL.search(text, 0, duty.start("chores")) else duty
        elif (
            appointment
            and Act.APPOINTMENT in labels
            and not (english.UNREAL.search(text) or tasks.PAST.search(appointment["name"]))
        ):
            yield MarkedSpan(SpanKind.ADD, *appointment.span("name"))
    if match:
        yield from _split_chores(sentence, text, *match.span("chores"), is_list=":" in text[: match.start("chores")])


def _split_chores(sentence: AnnotatedSentence, text: str, start: int, end: int, *, is_list: bool) -> list[MarkedSpan]:
    """Return the chores among these characters. "Buy milk and eggs" is one, and a comment after them is none."""
    # A title may be in quotation marks.
    words, spans = fold(sentence.message.sincere_words[sentence.start : sentence.end])[start:end], list[Span]()
    for first, last in split_at_separators(words):
        link = words[spans[-1][1] : first].strip() if spans else ""
        is_chore = words[first:last].partition(" ")[0] in tasks.CHORE_VERBS
        if not spans or (is_chore and tasks.ITEM_SEPARATOR.search(link)) or (is_list and "," in link):
            spans.append((first, last))
        elif link == "and" and not tasks.FIRST_PERSON.match(words, first):
            spans[-1] = spans[-1][0], last
        else:
            break
    return [MarkedSpan(SpanKind.ADD, start + first, start + last) for first, last in spans]


def _find_ending(sentence: AnnotatedSentence, text: str, start: int, end: int) -> Iterator[MarkedSpan]:
    words = text[start:end]
    for kind, form in ((SpanKind.CANCEL, english.REMOVAL), (SpanKind.MOVE, english.MOVE)):
        if (match := form.search(words)) and not english.UNREAL.search(text, 0, start + match.start()):
            name = next(group for group in range(1, form.groups + 1) if match[group])
            yield MarkedSpan(kind, start + match.start(name), start + match.end(name))
            return
    is_report = english.DEED.search(words) or tasks.COMPLETION.search(words)
    if is_report and not (sentence.is_question or english.QUESTION.match(text) or english.UNREAL.search(text)):
        yield MarkedSpan(SpanKind.FINISH, start, end, sentence.labels[Act.DONE])


def _find_figures(sentence: AnnotatedSentence, text: str) -> Iterator[MarkedSpan]:
    labels, is_paid = sentence.labels, english.PAYMENT.search(text)
    is_aim = labels[Act.GOAL] >= _PLAUSIBLE and (amounts.AIM.search(text) or amounts.MAXIMUM.search(text))
    for quantity in find_quantities(text):
        if is_aim or labels[Act.GOAL] >= max(_LIKELY, labels[Act.AMOUNT]):
            yield MarkedSpan(SpanKind.TARGET, quantity.start, quantity.end)
        elif is_paid or (labels[Act.AMOUNT] >= _find_threshold(quantity) and not english.NO_EXPENSE.search(text)):
            is_real = not (english.UNREAL.search(text, 0, quantity.start) or amounts.RATE.search(text))
            is_money = is_currency(quantity.unit) or not quantity.unit
            if is_real and (quantity.unit or amounts.AFTER_PRICE.match(text, quantity.end)):
                yield MarkedSpan(SpanKind.PAID if is_money else SpanKind.MEASURED, quantity.start, quantity.end)


def _find_threshold(quantity: Quantity) -> float:
    """Return the probability of the label `amount` that a figure needs, unless the writer says that they paid it."""
    return _LIKELY if not quantity.unit else _PLAUSIBLE if quantity.has_cents else MIN_PROBABILITY


def split_at_separators(text: str) -> Iterator[Span]:
    """Yield the parts of a text in lower case between commas, conjunctions and the like."""
    start = 0
    for end, following in (*(each.span() for each in tasks.SEPARATOR.finditer(text)), (len(text), 0)):
        if any(map(str.isalnum, part := text[start:end])):
            yield end - len(part.lstrip()), start + len(part.rstrip(" .!?"))
        start = following
