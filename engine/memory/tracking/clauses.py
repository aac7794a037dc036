"""Cut a sentence at its marked spans: each chore or figure gets the times and purposes that belong to it."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from engine.memory.tracking.spans import read_spans
from engine.memory.tracking.turns import Turn
from engine.text.annotated_text import AnnotatedSentence
from engine.text.annotation import MarkedSpan, SpanKind
from engine.text.annotation.spans import CHORES, FIGURES
from engine.text.english.tasks import ITEM_SEPARATOR, SEPARATOR
from engine.text.folding import fold
from engine.text.passages import Span


@dataclass(frozen=True, slots=True)
class Clause:
    """A chore or a figure, which is the `head`, with the other spans in its `share` of the sentence. `text` is the
    whole sentence in lower case, and all positions are characters of that."""

    sentence: AnnotatedSentence
    text: str
    head: MarkedSpan
    details: Sequence[MarkedSpan]
    share: Span

    @property
    def bounds(self) -> Span:
        """The characters from the last separator before its spans to the first one after them."""
        spans = self.head, *self.details
        first, last = min(each.start for each in spans), max(each.end for each in spans)
        start = max((each.end() for each in SEPARATOR.finditer(self.text, self.share[0], first)), default=self.share[0])
        end = following.start() if (following := SEPARATOR.search(self.text, last, self.share[1])) else self.share[1]
        return min(first, end - len(self.text[start:end].lstrip())), max(last, len(self.text[:end].rstrip(" .!?")))

    @property
    def words(self) -> str:
        return self.text[slice(*self.bounds)]

    @property
    def place(self) -> Span:
        """Its `bounds` as characters of the message."""
        start, end = self.bounds
        return self.sentence.start + start, self.sentence.start + end

    def select(self, kind: SpanKind) -> list[MarkedSpan]:
        return [each for each in self.details if each.kind is kind]

    def quote(self, start: int, end: int) -> str:
        """Return some words as they were written, without secrets."""
        return " ".join(self.sentence.message.excerpt(self.sentence.start + start, self.sentence.start + end).split())


def find_clauses(turn: Turn, sentence: AnnotatedSentence) -> list[Clause]:
    spans = read_spans(turn, sentence)
    if not (heads := [each for each in spans if each.kind in (*CHORES, *FIGURES)]):
        return []
    details = [each for each in spans if each.kind in (SpanKind.TIME, SpanKind.PURPOSE)]
    text = fold(sentence.message.sincere_words[sentence.start : sentence.end])
    borders = [0, *(edge for pair in pairwise(heads) for edge in _find_border(text, *pair, details)), len(text)]
    return [
        Clause(sentence, text, head, [each for each in details if start <= each.start < end], (start, end))
        for head, start, end in zip(heads, borders[::2], borders[1::2], strict=True)
    ]


def _find_border(text: str, head: MarkedSpan, following: MarkedSpan, details: Sequence[MarkedSpan]) -> Span:
    """Return where the words of one head end, and where those of the next begin."""
    for separator in reversed([*ITEM_SEPARATOR.finditer(text, head.end, following.start)]):
        if not any(each.start < separator.end() and separator.start() < each.end for each in details):
            return separator.span()
    # In "lunch 12 bus 3", the details come first.
    position = head.end if details and details[0].start < head.start else following.start
    return position, position
