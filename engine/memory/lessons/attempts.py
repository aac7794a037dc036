"""A call as the rules of lessons read it, and what they find."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple

from engine.memory.lessons.signatures import Signature, generalize_error, read_signature
from engine.model.calls import StoredCall
from memql.text.call_formats import parse_json
from memql.text.call_outcomes import read_command
from memql.text.shell_commands import list_steps

AFTER = "after "
"""Begins the `form` of a fix that is a step before the same call."""


@dataclass(frozen=True, eq=False)
class Attempt:
    """`error` is None unless it has failed, and `result` while it has none."""

    tool: str
    arguments: Any
    result: str | None
    error: str | None
    is_read_only: bool = False

    @cached_property
    def command(self) -> str | None:
        return read_command(self.arguments)

    @cached_property
    def steps(self) -> list[str]:
        """The simple commands of its command line."""
        return list_steps(self.command or "")

    @cached_property
    def fields(self) -> dict[str, str]:
        """The values of its arguments by their paths, such as `address.city`."""
        return dict(_flatten(self.arguments, ""))

    @cached_property
    def general_error(self) -> str:
        return generalize_error(self.error or "", self.fields.values() if self.command is None else ())

    @cached_property
    def signature(self) -> Signature:
        return read_signature(self.general_error)

    @property
    def has_succeeded(self) -> bool:
        return self.result is not None and self.error is None


class Fix(NamedTuple):
    """What got past an error. `failed` names the call that had it, and `outcome` goes on with what followed. `form` is
    the same wherever this fix is used. `novelty` is what the failed call lacked. `attempts` end with the retry."""

    failed: str
    outcome: str
    form: str
    novelty: str
    attempts: tuple[Attempt, ...]


def read_attempt(call: StoredCall) -> Attempt:
    error = call.error if call.has_failed else None
    return Attempt(call.tool, parse_json(call.arguments), call.result, error, call.is_read_only)


def _flatten(value: Any, path: str) -> Iterator[tuple[str, str]]:
    if isinstance(value, dict | list) and (value or not path):
        for key, member in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _flatten(member, f"{path}.{key}" if path else str(key))
    else:
        yield path or "input", value if isinstance(value, str) else json.dumps(value)
