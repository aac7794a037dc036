"""The formats that can be imported, and how each is recognized from the beginning of a file."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC
from functools import partial

from engine.database.export.change_format import FORMAT
from server.importers.documents.file_types import PICTURE_SUFFIXES, recognize_document
from server.importers.documents.front_matter import FRONT_MATTER
from server.importers.jsonl import FIELD_ALIASES
from server.importers.lines import EVENT_FIELDS, ITEM_TYPES, Record, RefusedInputError, locate_skipped
from server.importers.readers import claude, slack
from server.importers.readers.chatgpt import read_chatgpt
from server.importers.readers.coding_agents import read_claude_code, read_codex
from server.importers.readers.documents import read_sections
from server.importers.readers.mail import read_mail
from server.importers.readers.memory_stores import read_mcp_memory, read_mem0
from server.importers.readers.messages import LIST_FIELDS, MESSAGE_FIELDS, read_messages
from server.importers.readers.notes import read_note
from server.importers.readers.subtitles import is_subtitles, read_subtitles
from server.importers.readers.tables import find_header, read_table
from server.importers.readers.telegram import read_telegram
from server.importers.readers.transcripts import is_transcript, read_transcript
from server.importers.readers.whatsapp import is_whatsapp, read_whatsapp
from server.importers.sources import ReadOptions, Source

Reader = Callable[[Sequence[Source], ReadOptions], Iterator[Record]]


@dataclass(frozen=True, slots=True)
class Format:
    """A format and its reader, which gets all such files of one folder or .zip.

    `companions` are the names of other files that the reader needs, such as a list of users. `main_file` is the pattern
    of the name that marks the folder of an export: whatever else is there are attachments, and is not imported.
    """

    title: str
    read: Reader
    companions: Sequence[str] = ()
    main_file: str = ""


def _read_each(read: Callable[[Source, ReadOptions], Iterator[Record]]) -> Reader:
    def read_all(sources: Sequence[Source], options: ReadOptions) -> Iterator[Record]:
        for source in sources:
            try:
                yield from locate_skipped(read(source, options), source.locate())
            except RefusedInputError as error:
                yield from error.to_lines(source.locate())

    return read_all


def _read_chatgpt(source: Source, options: ReadOptions) -> Iterator[Record]:
    with source.open() as file:
        yield from read_chatgpt(file, source.name, options.zone or UTC, options.import_limits)


CONVERSATIONS_FILE = r"(?i)conversations(?:-\d+)?\.json"
FORMATS: Mapping[str, Format] = {
    "events": Format("MemQL's JSONL or JSON", _read_each(read_messages)),
    "chatgpt": Format("ChatGPT export", _read_each(_read_chatgpt), main_file=CONVERSATIONS_FILE),
    "claude": Format("Claude export", claude.read_claude, [claude.USERS_FILE], CONVERSATIONS_FILE),
    "claude-code": Format("Claude Code transcript", _read_each(read_claude_code)),
    "codex": Format("Codex transcript", _read_each(read_codex)),
    "openai": Format("OpenAI messages", _read_each(read_messages)),
    "sharegpt": Format("ShareGPT", _read_each(read_messages)),
    "slack": Format("Slack export", slack.read_slack, slack.USER_FILES + slack.CHANNEL_FILES, r"channels\.json"),
    "telegram": Format("Telegram export", _read_each(read_telegram), main_file=r"result\.json"),
    "whatsapp": Format("WhatsApp chat", _read_each(read_whatsapp), main_file=r"_chat\.txt"),
    "csv": Format("CSV or TSV", _read_each(read_table)),
    "notes": Format("Markdown or text", _read_each(read_note)),
    "transcript": Format("conversation as text", _read_each(read_transcript)),
    "subtitles": Format("WebVTT or SRT", _read_each(read_subtitles)),
    "pdf": Format("PDF", _read_each(partial(read_sections, "pdf"))),
    "docx": Format("Word document", _read_each(partial(read_sections, "docx"))),
    "xlsx": Format("Excel workbook", _read_each(partial(read_sections, "xlsx"))),
    "pptx": Format("PowerPoint presentation", _read_each(partial(read_sections, "pptx"))),
    "odt": Format("OpenDocument text", _read_each(partial(read_sections, "odt"))),
    "image": Format("scan or photo of text", _read_each(partial(read_sections, "image"))),
    "html": Format("HTML", _read_each(partial(read_sections, "html"))),
    "rst": Format("reStructuredText", _read_each(partial(read_sections, "rst"))),
    "mail": Format(".eml or mbox", read_mail),
    "mem0": Format("mem0 records", _read_each(read_mem0)),
    "mcp-memory": Format("MCP memory server", _read_each(read_mcp_memory)),
}
"""The formats by the names that `--from` accepts."""
DOCUMENT_FORMATS = ("notes", "pdf", "docx", "xlsx", "pptx", "odt", "image", "html", "rst")
"""The formats in which a file is one text, which may have versions."""

TENANT_EXPORT = re.compile(rf'\s*\{{\s*"format"\s*:\s*"{FORMAT}"')
"""The beginning of a file of `memql export`, which makes a tenant of its own."""

_MAX_OBJECTS = 50
"""Objects at the beginning of a file that may decide its format."""
_JSON = re.compile(r'\s*(?:\[\s*)?\{\s*["}]|\s*\[\s*\]\s*\Z')
_OBJECT_LINE = re.compile(r'^\{\s*"', re.MULTILINE)
_TOKEN = re.compile(r'"((?:[^"\\\n]++|\\.)*+)"?([ \t]*:)?|\n\{|[\[\]{}]')
_BINARY = re.compile(r"[\x00-\x08\x0e-\x1a]")
_JSONL_SUFFIXES = (".jsonl", ".ndjson")
_NOTE_SUFFIXES = (".md", ".markdown", ".mdx", ".txt", ".text")
_CLAUDE_CODE_TYPES = ("summary", "file-history-snapshot", "queue-operation")


def recognize_format(source: Source) -> str | None:
    """Return the format of a file, or None. Only notes, which may contain anything, need a suffix for that."""
    if format_ := recognize_document(source):
        return format_
    head, suffix = source.head, source.path.suffix.lower()
    is_json = _JSON.match(head) is not None
    if is_json and (format_ := _recognize_json(head)):
        return format_
    if re.fullmatch(CONVERSATIONS_FILE, source.path.name):
        return "chatgpt"  # Its reader says what is wrong with it.
    if len(_BINARY.findall(head[:4_096])) > max(1, len(head[:4_096]) // 100):
        return None
    if suffix in (".md", ".markdown"):
        return "transcript" if is_transcript(head) else "notes"
    if is_json:
        return None
    if is_subtitles(head):
        return "subtitles"
    if is_whatsapp(head):
        return "whatsapp"
    if (header := find_header(head)) and (suffix in (".csv", ".tsv") or (len(header.columns) > 1 and not header.line)):
        return "csv"
    if (line := _OBJECT_LINE.search(head)) and (suffix in _JSONL_SUFFIXES or head.count("\n", 0, line.start()) < 2):
        return _recognize_json(head[line.start() :])  # The first line is damaged.
    if (suffix in _NOTE_SUFFIXES or not suffix) and is_transcript(head):
        return "transcript"
    return "notes" if suffix in _NOTE_SUFFIXES or (not suffix and FRONT_MATTER.match(head)) else None


def assume_format(source: Source) -> str | None:
    """Return the format whose reader can best say what is wrong with a file that was not recognized."""
    suffix, head = source.path.suffix.lower(), source.head.lstrip()
    if suffix in PICTURE_SUFFIXES:
        return "image"
    names = {name for fields in _outline_objects(head) for name in fields} if _JSON.match(head) else set()
    has_own_field = any(name in EVENT_FIELDS or name in ITEM_TYPES for name in names)
    has_text = any(FIELD_ALIASES.get(name.lower(), name) == "content" for name in names)
    if not head or has_text or (has_own_field and suffix != ".json") or (not names and suffix in _JSONL_SUFFIXES):
        return "events"
    return {".csv": "csv", ".tsv": "csv", ".srt": "subtitles", ".vtt": "subtitles"}.get(suffix)


def _recognize_json(head: str) -> str | None:
    formats = [format_ for fields in _outline_objects(head) if (format_ := _recognize_object(fields, head))]
    return "openai" if formats[:1] == ["events"] and "openai" in formats else next(iter(formats), None)


def _recognize_object(fields: Mapping[str, str], head: str) -> str | None:
    names, type_ = fields.keys(), fields.get("type")
    if any(fields.get(name) == "{" for name in ITEM_TYPES) and len(names) == 1:
        return "events"
    if "mapping" in names:
        return "chatgpt"
    if "chat_messages" in names:
        return "claude"
    if (
        "parentUuid" in names
        or names >= {"sessionId", "type"}
        or (type_ in _CLAUDE_CODE_TYPES and "content" not in names)
    ):
        return "claude-code"
    if type_ in ("session_meta", "response_item", "turn_context", "event_msg") or names >= {
        "id",
        "timestamp",
        "instructions",
    }:
        return "codex"
    if "ts" in names and type_ == "message":
        return "slack"
    if "chats" in names or "personal_information" in names or "Telegram" in fields.get("about", ""):
        return "telegram" if fields.get("chats", "{") == "{" else None
    if fields.get("messages") == "[" and re.search(r'"(?:date_unixtime|from_id|actor_id)"\s*:', head):
        return "telegram"
    if names >= {"name", "entityType"} or "relationType" in names or ("entities" in names and '"entityType"' in head):
        return "mcp-memory"
    if (names >= {"id", "memory"} and fields["memory"] != "{") or (
        names & {"results", "memories"} and '"memory"' in head
    ):
        return "mem0"
    if any(fields.get(name) == "[" for name in LIST_FIELDS):
        return "openai" if '"role"' in head else "sharegpt" if '"from"' in head else None
    if "role" in names and (fields.get("content") == "[" or names & MESSAGE_FIELDS):
        return "openai"
    if "content" in names and 2 * len(names & EVENT_FIELDS.keys()) >= len(names):
        return "events"
    # Without an `id`, it takes a user to tell a record of mem0 from other files with a `memory`, such as settings.
    return "mem0" if fields.get("memory", "{") != "{" and "user_id" in names else None


def _outline_objects(head: str) -> list[dict[str, str]]:
    """Return the fields of the first objects, each with its text, with the bracket that opens its value, or with
    nothing. A parser would not do: the beginning of a file ends anywhere, often inside its first object."""
    objects: list[dict[str, str]] = []
    is_list = head.lstrip().startswith("[")
    depth, name = -is_list, ""
    for token in _TOKEN.finditer(head):
        if token[0] == "\n{" and not is_list and head[token.start() - 1 : token.start()] not in "[,:":
            depth = 0  # Each line of JSONL starts anew, whatever was wrong with the one before.
        bracket = token[0][-1] if token[1] is None else ""
        if depth == 0 and bracket == "{":
            if len(objects) == _MAX_OBJECTS:
                break
            objects.append({})
        elif depth == 1 and objects and token[2]:
            name = token[1]
            objects[-1][name] = ""
        elif depth == 1 and objects and bracket not in ("]", "}"):
            objects[-1][name] = bracket or token[1]
        depth += (bracket in ("[", "{")) - (bracket in ("]", "}"))
    return objects
