"""Any character of a description, a comment, a string or a file's name gives generated code that can be read."""

import ast
import json
import unicodedata

import pytest
from graphql import build_schema

from memql.catalog.catalog import Catalog
from server.codegen.generator import generate_client, generate_functions

CHARACTERS = ["\0", "\x1a", "\x7f", "\x85", "\u2028"]


def check_files(generated):
    assert not generated.problems
    for name, text in generated.files.items():
        if name.endswith(".py"):
            ast.parse(text)
        if not name.endswith(".json"):
            assert not [it for it in set(text) - {"\n"} if unicodedata.category(it) in ("Cc", "Cs", "Zl", "Zp")]


@pytest.mark.parametrize("language", ["python", "ts"])
def test_client_escapes_control_characters(language):
    text = json.dumps("a".join(CHARACTERS))
    schema = build_schema(f"""{text} enum Size {{ {text} SMALL }}
        type Query {{ {text} size({text} name: String): Size @deprecated(reason: {text}) }}""")
    schema.type_map["Size"].description += "\ud800"  # A saved schema in JSON can have that.
    operations = (
        f"# {CHARACTERS[0]}\nquery One($name: String) {{ size(name: $name) }} query Two {{ size(name: {text}) }}"
    )
    check_files(generate_client({"a\nb.graphql": operations}, schema, language))


def test_python_function_keeps_the_text_of_its_statement():
    statement = "RETURN /* a\0b */ 'a\u2028b' AS text"
    generated = generate_functions({"texts.memql": f"// read :one — a\0b\n{statement}\n"}, Catalog(), "python")
    check_files(generated)
    constants = [
        node.value for node in ast.walk(ast.parse(generated.files["texts.py"])) if isinstance(node, ast.Constant)
    ]
    assert any(statement in str(value) for value in constants)
