"""What one message says of tasks, read without knowing the tasks. Mentions have characters of their message, and don't
refer to it, so that they can be cached for as long as it lives."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Literal

from engine.memory.tracking.tasks.due import Due
from engine.memory.tracking.tasks.matters import Matter

CONCEIVABLE = 0.02
"""The probability of a label from which a sentence is read at all."""
PLAUSIBLE = 0.1
"""The probability of a label that is enough if the grammar agrees."""
LIKELY = 0.5


@dataclass(frozen=True, slots=True)
class Plan:
    """Something that is still to come. `verb` is the stem of what is to be done, if that is said. `is_reminder`: the
    person has asked to be reminded of it."""

    category: Literal["todo", "appointment"]
    start: int
    end: int
    title: str
    verb: str
    matter: Matter
    due: Due
    is_reminder: bool = False


class Outcome(Enum):
    FINISHED = auto()
    """It is said in words that fit any task: "sorted"."""
    HAPPENED = auto()
    """Something was done or has come about, which may or may not be the task."""
    ABANDONED = auto()
    MOVED = auto()


@dataclass(frozen=True, slots=True)
class Report:
    """What became of something. `matters` has what the clause names; if `is_reference`, it only says "it", and they are
    those of the clauses before it, the nearest first. `verbs` are the stems of its verbs in the past, and `probability`
    is that of something being done. `is_uncertain`: it may mean something else, such as a delay. `all_terms` are those
    of everything in the sentence that has this outcome. `is_local`: it isn't English, so its verbs are unknown."""

    outcome: Outcome
    start: int
    end: int
    matters: Sequence[Matter]
    is_reference: bool
    verbs: frozenset[str]
    probability: float
    due: Due
    is_uncertain: bool
    all_terms: frozenset[str] = frozenset()
    is_local: bool = False
