"""Why each line is in a context, and why an expected item isn't."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class OmittedAlways:
    """Something that should be in every context, and of which one lacks all or a part."""

    kind: str
    """`document`, `pin` or `nodes`."""
    name: str
    """The key of the document, the kind of the pinned item, or the type of the nodes."""
    id: str | None = field(repr=False)
    """That of the document or the pinned item."""
    omitted_count: int
    """Number of the sections or nodes that are missing or cut short."""
    total_count: int

    @classmethod
    def parse(cls, entry: Mapping[str, Any]) -> OmittedAlways:
        return cls(entry["kind"].lower(), entry["name"], entry["id"], entry["omittedCount"], entry["totalCount"])


@dataclass(frozen=True, slots=True)
class ContextLine:
    """A numbered line of a context. `id` is that of its item."""

    label: str
    """`2` for `[2]`, `P1` for a line of the profile, `S1` for a computed one: a sum, a task or a thread."""
    id: str = field(repr=False)
    text: str
    reason: str
    """`always`, `match`, `later` (said after the line `origin`) or `needed` (to understand that line)."""
    origin: str | None
    signals: Mapping[str, float] = field(repr=False, hash=False)
    """What each signal added to the score of its best sentence. The names may change between releases."""
    sentence_labels: Mapping[str, float] = field(default_factory=dict, repr=False, hash=False)
    """What its sentences do and are about, such as `health` or `@food`, with their probabilities."""
    query: str | None = field(default=None, repr=False)
    """For a computed line, the MemQL query that gives its sum, list or thread."""
    item_ids: tuple[str, ...] = field(default=(), repr=False)
    """The IDs of all items that it is computed from, such as the amounts of a sum."""

    @classmethod
    def parse(cls, line: Mapping[str, Any]) -> ContextLine:
        signals = {signal["name"]: signal["share"] for signal in line["signals"]}
        labels = {label["name"]: label["probability"] for label in line.get("sentenceLabels", ())}
        return cls(
            line["label"], line["id"], line["text"], line["reason"].lower(), line["origin"], signals, labels,
            line["query"], tuple(line["itemIds"]),
        )  # fmt: skip


@dataclass(frozen=True, slots=True)
class ExpectedLine:
    """The `label` of an item's line, or the `reason` why it has none, such as `irrelevant`, `no_space` or `filter`."""

    label: str | None
    reason: str | None
    step: str | None = field(default=None, compare=False)
    """The step that has left it out, or some of its sections, such as `document_gate` or `not_requested`."""
    advice: str | None = field(default=None, compare=False)
    """What that step has done, and what to write to get the item."""

    @classmethod
    def parse(cls, line: Mapping[str, Any]) -> ExpectedLine:
        reason = line["omission"] or line["absence"]
        return cls(line["label"], reason and reason.lower(), line["step"], line["advice"])
