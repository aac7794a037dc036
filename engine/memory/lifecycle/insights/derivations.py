"""The insights that the server derives beside themes, in the order of `DERIVATIONS`.

Each derivation is a function of the data of one owner and domain, without a model and without chance: the same data
give the same insights. It leaves out what isn't certain, since a wrong insight costs more than a missing one.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from engine.memory.lifecycle.insights.fact_insights import find_changes, find_contradictions
from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.patterns import find_patterns
from engine.memory.lifecycle.insights.questions import find_open_questions
from engine.memory.lifecycle.insights.reconciliation import Category, DerivedInsight


@dataclass(frozen=True, slots=True)
class Derivation:
    """`derive` returns all insights of a category. `end_reason` says why one that is no longer among them has ended.
    `reads_all_memories`: it takes as long as an update of the themes, and runs with it."""

    category: Category
    derive: Callable[[GroupData], Iterable[DerivedInsight]]
    end_reason: str
    reads_all_memories: bool = False


DERIVATIONS = (
    Derivation("change", find_changes, "its facts have changed"),
    Derivation("contradiction", find_contradictions, "it was resolved"),
    Derivation("question", find_open_questions, "it was answered, or is no longer of interest"),
    Derivation("pattern", find_patterns, "it no longer comes up regularly", reads_all_memories=True),
)
