"""A write as an input: one of the mutations that a batch accepts, with its input. It can also be previewed."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

import strawberry
from strawberry import UNSET

from engine.model.command_parsing import parse_command
from engine.model.commands import Command, Undo
from memql.errors import Refusal, invalid
from server.auth.identity import Scope
from server.graphql.types.command_inputs import input_type_for, to_plain_data
from server.graphql.types.errors import MAP_FIELDS
from server.graphql.types.mutations import COMMANDS_WITH_OWN_INPUT, MUTATIONS

_EARLIER_WRITE = re.compile(r"@(\d+)")

_BATCHABLE: Mapping[str, type[Command]] = {
    entry.name: entry.command
    for entry in MUTATIONS
    if entry.scope in (Scope.PROPOSE, Scope.WRITE)
    and entry.command
    and entry.command not in (*COMMANDS_WITH_OWN_INPUT, Undo)
}
"""The commands that a batch accepts, by the names of their mutations. Erasure, which is irreversible, changes to the
catalog, which affect everyone, and `undo`, which needs all earlier writes, have to be sent on their own."""


def _create_input_type() -> type:
    members: dict[str, Any] = {"__annotations__": {}}
    for name, command in _BATCHABLE.items():
        members["__annotations__"][name] = input_type_for(command) | None
        members[name] = strawberry.field(description=f"Input of the mutation `{name}`.", default=UNSET, name=name)
    description = "One write of a batch. Set exactly one field."
    return strawberry.input(type("WriteInput", (), members), description=description, one_of=True)


WRITE_INPUT: Any = _create_input_type()


@dataclass(frozen=True, slots=True)
class WriteRequest:
    """One requested write: the class and the input of its command, and its place in the input of the mutation."""

    command_type: type[Command]
    command_input: Any
    place: str


def to_request(write: Any, place: str) -> WriteRequest:
    """Return the write whose field is set. `place` is that of `write` in the arguments of the operation."""
    for name, command in _BATCHABLE.items():
        if (value := getattr(write, name)) is not UNSET and value is not None:
            return WriteRequest(command, value, f"{place}.{name}")
    raise AssertionError("a one_of input has exactly one field")


def build_command(write: WriteRequest, earlier_writes: int = 0) -> Command | Refusal:
    """Build the command of a write. Its references `@n` must be to one of the `earlier_writes` of an atomic batch."""
    data = to_plain_data(write.command_input, write.command_type)
    for place, id_ in _find_ids(data, write.place):
        reference = _EARLIER_WRITE.fullmatch(id_)
        if reference and int(reference[1]) >= earlier_writes:
            hint = "writes are numbered from 0 on, and can refer to earlier ones of an atomic batch"
            return invalid("INVALID_VALUE", f"`{id_}` is no earlier write", place, hint)
    command = parse_command(write.command_type.__name__, data)
    return prefix_places(command, write.place) if isinstance(command, Refusal) else command


def _find_ids(data: object, place: str) -> Iterator[tuple[str, str]]:
    """Yield the ids in the data of a command, each with its place."""
    if isinstance(data, Mapping):
        for name, value in data.items():
            if name == "id" and isinstance(value, str):
                yield f"{place}.id", value
            elif name not in MAP_FIELDS:
                yield from _find_ids(value, f"{place}.{name}")
    elif isinstance(data, list):
        for index, value in enumerate(data):
            yield from _find_ids(value, f"{place}[{index}]")


def prefix_places(refusal: Refusal, place: str) -> Refusal:
    """Return the refusal of a write with the places of its problems in the input that contains it."""
    problems = (replace(each, place=join_path(place, each.place)) for each in refusal.problems)
    return replace(refusal, problems=tuple(problems))


def join_path(place: str, step: str) -> str:
    """Return the path of `step` within `place`; either can be empty."""
    return f"{place}.{step}" if place and step else place or step
