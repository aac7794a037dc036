"""A read for each route of the REST API and of mem0 that doesn't write."""

from collections.abc import Callable
from functools import partial
from typing import Any

from server.http.rest import api
from server.http.rest.mem0 import handlers
from server.http.rest.mem0.memories import format_id
from server.http.rest.routes import Route
from tests.harness.little_data.reads import TIMES, Draw, Input, Read, Reply
from tests.harness.little_data.states import USER, LittleTenant

_WRITES = {
    api.add_messages,
    api.record_answer,
    api.remember,
    api.update,
    api.pin,
    api.unpin,
    api.put_document,
    handlers.add,
    handlers.update,
    handlers.batch_update,
}
"""The handlers that write, apart from those whose routes say that they delete."""


def _ask_for_context(draw: Draw) -> dict[str, Any]:
    options = {
        "max_tokens": [1, 60],
        "profile": [False],
        "now": TIMES,
        "conversation": ["first"],
        "recent_turns": [[draw.text], ["And when?"]],
        "where": [{"metadata.trip": draw.text}],
    }
    return {"user": USER, "question": draw.text, **draw.choose_options(options)}


def _search(draw: Draw) -> dict[str, Any]:
    options = {"limit": [1], "min_relevance": [0, 0.5], "where": [{"conversation": "first"}]}
    return {"user": USER, "text": draw.text, **draw.choose_options(options)}


def _search_as_mem0(draw: Draw) -> dict[str, Any]:
    options = {"top_k": [1], "threshold": [0, 0.5], "reference_date": TIMES, "run_id": ["first"]}
    return {"user_id": USER, "query": draw.text, **draw.choose_options(options)}


def _list_as_mem0(draw: Draw) -> dict[str, Any]:
    return {"user_id": USER, **draw.choose_options({"page": [2], "start_date": TIMES, "agent_id": ["travel"]})}


_FIELDS: dict[object, Callable[[Draw], dict[str, Any]]] = {
    api.get_context: _ask_for_context,
    api.get_recap: lambda draw: {"user": USER, "conversation": "first", "question": draw.text},
    api.get_lessons: lambda draw: {"user": USER, "tool": "bash", "result": f"Error: {draw.text}"},
    api.search: _search,
    api.list_memories: lambda draw: {"user": USER, "kind": draw.choose("kind", ["memory", "fact", "statement"])},
    api.list_pinned: lambda draw: {"user": USER},
    api.list_changes: lambda draw: {"user": USER, "ids": draw.tenant.event_ids},
    api.get_profile: lambda draw: {"user": USER},
    api.list_tasks: lambda draw: {"user": USER, "status": draw.choose("status", ["unfinished", "all", "done"])},
    api.query: lambda draw: {"user": USER, "query": draw.statement, "parameters": {"text": draw.text}},
    handlers.ping: lambda draw: {},
    handlers.search: _search_as_mem0,
    handlers.get_all: _list_as_mem0,
    handlers.get: lambda draw: {},
    handlers.history: lambda draw: {},
}


def list_read_routes() -> list[Route]:
    routes = (*api.routes.entries, *handlers.routes.entries)
    return [route for route in routes if not route.deletes and route.handler not in _WRITES]


def list_rest_reads(tenant: LittleTenant) -> list[Read]:
    reads = []
    for route in list_read_routes():
        name = f"{route.method} {route.path}"
        assert route.handler in _FIELDS, f"`{name}` needs a request in `_FIELDS`, or belongs in `_WRITES`"
        takes_text = not {"question", "text", "query"}.isdisjoint(route.input.model_fields)
        reads.append(Read(name, partial(_send, route), Input.TEXT if takes_text else Input.OPTIONS))
    return reads


def _send(route: Route, draw: Draw) -> Reply:
    fields = _FIELDS[route.handler](draw)
    path = route.path.format(memory_id=format_id(draw.id, USER))
    response = draw.send(route.method, path, **{"json" if route.has_body else "params": fields})
    return Reply((path, fields), response.text, response.is_success, has_crashed=response.status_code == 500)
