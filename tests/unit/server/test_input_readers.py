"""Arguments of mutations that are read in one step: they are those that graphql-core and Strawberry build."""

from typing import Any

import pytest
from graphql import FieldNode, OperationDefinitionNode, parse
from graphql.execution.values import VariableValues, get_argument_values, get_variable_values
from strawberry.types.arguments import convert_arguments
from strawberry.types.execution import ExecutionContext

from server.config.request_limits import RequestLimits
from server.graphql.executable_schema import ALL_OPERATION_TYPES
from server.graphql.execution.executor.executor import make_executor
from server.graphql.execution.executor.mutations import PreparedMutation, prepare_mutation
from server.graphql.schema import make_schema

SCHEMA = make_schema(RequestLimits())
REMEMBER = "mutation ($input: RememberInput!) { remember(input: $input) { __typename } }"
REMEMBER_TEXT = """mutation ($text: String!, $tags: [String!], $domain: Domain) {
    remember(input: {text: $text, tags: $tags, domain: $domain, importance: 1}) { __typename } }"""
RECORD = """mutation ($content: String!, $time: DateTime) { recordEvents(input: {
    stream: {key: "chat"}, events: [{content: $content, occurredAt: $time}], onError: SKIP }) { __typename } }"""
BATCH = "mutation ($writes: [WriteInput!]!) { writeBatch(input: {writes: $writes}) { __typename } }"


def prepare(text: str) -> PreparedMutation:
    document = parse(text)
    (operation,) = document.definitions
    assert isinstance(operation, OperationDefinitionNode)
    mutation = prepare_mutation(SCHEMA._schema, document, operation)
    assert mutation, "the mutation is left to graphql-core"
    return mutation


def build_arguments(mutation: PreparedMutation, variables: dict[str, Any]) -> dict[str, Any]:
    """Return the arguments that graphql-core and Strawberry build."""
    (node,) = mutation.operation.selection_set.selections
    assert isinstance(node, FieldNode)
    values = get_variable_values(SCHEMA._schema, mutation.operation.variable_definitions or (), variables)
    assert isinstance(values, VariableValues), values
    (field,) = mutation.fields
    arguments = get_argument_values(field.definition, node, values)
    scalars = SCHEMA.schema_converter.scalar_registry
    return convert_arguments(arguments, field.resolver.arguments, scalars, SCHEMA.config)


@pytest.mark.parametrize(
    ("text", "variables"),
    [
        (REMEMBER, {"input": {"text": "tea"}}),
        (REMEMBER, {"input": {"text": "tea", "domain": "AGENT", "importance": 1, "author": None, "tags": ["a", "b"]}}),
        (REMEMBER, {"input": {"text": "tea", "validFrom": "2026-03-14T09:26:53Z", "metadata": {"a": [{"b": None}]}}}),
        (REMEMBER, {"input": {"text": "tea", "links": [{"kind": "ABOUT", "target": {"key": "Ada"}, "newEntity": {}}]}}),
        (REMEMBER_TEXT, {"text": "tea"}),
        (REMEMBER_TEXT, {"text": "tea", "tags": None, "domain": "ORGANIZATION", "other": 1}),
        (RECORD, {"content": "tea"}),
        (RECORD, {"content": "tea", "time": "2026-03-14"}),
        (BATCH, {"writes": [{"remember": {"text": "tea"}}, {"link": {"source": {"id": "a"}, "kind": "ABOUT",
                                                                     "target": {"id": "b"}, "weight": 2}}]}),
    ],
)  # fmt: skip
def test_arguments_are_those_of_graphql_core(text: str, variables: dict[str, Any]) -> None:
    mutation = prepare(text)
    (field,) = mutation.fields
    assert repr(field.read_arguments(variables)) == repr(build_arguments(mutation, variables))


def test_default_values_are_not_shared() -> None:
    """Changing the list of one request does not affect others."""
    (field,) = prepare(REMEMBER).fields
    first, second = (field.read_arguments({"input": {"text": "tea"}})["input_"] for _ in range(2))
    first.labels.append("Drink")
    assert second.labels == []


@pytest.mark.parametrize(
    ("text", "variables"),
    [
        (REMEMBER, {}),
        (REMEMBER, {"input": None}),
        (REMEMBER, {"input": {}}),
        (REMEMBER, {"input": {"text": None}}),
        (REMEMBER, {"input": {"text": 5}}),
        (REMEMBER, {"input": {"text": "tea", "txt": "tea"}}),
        (REMEMBER, {"input": {"text": "tea", "domain": None}}),
        (REMEMBER, {"input": {"text": "tea", "domain": "agent"}}),
        (REMEMBER, {"input": {"text": "tea", "tags": "one"}}),
        (REMEMBER, {"input": {"text": "tea", "validFrom": "soon"}}),
        (REMEMBER_TEXT, {"tags": ["a"]}),
        (REMEMBER_TEXT, {"text": "tea", "tags": [None]}),
        (REMEMBER_TEXT, {"text": "tea", "domain": None}),
        (BATCH, {"writes": [{}]}),
        (BATCH, {"writes": [{"remember": None}]}),
        (BATCH, {"writes": [{"remember": {"text": "tea"}, "forgetItem": {"id": "a"}}]}),
    ],
)
async def test_graphql_core_gets_what_may_be_invalid(text: str, variables: dict[str, Any]) -> None:
    """The resolver would fail without a context, so it isn't called."""
    execution = ExecutionContext(text, SCHEMA, ALL_OPERATION_TYPES, variables=variables)
    assert await prepare(text).execute(execution, make_executor(1)) is None


@pytest.mark.parametrize(
    "text",
    [
        'mutation ($text: String! = "tea") { remember(input: {text: $text}) { __typename } }',
        'mutation ($no: Boolean!) { remember(input: {text: "tea"}) @skip(if: $no) { __typename } }',
        'mutation { remember(input: {text: "tea", tags: "one"}) { __typename } }',
        "mutation { __typename }",
        """mutation { ... { remember(input: {text: "tea"}) { __typename } } }""",
        """mutation { remember(input: {text: "tea"}) { __typename } remember(input: {text: "tea"}) { __typename } }""",
    ],
)
def test_graphql_core_gets_documents_that_are_not_covered(text: str) -> None:
    document = parse(text)
    (operation,) = document.definitions
    assert isinstance(operation, OperationDefinitionNode)
    assert prepare_mutation(SCHEMA._schema, document, operation) is None
