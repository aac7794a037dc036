"""Python source text: docstrings, literals, imports, and the synchronous variant of asynchronous code."""

import ast
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from textwrap import wrap

from server.codegen.escapes import escape_controls

LINE_LENGTH = 120
Imports = Mapping[str, Collection[str]]
"""Names by the module that they are imported from. A module without names is imported itself."""


def format_module(docstring: str, imports: Imports, body: Sequence[str]) -> str:
    """Return a module. It imports only the names that the body uses."""
    text = "\n".join(body)
    return "\n".join([*docstring_lines(docstring), "", *import_lines(imports, text), text]) + "\n"


def format_exports(docstring: str, exports: Imports) -> str:
    """Return the `__init__.py` of a package that exports these names of its modules."""
    names = sorted((name for module in exports.values() for name in module), key=_isort_key)
    statements = [line for module in exports for line in _import_names(module, exports[module])]
    all_names = bracketed("__all__ = ", [f'"{name}"' for name in names], "[]")
    return "\n".join([*docstring_lines(docstring), "", *statements, "", *all_names]) + "\n"


def import_lines(imports: Imports, body: str) -> Iterator[str]:
    """Yield imports of the names that the body uses, in the order of isort."""
    nodes = [node for node in ast.walk(ast.parse(body)) if isinstance(node, ast.Name)]
    used = {node.id for node in nodes if isinstance(node.ctx, ast.Load)}
    previous_section = None
    for module in sorted(imports, key=lambda module: (_section(module), bool(imports[module]), module)):
        names = sorted(used.intersection(imports[module]), key=_isort_key)
        if not names and (imports[module] or module not in used):
            continue
        if previous_section not in (None, _section(module)):
            yield ""
        previous_section = _section(module)
        yield from _import_names(module, names) if names else [f"import {module}"]


def _import_names(module: str, names: Collection[str]) -> Iterator[str]:
    statement = f"from {module} import {', '.join(names)}"
    yield from [statement] if len(statement) <= LINE_LENGTH else bracketed(f"from {module} import ", [*names], "()")


def _section(module: str) -> str:
    return "relative" if module.startswith(".") else "other" if module in ("httpx", "pydantic") else "library"


def _isort_key(name: str) -> tuple[bool, bool, list[str | int]]:
    """Sort constants, then classes, then functions, and `B2` before `B10`."""
    parts = [int(part) if part.isdigit() else part for part in re.split(r"(\d+)", name)]
    return not name.isupper() or len(name) == 1, name[0].islower(), [*parts]


def bracketed(prefix: str, items: Sequence[str], brackets: str, indent: str = "") -> Iterator[str]:
    """Yield items in brackets, on one line if it is short enough, otherwise on a line each."""
    line = f"{indent}{prefix}{brackets[0]}{', '.join(items)}{brackets[1]}"
    if len(line) <= LINE_LENGTH:
        yield line
        return
    yield f"{indent}{prefix}{brackets[0]}"
    yield from (f"{indent}    {item}," for item in items)
    yield f"{indent}{brackets[1]}"


def docstring_lines(text: str, indent: str = "") -> Iterator[str]:
    """Yield a docstring, wrapped; nothing if the text is empty."""
    if not text:
        return
    lines = text.replace("\\", "\\\\").replace('"""', "'''").splitlines()
    first, *rest = [part for line in lines for part in wrap(escape_controls(line), 108, break_long_words=False) or [""]]
    if not rest:
        yield f'{indent}"""{first}{" " * first.endswith(chr(34))}"""'
        return
    yield f'{indent}"""{first}'
    yield from (f"{indent}{line}".rstrip() for line in rest)
    yield f'{indent}"""'


def string_literal(text: str) -> str:
    """Return the text as a literal in triple quotes, which keeps its lines."""
    escaped = escape_controls(text.replace("\\", "\\\\")).replace('"""', '\\"\\"\\"')
    return f'"""{escaped[:-1]}\\""""' if escaped.endswith('"') else f'"""{escaped}"""'


# The synchronous variant

_STRING = re.compile(r'("""(?s:.*?)"""|"[^"\n]*")')
_SYNC_REPLACEMENTS = (
    (r"(?m)^.*# async only\n", ""),
    (r"\b(Client|(?:Live|Writing|Http)?Executor|Transport)\b", r"Sync\1"),
    (r"from \.(executors|http_executor|transport) import", r"from .\1_sync import"),
    (r"\basync (def|for|with)\b", r"\1"),
    (r"\bawait ", ""),
    (r"\bAsyncGenerator\[(.*), None\]", r"Generator[\1, None, None]"),
    (r"\bAsync(Client|Generator|Iterator)\b", r"\1"),
    (r"\b__a(enter|exit)__", r"__\1__"),
    (r"\ba(close|read|iter_bytes)\(", r"\1("),
    (r"\bstr \| Awaitable\[str\]", "str"),
    (r"\basyncio\b", "time"),
)


def to_sync(code: str) -> str:
    """Return the synchronous variant of asynchronous code. Strings stay as they are, and lines that end in
    `# async only` are omitted."""
    parts = _STRING.split(code)
    for pattern, replacement in _SYNC_REPLACEMENTS:
        parts[::2] = [re.sub(pattern, replacement, part) for part in parts[::2]]
    return "".join(parts)


def to_sync_module(text: str) -> str:
    """Return the synchronous variant of a module, without the imports that only the asynchronous one needs."""
    text = to_sync(text).replace('"""Asynchronous', '"""Synchronous', 1)
    statements = [node for node in ast.parse(text).body if isinstance(node, ast.Import | ast.ImportFrom)]
    imports: dict[str, Collection[str]] = {}
    for node in statements:
        names = [item.name for item in node.names]
        if isinstance(node, ast.Import):
            imports |= dict.fromkeys(names, ())
        else:
            imports["." * node.level + (node.module or "")] = names
    lines = text.splitlines()
    body = "\n".join(lines[statements[-1].end_lineno or 0 :])
    return "\n".join([*lines[: statements[0].lineno - 1], *import_lines(imports, body), body]) + "\n"


def remove_markers(text: str) -> str:
    """Return asynchronous code without the comments that `to_sync` reads."""
    return text.replace("  # async only", "")
