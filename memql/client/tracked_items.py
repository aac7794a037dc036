"""A user's tasks, goals, amounts and threads, with the sentences that they come from."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, datetime
from typing import Any, Literal

Status = Literal["open", "active", "blocked", "done", "abandoned"]
UNFINISHED: tuple[Status, ...] = ("open", "active", "blocked")
STATEMENT_FILTER: Mapping[str, Any] = {"category": {"eq": "statement"}, "isDerived": True}


def to_status_filter(status: Status | Sequence[Status] | None) -> dict[str, Any]:
    if status is None:
        return {}
    return {"status": {"in": [each.upper() for each in ([status] if isinstance(status, str) else status)]}}


@dataclass(frozen=True, slots=True)
class Sentence:
    """Words of a message, without secrets. `str(sentence)` is its text."""

    text: str
    said_at: datetime = field(repr=False)
    memory_id: str = field(repr=False)
    is_doubt: bool = field(repr=False)
    """Whether it is no source, but was said later and may have ended the task or goal."""

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True)
class _Tracked:
    id: str
    sentences: tuple[Sentence, ...] = field(repr=False)
    """What it comes from, in the order in which that was said."""
    speaker: str | None = field(repr=False)
    """Who said it, as in a group chat; None if that is known to be the user."""


@dataclass(frozen=True, slots=True)
class _Work(_Tracked):
    title: str
    status: Status
    due_at: datetime | None = field(repr=False)
    is_derived: bool = field(repr=False)
    """Whether the server derived it from messages."""

    def __str__(self) -> str:
        return self.title


def _read_tracked(node: Mapping[str, Any]) -> dict[str, Any]:
    sentences = tuple(
        Sentence(each["text"], datetime.fromisoformat(each["saidAt"]), each["memory"]["id"], each["isDoubt"])
        for each in node["sentences"]
    )
    return {"id": node["id"], "sentences": sentences, "speaker": node["speaker"]}


def _read_work(node: Mapping[str, Any]) -> dict[str, Any]:
    return _read_tracked(node) | {
        "title": node["title"] or "",
        "status": (node["status"] or "open").lower(),
        "due_at": node["dueAt"] and datetime.fromisoformat(node["dueAt"]),
        "is_derived": node["isDerived"],
    }


@dataclass(frozen=True, slots=True)
class Task(_Work):
    """A to-do or an appointment. `str(task)` is its title."""

    category: str | None = field(repr=False)
    """`todo` or `appointment`, if it is derived."""
    recurrence: str | None = field(default=None, repr=False)
    """How it repeats, as a rule of RFC 5545 such as `FREQ=WEEKLY;BYDAY=TH`."""
    is_reminder: bool = field(default=False, repr=False)
    """Whether the user has asked to be reminded of it."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Task:
        return cls(
            **_read_work(node), category=node["category"], recurrence=node["recurrence"], is_reminder=node["isReminder"]
        )


@dataclass(frozen=True, slots=True)
class GoalPeriod:
    """The `count` amounts for a goal in one period. Of readings, such as weights, `total` is the latest."""

    first_day: date
    last_day: date
    total: float
    unit: str
    count: int


@dataclass(frozen=True, slots=True)
class Goal(_Work):
    """What a user wants to achieve. `str(goal)` is its title."""

    target: float | None = field(repr=False)
    """The sum that it aims at, in `unit` and in each `period`: a day, week, month or year, or else in all."""
    unit: str | None = field(repr=False)
    period: str | None = field(repr=False)
    is_maximum: bool = field(repr=False)
    """Whether the target is a limit, such as a budget."""
    periods: tuple[GoalPeriod, ...] = field(repr=False)
    """The latest eight, up to the user's last message, the oldest first."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Goal:
        periods = tuple(
            GoalPeriod(
                date.fromisoformat(each["firstDay"]), date.fromisoformat(each["lastDay"]), each["total"], each["unit"],
                each["count"],
            )
            for each in node["periods"]
        )  # fmt: skip
        target = {name: node[name] for name in ("target", "unit", "period")}
        return cls(**_read_work(node), **target, is_maximum=bool(node["isMaximum"]), periods=periods)


@dataclass(frozen=True, slots=True)
class Amount(_Tracked):
    """What a user spent or measured. A property is None only if somebody has removed it."""

    value: float | None
    unit: str | None
    """The ISO code of a currency, `MONEY` if none was named, or a unit such as `km`."""
    day: date | None
    purpose: str
    """What it was for, in the user's words; empty if they didn't say."""
    tags: tuple[str, ...] = field(repr=False)
    """The general words for the purpose, the narrowest first."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Amount:
        day = node["day"] and date.fromisoformat(node["day"])
        return cls(
            **_read_tracked(node), value=node["value"], unit=node["unit"], day=day, purpose=node["title"] or "",
            tags=tuple(node["tags"]),
        )  # fmt: skip


@dataclass(frozen=True, slots=True)
class Thread(_Tracked):
    """A matter that goes on over several conversations, such as a trip or a draft. `str(thread)` is its title."""

    title: str
    summary: str | None = field(repr=False)
    """Its present state, if a language model has written that."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Thread:
        return cls(**_read_tracked(node), title=node["title"] or "", summary=node["summary"])

    def __str__(self) -> str:
        return self.title
