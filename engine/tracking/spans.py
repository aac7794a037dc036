"""Return the spans from which items are tracked. The reader decides what is a chore, and its edges are mended here by
the commas and conjunctions of the sentence."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import MarkedSpan, SentenceAnnotation, SpanKind
from engine.text.annotation.spans import CHORES
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.text.labels.labels import Act
from engine.tracking.plain_forms import find_plain_spans
from engine.tracking.quantities import find_quantities, is_currency
from engine.tracking.turns import Turn

LONG_LIST = 6
"""Chores in a sentence from which each part between commas is one."""
_LABELS = {
    SpanKind.ADD: (Act.TO_DO, Act.APPOINTMENT), SpanKind.CANCEL: (Act.CHANGE,), SpanKind.TARGET: (Act.GOAL,),
    **dict.fromkeys((SpanKind.PAID, SpanKind.REFUND, SpanKind.MEASURED), (Act.AMOUNT,)),
}  # fmt: skip
"""The labels of a sentence that confirm a span. Other kinds need none: they derive nothing by themselves."""
_MIN_PROBABILITY, _MIN_CONFIRMED, _CONFIRMING = 0.55, 0.4, 0.75
"""The probability that a span needs alone, and that which is enough if its label has the third."""
_MIN_UNMARKED = 0.65
_MAX_GAP_WORDS = 2
_CENTS = re.compile(r"\d[.,]\d\d\b")


def read_spans(turn: Turn, sentence: AnnotatedSentence) -> Sequence[MarkedSpan]:
    """Return the spans of a sentence that its writer means: none in what is pasted, made up or taken back."""
    annotation = turn.annotate(sentence)
    if not (sentence.is_prose and annotation.is_asserted) or annotation.spans == ():
        return ()
    text = fold(sentence.message.sincere_words[sentence.start : sentence.end])
    spans = find_plain_spans(sentence) if annotation.spans is None else _mend_chores(text, annotation.spans)
    if annotation[Act.AMOUNT] > annotation[Act.GOAL]:  # Budgets are round, so a figure with cents was paid.
        spans = [_as_price(text, each) if each.kind is SpanKind.TARGET else each for each in spans]
    spans = sorted([*spans, *_find_unmarked_price(text, spans, annotation)], key=lambda each: each.start)
    likely = (
        each for each in spans if (is_likely(each, annotation) or _has_cents(text, each)) and not _is_empty(text, each)
    )
    return [each for each in likely if any(map(str.isalnum, text[each.start : each.end]))]


def _as_price(text: str, span: MarkedSpan) -> MarkedSpan:
    prices = (each for each in find_quantities(text[span.start : span.end]) if is_currency(each.unit))
    return replace(span, kind=SpanKind.PAID) if any(each.has_cents for each in prices) else span


def _find_unmarked_price(text: str, spans: Sequence[MarkedSpan], annotation: SentenceAnnotation) -> list[MarkedSpan]:
    """Return the only price of a sentence that reports an amount, if just its purpose is marked."""
    if annotation[Act.AMOUNT] < _MIN_UNMARKED or {each.kind for each in spans} - {SpanKind.TIME} != {SpanKind.PURPOSE}:
        return []
    prices = [each for each in find_quantities(text) if is_currency(each.unit)]
    return [
        MarkedSpan(SpanKind.PAID, each.start, each.end, annotation[Act.AMOUNT]) for each in prices if len(prices) == 1
    ]


def is_likely(span: MarkedSpan, annotation: SentenceAnnotation) -> bool:
    if span.kind not in _LABELS:
        return True
    return span.probability >= (
        _MIN_CONFIRMED if annotation.find_max(_LABELS[span.kind]) >= _CONFIRMING else _MIN_PROBABILITY
    )


def _has_cents(text: str, span: MarkedSpan) -> bool:
    """Return whether a price is exact. Even a doubtful one may then be an expense of somebody who keeps a log."""
    return span.kind is SpanKind.PAID and _CENTS.search(text, span.start, span.end) is not None


def _is_empty(text: str, span: MarkedSpan) -> bool:
    """Return whether a span names nothing, as "my" in "my 4 pm appointment". A report may have only a pronoun."""
    return span.kind in (SpanKind.ADD, SpanKind.PURPOSE) and STOP_WORDS.issuperset(text[span.start : span.end].split())


def _mend_chores(text: str, spans: Sequence[MarkedSpan]) -> list[MarkedSpan]:
    # A doubtful time after "from" or "for" is rather the end of the chore. If it is a time, it is found in that too.
    ends = {each.end + 1 for each in spans if each.kind in CHORES and english.BREAKS_OFF.search(text, 0, each.end)}
    clear = [it for it in spans if not (it.kind is SpanKind.TIME and it.start in ends and it.probability < _CONFIRMING)]
    joined = _join_fragments(text, clear)
    limits = [*(each.start for each in joined[1:]), len(text)]
    mended = [
        part
        for span, limit in zip(joined, limits, strict=False)
        for part in (_split(text, _complete(text, span, limit)) if span.kind in CHORES else [span])
    ]
    for number, (span, following) in enumerate(pairwise(mended)):  # "The tap drips, I need to fix it."
        verb = text[span.start : span.end].partition(" ")[0]
        is_topic = span.kind is following.kind is SpanKind.ADD and verb not in english.CHORE_VERBS
        if is_topic and english.ON_PRONOUN.match(text[following.start : following.end]):
            mended[number] = replace(span, kind=SpanKind.PURPOSE)
    return _fill_list(text, mended) if sum(each.kind is SpanKind.ADD for each in mended) >= LONG_LIST else mended


def _join_fragments(text: str, spans: Sequence[MarkedSpan]) -> list[MarkedSpan]:
    """Return the spans, with those of one chore as one: two chores have a comma or a conjunction between them."""
    joined: list[MarkedSpan] = []
    for span in spans:
        last = joined[-1] if joined else None
        gap = text[last.end : span.start] if last and last.kind is span.kind and span.kind in CHORES else ","
        is_sequel = gap.strip() == "and" and english.ON_PRONOUN.match(text[span.start : span.end])
        if last and (is_sequel or (len(gap.split()) <= _MAX_GAP_WORDS and not english.SEPARATOR.search(gap))):
            joined[-1] = replace(last, end=span.end, probability=max(last.probability, span.probability))
        else:
            joined.append(span)
    return joined


def _complete(text: str, span: MarkedSpan, limit: int) -> MarkedSpan:
    """Return a chore that breaks off, as "set an" does, with the rest of its clause."""
    if not english.BREAKS_OFF.search(text, span.start, span.end):
        return span
    end = following.start() if (following := english.SEPARATOR.search(text, span.end, limit)) else limit
    return replace(span, end=max(span.end, len(text[:end].rstrip(" .!?"))))


def _split(text: str, span: MarkedSpan) -> Iterator[MarkedSpan]:
    """Yield the chores of a span. "Call mum and wash the car" has two, unlike "sign the form and post it"."""
    start, end = span.start, span.end
    for separator in english.ITEM_SEPARATOR.finditer(text, span.start, span.end):
        before, after = text[start : separator.start()].rstrip(), text[separator.end() : span.end].lstrip()
        is_own = after.partition(" ")[0] in english.CHORE_VERBS or all(map(english.PAST.search, (before, after)))
        is_own &= " " in after and not english.ON_PRONOUN.match(after)
        if not after:
            end = start + len(before)
        elif not before or (is_own and " " in before):
            if before:
                yield replace(span, start=start, end=start + len(before))
            start = span.end - len(after)
    yield replace(span, start=start, end=end)


def _fill_list(text: str, spans: Sequence[MarkedSpan]) -> list[MarkedSpan]:
    """Return each item of a long list as a chore, unless it has other spans too. None may be dropped in silence."""
    start = next(each.start for each in spans if each.kind is SpanKind.ADD)
    filled, parts = [each for each in spans if each.start < start], text[start:].split(",")
    for number, part in enumerate(parts, 1):
        own = [each for each in spans if start <= each.start < start + len(part)]
        is_comment = number == len(parts) and not own and english.CHORE_VERBS.isdisjoint(part.split()[:1])
        if is_comment or any(each.kind is not SpanKind.ADD for each in own) or english.SEPARATOR.search(part):
            filled += own
        elif part.strip():
            filled.append(
                MarkedSpan(SpanKind.ADD, start + len(part) - len(part.lstrip()), start + len(part.rstrip(" .!")))
            )
        start += len(part) + 1
    return filled
