"""Plain functions as tools: the JSON Schema of their parameters, and the text of their results."""

import annotationlib
import dataclasses
import inspect
import json
import re
import types
import typing
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Annotated, Any, Literal

KEY_PARAMETER = "idempotency_key"
"""A parameter with this name gets the key of the call, and the model doesn't see it."""
_NAME = re.compile(r"[A-Za-z0-9_]{1,64}")
"""What the APIs of language models accept."""
_SCALARS: Mapping[object, str] = {str: "string", int: "integer", float: "number", bool: "boolean"}


@dataclasses.dataclass(frozen=True, slots=True)
class FunctionTool:
    """A function with what a model is told about it. `nullable` are the parameters that get None if it omits them."""

    function: Callable[..., object]
    description: str
    schema: dict[str, Any]
    nullable: tuple[str, ...]
    takes_key: bool

    def bind(self, arguments: Mapping[str, Any], idempotency_key: str | None) -> dict[str, Any]:
        """Return the keyword arguments for the model's checked ones."""
        properties = self.schema["properties"]
        values = dict.fromkeys(self.nullable)
        values |= {name: _restore_integers(value, properties[name]) for name, value in arguments.items()}
        if self.takes_key:
            values[KEY_PARAMETER] = idempotency_key
        return values


def describe_functions(functions: Iterable[Callable[..., object]]) -> dict[str, FunctionTool]:
    """Return the tools by name. Raise `TypeError` or `ValueError` if a function can't be one."""
    tools: dict[str, FunctionTool] = {}
    for function in functions:
        name = getattr(function, "__name__", "")
        if not (inspect.isroutine(function) and _NAME.fullmatch(name)):
            raise TypeError(f"{function!r} can't be a tool: pass a function or a method with a name in ASCII")
        if name in tools:
            raise ValueError(f"two of the `functions` are called `{name}`: rename one")
        tools[name] = _describe_function(function)
    return tools


def _describe_function(function: Callable[..., object]) -> FunctionTool:
    name = function.__name__
    # An annotation may name what is only imported for type checkers.
    signature = inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    parameters = dict(signature.parameters)
    takes_key = parameters.pop(KEY_PARAMETER, None) is not None
    namespace = getattr(inspect.unwrap(function), "__globals__", {})

    properties = {}
    required: list[str] = []
    nullable: list[str] = []
    for parameter in parameters.values():
        place = f"the parameter `{parameter.name}` of `{name}`"
        if parameter.kind not in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
            raise TypeError(f"{place} can't be passed by its name, as a model does")

        hint = _resolve_hint(parameter, namespace, place)
        properties[parameter.name] = _describe_type(hint, place)
        if parameter.default is parameter.empty:
            (nullable if _allows_none(hint) else required).append(parameter.name)

    schema = {"type": "object", "properties": properties, "required": required, "additionalProperties": False}
    description = inspect.getdoc(function) or name.replace("_", " ").strip().capitalize()
    return FunctionTool(function, description, schema, tuple(nullable), takes_key)


def _resolve_hint(parameter: inspect.Parameter, namespace: dict[str, Any], place: str) -> Any:
    """Evaluate this annotation alone: that of the result may name what is only imported for type checkers."""
    if parameter.annotation is parameter.empty:
        raise TypeError(f"{place} needs a type, which tells the model what to pass")
    holder = types.SimpleNamespace(__annotations__={"hint": parameter.annotation})
    try:
        return typing.get_type_hints(holder, namespace, include_extras=True)["hint"]
    except NameError as error:
        raise TypeError(f"the type of {place} is unknown: {error}") from None


def _allows_none(hint: Any) -> bool:
    if typing.get_origin(hint) is Annotated:
        return _allows_none(typing.get_args(hint)[0])
    return typing.get_origin(hint) is typing.Union and type(None) in typing.get_args(hint)


def _describe_type(hint: Any, place: str) -> dict[str, Any]:
    """Return the JSON Schema of a type. It has no union with null, which Gemini refuses.

    >>> _describe_type(Annotated[list[int] | None, "In cents."], "")
    {'type': 'array', 'items': {'type': 'integer'}, 'description': 'In cents.'}
    """
    origin = typing.get_origin(hint) or hint
    members = [member for member in typing.get_args(hint) if member is not type(None)]

    if origin is Annotated:
        texts = [member for member in members[1:] if isinstance(member, str)]
        return _describe_type(members[0], place) | ({"description": " ".join(texts)} if texts else {})
    if origin is typing.Union and len(members) == 1:
        return _describe_type(members[0], place)
    if origin is Literal and set(map(type, members)) in ({str}, {int}):
        return {"type": _SCALARS[type(members[0])], "enum": members}
    if origin in (list, Sequence) and members:
        return {"type": "array", "items": _describe_type(members[0], place)}
    if origin in (dict, Mapping) and members in ([], [str, Any], [str, object]):
        return {"type": "object", "additionalProperties": True}  # Pydantic AI would close a bare object.
    if origin in _SCALARS:
        return {"type": _SCALARS[origin]}

    advice = "use str, int, float, bool, Literal, dict[str, Any], or a list of one of these"
    raise TypeError(f"a model can't pass {hint!r} for {place}: {advice}")


def _restore_integers(value: Any, schema: Mapping[str, Any]) -> Any:
    """Gemini has only floats."""
    if schema["type"] == "array":
        return [_restore_integers(member, schema["items"]) for member in value]
    return int(value) if schema["type"] == "integer" else value


def to_plain_result(result: object) -> Any:
    """Return what a function has returned as JSON data, in which secrets can be masked."""
    return json.loads(json.dumps(result, default=_to_plain))


def _to_plain(value: object) -> object:
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(type(value), "model_dump"):  # of pydantic, which need not be installed
        return value.model_dump()  # type: ignore[attr-defined]
    if isinstance(value, Mapping):
        return dict(value)
    return list(value) if isinstance(value, Sequence | set | frozenset) else str(value)
