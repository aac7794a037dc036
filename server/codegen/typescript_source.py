"""TypeScript source text: comments, literals and imports."""

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence

from server.codegen.escapes import escape_controls

LINE_LENGTH = 120
_IDENTIFIER = re.compile(r"[A-Za-z_$][\w$]*\Z", re.ASCII)


def format_module(comment: str, imports: Mapping[str, Collection[str]], body: Sequence[str]) -> str:
    """Return a module. It imports only the names that the body uses, from files beside it. A name that begins with
    `type ` is imported as a type, and `* as name` is the module itself."""
    text = "\n".join(body)
    lines = [*comment_lines(comment), *import_lines(imports, text), text]
    if not re.search(r"^(export|import)\b", text, re.MULTILINE):
        lines.append("\nexport {};")
    return "\n".join(lines) + "\n"


def import_lines(imports: Mapping[str, Collection[str]], body: str) -> Iterator[str]:
    code = re.sub(r"/\*\*(?s:.*?)\*/|(?m:^export .* from .*$)", "", body)
    statements: list[str] = []
    for module, names in imports.items():
        used = sorted({name for name in names if _uses(code, name.rpartition(" ")[2])})
        types = [name.removeprefix("type ") for name in used if name.startswith("type ")]
        values = [name for name in used if not name.startswith(("type ", "* as "))]
        statements += [f'import {name} from "./{module}.js";' for name in used if name.startswith("* as ")]
        statements += _import_statement("import", values, module) if values else []
        statements += _import_statement("import type", types, module) if types else []
    if statements:
        yield ""
        yield from statements


def _import_statement(keyword: str, names: Sequence[str], module: str) -> list[str]:
    line = f'{keyword} {{ {", ".join(names)} }} from "./{module}.js";'
    if len(line) <= LINE_LENGTH:
        return [line]
    return [f"{keyword} {{", *(f"  {name}," for name in names), f'}} from "./{module}.js";']


def _uses(code: str, name: str) -> bool:
    return re.search(rf"(?<![\w$\"]){re.escape(name)}(?![\w$\"])", code) is not None


def comment_lines(text: str, indent: str = "", deprecated: str = "") -> Iterator[str]:
    """Yield a documentation comment; nothing if there is no text."""
    lines = text.replace("*/", "* /").splitlines()
    if deprecated:
        lines.append(f"@deprecated {' '.join(deprecated.replace('*/', '* /').split())}")
    lines = list(map(escape_controls, lines))
    if len(lines) == 1:
        yield f"{indent}/** {lines[0]} */"
    elif lines:
        yield f"{indent}/**"
        yield from (f"{indent} * {line}".rstrip() for line in lines)
        yield f"{indent} */"


def list_type(member: str) -> str:
    return f"readonly ({member})[]" if " " in member else f"readonly {member}[]"


def property_name(name: str) -> str:
    """Return the name, in quotes if it is not an identifier."""
    return name if _IDENTIFIER.match(name) else json.dumps(name)


def template_literal(text: str) -> str:
    """Return the text as a literal in backticks, which keeps its lines."""
    escaped = text.replace("\\", "\\\\").replace("`", "\\`").replace("${", "\\${")
    return f"`{escape_controls(escaped)}`"
