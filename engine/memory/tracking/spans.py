"""Return the spans from which items are tracked. The reader decides what is a chore, and its edges are mended here by
the commas and conjunctions of the sentence."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise, product, zip_longest

from engine.memory.tracking.plain_forms import find_plain_spans
from engine.memory.tracking.quantities import find_quantities, is_currency
from engine.memory.tracking.series_phrases import find_runs
from engine.memory.tracking.turns import Turn
from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import LIKELY, MarkedSpan, SentenceAnnotation, SpanKind
from engine.text.annotation.estimate import estimate_figures
from engine.text.annotation.spans import CHORES, FIGURES
from engine.text.english import tasks as english
from engine.text.english.amounts import SPLIT
from engine.text.english.series import CUE
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act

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
_MAX_GAP_WORDS, _MAX_LAG = 2, 0.1


def read_spans(turn: Turn, sentence: AnnotatedSentence) -> Sequence[MarkedSpan]:
    """Return the spans of a sentence that its writer means: none in what is pasted, made up or taken back."""
    annotation = turn.annotate(sentence)
    is_to_do = annotation[Act.TO_DO] >= MIN_PROBABILITY
    if not (sentence.is_prose and annotation.is_asserted) or (annotation.spans == () and not is_to_do):
        return ()
    text = fold(sentence.message.sincere_words[sentence.start : sentence.end])
    spans = find_plain_spans(sentence) if annotation.spans is None else _mend_chores(text, annotation.spans)
    if annotation.spans and annotation[Act.AMOUNT] > annotation[Act.GOAL] and _reads_as_payment(text):
        spans = [replace(it, kind=SpanKind.PAID) if _may_be_paid(it) else it for it in spans]
    spans = sorted([*spans, *_find_unmarked_price(text, spans, annotation)], key=lambda each: each.start)
    likely = (each for each in spans if _is_likely(each, annotation) and not _is_empty(text, each))
    spans = [each for each in likely if any(map(str.isalnum, text[each.start : each.end]))]
    if is_to_do and all(each.kind in (SpanKind.TIME, SpanKind.PURPOSE) for each in spans):
        # The reader has seen a chore, but not where it is.
        return [each for each in find_plain_spans(sentence) if each.kind is SpanKind.ADD] or spans
    return spans


def _reads_as_payment(text: str) -> bool:
    return bool(estimate_figures(text)[FIGURES.index(SpanKind.PAID)] >= LIKELY)


def _may_be_paid(span: MarkedSpan) -> bool:
    return span.kind in (SpanKind.TARGET, SpanKind.RECEIVED) and span.probability < _MIN_UNMARKED


def _find_unmarked_price(text: str, spans: Sequence[MarkedSpan], annotation: SentenceAnnotation) -> list[MarkedSpan]:
    """Return the only price of a sentence that reports an amount, if just its purpose is marked."""
    if annotation[Act.AMOUNT] < _MIN_UNMARKED or {each.kind for each in spans} - {SpanKind.TIME} != {SpanKind.PURPOSE}:
        return []
    prices = [each for each in find_quantities(text) if is_currency(each.unit)]
    is_paid = len(prices) == 1 and _reads_as_payment(text)
    return [MarkedSpan(SpanKind.PAID, each.start, each.end, annotation[Act.AMOUNT]) for each in prices if is_paid]


def _is_likely(span: MarkedSpan, annotation: SentenceAnnotation) -> bool:
    if span.kind not in _LABELS:
        return True
    label = annotation.find_max(_LABELS[span.kind])
    if span.kind is SpanKind.PAID and annotation.spans and label < MIN_PROBABILITY <= annotation[Act.TO_DO]:
        return False  # It is still to be paid.
    is_confirmed = label >= _CONFIRMING or (label >= LIKELY and span.kind is SpanKind.ADD)
    return span.probability >= (_MIN_CONFIRMED if is_confirmed else _MIN_PROBABILITY)


def _is_empty(text: str, span: MarkedSpan) -> bool:
    """Return whether a span names nothing, as "my" in "my 4 pm appointment". A report may have only a pronoun."""
    if span.kind is SpanKind.PAID:  # "Between 4" counts people.
        return any(each.start() < span.start < each.end() for each in SPLIT.finditer(text))
    return span.kind in (SpanKind.ADD, SpanKind.PURPOSE) and STOP_WORDS.issuperset(text[span.start : span.end].split())


def _mend_chores(text: str, spans: Sequence[MarkedSpan]) -> list[MarkedSpan]:
    # A doubtful time after "from" or "for" is rather the end of the chore. If it is a time, it is found in that too.
    ends = {each.end + 1 for each in spans if each.kind in CHORES and english.BREAKS_OFF.search(text, 0, each.end)}
    clear = [it for it in spans if not (it.kind is SpanKind.TIME and it.start in ends and it.probability < _CONFIRMING)]
    joined = _join_fragments(text, _mend_series(text, clear))
    joined = [_add_start(text, each, joined[n - 1].end if n else 0) for n, each in enumerate(joined)]
    limits = [*(each.start for each in joined[1:]), len(text)]
    mended = [
        part
        for span, limit in zip(joined, limits, strict=False)
        for part in (_split(text, _complete(text, span, limit)) if span.kind in CHORES else [span])
    ]
    is_long_list = sum(each.kind is SpanKind.ADD for each in mended) >= LONG_LIST
    return _fill_list(text, mended) if is_long_list else list(_separate_reasons(text, mended))


def _mend_series(text: str, spans: Sequence[MarkedSpan]) -> list[MarkedSpan]:
    """Return the spans, with a chore as a time if it is a piece of a repetition, as "year" in "every year", or runs on
    from that of another chore."""
    chores = [each for each in spans if each.kind in CHORES]
    runs = [each for each in find_runs(text) if each.has_cue] if len(chores) > 1 and CUE.search(text) else []
    pieces = [
        chore
        for chore, run in product(chores, runs)
        if run.start <= chore.start < chore.end <= run.end
        or (chores[0].start < run.start and chore.start == run.end + 1 and not _begins_with_verb(text, chore))
    ]
    return [replace(each, kind=SpanKind.TIME) if each in pieces else each for each in spans]


def _separate_reasons(text: str, spans: Sequence[MarkedSpan]) -> Iterator[MarkedSpan]:
    """Yield the spans without the reasons that were marked as chores too. These have no verb, run on, and are
    less certain. One that comes first may say what that is about: "the tap drips, I need to fix it"."""
    chores = [each for each in spans if each.kind is SpanKind.ADD]
    actions = [each for each in chores if _begins_with_verb(text, each)]
    is_list = any(english.AND.search(text, one.end, other.start) for one, other in pairwise(chores))
    for span, following in zip_longest(spans, spans[1:]):
        if span not in chores or span in actions or not actions:
            yield span
        elif following is actions[0] and (
            english.ON_PRONOUN.match(text[following.start : following.end])
            or (not is_list and english.BEFORE_VERB.search(text, 0, following.start))
        ):
            yield replace(span, kind=SpanKind.PURPOSE)
        elif is_list or "," in text or span.probability >= max(each.probability for each in actions) - _MAX_LAG:
            yield span


def _begins_with_verb(text: str, span: MarkedSpan) -> bool:
    is_known = text[span.start : span.end].partition(" ")[0] in english.CHORE_VERBS
    return is_known or english.BEFORE_VERB.search(text, 0, span.start) is not None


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


def _add_start(text: str, span: MarkedSpan, limit: int) -> MarkedSpan:
    """Return a chore with its verb or article, or with the start of "a page of the essay" if it begins at "of"."""
    if span.kind is SpanKind.FINISH and text[span.start :].partition(" ")[0] in english.PREPOSITIONS:
        ends = (each.end() for each in english.SEPARATOR.finditer(text, limit, span.start))
        return replace(span, start=max(ends, default=limit))
    start = span.start - 1 - len(word := text[limit : span.start].removesuffix(" ").rpartition(" ")[2])
    if span.kind is SpanKind.ADD and start == 0 and word == "the":
        return replace(span, start=0)
    is_verb = word in english.CHORE_VERBS and english.BEFORE_VERB.search(text, 0, start)
    return (
        replace(span, start=start) if span.kind is SpanKind.ADD and is_verb and not english.LIST.search(text) else span
    )


def _complete(text: str, span: MarkedSpan, limit: int) -> MarkedSpan:
    """Return a chore that breaks off, as "set an" does, with the rest of its clause."""
    words = text[span.start : span.end]
    if not (english.BREAKS_OFF.search(words) or words in english.CHORE_VERBS):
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
        is_own |= span.kind is SpanKind.ADD and is_further_object(text[span.start : separator.start()], after)
        if not after:
            end = start + len(before)
        elif not before or (is_own and " " in before):
            if before:
                yield replace(span, start=start, end=start + len(before))
            start = span.end - len(after)
    yield replace(span, start=start, end=end)


def is_further_object(chore: str, words: str) -> bool:
    """Return whether the verb of a chore holds for some words after it too: "book the band", and "the florist". After
    a preposition, they may belong to that."""
    is_plain = english.NAMED_OBJECT.match(chore) and english.PREPOSITIONS.isdisjoint(chore.split())
    is_name = english.FURTHER_OBJECT.fullmatch(english.ITEM_SEPARATOR.split(words)[0].strip())
    return bool(is_plain and is_name and chore.partition(" ")[0] in english.CHORE_VERBS and "between" not in chore)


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
