"""The commands `memql parser`: install the parser's model, and try it. They open no tenant, so a server may run at the
same time."""

import sys
from pathlib import Path
from typing import Annotated

import typer

from server.cli.data_directory import create_data_directory_above
from server.cli.model import AuthorOption, TextArgument, print_facts
from server.cli.options import SettingsOptions, exit_with_problems
from server.cli.output import FormatOption, abbreviate_home

_TIMEOUT_SECONDS = 15


def install_parser(
    options: SettingsOptions,
    source: Annotated[
        Path | None,
        typer.Option("--from", metavar="PATH", help="A folder with the model. Default: download it."),
    ] = None,
    if_enabled: Annotated[
        bool, typer.Option("--wanted", help="Do nothing if the settings choose rules to find facts.")
    ] = False,
) -> None:
    """Install the model of the parser, which finds names and facts in English texts on this machine.

    It is spaCy's en_core_web_sm 3.8.0 (13 MB), checked by digests. It is taken from the Python package of that name,
    from conda-forge if micromamba, mamba or conda is on PATH, or from its makers' release on GitHub, and replaces
    another version. If all fail, an older version comes from Hugging Face. Prints the directory of the model. Without a
    network, copy the model's folder to this machine, and pass it to [bold]--from[/bold].

    [bold]memql parser install --from ~/models/en_core_web_sm-3.8.0[/bold]
    """
    settings = options.settings
    if if_enabled and settings.fact_extractor == "rules":
        return
    from engine.text.parsing.model_install import find_model, install
    from engine.text.parsing.parser import Parser
    from server.config.fact_extractor_choice import describe_untested_parser
    from server.installation import program_name

    model = None if source else find_model(settings.parser_directory)
    is_usable = model is not None and not Parser(model).untested_model and Parser(model).load() is None
    typer.echo(model if is_usable else settings.parser_directory)
    sys.stdout.flush()
    if is_usable:
        typer.echo("The parser is installed.", err=True)
        return
    create_data_directory_above(settings, settings.parser_directory)
    if refusal := install(
        settings.parser_directory, lambda step: typer.echo(f"Parser: {step}", err=True), _download, source
    ):
        exit_with_problems(refusal.problems)
    typer.echo(f"The parser is installed in {abbreviate_home(settings.parser_directory)}.", err=True)
    if warning := describe_untested_parser(Parser(settings.parser_directory)):
        typer.echo(f"Warning: {warning}.", err=True)
    typer.echo(
        f"If you have messages already, start the server again and run `{program_name()} consolidate`.", err=True
    )


def _download(url: str, max_bytes: int) -> bytes | str:
    import httpx

    from server.config.trusted_certificates import create_tls_context

    content = bytearray()
    try:
        context = create_tls_context()
        with httpx.stream("GET", url, follow_redirects=True, timeout=_TIMEOUT_SECONDS, verify=context) as response:
            if not response.is_success:
                return f"status {response.status_code}"
            for chunk in response.iter_bytes():
                content += chunk
                if len(content) > max_bytes:
                    return f"more than {max_bytes:,} bytes"
    except (httpx.HTTPError, ImportError, ValueError) as error:  # The last two are for unsupported proxies.
        return type(error).__name__
    return bytes(content)


def try_parser(
    options: SettingsOptions, text: TextArgument, author: AuthorOption = "Ada", output_format: FormatOption = "table"
) -> None:
    """Print the facts that the parser finds in a text. Nothing is stored.

    [bold]memql parser try "My sister Mina teaches chemistry in Graz."[/bold]
    """
    from engine.runtime.clock import SystemClock
    from engine.text.fact_conversion import create_event
    from engine.text.parsing.extractor import ParserFactExtractor
    from memql.errors import Refusal
    from server.config.fact_extractor_choice import MISSING_PARSER, create_parser

    parser = create_parser(options.settings.model_copy(update={"fact_extractor": "auto"}))
    if parser is None:
        exit_with_problems([MISSING_PARSER])
    event = create_event(text, author, SystemClock().now())
    extraction = ParserFactExtractor(parser).extract([event], {event.id}, [author])
    if isinstance(extraction, Refusal):
        exit_with_problems(extraction.problems)
    print_facts(extraction.facts, text, output_format)
