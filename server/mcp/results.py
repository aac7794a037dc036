"""The results of the tools: each has a text for the model, and the same as structured content with a schema."""

from collections.abc import Mapping
from typing import Any

import orjson
from mcp.types import CallToolResult, TextContent
from pydantic import BaseModel, ConfigDict, Field

from memql.client.tool_calls import describe_types
from memql.text.cleaning import clean_text, clean_value
from server.mcp.hints import reword


class Item(BaseModel):
    """An item, with its properties as further fields."""

    model_config = ConfigDict(extra="allow")

    id: str
    kind: str | None = None


class Citation(Item):
    """A hit, or a line of a profile."""

    number: str = Field(description="What stands for it in the text, such as 1, P1 or S1.")
    text: str


class ComputedLine(Citation):
    """A sum, a task or a thread. The ID of a sum is that of its first item."""

    query: str = Field(description="The MemQL query that gives it.")


class SearchResult(BaseModel):
    result: str = Field(description="Profile and hits as text.")
    hits: list[Citation]
    profile: list[Citation]
    computed: list[ComputedLine] = []
    omitted_count: int
    notes: list[str]


class ProfileResult(BaseModel):
    text: str
    entity: Item | None = Field(description="Whom it describes; null if nothing is known.")
    lines: list[Citation]


class RecentResult(BaseModel):
    items: list[Item] = Field(description="The newest first.")


class TasksResult(BaseModel):
    tasks: list[Item] = Field(description="The soonest due first.")
    total_count: int


class AnswerResult(BaseModel):
    recorded: Item = Field(description="The answer.")


class ShowResult(Item):
    history: list[dict[str, Any]] = []
    sources: list[Item] = []


class QueryResult(BaseModel):
    rows: list[dict[str, Any]]
    notes: list[str]


class WriteResult(BaseModel):
    """What was written, or the proposal to write it."""

    model_config = ConfigDict(extra="allow")

    events: list[Item] = []
    memory: Item | None = None
    task: Item | None = None
    item: dict[str, Any] | None = None
    proposal: Item | None = None


class TextResult(BaseModel):
    text: str


class TypesResult(BaseModel):
    """The types that the caller may read."""

    text: str


def to_result(fields: Mapping[str, Any], text: str | None = None) -> CallToolResult:
    """Return the result of a tool, without secrets. Its text is by default the fields as JSON."""
    return _create_result(clean_value(dict(fields)), text and clean_text(text).text)


def _create_result(fields: dict[str, Any], text: str | None) -> CallToolResult:
    return CallToolResult(content=[TextContent(text=text or to_json(fields))], structured_content=fields)


def to_text_result(context: Mapping[str, Any], fallback: str) -> CallToolResult:
    """Return the text of a `PromptContext` with its notices, or `fallback` in place of an empty text."""
    text = "\n\n".join([context["text"] or fallback, *map(reword, context["notices"])])
    return to_result({"text": text}, text)


def to_types_result(summary: str) -> CallToolResult:
    text = describe_types(summary)
    return _create_result({"text": text}, text)


def to_search_result(context: Mapping[str, Any]) -> CallToolResult:
    """Return a `PromptContext`, and the ID for each number in its text."""
    lines = _list_lines(context["profile"])
    hits = [
        {"number": str(number), **shorten(hit["node"]), "text": (hit["passage"] or {}).get("text", "")}
        for number, hit in enumerate(context["hits"], 1)
    ]
    computed = [
        {"number": line["label"], "id": line["id"], "text": line["text"], "query": line["query"] or ""}
        for line in context["lines"]
        if line["label"].startswith("S")
    ]
    count, notes = context["omittedCount"], list(map(reword, context["notices"]))
    nothing = "" if hits or computed or count else "Nothing was found."
    omitted = f"{count} less relevant hits are omitted." if count else ""
    ids = _list_ids([*lines, *computed, *hits])
    text = "\n\n".join(filter(None, [context["text"], nothing, ids, _list_queries(computed), omitted, *notes]))
    fields = {"result": text, "hits": hits, "profile": lines, "omitted_count": count, "notes": notes}
    return to_result(fields | ({"computed": computed} if computed else {}), text)


def _list_queries(computed: list[dict[str, Any]]) -> str:
    """Return each query once, with the first line that it gives."""
    numbers: dict[str, str] = {}
    for line in computed:
        numbers.setdefault(line["query"], line["number"])
    return "\n".join(f"Query of [{number}]: {query}" for query, number in numbers.items() if query)


def to_profile_result(profile: Mapping[str, Any] | None) -> CallToolResult:
    lines = _list_lines(profile)
    fields = {"text": profile["text"], "entity": profile["entity"]} if profile else {"text": "", "entity": None}
    text = "\n\n".join(filter(None, [fields["text"], _list_ids(lines)])) or "Nothing is known yet."
    return to_result({**fields, "lines": lines}, text)


def _list_lines(profile: Mapping[str, Any] | None) -> list[dict[str, Any]]:
    lines = [line for section in (profile or {}).get("sections", ()) for line in section["lines"]]
    return [
        {"number": f"P{number}", **shorten(line["fact"]), "text": line["text"]} for number, line in enumerate(lines, 1)
    ]


def _list_ids(citations: list[dict[str, Any]]) -> str:
    return "\n".join(f"[{citation['number']}] {citation['id']}" for citation in citations)


def shorten(value: Any) -> Any:
    """Return a value without empty fields, type names and payloads, and with the properties of items among their other
    fields."""
    if isinstance(value, list):
        return [shorten(each) for each in value]
    if not isinstance(value, dict):
        return value
    identity = {name: value[name] for name in ("id", "kind", "profile") if name in value}
    fields = {**identity, **(value.get("properties") or {}), "payload": None, **value, "properties": None}
    return {
        name: shorten(each) for name, each in fields.items() if each not in (None, [], {}, "") and name != "__typename"
    }


def to_json(value: Any) -> str:
    return orjson.dumps(value).decode()
