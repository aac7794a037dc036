"""A read for each command of `memql` that shows something of a tenant, and for the previews of those that write."""

import json
import tempfile
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import Any

from typer.main import get_command
from typer.testing import CliRunner

from server.cli.main import COMMANDS, app
from server.cli.options import ExitCode
from tests.harness.little_data.reads import TIMES, Draw, Input, Read, Reply
from tests.harness.little_data.states import RECORD_KEY, USER, LittleTenant

_OTHER_COMMANDS = {
    # They write, and have no preview of what is stored.
    *("import", "sync-table", "hook", "labels set", "retention add", "retention remove", "typedefs apply"),
    *("calls set", "teams add", "teams remove", "keys create", "keys rotate", "keys revoke"),
    *("tenants create", "tenants split", "tenants delete", "restore", "recover", "rebuild"),
    *("accounts create", "accounts invite", "accounts change", "accounts password", "accounts reset"),
    *("accounts disable", "accounts enable", "accounts delete"),
    # They serve the reads of other interfaces.
    *("serve", "mcp"),
    # They read no tenant.
    *("receipts verify", "fmt", "schema", "setup", "settings", "attach"),
    *("embedder install", "embedder status", "embedder try", "parser install", "parser try"),
    *("model try", "model measure"),
    # They need a cluster.
    *(name for _, name, _ in COMMANDS if name.startswith("cluster ")),
}
_INPUTS = dict.fromkeys(("search", "context", "evaluate", "query"), Input.TEXT) | {"show": Input.OPTIONS}
_QUERY_FILE = "// memories :many\nMATCH (m:Memory) RETURN m.text AS text;\n"


def _choose(draw: Draw, **options: list[str]) -> list[str]:
    return [f"--{name.replace('_', '-')}={value}" for name, value in draw.choose_options(options).items()]


def _write(path: Path, text: str) -> str:
    path.write_text(text, "utf-8")
    return str(path)


def _search(draw: Draw, folder: Path) -> list[str]:
    options = _choose(draw, format=["json", "csv"], kind=["Event"], valid_at=[*TIMES], as_of=["0"], expect=[draw.id])
    return [*options, *draw.choose("explain", [[], ["--explain"]]), "--", draw.text]


def _ask_for_context(draw: Draw, folder: Path) -> list[str]:
    options = _choose(draw, format=["json"], now=[*TIMES], max_tokens=["60"], expect=[draw.id])
    return [*options, *draw.choose("flags", [[], ["--profile"], ["--profile", "--explain"]]), "--", draw.text]


def _evaluate(draw: Draw, folder: Path) -> list[str]:
    question = {"question": draw.text, "expected": [draw.id], "evidence": ["Porto"]}
    return [_write(folder / "questions.jsonl", json.dumps(question)), "--max-tokens=200"]


def _query(draw: Draw, folder: Path) -> list[str]:
    return [draw.statement, f"--param=text={json.dumps(draw.text)}", *_choose(draw, format=["json", "csv"])]


_ARGUMENTS: dict[str, list[str] | Callable[[Draw, Path], list[str]]] = {
    "search": _search,
    "context": _ask_for_context,
    "evaluate": _evaluate,
    "query": _query,
    "show": lambda draw, folder: [draw.choose("item", [draw.id, RECORD_KEY])],
    "export": lambda draw, folder: [str(folder / draw.choose("file", ["all.jsonl", "all.graphml"]))],
    "describe": lambda draw, folder: [draw.statement],
    "check": lambda draw, folder: [_write(folder / "queries.memql", _QUERY_FILE)],
    "codegen": lambda draw, folder: [_write(folder / "queries.memql", _QUERY_FILE), f"--out={folder / 'out'}"],
    "backup": lambda draw, folder: [str(folder / "backup")],
    "undo": ["1", "--dry-run"],
    "erase": [f"--owner={USER}", "--dry-run"],
    "consolidate": ["--dry-run"],
    "insights update": ["--dry-run"],
    "labels preview": ["--withheld=health"],
    "retention preview": ["--template=inactive", "--days=1"],
    "retention apply": ["--dry-run"],
    "typedefs remove": ["--preview", "--force"],
    **{name: [] for name in ("streams", "shell", "catalog", "verify", "doctor", "receipts key", "labels show")},
    **{name: [] for name in ("retention templates", "retention list", "keys list", "accounts list", "teams list")},
    **{name: [] for name in ("typedefs infer", "typedefs show", "typedefs schema", "tenants list", "calls show")},
}


def list_command_reads(tenant: LittleTenant) -> list[Read]:
    reads = []
    for _, name, _ in COMMANDS:
        if name not in _OTHER_COMMANDS:
            assert name in _ARGUMENTS, f"`{name}` needs a request in `_ARGUMENTS`, or belongs in `_OTHER_COMMANDS`"
            reads.append(Read(name, partial(_run, name), _INPUTS.get(name, Input.NONE)))
    return reads


def _run(name: str, draw: Draw) -> Reply:
    environment = {"MEMQL_KEY": draw.caller.key, "COLUMNS": "200"}
    with tempfile.TemporaryDirectory() as folder:
        arguments = _ARGUMENTS[name]
        arguments = arguments(draw, Path(folder)) if callable(arguments) else arguments
        words = [*name.split(), *_name_tenant(name, draw), *arguments]
        # Only the shell reads its input.
        result = CliRunner(env=environment).invoke(app, words, input="MATCH (n) RETURN n;\n")

    has_crashed = result.exception is not None and not isinstance(result.exception, SystemExit)
    text = result.output + (repr(result.exception) if has_crashed else "")
    # The exit code of `doctor` tells of the machine, such as its free space.
    is_answer = result.exit_code == ExitCode.OK or name == "doctor"
    return Reply(words, text, is_answer, has_crashed)


def _name_tenant(name: str, draw: Draw) -> list[str]:
    """Return the options that name the data directory, the tenant and the user, as far as the command has them."""
    values = {"--data": draw.tenant.database.path, "--tenant": draw.tenant.name, "--as": draw.caller.acts_for}
    return [f"{option}={value}" for option, value in values.items() if value and option in _list_options(name)]


@cache
def _list_options(name: str) -> set[str]:
    command = _build_commands()
    for word in name.split():
        command = command.commands[word]
    return {option for parameter in command.params for option in parameter.opts}


@cache
def _build_commands() -> Any:
    return get_command(app)
