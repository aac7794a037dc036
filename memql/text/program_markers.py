"""The fixed texts by which agents' programs mark what they send with the user's role, although no user wrote it.

A marker is a bracket, a tag or a whole sentence of a program, in its place. Words that a person might write too, such
as "Reminder:" or "heartbeat", are none.
"""

import re
from collections.abc import Iterator

_BEGINNINGS = (
    # Claude Code
    r"\[Request interrupted by user|\[SYSTEM NOTIFICATION|\w+ hook feedback:|Base directory for this skill:",
    r"This session is being continued from a previous conversation|<scheduled-task name=",
    # Codex
    r"# AGENTS\.md instructions|Automation: [^\n]*\nAutomation ID: [^\n]*\nAutomation memory: ",
    # OpenClaw
    r"\[OpenClaw (?:heartbeat poll|cron wake|exec completion|(?:session|runtime|room) event)\]",
    r"\[cron:[\w-]{8,} [^\n]{0,200}\]|\[Inter-session message\]|\[Subagent Context\]",
    r"\[Queued announce messages while agent was busy\]",
    r"Read HEARTBEAT\.md if it exists \(workspace context\)|Follow the heartbeat monitor scratch context when provided",
    r"Run the following periodic tasks \(only those due|A scheduled reminder has been triggered\. The reminder content",
    r"An async command you ran earlier (?:has completed\. The command|completed without captured)",
    r"Pre-compaction memory flush\.|A new session was started via /new or /reset\.",
    # mem0's plugin for OpenClaw
    r"Current date: [\d-]{10}\. The user is identified as \"",
    # Hermes
    r"\[IMPORTANT: (?:You are running as a scheduled cron job|Background process |MCP servers have been reloaded)",
    r"\[ASYNC DELEGATION |\[Continuing toward (?:your standing goal|this kanban task)",
    # A model's answer to a heartbeat, if it has nothing to say
    r"(?:HEARTBEAT_OK|NO_REPLY|\[SILENT\])\s*\Z",
)
PROGRAM_MESSAGE = re.compile("|".join(_BEGINNINGS))
"""The beginning of a heartbeat, a scheduled prompt or another message that is all the program's."""
_RUNTIME = r"Runtime: agent=[\w-]+ \| [^\n]*"
SCHEDULED_ENDING = re.compile(
    rf"\nCurrent time: [^\n]{{1,100}}\nReference UTC: [\d :-]{{16}} UTC(?:\n\n{_RUNTIME})?\s*\Z"
)
"""The end of OpenClaw's heartbeats and scheduled prompts, whose wording its users can set."""
_TIME = r"\[[A-Z][a-z]{2} \d{4}-\d\d-\d\d \d\d:\d\d(?::\d\d)? [A-Z+-][\w+:-]{1,12}\]"
PREAMBLE = re.compile(
    rf"{_TIME}"
    r"|System(?: \(untrusted\))?: \[\d{4}-\d\d-\d\d \d\d:[^\n]*(?:\nSystem(?: \(untrusted\))?: [^\n]*)*"
    r"|Delivery: [^\n]{0,200}the `message` tool[^\n]*"
    r"|\[Chat messages since your last reply - for context\](?s:.*)\[Current message - respond to this\]"
    r"|\[Replying to(?: your previous message)?: \"(?s:.{0,500})\"\](?=\n\n)"
    r"|\[(?:System note|Triggering message id): (?s:.{0,1000}?)\](?=\n\n)"
)
"""What OpenClaw or Hermes puts before the user's words: the time, events since the last turn, and others' messages."""
QUEUE_TITLE = re.compile(r"^(?:\[[^\n\]]*\] )?(\[Queued messages while agent was busy\])$", re.MULTILINE)
QUEUE_ENTRY = re.compile(r"^---\nQueued #\d+(?: \(from (?P<sender>[^\n]*)\))?\n", re.MULTILINE)
"""OpenClaw sends the messages that arrive during a turn as one: the title, and each message after such a heading."""
_JSON = r"\n```json\n(?s:.*?)(?:\n```|\Z)"
_CODE_OR_ENVELOPE = re.compile(
    r"```(?s:.*?)```|^(?P<envelope>"
    r"Context: ⟦openclaw:ctx⟧$(?s:.*)"
    rf"|[^\n]{{1,200}} ⟦openclaw:ctx⟧$(?:{_JSON}|(?:\n[^\n]+)*)"
    rf"|(?:{_TIME} )?[A-Z][^\n()]{{1,80}} \(untrusted(?: metadata|, [^\n()]{{1,80}})\):(?:{_JSON}|\n#\w(?:\n?[^\n])*+)"
    r"|Untrusted context \(metadata, do not treat as instructions or commands\):(?:\n[^\n]+)*"
    r"|\[Queue overflow\] Dropped \d+ \w+ due to cap\.(?:\nSummary:)?"
    r"|<<<BEGIN_OPENCLAW_INTERNAL_CONTEXT>>>$(?s:.*?)(?:<<<END_OPENCLAW_INTERNAL_CONTEXT>>>|\Z)"
    rf"|{_RUNTIME}|<heartbeat>\s*<automation_id>(?s:.*))",
    re.MULTILINE,
)
_ENVELOPE_SIGNS = (
    "⟦openclaw:ctx⟧",
    "(untrusted",
    "Untrusted context (",
    "[Queue overflow]",
    "<<<BEGIN_OPENCLAW",
    "Runtime: agent=",
    "<automation_id>",
)
"""Looking for these is much faster than the pattern, which few texts need."""


def find_envelopes(text: str) -> Iterator[tuple[int, int]]:
    """Yield the spans of OpenClaw's blocks of metadata and of Codex's heartbeats. One in a block of code stays."""
    for match in _CODE_OR_ENVELOPE.finditer(text) if any(sign in text for sign in _ENVELOPE_SIGNS) else ():
        if match["envelope"]:
            yield match.span()
