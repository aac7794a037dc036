"""Follow what a person spent or measured through their messages."""

from collections.abc import Sequence

from engine.tracking.amounts.amount import TrackedAmount
from engine.tracking.turns import PhraseModel, Turn


def may_concern_amounts(turn: Turn, model: PhraseModel) -> bool:
    return False


def track_amounts(turns: Sequence[Turn], model: PhraseModel) -> list[TrackedAmount]:
    return []
