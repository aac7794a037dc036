"""The command `memql setup`: install the models that a package can't bring along."""

from functools import partial

import typer

from server.cli.embedder import install_local_embedder
from server.cli.options import SettingsOptions, exit_with_problems
from server.cli.parser import install_parser


def set_up(options: SettingsOptions) -> None:
    """Download the models that the settings need. Run it once after installing MemQL as a package.

    By default, these are MiniLM (91 MB) and the parser's model (13 MB). MiniLM also reads messages, so it is installed
    beside any other embedder. Models that are there already are kept, and one that fails doesn't stop the others.
    Prints their directories. Without a network, use [bold]--from[/bold] of memql embedder install and memql parser
    install.

    [bold]memql setup --set embedder=multilingual[/bold]
    """
    settings, steps = options.settings, {}
    if settings.embedder != "none":
        steps["MiniLM"] = partial(install_local_embedder, settings.model_copy(update={"embedder": "minilm"}))
    if settings.embedder == "multilingual":
        steps["the multilingual model"] = partial(install_local_embedder, settings)
    if settings.fact_extractor != "rules":
        steps["the parser's model"] = partial(install_parser, options)
    failures = []
    for name, install in steps.items():
        try:
            install()
        except typer.Exit:  # It has printed the reason.
            failures.append(name)
    if failures:
        exit_with_problems([f"{' and '.join(failures)} could not be installed"])
    typer.echo("MemQL is set up. A running server uses new models from its next start.", err=True)
