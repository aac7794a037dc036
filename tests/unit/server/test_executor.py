"""Compiled selections: they return what graphql-core returns, client text never becomes code, and the caches are
limited."""

import asyncio
import gc
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from types import SimpleNamespace
from typing import Any

import pytest
import strawberry
from graphql import (
    DocumentNode,
    ExecutionResult,
    FieldNode,
    FragmentDefinitionNode,
    GraphQLSchema,
    Node,
    OperationDefinitionNode,
    experimental_execute_incrementally,
    get_named_type,
    is_leaf_type,
    parse,
)
from graphql.execution import ExperimentalIncrementalExecutionResults
from graphql.execution.collect_fields import FragmentDetails, collect_fields
from graphql.execution.values import VariableValues
from strawberry.extensions import SchemaExtension
from strawberry.schema.config import StrawberryConfig
from strawberry.schema.schema import StrawberryGraphQLCoreExecutionContext as Stock

from server.config.request_limits import RequestLimits
from server.graphql.execution.document_cache import (
    MAX_VALUE_LENGTH,
    MAX_VALUES,
    MAX_VARIANTS,
    DocumentCache,
    VariableCache,
)
from server.graphql.execution.executor.compiler import MAX_FIELDS, Budget, Operation, compile_parts, compile_selection
from server.graphql.execution.executor.executor import CompilingExecutor, make_executor
from server.graphql.execution.executor.shapes import UncompilableError
from server.graphql.execution.field_access import SHARED
from server.graphql.schema import make_schema
from tests.harness.clients.graphql_documents import find_documents
from tests.soak.executor_diff import CountingExecutor, compare_cases


@strawberry.type
class Leaf:
    name: str
    size: int


@strawberry.type
class Tree:
    name: str
    leaves: list[Leaf]

    @strawberry.field
    def uppercase(self) -> str:
        if self.name == "mute":
            raise ValueError("this tree has no uppercase name")
        return self.name.upper()

    @strawberry.field
    async def async_name(self) -> str:
        await asyncio.sleep(0)
        return self.name


@strawberry.type
class Query:
    trees: strawberry.Streamable[Tree]


SCHEMA = strawberry.Schema(Query, config=StrawberryConfig(enable_experimental_incremental_execution=True))


def make_trees(*names: str) -> SimpleNamespace:
    return SimpleNamespace(trees=[Tree(name=name, leaves=[Leaf(name="l", size=n)]) for n, name in enumerate(names)])


@pytest.fixture
def executor() -> type[CompilingExecutor]:
    return make_executor(8)


def execute(
    document: DocumentNode, executor_class: Any, root: object, variables: dict[str, Any] | None = None
) -> ExecutionResult:
    result = experimental_execute_incrementally(
        SCHEMA._schema, document, root_value=root, variable_values=variables or {}, executor_class=executor_class
    )
    assert isinstance(result, ExecutionResult)
    return result


@pytest.mark.slow
async def test_random_operations_match_graphql_core() -> None:
    """Data, error messages, paths and locations are compared. `python -m tests.soak.executor_diff` runs more
    cases."""
    counts: Counter[str] = Counter()
    differences = await compare_cases(seed=3, first=0, count=400, counters=counts)
    assert not differences, differences[0]
    assert counts["with errors"] > 100
    assert counts["whole"] > counts["asked"] / 2


def fragments(document: DocumentNode) -> dict[str, FragmentDefinitionNode]:
    return {each.name.value: each for each in document.definitions if isinstance(each, FragmentDefinitionNode)}


def operations(document: DocumentNode) -> list[OperationDefinitionNode]:
    return [each for each in document.definitions if isinstance(each, OperationDefinitionNode)]


def find_compile_error(schema: GraphQLSchema, document: DocumentNode, operation: OperationDefinitionNode) -> str | None:
    """Return why an operation is not compiled completely; None if it is. All of its conditions are assumed to be
    true."""
    details = {name: FragmentDetails(each) for name, each in fragments(document).items()}
    variables = {each.variable.name.value: True for each in operation.variable_definitions or ()}
    context = Operation(schema, operation, details, VariableValues({}, variables), Budget())
    root = schema.get_root_type(operation.operation)
    assert root
    for name, nodes in collect_fields(schema, details, context.variables, root, operation).grouped_field_set.items():
        field = schema.get_field(root, nodes[0].node.name.value)
        assert field
        if not is_leaf_type(get_named_type(field.type)):
            try:
                compile_selection(context, field.type, nodes, (name,))
            except UncompilableError as error:
                return str(error)
    return None


@pytest.mark.slow
def test_operations_of_this_repository_are_compiled() -> None:
    """Those in the documentation, the commands, the tests and the benchmarks."""
    schema = make_schema(RequestLimits())._schema
    operation_count, failures = 0, []
    for place, document in find_documents(schema):
        for operation in operations(document):
            operation_count += 1
            if reason := find_compile_error(schema, document, operation):
                failures.append(f"{place}: {reason}")
    share = 1 - len(failures) / operation_count
    sys.stdout.write(f"{operation_count} operations, {share:.1%} compiled completely\n" + "\n".join(failures))
    assert operation_count > 60
    assert share >= 0.95, failures


HOSTILE_NAMES = (
    '"}; import os; os.abort() #', "'): raise SystemExit #", "\\", "\n    raise SystemExit\n", "{v1}", "%s", "\u2028",
    "\ud800", "c0", "f0", "__import__('os').abort()", "'''", "\x00", "𝔐",
)  # fmt: skip


@pytest.mark.parametrize("name", HOSTILE_NAMES)
def test_client_text_never_becomes_code(name: str, executor: type[CompilingExecutor]) -> None:
    """The grammar does not allow such names, but the compiler does not rely on that."""
    document = parse("{ trees { a: name b: __typename leaves { size } uppercase } }")
    for node in iterate_nodes(document):
        if isinstance(node, FieldNode) and node.alias:
            object.__setattr__(node.alias, "value", node.alias.value + name)
    expected = execute(document, Stock, make_trees("oak", "ash"))
    assert execute(document, executor, make_trees("oak", "ash")) == expected
    assert list(expected.data["trees"][0]) == [f"a{name}", f"b{name}", "leaves", "uppercase"]  # type: ignore[index]


def iterate_nodes(node: Any) -> Iterator[Node]:
    yield node
    for key in node.keys:
        value = getattr(node, key, None)
        for child in value if isinstance(value, list | tuple) else (value,):
            if isinstance(child, Node):
                yield from iterate_nodes(child)


def test_only_fields_with_resolvers_are_left_to_graphql_core(monkeypatch: pytest.MonkeyPatch) -> None:
    """The other fields of the object are compiled, with everything beneath them."""
    monkeypatch.setattr(CountingExecutor, "counts", Counter())
    document = parse("{ trees { name uppercase leaves { name size } } }")
    result = execute(document, CountingExecutor, make_trees("oak", "ash"))
    assert result == execute(document, Stock, make_trees("oak", "ash"))
    assert list(result.data["trees"][0]) == ["name", "uppercase", "leaves"]  # type: ignore[index]
    assert CountingExecutor.counts["walked"] == 2, "one field of two trees"


async def execute_async(document: DocumentNode, executor_class: Any, root: object) -> Any:
    result: Any = experimental_execute_incrementally(
        SCHEMA._schema, document, root_value=root, executor_class=executor_class
    )
    return await result if asyncio.iscoroutine(result) else result


async def test_awaited_fields_keep_their_place(executor: type[CompilingExecutor]) -> None:
    """Also between compiled fields, and if another field of the object fails."""
    document = parse("{ trees { name asyncName leaves { size } uppercase } }")
    for names in (("oak", "ash"), ("oak", "mute")):
        result, expected = [
            await execute_async(document, executor_class, make_trees(*names)) for executor_class in (executor, Stock)
        ]
        assert str(result) == str(expected)


@pytest.mark.parametrize(
    "query",
    [
        "{ trees { name ... @defer { leaves { size } } } }",
        "{ trees { name ... @defer { uppercase leaves { size } } } }",
        "{ trees @stream(initialCount: 1) { name leaves { size } } }",
        "query ($no: Boolean = false) { trees { name ... @defer(if: $no) { leaves { size } } } }",
    ],
)
async def test_incremental_delivery_matches_graphql_core(query: str, executor: type[CompilingExecutor]) -> None:
    """Deferred and streamed parts are left to graphql-core."""
    responses = []
    for executor_class in (executor, Stock):
        result = await execute_async(parse(query), executor_class, make_trees("oak", "ash"))
        if isinstance(result, ExperimentalIncrementalExecutionResults):
            responses.append([str(result.initial_result), *[str(each) async for each in result.subsequent_results]])
        else:
            responses.append([str(result)])
    assert responses[0] == responses[1]


def test_middleware_sees_every_field() -> None:
    """With any middleware, nothing is compiled."""
    field_names: list[str] = []

    class FieldRecorder(SchemaExtension):
        def resolve(self, _next: Callable[..., Any], root: Any, info: Any, *args: str, **kwargs: Any) -> Any:
            field_names.append(info.field_name)
            return _next(root, info, *args, **kwargs)

    schema = strawberry.Schema(Query, extensions=[FieldRecorder], execution_context_class=make_executor(8))
    schema.execute_sync("{ trees { name leaves { size } } }", root_value=make_trees("oak", "ash"))
    assert Counter(field_names) == {"trees": 1, "name": 2, "leaves": 2, "size": 2}


# Caches


def test_repeated_document_is_not_compiled_again(
    executor: type[CompilingExecutor], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each combination of values of its conditions is a variant of its own, which is compiled once."""
    calls: list[object] = []
    original: Any = executor._try

    def wrapper(self: CompilingExecutor, *args: Any) -> Any:
        calls.append(args)
        return original(self, *args)

    monkeypatch.setattr(executor, "_try", wrapper)
    document = parse("query ($big: Boolean!) { trees { name @include(if: $big) leaves { size } } }")
    for big, compilations in ((True, 1), (True, 1), (False, 2), (True, 2), (False, 2)):
        result = execute(document, executor, make_trees("oak"), {"big": big})
        assert result == execute(document, Stock, make_trees("oak"), {"big": big})
        assert len(calls) == compilations


def test_cache_of_compiled_selections_is_limited(executor: type[CompilingExecutor]) -> None:
    """The least recently used operation is removed. Beyond the maximum number of variants, an operation is not
    compiled."""
    parsed_documents = [parse(f"{{ trees {{ name a{n}: name }} }}") for n in range(20)]
    for document in parsed_documents:
        execute(document, executor, make_trees("oak"))
    assert len(executor.cache) == 8
    names = [f"v{n}" for n in range(6)]
    declarations = ", ".join(f"${name}: Boolean!" for name in names)
    fields = " ".join(f"{name}: name @skip(if: ${name})" for name in names)
    document = parse(f"query ({declarations}) {{ trees {{ name {fields} }} }}")
    for bits in range(64):
        execute(document, executor, make_trees("oak"), {name: bool(bits >> n & 1) for n, name in enumerate(names)})
    (operation,) = operations(document)
    assert len(executor.cache._operations[id(operation)]._variants) == MAX_VARIANTS


def test_document_with_too_many_fields_is_not_compiled(executor: type[CompilingExecutor]) -> None:
    """It is executed by graphql-core, and the work spent on compiling it is limited."""
    fields = " ".join(f"f{n}: name" for n in range(MAX_FIELDS + 1))
    document = parse(f"{{ trees {{ {fields} }} }}")
    assert execute(document, executor, make_trees("oak")) == execute(document, Stock, make_trees("oak"))
    (operation,) = operations(document)
    (cache,) = executor.cache._operations[id(operation)]._variants.values()
    results = [
        result
        for location, result in cache.items()
        if isinstance(location, tuple) and location[0] in (compile_selection, compile_parts)
    ]
    assert results == [None] * len(results)


@pytest.mark.slow
def test_cache_entry_is_removed_with_its_document(executor: type[CompilingExecutor]) -> None:
    """Neither the syntax tree nor the compiled code stays in memory."""
    for n in range(5):
        query = f"{{ trees {{ a{n}: name ...F }} }} fragment F on Tree {{ leaves {{ size }} }}"
        execute(parse(query), executor, make_trees("oak"))
    gc.collect()
    assert len(executor.cache) == 0


def test_results_are_cached_by_variable_values() -> None:
    """Only for the latest values, and not for long texts or mutable values. 1 and true are different values."""
    created: list[object] = []

    def get(value: object) -> object:
        def create() -> object:
            created.append(value)
            return value

        return cache.get_or_create({"v": value, "other": object()}, create)

    cache = VariableCache[object](["v"])
    assert [get(1), get(True), get(1), get(None), get("a"), get("a")] == [1, True, 1, None, "a", "a"]
    assert created == [1, True, None, "a"]
    for value in ([1], "a" * (MAX_VALUE_LENGTH + 1), 1.5):
        assert get(value) == get(value) == value
    assert len(created) == 10
    for n in range(10, 10 + MAX_VALUES):
        get(n)
    assert len(cache._results) == MAX_VALUES
    get(1)
    assert created[-1] == 1


def test_response_of_a_shared_value_is_built_once(executor: type[CompilingExecutor]) -> None:
    """All objects get the same part of the response. It equals what graphql-core builds for each of them."""

    @strawberry.type
    class Twig:
        tree: Tree | None = strawberry.field(metadata=SHARED)

    @strawberry.type
    class Query:
        twigs: list[Twig]

    schema = strawberry.Schema(Query, execution_context_class=executor)
    oak = Tree(name="oak", leaves=[])
    root = SimpleNamespace(twigs=[Twig(tree=each) for each in (oak, None, oak, Tree(name="ash", leaves=[]))])
    data = schema.execute_sync("{ twigs { tree { name } } }", root_value=root).data
    assert data == strawberry.Schema(Query).execute_sync("{ twigs { tree { name } } }", root_value=root).data
    assert data
    assert data["twigs"][0]["tree"] is data["twigs"][2]["tree"]


def test_fragments_with_the_same_name_are_cached_separately() -> None:
    cache, document = DocumentCache(4), parse("{ trees { ...F } } fragment F on Tree { name }")
    (operation,) = operations(document)
    operation_cache = cache.operation_cache(SCHEMA._schema, operation, fragments(document), {})
    assert cache.operation_cache(SCHEMA._schema, operation, fragments(document), {}) is operation_cache
    other_fragments = fragments(parse("fragment F on Tree { uppercase }"))
    assert cache.operation_cache(SCHEMA._schema, operation, other_fragments, {}) is not operation_cache
