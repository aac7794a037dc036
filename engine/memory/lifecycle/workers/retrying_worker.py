"""The loop of the workers that call a model: work until nothing is left, and after a failure try again later."""

from abc import abstractmethod

import structlog

from engine.runtime.refusals import RefusedError, describe_bug, describe_for_log
from engine.runtime.worker import MAX_BACKOFF, Worker, increase_backoff

log = structlog.get_logger(__name__)

BUG_PROBLEM = "an internal error, which is in the log"


class RetryingWorker(Worker):
    """Takes turns whenever it is woken. It logs a failure as `failure_message`, and ignores news until its retry."""

    def __init__(self, thread_name: str, failure_message: str) -> None:
        super().__init__(thread_name)
        self._failure_message = failure_message
        self._problem = ""
        """Why the last turn failed, if it did."""

    @abstractmethod
    def _take_turn(self) -> bool:
        """Do some work, and return whether there may be more. Raise `RefusedError` if it can't be done now."""

    def _seconds_to_wait(self) -> float | None:
        """Return the seconds until work is due without any news, or None if there is no such work."""
        return None

    def _run(self) -> None:
        backoff = 0.0
        while True:
            with self._condition:
                if backoff:
                    self._sleep(backoff)
                else:
                    self._condition.wait_for(lambda: self._is_closing or self._has_news, self._seconds_to_wait())
                if self._is_closing:
                    return
                self._has_news = False
            try:
                has_more = True
                while has_more:
                    has_more = self._take_turn()
                    backoff, self._problem = 0.0, ""
            except RefusedError as error:
                backoff, self._problem = increase_backoff(backoff), error.refusal.problems[0].message
                log.warning(self._failure_message, problem=describe_for_log(error.refusal), seconds=backoff)
            except Exception as error:  # A bug: the same work is tried again after a while.
                log.error(self._failure_message, **describe_bug(error))
                backoff, self._problem = MAX_BACKOFF, BUG_PROBLEM
