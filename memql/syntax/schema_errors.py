"""Explain syntax errors in statements about constraints and indexes. Most are forms that only other databases have."""

from collections.abc import Sequence

from memql.errors import Problem
from memql.syntax.lexer import SCHEMA_KEYWORDS, Token

_FORMS = {
    "CONSTRAINT": "CREATE CONSTRAINT [name] [IF NOT EXISTS] FOR (n:Label) REQUIRE n.property IS UNIQUE",
    "INDEX": "CREATE INDEX [name] [IF NOT EXISTS] FOR (n:Label) ON (n.property)",
    "DROP": "DROP CONSTRAINT name [IF EXISTS], or DROP INDEX name [IF EXISTS]",
    "SHOW": "SHOW CONSTRAINTS, SHOW INDEXES or CALL db.schema()",
}
_OTHER_CONSTRAINTS = frozenset({"NOT", "NODE", "KEY", "TYPED", ":"})
"""What follows IS in the constraints on existence, keys and types."""


def explain_schema_error(tokens: Sequence[Token], position: int) -> Problem | None:
    """Return the problem with the token at `position`; None if the statement has nothing to do with the schema."""
    token, before = tokens[min(position, len(tokens) - 1)], [each.type for each in tokens[:position]]
    subject = next((each for each in (*before, token.type) if each in _FORMS), None)
    if subject is None and before == ["CREATE", "IDENT"] and token.type in ("IDENT", "QUOTED"):
        message = f"CREATE {tokens[1].text.upper()[:60]} is not supported"
        hint = "labels and properties need no declaration: CREATE (:Movie {title: 'Up'})"
        return Problem("Q501", message, hint=hint, span=tokens[0].span.through(tokens[1].span))
    if subject is None or not before or not {"YIELD", "WHERE", "RETURN", ";"}.isdisjoint(before):
        return None
    word, hint = token.text.upper(), f"write {_FORMS[subject]}"
    if token.type == "INDEX" and before[-2:-1] == ["CREATE"]:
        token = tokens[position - 1]
        message = f"{token.text.upper()[:60]} indexes are not supported"
        hint = "leave the statement out: SEARCH needs no index for words or meaning, nor MATCH for labels"
    elif any(each.type == "[" for each in tokens) and word in (")", "-", "<"):
        message = "constraints and indexes on relations are not supported"
    elif (before[-1] == "IS" and word in _OTHER_CONSTRAINTS) or (before[-2:-1] == ["ASSERT"] and word == "("):
        message = "only uniqueness constraints are supported"
    elif word == "OPTIONS":
        message, hint = "OPTIONS is not supported", "leave it out"
    elif before[-1] in ("SHOW", "DROP") and token.type in ("IDENT", *SCHEMA_KEYWORDS):
        message = f"{before[-1]} {word[:60]} is not supported"
    else:
        message = f"unexpected `{token.text[:60]}`" if word else "the query ends too early"
        return Problem("Q001", message, hint=hint, span=token.span)
    return Problem("Q501", message, hint=hint, span=token.span)
