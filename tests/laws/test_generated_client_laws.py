"""Generated clients for random operations: they read every response that a server could send, and lose none of its
data."""

import importlib
import sys
from pathlib import Path
from random import Random
from types import ModuleType
from typing import Any

import pytest
from graphql import (
    GraphQLResolveInfo,
    GraphQLSchema,
    build_schema,
    execute_sync,
    get_operation_ast,
    parse,
    type_from_ast,
)
from graphql.execution import ExecutionResult

from server.codegen.generator import generate_client
from server.graphql.execution.selection import selects_fields_of
from server.graphql.schema import schema_text
from tests.harness.clients.unusual_schemas import OperationGenerator, odd_schema, random_value
from tests.harness.example_counts import list_seeds

OPERATIONS_PER_ROUND = 8


def import_results(files: dict[str, str], folder: Path, name: str) -> ModuleType:
    """Write a generated client to the folder and import it; return its module `results`."""
    (folder / name).mkdir()
    for file, text in files.items():
        (folder / name / file).write_text(text, "utf-8")
    sys.path.insert(0, str(folder))
    try:
        importlib.invalidate_caches()
        importlib.import_module(f"{name}.client_sync")
        importlib.import_module(f"{name}.client")
        return importlib.import_module(f"{name}.results")
    finally:
        sys.path.remove(str(folder))


def random_response(schema: GraphQLSchema, text: str, random: Random) -> object:
    """Return a response that a server with random data could send, computed by graphql-core."""

    def resolve(_: object, info: GraphQLResolveInfo[Any], **__: object) -> object:
        return random_value(info.return_type, random)

    def resolve_type(_: object, info: GraphQLResolveInfo[Any], type_: object) -> str:
        # An error of which the operation selects nothing is in `errors`, where the client raises it.
        types = [
            each.name for each in info.schema.get_possible_types(type_)  # type: ignore[arg-type]
            if "Error" not in {interface.name for interface in each.interfaces} or selects_fields_of(info, each.name)
        ]  # fmt: skip
        return random.choice(types)

    document = parse(text)
    operation = get_operation_ast(document)
    assert operation is not None
    variable_types = {
        each.variable.name.value: type_from_ast(schema, each.type) for each in operation.variable_definitions or ()
    }
    variables = {name: random_value(type_, random) for name, type_ in variable_types.items()}
    result = execute_sync(schema, document, {}, None, variables, field_resolver=resolve, type_resolver=resolve_type)
    assert isinstance(result, ExecutionResult)
    assert not result.errors, result.errors
    return result.data


@pytest.mark.parametrize("schema_name", ["server", "odd"])
@pytest.mark.slow
def test_client_reads_every_possible_response(schema_name: str, tmp_path: Path) -> None:
    """Serializing what the client has read returns the original response, without missing or additional fields."""
    schema = odd_schema() if schema_name == "odd" else build_schema(schema_text())
    for seed in list_seeds(12):
        random = Random(seed)
        text = OperationGenerator(schema, random).generate(OPERATIONS_PER_ROUND)
        generated = generate_client({"drawn.graphql": text}, schema, "python")
        assert not generated.problems, (seed, generated.problems, text)
        results = import_results(dict(generated.files), tmp_path, f"drawn_{schema_name}_{seed}")
        parse_as = importlib.import_module(f"drawn_{schema_name}_{seed}.values").parse_as
        documents = importlib.import_module(f"drawn_{schema_name}_{seed}.documents")
        for number in range(OPERATIONS_PER_ROUND):
            document = getattr(documents, f"DRAWN{number}").text
            for _ in range(3):
                data = random_response(schema, document, random)
                response = parse_as(getattr(results, f"Drawn{number}Data"))(data)
                serialized = response.model_dump(mode="json", by_alias=True, exclude_unset=True)
                assert serialized == data, (seed, document)
