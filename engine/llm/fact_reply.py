"""The reply in which a language model returns facts and all else that it finds. `fact_prompt` describes the fields."""

from collections.abc import Iterable, Mapping
from datetime import date
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict


class Reply(BaseModel):
    """Part of a reply. Its quotation is first, so that the model writes the rest with it in view."""

    model_config = ConfigDict(extra="forbid", frozen=True)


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


class VerdictReply(Reply):
    quote: str
    event: int
    reason: str
    new: str | None = None
    verdict: str
    old: str


class WorkReply(Reply):
    quote: str
    event: int
    id: str
    kind: str
    title: str
    assignee: str | None = None
    due_date: date | None = None
    status: str | None = None
    goal: str | None = None


class NoteReply(Reply):
    quote: str
    event: int
    implies: str
    ends: str
    matters_when: str


class AmountReply(Reply):
    quote: str
    event: int
    value: float
    unit: str
    purpose: str
    topic: str = ""
    day: date | None = None
    relation: str = "new"
    old_value: float | None = None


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


class FactsReply(Reply):
    facts: tuple[FactReply, ...]
    verdicts: tuple[VerdictReply, ...] = ()
    work: tuple[WorkReply, ...] = ()
    notes: tuple[NoteReply, ...] = ()
    amounts: tuple[AmountReply, ...] = ()
    plans: tuple[PlanReply, ...] = ()


def create_schema(reply: type[Reply], choices: Mapping[str, Iterable[str]]) -> Mapping[str, Any]:
    """Return the JSON schema of a reply in which all fields are required, as structured output demands.

    `choices` are the values of fields, by their names. They aren't part of the reply's class: where a server ignores
    the schema, a wrong one costs an entry and not the whole reply.
    """
    schema = reply.model_json_schema()
    for part in (schema, *schema["$defs"].values()):
        part["required"] = list(part["properties"])
        for name, field in part["properties"].items():
            field.pop("default", None)
            field.pop("title", None)
            if name in choices:
                field.get("anyOf", [field])[0]["enum"] = list(choices[name])
    return schema
