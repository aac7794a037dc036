"""Find all words of a clause that say when its chore repeats.

The reader's marks aren't enough for that. It often leaves out a small word, such as the "except" before a weekday.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from itertools import combinations, pairwise, takewhile, zip_longest

from engine.memory.tracking.clauses import Clause
from engine.memory.tracking.plain_forms import split_at_separators
from engine.memory.tracking.series_phrases import PhraseRun, find_runs, find_whole_run
from engine.memory.tracking.tasks.clocks import list_zones
from engine.memory.tracking.tasks.dates import find_due
from engine.memory.tracking.tasks.due import Due, read_step
from engine.memory.tracking.tasks.series_grammar import read_series
from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import MarkedSpan, SpanKind
from engine.text.english import series as english
from engine.text.english.series import Part
from engine.text.english.tasks import REMINDER, SEPARATOR
from engine.text.folding import fold
from engine.text.label_matching import blank_spans
from engine.text.passages import Span

_MAX_AFTERTHOUGHT_WORDS, _MAX_AFTERTHOUGHTS = 8, 3


def find_series(clause: Clause, said_at: datetime) -> tuple[Due, Clause] | None:
    """Return the time of a chore that repeats, and its clause with spans that lack those words. Return None if nothing
    says that it repeats. If a word of time isn't understood, the time has the user's `words` and no rule."""
    if not (english.CUE.search(clause.text) or english.EVERY.search(clause.text) or list_afterthoughts(clause)):
        return None
    text = _read_own_words(clause)
    runs = find_runs(text)
    if not (cues := list(_find_cues(clause, text, runs))):
        return None
    names = list(_trim_names(clause, text, runs, cues))
    text = blank_spans(text, [(each.start, each.end) for each in names])
    runs = [each for each in find_runs(text) if _is_time(each, clause, cues)]
    places = [(each.start, each.end) for each in runs]
    unread = list(_find_unread(clause, blank_spans(text, places), runs, cues))
    phrases, is_reminder = [it for each in runs for it in each.phrases], REMINDER.search(clause.text) is not None
    series = None if unread else read_series(phrases, said_at, clause.words, is_reminder=is_reminder)
    head, *purposes = names
    tails = list(_find_tails(text, runs, head))
    if series is None or not all(_is_circumstance(text[slice(*each)], series[0]) for each in tails):
        due = _read_leading_day(clause, cues, said_at)
        words = _quote_times(clause, text, head, [it for it in (*places, *unread) if not due or it[0] > head.start])
        topics = [each for each in purposes if each.start < head.start]
        return replace(due, words=words), replace(clause, head=head, details=topics)
    due, remarks = series
    words = " ".join(clause.quote(*each) for each in sorted([*remarks, *tails]))
    return replace(due, words=words), replace(clause, head=head, details=purposes)


def find_lone_series(sentence: AnnotatedSentence, times: Sequence[MarkedSpan], said_at: datetime) -> Due | None:
    """Do the same for a sentence that names no chore."""
    text, head = fold(sentence.sincere_words), MarkedSpan(SpanKind.MOVE, times[0].start, times[0].start)
    series = find_series(Clause(sentence, text, head, times, (0, len(text))), said_at)
    return series[0] if series else None


def _read_own_words(clause: Clause) -> str:
    """Return the text from the start of the sentence, with spaces for other clauses and for reasons."""
    sentence, start = clause.sentence, clause.bounds[0]
    end = max([sentence.start + clause.share[1], *(each.end for each in list_afterthoughts(clause))])
    text = fold(sentence.message.sincere_words[sentence.start : end])
    for first, last in reversed([*split_at_separators(text[:start])]):
        if first < clause.share[0] or not _only_restricts(text[first:last]):
            break
        start = first
    reason = english.REASON.search(text, max(each.end for each in (clause.head, *clause.details)), len(clause.text))
    return blank_spans(text, [(0, start), *([(reason.start(), clause.share[1])] if reason else [])])


def list_afterthoughts(clause: Clause) -> list[AnnotatedSentence]:
    """Return the short sentences after a clause that only add to its time, such as "Not on Sundays."."""
    sentence, is_last = clause.sentence, clause.share[1] == len(clause.text)
    following = sentence.message.sentences[sentence.number + 1 :][:_MAX_AFTERTHOUGHTS] if is_last else ()
    short = takewhile(lambda each: len(each.text.split()) <= _MAX_AFTERTHOUGHT_WORDS, following)
    return list(takewhile(lambda each: _only_restricts(fold(each.sincere_words)), short))


def _only_restricts(words: str) -> bool:
    words = english.POLITENESS.sub("", words)
    return bool(english.AFTERTHOUGHT.match(words) or find_whole_run(words))


def _find_cues(clause: Clause, text: str, runs: Sequence[PhraseRun]) -> Iterator[Span]:
    times = clause.select(SpanKind.TIME)
    for cue in english.CUE.finditer(text):
        goes_on = any(each.start <= cue.start() and cue.end() < each.end for each in runs)
        is_adverb = bool(
            goes_on or english.AFTER_ADVERB.match(text, cue.end()) or english.RESTRICTION.match(text, cue.end() + 1)
        )
        is_adverb &= not (_has(clause.head, cue.start()) and english.BEFORE_NOUN.search(text, 0, cue.start()))
        is_marked = any(_has(each, cue.start()) for each in times)
        is_adjective = cue["adjective"] or cue[0] == "everyday"
        if (is_marked or is_adverb or not is_adjective) and not _is_in_remark(clause, text, cue.start()):
            yield cue.span()
    for cue in english.EVERY.finditer(text):  # "Every payday"
        if any(_has(each, cue.start()) for each in times) and not _is_in_remark(clause, text, cue.start()):
            yield cue.span()


def _is_in_remark(clause: Clause, text: str, position: int) -> bool:
    """Return whether a word is in a further clause, as in "fix the tap, it drips every night"."""
    parts = (start for start, end in split_at_separators(text) if clause.head.end <= start <= position < end)
    has_own_time = any(each.end <= clause.head.start for each in clause.select(SpanKind.TIME))
    is_relative = has_own_time and english.RELATIVE_CLAUSE.search(text, clause.head.start, position) is not None
    return is_relative or any(english.SUBJECT.match(text, start) for start in parts)


def _trim_names(clause: Clause, text: str, runs: Sequence[PhraseRun], cues: Sequence[Span]) -> Iterator[MarkedSpan]:
    """Yield the head and then the purposes, without the words of time that were marked as a part of them."""
    cued = [*cues, *((each.start, each.end) for each in runs if _has_cue(each, cues))]
    for name in (clause.head, *clause.select(SpanKind.PURPOSE)):
        start = max([name.start, *(last + 1 for first, last in cued if first <= name.start < last)])
        closing = [each.start for each in runs if each.end >= name.end and not _is_noun(text, each)]
        end = min([name.end, *(it for it in (*closing, *(first for first, _ in cued)) if it > start)])
        is_time = any(it.start <= name.start and name.end <= it.end for it in runs)
        is_time |= english.RESTRICTION.match(text, name.start) is not None
        if name is clause.head or (start < end and not is_time):
            yield replace(name, start=min(start, end), end=end)


def _is_noun(text: str, run: PhraseRun) -> bool:
    return english.BEFORE_NOUN.search(text, 0, run.start) is not None


def _is_time(run: PhraseRun, clause: Clause, cues: Sequence[Span]) -> bool:
    """Return whether phrases belong to the series. Those of "every Friday to plan next week" may not."""
    is_period = all(each.part in (Part.WITHIN, Part.MONTH, Part.COUNT) for each in run.phrases)
    return _has_cue(run, cues) or not (is_period and run.start > clause.head.start)


def _find_unread(clause: Clause, rest: str, runs: Sequence[PhraseRun], cues: Sequence[Span]) -> Iterator[Span]:
    """Yield the words of time in `rest`, which has neither names nor phrases."""
    yield from (each for each in cues if rest[slice(*each)].strip())
    yield from (each.span() for pattern in (english.RESTRICTION, english.TIME_WORD) for each in pattern.finditer(rest))
    for each in clause.select(SpanKind.TIME):
        words = english.POLITENESS.sub("", REMINDER.sub("", rest[each.start : each.end]))
        if not STOP_WORDS.issuperset(words.replace(",", " ").split()):
            yield each.start, each.end
    for run, following in pairwise(runs):
        if english.RANGE_MARK.fullmatch(clause.text, run.end, following.start):  # "The 1st to the 5th"
            yield run.end, following.start
    # Unknown words before a further weekday may exclude it, as "ignoring Sundays" does.
    for run, following in combinations(runs, 2):
        if _has_weekdays(following) and (_has_weekdays(run) or (run.start > clause.head.start and run.has_cue)):
            yield following.start, following.end


def _has_weekdays(run: PhraseRun) -> bool:
    return any(each.part is Part.WEEKDAYS for each in run.phrases)


def _find_tails(text: str, runs: Sequence[PhraseRun], head: MarkedSpan) -> Iterator[Span]:
    """Yield the words with which a clause goes on after a time that follows its name."""
    for run, following in zip_longest(runs, runs[1:]):
        rest = SEPARATOR.split(text[run.end : following.start if following else None])[0].partition(". ")[0]
        words = english.POLITENESS.sub("", rest)
        if run.start >= head.end and words.strip():
            yield run.end + len(words) - len(words.lstrip()), run.end + len(words)


def _is_circumstance(words: str, due: Due) -> bool:
    """Return whether such words leave a rule as it is. Those of "every hour at work" or "at 5 in Tokyo" don't."""
    match = english.CIRCUMSTANCE.match(words)
    return match is not None and not read_step(due.rule) and not (due.clock and match["place"] in list_zones())


def _read_leading_day(clause: Clause, cues: Sequence[Span], said_at: datetime) -> Due:
    """Return the time of "remind me tomorrow to report that it leaks every night", which doesn't repeat."""
    lead = clause.text[clause.bounds[0] : clause.head.start]
    if any(start < clause.head.start for start, _ in cues) or english.RESTRICTION.search(lead):
        return Due()
    due = find_due(lead, said_at)
    return due if (due.day and not due.is_vague) or due.delay else Due()


def _quote_times(clause: Clause, text: str, head: MarkedSpan, times: Sequence[Span]) -> str:
    """Return what follows the name of a chore if it has a time, and in brackets the times before the name."""
    parts = []
    if any(end > head.end for _, end in times):
        parts.append((head.end, max(len(text.rstrip()), *(each.end for each in (head, *clause.details)))))
    for start, end in split_at_separators(text[: head.start]):
        if own := [each for each in times if each[0] < end and start < each[1]]:
            first, last = min(first for first, _ in own), max(last for _, last in own)
            request = english.REQUEST.search(text, last, end)
            first = parts.pop()[0] if parts and parts[-1][0] < first and _adjoins(text, parts[-1][1], first) else first
            parts.append((first, request.start() if request else max(last, end)))
    quotes = (clause.quote(*each) for each in parts)
    words = [each[: len(english.POLITENESS.sub("", fold(each)))].lstrip(",.;: ") for each in quotes]
    return " ".join(f"({each})" if start < head.start else each for (start, _), each in zip(parts, words, strict=True))


def _adjoins(text: str, end: int, start: int) -> bool:
    return start <= end or english.JOINT.fullmatch(text, end, start) is not None


def _has(span: MarkedSpan, position: int) -> bool:
    return span.start <= position < span.end


def _has_cue(run: PhraseRun, cues: Sequence[Span]) -> bool:
    return any(run.start <= start < run.end for start, _ in cues)
