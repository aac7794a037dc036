"""List what programs can use of the code in this tree, and compare such a list with that of a release.

Each line names one thing. A part of it, such as an option of a command, follows after a colon, and a part that callers
must give ends with `(required)`:

    memql show
    memql show: argument 1 (required)
    memql show: --format VALUE
    memql show: --format VALUE: json
"""

import ast
import inspect
import re
from collections.abc import Iterator
from enum import EnumType
from types import ModuleType
from typing import Literal, get_args, get_origin

import typer.main
from graphql import build_schema, print_schema
from starlette.routing import WebSocketRoute

import memql
import memql.client
from memql import functions
from memql.error_codes import CODES
from memql.errors import Reason
from server.cli.main import app as command_line
from server.cli.options import ExitCode
from server.config.settings import OTHER_VARIABLES, setting_fields, variable_name
from server.graphql.schema import schema_text
from server.http.rest.paths import DESCRIPTION, MEM0_DESCRIPTION
from tests.harness.repository import ROOT

REQUIRED = " (required)"


def find_broken_names(released_lines: list[str], current_lines: list[str]) -> list[str]:
    """Return a sentence for each change that breaks a program which uses the released names."""
    released = {line.removesuffix(REQUIRED): line.endswith(REQUIRED) for line in released_lines}
    current = {line.removesuffix(REQUIRED): line.endswith(REQUIRED) for line in current_lines}
    missing = released.keys() - current.keys()
    breaks = [f"`{name}` was removed or renamed" for name in missing if _parent(name) not in missing]
    for name, is_required in current.items():
        if is_required and not released.get(name) and _parent(name) in released:
            breaks.append(f"`{name}` is now required")
    return sorted(breaks)


def _parent(name: str) -> str:
    return name.rpartition(": ")[0]


def _line(name: str, is_required: bool) -> str:
    return name + REQUIRED if is_required else name


def print_bare_schema() -> str:
    """Return the GraphQL schema without descriptions, and without the directives that only the server reads."""
    return print_schema(build_schema(re.sub(r'""".*?"""', "", schema_text(), flags=re.DOTALL))) + "\n"


def list_commands() -> Iterator[str]:
    """Yield the commands with their arguments, options and choices, and the exit codes."""
    program = typer.main.get_command(command_line)
    yield from _list_command("memql", program)
    yield from (f"memql: {option}" for option in program.context_settings["help_option_names"])
    yield from (f"exit code {code.value} {code.name}" for code in ExitCode)


def _list_command(name, command) -> Iterator[str]:
    yield name
    arguments = [each for each in command.params if each.param_type_name == "argument"]
    for parameter in command.params:
        if parameter in arguments:
            spellings = [f"argument {arguments.index(parameter) + 1}"]
        else:
            value = "" if parameter.is_flag else " VALUE"
            spellings = [option + value for option in (*parameter.opts, *parameter.secondary_opts)]
        for spelling in spellings:
            yield _line(f"{name}: {spelling}", parameter.required)
            if parameter.multiple or parameter.nargs == -1:
                yield f"{name}: {spelling}: several"
            yield from (
                f"{name}: {spelling}: {choice}" for choice in _list_choices(parameter.type_descriptor.annotation)
            )
    for word, subcommand in getattr(command, "commands", {}).items():
        yield from _list_command(f"{name} {word}", subcommand)


def _list_choices(annotation) -> Iterator[object]:
    """Yield the values of the literals and enums in a type."""
    if get_origin(annotation) is Literal:
        yield from get_args(annotation)
    elif isinstance(annotation, EnumType):
        yield from (member.value for member in annotation)
    else:
        for argument in get_args(annotation):
            yield from _list_choices(argument)


def list_settings() -> Iterator[str]:
    """Yield the settings with their variables and choices, and the other variables."""
    for name, declaration in setting_fields():
        setting = f"{name} {variable_name(name)}"
        yield setting
        yield from (f"{setting}: {choice}" for choice in _list_choices(declaration.annotation))
    yield from sorted(OTHER_VARIABLES)


_TAKE_A_CODE = frozenset(
    """Problem JournalDamage InvalidRequestError EndReason invalid invalid_data conflict forbidden unavailable
    add_problem _add_problem _to_problem rate_limit_refusal error_response""".split()
)
"""The functions and classes that get an error code as an argument. Add a new one here."""
_API_PREFIXES = {"embedding": ("EMBEDDER_",), "llm": ("LLM_",), "openai_api": ("EMBEDDER_", "LLM_")}
"""What the method `problem` puts before a code, by the folder of the caller."""
_MAY_HAVE_A_CODE = re.compile(r'"[A-Z][A-Z_]{2,}"|[( ][A-Z][A-Z_]{2,},')
"""Files without a match are not parsed, which saves seconds."""


def list_error_codes() -> Iterator[str]:
    """Yield the codes of MemQL, the reasons of refusals, and the codes that the source gives to errors. These have no
    table, so they are read from the places that create the errors."""
    paths = [path for package in ("memql", "engine", "server") for path in (ROOT / package).rglob("*.py")]
    trees = {path: ast.parse(text) for path in paths if _MAY_HAVE_A_CODE.search(text := path.read_text("utf-8"))}
    constants = {name: value for tree in trees.values() for name, value in _find_constants(tree)}
    codes = set(CODES)
    for path, tree in trees.items():
        for prefix, expression in _find_code_expressions(tree, _API_PREFIXES.get(path.parent.name, ())):
            for node in (expression.body, expression.orelse) if isinstance(expression, ast.IfExp) else (expression,):
                value = constants.get(node.id) if isinstance(node, ast.Name) else getattr(node, "value", None)
                if isinstance(value, str) and re.fullmatch("[A-Z][A-Z_]{2,}", value):
                    codes.add(prefix + value)
    yield from sorted(codes)
    yield from (f"reason {reason.value}" for reason in Reason)


def _find_constants(tree: ast.Module) -> Iterator[tuple[str, object]]:
    for statement in tree.body:
        match statement:
            case ast.Assign([ast.Name(name)], ast.Constant(value)):
                yield name, value
            case ast.Assign([ast.Tuple(names)], ast.Tuple(values)):
                for target, constant in zip(names, values, strict=True):
                    if isinstance(constant, ast.Constant):
                        yield target.id, constant.value


def _find_code_expressions(tree: ast.Module, api_prefixes) -> Iterator[tuple[str, ast.expr]]:
    """Yield the expressions that may be error codes, each with the prefix that it gets."""
    for node in (each for each in ast.walk(tree) if type(each) in (ast.Call, ast.Dict, ast.Return)):
        match node:
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name), arguments) if name in _TAKE_A_CODE:
                yield from (("", argument) for argument in arguments)
            case ast.Call(ast.Attribute(attr="problem"), [code, *_]):
                yield from ((prefix, code) for prefix in api_prefixes)
            case ast.Dict(keys, values):  # the extensions of a GraphQL error
                pairs = zip(keys, values, strict=True)
                yield from (("", value) for key, value in pairs if getattr(key, "value", None) == "code")
            case ast.Return(ast.Tuple([ast.Constant(int()), code, _])):  # a status of HTTP, a code and a message
                yield "", code


async def list_routes(caller) -> list[str]:
    """Return the methods and paths to which the server of `caller` responds."""
    lines = []
    for route in caller._app.routes:
        if isinstance(route, WebSocketRoute):
            lines.append(f"WEBSOCKET {route.path}")
            continue
        for method in ("GET", "POST", "DELETE"):
            response = await caller.http.request(method, route.path, params={"query": "{ __typename }"})
            # GraphQL accepts GET, but only for trusted documents, and says so with a code of its own.
            if response.status_code not in (404, 405) or (method == "GET" and "GET_NOT_ALLOWED" in response.text):
                lines.append(f"{method} {route.path}")
    return lines


async def list_rest_fields(caller) -> list[str]:
    """Return the routes of the REST API and of mem0, with the fields of their requests and responses."""
    lines = []
    for address in (DESCRIPTION, MEM0_DESCRIPTION):
        description = (await caller.http.get(address)).json()
        for path, operations in description["paths"].items():
            for method, operation in operations.items():
                lines += _list_operation(f"{method.upper()} {path}", operation, description["components"]["schemas"])
    return list(dict.fromkeys(lines))


def _list_operation(route, operation, definitions) -> Iterator[str]:
    def list_body(name, body):
        return _list_json_schema(name, body["content"]["application/json"]["schema"], definitions)

    yield route
    for parameter in operation["parameters"]:
        yield _line(name := f"{route}: {parameter['name']}", parameter["required"])
        yield from _list_json_schema(name, parameter["schema"], definitions)
    if "requestBody" in operation:
        yield from list_body(route, operation["requestBody"])
    # A response may get new fields that are always there.
    yield from (line.removesuffix(REQUIRED) for line in list_body(f"{route} returns", operation["responses"]["200"]))


async def list_mcp_tools() -> list[str]:
    """Return the tools with their arguments and the types of these, and the resources."""
    from mcp.server.mcpserver import MCPServer

    from server.mcp.tools import create_mcp_server

    server, lines = create_mcp_server(execute=None), []  # No tool is called.
    # These are the schemas that calls are checked against. The published ones leave out null, which is accepted.
    for tool in await MCPServer.list_tools(server):
        lines += [tool.name, *_list_json_schema(tool.name, tool.input_schema, tool.input_schema.get("$defs", {}))]
    return lines + [f"resource {template.uri_template}" for template in await server.list_resource_templates()]


def _list_json_schema(name, schema, definitions) -> Iterator[str]:
    if "$ref" in schema:
        schema = definitions[schema["$ref"].rpartition("/")[2]]
    for alternative in schema.get("anyOf", ()):
        yield from _list_json_schema(name, alternative, definitions)
    if "properties" in schema:
        for key, member in schema["properties"].items():
            yield _line(f"{name}: {key}", key in schema.get("required", ()))
            yield from _list_json_schema(f"{name}: {key}", member, definitions)
    elif "type" in schema:
        yield f"{name}: {schema['type']}"
        yield from (f"{name}: {schema['type']}: {choice}" for choice in schema.get("enum", ()))
        yield from _list_json_schema(f"{name}: array", schema.get("items", {}), definitions)


def list_python_names() -> Iterator[str]:
    """Yield the functions and classes that `memql`, its client and its adapters offer, with their parameters and public
    methods."""
    for name in sorted({*dir(memql), *getattr(memql, "__all__", ())}):
        value = getattr(memql, name)
        is_own = getattr(value, "__module__", "").partition(".")[0] in ("memql", "engine", "server")
        if is_own and not name.startswith("_") and not isinstance(value, ModuleType):
            yield from _list_callable(f"memql.{name}", value)
    for name in memql.client.__all__:
        # Programs get the objects of the other classes from the client.
        yield from _list_callable(f"memql.client.{name}", getattr(memql.client, name), is_called=name == "Retries")
    yield from _list_adapters()


def _list_adapters() -> Iterator[str]:
    """Yield the adapters with the parameters of their constructors. Their frameworks are not installed, so the source
    is read."""
    for path in sorted((ROOT / "memql" / "adapters").glob("*.py")):
        for node in ast.parse(path.read_text("utf-8")).body:
            if isinstance(node, ast.ClassDef) and node.name.startswith("MemQL"):
                yield (name := f"memql.adapters.{path.stem}.{node.name}")
                for method in node.body:
                    if isinstance(method, ast.FunctionDef) and method.name == "__init__":
                        yield from (f"{name}: {each.arg}" for each in (*method.args.args[1:], *method.args.kwonlyargs))


def _list_callable(name, value, *, is_called=True) -> Iterator[str]:
    yield name
    function = value.__init__ if inspect.isclass(value) else value
    has_parameters = is_called and (inspect.isfunction(function) or inspect.ismethod(function))
    parameters = inspect.signature(function).parameters.values() if has_parameters else ()
    for number, parameter in enumerate((each for each in parameters if each.name != "self"), 1):
        is_variadic = parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD)
        yield _line(f"{name}: {parameter.name}", parameter.default is parameter.empty and not is_variadic)
        if parameter.kind is parameter.POSITIONAL_OR_KEYWORD:
            yield f"{name}: {parameter.name}: position {number}"
    if inspect.isclass(value):
        for member_name, member in inspect.getmembers(value):
            if not member_name.startswith("_"):
                yield from _list_callable(f"{name}.{member_name}", member if inspect.isroutine(member) else None)


def list_functions() -> Iterator[str]:
    """Yield the functions and aggregates of MemQL by all their names, with their arguments, and its operators."""
    for name in sorted({*functions.FUNCTIONS, *functions.AGGREGATES, *functions.ISO_GQL_NAMES}):
        if function := functions.find_function(name):
            count = len(function.parameter_types)
            yield f"{name}()"
            for number in range(1, count + 1):
                yield _line(f"{name}(): argument {number}", number <= count - function.optional_count)
            if function.is_variadic:
                yield f"{name}(): further arguments"
        if aggregate := functions.find_aggregate(name):
            yield f"aggregate {name}()"
            if aggregate.second_type:
                yield f"aggregate {name}(): argument 2{REQUIRED}"
    yield from (f"{name}()" for name in functions.SCORES)
    yield from (f"operator {name}" for name in functions.OPERATORS)


LISTS = {
    "commands": list_commands,
    "settings": list_settings,
    "error_codes": list_error_codes,
    "python": list_python_names,
    "functions": list_functions,
}
"""The lists that need no server, by the name of their file."""
