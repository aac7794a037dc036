"""Input types of the mutations, generated from the engine's command classes.

A command defines the fields, their types and defaults. This module adds what GraphQL needs: a description for each
field, and the conversion of an input back to plain data, which the engine validates like any other request.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from enum import Enum
from functools import cache
from types import NoneType, UnionType
from typing import Annotated, Any, NamedTuple, Union, get_args, get_origin

import strawberry
from pydantic import BaseModel
from pydantic.fields import FieldInfo
from strawberry.scalars import JSON
from strawberry.utils.str_converters import to_snake_case

from engine.model.catalog_commands import PropertyInput
from engine.model.commands import (
    Command,
    CreateGrant,
    Embedding,
    EventInput,
    GivenItem,
    ItemCommand,
    Link,
    NewEntity,
    Propose,
    RecordAnswer,
    RecordEvents,
    RememberFact,
)
from engine.model.local_time import to_local
from engine.model.references import ItemReference
from memql.types.values import instant
from server.graphql.execution.input_conversion import use_fast_conversion
from server.graphql.types.answers import AnswerFeedback
from server.graphql.types.mutations import MUTATIONS, convert_field_names, journal_command_name
from server.graphql.types.references import REFERENCE_FIELDS, ItemReferenceInput
from server.graphql.types.scalars import (
    Domain,
    LocalTimestamp,
    OnError,
    OnExistingKey,
    Position,
    PropertyType,
    Status,
    Timestamp,
)

HIDDEN_FIELDS: Mapping[type[BaseModel], frozenset[str]] = {
    RecordEvents: frozenset({"domain"}),
    Embedding: frozenset({"passages"}),
    RememberFact: frozenset({"ends"}),
    CreateGrant: frozenset({"query_results"}),
    RecordAnswer: frozenset({"executed_query"}),
}
"""Fields that aren't in GraphQL: the domain of a stream is part of the reference to it, only the server embeds
passages and runs queries, and clients end a fact by correcting it."""

ENUM_FIELDS: Mapping[str, type[Enum]] = {
    "domain": Domain, "on_error": OnError, "on_existing_key": OnExistingKey, "status": Status, "type": PropertyType,
    "feedback": AnswerFeedback,
}  # fmt: skip

FIELD_DESCRIPTIONS: Mapping[str, str] = {
    "acyclic": "Whether relations of this kind must not form a cycle.",
    "aliases": "Other names of the entity.",
    "assignee": "Who is to do it: a person or an agent.",
    "author": "Who said or did it.",
    "by": "The item that replaces it.",
    "category": "Category, as free text.",
    "confidence": "Confidence that it is true, from 0 to 1.",
    "consolidate": "Whether it may become a memory, facts and tasks. If false, it is only part of the transcript. "
    "Default: true, except for an edit of such an event, and for an assistant's reply to such a message of a person.",
    "consolidate_stream": "If false, these and all later events of the stream are only part of the transcript, "
    "whatever their `consolidate`; true ends that. With it, `events` may be empty. Default: the stream stays as it is.",
    "fiction": "If true, the stream is fiction, with its earlier events: nothing is derived from it, and only its own "
    "contexts quote it; false ends that. With it, `events` may be empty. Default: the stream stays as it is.",
    "content": "What was said or done. It may be empty if there is a `payload`; nothing is derived from it then.",
    "depends_on": "The tasks and goals that have to be finished first.",
    "description": "A longer description.",
    "domain": "Who it is for: `USER` and `AGENT` items are visible to their owner, `ORGANIZATION` items to the tenant.",
    "due_at": "When it is due.",
    "embedding": "Embedding of the text; by default the server computes it if it has an embedding model.",
    "events": "The events in their order, at most `limits.events_per_command`. All of them are recorded, or none.",
    "external_key": "Its key in another system; unique among the owner's items of this kind. It is free again "
    "when the item is forgotten, or its `validTo` has passed.",
    "functional": "Whether there is one object at a time, so that a new fact ends the validity of the one before it.",
    "happened_from": "When what it tells of began to happen.",
    "happened_to": "When what it tells of had happened, exclusive.",
    "id": "ID of the item or relation to change.",
    "if_version": "Version that it must have; if it has changed since, the mutation fails with `Conflict`.",
    "importance": "Importance, from 0 to 1.",
    "input": "The fields of its input, as a JSON object.",
    "inverse": "Name of the predicate as seen from the object, such as `employs` for `works_at`.",
    "is_duplicate": "Whether both are the same, and nothing has changed. A fact is then forgotten instead of ended, "
    "and the other one gets its sources. The facts of an entity keep their wording.",
    "sentence": "A sentence of a memory, or words that only one of its sentences has. Only that is forgotten, with "
    "what was derived from it and, unless `echoes` is false, what repeats it.",
    "echoes": "Whether the sentences that tell it, and those in which the assistant repeats it, leave their memories "
    "in the same record. Other sentences stay. By default they do for a fact, a message or its memory, unless "
    "`keepDerived` is set.",
    "keep_derived": "Whether what was derived from this item alone stays. By default it is forgotten in the same "
    "record, unless a correction leaves its sentence as it was.",
    "kind": "Name of the kind.",
    "label": "Name of the label.",
    "labels": "The labels of the new item.",
    "links": "Relations from the new item to others, such as DERIVED_FROM to the events that it was made from.",
    "metadata": "Any further data, as a JSON object.",
    "model": "Name of the model that computed the vector.",
    "name": "The name.",
    "negated": "Whether the fact denies this.",
    "object_entity": "The entity that `object` names.",
    "occurred_at": "When it happened. Default: now. Write it with the speaker's offset from UTC, such as `-07:00`: "
    'that decides which day "yesterday" is.',
    "on_error": "What to do if an event has an error. If the whole command has one, nothing is recorded either way.",
    "on_existing_key": "What to do if `externalKey` is in use. REPLACE keeps the ID, the history, the relations and, "
    "unless it is given, `validFrom`; other fields that are not given are cleared.",
    "open": "Whether the tenant accepts names that were not declared.",
    "owner": "Principal that owns it. Default: you.",
    "part_of": "The goal or task that it contributes to.",
    "payload": "Any text, such as a whole message as JSON, at most `limits.payload_characters`. It is returned "
    "unchanged, and never searched, embedded or put into a prompt.",
    "pinned": "Whether it is in every prompt of its owner. Default: as the memory that it replaces, or else the server "
    "decides by its words.",
    "predicate": "What is said about the subject, such as `lives_in`.",
    "priority": "Priority: higher numbers come first.",
    "progress": "Progress, from 0 to 1.",
    "properties": "Values of declared properties that have no field of their own, as a JSON object.",
    "qualifier": "What a general predicate is about, such as `colour` for `favorite`.",
    "reason": "Reason for the change; recorded with it.",
    "remind_at": "When to send a reminder, beside the one when it is due.",
    "reply_to": "The event that this one replies to. A key is the external key of an event in the same stream.",
    "result": "Outcome of the task.",
    "role": "Role of the author: user, assistant, tool and so on.",
    "set": "The properties to change, as a JSON object. Null removes one; those not listed stay as they are.",
    "source": "The item at which the relation starts.",
    "status": "Status of the goal or task.",
    "stream": "The stream. A key that is not in use creates one, with its owner and domain.",
    "subject": "The entity that the fact is about.",
    "tags": "Tags; full-text search matches them too.",
    "target": "The item at which the relation ends.",
    "text": "What to remember.",
    "title": "What is to be achieved, in one line.",
    "type": "Type of the values.",
    "valid_from": "From when it is true. Default: now.",
    "valid_to": "Until when it is true, exclusive. Default: no end.",
    "vector": "The components of the vector.",
    "weight": "Weight of the relation: a finite number, usually from 0 to 1.",
}
"""Descriptions of the fields by name; an entry of the registry can have another one for its mutation."""


class _InputText(NamedTuple):
    """Name and description of an input type, and descriptions of the fields that need another one than the default."""

    name: str
    description: str
    fields: Mapping[str, str] = {}


_INPUT_TEXTS: Mapping[type[BaseModel], _InputText] = {
    Embedding: _InputText("EmbeddingInput", "A vector, and the model that computed it."),
    EventInput: _InputText(
        "EventInput",
        "An event: something that was said or done.",
        {
            "external_key": "Its key in another system. The same content and payload under it are recorded once, also "
            "if the event was forgotten, erased or has ended since. It is free again after an edit, and after "
            "`forgetItem` with the reason `withdrawn by the application`.",
            "message_id": "The ID of a message that can be edited. The event replaces an earlier one of its stream "
            "with this ID, role and author, and takes its time unless it has one. What was derived from that one alone "
            "is forgotten.",
            "valid_to": "When it ends, with the memories and facts that only it supports: reads of the present no "
            "longer return them. Default: no end.",
        },
    ),
    GivenItem: _InputText(
        "GivenItemInput",
        "An item in the context of an answer.",
        {
            "cited": "Whether the answer cites it. Default: whether its label is in brackets in `content`.",
            "id": "ID of the item.",
            "label": "How the answer could cite it: `2` for `[2]`.",
            "version": "The version that was given. Default: the current one.",
        },
    ),
    Link: _InputText(
        "ItemLinkInput",
        "A relation from a new item to another one.",
        {
            "kind": "Name of the relation kind.",
            "new_entity": "If there is no entity with the name in `target`, creates it in the same record.",
            "properties": "Properties of the relation, as a JSON object.",
            "target": "The item at its end. For MENTIONS, a key is one of an entity.",
        },
    ),
    NewEntity: _InputText("NewEntityInput", "The properties of an entity that a link creates."),
    PropertyInput: _InputText("PropertyInput", "A property of a kind of item or relation."),
    **{
        entry.command: _InputText(f"{entry.type_prefix}Input", "Input of the mutation.", entry.input_fields)
        for entry in MUTATIONS
        if entry.command
    },
}

KEY_DESCRIPTION = (
    "Your key for this request. Repeating it under the same key writes nothing and returns the same receipt."
)


@cache
def input_type_for(model: type[BaseModel]) -> type:
    """Return the GraphQL input type for a command class, or for a class that a command contains."""
    if model is ItemReference:
        return ItemReferenceInput
    text = _INPUT_TEXTS[model]
    descriptions = {**FIELD_DESCRIPTIONS, **(REFERENCE_FIELDS if issubclass(model, ItemCommand) else {}), **text.fields}
    annotations: dict[str, Any] = {}
    members: dict[str, Any] = {"__annotations__": annotations}
    for name, info in _input_fields(model).items():
        annotations[name], default = _field_type(name, info)
        members[name] = strawberry.field(description=descriptions[name], **default)
    if issubclass(model, Command):
        annotations["idempotency_key"] = str | None
        members["idempotency_key"] = strawberry.field(description=KEY_DESCRIPTION, default=None)
    return use_fast_conversion(strawberry.input(type(text.name, (), members), description=text.description))


def _input_fields(model: type[BaseModel]) -> Mapping[str, FieldInfo]:
    hidden_fields = HIDDEN_FIELDS.get(model, frozenset())
    return {name: info for name, info in model.model_fields.items() if name not in hidden_fields}


def _field_type(name: str, info: FieldInfo) -> tuple[Any, dict[str, Any]]:
    """Return the type of a field, and the arguments that set its default if it is optional."""
    field_type = ENUM_FIELDS.get(name) or _graphql_type(name, info.annotation)
    if info.is_required():
        return field_type, {}
    match info.get_default(call_default_factory=True):
        case None | {}:
            return field_type | None, {}
        case ():
            return field_type, {"default_factory": list}
        case default:
            return field_type, {"default": field_type(default)}


def _graphql_type(name: str, annotation: Any) -> Any:
    core = _unwrap_annotation(annotation)
    if core is datetime:
        return Timestamp
    if name in ("position", "through"):
        return Position
    if core is str:
        return strawberry.ID if name in ("id", "item_ids", "run") else str
    if get_origin(core) is tuple:
        return list[_graphql_type(name, get_args(core)[0])]  # type: ignore[misc]
    if get_origin(core) is Mapping:
        return JSON
    return input_type_for(core) if issubclass(core, BaseModel) else core


def _unwrap_annotation(annotation: Any) -> Any:
    """Return the type without None and without validators."""
    if get_origin(annotation) is Annotated:
        return _unwrap_annotation(get_args(annotation)[0])
    if get_origin(annotation) in (Union, UnionType):
        return _unwrap_annotation(next(each for each in get_args(annotation) if each is not NoneType))
    return annotation


@cache
def _field_annotations(model: type[BaseModel]) -> Sequence[tuple[str, Any]]:
    return [(name, _unwrap_annotation(info.annotation)) for name, info in _input_fields(model).items()]


def to_plain_data(input_: Any, model: type[BaseModel]) -> dict[str, Any]:
    """Convert an input to the plain data that `parse_command` takes. Null fields are left out."""
    data = {
        name: _to_plain_value(value, annotation)
        for name, annotation in _field_annotations(model)
        if (value := getattr(input_, name)) is not None
    }
    if model is EventInput and isinstance(input_.occurred_at, LocalTimestamp):
        data["occurred_at"] = to_local(input_.occurred_at, input_.occurred_at.utc_offset)
    elif model is Propose:
        data["command"] = journal_command_name(data["command"])
        data["input"] = convert_field_names(data["input"], to_snake_case)
    return data


def _to_plain_value(value: Any, annotation: Any) -> Any:
    if isinstance(value, list) and get_origin(annotation) is tuple:
        return [_to_plain_value(each, _unwrap_annotation(get_args(annotation)[0])) for each in value]
    if annotation is datetime:
        return instant(value)
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return to_plain_data(value, annotation)
    return value.value if isinstance(value, Enum) else value
