"""A call as a context reads it, and its line.

    PREVIEW ONLY: cancel_booking(booking_id=BK-65480, confirm=false) → status=preview, refund_amount=784

What went wrong or didn't happen comes first, where neither arguments nor a result can put anything.
"""

from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import Any

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.context.calls.fields import Focus, format_fields, list_leaves, quote_text
from engine.memory.context.tokens import measure_size
from engine.model.calls import is_call, read_call
from engine.model.state import ItemState
from engine.text.english.calls import PREVIEW_ARGUMENTS, PREVIEW_STATES, STATUS_FIELDS
from engine.text.identifiers import has_identifier, is_identifier
from memql.catalog.kinds import CALL_KIND
from memql.text.call_formats import parse_json
from memql.text.call_outcomes import read_command
from memql.text.shell_files import is_edit, remove_scripts

_ARGUMENTS_SHARE = 0.45
_TOOL_CHARACTERS, _COMMAND_CHARACTERS, _ERROR_CHARACTERS = 80, 140, 200
_MAX_READ_CALLS = 10
"""The last calls for a message that are read. An agent looks things up before it acts."""


class Call:
    def __init__(self, item: ItemState) -> None:
        self.item = item
        self.stored = read_call(item)

    @cached_property
    def arguments(self) -> Any:
        return parse_json(self.stored.arguments)

    @cached_property
    def result(self) -> Any:
        return parse_json(self.stored.result or "")

    @cached_property
    def command(self) -> str | None:
        """The command line, if the tool is a shell."""
        return read_command(self.arguments)

    @cached_property
    def is_preview(self) -> bool:
        arguments = self.arguments if isinstance(self.arguments, dict) else {}
        result = self.result if isinstance(self.result, dict) else {}
        if self.stored.is_read_only:
            return False
        if any(_fold(str(result.get(name))) in PREVIEW_STATES for name in STATUS_FIELDS):
            return True
        return any(PREVIEW_ARGUMENTS.get(_fold(name), ...) is value for name, value in arguments.items())

    @property
    def may_have_written(self) -> bool:
        """A call without a result may have done its work."""
        return not (self.stored.is_read_only or self.stored.has_failed or self.is_preview)

    @property
    def is_routine(self) -> bool:
        """Whether it is a command that only looks at files, or edits them without a word."""
        if self.command is None or self.stored.result is None:
            return False
        return self.stored.is_read_only or (not self.stored.result.strip() and is_edit(self.command))

    @cached_property
    def targets(self) -> frozenset[str]:
        """The identifiers among its arguments."""
        return _collect_identifiers(self.arguments)

    @cached_property
    def identifiers(self) -> frozenset[str]:
        """Those that are the value of any of its fields."""
        return self.targets | _collect_identifiers(self.result)

    @property
    def content(self) -> tuple[object, ...]:
        """It is equal for calls of which one says all. Two equal payments are two."""
        stored = self.stored
        return stored.tool, stored.arguments, stored.result, self.item.root if self.may_have_written else 0

    def names(self, identifier: str) -> bool:
        return has_identifier(f"{self.stored.arguments}\n{self.stored.result or ''}", identifier)

    def completes(self, earlier: Call) -> bool:
        """Return whether it has done what an earlier call only previewed or tried."""
        is_done = self.stored.result is not None and not (self.stored.has_failed or self.is_preview)
        if not is_done or self.stored.tool != earlier.stored.tool or self.item.root <= earlier.item.root:
            return False
        return self.command == earlier.command and earlier.targets <= self.targets

    def format(self, focus: Focus, room: int) -> str:
        """Return its line in about `room` bytes."""
        stored = self.stored
        if self.command is not None:
            arguments = quote_text(remove_scripts(self.command).strip().replace("\n", " ⏎ "), _COMMAND_CHARACTERS)
        elif self.arguments in ({}, ""):
            arguments = ""
        else:
            arguments_room = max(int(_ARGUMENTS_SHARE * room), room - len(stored.result or ""))
            arguments = format_fields(self.arguments, focus, arguments_room, are_arguments=True)

        head = f"{quote_text(stored.tool, _TOOL_CHARACTERS)}({arguments})"
        if stored.result is None:
            return f"NO RESULT RECORDED: {head}"
        if stored.has_failed and stored.error:
            return f"FAILED: {head} → {quote_text(stored.error, _ERROR_CHARACTERS)}"

        given = self.arguments if isinstance(self.arguments, dict) else {}
        shown = {name: value for name, value in given.items() if f"{name}=" in arguments}
        result = format_fields(self.result, focus, max(room - measure_size(head), room // 3), shown=shown)
        mark = "FAILED: " if stored.has_failed else "PREVIEW ONLY: " if self.is_preview else ""
        return f"{mark}{head} → {result}"


def list_own_calls(view: ReadView) -> Numbers:
    """Return all versions of the principal's calls, visible or not, without reading one."""
    columns = view.scope.columns
    if CALL_KIND not in columns.codes or not view.catalog.settings.reads_calls or view.catalog.is_own_kind(CALL_KIND):
        return columns.column("root")[:0]

    versions = columns.find_versions("owner", view.scope.principal.id, view.scope.count)
    versions = versions[columns.are_of_kinds(versions, [CALL_KIND])]
    calls: Numbers = versions[(columns.column("stream")[versions] > 0) & ~columns.column("erased")[versions]]
    return calls


def read_calls(view: ReadView, versions: Iterable[int]) -> list[Call]:
    """Return those of these visible calls whose tools may reach a prompt."""
    calls = map(Call, filter(is_call, view.items(versions)))
    return [call for call in calls if view.catalog.settings.reads_tool(call.stored.tool)]


def read_last_calls(view: ReadView, memories: Sequence[int]) -> list[Call]:
    """Return the last calls that the agent has made for the messages of the memories with these roots."""
    messages = view.expand(memories, "out", ["DERIVED_FROM"]).ends
    derived = view.expand(messages, "in", ["DERIVED_FROM"]).ends
    calls = view.scope.visible_versions(derived[view.scope.columns.are_of_kinds(derived, [CALL_KIND])])
    return read_calls(view, calls[calls > 0][-_MAX_READ_CALLS:].tolist())


def _collect_identifiers(value: Any) -> frozenset[str]:
    texts = (str(leaf.value) for leaf in list_leaves(value) if isinstance(leaf.value, str | int))
    return frozenset(text.lower() for text in texts if is_identifier(text))


def _fold(name: str) -> str:
    return "".join(filter(str.isalpha, name)).lower()
