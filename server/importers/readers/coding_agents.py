"""Read the transcripts of Claude Code and Codex: each session is a stream, with its prompts and answers.

Tool calls and their results are imported only into a tenant that reads calls. They are most of a transcript, and mostly
copies of files and of the output of commands, so they are shortened. Secrets are masked everywhere.
"""

import re
from collections.abc import Iterator
from dataclasses import replace

from memql.text.cleaning import clean_message
from memql.text.injected import find_injected
from server.importers.conversations import Conversation
from server.importers.fields import Data, get_object, get_text, require_text
from server.importers.json_objects import ObjectLine
from server.importers.lines import Location, Record, RefusedInputError, Skipped, locate_skipped
from server.importers.readers.calls import create_call_line
from server.importers.readers.content_parts import REASONING, join_content
from server.importers.readers.queued_prompts import PromptQueue
from server.importers.sources import ReadOptions, Source
from server.importers.times import format_timestamp

_BOOKKEEPING = Skipped("entries that are no messages")
_INJECTED = Skipped("messages that the agent's program has added")
_CALL_REASONS = ("tool calls", "tool results")
_COMMAND_TAG = re.compile(r"<command-(name|args)>([^<]*)</command-")
_TITLE_CHARACTERS = 60


def read_claude_code(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the prompts and answers in a file of `~/.claude/projects`."""
    sessions: dict[str, Conversation] = {}
    queue = PromptQueue()

    def convert(results: Iterator[ObjectLine | Skipped]) -> Iterator[Record]:
        for result in results:
            if isinstance(result, Skipped):
                yield result
                continue
            try:
                yield from locate_skipped(convert_entry(result), result.location)
            except RefusedInputError as error:  # A queued prompt has a line of its own.
                yield from error.to_lines(result.location)

    def convert_entry(line: ObjectLine) -> Iterator[Record]:
        entry = line.data
        if (role := require_text(entry, "type")) not in ("user", "assistant"):
            yield _BOOKKEEPING
            return
        if entry.get("isSidechain"):  # The "user" of a subagent is the main agent.
            yield Skipped("messages of subagents")
            return
        if any(entry.get(flag) for flag in ("isMeta", "isCompactSummary", "isApiErrorMessage")):
            yield _INJECTED
            return
        message = get_object(entry, "message")
        text, skipped = _read_content(message.get("content"), role)
        id_ = get_text(entry, "sessionId") or source.stem
        calls = [each for each in skipped if each.reason in _CALL_REASONS]
        yield from (each for each in skipped if each not in calls)
        if calls:
            name = get_text(entry, "uuid")
            counted = replace(calls[0], count=len(calls))
            yield _keep_call(counted, sessions.get(id_), line.location, message, name, entry.get("timestamp"), options)

        if text or not skipped:
            session = sessions.setdefault(id_, Conversation(id_, text[:_TITLE_CHARACTERS]))
            yield session.create_event(
                line.location,
                text,
                id_=get_text(entry, "uuid"),
                author="Claude" if role == "assistant" else "",
                role=role,
                time=format_timestamp(entry.get("timestamp"), "timestamp", options.zone),
                metadata={"directory": get_text(entry, "cwd"), "model": get_text(message, "model")},
            )

    yield from source.convert_objects(options, lambda line: convert(queue.read(line)))
    yield from convert(queue.finish())


def read_codex(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the prompts and answers in a file of `~/.codex/sessions`. Early versions wrote the same items without the
    envelope of `type` and `payload`, and a time only in the first line."""
    session: Conversation | None = None
    id_, directory, started_at = "", "", None

    def convert(line: ObjectLine) -> Iterator[Record]:
        nonlocal session, id_, directory, started_at
        entry = line.data
        item = get_object(entry, "payload") or entry
        # Each message is there twice: as an item, and as an event for the display.
        type_ = get_text(item, "type") if item is entry or entry.get("type") == "response_item" else ""
        if not id_ and (entry.get("type") == "session_meta" or entry.keys() >= {"id", "instructions"}):
            id_, directory, started_at = get_text(item, "id"), get_text(item, "cwd"), entry.get("timestamp")
        if type_ != "message":
            reasons = {"reasoning": REASONING, "call": Skipped("tool calls"), "output": Skipped("tool results")}
            reason = reasons.get(type_.rpartition("_")[2], _BOOKKEEPING)
            if reason.reason in _CALL_REASONS:
                name = f"{type_}/{get_text(item, 'call_id')}"
                reason = _keep_call(
                    reason, session, line.location, item, name, entry.get("timestamp") or started_at, options
                )
            yield reason
            return
        if (role := require_text(item, "role")) not in ("user", "assistant"):
            yield _INJECTED
            return
        text, skipped = _read_content(item.get("content"), role)
        yield from skipped
        if text or not skipped:
            session = session or Conversation(id_ or source.stem, text[:_TITLE_CHARACTERS])
            yield session.create_event(
                line.location,
                text,
                author="Codex" if role == "assistant" else "",
                role=role,
                time=format_timestamp(entry.get("timestamp") or started_at, "timestamp", options.zone),
                metadata={"directory": directory},
            )

    return source.convert_objects(options, convert)


def _keep_call(
    skipped: Skipped,
    session: Conversation | None,
    location: Location,
    message: Data,
    name: str,
    timestamp: object,
    options: ReadOptions,
) -> Skipped:
    """Return skipped calls or results with their line. `name` tells them from others of their session."""
    if session is None:
        return skipped
    try:
        time = format_timestamp(timestamp, "timestamp", options.zone)
    except RefusedInputError:  # A file whose messages are in order must not be refused for it.
        return skipped
    return replace(skipped, call=create_call_line(session, location, message, session.create_key("call", name), time))


def _read_content(content: object, role: str) -> tuple[str, list[Skipped]]:
    """Return what the user or the agent has written, without secrets, and what is left out."""
    parts = content if isinstance(content, list) else [content or ""]
    own_parts = [part for part in parts if role != "user" or not _is_injected(part)]
    text, skipped = join_content(own_parts, keeps_tools=False)
    if text.startswith("<command-"):
        tags = dict(_COMMAND_TAG.findall(text))
        if not tags.get("args", "").strip():
            return "", [Skipped("commands without a prompt")]
        text = f"{tags.get('name', '')} {tags['args']}"
    return clean_message(text).text.strip(), skipped + [_INJECTED] * (len(parts) - len(own_parts))


def _is_injected(part: object) -> bool:
    text = part.get("text") if isinstance(part, dict) else part
    return isinstance(text, str) and bool(find_injected(text)) and not clean_message(text).text.strip()
