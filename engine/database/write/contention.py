"""Run a statement again after a conflict, until it is written.

The first attempt waits for nobody. Statements that have lost take turns for the second, while all other writes go on.
The third holds these back too, and so can't lose.
"""

import threading
from collections.abc import Callable

from engine.database.write.committer import Committer
from engine.model.record_format import Receipt
from memql.errors import Refusal


class Contention:
    """The contested statements of one tenant. Thread-safe."""

    def __init__(self, committer: Committer) -> None:
        self._committer = committer
        self._turn = threading.Lock()
        self.rerun_count = 0
        """Statements that have run a second time."""
        self.exclusive_count = 0
        """Those of them that have held back all other writes for a third."""

    def write[T](
        self, attempt: Callable[[bool], tuple[T, Receipt | Refusal | None]]
    ) -> tuple[T, Receipt | Refusal | None]:
        """Call `attempt` until nobody has changed what it has read, and return its last result. It returns a value with
        the outcome of its write. Its argument is true after a conflict: it must read the newest records then, and wait
        for no further ones."""
        value, outcome = attempt(False)
        if not _is_conflict(outcome):
            return value, outcome

        with self._turn:
            self.rerun_count += 1
            value, outcome = attempt(True)
            if not _is_conflict(outcome):
                return value, outcome

            self.exclusive_count += 1
            with self._committer.reserved():
                return attempt(True)


def _is_conflict(outcome: Receipt | Refusal | None) -> bool:
    return isinstance(outcome, Refusal) and outcome.problems[0].code == "CHANGED"
