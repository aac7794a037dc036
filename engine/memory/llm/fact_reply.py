"""The reply in which a language model returns facts and all else that it finds. `fact_prompt` describes the fields."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any, Literal

from engine.memory.llm.language_model import Reply
from engine.text.annotation import Attribution
from engine.text.labels.labels import Subject

SOURCES = {"own": None, "material": Attribution.MATERIAL, "fiction": Attribution.FICTION}
TOPICS = {each.name.lower(): each for each in Subject}


class PassageReply(Reply):
    quote: str
    event: int
    source: str


class FactReply(Reply):
    quote: str
    event: int
    other_quotes: tuple[str, ...] = ()
    id: str = ""
    subject: str
    subject_type: str
    predicate: str
    category: str
    qualifier: str | None = None
    object: str
    object_type: str | None = None
    negated: bool = False
    tense: Literal["past", "present", "future"] = "present"
    is_new: bool = False
    is_explicit: bool = True
    from_date: date | None = None
    to_date: date | None = None
    text: str
    topics: tuple[str, ...] = ()
    is_vital: bool | None = None
    note: str = ""


class VerdictReply(Reply):
    quote: str
    event: int
    reason: str
    new: str | None = None
    verdict: str
    old: str


class AmountReply(Reply):
    quote: str
    event: int
    id: str = ""
    relation: str = "new"
    value: float | None
    factor: float = 1
    unit: str
    purpose: str
    topic: str = ""
    occasion: str = ""
    day: date | None = None


class TargetReply(Reply):
    value: float
    unit: str
    period: str | None = None
    is_maximum: bool
    topic: str = ""


class PlanReply(Reply):
    quote: str
    event: int
    id: str
    sort: str
    title: str
    status: str | None = None
    due_date: date | None = None
    due_time: str | None = None
    target: TargetReply | None = None
    assignee: str | None = None
    goal: str | None = None
    note: str = ""


class ForgetReply(Reply):
    quote: str
    event: int
    other_quotes: tuple[str, ...] = ()
    ids: tuple[str, ...] = ()


class FactsReply(Reply):
    passages: tuple[PassageReply, ...] = ()
    facts: tuple[FactReply, ...]
    verdicts: tuple[VerdictReply, ...] = ()
    amounts: tuple[AmountReply, ...] = ()
    plans: tuple[PlanReply, ...] = ()
    forget: tuple[ForgetReply, ...] = ()


def create_schema(reply: type[Reply], choices: Mapping[str, Iterable[str]]) -> Mapping[str, Any]:
    """Return the JSON schema of a reply in which all fields are required, as structured output demands.

    `choices` are the values of fields, by their names. They aren't part of the reply's class: where a server ignores
    the schema, a wrong one costs an entry and not the whole reply.
    """
    schema = reply.model_json_schema()
    for part in (schema, *schema["$defs"].values()):
        del part["title"]
        part["required"] = list(part["properties"])
        for name, field in part["properties"].items():
            field.pop("default", None)
            field.pop("title", None)
            if name in choices:
                field.get("anyOf", [field])[0]["enum"] = list(choices[name])
            elif field.get("anyOf") == [{"type": "string"}, {"type": "null"}]:  # "" says the same in fewer tokens.
                part["properties"][name] = {"type": "string"}
    definitions = schema.pop("$defs")
    for part in (schema, *definitions.values()):
        for field in part["properties"].values():
            for place in (each for each in field.get("anyOf", [field.get("items", {})]) if "$ref" in each):
                place.update(definitions[place.pop("$ref").rpartition("/")[2]])
    return schema
