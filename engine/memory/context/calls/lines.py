"""Make the computed lines of calls and messages, so that answers cite them and are erased with them."""

import re
from collections.abc import Sequence

from engine.memory.context.calls.call import Call
from engine.memory.context.calls.fields import Focus, quote_text
from engine.memory.context.state_lines import StateLine
from engine.memory.context.text import join_lines
from engine.memory.context.tokens import measure_size
from engine.model.state import ItemState
from memql.catalog.kinds import CALL_KIND
from memql.syntax.quoting import quote_string
from memql.text.excerpts import OMISSION
from memql.text.shell_files import describe_files

MIN_SUMMED_COMMANDS = 3
_LABEL = re.compile(r"\[([A-Z]?\d+)\]")
_MARGIN_CHARACTERS = 8_000
"""Characters beyond a cut that are cleaned too. A secret that is cut first might not be recognized."""


def create_call_line(call: Call, focus: Focus, room: int) -> StateLine:
    return StateLine([call.format(focus, room)], [call.item], _write_query(f"c.id = {quote_string(call.item.id)}"))


def create_files_line(calls: Sequence[Call], room: int) -> StateLine | None:
    """Return one line for the shell commands among the calls of a conversation; None if they are few."""
    commands = [call for call in calls if call.command is not None]
    if len(commands) < MIN_SUMMED_COMMANDS:
        return None
    outcomes = [
        (call.command or "", call.stored.result or "", call.stored.has_failed or call.stored.result is None)
        for call in commands
    ]
    if not (files := describe_files(outcomes, room)):
        return None

    ids = ", ".join(quote_string(call.item.id) for call in commands)
    text = f"Files in {len(commands)} commands of {quote_text(commands[0].stored.tool)}, {files}"
    return StateLine([text], [call.item for call in commands], _write_query(f"c.id IN [{ids}]"))


def quote_message(message: ItemState, max_characters: int, *, keeps_end: bool = False) -> str:
    """Return the words of a memory or an event on one line, in quotes that they can't close. Empty without any."""
    text = str(message.properties.get("text" if message.kind == "Memory" else "content") or "")
    reach = max_characters + _MARGIN_CHARACTERS
    if len(text) > 2 * reach:
        text = f"{text[:reach]} {OMISSION} {text[-reach:]}"
    text = _LABEL.sub(r"(\1)", join_lines(text)).replace("“", '"').replace("”", '"')

    if len(text) > max_characters:
        end_size = max_characters // 2 if keeps_end else 0
        start = text[: max_characters - end_size]
        end = text[len(text) - end_size :]
        text = f"{start.rpartition(' ')[0] or start} {OMISSION} {end.partition(' ')[2] or end}".rstrip()
    return text and f"“{text}”"


def measure_line(line: StateLine) -> int:
    """Return its size with a label and a line break."""
    return measure_size("".join(line.rows)) + len("[S10] \n")


def _write_query(condition: str) -> str:
    return f"MATCH (c:{CALL_KIND}) WHERE {condition} RETURN c.tool, c.arguments, c.result"
