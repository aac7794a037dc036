"""A language model behind any API that is compatible with OpenAI's `/v1/chat/completions`.

It receives instructions and data, and replies with JSON of a required type. It gets no tools, and its reply is only
parsed: whatever the data say, they cause nothing else. A reply that isn't valid is requested again, and then refused as
a whole. Every call counts in a budget.
"""

import re
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Literal

import orjson
import structlog
from pydantic import BaseModel, ConfigDict, ValidationError

from engine.memory.llm.dialects import EFFORT, REJECTION_CODE, SCHEMA, TEMPERATURE, Dialect, DialectSearch
from engine.memory.llm.usage import DailyBudget, UsageBudget
from engine.openai_api.client import ApiClient, ApiOptions
from engine.openai_api.failure import ApiNames, Failure
from engine.runtime import tracing
from engine.runtime.clock import Clock
from engine.text.fact_extractor import ModelUsage
from memql.errors import Reason, Refusal
from memql.text.cleaning import clean_json, clean_text

log = structlog.get_logger(__name__)


BYTES_PER_TOKEN = 3
"""For a conservative estimate of the input: English has 4 to 5 bytes a token, Chinese 3."""
_BYTES_PER_OUTPUT_TOKEN, _EXTRA_BYTES = 32, 65_536
"""Limits for the size of a response: more than a token takes as escaped text, and more than everything else takes."""
_SMALLEST_DATA_BYTES = 2_000
"""About the size of a text that is divided no further, with its known facts."""
_MAX_CHARACTERS_PER_TOKEN, _SMALLEST_CUT_PROMPT = 6, 1_000
"""Ollama cuts a prompt that exceeds its context to half of that, without an error. Fewer tokens than half of the
smallest context have another cause, such as a server that doesn't count cached ones."""
_MAX_QUEUE_PLACE, _QUEUE_GAP_SECONDS = 16, 0.05
"""The most timeouts that one call may take, and the delay for each place that lets calls arrive in their order."""
_ENLARGE_CONTEXT = "give the model a larger context, as by `llama-server -c 16384` or OLLAMA_CONTEXT_LENGTH=16384"
_NAMES = ApiNames(
    title="language model API",
    code_prefix="LLM",
    table="llm",
    key_variable="MEMQL_LLM_KEY",
    rejection_hint="check `llm.model`, and that its context holds `llm.output_tokens` plus `llm.request_characters`",
    context_hint=f"{_ENLARGE_CONTEXT}; it has to hold 1,600 tokens of instructions, the texts and `llm.output_tokens`",
)


@dataclass(frozen=True, slots=True, kw_only=True)
class LanguageModelOptions(ApiOptions):
    """The requested model and the limits of its use. The fields have the names of the settings in `[llm]`, which
    describe them."""

    temperature: float | None = None
    reasoning_effort: str = "auto"
    verdicts: Literal["apply", "propose"] = "apply"
    read_all: bool = False
    search_seconds: float = 10
    output_tokens: int
    request_characters: int
    context_characters: int
    calls_per_segment: int
    tokens_per_segment: int
    calls_per_day: int
    tokens_per_day: int


class Reply(BaseModel):
    """A reply, or a part of one. A quotation comes first in it, so that the model writes the rest with that in view."""

    model_config = ConfigDict(extra="forbid", frozen=True)


@dataclass(frozen=True, slots=True)
class Prompt[R: BaseModel]:
    """What a call asks for: a reply of the type `reply`, which `schema` describes as a JSON schema. `data` is JSON.
    `can_be_split`: the caller can ask for it in parts, so it is not sent again after a timeout."""

    instructions: str
    data: str
    reply: type[R]
    schema: Mapping[str, Any]
    can_be_split: bool = False


def write_prompt[R: BaseModel](
    instructions: str, data: object, reply: type[R], schema: Mapping[str, Any] | None = None
) -> Prompt[R]:
    """Return the prompt for some data. The schema is by default that of the reply's type."""
    return Prompt(instructions, orjson.dumps(data).decode(), reply, schema or reply.model_json_schema())


_PROBE_REQUEST = "Reply with the shortest valid JSON."
_BLANK_PROBE = Prompt(
    _PROBE_REQUEST, "{}", BaseModel, {"type": "object", "properties": {}, "required": [], "additionalProperties": False}
)
_UNCLEAR_CODES = frozenset({REJECTION_CODE, "LLM_LATE", "LLM_ANSWER"})
"""Failures that may be due to the text, the dialect or the API. Another call, with a short text, tells which."""
_FLAGGED = Failure(
    _NAMES.problem("FLAGGED", "the moderation of the language model API refuses this text", "use another `llm.model`"),
    is_text_fault=True,
)


@dataclass(frozen=True, slots=True)
class _Completion:
    """The text of a response. `finish_reason` is `length` if it was cut off."""

    text: str
    finish_reason: str
    usage: ModelUsage


class LanguageModel:
    """A language model of one API. Cheap to create: it imports and requests nothing until it is used. Safe to use from
    any thread."""

    def __init__(
        self, options: LanguageModelOptions, clock: Clock, key: str = "", sleep: Callable[[float], object] | None = None
    ) -> None:
        self.options = options
        self.name = options.model
        self.daily_budget = DailyBudget(options.calls_per_day, options.tokens_per_day, clock)
        self._client = ApiClient(_NAMES, options, clock, key, sleep)
        self.after_timeout: Literal["retry", "probe", "stop"] = "retry"
        """What follows a timeout: further attempts and then a probe, only a probe, or nothing."""
        self.reply_count = 0
        """Valid replies so far, without those to probes."""
        self._queue_lock = threading.Lock()
        self._calls_in_flight = 0
        self._is_told_to_wait = False
        self._tuning = _list_tuning(options)
        self._dialect = Dialect(frozenset({SCHEMA, *self._tuning}))
        self.repeats_schema = False
        """Whether the instructions have the schema too, because the model may not see the parameter for it."""

    @property
    def problem(self) -> Refusal | None:
        """Why no calls are sent at the moment, or None."""
        return self._client.problem

    def close(self) -> None:
        """Abandon all requests, and refuse further ones."""
        self._client.close()

    def create_budget(self, parent: UsageBudget | None = None) -> UsageBudget:
        """Return the budget of one segment. It also counts in `parent`, or else in that of the day."""
        options = self.options
        return UsageBudget(
            "segment", options.calls_per_segment, options.tokens_per_segment, parent or self.daily_budget
        )

    def complete[R: BaseModel](self, prompt: Prompt[R], budget: UsageBudget) -> R | Failure:
        """Return the reply to a prompt. A failure is the fault of the text if the API answers a probe meanwhile."""
        prompt = replace(prompt, instructions=clean_text(prompt.instructions).text, data=clean_json(prompt.data))
        result = self._complete(prompt, budget)

        if isinstance(result, Failure) and not result.is_text_fault and self._client.should_ask_reason(result):
            # No dialect was accepted, so the reason that matters is that for the plainest call.
            dialect = self._dialect.plain if result.problem.code == REJECTION_CODE else self._dialect
            # A request that is too large for the model gets its reason only if the probe is as large.
            padding = _write_padding(len(prompt.instructions.encode()) + self._measure_probe_data(prompt))
            probe = replace(_BLANK_PROBE, instructions=padding)
            self._send(probe, dialect, budget, is_probe=True, is_blank=True)
        return result

    def is_responding(self) -> bool:
        """Return whether the API answers a call without any text, and log its reason if it doesn't. The call is sent
        during a pause too, and may end that, but not if the API has asked to wait."""
        if self._is_told_to_wait:
            return False
        result = self._send(_BLANK_PROBE, self._dialect, self.daily_budget, is_probe=True, is_blank=True)
        return isinstance(result, _Completion)

    def _complete[R: BaseModel](self, prompt: Prompt[R], budget: UsageBudget) -> R | Failure:
        dialect = self._dialect
        result = self._client.retry(partial(self._call, prompt, dialect, budget))
        if not isinstance(result, Failure) or not (result.problem.code in _UNCLEAR_CODES or result.is_forbidden):
            return result
        if result.problem.code == "LLM_LATE" and self.after_timeout == "stop":
            return result

        accepted_dialect = self._find_dialect(prompt, budget)
        if isinstance(accepted_dialect, Failure):
            # A refused parameter may have hidden the real cause, such as an empty account.
            is_hidden = result.is_unexplained and accepted_dialect.is_sent and not accepted_dialect.can_retry
            is_clearer = is_hidden and accepted_dialect.reason is Reason.UNAVAILABLE
            return replace(accepted_dialect if is_clearer else result, is_text_fault=False)
        if accepted_dialect == dialect:
            return _FLAGGED if result.is_forbidden else replace(result, is_text_fault=True)

        if refused := sorted(self._dialect.parameters - accepted_dialect.parameters):
            hint = "calls are sent without them until the next start"
            log.warning("language model refuses parameters", parameters=", ".join(refused), hint=hint)
        self._dialect = accepted_dialect
        return self._client.retry(partial(self._call, prompt, accepted_dialect, budget))

    def _find_dialect[R: BaseModel](self, prompt: Prompt[R], budget: UsageBudget) -> Dialect | Failure:
        """Return the dialect in which the server accepts a short text, or the failure if it accepts none. The probes
        have the prompt's instructions and schema, which a tenant may have written, so they are not blank."""
        padding = _write_padding(self._measure_probe_data(prompt))
        probe = replace(prompt, instructions=f"{prompt.instructions}\n\n{padding}", data="{}")

        def send_probe(dialect: Dialect) -> Failure | None:
            result = self._client.retry(partial(self._send, probe, dialect, budget, is_probe=True))
            return result if isinstance(result, Failure) else None

        return DialectSearch(send_probe).find(self._dialect)

    def _measure_probe_data[R: BaseModel](self, prompt: Prompt[R]) -> int:
        """Return the bytes that stand for the data in a probe.

        Servers such as vLLM reject a call if its input plus the limit of its output exceed their context. A probe that
        is smaller than any real call could pass, and all texts would be skipped as the cause.
        """
        return min(len(prompt.data.encode()), _SMALLEST_DATA_BYTES + self.options.context_characters)

    # One call

    def _call[R: BaseModel](self, prompt: Prompt[R], dialect: Dialect, budget: UsageBudget) -> R | Failure:
        with tracing.trace_model("chat", self.name, is_remote=True):
            completion = self._send(prompt, dialect, budget)
        if isinstance(completion, Failure):
            is_too_long = prompt.can_be_split and completion.problem.code == "LLM_LATE"
            return replace(completion, can_retry=False) if is_too_long else completion
        reply = _parse_reply(completion, prompt.reply)
        self.repeats_schema |= isinstance(reply, Failure) and reply.can_retry
        self.reply_count += not isinstance(reply, Failure)
        return reply

    @contextmanager
    def _join_queue(self) -> Iterator[int]:
        """Count a call as in flight, and provide its place among those that are. A server that answers one at a time
        begins with it only after the others, and that wait must not pass for a timeout of its text."""
        if not isinstance(client := self._client.load(), Failure):
            _ = client.chat.completions  # Calls that waited for this import together would leave in any order.
        with self._queue_lock:
            self._calls_in_flight += 1
            place = min(self._calls_in_flight, _MAX_QUEUE_PLACE)
        try:
            time.sleep((place - 1) * _QUEUE_GAP_SECONDS)
            yield place
        finally:
            with self._queue_lock:
                self._calls_in_flight -= 1

    def _send[R: BaseModel](
        self,
        prompt: Prompt[R],
        dialect: Dialect,
        budget: UsageBudget,
        *,
        is_probe: bool = False,
        is_blank: bool = False,
    ) -> _Completion | Failure:
        instructions = prompt.instructions
        parameters: dict[str, Any] = {dialect.limit_name: self.options.output_tokens}
        parameters |= {name: value for name, value in self._tuning.items() if name in dialect.parameters}
        if SCHEMA in dialect.parameters:
            json_schema = {"name": "reply", "strict": True, "schema": prompt.schema}
            parameters[SCHEMA] = {"type": "json_schema", "json_schema": json_schema}
        if self.repeats_schema or SCHEMA not in dialect.parameters:
            instructions += f"\n\nReply with JSON alone, of this JSON schema:\n{orjson.dumps(prompt.schema).decode()}"
        input_tokens = len((instructions + prompt.data).encode()) // BYTES_PER_TOKEN
        reserved_tokens = input_tokens + self.options.output_tokens
        if failure := budget.reserve(reserved_tokens, is_probe=is_probe):
            return failure
        estimate = ModelUsage(1, input_tokens, 0)
        with self._join_queue() as turns:
            result = self._client.request(
                lambda client, headers: client.chat.completions.with_streaming_response.create(
                    messages=[{"role": "system", "content": instructions}, {"role": "user", "content": prompt.data}],
                    model=self.name,
                    extra_body=parameters,
                    extra_headers=headers,
                    timeout=self.options.timeout_seconds * turns,
                ),
                lambda body: parse_completion(body, estimate),
                _EXTRA_BYTES + self.options.output_tokens * _BYTES_PER_OUTPUT_TOKEN,
                is_probe=is_probe,
                is_blank=is_blank,
                turns=turns,
            )
        if not isinstance(result, Failure) or result.is_sent:
            self._is_told_to_wait = isinstance(result, Failure) and result.retry_after > 0
        if isinstance(result, Failure):
            tracing.mark_failure(result.problem.code)
            budget.settle(reserved_tokens, estimate if result.is_billed else ModelUsage(int(result.is_sent)))
            if result.problem.code == "LLM_LATE" and self.after_timeout != "stop":
                log.warning("language model is late", problem=str(result.problem))  # What follows may take minutes.
            if result.problem.code == "LLM_LATE" and self.after_timeout != "retry":
                return replace(result, can_retry=False)
        else:
            usage = result.usage
            tracing.annotate(
                {"gen_ai.usage.input_tokens": usage.input_tokens, "gen_ai.usage.output_tokens": usage.output_tokens}
            )
            budget.settle(reserved_tokens, usage)
            _warn_if_cut(instructions + prompt.data, usage.input_tokens)
        return result


def _list_tuning(options: LanguageModelOptions) -> dict[str, float | str]:
    """Return the parameters that the settings don't leave to the API."""
    tuning: dict[str, float | str] = {}
    if options.temperature is not None:
        tuning[TEMPERATURE] = options.temperature
    if options.reasoning_effort != "auto":
        tuning[EFFORT] = options.reasoning_effort
    return tuning


def _write_padding(size: int) -> str:
    """Return the request of a probe, with about `size` bytes that mean nothing."""
    return f"{_PROBE_REQUEST} Ignore this padding:{' ok' * (size // BYTES_PER_TOKEN)}"


def _warn_if_cut(text: str, input_tokens: int) -> None:
    characters = len(re.sub(r"(.)\1{3,}", r"\1", text))  # An indentation or a rule is about one token.
    if _SMALLEST_CUT_PROMPT <= input_tokens < characters / _MAX_CHARACTERS_PER_TOKEN:
        log.warning("prompt probably cut off", characters=len(text), tokens_read=input_tokens, hint=_ENLARGE_CONTEXT)


def parse_completion(body: bytes, estimate: ModelUsage, names: ApiNames = _NAMES) -> _Completion | Failure:
    """Return the text of a response. Its usage is estimated if the API doesn't report it."""
    try:
        response = orjson.loads(body)
        choice = response["choices"][0]
        # Gemini adds its reason after a colon.
        is_refused = str(choice.get("finish_reason")).startswith("content_filter") or choice["message"].get("refusal")
        text = "" if is_refused else choice["message"]["content"] or ""
        if isinstance(text, list):  # Mistral's reasoning models send their thoughts as parts of another type.
            text = "".join(part["text"] for part in text if part["type"] == "text")
    except orjson.JSONDecodeError, LookupError, TypeError, AttributeError:
        text = None
    if not isinstance(text, str):
        what = f"the response of the {names.title} has no text"
        hint = "check that this is an API for chat completions"
        return Failure(names.problem("ANSWER", what, hint), can_retry=True, is_billed=True)
    match response.get("usage"):
        case {"prompt_tokens": int(input_tokens), "completion_tokens": int(output_tokens)} if (
            input_tokens >= 0 and output_tokens >= 0
        ):
            if isinstance(total := response["usage"].get("total_tokens"), int):  # Only this has Gemini's thinking.
                output_tokens = max(output_tokens, total - input_tokens)
            usage = ModelUsage(1, input_tokens, output_tokens)
        case _:
            usage = replace(estimate, output_tokens=len(text.encode()) // BYTES_PER_TOKEN)
    return _Completion(text, "content_filter" if is_refused else str(choice.get("finish_reason")), usage)


def _parse_reply[R: BaseModel](completion: _Completion, reply: type[R]) -> R | Failure:
    """Return the reply in a text. Some models write their thoughts before it, or put it into a code block."""
    if completion.finish_reason == "content_filter":
        return _FLAGGED
    if completion.finish_reason == "length":
        hint = "raise `llm.output_tokens`, or lower `llm.request_characters`"
        return Failure(_NAMES.problem("CUT", "the reply of the language model was cut off", hint), is_text_fault=True)
    text = completion.text.strip()
    if not text.startswith("{"):
        text = text.rpartition("</think>")[2]
    match = re.search(r"\{.*\}", text, re.DOTALL)
    try:
        return reply.model_validate_json(match[0] if match else text, strict=True)
    except ValidationError as error:
        # The message of the library quotes the reply.
        first = error.errors(include_url=False, include_context=False, include_input=False)[0]
        location = first["loc"][:-1] if first["type"] == "extra_forbidden" else first["loc"]
        place = ".".join(map(str, location))
        what = f"is invalid at `{place}`" if place else "is not JSON" if text.strip() else "is empty"
        hint = "if this happens often, choose another `llm.model`"
        problem = _NAMES.problem("REPLY", f"the reply of the language model {what}", hint)
        return Failure(problem, can_retry=True, is_text_fault=True)
