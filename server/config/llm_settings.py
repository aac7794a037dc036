"""Settings of the language model: the table `llm`."""

from typing import Literal

from pydantic import BaseModel, ConfigDict, Field


class LanguageModelSettings(BaseModel):
    """The language model that finds facts in events, and limits on its use."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    base_url: str = Field("https://api.openai.com/v1", min_length=1)
    """The API that `language_model` uses; any that is compatible with OpenAI's, such as a local Ollama at
    http://127.0.0.1:11434/v1. Its key is read from the variable MEMQL_LLM_KEY, or from OPENAI_API_KEY or
    GEMINI_API_KEY for these providers."""
    model: str = Field("gpt-4.1-mini", min_length=1)
    """Model that the API uses."""
    instructions: str = Field("", max_length=4_000)
    """What the model is told about the facts to find, for all tenants, such as "Keep order numbers and deadlines"."""
    read_all: bool = False
    """Send every message to the model, and whole. By default, those that surely tell nothing are passed over, and long
    pastes and replies are shortened, unless there are instructions or declared kinds."""
    verdicts: Literal["apply", "propose"] = "apply"
    """What becomes of the model's verdict that a fact has ended, or that two facts or entities are one: it is applied
    and can be undone, or it is a proposal until somebody accepts it."""
    search_seconds: float = Field(10, gt=0)
    """Maximum time that a search or context with `arbitrate` waits for the model. It then answers without it."""
    temperature: float | None = Field(None, ge=0, le=2)
    """Temperature of the model; with none the API chooses it. 0 gives the most repeatable facts, but makes some models,
    such as Qwen3, repeat themselves endlessly."""
    reasoning_effort: Literal["auto", "none", "minimal", "low", "medium", "high", "xhigh"] = "auto"
    """How much the model thinks before each reply, which takes time and tokens. With auto the API chooses. The default
    models of `language_model` get none (ollama) and low (gemini). If the API refuses the value, it is left out, with a
    warning."""
    request_characters: int = Field(12_000, ge=100)
    """Maximum length of the texts in which one call finds facts. Longer ones take several calls, since models
    overlook more in long texts."""
    context_characters: int = Field(4_000, ge=0)
    """Maximum length of the earlier texts that a call gets, to understand what "she" or "there" means."""
    output_tokens: int = Field(8_000, ge=100)
    """Maximum length of a reply: some 60 facts. Models that think before they reply need more."""
    timeout_seconds: float = Field(120, gt=0)
    """Timeout of a call. For an API on this machine the default is 300, and no further attempt follows a timeout.
    A call gets this time again for each one in flight before it, since some servers answer one at a time."""
    attempts: int = Field(3, ge=1, le=20)
    """Attempts while the API is busy, slow or failing, or the model's reply is invalid. The wait doubles with each."""
    wait_seconds: float = Field(20, ge=0)
    """Maximum wait between two attempts. If the API demands a longer one, calls pause until then."""
    breaker_failures: int = Field(5, ge=1)
    """Consecutive failures after which the circuit breaker opens: calls then fail at once."""
    rest_seconds: float = Field(30, ge=0)
    """Time for which the circuit breaker stays open, before one call tests whether the API has recovered."""
    calls_per_segment: int = Field(20, ge=1)
    """Maximum number of calls for one segment, with all attempts: the events that are read together, or one long
    event. Several events are then read in halves; the rest of a single one is skipped, and logged."""
    tokens_per_segment: int = Field(200_000, ge=1_000)
    """Maximum number of tokens, input and output, for one segment."""
    calls_per_day: int = Field(5_000, ge=1)
    """Maximum number of calls in a day (UTC), for all tenants, so that a runaway client does not end up on the bill.
    Further events wait for the next day. The processes of a server share it, but each node of a cluster has all."""
    tokens_per_day: int = Field(10_000_000, ge=1_000)
    """Maximum number of tokens in a day (UTC), shared like `calls_per_day`. It starts at 0 with each process."""
