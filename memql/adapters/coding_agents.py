"""Memory for Claude Code, Codex and Cursor, by their hooks: context before a prompt, and a record of each turn.

    python -m memql.adapters.coding_agents [OPTIONS] < event.json

This is `memql hook` without the time that the command line takes to start. Whatever happens to the server, it responds
within `--timeout` and exits with 0, since the agent waits for it.
"""

import argparse
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from functools import partial
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn
from zoneinfo import TZPATH

from .call_spool import SpooledCall, discard_old_states, list_calls, load_state, save_state, spool_call
from .codex_transcripts import is_from_codex, is_from_subagent
from .coding_calls import read_call
from .command_failures import Account, follow_command
from .failure_cache import discard_failures, find_file, load_failures, mark_recorded

if TYPE_CHECKING:
    from memql.client import User

HOOKS = {
    "claude-code": ("SessionStart", "UserPromptSubmit", "Stop"),
    "codex": ("SessionStart", "UserPromptSubmit", "Stop"),
    "cursor": ("sessionStart", "beforeSubmitPrompt", "afterAgentResponse"),
}
"""The names of the events for the start of a session, a prompt and an answer."""
COMMAND_HOOKS = {
    "claude-code": ("PostToolUse", "PostToolUseFailure"),
    "codex": ("PostToolUse",),
    "cursor": ("postToolUse", "postToolUseFailure"),
}
"""The names of the events after a shell command or an edit."""
_WATCHED_TOOLS = {
    "claude-code": "Bash|PowerShell|Edit|MultiEdit|NotebookEdit|Write",
    "codex": "Bash|apply_patch",
    "cursor": "Shell|Write|Delete",
}
TIMEOUT_SECONDS, MAX_TOKENS = 2.0, 600
LINGER_SECONDS = 900
"""How long a server that the hook has started waits for the next prompt."""
_ACCOUNTS = "memql_accounts"
"""The field of an event in which a retry gets its accounts, since a command can be followed only once."""
_READ_ACCOUNTS = 100
"""The last accounts of a session, among which that of a mended failure is looked for."""
_START_SHARE = 3
"""After a compaction, the rules of the project get at most one in so many tokens, and the recap the others."""
_TURN_OF_CALL = attrgetter("session", "agent", "question_id")
_COMMAND = (sys.executable, "-P", "-m", "memql.adapters.coding_agents")


@dataclass(frozen=True, slots=True)
class HookEvent:
    """An event of any agent. `role` is that of `text`; None at the start of a session, and "tool" for a command or
    an edit, which has its `call` instead, or `accounts` if the tenant reads no calls. None of these has secrets, or
    what the agent's program has added. `generation` is Cursor's ID of the turn."""

    agent: str
    name: str
    session: str
    folder: Path
    role: str | None
    text: str
    generation: str = ""
    accounts: Sequence[Account] = ()
    call: SpooledCall | None = None
    follows_compaction: bool = False

    @classmethod
    def parse(cls, fields: Mapping[str, Any]) -> HookEvent | None:
        """Return None for an event of another kind, a subagent's prompt, and a command with nothing to record."""
        name = fields.get("hook_event_name")
        agents = [agent for agent, names in HOOKS.items() if name in (*names, *COMMAND_HOOKS[agent])]
        if not agents:
            return None
        agent = "codex" if "codex" in agents and is_from_codex(fields) else agents[0]
        # Claude Code's `cwd` follows the agent's `cd`, and Cursor's is that of its settings. Codex inherits the
        # variable if Claude Code has started it.
        folder = None if agent == "codex" else os.environ.get("CLAUDE_PROJECT_DIR")
        roots = fields.get("workspace_roots") or [folder or fields.get("cwd") or "."]
        session = fields.get("conversation_id") or fields.get("session_id") or "session"
        if name in COMMAND_HOOKS[agent]:
            return cls(agent, str(name), str(session), Path(str(roots[0])), "tool", "")._with_call(fields)
        if agent == "codex" and is_from_subagent(fields):
            return None
        from memql.text.cleaning import clean_message

        role = (None, "user", "assistant")[HOOKS[agent].index(str(name))]
        text = fields.get("prompt") if role == "user" else fields.get("last_assistant_message") or fields.get("text")
        text, generation = clean_message(str(text or "")).text, str(fields.get("generation_id") or "")
        event = cls(agent, str(name), str(session), Path(str(roots[0])), role, text, generation)
        return replace(event, follows_compaction=role is None and fields.get("source") == "compact")

    def _with_call(self, fields: Mapping[str, Any]) -> HookEvent | None:
        if _ACCOUNTS in fields:  # The first attempt has spooled the call.
            return replace(self, accounts=[Account(**each) for each in fields[_ACCOUNTS]])

        # Until the server has told which of the two it takes, there are both.
        state = load_state(self.session)
        accounts = [] if state.reads_calls else follow_command(fields, self.session)
        call = None if state.reads_calls is False else read_call(fields, self.agent, self.session, state.question_id)
        return replace(self, accounts=accounts, call=call) if accounts or call else None


def name_project(folder: Path) -> str:
    """Return a name such as `kiln-3fa2c1` for the repository that contains the folder; its worktrees have the same."""
    folder = folder.resolve()
    root = next((path for path in (folder, *folder.parents) if (path / ".git").exists()), folder)
    if (git_folder := _find_git_folder(root)).parent.name == "worktrees" and (root / ".git").is_file():
        shared = git_folder.parent.parent
        # A bare repository may lie beside others, so its parent isn't the project by itself.
        is_inside = shared.name in (".git", ".bare") or _find_git_folder(shared.parent) == shared
        root = (shared.parent if is_inside else shared).resolve()
    name = "".join(character if character.isalnum() else "-" for character in root.name[:60])
    return f"{name}-{hashlib.sha256(os.fsencode(root)).hexdigest()[:6]}"


def _find_git_folder(root: Path) -> Path:
    """Return the folder `.git` of a working tree, or the one that a file of that name points to."""
    path = root / ".git"
    target = os.fsdecode(path.read_bytes()).removeprefix("gitdir:").strip() if path.is_file() else path
    return Path(os.path.normpath(root / target))


def find_time_zone() -> str | None:
    """Return the IANA name of this machine's time zone, if it has one. UTC is none: that is the default of containers,
    which must not replace the zone that a user has."""
    setting = os.environ.get("TZ", "/etc/localtime").removeprefix(":")
    name = (os.path.realpath(setting) if setting.startswith("/") else setting).rpartition("zoneinfo/")[2]
    is_place = re.fullmatch(r"(?!Etc/|posix/|right/)[A-Za-z]+(?:/[\w-]+)+", name)
    return name if is_place and any(Path(folder, name).is_file() for folder in TZPATH) else None


def format_settings(agent: str, arguments: Sequence[str]) -> str:
    """Return the JSON that makes an agent run this hook with these options."""
    words, is_cursor = [*_COMMAND, *arguments], agent == "cursor"
    is_windows, is_powershell = sys.platform == "win32", agent != "claude-code"
    hook = {"command": _join_for_windows(words, is_powershell=is_powershell) if is_windows else shlex.join(words)}
    entry: Mapping[str, object] = hook if is_cursor else {"hooks": [{"type": "command", **hook}]}
    hooks = {name: [entry] for name in HOOKS[agent]}
    hooks |= {name: [{"matcher": _WATCHED_TOOLS[agent], **entry}] for name in COMMAND_HOOKS[agent]}
    return json.dumps({"version": 1, "hooks": hooks} if is_cursor else {"hooks": hooks}, indent=2)


def _join_for_windows(words: Sequence[str], *, is_powershell: bool) -> str:
    """Return a command line that cmd, PowerShell and Git Bash read alike, as far as there is one: only PowerShell needs
    `&` before a quoted program, and only cmd lacks the single quotes that keep a `$` from being expanded."""

    def quote(word: str) -> str:
        if re.fullmatch(r"[\w./:=-]+", word):
            return word
        if not re.search(r'[$`"]|\\(?:\\|\Z)', word):
            return f'"{word}"'
        return "'" + word.replace("'", "''") + "'" if is_powershell else shlex.quote(word)

    line = " ".join(map(quote, [words[0].replace("\\", "/"), *words[1:]]))
    return f"& {line}" if is_powershell and line[0] in "\"'" else line


def _name_destination(event: HookEvent, options: argparse.Namespace) -> str:
    """Return what the sessions have in common that can send each other's calls."""
    server = options.url or os.path.realpath(options.data)
    return json.dumps([server, options.tenant, options.user, options.project or name_project(event.folder)])


class _Turn:
    """What has to be done for one event. `context` and `problem` are the results so far."""

    def __init__(self, event: HookEvent, options: argparse.Namespace) -> None:
        self._event, self._options = event, options
        self.time = options.background or datetime.now().astimezone().isoformat()
        """Identifies the message, so that a second attempt can't record it twice."""
        self.context = ""
        self.notice = ""
        self.problem = f"no response within {options.timeout:g} seconds"
        self.needs_retry = True
        self._reads_calls = False

    def run(self) -> None:
        from memql.client import ClientError, OperationError, UnavailableError

        from .calls import records_calls
        from .prompts import quote

        event, options = self._event, self._options
        try:
            project = options.project or name_project(event.folder)
            with self._connect(project) as user:
                self._reads_calls = records_calls(user, None)
                self._update_state(reads_calls=self._reads_calls)
                if event.follows_compaction:  # The recap must have the last calls.
                    self._send_calls(user, project)
                self.context = quote(self._recall(user, project))

                self._send_calls(user, project)
                for account in () if self._reads_calls else event.accounts:
                    self._record_account(user, project, account)
                if event.role and event.text.strip():
                    self._record_message(user, project)

                recorded = filter(None, (each.event_id for each in load_failures(find_file(event.session))))
                discard_failures([event_id for event_id in recorded if user.get(event_id) is None])
        except (ClientError, OSError, ValueError) as error:
            is_refused = isinstance(error, OperationError) and not isinstance(error, UnavailableError)
            is_starting = isinstance(error, UnavailableError) and error.code == "UNREACHABLE"
            self.problem = "the server is starting" if is_starting else str(error)
            self.needs_retry = not is_refused or getattr(error, "is_temporary", False)
        else:
            self.problem, self.needs_retry = "", False

    @contextmanager
    def _connect(self, project: str) -> Iterator[User]:
        from memql.client import Database, Retries
        from memql.client.local_server import PRIVATE_SETTINGS, LocalServer, to_options

        options = self._options
        url, key = options.url, None
        with ExitStack() as stack:
            if url is None:
                server = LocalServer(options.data, to_options(PRIVATE_SETTINGS), linger=LINGER_SECONDS)
                address = stack.enter_context(closing(server)).find(start=bool(options.background))
                url, key = address.url, address.key
            retries = Retries(max_retries=10 if options.background else 0)
            database = stack.enter_context(Database.connect(url, key=key, tenant=options.tenant, retries=retries))
            yield database.user(options.user or f"project:{project}", time_zone=find_time_zone())

    def _filter(self, project: str) -> dict[str, str]:
        """Return the filter for a person, who may have other projects. A project is otherwise a user of its own."""
        return {"metadata.project": project} if self._options.user else {}

    def _recall(self, user: User, project: str) -> str:
        from memql.client.messages import RECENT_TURNS

        from .prompts import to_question
        from .turns import read_spoken_events

        event, where = self._event, self._filter(project)
        read = partial(user.context, max_tokens=self._options.max_tokens, now=datetime.fromisoformat(self.time))
        if self._options.background:  # This loads the models for the next prompt.
            return read(to_question(event.text) or project, where=where).text
        if event.role is None:  # What others have shared is no rule of this project.
            read_start = partial(read, "", where={**where, "owner": user.id})
            if not (event.follows_compaction and self._reads_calls):
                return read_start().text
            start = read_start(max_tokens=max(self._options.max_tokens // _START_SHARE, 1))
            recap = user.conversation(event.session).recap(max_tokens=max(self._options.max_tokens - start.tokens, 1))
            return f"{start.text}\n\n{recap.text}".strip()
        if event.role == "user" and event.text.strip():
            turns = [each.text for each in read_spoken_events(user, event.session, RECENT_TURNS)]
            return read(to_question(event.text), where=where, recent_turns=turns).text
        if self._reads_calls:
            if not (event.call and event.call.is_error):
                return ""
            call = event.call
            return user.lessons(
                call.tool, call.arguments, call.output, max_tokens=self._options.max_tokens, where=where
            ).text
        if failure := next((each for each in event.accounts if not each.replaces), None):
            question = " ".join(failure.text.split("`")[1::2])  # Without the words that all accounts have.
            context = read(question, where={**where, "owner": user.id, "metadata.command": "mended"}, profile=False)
            return context.text if context.hits else ""
        return ""

    def _update_state(self, **changes: Any) -> None:
        state = load_state(self._event.session)
        if (changed := replace(state, **changes)) != state:
            save_state(self._event.session, changed)

    def _record_message(self, user: User, project: str) -> None:
        from memql.client.messages import hash_values

        # Cursor also runs the hooks of Claude Code, so the same event may come twice.
        # A generation has several answers, of which none is an edit of another.
        event = self._event
        id_ = f"{event.generation}/{hash_values(event.text)}" if event.role == "assistant" else event.generation
        identity = {"id": id_} if event.generation else {"time": self.time}
        message = {"role": event.role, "content": event.text, **identity}

        added = user.add(message, conversation=event.session, metadata={"project": project, "agent": event.agent})
        if event.role == "user" and added.ids:
            self._update_state(question_id=added.ids[0])

    def _send_calls(self, user: User, project: str) -> None:
        """Record the calls that precede the event, also those of sessions that have ended without an answer."""
        from memql.client import OperationError, UnavailableError

        from .calls import record_calls

        now = datetime.fromisoformat(self.time)
        spooled = list_calls(_name_destination(self._event, self._options)).items()
        due = [(path, call) for path, call in spooled if datetime.fromisoformat(call.time) <= now]
        for (session, agent, question_id), group in groupby(due, lambda each: _TURN_OF_CALL(each[1])):
            calls = dict(group)
            # The calls for a prompt that somebody has forgotten or erased would bring a part of it back.
            is_wanted = self._reads_calls and not (question_id and user.get(question_id) is None)
            try:
                if is_wanted:
                    record_calls(user, session, list(calls.values()), {"project": project, "agent": agent})
            except OperationError as error:
                if isinstance(error, UnavailableError) or getattr(error, "is_temporary", False):
                    raise
                # Kept, they would be refused before each later message too.
                self.notice = f"{len(calls)} calls of tools are not recorded: {error}"
            for path in calls:
                path.unlink(missing_ok=True)

    def _record_account(self, user: User, project: str, account: Account) -> None:
        """Record it as the assistant's: an output must give no fact about the user, and no rule."""
        conversation = user.conversation(f"{self._event.session}/commands")
        outcome = "mended" if account.replaces else "failed"
        metadata = {"project": project, "agent": self._event.agent, "command": outcome}
        if account.replaced_event and user.get(account.replaced_event) is None:
            return  # It would bring back what somebody has forgotten or erased.
        added = conversation.add({"role": "assistant", "content": account.text, "id": account.id}, metadata=metadata)
        for event_id in added.ids:
            mark_recorded(self._event.session, account.id, event_id)
        for event in conversation.events(last=_READ_ACCOUNTS) if account.replaces else ():
            if event.message.get("id") == account.replaces:
                user.forget(event.id, reason="the command has succeeded since")


def _format_response(event: HookEvent, context: str, warning: str) -> str:
    response: dict[str, Any]
    if event.agent == "cursor":
        response = {"continue": event.role == "user", "additional_context": context}
    else:
        output = context and {"hookEventName": event.name, "additionalContext": context}
        response = {"hookSpecificOutput": output, "systemMessage": warning}
    return json.dumps({name: value for name, value in response.items() if value})


def _retry_in_background(arguments: Sequence[str], event_json: bytes, time: str) -> None:
    # A pipe would make this process wait until the other one has started, if the event is long.
    with tempfile.TemporaryFile() as file:
        file.write(event_json)
        file.seek(0)
        command = [*_COMMAND, *arguments, f"--background={time}"]
        subprocess.Popen(
            command, stdin=file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True
        )


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        sys.exit(f"memql hook: {message}")  # With argparse's exit code 2, the agent would drop the prompt.


def _parse_options(arguments: Sequence[str]) -> argparse.Namespace:
    parser = _Parser(prog="memql hook", description="`memql hook --help` explains the options.")
    server = parser.add_mutually_exclusive_group(required=True)
    server.add_argument("--data")
    server.add_argument("--url")
    parser.add_argument("--tenant")
    parser.add_argument("--as", dest="user")
    parser.add_argument("--project")
    parser.add_argument("--max-tokens", type=int, default=MAX_TOKENS)
    parser.add_argument("--timeout", type=float, default=TIMEOUT_SECONDS)
    parser.add_argument("--print-settings", choices=HOOKS)
    parser.add_argument("--background", help=argparse.SUPPRESS)
    return parser.parse_args(arguments)


def run_hook(arguments: Sequence[str]) -> None:
    """Respond to the event on standard input, or print the settings. The caller should then end the process without
    waiting for its threads."""
    options = _parse_options(arguments)
    if options.print_settings:
        values = {
            name: value for name, value in vars(options).items() if value is not None and name != "print_settings"
        }
        values |= {"data": Path(options.data).absolute()} if options.data else {}
        flags = [f"--{'as' if name == 'user' else name.replace('_', '-')}={value}" for name, value in values.items()]
        sys.stdout.write(format_settings(options.print_settings, flags) + "\n")
        return
    event_json = sys.stdin.buffer.read()
    try:
        event = HookEvent.parse(json.loads(event_json))
        if event and event.call:
            spool_call(_name_destination(event, options), event.call)
    except ValueError, AttributeError, LookupError, TypeError, RecursionError:
        sys.exit("memql hook: the input is not the JSON of a hook event; `--print-settings` shows how to set it up")
    except OSError as error:
        sys.exit(f"memql hook: a command can't be noted: {error}; set XDG_CACHE_HOME to a writable folder")
    if event is None or (event.call and not event.call.is_error and not event.accounts):
        return

    discard_failures()
    discard_old_states()
    turn = _Turn(event, options)
    worker = threading.Thread(target=turn.run, daemon=True)
    worker.start()
    worker.join(None if options.background else options.timeout)
    problem, needs_retry = turn.problem, turn.needs_retry
    if needs_retry and not options.background:
        event_json = json.dumps(json.loads(event_json) | {_ACCOUNTS: list(map(asdict, event.accounts))}).encode()
        _retry_in_background(arguments, event_json, turn.time)
    consequence = "recording is retried in the background" if needs_retry else "this is not recorded"
    warning = f"MemQL: {problem}" + (f"; {consequence}" if event.role else "") if problem else ""
    warning = warning or (turn.notice and f"MemQL: {turn.notice}")
    sys.stderr.write(warning and f"{warning}\n")
    sys.stdout.write(_format_response(event, turn.context, warning) + "\n")


if __name__ == "__main__":
    # httpx would import rich and click for its own command line, which takes as long as all the rest.
    sys.modules["httpx._main"] = None  # type: ignore[assignment]
    run_hook(sys.argv[1:])
    sys.stdout.flush()
    os._exit(0)
