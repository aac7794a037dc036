"""Parse files of GraphQL operations, and validate them against a schema.

All files are validated as one document, so that a fragment can be used in every file.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from graphql import (
    DefinitionNode,
    DocumentNode,
    ExecutableDefinitionNode,
    FieldNode,
    FragmentDefinitionNode,
    GraphQLError,
    GraphQLSchema,
    GraphQLSyntaxError,
    LoneAnonymousOperationRule,
    NameNode,
    NoUnusedFragmentsRule,
    OperationDefinitionNode,
    Source,
    build_ast_schema,
    parse,
    specified_rules,
    validate,
    validate_schema,
)
from graphql.language import Node, SourceLocation, Visitor, get_location, visit

from memql.errors import Problem, Span
from server.codegen.naming import pascal_case
from server.graphql.execution.schema_hints import find_schema_hint

RULES = tuple(rule for rule in specified_rules if rule not in (LoneAnonymousOperationRule, NoUnusedFragmentsRule))
"""Unused fragments are allowed: another command may use them. Operations without a name have an error of our own."""
type ProblemsByFile = dict[str, list[Problem]]


@dataclass(frozen=True, slots=True)
class Operations:
    """Valid operations in the order of their files, and all fragments by name."""

    operations: tuple[OperationDefinitionNode, ...]
    fragments: dict[str, FragmentDefinitionNode]


def parse_schema(text: str) -> GraphQLSchema | list[Problem]:
    """Parse a schema in GraphQL's schema definition language."""
    try:
        schema = build_ast_schema(parse(text), assume_valid_sdl=False)
    except GraphQLSyntaxError as error:
        return [_to_problem(error, "GRAPHQL_SYNTAX")]
    except (TypeError, GraphQLError) as error:
        return [Problem("BAD_SCHEMA", str(error).split("\n\n")[0])]
    errors = validate_schema(schema)
    return [Problem("BAD_SCHEMA", error.message, span=_error_span(error)) for error in errors] or schema


def parse_operations(texts: Mapping[str, str], schema: GraphQLSchema) -> Operations | ProblemsByFile:
    """Parse the texts of files by name. Return the operations, or all problems."""
    problems: ProblemsByFile = {}
    definitions: list[DefinitionNode] = []
    for name, text in texts.items():
        try:
            definitions += parse(Source(text, name)).definitions
        except GraphQLSyntaxError as error:
            is_empty = all(line.lstrip().startswith("#") for line in text.splitlines() if line.strip())
            problem = (
                Problem("GRAPHQL_EMPTY", "the file has no operation")
                if is_empty
                else _to_problem(error, "GRAPHQL_SYNTAX")
            )
            problems[name] = [problem]
    if problems:
        return problems
    for invalid in validate(schema, DocumentNode(definitions=tuple(definitions)), RULES):
        problems.setdefault(_file_name(invalid.nodes or ()), []).append(_to_validation_problem(invalid, schema))
    executable = [each for each in definitions if isinstance(each, ExecutableDefinitionNode)]
    for node, problem in _find_name_problems(executable):
        problems.setdefault(_file_name([node]), []).append(problem)
    if problems:
        return problems
    return Operations(
        tuple(each for each in definitions if isinstance(each, OperationDefinitionNode)),
        {each.name.value: each for each in definitions if isinstance(each, FragmentDefinitionNode)},
    )


def _find_name_problems(definitions: Sequence[ExecutableDefinitionNode]) -> Iterator[tuple[Node, Problem]]:
    """Yield a problem for each name that the generated code can't have."""
    names: dict[tuple[type, str], str] = {}
    for definition in definitions:
        if definition.name is None:
            hint = "the name of its method is that of the operation: query Recall { … }"
            span = _node_span(definition, len("query"))
            yield definition, Problem("GRAPHQL_UNNAMED", "the operation has no name", hint=hint, span=span)
            continue
        name = definition.name.value
        other = names.setdefault((type(definition), pascal_case(name)), name)
        if other != name:
            message = f"`{name}` and `{other}` have the same name in the generated code"
            hint = "use names that differ in more than capital letters and underscores"
            span = _node_span(definition.name, len(name))
            yield definition, Problem("GRAPHQL_NAME", message, hint=hint, span=span)
        for alias in _reserved_aliases(definition):
            message = f"`{alias.value}` is reserved in GraphQL"
            hint = "use an alias without two underscores at the start"
            span = _node_span(alias, len(alias.value))
            yield alias, Problem("GRAPHQL_NAME", message, hint=hint, span=span)


def _reserved_aliases(definition: Node) -> list[NameNode]:
    aliases: list[NameNode] = []

    class AliasVisitor(Visitor):
        def enter_field(self, node: FieldNode, *_: object) -> None:
            if node.alias and node.alias.value.startswith("__") and node.alias.value != node.name.value:
                aliases.append(node.alias)

    visit(definition, AliasVisitor())
    return aliases


# Errors

_HINTS = {
    "Cannot": "--schema selects another schema",
    "Unknown": "--schema selects another schema",
    "Expected value": "`memql schema` prints the fields and values of each type",
    "Expected": "the text before it may lack something",
}
"""Hints for errors of graphql-core, by the start of the message. The first that fits is used."""


def _to_problem(error: GraphQLError, code: str) -> Problem:
    """Convert an error of graphql-core. Its suggestion becomes the hint."""
    message, _, suggestion = error.message.removeprefix("Syntax Error: ").partition(" Did you mean ")
    hint = (
        f"did you mean {suggestion}"
        if suggestion
        else next((hint for start, hint in _HINTS.items() if message.startswith(start)), "")
    )
    return Problem(code, message.rstrip("."), hint=hint, span=_error_span(error))


def _to_validation_problem(error: GraphQLError, schema: GraphQLSchema) -> Problem:
    problem = _to_problem(error, "GRAPHQL_INVALID")
    hint = find_schema_hint(error, schema)
    return replace(problem, hint=hint) if hint else problem


def _file_name(nodes: Iterable[Node]) -> str:
    return next((node.loc.source.name for node in nodes if node.loc), "")


def _error_span(error: GraphQLError) -> Span | None:
    for node in error.nodes or ():
        name = getattr(node, "name", None) or node
        location = name if name.loc else node
        if location.loc:
            return _node_span(location, location.loc.end - location.loc.start)
    if error.source and error.positions:
        start = next(iter(error.positions))
        return _to_span(get_location(error.source, start), 1, start)
    return None


def _node_span(node: Node, length: int) -> Span | None:
    return _to_span(get_location(node.loc.source, node.loc.start), length, node.loc.start) if node.loc else None


def _to_span(location: SourceLocation, length: int, start: int) -> Span:
    return Span(location.line, location.column, max(1, length), start)
