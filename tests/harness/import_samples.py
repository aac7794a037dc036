"""A small file of each format that can be imported. Its structure is that of public files, its content invented."""

import io
import json
from contextlib import nullcontext
from pathlib import PurePosixPath
from zipfile import ZIP_DEFLATED, ZipFile
from zoneinfo import ZoneInfo

from server.importers.inputs import open_file
from server.importers.lines import EventLine, ItemLine
from server.importers.sources import HEAD_BYTES, ReadOptions, Source

LISBON = ZoneInfo("Europe/Lisbon")
QUESTION, ANSWER = "Slate or tin for the shed?", "Tin, it is lighter."


def pack(files, compression=ZIP_DEFLATED):
    """Return a .zip of these files. Lists and maps are written as JSON."""
    buffer = io.BytesIO()
    with ZipFile(buffer, "w", compression) as archive:
        for name, content in files.items():
            archive.writestr(name, to_bytes(content))
    return buffer.getvalue()


def to_bytes(content):
    """Return the bytes of a file: a tuple is JSONL, and a list or a map is JSON."""
    if isinstance(content, tuple):
        content = "".join(f"{json.dumps(line)}\n" for line in content)
    elif isinstance(content, list | dict):
        content = json.dumps(content, indent=1, ensure_ascii=False)
    return content if isinstance(content, bytes) else content.encode()


def build(name, content):
    """Return the bytes of a sample."""
    return pack(content) if name.endswith(".zip") and isinstance(content, dict) else to_bytes(content)


def read(name, content, **options):
    """Return the inputs of a file, and all their lines."""
    data = build(name, content)
    source = Source(
        name, PurePosixPath(name), len(data), lambda: nullcontext(io.BytesIO(data)), lambda: data[:HEAD_BYTES]
    )
    inputs, lines = [], []
    for input_file in open_file(source, ReadOptions(**{"zone": LISBON, **options})):
        inputs.append(input_file)
        lines += input_file.read_lines()
    return inputs, lines


def summarize(lines):
    """Return events as `stream | time | author | role | content`, items as their values, and errors as their codes."""

    def describe(line):
        if isinstance(line, EventLine):
            values = (line.event.get(name, "") for name in ("occurredAt", "author", "role", "content"))
            return " | ".join([line.stream_name or line.stream, *values])
        return dict(line.item) if isinstance(line, ItemLine) else line.problem.code

    return [describe(line) for line in lines]


def _text(text, type_="text"):
    return [{"type": type_, "text": text}]


def _claude_code(id_, role, content, **fields):
    message = {"role": role, "content": content}
    entry = {"parentUuid": None, "isSidechain": False, "sessionId": "s1", "type": role, "message": message}
    return entry | {"uuid": id_, "timestamp": "2026-05-14T08:00:00.000Z", **fields}


def _codex(type_, **payload):
    return {"timestamp": "2026-05-14T08:00:00.000Z", "type": type_, "payload": payload}


def _telegram(id_, text, **fields):
    times = {"date": "2026-05-14T09:00:00", "date_unixtime": "1778745600"}
    return {"id": id_, "type": "message", **times, "from": "Ben", "from_id": "user7", "text": text, **fields}


TELEGRAM_CHAT = {
    "name": "Shed",
    "type": "private_group",
    "id": 4711,
    "messages": [
        _telegram(1, "", type="service", action="create_group"),
        _telegram(
            2, ["See ", {"type": "text_link", "text": "the plan", "href": "https://example.org/p"}], photo="p.jpg"
        ),
        _telegram(3, "I sell tin.", forwarded_from="Zoë", reply_to_message_id=2),
    ],
}
SLACK_DAY = [
    {"type": "message", "subtype": "channel_join", "user": "U1", "ts": "1778745500.000100", "text": "<@U1> has joined"},
    {
        "type": "message",
        "user": "U1",
        "ts": "1778745600.000000",
        "text": "<@U2> tin &amp; <https://example.org|nails>?",
    },
]
CALL = {"id": "c1", "type": "function", "function": {"name": "price", "arguments": '{"item":"tin"}'}}

SAMPLES = {
    "events.json": [{"content": QUESTION, "author": "Ben", "stream": "roof"}, {"entity": {"name": "Ben"}}],
    "claude.zip": {
        "conversations.json": [{
            "uuid": "c1", "name": "Roof", "account": {"uuid": "a1"}, "created_at": "2026-05-14T08:00:00.000000Z",
            "chat_messages": [
                {"uuid": "m1", "text": QUESTION, "content": _text(QUESTION), "sender": "human",
                 "attachments": [{"file_name": "plan.txt", "extracted_content": "3 by 4"}], "files": []},
                {"uuid": "m2", "text": f"Hmm. {ANSWER}", "sender": "assistant", "created_at": "2026-05-14T08:01:00Z",
                 "content": [{"type": "thinking", "thinking": "Hmm."}, *_text(ANSWER)]},
            ],
        }],
        "users.json": [{"uuid": "a1", "full_name": "Ada Brandt"}],
        "projects.json": [],
    },
    "slack.zip": {
        "users.json": [{"id": "U1", "name": "ben", "real_name": "Ben Okafor"}, {"id": "U2", "name": "ada"}],
        "channels.json": [{"id": "C1", "name": "shed", "members": ["U1", "U2"]}],
        "shed/2026-05-14.json": SLACK_DAY,
        "shed/2026-05-15.json": [
            {"type": "message", "user": "U2", "ts": "1778832000.000000", "thread_ts": "1778745600.000000",
             "text": ANSWER, "files": [{"name": "roof.png"}]},
            {"type": "message", "subtype": "bot_message", "username": "Orders", "ts": "1778832060.000000",
             "thread_ts": "1700000000.000000", "text": "", "attachments": [{"fallback": "Shipped"}]},
        ],
    },
    "result.json": TELEGRAM_CHAT,
    "whatsapp.txt": (
        "[14/05/2026, 8:59:00\u202fAM] Shed: \u200eMessages and calls are end-to-end encrypted.\r\n"
        f"[14/05/2026, 9:00:12\u202fAM] Ben: {QUESTION}\r\n"
        "\u200e[14/05/2026, 9:01:00\u202fAM] Ben: \u200eimage omitted\r\n"
        "[14/05/2026, 9:05:40\u202fPM] ~\u202fZoë: Tin.\nNote: it is lighter.\r\n"
    ),
    "claude-code.jsonl": (
        {"type": "file-history-snapshot", "messageId": "m0", "snapshot": {}},
        _claude_code("m0", "user", "<command-name>/clear</command-name>\n<command-args></command-args>"),
        _claude_code("m1", "user", [*_text("<ide_opened_file>a.py</ide_opened_file>"), *_text("Order tin.")]),
        _claude_code("m2", "assistant", [{"type": "tool_use", "id": "t", "name": "Bash", "input": {"command": "ls"}}]),
        _claude_code("m3", "user", [{"type": "tool_result", "tool_use_id": "t", "content": "SECRET=1"}]),
        _claude_code("m4", "user", "I am a subagent's prompt.", isSidechain=True),
        _claude_code("m5", "assistant", _text("Ordered.")),
    ),
    "codex.jsonl": (
        _codex("session_meta", id="s2", cwd="shed"),
        _codex("response_item", type="message", role="user", content=_text("<environment_context>", "input_text")),
        _codex("response_item", type="message", role="user", content=_text("Order tin.", "input_text")),
        _codex("event_msg", type="user_message", message="Order tin."),
        _codex("response_item", type="function_call", name="shell", arguments="{}", call_id="c"),
        _codex("response_item", type="function_call_output", call_id="c", output="SECRET=1"),
        _codex("response_item", type="message", role="assistant", content=_text("Ordered.", "output_text")),
    ),
    "openai.jsonl": ({"messages": [
        {"role": "user", "name": "Ben", "content": [*_text("Price?"), {"type": "image_url", "image_url": {}}]},
        {"role": "assistant", "content": None, "tool_calls": [CALL]},
        {"role": "tool", "tool_call_id": "c1", "content": "14 euros"},
    ]},),
    "sharegpt.json": [
        {"id": "a1", "conversations": [{"from": "human", "value": QUESTION}, {"from": "gpt", "value": ANSWER}]},
    ],
    "table.csv": (
        "Conversation,Sender,Date,Time,Message,Mood\n"
        f"roof,Zoë,14/05/2026,09:00,{QUESTION},calm\n"
        'roof,Ada,01/06/2026,9:05 PM,"Tin, she said:\n""lighter""",\n'
    ),
    "note.md": (
        "---\ntitle: Shed\nauthor: '[[Ada]]'\ndate: 2026-05-14\ntags: [house, no]\n---\n"
        "# Roof\n\nTin, says [[Ben Okafor|Ben]].\n\nTo run:\n\n```\n# order\n\n[[ -f tin ]]\n```\n"
    ),
    "meeting.vtt": (
        "WEBVTT\n\nNOTE recorded\n\nintro\n00:01.000 --> 00:02.000 align:start\n<v Ben>Slate or tin</v>\n\n"
        "00:02.000 --> 00:04.000\n<v Ben>for the <i>shed</i>?</v>\n\n"
        "01:00:05.500 --> 01:00:08.000\nAda Brandt: Tin &amp; nails.\n"
    ),
    "talk.txt": f"Ben: {QUESTION}\nZoë Roth (she/her): I sell tin.\n",
    "film.srt": "1\n00:00:01,000 --> 00:00:04,000\nBen: Tin?\n\n2\n00:00:05,000 --> 00:00:08,000\nThe plan is: tin.\n",
    "mem0.json": {"results": [{
        "id": "7", "memory": "Chose tin", "hash": "0f", "metadata": {"project": "shed"}, "categories": ["home"],
        "created_at": "2026-05-14T01:00:00-07:00", "updated_at": None, "user_id": "ada",
    }]},
    "memory.jsonl": (
        {"type": "entity", "name": "Ada_Brandt", "entityType": "person", "observations": ["Drinks green tea"]},
        {"type": "relation", "from": "Ada_Brandt", "to": "Kestrel Labs", "relationType": "works_at"},
    ),
}  # fmt: skip
"""The samples by their file names, in the notation of `build`."""
