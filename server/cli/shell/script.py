"""Split lines of input into queries and commands.

A query ends at `;`, at an empty line if it is complete, or at the end of the input. A line that begins with a backslash
is a command. Neither ends anything inside strings and comments. An empty line doesn't end CREATE, MERGE or LOAD CSV.
"""

from collections.abc import Iterator

from memql.language_service import is_unfinished
from memql.syntax.lexer import tokenize_leniently


class StatementSplitter:
    """Collects lines until a statement is complete."""

    def __init__(self) -> None:
        self._pending_text = ""

    def add_line(self, line: str) -> Iterator[str]:
        """Add a line. Yield the statements that it completes: queries without their `;`, commands with their
        backslash."""
        if line.lstrip().startswith("\\") and not _ends_in_token(self._pending_text):
            yield from self.finish()
            yield line.strip()
            return
        if not line.strip() and _ends_at_empty_line(self._pending_text):
            yield from self.finish()
            return
        queries, self._pending_text = split_queries(f"{self._pending_text}{line}\n")
        yield from queries

    def finish(self) -> Iterator[str]:
        """Yield the last statement, if the input ended without completing it."""
        text, self._pending_text = self._pending_text.strip(), ""
        if _has_content(text):
            yield text


def split_queries(text: str) -> tuple[list[str], str]:
    """Return the queries that end with `;`, and the text after the last of them."""
    queries, start = [], 0
    for token in tokenize_leniently(text):
        if token.type == ";":
            query = text[start : token.start].strip()
            start = token.end
            if _has_content(query):
                queries.append(query)
    return queries, text[start:]


def split_statements(text: str) -> list[str]:
    """Return all queries and commands in a text."""
    splitter, result = StatementSplitter(), list[str]()
    for line in text.splitlines():
        result += splitter.add_line(line)
    return [*result, *splitter.finish()]


def _has_content(text: str) -> bool:
    return any(token.type != "COMMENT" for token in tokenize_leniently(text))


def _ends_at_empty_line(text: str) -> bool:
    # Cypher scripts have empty lines between clauses. Run alone, `CREATE (a)-[:KNOWS]->(b)` would make two new nodes.
    types = {token.type for token in tokenize_leniently(text)}
    if types & {"CREATE", "MERGE", "LOAD_CSV"} and "RETURN" not in types:
        return False
    return not _ends_in_token(text) and not is_unfinished(text)


def _ends_in_token(text: str) -> bool:
    """Return whether the text ends inside a string, a quoted name or a comment."""
    tokens = tokenize_leniently(text.rstrip("\n"))
    return bool(tokens) and tokens[-1].type == "UNCLOSED"
