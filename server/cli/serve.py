"""The command `memql serve`: serve the tenants of a data directory."""

import os
import signal
import sys
import threading
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from server import __version__
from server.cli.data_directory import create_data_directory_above, lock_directory
from server.cli.options import ListenerOptions, exit_with_problems
from server.cli.output import abbreviate_home

if TYPE_CHECKING:
    from server.config.settings import Settings
    from server.processes.server_process import ServerProcess


def serve(
    options: ListenerOptions,
    demo: Annotated[
        bool,
        typer.Option(
            "--demo/--no-demo",
            help="Load examples into the tenants `demo-shop`, `demo` and `demo-chats`, and show what to try.",
        ),
    ] = False,
    until_unused: Annotated[
        float | None,
        typer.Option(
            metavar="SECONDS", min=0, help="End when no program has had the data directory open for this long."
        ),
    ] = None,
) -> None:
    """Serve GraphQL until Ctrl-C.

    Prints the address, the data directory, and a first request to paste. By default, only this machine can connect, and
    needs no key; with --host others can, with a key. Any setting for a proxy or for tokens makes everybody need one.

    Other commands, such as [bold]memql search[/bold], use this server while it runs. The first start writes the
    administrator's key to admin.key in the data directory; [bold]memql keys create[/bold] creates others.

    [bold]memql serve --port 9000 --data ~/team[/bold]

    A process uses one processor. If several tenants or partitions are busy, start a process for each processor:

    [bold]memql serve --processes 4[/bold]

    [bold]memql serve --host 0.0.0.0 --set hosts=memql.example.org --set tls.certificate=cert.pem --set
    tls.key=key.pem[/bold]
    """
    from engine.runtime.clock import SystemClock
    from memql.errors import Problem, Refusal
    from server.auth.local_access import find_key_requirement
    from server.auth.startup import ensure_admin_key, open_key_store, startup_problems
    from server.backup.schedule import find_backup_problems
    from server.config.embedder_choice import start_embedder
    from server.config.fact_extractor_choice import find_model_problems
    from server.config.listener import local_url, open_listener
    from server.installation import find_graph_engine_problem
    from server.processes.budgets import find_process_problems
    from server.webhooks.destinations import find_destination_problems

    settings = options.settings
    if problems := startup_problems(settings) + find_process_problems(settings) + find_backup_problems(settings):
        exit_with_problems(problems)
    if problems := find_model_problems(settings) + find_destination_problems(settings.webhook_destinations):
        exit_with_problems(problems)
    if problem := find_graph_engine_problem(settings.graph_engine):
        exit_with_problems([problem])
    if until_unused is not None and settings.processes > 1:
        raise typer.BadParameter("it can't be used with several processes", param_hint="--until-unused")
    listener = open_listener(settings.host, settings.port)
    if isinstance(listener, Problem):
        exit_with_problems([listener])
    url = local_url(settings, *listener.getsockname()[:2])
    command = "serve" if until_unused is None else f"serve --until-unused {until_unused:g}"
    with closing(listener), lock_directory(settings, command, url):
        if settings.embedder == "multilingual":  # The server installs this model if it is missing.
            create_data_directory_above(settings, settings.embedding.multilingual_directory)
        # Much of loading a model needs no interpreter, so it runs beside the imports. Threads don't survive a fork.
        embedder = start_embedder(settings, SystemClock()) if settings.processes == 1 else None
        from engine.tenant.tenant_source import check_tenant_name
        from server.auth.public_providers import find_open_sign_ins
        from server.cluster.member_file import join_cluster
        from server.config import log_format
        from server.graphql.schema import make_schema
        from server.http import app, serving
        from server.http.welcome import example_command

        if problem := join_cluster(settings, SystemClock()):
            exit_with_problems([problem])
        if refusal := check_tenant_name(settings.tenant):
            exit_with_problems(refusal.problems)
        schema = make_schema(settings.requests)
        if schema.document_problems:
            exit_with_problems(schema.document_problems)
        node = None
        if settings.cluster.etcd:
            from engine.database.backup.storage import StorageError
            from server.cluster.node import ClusterNode
            from server.cluster.secure_connections import find_certificate_problem

            if problem := find_certificate_problem(settings.cluster):
                exit_with_problems([problem])
            try:
                node = ClusterNode(settings, url, SystemClock(), schema.documents.trusted_ids)
            except StorageError as error:
                exit_with_problems(error.refusal.problems)
            if problem := node.find_start_problem():
                exit_with_problems([problem])
        with closing(open_key_store(settings, SystemClock(), node.credentials if node else None)) as store:
            create_key = partial(ensure_admin_key, settings.data, store)
            key = node.retry(create_key) if node else create_key()
        if isinstance(key, Refusal):
            exit_with_problems(key.problems)
        key_requirement, key_file = find_key_requirement(settings), abbreviate_home(key)
        log_format.configure_logging(settings.log_format, settings.log_level, sys.stderr)

        def on_start(is_running: serving.RunningCheck) -> None:
            first_request = example_command(f"{url}/graphql", key_file if key_requirement else "")
            typer.echo(
                f"MemQL {__version__} serves {url}/graphql\n"
                f"data in {abbreviate_home(settings.data)}\n"
                + _describe_access(key_requirement, key_file)
                + "".join(f"warning: {each.message}: {each.hint}\n" for each in find_open_sign_ins(settings.auth))
                + (f"open {url}/ in a browser for the web console\n" if app.has_console(settings) else "")
                + _describe_missing_embedder(settings)
                + _describe_missing_parser(settings)
                # With data in the default tenant, the console would open that instead of the demo.
                + ("" if demo else f"try it:\n  {first_request}\n")
                + "Ctrl-C stops it."
            )
            sys.stdout.flush()
            if until_unused is not None:
                arguments = (settings.data, until_unused)
                threading.Thread(target=_stop_when_unused, args=arguments, name="users", daemon=True).start()
            if demo:
                from server.cli.demo import start_demo

                start_demo(settings, url, is_running)

        if until_unused is not None:
            # uvicorn raises the signal again when it has closed everything.
            signal.signal(signal.SIGTERM, lambda *_: _end_process(settings.data))
        with suppress(KeyboardInterrupt):
            if settings.processes == 1:
                serving.serve(options.loaded_settings, schema, listener, on_start, node, embedder)
            else:
                from engine.tenant.registry import finish_maintenance
                from server.processes.supervisor import Supervisor

                def serve_in_process(process: ServerProcess) -> None:
                    is_first = process.number == 0 and not process.is_restarted
                    report_start = on_start if is_first else lambda is_running: None
                    serving.serve(options.loaded_settings, schema, listener, report_start, process)

                finish_maintenance(settings.data)
                Supervisor(settings, SystemClock(), serve_in_process).run()


def _stop_when_unused(directory: Path, seconds: float) -> None:
    from memql.directory_users import wait_until_unused

    has_directory = wait_until_unused(directory, seconds)
    # Closing a tenant writes checkpoints, which must not get into another directory with the same path.
    os.kill(os.getpid(), signal.SIGTERM if has_directory else signal.SIGKILL)


def _end_process(directory: Path) -> None:
    """End as SIGTERM does, and delete a temporary directory: the program that created it may have been killed."""
    from memql.directory_users import delete_if_temporary

    delete_if_temporary(directory)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.raise_signal(signal.SIGTERM)


def _describe_access(key_requirement: str | None, key_file: str) -> str:
    """Return a line that says whether requests need a key, and why."""
    if key_requirement:
        return f"requests need a key, since {key_requirement}; the administrator's is in {key_file}\n"
    return "requests from this machine need no key and may do everything; behind a proxy, set auth.local=false\n"


def _describe_missing_embedder(settings: Settings) -> str:
    """Return a line that says how to install the embedding model, or nothing if it is installed or not used."""
    from server.config.embedder_choice import LOCAL_EMBEDDERS, create_local_embedder
    from server.installation import program_name

    embedder = create_local_embedder(settings)
    if settings.embedder not in LOCAL_EMBEDDERS or embedder.has_weights:
        return ""
    command = "setup --set embedder=multilingual" if settings.embedder == "multilingual" else "setup"
    consequence = "searches use words alone" if settings.embedder == "auto" else "texts can't be embedded"
    remedy = f"run `{program_name()} {command}`, then start the server again"
    return f"the embedding model is not installed, so {consequence}: {remedy}\n"


def _describe_missing_parser(settings: Settings) -> str:
    """Return a line that says how to install the parser's tested model, or nothing if it is installed or not used."""
    from engine.text.parsing.model_install import find_model
    from engine.text.parsing.parser import Parser
    from server.config.fact_extractor_choice import describe_parser_remedy, describe_untested_parser

    if settings.fact_extractor == "rules":
        return ""
    remedy = describe_parser_remedy()
    if model := find_model(settings.parser_directory):
        warning = describe_untested_parser(Parser(model))
        return f"{warning}: {remedy}\n" if warning else ""
    consequences = {"auto": "rules find only a few facts", "parser": "events don't become memories"}
    consequence = "names get no categories" if settings.has_language_model else consequences[settings.fact_extractor]
    return f"the parser's model is not installed, so {consequence}: {remedy}\n"
