"""Find the threads that new messages begin or continue."""

from collections.abc import Sequence

from engine.tracking.threads.thread import Archive, TrackedThread
from engine.tracking.turns import PhraseModel, Turn


def may_concern_threads(turn: Turn, model: PhraseModel) -> bool:
    return False


def extend_threads(
    known: Sequence[TrackedThread], turns: Sequence[Turn], archive: Archive, model: PhraseModel
) -> list[TrackedThread]:
    return list(known)
