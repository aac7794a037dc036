"""Read what all definitions of a file have, such as names and directives, and collect problems with their places."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from graphql import (
    DirectiveNode,
    DocumentNode,
    GraphQLError,
    GraphQLSyntaxError,
    Node,
    Visitor,
    get_argument_values,
    parse,
    visit,
)

from engine.database.write.decide.validation import MAX_PROBLEMS
from memql.errors import Problem, Span
from server.typedefs import access_rules
from server.typedefs.definitions import (
    Definition,
)
from server.typedefs.directives import ALTERNATIVES, DIRECTIVES, suggest_spelling

INVALID_TYPEDEFS = "INVALID_TYPEDEFS"
UNSUPPORTED_DIRECTIVE = "UNSUPPORTED_DIRECTIVE"
_MAX_MESSAGE_CHARACTERS = 300


class TooManyProblemsError(Exception):
    """More problems would only take time."""


def find_span(text: str, start: int, length: int = 1) -> Span:
    return Span(text.count("\n", 0, start) + 1, start - text.rfind("\n", 0, start), length, start)


class SourceReader:
    def __init__(self, text: str) -> None:
        self._text = text
        self.problems: list[Problem] = []

    def _parse_document(self) -> DocumentNode | None:
        try:
            return parse(self._text)
        except GraphQLSyntaxError as error:
            message = error.description[:_MAX_MESSAGE_CHARACTERS].rstrip(".")
            span = find_span(self._text, next(iter(error.positions or ()), 0))
            self._add_problem(message, span, "write types such as `type Customer @node { name: String! }`")
        except GraphQLError, RecursionError:
            self._add_problem("the file is nested too deeply", find_span(self._text, 0), "remove the nested brackets")
        return None

    def _check_directive_names(self, document: DocumentNode) -> None:
        """Report each unknown directive once, so that the list has room for the file's other problems."""
        uses: dict[str, list[DirectiveNode]] = {}

        class Collector(Visitor):
            def enter_directive(self, node: DirectiveNode, *_: object) -> None:
                if node.name.value not in DIRECTIVES:
                    uses.setdefault(node.name.value, []).append(node)

        visit(document, Collector())
        for name, nodes in uses.items():
            hint = suggest_spelling(name, DIRECTIVES) or f"remove it; there are @{', @'.join(DIRECTIVES)}"
            message = f"the directive `@{name[:80]}` is not supported"
            if len(nodes) > 1:
                message += f"; the file has it {len(nodes):,} times"
            self._add_problem(message, self._span(nodes[0]), ALTERNATIVES.get(f"@{name}", hint), UNSUPPORTED_DIRECTIVE)

    # Parts of all definitions

    def _read_head(self, node: Any) -> tuple[str, Span, str | None]:
        self._check_name(node.name.value, node)
        return node.name.value, self._span(node), node.description.value if node.description else None

    def _read_directives(self, node: Any, allowed: Sequence[str]) -> dict[str, dict[str, Any]]:
        """Return the arguments of the valid directives of a definition, by their names."""
        directives: dict[str, dict[str, Any]] = {}
        for directive in (directive for directive in node.directives or () if directive.name.value in DIRECTIVES):
            name = directive.name.value
            definition = DIRECTIVES[name]
            for argument in (
                argument for argument in directive.arguments or () if argument.name.value not in definition.args
            ):
                message = f"the argument `{argument.name.value[:80]}` of `@{name}` is not supported"
                hint = suggest_spelling(argument.name.value, definition.args) or "remove it"
                hint = ALTERNATIVES.get(argument.name.value, hint)
                self._add_problem(message, self._span(argument), hint, UNSUPPORTED_DIRECTIVE)
            if name not in allowed or name in directives:
                self._add_problem(f"`@{name}` can't stand here", self._span(directive), "remove it")
                continue
            try:
                directives[name] = get_argument_values(definition, directive)
            except GraphQLError as error:
                hint = f"its arguments are {', '.join(f'{key}: {it.type}' for key, it in definition.args.items())}"
                self._add_problem(error.message[:_MAX_MESSAGE_CHARACTERS].rstrip("."), self._span(directive), hint)
        return directives

    def _check_name(self, name: str, node: Node) -> None:
        if not (name.isascii() and name.isidentifier() and name[0].isalpha()):
            hint = "begin it with a letter; `@alias` maps a field to a property of any name"
            self._add_problem(f"`{name[:80]}` can't be a name in the API", self._span(node), hint)

    def _check_stored_name(self, name: str, node: Node) -> None:
        if not name.strip() or not name.isprintable():
            self._add_problem("a label, type or property is one line of text", self._span(node), "give such a name")

    def _index[D: Definition](self, definitions: Iterable[D]) -> Mapping[str, D]:
        by_name: dict[str, D] = {}
        for definition in definitions:
            if (first := by_name.setdefault(definition.name, definition)) is not definition:
                message = f"`{definition.name}` is defined in line {first.span.line} too"
                self._add_problem(message, definition.span, "rename or remove one")
        return by_name

    def _span(self, node: Node) -> Span:
        """Return the place of a node's name, or else of its first word."""
        location = (getattr(node, "name", None) or node).loc
        assert location
        token = location.start_token
        return Span(token.line, token.column, token.end - token.start, token.start)

    def _add_mistakes(self, mistakes: Iterable[access_rules.Mistake]) -> None:
        for mistake in mistakes:
            self._add_problem(*mistake)

    def _add_problem(self, message: str, span: Span, hint: str, code: str = INVALID_TYPEDEFS) -> None:
        problem = Problem(code, message, "", hint, span)
        if problem not in self.problems:  # Some directives are read twice.
            self.problems.append(problem)
        if len(self.problems) >= MAX_PROBLEMS:
            raise TooManyProblemsError
