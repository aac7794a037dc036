"""Find out with which parameters a server takes a call. It rejects those that it doesn't support, or ignores them.

OpenAI's reasoning models refuse `max_tokens` and a temperature, newer Claude models a temperature and large schemas,
and many servers some or all values of `reasoning_effort`.
"""

from collections.abc import Callable
from typing import NamedTuple

from engine.openai_api.failure import Failure

REJECTION_CODE = "LLM_REFUSED"
SCHEMA, EFFORT, TEMPERATURE = "response_format", "reasoning_effort", "temperature"
_BY_IMPORTANCE = (SCHEMA, EFFORT, TEMPERATURE)
"""If a server takes two parameters only one at a time, it gets the earlier one."""


class Dialect(NamedTuple):
    """How a server takes a call: the parameters that it gets of those that a call can do without, and the name of the
    limit for the output."""

    parameters: frozenset[str]
    limit_name: str = "max_tokens"

    @property
    def plain(self) -> Dialect:
        """This dialect with nothing but the limit."""
        return Dialect(frozenset(), self.limit_name)

    def avoid(self, parameter: str) -> Dialect:
        """Return this dialect without a parameter. The limit is never left out, but gets its other name."""
        if parameter != self.limit_name:
            return Dialect(self.parameters - {parameter}, self.limit_name)
        return Dialect(self.parameters, "max_completion_tokens" if parameter == "max_tokens" else "max_tokens")


class DialectSearch:
    """One search for a dialect. `probe` sends a short text in a dialect, and returns its failure or None. No dialect is
    probed twice."""

    def __init__(self, probe: Callable[[Dialect], Failure | None]) -> None:
        self._probe = probe
        self._failures: dict[Dialect, Failure | None] = {}

    def find(self, dialect: Dialect) -> Dialect | Failure:
        """Return as much of `dialect` as the server accepts, or the failure if its parameters are not the cause.

        That takes one probe, and one more for each parameter that the server names as refused. If it names none, it
        takes at most six in all.
        """
        while failure := self._try(dialect):
            if not _is_rejection(failure):
                return failure
            next_dialect = dialect.avoid(failure.parameter)
            if next_dialect in self._failures:
                return self._build_up(dialect)
            dialect = next_dialect
        return dialect

    def _build_up(self, refused: Dialect) -> Dialect | Failure:
        """Find the name of the limit in calls without other parameters, and then add these one by one."""
        accepted = refused.plain
        if (failure := self._try(accepted)) and _is_rejection(failure):
            accepted = accepted.avoid(accepted.limit_name)
            failure = self._try(accepted)
        if failure:
            return failure

        for parameter in filter(refused.parameters.__contains__, _BY_IMPORTANCE):
            candidate = Dialect(accepted.parameters | {parameter}, accepted.limit_name)
            failure = self._try(candidate)
            if failure is None:
                accepted = candidate
            elif not _is_rejection(failure):  # An outage must not cost a parameter for good.
                return failure
        return accepted

    def _try(self, dialect: Dialect) -> Failure | None:
        if dialect not in self._failures:
            self._failures[dialect] = self._probe(dialect)
        return self._failures[dialect]


def _is_rejection(failure: Failure) -> bool:
    """Return whether other parameters might avoid a failure."""
    return failure.problem.code == REJECTION_CODE and not failure.exceeds_context
