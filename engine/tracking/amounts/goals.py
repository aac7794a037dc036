"""Follow the goals of a person through their messages."""

from collections.abc import Sequence

from engine.tracking.amounts.amount import TrackedGoal
from engine.tracking.turns import PhraseModel, Turn


def may_concern_goals(turn: Turn, model: PhraseModel) -> bool:
    return False


def track_goals(turns: Sequence[Turn], model: PhraseModel) -> list[TrackedGoal]:
    return []
