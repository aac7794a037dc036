"""The providers that the setting `language_model` names."""

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

from memql.errors import Problem


class Provider(NamedTuple):
    """Defaults for the table `llm`. `key_variable` is the provider's usual variable for its key, if it needs one.
    `options` are those that differ from the common defaults. `reasoning_effort` is the least that `model` takes, and
    is not used for others: it could be refused, or make them think."""

    base_url: str
    model: str
    key_variable: str = ""
    options: Mapping[str, float] = MappingProxyType({})
    reasoning_effort: str = "auto"


_OLLAMA_OPTIONS = {
    "temperature": 0.6,
    # On a laptop the context has 4,096 tokens, of which the instructions take half.
    "request_characters": 2_000,
    "context_characters": 1_000,
    # A long event is read as far as with larger calls.
    "calls_per_segment": 120,
    "tokens_per_segment": 600_000,
}
PROVIDERS = {
    "openai": Provider("https://api.openai.com/v1", "gpt-4.1-mini", "OPENAI_API_KEY"),
    "gemini": Provider(
        "https://generativelanguage.googleapis.com/v1beta/openai",
        "gemini-flash-latest",
        "GEMINI_API_KEY",
        reasoning_effort="low",
    ),
    "ollama": Provider("http://127.0.0.1:11434/v1", "qwen3:8b", options=_OLLAMA_OPTIONS, reasoning_effort="none"),
}


def check_model_choice(name: str, value: object, origin: str) -> Problem | None:
    """Return the problem with a value of the setting `name`, if it chooses a language model in a wrong way."""
    if name == "fact_extractor" and value == "openai":
        message = "`fact_extractor` can't be openai: only `language_model` turns a language model on"
        hint = (
            'remove it, and set `language_model = "openai"` (MEMQL_LANGUAGE_MODEL); for another API that is compatible '
            "with OpenAI's, keep `llm.base_url` and `llm.model` too"
        )
        return Problem("SETTING_INVALID", message, origin, hint)

    if name == "language_model" and value and find_provider(str(value)) is None:
        message = f"`language_model` must begin with one of {', '.join(PROVIDERS)}, not {value!r}"
        return Problem("SETTING_INVALID", message, origin, "such as `openai` or `ollama:qwen3:8b`; empty for no model")
    return None


def find_provider(language_model: str) -> Provider | None:
    return PROVIDERS.get(language_model.partition(":")[0])


def expand_language_model(values: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the values of settings with those for which their `language_model` stands."""
    language_model = str(values.get("language_model", ""))
    if (provider := find_provider(language_model)) is None:
        return values

    table = {"base_url": provider.base_url, "model": provider.model, **provider.options, **dict(values.get("llm", {}))}
    if model := language_model.partition(":")[2]:
        table["model"] = model
    if table["model"] == provider.model:
        table.setdefault("reasoning_effort", provider.reasoning_effort)
    return {**values, "llm": table}


def find_key_variable(base_url: str) -> str:
    """Return the provider's own variable for the key of the API at that address; empty if there is none."""
    return next((each.key_variable for each in PROVIDERS.values() if each.base_url == base_url.rstrip("/")), "")
