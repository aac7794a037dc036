"""The commands `memql embedder`: install the embedding model, show its status, and try it. They open no tenant, so a
server may run at the same time."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from server.cli.data_directory import create_data_directory_above
from server.cli.options import SettingsOptions, exit_with_problems
from server.cli.output import FormatOption, abbreviate_home, create_progress_bar, print_rows

if TYPE_CHECKING:
    from engine.embedding.minilm_install import ProgressCallback
    from server.config.settings import Settings


def install_embedder(
    options: SettingsOptions,
    source: Annotated[
        Path | None,
        typer.Option("--from", metavar="PATH", help="A folder with the model. Default: download it."),
    ] = None,
    if_enabled: Annotated[
        bool, typer.Option("--wanted", help="Do nothing if the settings choose another embedder, or none.")
    ] = False,
) -> None:
    """Install MiniLM, an embedding model that runs on this machine.

    The default is small (91 MB) and for English. With the setting embedder = multilingual, a model for 50 languages is
    installed (480 MB). It is downloaded from Hugging Face, and its files are checked against the SHA-256 of the
    published ones. Prints the directory of the model. HF_ENDPOINT selects a mirror. Without a network, copy the folder
    of sentence-transformers' all-MiniLM-L6-v2 or paraphrase-multilingual-MiniLM-L12-v2 to this machine, and pass it to
    [bold]--from[/bold].

    [bold]memql embedder install --from ~/models/all-MiniLM-L6-v2[/bold]
    """
    from server.config.embedder_choice import LOCAL_EMBEDDERS

    if not if_enabled or options.settings.embedder in LOCAL_EMBEDDERS:
        install_local_embedder(options.settings, source)


def install_local_embedder(settings: Settings, source: Path | None = None) -> None:
    """Install the local model that the settings select, unless it is there. Exit if that fails."""
    from engine.embedding.minilm import check_installation
    from engine.embedding.minilm_install import install
    from server.config.embedder_choice import create_local_embedder

    embedder = create_local_embedder(settings)
    directory, model = embedder.directory, embedder.published
    typer.echo(directory)
    sys.stdout.flush()
    if not check_installation(directory, model):
        typer.echo(f"{model.title} is installed.", err=True)
        return
    create_data_directory_above(settings, directory)
    with _show_progress(model.title) as on_progress:
        refusal = install(directory, on_progress, source, model)
    if refusal:
        exit_with_problems(refusal.problems)
    typer.echo(f"{model.title} is installed in {abbreviate_home(directory)}.", err=True)


def show_status(options: SettingsOptions, output_format: FormatOption = "table") -> None:
    """Show which embedder the settings choose, and whether it works.

    MiniLM is loaded for this; an API is not called.

    [bold]memql embedder status --set embedder=openai[/bold]
    """
    from engine.embedding.minilm import MiniLM
    from engine.runtime.clock import SystemClock
    from server.config.embedder_choice import create_embedder, embedder_status, warm_up

    settings = options.settings
    embedder = create_embedder(settings, SystemClock())
    warm_up(embedder)
    status = embedder_status(settings, embedder)
    location = str(embedder.directory) if isinstance(embedder, MiniLM) else settings.embedding.base_url
    print_rows(
        [
            {
                "embedder": settings.embedder,
                "state": status.state,
                "model": status.model,
                "width": embedder.width if embedder else None,
                "at": location if embedder else None,
            }
        ],
        output_format,
    )
    if status.problem:
        exit_with_problems([status.problem])


def try_embedder(
    options: SettingsOptions,
    texts: Annotated[list[str], typer.Argument(metavar="TEXT...", help="Two or more texts.")],
    output_format: FormatOption = "table",
) -> None:
    """Embed texts and show how similar they are.

    The cosine similarity is 1 for the same meaning, and with MiniLM near 0 for unrelated texts. If an API is
    configured, it is called, which may cost money.

    [bold]memql embedder try "I drink tea" "green tea for me" "the roof leaks"[/bold]
    """
    from engine.runtime.clock import SystemClock
    from memql.errors import Refusal
    from server.config.embedder_choice import create_embedder, embedder_status

    settings = options.settings
    embedder = create_embedder(settings, SystemClock())
    if embedder is None:
        exit_with_problems(
            [embedder_status(settings, None).problem or "there is no embedder: the setting `embedder` is none"]
        )
    vectors = embedder.embed(texts)
    if isinstance(vectors, Refusal):
        exit_with_problems(vectors.problems)
    cosines = (vectors @ vectors.T).round(3).tolist()
    names = [str(number) for number in range(1, len(texts) + 1)]
    rows = zip(names, texts, cosines, strict=True)
    print_rows(
        [{"": name, **dict(zip(names, row, strict=True)), "text": text} for name, text, row in rows], output_format
    )


@contextmanager
def _show_progress(title: str) -> Iterator[ProgressCallback]:
    """Show a progress bar on a terminal, or else print a line for each step."""
    from rich.progress import DownloadColumn

    printed_steps = set()
    with create_progress_bar(DownloadColumn()) as bar:
        task = bar.add_task("starting", total=None)

        def update(step: str, current: int, total: int) -> None:
            bar.update(task, description=f"{title}: {step}", completed=current, total=total or None)
            if bar.disable and step not in printed_steps:
                printed_steps.add(step)
                size = f" ({total / 1e6:.0f} MB)" if total else ""
                typer.echo(f"{title}: {step}{size}", err=True)

        yield update
