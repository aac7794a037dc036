"""Build commands and references from plain data, and describe every invalid field."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from pydantic import ValidationError

from engine.model.catalog_commands import (
    ConfigureTenant,
    DeclareLabel,
    DeclarePredicate,
    DeclareProperty,
    DeclareRelationKind,
    SetCatalog,
)
from engine.model.commands import (
    AcceptGrant,
    AcceptProposal,
    AddItem,
    AddTask,
    BlockSharer,
    Command,
    CreateGrant,
    DeriveInsight,
    EraseItem,
    FoldState,
    NameEntity,
    OpenStream,
    Propose,
    RateAnswer,
    RecordAnswer,
    RecordEvents,
    RejectProposal,
    Relate,
    Remember,
    RememberFact,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    RevokeGrant,
    SetGoal,
    SupersedeItem,
    UnblockSharer,
    Undo,
)
from engine.model.references import FrozenModel, ItemReference
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal, suggest_name

COMMANDS: Mapping[str, type[Command]] = {
    command.__name__: command
    for command in (
        OpenStream, RecordEvents, Remember, RememberFact, DeriveInsight, SetGoal, AddTask, NameEntity, Propose, AddItem,
        ReviseItem, SupersedeItem, RetireItem, AcceptProposal, RejectProposal, EraseItem, Relate, ReviseRelation,
        RetireRelation, DeclareRelationKind, DeclareProperty, DeclareLabel, DeclarePredicate, SetCatalog,
        ConfigureTenant,
        FoldState, Undo, RecordAnswer, RateAnswer, CreateGrant, RevokeGrant, AcceptGrant, BlockSharer, UnblockSharer,
    )
}  # fmt: skip


def parse_command(name: str, body: object) -> Command | Refusal:
    """Build the command called `name` from plain data or JSON bytes. A refusal lists every invalid field."""
    model = COMMANDS.get(name)
    if model is None:
        problem = Problem("UNKNOWN_COMMAND", f"no command `{name}`", "command", suggest_name(name, COMMANDS))
        return Refusal(Reason.INVALID, (problem,))
    try:
        return model.model_validate_json(body) if isinstance(body, bytes) else model.model_validate(_freeze_lists(body))
    except ValidationError as error:
        return Refusal(Reason.INVALID, tuple(_to_problem(model, dict(detail)) for detail in error.errors()))


def build_reference(fields: Mapping[str, Any], place: str) -> ItemReference:
    """Build a reference from its fields. Raise `RefusedError` if they contradict each other."""
    try:
        return ItemReference(**fields)
    except ValidationError as error:
        problems = (_to_problem(ItemReference, dict(detail)) for detail in error.errors())
        raise RefusedError(Refusal(Reason.INVALID, tuple(replace(each, place=place) for each in problems))) from None


def _freeze_lists(body: object) -> object:
    """Convert lists to tuples, as the strict models require. Free-form maps stay as they are."""
    if isinstance(body, dict):
        return {key: value if key in ("properties", "metadata", "set", "add") and isinstance(value, dict)
                else _freeze_lists(value) for key, value in body.items()}  # fmt: skip
    return tuple(map(_freeze_lists, body)) if isinstance(body, list) else body


_TYPE_MESSAGES = {
    "string_type": "text is expected",
    "int_type": "a whole number is expected",
    "float_type": "a number is expected",
    "bool_type": "true or false is expected",
    "tuple_type": "a list is expected",
    "dict_type": "a map is expected",
    "mapping_type": "a map is expected",
    "datetime_type": "an ISO 8601 time is expected",
    "model_type": "a map is expected",
    "json_invalid": "this is not valid JSON",
}


def _to_problem(model: type[FrozenModel], detail: dict[str, Any]) -> Problem:
    """Convert an error of the pydantic validator to a `Problem`."""
    place = ""
    for step in detail["loc"]:
        place += f"[{step}]" if isinstance(step, int) else f".{step}" if place else step
    match detail["type"]:
        case "missing":
            return Problem("MISSING", "this must be given", place)
        case "extra_forbidden":
            field_names = model.model_fields if len(detail["loc"]) == 1 else ()
            hint = suggest_name(str(detail["loc"][-1]), field_names)
            return Problem("UNKNOWN_FIELD", "there is no such field", place, hint)
        case "literal_error":
            return Problem("INVALID_VALUE", f"one of {detail['ctx']['expected']} is expected", place)
        case "value_error":
            return Problem("INVALID_VALUE", str(detail["ctx"]["error"]), place)
        case error_type if error_type in _TYPE_MESSAGES:
            return Problem("INVALID_TYPE", _TYPE_MESSAGES[error_type], place)
    return Problem("INVALID_TYPE", "this value is not of the expected type", place)
