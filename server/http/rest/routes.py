"""A table of routes, and its OpenAPI description. Both come from the signatures and docstrings of the handlers."""

import inspect
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel
from pydantic.json_schema import models_json_schema
from starlette.routing import compile_path

from server.http.rest.call import Call
from server.http.rest.errors import Errors
from server.http.rest.fields import Input

_ERRORS = {
    "400": "The request is invalid, or exceeds a limit.", "401": "The key is missing or invalid.",
    "403": "The key may not do this.", "404": "There is no such item, or you may not see it.",
    "409": "The item has changed, or is forgotten already.", "413": "The body is too long.",
    "415": "The body is not JSON.", "429": "Too many requests; see `Retry-After`.",
    "503": "The tenant is unavailable at the moment.",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Route:
    method: str
    path: str
    pattern: re.Pattern[str]
    handler: Callable[[Call, Any], Awaitable[BaseModel]]
    input: type[Input]
    output: type[BaseModel]
    has_body: bool
    deletes: bool
    """Whether it forgets or erases. Such a request is refused unless all of it is understood."""
    places: Mapping[str, str]
    """Its names for arguments of GraphQL, for errors."""


@dataclass(slots=True)
class Routes:
    title: str
    description: str
    entries: list[Route] = field(default_factory=list)

    def add[Handler: Callable[[Call, Any], Awaitable[BaseModel]]](
        self, *addresses: str, has_body: bool = False, deletes: bool = False, **places: str
    ) -> Callable[[Handler], Handler]:
        """Return a decorator that adds a handler under `addresses` such as `GET /api/tasks`."""

        def register(handler: Handler) -> Handler:
            *_, input_, output = inspect.get_annotations(handler).values()
            for method, template in map(str.split, addresses):
                pattern, path, _ = compile_path(template)
                reads_body = has_body or method in ("POST", "PUT")
                is_deletion = deletes or method == "DELETE"
                self.entries.append(
                    Route(method, path, pattern, handler, input_, output, reads_body, is_deletion, places)
                )
            return handler

        return register

    def describe(self, version: str) -> dict[str, Any]:
        """Return the description in OpenAPI 3.1, without its `servers`."""
        outputs: set[type[BaseModel]] = {Errors, *(route.output for route in self.entries)}
        template = "#/components/schemas/{model}"
        references, schemas = models_json_schema([(each, "serialization") for each in outputs], ref_template=template)
        paths: dict[str, dict[str, Any]] = {}
        names: list[str] = []
        for route in self.entries:
            names.append(name := route.handler.__name__)
            summary, _, details = " ".join((route.handler.__doc__ or "").split()).partition(". ")
            inputs = route.input.model_json_schema(ref_template=template)
            schemas["$defs"] |= inputs.pop("$defs", {})
            responses = {"200": _describe_json(references[route.output, "serialization"], description="Done.")}
            responses |= {status: {"$ref": f"#/components/responses/{status}"} for status in _ERRORS}
            paths.setdefault(route.path, {})[route.method.lower()] = {
                "operationId": name if names.count(name) == 1 else f"{name}_{names.count(name)}",
                "summary": summary.removesuffix("."),
                "description": f"{summary}. {details}" if details else summary,
                **_describe_inputs(route, inputs),
                "responses": responses,
            }
        errors = references[Errors, "serialization"]
        return {
            "openapi": "3.1.0",
            "info": {"title": self.title, "description": self.description, "version": version},
            "security": [{"key": []}],
            "paths": paths,
            "components": {
                "schemas": schemas["$defs"],
                "responses": {status: _describe_json(errors, description=text) for status, text in _ERRORS.items()},
                "securitySchemes": {"key": {"type": "http", "scheme": "bearer"}},
            },
        }


def _describe_inputs(route: Route, schema: dict[str, Any]) -> dict[str, Any]:
    """Divide the fields of a route's model into parameters and a body."""
    parameters, required = [], schema.get("required", [])
    for name, details in list(schema["properties"].items()):
        is_in_path = name in route.pattern.groupindex
        if is_in_path or not route.has_body or details.pop("in_query", False):
            del schema["properties"][name]
            place = {"in": "path" if is_in_path else "query", "required": name in required}
            text = {"description": details.pop("description")} if "description" in details else {}
            parameters.append({"name": name, **place, **text, "schema": details})
    schema["required"] = [name for name in required if name in schema["properties"]]
    body = {"requestBody": _describe_json(schema, required=True)} if route.has_body else {}
    return {"parameters": parameters, **body}


def _describe_json(schema: Mapping[str, Any], **fields: object) -> dict[str, Any]:
    return {**fields, "content": {"application/json": {"schema": schema}}}
