"""Check the models by using each on one sentence. A model behind an API is called, which may cost a little money."""

from collections.abc import Iterator

from engine.runtime.clock import SystemClock
from memql.errors import Refusal
from server.config.attachment_reader_choice import create_attachment_readers
from server.config.embedder_choice import create_embedder, end_requests
from server.config.fact_extractor_choice import (
    create_fact_extractor,
    create_parser,
    describe_parser_remedy,
    describe_untested_parser,
)
from server.config.settings import Settings
from server.diagnosis.finding import Finding, describe_problem
from server.installation import program_name

_SENTENCE = "I moved to Porto last week."


def check_embedder(settings: Settings) -> Iterator[Finding]:
    one_attempt = settings.model_copy(update={"embedding": settings.embedding.model_copy(update={"attempts": 1})})
    embedder, install = create_embedder(one_attempt, SystemClock()), f"run `{program_name()} setup`"
    if settings.embedder == "multilingual":
        install = f"run `{program_name()} setup --set embedder=multilingual`, or start the server"
    if embedder is None:
        message = "there is no embedding model, so searches use words alone"
        yield Finding("ok", message) if settings.embedder == "none" else Finding("warning", message, install)
        return
    result = embedder.embed([_SENTENCE])
    end_requests(embedder)
    if isinstance(result, Refusal):
        remedy = "check the settings in `embedding`" if settings.embedder == "openai" else install
        yield describe_problem(result.problems[0], remedy)
    else:
        yield Finding("ok", f"{embedder.model} embeds texts")


def check_parser(settings: Settings) -> Iterator[Finding]:
    parser, install = create_parser(settings), describe_parser_remedy()
    if parser is None:
        message = "there is no parser, and rules find only a few facts"
        yield Finding("ok", message) if settings.fact_extractor == "rules" else Finding("warning", message, install)
    elif isinstance(result := parser.parse([_SENTENCE]), Refusal):
        yield describe_problem(result.problems[0], install)
    elif warning := describe_untested_parser(parser):
        yield Finding("warning", warning, install)
    else:
        yield Finding("ok", "the parser reads sentences")


def check_language_model(settings: Settings) -> Iterator[Finding]:
    yield from _check_fact_model(settings)
    for reader in create_attachment_readers(settings, SystemClock()):
        failure = reader.probe()
        end_requests(reader)
        if failure:
            yield describe_problem(failure.problem, f"check the settings in `{reader.names.table}`")
        else:
            yield Finding("ok", f"{reader.model} takes {reader.kind} data")


def _check_fact_model(settings: Settings) -> Iterator[Finding]:
    clock = SystemClock()
    extractor = create_fact_extractor(
        settings.model_copy(update={"llm": settings.llm.model_copy(update={"attempts": 1})}), clock
    )
    if extractor is None:
        return
    extractor.model.after_timeout = "stop"
    result = extractor.extract_text(_SENTENCE, "Ada", clock.now())
    end_requests(extractor)
    if isinstance(result, Refusal):
        yield describe_problem(result.problems[0], "check the settings in `llm`, and MEMQL_LLM_KEY")
    elif not result.facts:
        message = f"{settings.llm.model} responds, but finds no fact in a simple sentence"
        yield Finding("warning", message, f"compare it with others by `{program_name()} model measure`")
    else:
        yield Finding("ok", f"{settings.llm.model} finds facts")
