"""The cost of an operation, computed from its document and variables before it runs."""

import random
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from graphql import GraphQLInterfaceType, GraphQLObjectType, build_schema, is_leaf_type, parse
from graphql.type import get_named_type

from server.cli.show import NODE_QUERY
from server.config.request_limits import RequestLimits
from server.graphql.executable_schema import Schema
from server.graphql.execution import documents
from server.graphql.execution.documents import DocumentRegistry
from server.graphql.policy.cost import MAX_COST, cost_of, operation_cost
from server.graphql.schema import make_schema, schema_text
from tests.harness.machine_speed import limit_time


@pytest.fixture(scope="module")
def schema() -> Schema:
    return make_schema(RequestLimits())


def compute_cost(schema: Schema, text: str, limits: RequestLimits | None = None, /, **variables: Any) -> int:
    document = DocumentRegistry(schema._schema, limits or RequestLimits()).prepare(text)
    assert not document.errors, document.errors
    (cost,) = document.costs.values()
    assert cost
    return cost.total(variables)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{ __typename position }", 0),
        ('{ memory(id: "x") { id text } }', 1),
        ('{ memory(id: "x") { stream { id } } }', 2),
        ("{ memories { nodes { id } } }", 2 + 20),
        ("{ memories(first: 7) { nodes { id } edges { node { id } } pageInfo { endCursor } } }", 2 + 7),
        ("{ memories(first: 0) { nodes { id } } }", 2),
        ("{ memories(first: -5) { nodes { id } } }", 2),
        ("{ memories(first: 3) { nodes { relations(first: 10) { nodes { source { id } } } } } }",
         2 + 3 * (1 + 2 + 10 * (1 + 1))),
        ("{ memories(first: 3) { nodes { history { id } } } }", 2 + 3 * (1 + 2 + 5)),
        ('{ nodes(ids: ["a", "b", "c"]) { id } }', 1 + 3),
        ('{ nodes(ids: "a") { id } }', 1 + 1),
        ('{ search(input: {text: "x"}) { edges { score } } }', 20 + 10),
        ('{ memql(query: "RETURN 1") { __typename } }', 100),
        ('{ memories(first: 4) { nodes { a: text b: text text } } }', 2 + 4 * (1 + 2)),
        ('mutation { recordEvents(input: {stream: {id: 1}, events: [{content: "a"}, {content: ""}]}) { __typename } }',
         10 + 2),
        ("{ memories(first: 3) @skip(if: true) { nodes { id } } position }", 0),
        ("{ memories(first: 3) @include(if: true) { nodes { id } } position }", 2 + 3),
        ("{ ...P } fragment P on Query { memories(first: 3) { nodes { ...I } } } fragment I on Item { history { id } }",
         2 + 3 * (1 + 2 + 5)),
        ("{ ... on Query { ... { memories(first: 3) { nodes { id } } } } }", 2 + 3),
    ],
)  # fmt: skip
def test_cost_follows_from_the_document(schema: Schema, text: str, expected: int) -> None:
    """A field's weight counts once, its subfields once for each requested row. Default values of arguments apply."""
    assert compute_cost(schema, text) == expected


@pytest.mark.parametrize(
    ("text", "variables", "expected"),
    [
        ("query ($n: Int!) { memories(first: $n) { nodes { id } } }", {"n": 50}, 2 + 50),
        ("query ($n: Int! = 8) { memories(first: $n) { nodes { id } } }", {}, 2 + 8),
        ("query ($n: Int! = 8) { memories(first: $n) { nodes { id } } }", {"n": 9}, 2 + 9),
        ("query ($n: Int!) { memories(first: $n) { nodes { id } } }", {"n": "many"}, 2 + 20),
        ("query ($n: Int!) { memories(first: $n) { nodes { id } } }", {"n": -1}, 2),
        ("query ($ids: [ID!]!) { nodes(ids: $ids) { id } }", {"ids": ["a"] * 30}, 1 + 30),
        ("query ($id: ID!) { nodes(ids: [$id, $id]) { id } }", {"id": "a"}, 1 + 2),
        ("query ($b: Boolean!) { memories(first: 3) @skip(if: $b) { nodes { id } } }", {"b": True}, 0),
        ("query ($b: Boolean!) { memories(first: 3) @skip(if: $b) { nodes { id } } }", {"b": False}, 5),
        ("query ($b: Boolean! = true) { memories(first: 3) @skip(if: $b) { nodes { id } } position }", {}, 0),
        ("mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { __typename } }",
         {"input": {"stream": {"key": "x"}, "events": [{"content": "a"}] * 40}}, 10 + 40),
        ("mutation ($e: [EventInput!]!) { recordEvents(input: {stream: {key: \"x\"}, events: $e}) { __typename } }",
         {"e": [{"content": "a"}] * 40}, 10 + 40),
    ],
)  # fmt: skip
def test_cost_depends_on_the_variables(schema: Schema, text: str, variables: dict[str, Any], expected: int) -> None:
    """Variables within inputs and default values count too. A value that is not a number is ignored here, since it is
    refused elsewhere."""
    assert compute_cost(schema, text, **variables) == expected


@pytest.mark.parametrize(("levels", "expected"), [(40, 2 + 20 * (1 + 2**40 * 7)), (60, MAX_COST)])
def test_cost_of_nested_fragments_takes_linear_time(
    schema: Schema, levels: int, expected: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each fragment is summed once, however often it is spread. A cost that JSON can't represent is reported as the
    maximum."""
    # graphql-core would refuse so much reuse before any cost is summed.
    monkeypatch.setattr("graphql.validation.validation_context.MAX_FRAGMENT_REUSE_WORK", float("inf"))
    fragments = "".join(
        f"fragment F{n} on Item {{ ...F{n + 1} ... on Item {{ ...F{n + 1} }} }} " for n in range(levels)
    )
    text = f"{{ memories {{ nodes {{ ...F0 }} }} }} {fragments} fragment F{levels} on Item {{ history {{ id }} }}"
    with limit_time(2):
        assert compute_cost(schema, text, RequestLimits(selections=10**60)) == expected


def test_repeated_document_is_neither_parsed_nor_validated_again(
    schema: Schema, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its cost is summed again only for new values of its variables, and the number of cached totals is limited."""
    parse_calls, validate_calls = record_calls(monkeypatch, "parse"), record_calls(monkeypatch, "validate")
    registry = DocumentRegistry(schema._schema, RequestLimits())
    text = "query ($n: Int!) { memories(first: $n) { nodes { id } } }"
    document = registry.prepare(text)
    assert registry.find_cached(text) is document
    assert [len(parse_calls), len(validate_calls)] == [1, 1]
    (cost,) = document.costs.values()
    assert cost
    assert [cost.total({"n": n}) for n in (1, 2, 1, 2, 1)] == [3, 4, 3, 4, 3]
    assert len(cost._totals) == 2
    for n in range(500):
        cost.total({"n": n})
    assert len(cost._totals) <= 64


async def test_strawberry_does_not_parse_documents_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """By default it would parse and validate each request. Invalid documents are cached too."""
    schema = make_schema(RequestLimits())
    parse_calls, validate_calls = record_calls(monkeypatch, "parse"), record_calls(monkeypatch, "validate")
    monkeypatch.setattr("strawberry.schema.schema.parse", lambda *args, **kwargs: pytest.fail("parsed again"))
    monkeypatch.setattr("strawberry.schema.schema.validate", lambda *args, **kwargs: pytest.fail("validated again"))
    for _ in range(3):
        assert (await schema.execute("{ __typename }")).data == {"__typename": "Query"}
        assert (await schema.execute("{ nothing }")).errors
        assert (await schema.execute("{")).errors
    assert [len(parse_calls), len(validate_calls)] == [3, 3]


def record_calls(monkeypatch: pytest.MonkeyPatch, name: str) -> list[str]:
    """Return a list that gets an entry for each call of this function of `documents`."""
    calls: list[str] = []
    original: Callable[..., Any] = getattr(documents, name)

    def wrapper(*args: Any, **kwargs: Any) -> Any:
        calls.append(name)
        return original(*args, **kwargs)

    monkeypatch.setattr(documents, name, wrapper)
    return calls


def test_document_cache_is_limited(schema: Schema) -> None:
    """The limit is a number of characters. The least recently used document is removed first."""
    registry = DocumentRegistry(schema._schema, RequestLimits(kept_characters=200))
    texts = [f"{{ a{n}: position {' ' * 50} }}" for n in range(10)]
    for text in texts:
        registry.prepare(text)
    assert registry._cache.currsize <= 200
    assert registry.find_cached(texts[0]) is None
    assert registry.find_cached(texts[-1]) is not None


async def test_cost_limit_applies_to_streams(schema: Schema) -> None:
    """Strawberry executes operations over WebSocket and SSE by another method than single requests."""
    schema = make_schema(RequestLimits(cost=10))
    results: list[Any] = [each async for each in await schema.stream("{ memories { nodes { id } } }")]
    assert [error.extensions["code"] for each in results for error in each.errors] == ["COST_EXCEEDED"]


def test_documents_of_the_command_line_are_cheap(schema: Schema) -> None:
    assert compute_cost(schema, NODE_QUERY, relations=50) < 5_000


def test_cost_of_a_page_depends_on_its_length(schema: Schema) -> None:
    """The arguments `first` and `last` of each field are multipliers. MemQL queries are the exception: they are limited
    while they run."""
    for field_name, field in schema_fields(schema):
        page_arguments = [name for name in ("first", "last") if name in field.args and field_name != "memql"]
        declared_cost = cost_of(field)
        if page_arguments and not is_leaf_type(get_named_type(field.type)):
            assert declared_cost
            assert set(page_arguments) <= set(declared_cost.multipliers or ())


def schema_fields(schema: Schema) -> Iterator[tuple[str, Any]]:
    for type_ in schema._schema.type_map.values():
        if isinstance(type_, GraphQLObjectType | GraphQLInterfaceType) and not type_.name.startswith("__"):
            yield from type_.fields.items()


@pytest.mark.slow
def test_printed_schema_declares_the_costs(schema: Schema) -> None:
    """Each field is printed with its cost, and the multipliers name existing arguments."""
    printed_schema = build_schema(schema_text())
    for type_ in schema._schema.type_map.values():
        if not isinstance(type_, GraphQLObjectType | GraphQLInterfaceType) or type_.name.startswith("__"):
            continue
        for name, field in type_.fields.items():
            declared_cost, node = cost_of(field), printed_schema.type_map[type_.name].fields[name].ast_node  # type: ignore[attr-defined]
            directives = [each.name.value for each in node.directives or ()]
            assert bool(declared_cost) == ("cost" in directives), name
            for multiplier in (declared_cost.multipliers if declared_cost else None) or ():
                argument, *path = multiplier.split(".")
                argument_type = get_named_type(field.args[argument].type)
                for step in path:
                    argument_type = get_named_type(argument_type.fields[step].type)


def test_costs_of_random_selections_add_up(schema: Schema) -> None:
    """The costs of sibling fields are added; those of nested fields are multiplied by the number of rows."""
    rng = random.Random(7)
    for _ in range(200):
        counts = [rng.randint(0, 30) for _ in range(rng.randint(1, 4))]
        selection, expected = "id", 0
        for n in counts:
            selection, expected = (
                f"relations(first: {n}) {{ nodes {{ source {{ {selection} }} }} }}",
                2 + n * (1 + 1 + expected),
            )
        text = f'{{ a: memory(id: "x") {{ {selection} }} b: memory(id: "x") {{ {selection} }} }}'
        document = parse(text)
        cost = operation_cost(schema._schema, document, document.definitions[0])  # type: ignore[arg-type]
        assert cost
        assert cost.total({}) == 2 * (1 + expected)
