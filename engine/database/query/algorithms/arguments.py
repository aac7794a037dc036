"""Check the arguments of a graph algorithm for one row."""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from engine.database.query.errors import query_error
from memql.errors import Span, suggest_name
from memql.functions.function import describe_value
from memql.functions.procedures import Procedure
from memql.types.graph_values import Datum, Node


@dataclass(frozen=True, slots=True)
class Arguments:
    """The parameters and options of a call, with their defaults. `span` is the place of the options in the text."""

    span: Span
    source: Node | None = None
    target: Node | None = None
    labels: list[str] | None = None
    types: list[str] | None = None
    weight: str | None = None
    default_weight: float | None = None
    direction: str = "out"
    damping: float = 0.85
    sources: list[Node] | None = None
    resolution: float = 1.0
    samples: int | None = None
    seed: int = 0


def is_weight(value: Datum) -> bool:
    return type(value) in (int, float) and 0 <= value <= sys.float_info.max


def _is_list_of(member_type: type) -> Callable[[Datum], bool]:
    return lambda value: isinstance(value, list) and all(isinstance(each, member_type) for each in value)


_RULES: Mapping[str, tuple[Callable[[Datum], bool], str]] = {
    **dict.fromkeys(("source", "target"), (lambda value: isinstance(value, Node), "a node")),
    **dict.fromkeys(("labels", "types"), (_is_list_of(str), "lists of strings, or null for all")),
    "options": (lambda value: isinstance(value, dict), "a map, such as {weight: 'km'}"),
    "weight": (lambda value: isinstance(value, str), "the name of a property, such as 'km'"),
    "defaultWeight": (is_weight, "a number that is not negative"),
    "direction": (lambda value: value in ("out", "in", "both"), "'out', 'in' or 'both'"),
    "damping": (lambda value: is_weight(value) and value < 1, "a number from 0 to below 1"),
    "sources": (_is_list_of(Node), "a list of nodes"),
    "resolution": (lambda value: is_weight(value) and 1e-6 <= value <= 1e6, "a number from 0.000001 to a million"),
    "samples": (lambda value: type(value) is int and value > 1, "a whole number above 1"),
    "seed": (lambda value: type(value) is int and value >= 0, "a whole number that is not negative"),
}
"""The test of each parameter and option, and what it must be. Null stands for the default."""


def check_arguments(procedure: Procedure, values: Sequence[Datum], spans: Sequence[Span]) -> Arguments:
    """Return the arguments with these values. Raise `RefusedError` for an invalid value or an unknown option."""
    named: dict[str, Datum] = {}
    for name, value, span in zip(procedure.parameters, values, spans, strict=False):
        named[name] = _check_value(procedure, name, value, span)
    span = spans[-1] if spans else Span(1, 1, 1, 0)
    for name, value in (named.pop("options", None) or {}).items():
        if name not in procedure.options:
            hint = suggest_name(name[:80], procedure.options) or f"the options are {', '.join(procedure.options)}"
            raise query_error("Q206", f"`{procedure.name}` has no option `{name[:80]}`", span, hint)
        named["default_weight" if name == "defaultWeight" else name] = _check_value(procedure, name, value, span)
    return Arguments(span, **{name: value for name, value in named.items() if value is not None})


def _check_value(procedure: Procedure, name: str, value: Datum, span: Span) -> Datum:
    is_valid, expected = _RULES[name]
    if value is not None and not is_valid(value):
        subject = "labels and relation types" if name in ("labels", "types") else f"`{name}`"
        message = f"{subject} must be {expected}, not {describe_value(value)}"
        raise query_error("Q213", message, span, f"write CALL {procedure.signature()}")
    return value
