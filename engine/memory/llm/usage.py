"""Count what calls of a language model cost, and limit it for a segment of events, for a run and for a day."""

import sys
import threading

from engine.openai_api.failure import Failure
from engine.runtime.clock import Clock
from engine.text.fact_extractor import ModelUsage
from engine.text.time_expressions import DAY
from memql.errors import Problem, Reason


class UsageBudget:
    """The usage in a period, which is a `segment` of events or a `day`, and its limits. Usage also counts in the
    `parent`. Safe to use from any thread."""

    def __init__(self, period: str, max_calls: int, max_tokens: int, parent: UsageBudget | None = None) -> None:
        self._period, self._max_calls, self._max_tokens, self._parent = period, max_calls, max_tokens, parent
        self._lock = threading.Lock()
        self._reserved_calls = self._reserved_tokens = 0
        self.usage = ModelUsage()

    @property
    def tokens(self) -> int:
        return self.usage.input_tokens + self.usage.output_tokens

    def usage_since(self, earlier: ModelUsage) -> ModelUsage:
        """Return what was added since the usage was `earlier`."""
        return ModelUsage(
            self.usage.calls - earlier.calls,
            self.usage.input_tokens - earlier.input_tokens,
            self.usage.output_tokens - earlier.output_tokens,
        )

    def reserve(self, tokens: int, *, is_probe: bool = False) -> Failure | None:
        """Reserve a call with up to this many tokens, or return a failure if it could exceed a limit. A probe may
        exceed those of a segment: without it, a failure of the API could be taken for one of the text."""
        is_limited = not (is_probe and self._period == "segment")
        with self._lock:
            if is_limited and self.usage.calls + self._reserved_calls >= self._max_calls:
                return self._limit_failure("calls", self._max_calls)
            if is_limited and self.tokens + self._reserved_tokens + tokens > self._max_tokens:
                return self._limit_failure("tokens", self._max_tokens)
            self._reserved_calls += 1
            self._reserved_tokens += tokens
        if self._parent and (failure := self._parent.reserve(tokens)):
            self._replace_reservation(tokens, ModelUsage())
            return failure
        return None

    def settle(self, reserved_tokens: int, usage: ModelUsage) -> None:
        """Replace a reservation with the actual usage."""
        self._replace_reservation(reserved_tokens, usage)
        if self._parent:
            self._parent.settle(reserved_tokens, usage)

    def _replace_reservation(self, tokens: int, usage: ModelUsage) -> None:
        with self._lock:
            self._reserved_calls -= 1
            self._reserved_tokens -= tokens
            self.usage += usage

    def _limit_failure(self, unit: str, maximum: int) -> Failure:
        setting = f"llm.{unit}_per_{self._period}"
        usage = f"{self.usage.calls:,} calls with {self.tokens:,} tokens"
        message = f"one more call could exceed `{setting}` ({maximum:,})"
        hint = f"{usage} were used in this {self._period}; raise `{setting}`"
        # Other segments may be shorter.
        is_text_fault = self._period == "segment"
        return Failure(Problem("LLM_LIMIT", message, setting, hint), Reason.LIMIT, is_text_fault=is_text_fault)


class RunBudget(UsageBudget):
    """The usage of a run that somebody has started, with the limit that they have set."""

    def __init__(self, max_calls: int, parent: UsageBudget) -> None:
        super().__init__("run", max_calls, sys.maxsize, parent)

    def _limit_failure(self, unit: str, maximum: int) -> Failure:
        message = f"one more call of the language model could exceed `maxModelCalls` ({maximum:,})"
        hint = "repeat it with a higher number; replies of the last ten minutes are used again"
        return Failure(Problem("LLM_LIMIT", message, "maxModelCalls", hint), Reason.LIMIT)


class DailyBudget(UsageBudget):
    """The usage of a day in UTC. It starts at 0 with each process."""

    def __init__(self, max_calls: int, max_tokens: int, clock: Clock) -> None:
        super().__init__("day", max_calls, max_tokens)
        self._clock, self._day = clock, 0

    @property
    def used_share(self) -> float:
        """The share of today's calls or tokens that is used, whichever is larger."""
        is_today = self._day == self._clock.now() // DAY
        return max(self.usage.calls / self._max_calls, self.tokens / self._max_tokens) if is_today else 0.0

    def reserve(self, tokens: int, *, is_probe: bool = False) -> Failure | None:
        day = self._clock.now() // DAY
        with self._lock:
            if day != self._day:
                self._day, self.usage = day, ModelUsage()
        return super().reserve(tokens, is_probe=is_probe)
