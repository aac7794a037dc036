"""Split a script into statements and commands of cypher-shell.

A statement ends at `;` or with the script. Unlike in the shell, an empty line ends nothing: Cypher scripts have them
between clauses that share variables. A command begins with a colon and ends with its line, or with its brackets.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from memql.syntax.lexer import Token, tokenize_leniently
from server.cli.scripts.large_statements import is_too_long


@dataclass(frozen=True, slots=True)
class ScriptPart:
    """The characters of a statement or command, without the comments around it and its `;`."""

    start: int
    end: int
    line: int
    is_command: bool
    has_load_csv: bool


def split_script(text: str) -> Iterator[ScriptPart]:
    """Yield the parts of a script in their order."""
    tokens: list[Token] = []
    depth = 0
    for token in tokenize_leniently(text):
        if token.type == "COMMENT":
            continue
        if tokens and (token.type == ";" or (depth <= 0 and _ends_command(tokens, token))):
            yield _create_part(tokens)
            tokens, depth = [], 0
        if token.type != ";":
            tokens.append(token)
            depth += (token.type in ("(", "[", "{")) - (token.type in (")", "]", "}"))
    if tokens:
        yield _create_part(tokens)


def is_script(text: str) -> bool:
    """Return whether a text is more than one statement that the server can run as it is."""
    if is_too_long(text):
        return True
    return any(index or part.is_command or part.has_load_csv for index, part in enumerate(split_script(text)))


def _ends_command(tokens: Sequence[Token], following: Token) -> bool:
    if tokens[0].type != ":":
        return False
    # The statement of `:auto` may begin in the same line.
    return following.line > tokens[-1].line or (len(tokens) == 2 and tokens[1].text.lower() == "auto")


def _create_part(tokens: Sequence[Token]) -> ScriptPart:
    first = tokens[0]
    has_load_csv = any(token.type == "LOAD_CSV" for token in tokens)
    return ScriptPart(first.start, tokens[-1].end, first.line, first.type == ":", has_load_csv)
