"""Why each line is in a context, and why an expected item isn't."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True)
class ContextLine:
    """A numbered line of a context. `id` is that of its item."""

    label: str
    """`2` for `[2]`, `P1` for a line of the profile."""
    id: str = field(repr=False)
    text: str
    reason: str
    """`always`, `match`, `later` (said after the line `origin`) or `needed` (to understand that line)."""
    origin: str | None
    signals: Mapping[str, float] = field(repr=False, hash=False)
    """What each signal added to the score of its best sentence. The names may change between releases."""
    sentence_labels: Mapping[str, float] = field(default_factory=dict, repr=False, hash=False)
    """What its sentences do and are about, such as `health` or `@food`, with their probabilities."""

    @classmethod
    def parse(cls, line: Mapping[str, Any]) -> ContextLine:
        signals = {signal["name"]: signal["share"] for signal in line["signals"]}
        labels = {label["name"]: label["probability"] for label in line.get("sentenceLabels", ())}
        return cls(line["label"], line["id"], line["text"], line["reason"].lower(), line["origin"], signals, labels)


@dataclass(frozen=True, slots=True)
class ExpectedLine:
    """The `label` of an item's line, or the `reason` why it has none, such as `irrelevant`, `no_space` or `filter`."""

    label: str | None
    reason: str | None

    @classmethod
    def parse(cls, line: Mapping[str, Any]) -> ExpectedLine:
        reason = line["omission"] or line["absence"]
        return cls(line["label"], reason and reason.lower())
