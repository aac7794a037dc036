"""Create the fact extractor and the parser that the settings select.

No model is loaded, and no call is sent, before the first extraction.
"""

import os
from collections.abc import Mapping
from dataclasses import fields, replace
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from memql.errors import Problem
from server.config.embedder_choice import find_key
from server.config.listener import is_local
from server.config.llm_providers import find_key_variable
from server.installation import program_name

if TYPE_CHECKING:
    from engine.memory.llm.language_model import LanguageModel
    from engine.memory.llm.model_extractor import ModelFactExtractor
    from engine.runtime.clock import Clock
    from engine.text.fact_extractor import FactExtractor
    from engine.text.parsing.parser import Parser
    from server.config.settings import Settings

MISSING_PARSER = "the parser's model is not installed: run `memql parser install`"
MISSING_PARSER_NOTICE = (
    "the server has no parser and finds only a few facts: `memql parser install`, start it again, and "
    "`memql consolidate` reads the earlier messages"
)
"""A notice of searches. Clients recognize it by its first five words."""
_APIS_THAT_SHOW_SCHEMAS = (
    "https://api.openai.com/", "https://api.anthropic.com/", "https://generativelanguage.googleapis.com/",
)  # fmt: skip
_LOCAL_TIMEOUT_SECONDS = 300
"""A model of 1.7 billion parameters took 262 seconds for its first call on one thread."""


def create_parser(settings: Settings) -> Parser | None:
    """Create the parser, unless rules are chosen or its model is missing. If the parser is chosen by name, events wait
    for its model instead."""
    from engine.text.parsing.model_install import find_model
    from engine.text.parsing.parser import Parser

    if settings.fact_extractor == "rules":
        return None
    directory = find_model(settings.parser_directory)
    if directory is None and settings.fact_extractor != "parser":
        return None
    return Parser(directory or settings.parser_directory)


def describe_untested_parser(parser: Parser) -> str | None:
    """Return a warning if the parser's model is not the tested one."""
    from engine.text.parsing.model_files import TESTED_VERSION

    model = parser.untested_model
    return model and f"the parser's model is {model}, which may miss facts that the tested {TESTED_VERSION} finds"


def describe_parser_remedy() -> str:
    """Return what to do about a missing or untested model."""
    program = program_name()
    return f"run `{program} setup`, start the server again, and read earlier messages with `{program} consolidate`"


def choose_fact_extractor(settings: Settings, clock: Clock, parser: Parser | None) -> FactExtractor:
    """Return what finds facts: the language model of the settings, or else the parser, or else rules."""
    from engine.text.parsing.extractor import ParserFactExtractor
    from engine.text.rule_extractor import RuleFactExtractor

    by_parser = ParserFactExtractor(parser) if parser else None
    return create_fact_extractor(settings, clock, fallback=by_parser) or by_parser or RuleFactExtractor()


def create_fact_extractor(
    settings: Settings,
    clock: Clock,
    environ: Mapping[str, str] = os.environ,
    fallback: FactExtractor | None = None,
) -> ModelFactExtractor | None:
    """Create the extractor with the language model of the settings, or return None if they choose none."""
    if not settings.has_language_model:
        return None
    from engine.memory.llm.model_extractor import ModelFactExtractor

    return ModelFactExtractor(
        create_language_model(settings, clock, environ), clock, settings.llm.instructions, fallback
    )


def find_model_problems(settings: Settings, environ: Mapping[str, str] = os.environ) -> list[Problem]:
    """Return a problem if the language model lacks its key. Only the log of a server would tell otherwise."""
    variable = find_key_variable(settings.llm.base_url)
    if settings.has_language_model and variable and not find_key("MEMQL_LLM_KEY", settings.llm.base_url, environ):
        message = f"the language model `{settings.language_model}` needs a key"
        return [Problem("SETTING_INVALID", message, "language_model", f"put it into the variable {variable}")]
    return []


def create_language_model(settings: Settings, clock: Clock, environ: Mapping[str, str] = os.environ) -> LanguageModel:
    """Create the model of the table `[llm]`. The caller has checked that the settings turn it on."""
    from engine.memory.llm.language_model import LanguageModel, LanguageModelOptions

    config = settings.llm
    options = LanguageModelOptions(
        **{field.name: getattr(config, field.name) for field in fields(LanguageModelOptions)}
    )
    is_local_model = _is_on_this_machine(config.base_url)
    if is_local_model and "timeout_seconds" not in config.model_fields_set:
        options = replace(options, timeout_seconds=_LOCAL_TIMEOUT_SECONDS)
    model = LanguageModel(options, clock, find_key("MEMQL_LLM_KEY", config.base_url, environ))
    if is_local_model:  # Another attempt would wait behind the first, and be no faster.
        model.after_timeout = "probe"
    # llama.cpp and Ollama only constrain the output by a schema. They may well run on another machine.
    model.repeats_schema = not config.base_url.startswith(_APIS_THAT_SHOW_SCHEMAS)
    return model


def _is_on_this_machine(url: str) -> bool:
    try:
        return is_local(urlsplit(url).hostname or "")
    except ValueError:  # The first call reports it.
        return False
