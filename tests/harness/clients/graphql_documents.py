"""Find every GraphQL document in the repository: in manuals, commands, tests and benchmarks.

Any text that is a valid document counts. Texts that are assembled at run time are included if they need only names of
their module.
"""

import ast
import importlib
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from graphql import DocumentNode, GraphQLError, GraphQLSchema, OperationDefinitionNode, parse, validate

from tests.harness.repository import ROOT, files

_PROGRAMS = ("__main__.py", "application.py", "rest_program.py", "command_program.py")
"""Importing these would run them."""
_CODE_BLOCK = re.compile(r"^```(?:graphql|gql)\n(.*?)^```", re.MULTILINE | re.DOTALL)
_JSON_QUERY = re.compile(r'"query":\s*("(?:[^"\\]|\\.)*")')


def find_documents(schema: GraphQLSchema) -> Iterator[tuple[str, DocumentNode]]:
    """Yield each document with the path of its file."""
    visited_texts: set[str] = set()
    for path in sorted({*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("examples/**/*.md")}):
        text = path.read_text("utf-8")
        for document_text in (*_CODE_BLOCK.findall(text), *(json.loads(each) for each in _JSON_QUERY.findall(text))):
            yield from _parse_if_valid(schema, path, document_text, visited_texts)
    for path in sorted(files(ROOT)):
        if path.suffix == ".graphql" and path.name != "schema.graphql":
            yield from _parse_if_valid(schema, path, path.read_text("utf-8"), visited_texts)
    for folder in ("server", "tests", "bench"):
        for path in sorted((ROOT / folder).rglob("*.py")):
            for document_text in _string_literals(path):
                yield from _parse_if_valid(schema, path, document_text, visited_texts)


def _parse_if_valid(
    schema: GraphQLSchema, path: Path, text: str, visited_texts: set[str]
) -> Iterator[tuple[str, DocumentNode]]:
    if "{" not in text or text in visited_texts:
        return
    visited_texts.add(text)
    try:
        document = parse(text)
    except GraphQLError:
        return
    operations = [each for each in document.definitions if isinstance(each, OperationDefinitionNode)]
    if operations and not validate(schema, document):
        yield str(path.relative_to(ROOT)), document


def _string_literals(path: Path) -> Iterator[str]:
    """Yield the string literals of a module, and its f-strings evaluated with the names of the module."""
    tree = ast.parse(path.read_text("utf-8"))
    names: dict[str, Any] = {}
    module = ".".join(path.relative_to(ROOT).with_suffix("").parts)
    if any(isinstance(node, ast.JoinedStr) for node in ast.walk(tree)) and path.name not in _PROGRAMS:
        try:
            names = vars(importlib.import_module(module.removesuffix(".__init__")))
        except ImportError, pytest.skip.Exception:  # the module needs a package that is not installed
            names = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value
        elif isinstance(node, ast.JoinedStr):
            try:
                yield eval(compile(ast.Expression(node), "<document>", "eval"), dict(names))  # noqa: S307  # trusted
            except Exception:  # the text needs local variables of a function
                continue
