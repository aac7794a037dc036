"""Plain functions as tools, beside those of the server."""

import asyncio
import json
from dataclasses import dataclass
from datetime import date
from typing import Annotated, Any, Literal

import pytest

import memql
from memql.client import NotFoundError

NOWHERE = "http://127.0.0.1"
"""No request is sent: only functions are offered."""


@dataclass
class Quote:
    cents: int
    day: date


def quote(
    cents: Annotated[list[int], "The prices."],
    note: str | None,
    speed: Literal["slow", "fast"] = "slow",
    idempotency_key: str | None = None,
) -> Unknown:  # noqa: F821
    """Add up prices."""
    return [Quote(sum(cents), date(2027, 3, 1)), note, speed, idempotency_key]


def offer(*functions, **options):
    return memql.connect(NOWHERE).user("ann").tools(names=[], functions=functions, **options)


def test_model_is_told_the_signature():
    (tool,) = offer(quote, prefix="shop_")
    assert (tool.name, tool.description) == ("shop_quote", "Add up prices.")
    assert tool.parameters == {
        "type": "object",
        "properties": {
            "cents": {"type": "array", "items": {"type": "integer"}, "description": "The prices."},
            "note": {"type": "string"},
            "speed": {"type": "string", "enum": ["slow", "fast"]},
        },
        "required": ["cents"],
        "additionalProperties": False,
    }


def test_function_gets_its_arguments_and_the_key():
    text = offer(quote).call("quote", '{"cents": [1, 2.0], "speed": null}', idempotency_key="k")
    assert text == '[{"cents":3,"day":"2027-03-01"},null,"slow","k"]'


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ({}, "`cents` is missing"),
        ({"cents": ["1"]}, "`cents` must be a JSON array of integers"),
        ({"cents": [True]}, "`cents` must be"),
        ({"cents": [], "speed": "now"}, "one of slow, fast"),
        ({"cents": [], "idempotency_key": "mine"}, "no argument `idempotency_key`"),
        ("{", "no JSON"),
    ],
)
def test_bad_call_says_what_to_do(arguments, expected):
    text = offer(quote).call("quote", arguments)
    assert text.startswith("Error, nothing was done: ")
    assert expected in text


def test_secrets_in_a_result_are_masked():
    def read_settings(section: dict[str, Any]):
        return {"password": "tiger-1234", **section}

    tools = offer(read_settings)
    assert next(iter(tools)).description == "Read settings"
    assert json.loads(tools.call("read_settings", {"section": {"a": 1}})) == {"password": "[secret]", "a": 1}


def test_function_that_can_be_no_tool_is_refused():
    def untyped(text): ...
    def starred(*texts: str): ...
    def dated(day: date): ...
    async def waiting(): ...

    for function, expected in (
        (untyped, "needs a type"), (starred, "by its name"), (dated, "can't pass"), (waiting, "connect_async"),
        (lambda: 1, "with a name"), (Quote, "a function or a method"),
    ):  # fmt: skip
        with pytest.raises(TypeError, match=expected):
            offer(function)
    with pytest.raises(ValueError, match="two of the `functions`"):
        offer(quote, quote)


def test_asynchronous_client_runs_both_kinds():
    async def greet(name: str):
        await asyncio.sleep(0)
        return f"Hello, {name}"

    async def call_both():
        tools = memql.connect_async(NOWHERE).tools(names=[], functions=[greet, quote])
        return await tools.call("greet", {"name": "Ann"}), json.loads(await tools.call("quote", {"cents": []}))[2]

    assert asyncio.run(call_both()) == ("Hello, Ann", "slow")


def test_functions_are_offered_and_called_without_a_server():
    def add_up(cents: list[int]) -> int:
        """Add up prices exactly."""
        return sum(cents)

    tools = memql.connect(NOWHERE).user("ann").tools(names=["search"], functions=[add_up])
    assert tools.call("add_up", '{"cents": [1999, 450]}') == "2449"
    assert [tool.name for tool in tools] == ["search", "add_up"]


@pytest.mark.slow
def test_function_replaces_a_tool_and_its_errors_are_raised(memql_db):
    """It may have written before it failed, so the model isn't told that nothing was done."""
    ann = memql_db.user("ann")

    def forget(item: str):
        ann.forget(item)

    tools = ann.tools(functions=[quote, forget])
    assert [tool.name for tool in tools] == ["search", "remember", "forget", "tasks", "query", "quote"]
    with pytest.raises(NotFoundError):
        tools.call("forget", {"item": "mem_" + "0" * 26})
