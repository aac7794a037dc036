"""Turn the marked spans of an English message into plans and reports."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, time
from itertools import islice

from engine.memory.tracking.clauses import Clause, find_clauses
from engine.memory.tracking.plain_forms import split_at_separators
from engine.memory.tracking.spans import LONG_LIST, is_further_object, read_spans
from engine.memory.tracking.tasks.dates import find_due, read_time
from engine.memory.tracking.tasks.due import Due
from engine.memory.tracking.tasks.matters import Matter, read_matter, stem, stem_all
from engine.memory.tracking.tasks.mentions import LIKELY, PLAUSIBLE, Outcome, Plan, Report
from engine.memory.tracking.tasks.series_words import find_lone_series, find_series, list_afterthoughts
from engine.memory.tracking.turns import Turn
from engine.memory.tracking.work import asks_to_track, belongs_to_work
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import Attribution, MarkedSpan, SpanKind
from engine.text.annotation.spans import CHORES
from engine.text.assertions import is_sure, measure_certainty
from engine.text.english import tasks as english
from engine.text.english.plain_forms import DEED, DUTY, UNREAL
from engine.text.english.series import CUE
from engine.text.english.sincerity import CONDITION
from engine.text.folding import fold
from engine.text.label_matching import blank_spans
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask
from engine.text.sentences import MAX_SENTENCE_CHARACTERS

_REPORTING = stem_all(english.REPORTING_WORDS)
_VAGUE = stem_all(english.VAGUE_WORDS)
_PAYING = stem_all(("buy", "pay"))
_MAX_ANTECEDENTS, _REACH = 4, 300
"""The clauses before a pronoun that it may stand for, and the characters in which they are."""
_MAX_TOPIC_WORDS, _MAX_DEED_WORDS = 12, 7
_SURE, _SURE_BY_WORDS = 0.95, 0.8
_SURE_SPAN, _MIN_CERTAINTY = 0.9, 0.45
"""Below both are about one in a hundred true chores of chats, and most of the false ones at work."""
_MIN_DRAFT = 0.4
"""The probability of asking for a text from which "I need to update the notes" is work for the assistant."""


def detect_mentions(turn: Turn) -> list[Plan | Report]:
    """Return what a message says of tasks, in order."""
    mentions: list[Plan | Report] = []
    for sentence in _join_long_lists(turn):
        clauses = find_clauses(turn, sentence)
        if chores := [each for each in clauses if each.head.kind in CHORES]:
            mentions += _read_chores(turn, chores)
        elif not clauses and (due := _find_lone_time(turn, sentence)):
            # Only an answer or a change is surely meant for the task of an earlier message.
            is_change = turn.annotate(sentence).find_max((Act.CHANGE, Act.CORRECTION)) >= LIKELY
            span, is_uncertain = (sentence.start, sentence.end), not (turn.question or is_change)
            mentions.append(Report(Outcome.MOVED, *span, (), True, frozenset(), 0, due, is_uncertain))
        else:
            mentions += _read_events(turn, sentence)
        mentions += filter(None, (_read_purchase(each) for each in clauses if each.head.kind is SpanKind.PAID))
    return _tell_done_from_abandoned([*filter(None, map(_check_date, _apply_later_times(mentions)))])


def _join_long_lists(turn: Turn) -> Iterator[AnnotatedSentence]:
    """Yield the sentences, and as one the parts of a list of to-dos that was cut for its length."""
    remaining = list(reversed(turn.text.sentences))
    while remaining:
        first = last = remaining.pop()
        if remaining and _is_cut(first, remaining[-1]):
            is_list = sum(each.kind is SpanKind.ADD for each in read_spans(turn, first)) >= LONG_LIST
            while is_list and remaining and _is_cut(last, remaining[-1]):
                last = remaining.pop()
        if last is not first:
            labels, first = first.labels, replace(first, end=last.end, text=turn.text.excerpt(first.start, last.end))
            first.labels = labels
        yield first


def _is_cut(sentence: AnnotatedSentence, following: AnnotatedSentence) -> bool:
    seam = sentence.message.text[sentence.end - 1 : following.start]
    return following.end - sentence.start > MAX_SENTENCE_CHARACTERS and set(seam).isdisjoint(".!?\n")


def _read_chores(turn: Turn, clauses: Sequence[Clause]) -> Iterator[Plan | Report]:
    sentence, first = clauses[0].sentence, clauses[0]
    is_impersonal = not english.FIRST_PERSON.search(first.text) and turn.is_to_person
    # "Tomorrow I must … and …" is about all of them.
    leading = [each for each in first.select(SpanKind.TIME) if each.start < first.head.start]
    reports: list[Report] = []
    day = None
    for clause, group in ((it, each) for each in _group_by_verb(clauses) for it in each):
        if clause.head.kind is not SpanKind.ADD:
            report = read_report(clause, turn.time)
            reports.append(replace(report, is_uncertain=True) if _may_be_attempt(turn, clause) else report)
        elif _may_add(turn, sentence) and not (is_impersonal or _is_doubtful(turn, clause)):
            shared = replace(first, details=leading) if leading and first.head.kind is SpanKind.ADD else None
            shared = group[-1] if group[-1].select(SpanKind.TIME) else shared
            if plan := _read_plan(turn, clause, None if clause.select(SpanKind.TIME) else shared, group[0]):
                yield from _share_terms(reports)
                reports.clear()
                # "The party is on Friday, remind me at 6."
                is_hour = plan.due.clock and not (plan.due.day or plan.due.rule)
                yield replace(plan, due=replace(plan.due, day=day)) if is_hour else plan
                day = plan.due.day
    yield from _share_terms(reports)


def _group_by_verb(clauses: Sequence[Clause]) -> list[list[Clause]]:
    """Return the clauses in groups, each of which has the verb of its first one."""
    groups = [[clauses[0]]]
    for clause in clauses[1:]:
        heads = groups[-1][0].head, clause.head
        is_listed = all(each.kind is SpanKind.ADD for each in heads) and clause.bounds[0] == clause.head.start
        is_listed &= english.FURTHER_OBJECT.match(clause.words) is not None
        if is_listed and is_further_object(*(clause.text[each.start : each.end] for each in heads)):
            groups[-1].append(clause)
        else:
            groups.append([clause])
    return groups


def _may_be_attempt(turn: Turn, clause: Clause) -> bool:
    """Return whether a marked ending may be none, as in "rang the bank, no answer". The span tells what was done, and
    only the label of the whole sentence whether that settled it."""
    annotation, kind = turn.annotate(clause.sentence), clause.head.kind
    if kind is SpanKind.FINISH and annotation[Act.DONE] < _SURE and UNREAL.search(clause.text):
        return True
    is_doubted = annotation.spans is not None and annotation.find_max((Act.DONE, Act.CHANGE)) < LIKELY
    return (
        is_doubted and kind is not SpanKind.MOVE and clause.head.probability < _SURE and not _is_bare_deed(clause.text)
    )


def _is_bare_deed(text: str) -> bool:
    """Return whether a sentence tells of a deed, and has no room for how that went: "I phoned the vet"."""
    return len(text.split()) <= _MAX_DEED_WORDS and DEED.search(text) is not None and not english.SEPARATOR.search(text)


def _may_add(turn: Turn, sentence: AnnotatedSentence) -> bool:
    annotation = turn.annotate(sentence)
    is_confirmed = english.LIST.search(fold(sentence.text)) or sentence.labels[Act.TO_DO] >= _SURE_BY_WORDS
    # "We got to feed the goats" tells of the past.
    to_come = annotation[Act.TO_DO] + annotation[Act.APPOINTMENT] - annotation[Act.EVENT]
    is_labelled = annotation.spans is None or to_come >= (PLAUSIBLE if is_confirmed else LIKELY)
    is_work = annotation.spans is not None and annotation[Ask.DRAFT] >= _MIN_DRAFT
    is_others = annotation[Attribution.OTHER] >= max(LIKELY, annotation[Act.TO_DO])
    is_others |= english.REMINDS_FOR_READER.search(fold(sentence.text)) is not None
    if not (is_labelled and annotation.is_about_writer) or is_others or is_work or belongs_to_work(turn, sentence):
        return False
    return is_sure(sentence, Act.TO_DO, annotation) or asks_to_track(turn, sentence)


def _is_doubtful(turn: Turn, clause: Clause) -> bool:
    """Return whether it is unsure both that a guess is a chore, and which words name it. Its title is then often a
    fragment."""
    sentence = clause.sentence
    annotation = turn.annotate(sentence)
    if annotation.spans is None or turn.question or asks_to_track(turn, sentence) or DUTY.search(clause.text):
        return False
    return clause.head.probability < _SURE_SPAN and measure_certainty(sentence, Act.TO_DO, annotation) < _MIN_CERTAINTY


def _read_time(clause: Clause, said_at: datetime, shared: Sequence[MarkedSpan] = ()) -> tuple[Due, str]:
    """Return the time of a chore, and its name without that."""
    text, head = clause.text, clause.head
    if times := clause.select(SpanKind.TIME) or shared:
        words = " ".join(_extend_by_zone(text, each) for each in times)
        if CUE.search(words) and times[0].start < head.start < times[-1].start:  # The repetition is a part of the name.
            return find_due(text[times[0].start : head.start], said_at), clause.quote(head.start, clause.bounds[1])
        if due := read_time(words, said_at, text[slice(*clause.share)]):
            return due, clause.quote(head.start, head.end)
    start, end = clause.bounds
    words = english.FORMER_DATE.sub(lambda former: " " * len(former[0]), text[start:end])
    due = find_due(words, said_at)
    # A time within a name is a part of it, as in "the Friday paper", unless it ends the name.
    cut = head.end
    for first, last in reversed(due.spans):
        if head.start < start + first < cut <= start + last + 1:
            cut = start + first
    is_in_name = due.spans and all(head.start < start + first < cut for first, _ in due.spans)
    return Due() if is_in_name else due, clause.quote(head.start, cut)


def _extend_by_zone(text: str, span: MarkedSpan) -> str:
    zone = english.ZONE.match(text, span.end)
    return text[span.start : zone.end() if zone else span.end]


# Plans


def _read_plan(turn: Turn, clause: Clause, shared: Clause | None, action: Clause) -> Plan | None:
    """`shared` is another clause, whose time holds for this one too. `action` is the one that has its verb."""
    annotation, (start, end) = turn.annotate(clause.sentence), clause.place
    if series := find_series(clause, turn.time):
        (due, clause), end = series, max([end, *(each.end for each in list_afterthoughts(clause))])
        name = clause.quote(clause.head.start, clause.head.end)
    elif shared and (series := find_series(shared, turn.time)):
        due, name = series[0], clause.quote(clause.head.start, clause.head.end)
    else:
        due, name = _read_time(clause, turn.time, shared.select(SpanKind.TIME) if shared else ())
    if action.head.end <= clause.share[0]:
        name = f"{action.quote(action.head.start, action.head.end).split()[0]} {name}"
    name = _strip_quotation_marks(name[: tail.start()] if (tail := english.TITLE_TAIL.search(fold(name))) else name)
    is_reminder = english.REMINDER.search(clause.text, 0, clause.share[1]) is not None
    if (
        not is_reminder
        and annotation[Act.TO_DO] < _SURE
        and CONDITION.search(clause.text, clause.bounds[0], clause.head.start)
    ):
        return None
    verb, matter = _split_verb(fold(name), english.BEFORE_VERB.search(clause.text, 0, clause.head.start) is not None)
    # A sentence may have both labels, for two things.
    is_appointment = annotation[Act.APPOINTMENT] > min(annotation[Act.TO_DO], 1 if verb else LIKELY)
    is_appointment &= not (verb and annotation[Act.TO_DO] >= LIKELY)
    lacks_object = english.ON_PRONOUN.match(fold(name)) is not None or not (matter or is_reminder or due)
    lacks_object |= matter.terms == {verb} and clause.head.end < clause.bounds[1] and not (is_reminder or due)
    objects = matter.terms - {verb}
    if objects and objects <= _VAGUE and not (is_reminder or due or english.NAMED_OBJECT.match(fold(name))):
        return None
    title, topic = _write_title(clause, name, lacks_object=lacks_object)
    if not title or not (verb or due or series or is_appointment or _may_be_list(turn)):
        return None
    if other := english.REMINDS_OTHER.search(clause.text, clause.bounds[0], clause.head.start):
        title = f"{clause.quote(other.start(), clause.head.start)} {title}"
    elif english.PAST.match(fold(name)) and UNREAL.search(clause.text, clause.bounds[0], clause.head.start):
        title = f"{clause.quote(clause.bounds[0], clause.head.start)} {title}"  # "I still haven't paid the rent."
    elif is_appointment and not (verb or topic or series or is_reminder) and len(matter.terms) <= 1:
        title = _describe_occasion(clause, title)
    if topic:
        matter = read_matter(f"{matter.text} {topic}", [verb])
    if is_reminder and not (due.clock or series):
        due = _add_usual_hour(due, clause, turn.time)
    if is_appointment := is_appointment and bool(due or not (is_reminder or series)):
        title = title[article.end() :] if (article := english.ARTICLE.match(fold(title))) else title
    title = title[:1].upper() + title[1:]
    whole = f"{title} {due.words}".rstrip()
    if is_appointment:
        return Plan("appointment", start, end, whole, "", read_matter(title), due, is_reminder)
    return Plan("todo", start, end, whole, verb, replace(matter, text=title), due, is_reminder)


def _may_be_list(turn: Turn) -> bool:
    """Return whether bare names may be to-dos. Otherwise they are more often a pasted column."""
    texts = [fold(each.text.text) for each in (turn, turn.previous) if each]
    return len(turn.text.sentences) == 1 or any(
        english.LIST.search(it) or english.FIRST_PERSON.search(it) for it in texts
    )


def _strip_quotation_marks(words: str) -> str:
    words = words.strip(" ,.!?-")
    return words[1:-1].strip(".") if words[:1] in "\"“'" and words[-1:] in "\"”'" else words


def _split_verb(name: str, is_action: bool) -> tuple[str, Matter]:
    """Return the stem of what is to be done, if a name in lower case says that, and to what."""
    if match := english.CAUSATIVE.match(name):
        return stem(match["verb"]), read_matter(name, [stem(match["verb"])])
    word, _, rest = name.partition(" ")
    if word in english.CHORE_VERBS or (is_action and read_matter(word)):
        return stem(word), read_matter(rest) or read_matter(name)
    return "", read_matter(name)


def _write_title(clause: Clause, name: str, *, lacks_object: bool) -> tuple[str, str]:
    """Return a title that can be understood alone, or else nothing, and the words that were added for that."""
    purposes = clause.select(SpanKind.PURPOSE)
    if after := " ".join(clause.quote(it.start, it.end) for it in purposes if it.start > clause.head.start):
        return f"{name} {after}", after
    topics = [_quote_topic(clause, each) for each in purposes if each.start < clause.head.start]
    if (lacks_object or fold(name) in english.HANDOVER_VERBS) and not topics:
        topics = sorted(_list_antecedents(clause), key=lambda each: bool(english.SPEAKER.match(fold(each))))
    if topic := " ".join(topics[0].split()[:_MAX_TOPIC_WORDS]) if topics else "":
        return f"{name} ({topic})", topic
    return "" if lacks_object else name, ""


def _quote_topic(clause: Clause, topic: MarkedSpan) -> str:
    """Return a topic with what is said of it, if that is a short clause of its own: "the tap is dripping"."""
    for start, end in split_at_separators(clause.text):
        is_subject = start == topic.start or english.DETERMINER.fullmatch(clause.text, start, topic.start)
        if (
            is_subject
            and topic.end <= end <= clause.head.start
            and len(clause.text[start:end].split()) <= _MAX_DEED_WORDS
        ):
            return clause.quote(start, end)
    return clause.quote(topic.start, topic.end)


def _describe_occasion(clause: Clause, name: str) -> str:
    """Return the single word that names an appointment with what its clause adds: who wants it, or what it is for."""
    (start, end), head = clause.bounds, clause.head
    if not clause.details or clause.details[0].start < head.start:
        return name
    lead, last = clause.quote(start, head.start), clause.details[-1].end
    if english.DETERMINER.match(fold(lead)) and lead.split()[-1] in english.PREPOSITIONS:
        name = f"{lead} {name}"
    if english.COMPLEMENT.match(clause.text, last, end) and len(clause.text[last:end].split()) <= _MAX_DEED_WORDS:
        name = f"{name} {clause.quote(last, end)}"
    return name


def _add_usual_hour(due: Due, clause: Clause, said_at: datetime) -> Due:
    """Give an hour to "tomorrow morning": at the end of the day, the reminder would come too late."""
    words = " ".join(clause.text[each.start : each.end] for each in clause.select(SpanKind.TIME))
    hour = next((hour for part, hour in english.USUAL_HOURS.items() if part in words), None)
    if hour is None or due.delay or (due.day == said_at.date() and hour <= said_at.hour):
        return due
    return replace(due, clock=time(hour))


def _find_lone_time(turn: Turn, sentence: AnnotatedSentence) -> Due:
    """Return the time of a sentence that only says when something is due which was named before."""
    times = [each for each in read_spans(turn, sentence) if each.kind is SpanKind.TIME]
    if turn.annotate(sentence).find_max((Act.TO_DO, Act.APPOINTMENT, Act.CHANGE)) < MIN_PROBABILITY:
        return Due()
    text = fold(sentence.sincere_words)
    if times and (series := find_lone_series(sentence, times, turn.time)) is not None:
        return series
    return read_time(" ".join(_extend_by_zone(text, each) for each in times), turn.time, text)


def _apply_later_times(mentions: Sequence[Plan | Report]) -> list[Plan | Report]:
    """Give a plan or a move the time that the words just after it name: "Booked a lesson. Thursday at 9."."""
    result: list[Plan | Report] = []
    for each in mentions:
        is_time = isinstance(each, Report) and each.outcome is Outcome.MOVED and each.is_reference
        if is_time and each.due and result and isinstance(plan := result[-1], Plan):
            due = replace(each.due, day=each.due.day or plan.due.day, clock=each.due.clock or plan.due.clock)
            if each.start < plan.end:  # It was read with the series.
                due = plan.due
            elif plan.due.rule and not due.rule:
                due = replace(due, rule=plan.due.rule, zone=due.zone or plan.due.zone)
            result[-1] = replace(plan, end=max(plan.end, each.end), due=due)
        elif (
            is_time
            and result
            and isinstance(move := result[-1], Report)
            and move.outcome is Outcome.MOVED
            and not move.due
        ):
            result[-1] = replace(move, end=each.end, due=each.due, is_uncertain=not each.due)
        else:
            result.append(each)
    return result


def _check_date(mention: Plan | Report) -> Plan | Report | None:
    """Leave out an appointment without a day or an hour."""
    is_undated = not mention.due or (mention.due.is_vague and not mention.due.rule)
    return None if isinstance(mention, Plan) and mention.category == "appointment" and is_undated else mention


# Reports


def read_report(clause: Clause, said_at: datetime) -> Report:
    """Return the report of a clause that finishes, moves or cancels something."""
    kind, words = clause.head.kind, clause.words
    due, name = _read_time(clause, said_at)
    if kind is SpanKind.MOVE and (series := find_series(clause, said_at)):
        due = series[0]
    elif kind is SpanKind.MOVE and not due:  # "They moved it, the 12th at 9."
        rest = clause.text[clause.bounds[1] : clause.share[1]]
        later = find_due(rest, said_at)
        due = due if read_matter(blank_spans(rest, later.spans)) else later
    verbs = stem_all([*english.PAST.findall(words), *(english.SEND for _ in english.DISPATCH.finditer(words))])
    times = (*find_due(fold(name), said_at).spans, *(each.span() for each in CUE.finditer(fold(name))))
    matter = replace(read_matter(blank_spans(name, times), verbs | _REPORTING), text=name)
    is_reference = not matter or english.ON_PRONOUN.match(fold(name)) is not None
    matters = [matter]
    if is_reference or clause.select(SpanKind.PURPOSE):
        topics = [clause.quote(each.start, each.end) for each in clause.select(SpanKind.PURPOSE)]
        names = [f"{'' if is_reference else name} {' '.join(topics)}"] if topics else _list_antecedents(clause)
        matters, is_reference = [_read_name(each) for each in names], not topics
    outcome, is_uncertain = Outcome.MOVED, not due
    if kind is SpanKind.CANCEL:
        outcome = Outcome.ABANDONED
        is_uncertain = bool(
            english.POSTPONEMENT.search(words) and UNREAL.search(words) and not english.LIST.search(words)
        )
    elif kind is SpanKind.FINISH:
        is_plain = english.COMPLETION.search(words) or not verbs
        outcome, is_uncertain = Outcome.FINISHED if is_plain else Outcome.HAPPENED, False
    probability = clause.head.probability if kind is SpanKind.FINISH else 0
    return Report(outcome, *clause.place, matters, is_reference, verbs, probability, due, is_uncertain)


def _read_name(words: str) -> Matter:
    return read_matter(words, stem_all(english.PAST.findall(fold(words))) | _REPORTING)


def _list_antecedents(clause: Clause) -> list[str]:
    """Return the clauses before this one in its message that name something, the nearest first."""
    message, end = clause.sentence.message, clause.place[0]
    earlier = (
        message.excerpt(each.start + first, each.start + last)
        for each in reversed(message.sentences[: clause.sentence.number + 1])
        if end - each.end < _REACH
        for first, last in reversed([*split_at_separators(fold(each.sincere_words[: end - each.start]))])
    )
    return list(islice(filter(_read_name, earlier), _MAX_ANTECEDENTS))


def _read_events(turn: Turn, sentence: AnnotatedSentence) -> Iterator[Report]:
    """Yield what has happened without being marked as a chore. The reader doesn't know the list, so it may be one."""
    annotation, text = turn.annotate(sentence), fold(sentence.sincere_words)
    is_labelled = annotation.find_max((Act.DONE, Act.EVENT, Act.CHANGE)) >= MIN_PROBABILITY
    is_own_deed = _is_bare_deed(text) and (english.SPEAKER.match(text) or english.PAST.match(text))
    if sentence.is_question or not (is_labelled or is_own_deed):
        return
    is_done, is_unreal = annotation[Act.DONE] >= LIKELY, UNREAL.search(text) is not None
    for start, end in split_at_separators(text):
        span, words = (sentence.start + start, sentence.start + end), text[start:end]
        is_uncertain = is_unreal or not (is_done or _is_bare_deed(words))
        matter, verbs = _read_name(sentence.message.excerpt(*span)), stem_all(english.PAST.findall(words))
        if matter and not UNREAL.search(words):
            yield Report(Outcome.HAPPENED, *span, [matter], False, verbs, annotation[Act.DONE], Due(), is_uncertain)
        elif is_done and not is_unreal and english.COMPLETION.search(words) and not _read_name(text):
            yield Report(Outcome.FINISHED, *span, (), True, verbs, annotation[Act.DONE], Due(), is_uncertain=False)


def _read_purchase(clause: Clause) -> Report | None:
    """Return a payment as the report that its purpose was bought or paid."""
    if not (matter := _read_name(" ".join(clause.quote(it.start, it.end) for it in clause.select(SpanKind.PURPOSE)))):
        return None
    verbs = _PAYING | stem_all(english.PAST.findall(clause.words))
    return Report(Outcome.HAPPENED, *clause.place, [matter], False, verbs, 0, Due(), is_uncertain=False)


def _share_terms(reports: Sequence[Report]) -> Iterator[Report]:
    """Yield the reports of a sentence, each with the terms of all that have its outcome."""
    for report in reports:
        alike = (each for each in reports if each.outcome is report.outcome)
        yield replace(report, all_terms=frozenset(term for it in alike for each in it.matters for term in each.terms))


def _tell_done_from_abandoned(mentions: list[Plan | Report]) -> list[Plan | Report]:
    reports = [each for each in mentions if isinstance(each, Report)]
    if any(each.outcome is Outcome.FINISHED and each.is_reference for each in reports):
        # "Take the jabs off my list, that's done" gives nothing up.
        ended = [each for each in reports if each.outcome is Outcome.ABANDONED and not each.is_reference]
        return [replace(ended[0], outcome=Outcome.FINISHED) if [each] == ended else each for each in mentions]
    return mentions
