"""The commands `memql model try` and `memql model measure`: find facts with the language model of the settings. They
open no tenant, so a server may run at the same time."""

import sys
import threading
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.data_directory import show_progress
from server.cli.options import SettingsOptions, exit_with_problems
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from engine.memory.llm.measurement import Measurement
    from engine.text.fact_extractor import ExtractedFact, FactExtractor

TextArgument = Annotated[str, typer.Argument(metavar="TEXT", help="What somebody says.")]
AuthorOption = Annotated[str, typer.Option(metavar="NAME", help="Who says it.")]
TypesOption = Annotated[
    str | None,
    typer.Option(metavar="FILE.graphql", help="Print what the text would fill of these types with @extract instead."),
]
_SILENT_SECONDS = 15


def try_model(
    options: SettingsOptions,
    text: TextArgument,
    author: AuthorOption = "Ada",
    types: TypesOption = None,
    output_format: FormatOption = "table",
) -> None:
    """Print the facts that the language model finds in a text, and what the calls cost.

    Nothing is stored. The model is called, which may cost money. The key of its API is read from the variable
    MEMQL_LLM_KEY.

    [bold]memql model try "I moved to Porto last week." --set language_model=openai:gpt-4.1-mini[/bold]
    """
    from engine.runtime.clock import SystemClock
    from engine.text.fact_conversion import create_event
    from memql.errors import Refusal
    from server.config.fact_extractor_choice import create_fact_extractor
    from server.config.log_format import configure_logging

    configure_logging(options.settings.log_format, "warning", sys.stderr)
    clock = SystemClock()
    extractor = create_fact_extractor(options.settings, clock)
    if extractor is None:
        exit_with_problems(["facts are found on this machine: set `language_model` to openai, gemini or ollama"])
    extractor.model.after_timeout = "stop"
    note = f"waiting up to {extractor.model.options.timeout_seconds:g} seconds for the model (`llm.timeout_seconds`)"
    timer = threading.Timer(_SILENT_SECONDS, print_note, [note])
    timer.start()
    try:
        if types is not None:
            from server.cli.model_claims import print_claims

            print_claims(extractor, types, create_event(text, author, clock.now()), output_format)
            return
        extraction = extractor.extract_text(text, author, clock.now())
    finally:
        timer.cancel()
    if isinstance(extraction, Refusal):
        if extraction.problems[0].code == "LLM_BUSY":
            extractor.model.is_responding()  # This logs the API's own reason, for which a server would wait longer.
        exit_with_problems(extraction.problems)
    print_facts(extraction.facts, text, output_format)
    usage = extraction.usage
    typer.echo(
        f"{extractor.method}. Facts: {len(extraction.facts)}, calls: {usage.calls}, "
        f"input tokens: {usage.input_tokens:,}, output tokens: {usage.output_tokens:,}",
        err=True,
    )
    if extraction.rejections:
        counts = Counter(str(replace(problem, place="")) for problem in extraction.rejections)  # There is no event.
        exit_with_problems([line if count == 1 else f"{line}, {count} times" for line, count in counts.items()])


def measure_model(
    options: SettingsOptions,
    first: Annotated[int | None, typer.Option(min=1, metavar="N", help="Read only the first N messages.")] = None,
    details: Annotated[bool, typer.Option("--details", help="Also print the facts that have no label.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Measure the language model, the parser and the rules on labelled messages that come with MemQL.

    Nothing is stored. If the settings choose a model, it is called once for each of up to 40 messages, which may cost
    money. Recall is the share of the labelled facts that are found, and precision the share of all facts that have a
    label.

    [bold]memql model measure --first 10 --set language_model=openai:gpt-4.1-mini[/bold]
    """
    from engine.memory.llm.measurement import measure_extractor, read_labelled_messages
    from engine.runtime.clock import SystemClock
    from engine.text.parsing.extractor import ParserFactExtractor
    from engine.text.rule_extractor import RuleFactExtractor
    from memql.errors import Refusal
    from server.config.fact_extractor_choice import MISSING_PARSER, create_fact_extractor, create_parser
    from server.config.log_format import configure_logging

    configure_logging(
        options.settings.log_format, "error", sys.stderr
    )  # Rejections are counted, and printed at the end.
    clock, messages = SystemClock(), list(read_labelled_messages())[:first]
    model = create_fact_extractor(options.settings, clock)
    parser = create_parser(options.settings.model_copy(update={"fact_extractor": "auto"}))
    if model is None:
        print_note("no language model is measured: set `language_model` to openai, gemini or ollama")
    if parser is None:
        print_note(MISSING_PARSER)
    extractors: list[FactExtractor | None] = [
        model,
        ParserFactExtractor(parser) if parser else None,
        RuleFactExtractor(),
    ]
    rows = []
    for extractor in filter(None, extractors):
        started_at = clock.monotonic()
        with show_progress(extractor.method) as on_progress:
            result = measure_extractor(extractor, messages, on_progress)
        if isinstance(result, Refusal):
            exit_with_problems(result.problems)
        rows.append(
            {"method": extractor.method, **_summarize(result), "seconds": round(clock.monotonic() - started_at)}
        )
        _print_notes(extractor.method, result, details=details)
    print_rows(rows, output_format)


def _summarize(result: Measurement) -> dict[str, float | None]:
    return {
        "messages": result.messages, "labels": result.expected, "found": result.found, "facts": result.facts,
        "right": result.right, "recall": round(result.found / result.expected, 2) if result.expected else None,
        "precision": round(result.right / result.facts, 2) if result.facts else None,
        "rejected": len(result.rejections), "tokens": result.usage.input_tokens + result.usage.output_tokens,
    }  # fmt: skip


def _print_notes(method: str, result: Measurement, *, details: bool) -> None:
    for message, count in Counter(problem.message for problem in result.rejections).most_common():
        print_note(f"{method}, {count} rejected: {message}")
    for event, fact in result.unlabelled if details else ():
        statement = f"{fact.subject} | {'not ' if fact.negated else ''}{fact.predicate} | {fact.object}"
        print_note(f"{method}, no label: {statement!r} from {event.properties['content']!r}")


def print_facts(facts: Sequence[ExtractedFact], text: str, output_format: FormatOption) -> None:
    """Print the facts of a text, without the columns that are empty."""
    from memql.types.values import iso

    columns = ("subject", "predicate", "qualifier", "object", "negated", "text", "confidence")
    times = ("valid_from", "valid_to", "happened_from", "happened_to")
    rows = []
    for fact in facts:
        moments = {name: getattr(fact, name) for name in times}
        rows.append(
            {name: getattr(fact, name) for name in columns}
            | {name: None if moment is None else iso(moment) for name, moment in moments.items()}
            | {"quote": text[fact.start : fact.end]}
        )
    print_rows(rows, output_format, [name for name in rows[0] if any(row[name] for row in rows)] if rows else ())
