"""Rules for the tree: which module may import which, that the language has no side effects, where English words are,
and that no text is unfinished. The sources are read, not imported."""

import ast
import re
import sys
import tomllib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

from tests.harness.repository import ROOT, TEXT_SUFFIXES, files, report

LAYERS = ("memql", "engine", "server")
"""From the bottom up: a layer imports only those before it."""
MEMORY = "engine.memory"
PYTHON_FOLDERS = (*LAYERS, "tests", "bench", "training")

LAUNCHER = ROOT / "memql" / "__main__.py"
"""It is above all layers, and in `memql` because only that is at the top level of an installation."""

MUTUALLY_RECURSIVE = ("memql.syntax.ast", "memql.ir", "server.graphql.types")
"""Packages whose types refer to each other: an expression may contain a clause, which contains expressions."""

COMPUTED = "(computed)"
"""Stands for an import by a computed name. It could be any module, so it is allowed only in these places."""

IMPORTERS = {
    "kuzu": ("engine.database.projections.graph",),
    "ladybug": ("engine.database.projections.graph",),
    "lancedb": ("engine.database.projections.vectors",),
    "tantivy": ("engine.database.projections.texts",),
    "onnxruntime": ("engine.embedding",),
    "tokenizers": ("engine.embedding",),
    "dateparser": ("engine.text.time_expressions",),
    "spacy": ("engine.text.parsing",),
    "openai": ("engine.openai_api",),
    "obstore": ("engine.database.backup",),
    "botocore": ("engine.database.backup",),
    "grpc": ("server.cluster",),
    "opentelemetry": ("engine.runtime.tracing", "server.config.trace_export", "server.http.request_spans"),
    **dict.fromkeys(("pypdfium2", "mammoth", "markdownify", "bs4"), ("server.importers.documents.converters",)),
    "openpyxl": ("server.importers.documents.converters", "memql.client.tables"),
    "lark": ("memql.syntax",),
    COMPUTED: ("engine.database.projections.graph", "server.cli.main"),
}
"""The packages that may import a store, a model or the parser."""

CLIENT = ("memql.client", "memql.adapters", "memql.directory_users")
"""The modules of the client's own distribution. They do I/O, and can import nothing else of the layers."""
SHARED_WITH_CLIENT = "memql.text"
"""Also in that distribution, but without I/O."""
THIRD_PARTIES_OF_CLIENT = {
    "httpx": ("memql.client",),
    "pydantic": ("memql.client.core.values",),
    "pytest": ("memql.client.pytest_plugin",),
    **dict.fromkeys(("networkx", "pandas", "polars"), ("memql.client.table",)),
    "pyarrow": ("memql.client.table", "memql.client.tables.arrow_tables"),
    **dict.fromkeys(("openpyxl", "defusedxml"), ("memql.client.tables.workbooks", "memql.client.tables.sheets")),
}
"""The modules of the client that may import a library. An adapter may import its framework."""

OUTSIDE_MEMQL = frozenset(
    "asyncio concurrent fcntl ftplib getpass glob http importlib io logging mmap multiprocessing os "
    "pathlib pickle platform queue random resource secrets select selectors shelve shutil signal smtplib socket "
    "socketserver sqlite3 ssl subprocess sys tempfile threading time urllib uuid webbrowser zipfile".split()
)
THIRD_PARTIES_OF_MEMQL = frozenset({"lark", "rapidfuzz", "re2"})
OUTSIDE_ENGINE = frozenset(
    "socket socketserver ssl http urllib httpx starlette strawberry graphql uvicorn etcd etcd3 grpc typer rich".split()
)

ENGLISH = "engine.text.english"
"""The package with the words by which the engine reads English."""
NO_ENGLISH_READING = (
    # Markup, and the addresses of pages.
    "engine.text.anchors._ID",
    "engine.text.headings._MARKUP",
    "engine.text.link_targets._CONFLUENCE_FILE_ID",
    "engine.text.link_targets._CONFLUENCE_URL_ID",
    "engine.text.section_markup._MARKUP",
    "engine.text.section_prose._MARKUP",
    # Error messages of stores and APIs, and Cypher.
    "engine.database.backup.store_errors",
    "engine.openai_api.service_errors",
    "engine.database.projections.graph",
    # Dates in other languages.
    "engine.text.time_expressions.other_languages._load_vocabulary",
    # Logs and code.
    "engine.memory.lifecycle.insights.compression.log_lines",
    "engine.memory.lifecycle.themes.theme_text._CODE_LINE",
    "engine.text.machine_text",
    # Identifiers: types, roles, keys, tags, signals, labels of the parser, and the shapes of names in code.
    "engine.memory.context.candidates._read_signals",
    "engine.memory.context.text._GENERATED_NAME",
    "engine.memory.llm.background.ENTITY_TYPES",
    "engine.memory.llm.fact_prompt._EXAMPLE",
    "engine.memory.llm.reply_facts._OBJECT_TYPES",
    "engine.database.query.writes.statement._STEP_PLACE",
    "engine.database.search.weights",
    "engine.text.facts.vocabulary._PRODUCT_LIKE",
    "engine.text.parsing.clause_facts._NAMED_KINDS",
    "engine.text.parsing.names._CODE_SHAPE",
    "engine.text.parsing.names._NO_NAME_TYPES",
    "engine.text.parsing.names._PRODUCT_SHAPE",
    "engine.text.parsing.referents._PARTS",
    "engine.text.parsing.vocabulary.TALK_VERBS",
    "engine.text.parsing.worth",
    "engine.text.pasted_text._INLINE_TAGS",
    "engine.text.roles.ROLE_NAMES",
    "engine.model.messages._CLIENT_KEY",
)
"""Modules and constants whose words only look like English."""


REPEATED_SUITES = ("tests.server.processes.test_graphql_suite",)
"""Modules that import tests in order to run them again with other fixtures."""


# Reading the tree


def python_files(*folders: str) -> Iterator[Path]:
    return (path for folder in folders for path in files(ROOT / folder) if path.suffix == ".py" and path != LAUNCHER)


@cache
def parse(path: Path) -> ast.Module:
    return ast.parse(path.read_text("utf-8"))


def module_name(path: Path) -> str:
    """engine/model/events.py is engine.model.events, and engine/model/__init__.py is engine.model."""
    return ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")


def _importer_name(path: Path) -> str:
    """Return the name from which relative imports start: in `__init__.py`, they name modules of the package itself."""
    return ".".join(path.relative_to(ROOT).with_suffix("").parts)


def imported_names(tree: ast.AST, module: str) -> Iterator[str]:
    """Yield every module or name that a source imports, by statement or by call, also for its type annotations."""
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=aliases):
                yield from (alias.name for alias in aliases)
            case ast.ImportFrom(module=source, names=aliases, level=level):
                base = ".".join(module.split(".")[: len(module.split(".")) - level]) if level else ""
                yield from (".".join(filter(None, (base, source, alias.name))) for alias in aliases)
            case ast.Call(
                func=ast.Name(id="__import__" | "import_module") | ast.Attribute(attr="import_module"),
                args=[name, *_],
            ):
                yield str(name.value) if isinstance(name, ast.Constant) else COMPUTED


@cache
def import_graph() -> Mapping[str, frozenset[str]]:
    """Map each module of the layers to the modules of the layers that it imports."""
    paths = {module_name(path): path for path in python_files(*LAYERS)}

    def find_module(name: str) -> str:
        while name and name not in paths:
            name = name.rpartition(".")[0]
        return name

    return {
        module: frozenset(map(find_module, imported_names(parse(path), _importer_name(path)))) - {"", module}
        for module, path in paths.items()
    }


def is_in(module: str, *packages: str) -> bool:
    return any(module == package or module.startswith(f"{package}.") for package in packages)


# The rules, as functions from sources to problems


def find_cycles(graph: Mapping[str, Iterable[str]]) -> Iterator[str]:
    """Yield cycles until none is left without one of its imports."""
    remaining = {module: set(imported) for module, imported in graph.items()}
    while True:
        try:
            TopologicalSorter(remaining).prepare()
        except CycleError as error:
            cycle = error.args[1]
            yield " imports ".join(reversed(cycle))
            remaining[cycle[1]].remove(cycle[0])
        else:
            return


def merge_recursive_packages(graph: Mapping[str, Iterable[str]]) -> dict[str, set[str]]:
    """Return the graph with each mutually recursive package as one module."""

    def representative(module: str) -> str:
        return next((package for package in MUTUALLY_RECURSIVE if is_in(module, package)), module)

    merged: dict[str, set[str]] = defaultdict(set)
    for module, imported in graph.items():
        merged[representative(module)] |= {representative(each) for each in imported} - {representative(module)}
    return merged


def folder_graphs(graph: Mapping[str, Iterable[str]]) -> dict[str, dict[str, set[str]]]:
    """Return the imports between the files and folders of each folder. An import belongs to the folder that contains
    both modules."""
    graphs: dict[str, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for module, imported in graph.items():
        for other in imported:
            folder, parts, other_parts = [], module.split("."), other.split(".")
            while parts and other_parts and parts[0] == other_parts[0]:
                folder.append(parts.pop(0))
                other_parts.pop(0)
            if parts and other_parts:  # else one is the package that contains the other
                graphs[".".join(folder)][parts[0]].add(other_parts[0])
    return graphs


def refuse_import(module: str, name: str) -> str | None:
    """Return why a module may not import this name, or None if it may."""
    top = name.partition(".")[0]
    if is_in(module, *CLIENT):
        return _refuse_import_of_client(module, name)
    if is_in(module, SHARED_WITH_CLIENT) and (reason := _refuse_import_of_client(module, name)):
        return reason
    if module.startswith("memql.") and is_in(name, *CLIENT):
        return f"{module} imports {name}; memql does no I/O"
    if is_in(name, MEMORY) and is_in(module, "engine") and not is_in(module, MEMORY, "engine.tenant"):
        return f"{module} imports {name}; the memory is built on the database, and only a tenant joins them"
    if top in LAYERS:
        layer = module.partition(".")[0]
        return None if LAYERS.index(top) <= LAYERS.index(layer) else f"{module} imports {name}; {layer} is below {top}"
    if top in IMPORTERS and not is_in(module, *IMPORTERS[top]):
        return f"{module} imports {top}; only {', '.join(IMPORTERS[top])} may"
    if is_in(module, "memql"):
        if top in OUTSIDE_MEMQL:
            return f"{module} imports {top}; memql does no I/O"
        if top not in sys.stdlib_module_names | THIRD_PARTIES_OF_MEMQL:
            return f"{module} imports {top}; memql needs only {', '.join(sorted(THIRD_PARTIES_OF_MEMQL))} and Python"
    if is_in(module, "engine") and top in OUTSIDE_ENGINE:
        return f"{module} imports {top}; the engine has no network interface"
    return None


def _refuse_import_of_client(module: str, name: str) -> str | None:
    top = name.partition(".")[0]
    if top in LAYERS:
        return (
            None
            if is_in(name, *CLIENT, SHARED_WITH_CLIENT)
            else f"{module} imports {name}; the client is installed without it"
        )
    is_allowed = top in sys.stdlib_module_names or is_in(
        module, "memql.adapters", *THIRD_PARTIES_OF_CLIENT.get(top, ())
    )
    return None if is_allowed else f"{module} imports {top}; the client needs only httpx and Python"


def find_side_effects(tree: ast.AST) -> Iterator[str]:
    """Yield what the language must not do, even without an import."""
    for node in ast.walk(tree):
        match node:
            case ast.AsyncFunctionDef() | ast.Await() | ast.AsyncFor() | ast.AsyncWith():
                yield "waits"
            case ast.Call(func=ast.Name(id="open" | "print" | "input" as name)):
                yield f"calls {name}()"
            case ast.Attribute(attr="now" | "utcnow" | "today" as name):
                yield f"reads a clock: .{name}"


MIN_LISTED_WORDS = 5
"""Fewer words are a part of a rule, and easier to read in it: `word in ("a", "an", "the")`."""
REGEX_SYNTAX = re.compile(r"\\[bswWAZ]|\(\?[:=!<P]|[a-z]\|[a-z]")
NO_WORDS = re.compile(r"\\.|\[(?:\\.|[^]])*]|\(\?P[<=]\w+|\(\?[a-z]+[:)]|https\?|www")
"""Letters of a regular expression that are no words: escapes, classes, names of groups, flags and URLs."""


@cache
def english_words() -> frozenset[str]:
    """Return the words of the engine's own tables, which serve as a dictionary."""
    tables = (tomllib.loads(path.read_text("utf-8")) for path in (ROOT / ENGLISH.replace(".", "/")).glob("*.toml"))
    return frozenset(word for table in tables for word in re.findall(r"[a-z]+", str(table)))


def find_english(tree: ast.AST) -> Iterator[str]:
    """Yield the regular expressions with English words, and the lists of English words."""
    match tree:
        case ast.Expr(value=ast.Constant()) | ast.Subscript(value=ast.Name(id="Literal")):
            return  # a docstring or a type
        case ast.Constant(value=str(text)) if REGEX_SYNTAX.search(text) and _has_english(text):
            yield f"{tree.lineno}: a pattern"
        case ast.Call(
            func=ast.Attribute(value=ast.Name(id="re")) | ast.Name(id="compile_lazily"),
            args=[ast.Constant(value=str(text)), *_],
        ) if _has_english(text):
            yield f"{tree.lineno}: a pattern"
        case ast.Call(func=ast.Attribute(value=ast.Constant(value=str(text)), attr="split")) if _has_english(text):
            yield f"{tree.lineno}: a list"
        case ast.Tuple(elts=entries) | ast.List(elts=entries) | ast.Set(elts=entries) | ast.Dict(keys=entries) if (
            _is_word_list(entries)
        ):
            yield f"{tree.lineno}: a list"
        case _:
            for child in ast.iter_child_nodes(tree):
                yield from find_english(child)


def _has_english(pattern: str) -> bool:
    return not english_words().isdisjoint(re.findall(r"[a-z]{2,}", NO_WORDS.sub(" ", pattern).lower()))


def _is_word_list(entries: Iterable[ast.expr | None]) -> bool:
    texts = [each.value for each in entries if isinstance(each, ast.Constant) and isinstance(each.value, str)]
    count = sum(english_words().issuperset(re.split("[ ']+", text.strip("'"))) for text in texts)
    return count >= max(MIN_LISTED_WORDS, 0.8 * len(texts))


def defined_name(statement: ast.stmt) -> str:
    """Return the name of the first constant, function or class that a statement defines; empty if it defines none."""
    match statement:
        case ast.Assign(targets=[target, *_]) | ast.AnnAssign(target=target):
            return ast.unparse(target).strip("()").partition(",")[0]
    return getattr(statement, "name", "")


UNFINISHED = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
ISSUE = re.compile(r"(?<![\w&/#])#\d+\b|\bissue \d+", re.IGNORECASE)
MACHINE = re.compile(r"(?<![\w.*~])/(home|Users|root|work|opt|tmp)/\w|\b[A-Z]:\\Users|file:///[\w:.-]+/")


def find_unfinished_lines(text: str) -> Iterator[str]:
    """Yield lines with a promise to do it later, the number of an issue, or a path that exists on one machine only."""
    for number, line in enumerate(text.splitlines(), 1):
        for pattern, problem in ((UNFINISHED, "unfinished"), (ISSUE, "an issue number"), (MACHINE, "a local path")):
            if pattern.search(line):
                yield f"{number}: {problem}: {line.strip()}"


# The rules, applied to the tree


def test_files_do_not_import_each_other_in_circles() -> None:
    """Imports for type annotations count too. Only the packages in `MUTUALLY_RECURSIVE` may do it."""
    report(find_cycles(merge_recursive_packages(import_graph())))


def test_folders_do_not_import_each_other_in_circles() -> None:
    """In every folder, the imports between its files and folders have an order."""
    graphs = folder_graphs(merge_recursive_packages(import_graph()))
    report(f"in {folder or 'the root'}: {cycle}" for folder, graph in graphs.items() for cycle in find_cycles(graph))


def test_modules_import_only_what_they_may() -> None:
    """Layers import what is below them, and each store is imported by one package."""
    report(
        refuse_import(module_name(path), name)
        for path in python_files(*LAYERS)
        for name in imported_names(parse(path), _importer_name(path))
    )


def test_no_module_imports_from_a_test_module() -> None:
    report(
        f"{path} imports {name}; shared code belongs in tests/harness"
        for path in python_files("tests", "bench", "training")
        if module_name(path) not in REPEATED_SUITES
        for name in imported_names(parse(path), _importer_name(path))
        if any(part.startswith("test_") for part in name.split("."))
    )


def test_the_language_has_no_side_effects() -> None:
    paths = (path for path in python_files("memql") if not is_in(module_name(path), *CLIENT))
    report(f"{path} {effect}" for path in paths for effect in find_side_effects(parse(path)))


def test_english_words_are_in_one_package() -> None:
    """Readers that have their own lists come to disagree."""
    report(
        f"{path}:{problem} of English words belongs in {ENGLISH}"
        for path in python_files("engine")
        for statement in parse(path).body
        if not is_in(f"{module_name(path)}.{defined_name(statement)}", ENGLISH, *NO_ENGLISH_READING)
        for problem in find_english(statement)
    )


def test_every_module_has_a_docstring() -> None:
    report(str(path) for path in python_files(*PYTHON_FOLDERS) if not ast.get_docstring(parse(path)))


def test_texts_are_finished_and_right_on_any_machine() -> None:
    report(
        f"{path}:{problem}"
        for path in files(ROOT)
        if path.suffix in TEXT_SUFFIXES and path != Path(__file__)
        for problem in find_unfinished_lines(path.read_text("utf-8"))
    )


# The rules can fail


def test_a_cycle_is_found() -> None:
    """Between files, and between folders whose files have none."""
    assert list(find_cycles({"a": ["b"], "b": ["c"], "c": ["a"], "d": ["a"]})) == ["a imports b imports c imports a"]
    files_without_cycle = {"engine.a.x": ["engine.b.x"], "engine.b.y": ["engine.a.y"]}
    assert not list(find_cycles(files_without_cycle))
    assert len(list(find_cycles(folder_graphs(files_without_cycle)["engine"]))) == 1


def test_a_recursive_package_counts_as_one_module() -> None:
    """Its files may import each other, but no other module that imports them."""
    inside = {"memql.ir.a": ["memql.ir.b"], "memql.ir.b": ["memql.ir.a"]}
    assert not list(find_cycles(merge_recursive_packages(inside)))
    outside = {"memql.ir.a": ["memql.types"], "memql.types": ["memql.ir.b"]}
    assert list(find_cycles(merge_recursive_packages(outside)))


@pytest.mark.parametrize(
    ("module", "source"),
    [
        ("memql.types.values", "from engine.limits import Limits"),
        ("engine.tenant.tenant", "import server.config.settings"),
        ("engine.database.query.queries", "from engine.memory.context import messages"),
        ("server.http.app", "import kuzu"),
        ("server.http.app", "def f():\n    from lancedb.index import IvfSq"),
        ("engine.tenant.tenant", "importlib.import_module('ladybug')"),
        ("engine.tenant.tenant", "import_module(name)"),
        ("engine.tenant.tenant", "import lark"),
        ("engine.database.journal.journal", "from http import client"),
        ("memql.types.values", "import os.path"),
        ("memql.types.values", "import numpy"),
        ("memql.types.values", "from memql.client import Database"),
        ("memql.client.user", "from memql.errors import Problem"),
        ("memql.client.user", "import orjson"),
    ],
)
def test_a_forbidden_import_is_found(module: str, source: str) -> None:
    """Wherever it is in the module, and however it is written."""
    assert [problem for name in imported_names(ast.parse(source), module) if (problem := refuse_import(module, name))]


@pytest.mark.parametrize("source", ["async def f(): ...", "open('x')", "datetime.now()"])
def test_a_side_effect_is_found(source: str) -> None:
    assert list(find_side_effects(ast.parse(source)))


@pytest.mark.parametrize(
    "source",
    [
        r're.compile(r"\b(?:quit|left)\b")',
        'def f(text): return re.search("just kidding", text)',
        'compile_lazily("just kidding")',
        r'PART = rf"(?:my|our) {NOUN}"',
        'frozenset("but because".split())',
        'word in ("i", "we", "my", "our", "i\'m")',
        '{"one": 1, "two": 2, "three": 3, "four": 4, "five": 5}',
    ],
)
def test_english_is_found(source: str) -> None:
    assert list(find_english(ast.parse(source)))


@pytest.mark.parametrize(
    "source",
    [
        r're.compile(r"(?P<name>[a-z]+)\s\d|https?://")',
        'Literal["day", "week", "month", "quarter", "year"]',
        'raise ValueError("the name is too long")',
        'word in ("a", "an", "the")',
    ],
)
def test_other_strings_are_not_taken_for_english(source: str) -> None:
    assert not list(find_english(ast.parse(source)))


@pytest.mark.parametrize("line", ["# TODO: later", "see #12", "/home/me/memql", "in issue 7", r"C:\Users\me"])
def test_an_unfinished_line_is_found(line: str) -> None:
    assert list(find_unfinished_lines(line))


@pytest.mark.parametrize("line", ["# 12 rows", "color: #fff", "docs/home/plan", "https://a.b/c#3d", "/var/lib/memql"])
def test_ordinary_lines_are_accepted(line: str) -> None:
    assert not list(find_unfinished_lines(line))
