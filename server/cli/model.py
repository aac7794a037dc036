"""The command `memql model try`: find the facts in a text with the language model of the settings. It opens no tenant,
so a server may run at the same time."""

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.options import SettingsOptions, exit_with_problems
from server.cli.output import FormatOption, print_rows

if TYPE_CHECKING:
    from engine.text.fact_extractor import ExtractedFact

TextArgument = Annotated[str, typer.Argument(metavar="TEXT", help="What somebody says.")]
AuthorOption = Annotated[str, typer.Option(metavar="NAME", help="Who says it.")]


def try_model(
    options: SettingsOptions,
    text: TextArgument,
    author: AuthorOption = "Ada",
    output_format: FormatOption = "table",
) -> None:
    """Print the facts that the language model finds in a text, and what the calls cost.

    Nothing is stored. The model is called, which may cost money. The key of its API is read from the variable
    MEMQL_LLM_KEY.

    [bold]memql model try "I moved to Porto last week." --set fact_extractor=openai --set llm.model=gpt-4.1-mini[/bold]
    """
    from engine.clock import SystemClock
    from memql.errors import Refusal
    from server.config.fact_extractor_choice import create_fact_extractor

    clock = SystemClock()
    extractor = create_fact_extractor(options.settings, clock)
    if extractor is None:
        exit_with_problems(["facts are found on this machine: set `fact_extractor` to openai to use a language model"])
    extraction = extractor.extract_text(text, author, clock.now())
    if isinstance(extraction, Refusal):
        exit_with_problems(extraction.problems)
    print_facts(extraction.facts, text, output_format)
    usage = extraction.usage
    typer.echo(
        f"{extractor.method}. Facts: {len(extraction.facts)}, calls: {usage.calls}, "
        f"input tokens: {usage.input_tokens:,}, output tokens: {usage.output_tokens:,}",
        err=True,
    )
    if extraction.rejections:
        exit_with_problems([replace(problem, place="") for problem in extraction.rejections])  # There is no event.


def print_facts(facts: "Sequence[ExtractedFact]", text: str, output_format: FormatOption) -> None:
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
