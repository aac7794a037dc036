"""Long work that lets other work take turns with it on the same thread."""

from collections.abc import Generator

type InTurns[T] = Generator[None, None, T]
"""Work that yields between two turns, and returns a result."""

TURN_CHARACTERS = 4_000
"""Characters that a model on this machine embeds or parses in one turn: about a fifth of a second."""


def finish[T](work: InTurns[T]) -> T:
    """Do all of the work now, and return its result."""
    while True:
        try:
            next(work)
        except StopIteration as end:
            result: T = end.value
            return result
