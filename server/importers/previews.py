"""Say what an import would record, without a server: the counts of an input, and its first lines."""

from collections import Counter
from dataclasses import dataclass, field

from server.importers.lines import ITEM_TYPES, EventLine, ItemLine, Line, RefusedLine

FIRST_LINES = 5
"""Lines of an input that a preview shows."""
TEXT_CHARACTERS = 160
"""Characters of each that it shows."""


@dataclass(frozen=True, slots=True)
class PreviewRow:
    """A line in short. `kind` is "event" or a key of `ITEM_TYPES`; `time` is in ISO 8601."""

    kind: str
    stream: str
    time: str
    author: str
    text: str


@dataclass(slots=True)
class Preview:
    """The lines of one input so far. `counts` has them by their kind, and those that are "refused"."""

    counts: Counter[str] = field(default_factory=Counter)
    streams: set[str] = field(default_factory=set)
    rows: list[PreviewRow] = field(default_factory=list)

    def add(self, line: Line) -> None:
        if isinstance(line, RefusedLine):
            self.counts["refused"] += 1
            return
        if isinstance(line, EventLine):
            self.streams.add(line.stream)
        self.counts["event" if isinstance(line, EventLine) else line.type] += 1
        if len(self.rows) < FIRST_LINES:
            self.rows.append(_to_row(line))

    def describe_counts(self) -> str:
        """Return the counts in words, such as "2 events in 1 stream, 1 entity"."""
        texts = [_count(self.counts[kind], kind) for kind in ITEM_TYPES if self.counts[kind]]
        if self.streams:
            texts.insert(0, f"{_count(self.counts['event'], 'event')} in {_count(len(self.streams), 'stream')}")
        return ", ".join(texts) or "nothing to import"


def _count(number: int, noun: str) -> str:
    return f"{number:,} {noun if number == 1 else noun.replace('y', 'ie') + 's'}"


def _to_row(line: EventLine | ItemLine) -> PreviewRow:
    if isinstance(line, EventLine):
        kind, stream, values, text = "event", line.stream_name or line.stream, line.event, line.event["content"]
    else:
        kind, stream, values, text = line.type, "", line.item, line.item[ITEM_TYPES[line.type].text_field]
    text = " ".join(text[: 10 * TEXT_CHARACTERS].split())
    short_text = text if len(text) <= TEXT_CHARACTERS else f"{text[: TEXT_CHARACTERS - 1]}…"
    time, author = values.get("occurredAt") or values.get("validFrom"), values.get("author") or values.get("role")
    return PreviewRow(kind, stream, str(time or ""), author or "", short_text)
