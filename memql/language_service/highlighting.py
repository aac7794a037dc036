"""Syntax highlighting: split a text into spans with a style each. Works on any text, also on unfinished queries."""

from typing import Literal, NamedTuple

from memql.language_service.token_context import OPENING_BRACKETS, TokenContext
from memql.syntax.lexer import Token, tokenize_leniently
from memql.syntax.syntax_errors import KEYWORD_TEXTS

type TokenStyle = Literal[
    "keyword", "function", "label", "relation", "property", "variable", "parameter", "string", "number", "constant",
    "operator", "bracket", "comment", "error",
]  # fmt: skip

_STYLES: dict[str, TokenStyle] = {
    "COMMENT": "comment", "STRING": "string", "TIME": "string", "INT": "number", "FLOAT": "number", "ERROR": "error",
    "PARAMETER": "parameter", "COUNT_ALL": "function", "EMPTY": "bracket",
    "NULL": "constant", "TRUE": "constant", "FALSE": "constant",
}  # fmt: skip


class StyledSpan(NamedTuple):
    start: int
    end: int
    style: TokenStyle


def highlight(text: str) -> tuple[StyledSpan, ...]:
    """Return the styled spans of the text in order. There is only white space between them."""
    tokens = tokenize_leniently(text)
    context = TokenContext(tokens)
    styled, index = [], 0
    for token in tokens:
        styled.append(StyledSpan(token.start, token.end, _token_style(context, index, token)))
        index += token.type != "COMMENT"
    return tuple(styled)


def _token_style(context: TokenContext, index: int, token: Token) -> TokenStyle:
    kind = token.type
    if kind == "UNCLOSED":
        return "comment" if token.text.startswith("/*") else "string"
    if not context.is_word(index) and kind not in KEYWORD_TEXTS and kind not in _STYLES:
        return "bracket" if kind in OPENING_BRACKETS or kind in (")", "]", "}") else "operator"
    if kind in ("COMMENT", "STRING", "INT", "FLOAT", "ERROR", "PARAMETER", "EMPTY", "TIME", "COUNT_ALL"):
        return _STYLES[kind]
    if context.procedure_start(index) is not None:
        return "function"
    match context.role(index):
        case "property" | "projection":
            return "function" if context.type(index + 1) == "(" else "property"
        case "label":
            return "label"
        case "relation":
            return "relation"
        case "key":
            return "property" if context.type(index + 1) == ":" else "variable"
        case "alias":
            return "variable"
    if kind in _STYLES:
        return _STYLES[kind]
    if kind in KEYWORD_TEXTS and not (context.is_name(index) and context.type(index + 1) in (".", ")", ",", "=")):
        return "keyword"
    return "function" if context.type(index + 1) == "(" and kind == "IDENT" else "variable"
