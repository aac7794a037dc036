"""Read what the assistant's reply says has become of a task. It names the task in plainer words than the person did."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from weakref import WeakKeyDictionary

from engine.memory.tracking.clauses import find_clauses
from engine.memory.tracking.tasks.detection import read_report
from engine.memory.tracking.tasks.mentions import LIKELY, Report
from engine.memory.tracking.turns import Source, Turn
from engine.text.annotation import SpanKind
from engine.text.english import tasks as english
from engine.text.folding import fold
from engine.text.labels.labels import Ask

_MAX_CHARACTERS = 500
"""Of a remark, and of the part of a reply that may echo it."""
_MAX_SENTENCES = 2
_endings: WeakKeyDictionary[Turn, Sequence[tuple[Report, int]]] = WeakKeyDictionary()
"""Each update reads the replies to the sources of all open tasks again."""


def find_echoes(turn: Turn) -> Iterator[tuple[Report, Source]]:
    """Iterate over the endings that the reply to a remark confirms, each with the reply's sentence. They have the
    characters of the remark."""
    if not turn.is_by_person or turn.reading.plans is not None or len(turn.text.text) > _MAX_CHARACTERS:
        return
    remarks = [each for each in turn.text.sentences if each.is_sincere and not each.is_question]
    if all(turn.annotate(each).find_max(Ask) >= LIKELY for each in remarks) or (reply := turn.read_reply()) is None:
        return
    if reply not in _endings:
        _endings[reply] = list(_read_endings(reply))
    for report, number in _endings[reply]:
        yield replace(report, start=remarks[0].start, end=remarks[-1].end), reply.cite(reply.text.sentences[number])


def _read_endings(reply: Turn) -> Iterator[tuple[Report, int]]:
    """Iterate over the endings that a reply names, each with the number of its sentence."""
    for number, sentence in enumerate(reply.text.sentences[:_MAX_SENTENCES]):
        if sentence.end > _MAX_CHARACTERS or english.ACCEPTANCE.search(fold(sentence.text)):
            continue
        for clause in find_clauses(reply, sentence):
            is_ending = clause.head.kind in (SpanKind.FINISH, SpanKind.CANCEL)
            if is_ending and not (report := read_report(clause, reply.time)).is_reference:
                yield report, number
