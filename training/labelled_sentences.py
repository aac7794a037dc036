"""Read files of labelled sentences, in the format that `training/corpus/README.md` describes."""

import hashlib
import re
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from engine.text.annotation import Attribution, Duration, MarkedSpan, SpanKind
from engine.text.annotation.spans import FIGURES
from engine.text.labels.labels import COLUMNS, LASTING, TASKS, Act, Ask

CORPUS = Path(__file__).parent / "corpus"
WORK_FOLDER, HARD_FOLDER = "work", "hard"
READER_FOLDERS = ("contrasts", "everyday", HARD_FOLDER, WORK_FOLDER, "")
"""The conversations in all but the last have attributions."""
QUOTED = "quoted"
"""Material or fiction, in the other files."""
_SPEAKERS, _CONTINUATIONS = ("U", "A", "N"), ("+", "/")
_CONTEXT_LABELS = frozenset({QUOTED, *Attribution, *Duration})
_PERSONAL = (Attribution.SELF, Attribution.OTHER, *LASTING, *TASKS, Act.AMOUNT, Act.EVENT)
_SPAN = re.compile(rf"⟦({'|'.join(SpanKind)}) ([^⟦⟧]+)⟧")
_HELD_OUT_EVERY = 7


@dataclass(frozen=True, slots=True)
class LabelledSentence:
    """`conversation` is the title of its conversation. `labels` are those that a sentence has by itself, and
    `context_labels` the others. `mark` is the first character of its line, and `speaker` that of its message."""

    text: str
    labels: frozenset[str]
    conversation: str
    context_labels: frozenset[str] = frozenset()
    mark: str = "U"
    speaker: str = "U"
    spans: tuple[MarkedSpan, ...] = ()

    @property
    def is_held_out(self) -> bool:
        """Whether it is in the seventh of the conversations on which the classifier is measured and calibrated."""
        return zlib.crc32(self.conversation.encode()) % _HELD_OUT_EVERY == 0


def read_corpus(is_multilingual: bool = False) -> list[LabelledSentence]:
    """Return the sentences of the corpus. Those in its folder `languages` are only for a multilingual embedder."""
    return read_folder("") + (read_folder("languages") if is_multilingual else [])


def read_grouped(name: str) -> Iterator[LabelledSentence]:
    """Yield the lines of a file beside this one, each with the labels of the last heading, such as `= vital`."""
    labels = frozenset[str]()
    for line in Path(__file__).with_name(name).read_text("utf-8").splitlines():
        if line.startswith("="):
            labels = frozenset(line[1:].split())
        elif line and not line.startswith("#"):
            yield LabelledSentence(line, labels, "")


def read_estimated_sentences() -> list[LabelledSentence]:
    """Return the users' sentences with the two labels that are estimated where the reader can't read. The folder
    `languages` doesn't tell how long an instruction holds, and most of those in it last."""
    sentences = []
    for folder in ("", "languages", WORK_FOLDER, HARD_FOLDER):
        for each in read_folder(folder):
            names = each.labels | each.context_labels
            is_lasting = Duration.LASTING in names or (folder == "languages" and Act.INSTRUCTION in names)
            labels = {Duration.LASTING: is_lasting, Attribution.SELF: not names.isdisjoint(_PERSONAL)}
            # Outside of `work`, a sentence without such an act may or may not tell of the writer, unless it asks.
            is_known = (
                folder in (WORK_FOLDER, HARD_FOLDER)
                or any(labels.values())
                or not names.isdisjoint((*Ask, Act.INSTRUCTION))
            )
            if each.speaker != "A" and is_known and names.isdisjoint((QUOTED, Attribution.FICTION)):
                sentences.append(replace(each, labels=frozenset(name for name in labels if labels[name])))
    return sentences


def read_figure_sentences() -> list[LabelledSentence]:
    """Return the writers' own sentences that have a number, with the kinds of their figures as labels."""
    return [
        replace(each, labels=kinds)
        for folder in READER_FOLDERS
        for each in read_folder(folder)
        if (kinds := frozenset(span.kind.value for span in each.spans if span.kind in FIGURES))
        or (Attribution.SELF in each.context_labels and any(map(str.isdigit, each.text)))
    ]


def read_folder(name: str) -> list[LabelledSentence]:
    """Return the sentences of the files in one folder of the corpus."""
    return [sentence for path in sorted((CORPUS / name).glob("*.txt")) for sentence in read_sentences(path)]


def read_sentences(path: Path) -> Iterator[LabelledSentence]:
    """Yield the sentences of a file. Raise `ValueError` with the place of a line that isn't in the format."""
    conversation, speaker = "", "U"
    for number, line in enumerate(path.read_text("utf-8-sig").split("\n"), 1):
        if line.startswith("="):
            conversation = line[1:].strip()
        elif line.strip() and not line.startswith("#"):
            start, _, text = line.partition("|")
            mark, *labels = start.split() or [""]
            if mark not in (*_SPEAKERS, *_CONTINUATIONS) or not text.strip():
                raise ValueError(f"{path}:{number}: expected U, A, N, + or /, then the labels, `|` and a sentence")
            if unknown := set(labels) - _CONTEXT_LABELS - {*COLUMNS}:
                raise ValueError(f"{path}:{number}: `{min(unknown)}` is none of the labels in {CORPUS / 'README.md'}")
            text, spans = _read_spans(text.strip())
            if not {"⟦", "⟧"}.isdisjoint(text):
                raise ValueError(f"{path}:{number}: expected ⟦KIND words⟧, with one of {', '.join(SpanKind)}")
            speaker, names = mark if mark in _SPEAKERS else speaker, frozenset(labels)
            yield LabelledSentence(
                text, names - _CONTEXT_LABELS, conversation, names & _CONTEXT_LABELS, mark, speaker, spans
            )


def _read_spans(text: str) -> tuple[str, tuple[MarkedSpan, ...]]:
    """Return a sentence without its marks, and the spans."""
    spans = []
    while match := _SPAN.search(text):
        spans.append(MarkedSpan(SpanKind(match[1]), match.start(), match.start() + len(match[2])))
        text = text[: match.start()] + match[2] + text[match.end() :]
    return text, tuple(spans)


def digest_sentences(sentences: Sequence[LabelledSentence]) -> bytes:
    """Return the digest of what the classifier of single sentences is fitted on."""
    return hashlib.sha256(repr([(each.text, sorted(each.labels)) for each in sentences]).encode()).digest()


def digest_conversations(sentences: Sequence[LabelledSentence]) -> bytes:
    """Return a digest that also covers the speakers, the spans, and the labels that depend on the conversation."""
    rest = [(each.mark, each.conversation, sorted(each.context_labels), each.spans) for each in sentences]
    return hashlib.sha256(digest_sentences(sentences) + repr(rest).encode()).digest()
