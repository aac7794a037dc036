"""The demonstration of `memql serve --demo`: load the examples into their own tenants, and show things to try.

It works from outside, while the server runs: the examples are loaded through the API, and the output shown below each
command is what the command really prints. A second start finds the lines recorded and adds nothing.
"""

import asyncio
import os
import shlex
import shutil
import subprocess
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from itertools import chain
from pathlib import Path
from typing import Any

import orjson

from engine.runtime.clock import SystemClock
from memql.client import ClientError, Database
from memql.errors import Refusal
from memql.types.values import instant
from server.auth.startup import requires_local_key
from server.cli import demo_shop as shop
from server.cli.connection import Client, connect_to_url, read_key
from server.cli.demo_dates import move_to_present
from server.cli.output import abbreviate_home
from server.config import log_format
from server.config.auth_settings import ADMIN_KEY
from server.config.settings import Settings
from server.http.serving import RunningCheck
from server.http.session import LOADING_EXAMPLES
from server.http.welcome import key_header_option
from server.importers.jsonl import read_jsonl
from server.importers.lines import Line, RefusedLine
from server.importers.recorder import ImportAbortedError, LineRecorder, wait_for_memories
from server.installation import PROGRAM, program_name

TENANT = "demo"
"""The tenant with the records of a cliff railway, which the manuals use."""
CHATS_TENANT = "demo-chats"
"""The tenant with an assistant's chats."""
RECENT_USER = "tess"
"""The user whose month ends in the last week. The manual quotes the dates of the other examples."""
COMMAND_SECONDS = 120.0
"""Timeout for each command: many times what it takes on a slow machine."""
INDENT = "    "
LOW_STOCK_QUERY = "{ products(where: {stock: {lt: 5}}) { nodes { name stock supplier { node { name } } } } }"
FIRST_HOME_QUERY = """{
    facts(where: {owner: {eq: "nora"}, text: {startsWith: "Nora lives in Leeds"}}, validAt: "2026-03-01T10:00:00Z") {
        nodes { id }
    }
}"""


class DemoError(Exception):
    """A command of the demonstration failed."""


def start_demo(settings: Settings, url: str, is_running: RunningCheck) -> None:
    """Run the demonstration on a thread beside the server. Its errors don't affect the server, and it ends with it."""
    LOADING_EXAMPLES.set()
    threading.Thread(target=_run_demo, args=(settings, url, is_running), name="demo", daemon=True).start()


def _run_demo(settings: Settings, url: str, is_running: RunningCheck) -> None:
    # Without dozens of log lines about its own requests.
    with ExitStack() as stack:
        for tenant in (shop.TENANT, TENANT, CHATS_TENANT):
            stack.enter_context(log_format.suppress_request_logs(tenant))
        try:
            for text in run_demo(settings, url):
                if is_running():
                    sys.stdout.write(f"{text}\n")
                    sys.stdout.flush()
        finally:
            LOADING_EXAMPLES.clear()


def find_examples() -> Path | None:
    """Return the directory of the examples, in the installed package or beside the sources; None if there is none."""
    here = Path(__file__).parents[1]
    return next((path for path in (here / "examples", here.parent / "examples") if path.is_dir()), None)


def run_demo(settings: Settings, url: str) -> Iterator[str]:
    """Yield the texts of the demonstration one by one, as each is ready."""
    examples = find_examples()
    if examples is None:
        yield "demo: the examples are not part of this installation; they are in the folder `examples` of the sources"
        return
    key = read_key(settings, is_local=True)
    if isinstance(key, Refusal):
        yield f"demo: {key}"
        return
    try:
        yield from _show_shop(examples / "shop", settings, url, key)
        # Only now, so that the things to try don't wait for them.
        yield from asyncio.run(import_examples(examples, url, key))
        asyncio.run(_record_answer(TENANT, _describe_reopening, url, key))
        yield from asyncio.run(import_chats(examples, url, key))
        asyncio.run(_record_answer(CHATS_TENANT, _describe_outing, url, key))
        yield f"The examples of the manual use two more tenants, `{TENANT}` and `{CHATS_TENANT}`, which are ready too."
    except DemoError as problem:
        yield f"demo: {problem}"
    except subprocess.TimeoutExpired:
        yield f"demo: a command took too long; check the server at {url}/readyz"
    except OSError, LookupError, orjson.JSONDecodeError:
        yield f"demo: the examples in {abbreviate_home(examples)} are incomplete or damaged"


async def import_examples(examples: Path, url: str, key: str) -> list[str]:
    """Import the records of the cliff railway and wait for their memories. Return the messages to print."""
    folder = examples / "cliff-lift"
    return await _import_files(folder, {None: _example_files(folder)}, TENANT, url, key)


async def import_chats(examples: Path, url: str, key: str) -> list[str]:
    """Import the chats and wait for their memories. Each file has those of one user, who owns them and after whom it is
    named. Return the messages to print."""
    folder = examples / "chats"
    return await _import_files(folder, {file.stem: [file] for file in _example_files(folder)}, CHATS_TENANT, url, key)


async def _import_files(
    folder: Path, files_by_owner: Mapping[str | None, Sequence[Path]], tenant: str, url: str, key: str
) -> list[str]:
    """Import files of `folder` into a tenant, which is created if necessary. The owner None is the caller."""
    refused_lines: list[RefusedLine] = []
    recorded_count = position = 0
    await _create_tenant(tenant, url, key)
    async with connect_to_url(url, tenant, key) as client:
        if isinstance(client, Refusal):
            raise DemoError(client)
        for owner, files in files_by_owner.items():
            recorder = LineRecorder(client, refused_lines.append, owner)
            try:
                counts = await recorder.record_lines(chain.from_iterable(map(_read_lines, files)), lambda counts: None)
            except ImportAbortedError as error:
                raise DemoError(error.refusal) from None
            recorded_count += counts.recorded_lines
            position = max(position, counts.position)
        if refusal := await wait_for_memories(client, position):
            raise DemoError(refusal)
    changed_lines = [line for line in refused_lines if line.problem.code == "EXTERNAL_KEY_TAKEN"]
    messages = [f"demo: {line.location}: {line.problem}" for line in refused_lines if line not in changed_lines]
    if changed_lines:
        messages.append(
            f"demo: the tenant `{tenant}` has the examples of an earlier version, which still work. For the new ones, "
            f"run `{program_name()} tenants delete {tenant} --yes` and start the server again"
        )
    elif recorded_count:
        messages.append(f"demo: {recorded_count:,} lines of {abbreviate_home(folder)} are in the tenant `{tenant}`")
    return messages


async def _create_tenant(tenant: str, url: str, key: str) -> None:
    async with connect_to_url(url, tenant, key) as client:
        _require(await _require(client).mutate("createTenant", "", {"name": tenant}))


def _require[T](result: T | Refusal) -> T:
    if isinstance(result, Refusal):
        raise DemoError(result)
    return result


def _example_files(folder: Path) -> list[Path]:
    """Return the files to import. Entities come first, so that they exist when the events that mention them are
    consolidated."""
    files = [file for file in folder.iterdir() if file.suffix == ".jsonl"]  # Unlike `glob`, it fails without a folder.
    return sorted(files, key=lambda file: (file.stem != "entities", file))


def _read_lines(file: Path) -> Iterator[Line]:
    with file.open("rb") as source:
        lines = read_jsonl(source, file.name, file.stem)
        yield from move_to_present([*lines], instant(SystemClock().now())) if file.stem == RECENT_USER else lines


# An outdated answer in each tenant


async def _record_answer(
    tenant: str, describe: Callable[[Client], Awaitable[dict[str, Any] | None]], url: str, key: str
) -> None:
    """Record the answer whose input `describe` returns, unless the tenant has answers."""
    async with connect_to_url(url, tenant, key) as connection:
        client = _require(connection)
        count = _require(await client.execute("{ answers(first: 0) { totalCount } }"))["answers"]["totalCount"]
        if not count and (answer := await describe(client)):
            _require(await client.mutate("recordAnswer", "", answer))


async def _describe_reopening(client: Client) -> dict[str, Any]:
    """Store a note and its correction, and return an answer from the first version."""
    for day in ("26 September", "10 October"):
        note = {"text": f"For visitors: rides begin on {day}.", "externalKey": "visitors", "onExistingKey": "REPLACE"}
        (id_,) = _require(await client.mutate("remember", "... on RememberPayload { ids }", note))["ids"]
    return {
        "question": "When can we ride the lift again?", "content": "From 26 September [1].", "author": "Docket",
        "givenItems": [{"id": id_, "version": 1, "label": "1"}],
    }  # fmt: skip


async def _describe_outing(client: Client) -> dict[str, Any] | None:
    """Return an answer from before Nora moved; None if no fact has her first home."""
    facts = _require(await client.execute(FIRST_HOME_QUERY))["facts"]["nodes"]
    if not facts:
        return None
    return {
        "question": "Where can we take Isla on a rainy day?", "owner": "nora", "author": "Assistant",
        "content": "You live in Leeds [P1], so try the City Museum.", "answeredAt": "2026-03-01T10:00:00Z",
        "givenItems": [{"id": facts[0]["id"], "version": 1, "label": "P1"}],
    }  # fmt: skip


# Things to try


def _show_shop(folder: Path, settings: Settings, url: str, key: str) -> Iterator[str]:
    """Load the shop. Yield each command to paste, with what it prints on this server."""
    if not folder.is_dir():
        raise FileNotFoundError(folder)
    asyncio.run(_create_tenant(shop.TENANT, url, key))
    try:
        with Database.connect(url, key=key, tenant=shop.TENANT, timeout=COMMAND_SECONDS) as db:
            if shop.load_shop(db, folder, instant(SystemClock().now())):
                yield f"demo: a shop's graph, handbook and chats are in the tenant `{shop.TENANT}`"
            answer = shop.find_outdated_answer(db)
    except ClientError as error:  # The other examples may still load.
        yield f"demo: the shop could not be loaded into `{shop.TENANT}`: {error}"
        return
    commands = {
        "Ask a question that needs two documents:": ["search", shop.QUESTION, "--first", "2"],
        "Follow complaints to the suppliers:": ["query", shop.COMPLAINTS_QUERY.replace("\n", " ")],
    }
    if answer:
        commands["See the source of an answer that has become outdated:"] = ["show", answer, "--first", "0"]
    yield "\nThings to try, here or on the home page of the console:\n"
    for title, arguments in commands.items():
        words = [*arguments, "--tenant", shop.TENANT, *_location_options(settings)]
        command = " ".join([program_name(), *map(quote_word, words)])
        yield f"{title}\n\n  {command}\n\n{_indent_lines(_run_command(arguments, url, key))}\n"
    key_option = key_header_option(abbreviate_home(settings.data / ADMIN_KEY) if requires_local_key(settings) else "")
    headers = f"-H 'content-type: application/json' -H 'x-memql-tenant: {shop.TENANT}'"
    body = shlex.quote(orjson.dumps({"query": LOW_STOCK_QUERY}).decode())
    yield "The shop's types have a GraphQL API of their own:\n"
    yield f"  curl -s {url}/graphql/app{key_option} {headers} -d {body}\n"


def quote_word(word: str) -> str:
    """Quote a word for a shell: in double quotes if it contains single ones and nothing that a shell expands."""
    return f'"{word}"' if "'" in word and not set(word) & set('"$`!\\') else shlex.quote(word)


def _location_options(settings: Settings) -> list[str]:
    """Return the options that lead a command to this server if its data directory isn't the default."""
    return [] if settings.data == Settings().data else ["--data", str(settings.data)]


def _run_command(arguments: Sequence[str], url: str, key: str) -> str:
    """Run a command in a process of its own and return its output. It gets the server's URL, since it would otherwise
    open the data directory itself if the server has just stopped."""
    width = {"COLUMNS": str(shutil.get_terminal_size().columns - len(INDENT))} if sys.stdout.isatty() else {}
    process = subprocess.run(
        [*PROGRAM, *arguments, "--tenant", shop.TENANT, "--url", url],
        env=os.environ | width | ({"MEMQL_KEY": key} if key else {}), stdin=subprocess.DEVNULL, capture_output=True,
        text=True, timeout=COMMAND_SECONDS, check=False,
    )  # fmt: skip
    if process.returncode:
        raise DemoError(process.stderr.strip().removeprefix("memql: ") or "a command failed without a message")
    return process.stdout.strip()


def _indent_lines(text: str) -> str:
    return "\n".join(f"{INDENT}{line}".rstrip() for line in text.splitlines())
