"""Generate typed code from statement files and from files of GraphQL operations.

The result depends only on the sources, on the catalog or schema, and on this release. It includes copies of the
transport that the clients use; Python files with asynchronous code also get a synchronous variant.
"""

import hashlib
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from importlib.resources import files
from pathlib import PurePath
from typing import Literal

from graphql import DocumentNode, GraphQLSchema, validate

from memql.catalog.catalog import Catalog
from memql.errors import Problem
from memql.statement_files.statements import check_statements, split_statements
from server import __version__
from server.codegen.escapes import escape_controls
from server.codegen.graphql_clients import python as client_python
from server.codegen.graphql_clients import typescript as client_typescript
from server.codegen.graphql_clients.augmentation import AugmentedOperations, augment_operations
from server.codegen.graphql_clients.model_builder import build_client_model
from server.codegen.graphql_clients.operations import RULES, parse_operations
from server.codegen.manifest import format_manifest
from server.codegen.memql_functions import python as functions_python
from server.codegen.memql_functions import typescript as functions_typescript
from server.codegen.memql_functions.model import build_model, find_name_conflicts
from server.codegen.python_source import remove_markers, to_sync_module

type Language = Literal["python", "ts"]
MAX_NAMED_SOURCES = 3
"""Sources that a header names; of more, it has only the number."""


@dataclass(frozen=True, slots=True)
class GeneratedCode:
    """The texts of the generated files by name; or no files, and the problems by source."""

    files: Mapping[str, str]
    problems: Mapping[str, list[Problem]]


def generate_functions(texts: Mapping[str, str], catalog: Catalog, language: Language) -> GeneratedCode:
    """Generate a module with functions for each statement file."""
    writer = functions_python if language == "python" else functions_typescript
    generated_files = _copy_templates(writer.TEMPLATES, language)
    modules = {name.partition(".")[0] for name in generated_files}
    problems: dict[str, list[Problem]] = {}
    for path, text in texts.items():
        name = PurePath(path).name
        module = _module_name(name)
        statements, statement_problems = check_statements(split_statements(text), catalog, needs_heading=True)
        statement_problems += find_name_conflicts(statements)
        if module in modules:
            message = f"the generated code has another file named `{module}`"
            statement_problems.append(Problem("Q009", message, hint="rename this file"))
        modules |= {module, f"{module}_sync"}
        if statement_problems:
            problems[path] = statement_problems
            continue
        header = _header(language, {name: text})
        new_files = writer.generate_modules(module, f"Functions of {name}.", build_model(statements, catalog))
        generated_files |= {file: header + content for file, content in new_files.items()}
    return GeneratedCode({} if problems else generated_files, problems)


def generate_client(
    texts: Mapping[str, str], schema: GraphQLSchema, language: Language, is_trusted: bool = False
) -> GeneratedCode:
    """Generate a client for all operations of the files, and the manifest of its documents. A trusted client sends only
    the ids of the documents."""
    operations = parse_operations(texts, schema)
    if isinstance(operations, dict):
        return GeneratedCode({}, operations)
    augmented = augment_operations(operations, schema)
    if problems := _find_augmentation_conflicts(augmented, schema):
        return GeneratedCode({}, {next(iter(texts)): problems})
    writer = client_python if language == "python" else client_typescript
    model = build_client_model(augmented, schema, writer.RESERVED_TYPES)
    header = _header(language, texts)
    modules = {name: header + text for name, text in writer.generate_modules(model, is_trusted).items()}
    documents = {"documents.json": format_manifest({method.name: method.text for method in model.methods})}
    return GeneratedCode({**_copy_templates(writer.TEMPLATES, language), **modules, **documents}, {})


def _find_augmentation_conflicts(operations: AugmentedOperations, schema: GraphQLSchema) -> list[Problem]:
    """Return the problems that operations have only since fields and variables were added to them."""
    nodes = (*(operation.node for operation in operations.operations), *operations.fragments.values())
    hint = "the generator adds `cursor`, `after` and `idempotencyKey`; rename your field or variable of this name"
    errors = validate(schema, DocumentNode(definitions=nodes), RULES)
    return [Problem("GRAPHQL_NAME", error.message.rstrip("."), hint=hint) for error in errors]


def _copy_templates(names: Collection[str], language: Language) -> dict[str, str]:
    folder = (
        files("memql.client.core") if language == "python" else files("server.codegen") / "templates" / "typescript"
    )
    header = _header(language, {})
    if language == "python":
        copies = {"py.typed": ""}
    else:
        copies = {"client_version.ts": f'{header}export const CLIENT_VERSION = "{__version__}";\n'}

    for name in names:
        text = (folder / name).read_text("utf-8")
        copies[name] = header + remove_markers(text)
        if text.startswith('"""Asynchronous'):
            copies[f"{name.removesuffix('.py')}_sync.py"] = header + to_sync_module(text)
    return copies


def _header(language: Language, texts: Mapping[str, str]) -> str:
    """Return the comment at the top of a file. It has a digest of the sources, so that changes show in reviews."""
    names = [escape_controls(PurePath(path).name, kept="") for path in texts]
    sources = ", ".join(names) if len(names) <= MAX_NAMED_SOURCES else f"{len(names)} files"
    digest = hashlib.sha256("\0".join(texts.values()).encode()).hexdigest()[:16]
    origin = f" from {sources} ({digest})" if texts else ""
    return f"{'#' if language == 'python' else '//'} Generated by `memql codegen`{origin}. Do not edit.\n"


def _module_name(name: str) -> str:
    module = "".join(each if each.isalnum() else "_" for each in name.removesuffix(".memql"))
    return f"_{module}" if module[:1].isdigit() else module
