"""Complete a query at the cursor with names of the catalog and of the query, functions and keywords.

The parser's tables say which keywords the grammar accepts next, the tokens around the cursor say which names fit.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Literal

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import SEARCHABLE_TYPES
from memql.functions import AGGREGATES, FUNCTIONS, ISO_GQL_NAMES, SCORES
from memql.functions.procedures import PROCEDURES
from memql.language_service.keyword_docs import FUSION_DOCS, KEYWORD_DOCS, STAGE_DOCS
from memql.language_service.property_docs import properties_of
from memql.language_service.token_context import (
    CLAUSES,
    WRITE_VERBS,
    TokenContext,
    can_be_name,
    next_terminals,
    token_context,
)
from memql.language_service.visible_variables import (
    VisibleVariable,
    parameter_type,
    type_before_dot,
    unquoted_name,
    visible_variables,
)
from memql.syntax.lexer import KEYWORD_PAIRS, RESERVED_KEYWORDS, Token, tokenize_leniently
from memql.syntax.quoting import quote_member
from memql.syntax.syntax_errors import MEMQL_KEYWORDS
from memql.types.expression_types import Type
from memql.types.plain_nodes import PlainNames
from memql.types.values import PARAMETER_TYPES

type CompletionKind = Literal["keyword", "label", "relation", "property", "function", "variable", "parameter", "type"]

MAX_COMPLETIONS = 200
"""Highest number of suggestions that are returned; a person reads the first dozen."""
_WORD = re.compile(r"[^\W\d]\w*\Z")
_PARAMETER = re.compile(r"\$\w*\Z")
_PARAMETER_TYPE = re.compile(r"\$\w+\s*::\s*(\w*)\Z")
_PARAMETERS = re.compile(r"\$([^\W\d]\w*)((?:\s*::\s*[^\W\d]\w*(?:\s*\[\s*\])?\s*\??)?)")
_TAIL = re.compile(r"\w*")
_FIRST_WORDS = {first for first, _ in KEYWORD_PAIRS}
_CLAUSE_KEYWORDS = CLAUSES | WRITE_VERBS | {"REQUIRE"}


@dataclass(frozen=True, slots=True)
class Completion:
    """A suggestion that replaces the text from `start` to `end`. `detail` is a type or a signature."""

    text: str
    kind: CompletionKind
    detail: str
    description: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class _Cursor:
    """The place to complete: the start of a word that is already written, and the tokens before it."""

    text: str
    word: str
    start: int
    end: int
    context: TokenContext
    catalog: Catalog

    @property
    def token_index(self) -> int:
        return len(self.context.tokens)

    @property
    def previous_token(self) -> Token | None:
        return self.context.tokens[-1] if self.context.tokens else None

    def variables(self) -> Mapping[str, VisibleVariable]:
        return visible_variables(self.context, self.catalog, self.token_index)

    def suggestion(self, text: str, kind: CompletionKind, detail: str = "", description: str = "") -> Completion:
        return Completion(text, kind, detail, description, self.start, self.end)


def complete(
    text: str, offset: int, catalog: Catalog, parameters: Mapping[str, str] | None = None
) -> tuple[Completion, ...]:
    """Return the suggestions for the text at `offset`, the most likely first. `parameters` are known parameters, each
    with a short description."""
    offset = max(0, min(offset, len(text)))
    tail = _TAIL.match(text, offset)
    end = tail.end() if tail else offset
    for pattern, suggest in ((_PARAMETER_TYPE, _suggest_parameter_types), (_PARAMETER, _suggest_parameters)):
        if parameter := pattern.search(text, 0, offset):
            start = parameter.start(1) if pattern.groups else parameter.start()
            cursor = _Cursor(text, text[start:offset], start, end, token_context(text[:start]), catalog)
            if _is_inside_literal(text, parameter.start()):
                return ()
            return _matching(cursor, suggest(cursor, parameters or {}))
    word = _WORD.search(text, 0, offset)
    start = word.start() if word else offset
    tokens = tokenize_leniently(text[:start])
    if tokens and (_continues_literal(text, tokens[-1], start) or (word is None and _follows_word(text, offset))):
        return ()
    cursor = _Cursor(text, text[start:offset], start, end, TokenContext(tokens), catalog)
    return _matching(cursor, _suggest(cursor, parameters or {}))


def _is_inside_literal(text: str, start: int) -> bool:
    """Return whether `start` is inside a string or a comment."""
    tokens = tokenize_leniently(text[:start])
    return bool(tokens) and _continues_literal(text, tokens[-1], start)


def _continues_literal(text: str, last: Token, start: int) -> bool:
    """Return whether `start`, behind the token `last`, is still inside the string or comment that this token begins."""
    if last.type == "UNCLOSED":
        return last.end == start or last.text.startswith("/*")
    return last.type == "COMMENT" and last.text.startswith("//") and "\n" not in text[last.end : start]


def _follows_word(text: str, offset: int) -> bool:
    """Return whether the text right before `offset` is complete, so that a space must come first."""
    return offset > 0 and (text[offset - 1].isalnum() or text[offset - 1] in "_)]}'\"`")


def _suggest(cursor: _Cursor, parameters: Mapping[str, str]) -> Iterator[Completion]:
    context = cursor.context
    if (start := context.procedure_start(cursor.token_index)) is not None:
        yield from _suggest_procedures(cursor, "".join(token.text for token in context.tokens[start:]).lower())
        return
    if context.is_yield_item(cursor.token_index) and (procedure := context.procedure_before(cursor.token_index)):
        yield from (cursor.suggestion(name, "variable", str(type_)) for name, type_ in procedure.columns.items())
        return
    match context.role(cursor.token_index):
        case "property":
            owner = type_before_dot(context, cursor.catalog, cursor.variables(), cursor.token_index - 1)
            yield from list(_suggest_function_parts(cursor)) or _suggest_properties(cursor, owner)
        case "projection":
            name_index = context.opener[cursor.token_index] - 1
            variable = (
                cursor.variables().get(unquoted_name(context.tokens[name_index]))
                if context.is_name(name_index)
                else None
            )
            yield from _suggest_properties(cursor, variable.type if variable else Type("any"))
        case "key":
            yield from _suggest_keys(cursor)
        case "relation":
            yield from _suggest_relation_kinds(cursor)
        case "label":
            colon = context.label_colon(cursor.token_index)
            name = unquoted_name(context.tokens[colon - 1]) if colon and context.is_name(colon - 1) else ""
            variable = cursor.variables().get(name)
            yield from (
                _suggest_relation_kinds(cursor)
                if variable and variable.type.name == "relation"
                else _suggest_labels(cursor)
            )
        case "alias":
            return
        case _:
            yield from _suggest_words(cursor, parameters)


# Names of the catalog


def _suggest_labels(cursor: _Cursor) -> Iterator[Completion]:
    for label in sorted((cursor.catalog.plain_names or PlainNames()).labels - cursor.catalog.kinds.keys()):
        yield cursor.suggestion(quote_member(label), "label", "label")
    for kind in cursor.catalog.kinds.values():
        yield cursor.suggestion(kind.name, "label", "kind", kind.description)
    for label in sorted(cursor.catalog.labels):
        yield cursor.suggestion(label, "label", "label")


def _suggest_relation_kinds(cursor: _Cursor) -> Iterator[Completion]:
    for name in sorted((cursor.catalog.plain_names or PlainNames()).relation_types - cursor.catalog.relations.keys()):
        yield cursor.suggestion(quote_member(name), "relation", "relation")
    for kind in cursor.catalog.relations.values():
        yield cursor.suggestion(kind.name, "relation", "relation", kind.description)


def _suggest_properties(cursor: _Cursor, owner: Type, suffix: str = "") -> Iterator[Completion]:
    for property_doc in properties_of(cursor.catalog, owner):
        yield cursor.suggestion(
            quote_member(property_doc.name) + suffix, "property", property_doc.type, property_doc.description
        )


def _suggest_keys(cursor: _Cursor) -> Iterator[Completion]:
    """Suggest the keys of a map: properties in the map of a pattern, variables in a map projection."""
    context, brace = cursor.context, cursor.context.opener[cursor.token_index]
    pattern_bracket = context.pattern_bracket(brace)
    if pattern_bracket is not None:
        owner = Type("relation") if context.is_relation(pattern_bracket) else Type("node")
        names = [index for index in range(pattern_bracket + 1, brace) if context.is_word(index)]
        kinds = [unquoted_name(context.tokens[index]) for index in names if context.type(index - 1) in (":", "|")]
        variable = cursor.variables().get(unquoted_name(context.tokens[names[0]])) if names and not kinds else None
        if variable and variable.type.kinds:
            kinds = list(variable.type.kinds)
        catalog_kinds = cursor.catalog.relations if owner.name == "relation" else cursor.catalog.kinds
        kind_names = frozenset(kinds)
        yield from _suggest_properties(
            cursor,
            Type(owner.name, kinds=kind_names if kind_names and kind_names <= catalog_kinds.keys() else None),
            ": ",
        )
    elif context.is_name(brace - 1):
        yield from _suggest_variables(cursor)


# Names of the query


def _suggest_variables(cursor: _Cursor, types: Iterable[str] = ()) -> Iterator[Completion]:
    allowed_types = {*types, "any"} if types else None
    variables = [
        variable
        for variable in cursor.variables().values()
        if variable.name and (allowed_types is None or variable.type.name in allowed_types)
    ]
    for variable in sorted(variables, key=lambda item: not item.is_column):
        kinds = "|".join(sorted(variable.type.kinds)) if variable.type.kinds else ""
        detail = kinds or ("" if variable.type.name == "any" else str(variable.type))
        yield cursor.suggestion(quote_name(variable.name), "variable", detail, "column" if variable.is_column else "")


def quote_name(name: str) -> str:
    """Return the name as it must be written in a query: in backquotes if it would be read as something else."""
    return name if _WORD.match(name) and name.upper() not in RESERVED_KEYWORDS else f"`{name.replace('`', '``')}`"


def _suggest_parameters(cursor: _Cursor, descriptions: Mapping[str, str]) -> Iterator[Completion]:
    parameters = dict(descriptions)
    for match in _PARAMETERS.finditer(cursor.text):
        if match.start() != cursor.start:
            parameters[match[1]] = str(parameter_type(match[0])) if match[2] else parameters.get(match[1], "")
    for name, detail in parameters.items():
        yield cursor.suggestion(f"${name}", "parameter", detail)


def _suggest_parameter_types(cursor: _Cursor, descriptions: Mapping[str, str]) -> Iterator[Completion]:
    for name in ("str", "int", "bool", "vector", *PARAMETER_TYPES):
        yield cursor.suggestion(name, "type")


# Keywords and functions


def _suggest_words(cursor: _Cursor, parameters: Mapping[str, str]) -> Iterator[Completion]:
    context, previous = cursor.context, cursor.previous_token
    if (kinds := _searched_kinds(cursor)) is not None:
        yield from _suggest_text_properties(cursor, kinds)
        return
    if previous is not None and previous.type == "FUSE":
        for method, description in FUSION_DOCS.items():
            yield cursor.suggestion(method, "keyword", "", description)
        return
    pairs = (
        list(_suggest_pairs(cursor, previous)) if previous is not None and previous.text.upper() in _FIRST_WORDS else []
    )
    yield from pairs
    terminals = next_terminals(context.tokens)
    if pairs and not terminals:
        return
    if previous is not None and previous.type == "EXPLAIN":
        for name, description in STAGE_DOCS.items():
            yield cursor.suggestion(name, "keyword", "", description)
    expects_value = {"INT", "STRING"} <= terminals or not terminals
    if expects_value:
        yield from _suggest_variables(cursor)
        yield from _suggest_parameters(cursor, parameters)
        yield from _suggest_functions(cursor)
    elif "IDENT" in terminals and previous is not None:
        bracket = context.opener[cursor.token_index]
        if context.is_node(bracket) or previous.type == "SEARCH":
            yield from _suggest_variables(cursor, ("node",))
        elif previous.type == "[":
            yield from _suggest_variables(cursor, ("relation",))
        else:
            yield from _suggest_variables(cursor)
    keywords = (
        MEMQL_KEYWORDS
        if not terminals
        else {kind: MEMQL_KEYWORDS[kind] for kind in terminals if kind in MEMQL_KEYWORDS}
    )
    if context.last_keyword(cursor.token_index, CLAUSES) == "RETURN":
        # The binder, not the grammar, refuses clauses after it.
        keywords = {kind: text for kind, text in keywords.items() if kind == "UNION" or kind not in _CLAUSE_KEYWORDS}
    pair_texts = {pair.text for pair in pairs}
    for word in sorted(set(keywords.values()) - pair_texts, key=_keyword_rank):
        for phrase in ("IS UNIQUE",) if terminals == {"IS"} else _PHRASES.get(word, (word,)):
            yield cursor.suggestion(phrase, "keyword", "", KEYWORD_DOCS.get(phrase, ""))


def _searched_kinds(cursor: _Cursor) -> frozenset[str] | None:
    """Return the kinds that a SEARCH is restricted to, if the cursor is at a property behind ON; an empty set stands
    for all kinds. Return None anywhere else."""
    tokens = cursor.context.tokens
    index = len(tokens) - 1
    while index > 1 and tokens[index].type == "," and can_be_name(tokens[index - 1]):
        index -= 2
    if index < 1 or tokens[index].type != "ON":
        return None
    search_index = max((n for n, token in enumerate(tokens) if token.type == "SEARCH"), default=-1)
    if search_index < 0 or any(token.type == "MERGE" for token in tokens[search_index:]):
        return None
    signal_index = next((n for n in range(search_index, index) if tokens[n].type in ("SIMILAR_TO", "MATCHES")), index)
    return (
        frozenset(unquoted_name(token) for token in tokens[search_index + 2 : signal_index])
        & cursor.catalog.kinds.keys()
    )


def _suggest_text_properties(cursor: _Cursor, kinds: frozenset[str]) -> Iterator[Completion]:
    """Suggest the properties whose words can be searched."""
    for kind in cursor.catalog.kinds.values():
        for definition in kind.properties.values() if not kinds or kind.name in kinds else ():
            if definition.type in SEARCHABLE_TYPES:
                yield cursor.suggestion(
                    quote_name(definition.name), "property", definition.type, definition.description
                )


def _suggest_pairs(cursor: _Cursor, first: Token) -> Iterator[Completion]:
    """Suggest keywords of two words whose first word is already written."""
    terminals = next_terminals(cursor.context.tokens[:-1])
    for (first_word, _), kind in KEYWORD_PAIRS.items():
        if (
            first_word == first.text.upper()
            and kind in MEMQL_KEYWORDS
            and kind in terminals
            and "\n" not in cursor.text[first.start : cursor.start]
        ):
            description = KEYWORD_DOCS.get(MEMQL_KEYWORDS[kind], "")
            yield Completion(MEMQL_KEYWORDS[kind], "keyword", "", description, first.start, cursor.end)


_KEYWORD_ORDER = tuple(KEYWORD_DOCS)
_PHRASES = {
    "DETACH": ("DETACH DELETE",),
    "OPTIONAL": ("OPTIONAL MATCH",),
    "IS": ("IS NULL", "IS NOT NULL"),
    "UNION": ("UNION", "UNION ALL"),
}
"""Keywords that are suggested together with the words that follow them."""


def _keyword_rank(word: str) -> tuple[int, str]:
    if word in ("WHEN", "THEN", "ELSE", "END"):
        return (-1, word)  # A CASE is open, and these continue it.
    return (_KEYWORD_ORDER.index(word) if word in _KEYWORD_ORDER else len(_KEYWORD_ORDER), word)


def _suggest_functions(cursor: _Cursor) -> Iterator[Completion]:
    part = cursor.context.last_keyword(cursor.token_index, CLAUSES | {"WHERE", "REQUIRE", "ORDER_BY", "SET"})
    for aggregate in AGGREGATES.values() if part in ("", "RETURN", "WITH", "ORDER_BY") else ():
        yield cursor.suggestion(f"{aggregate.name}(", "function", aggregate.signature(), aggregate.doc)
    for function in FUNCTIONS.values():
        opening = "(" if function.parameter_types else "()"
        yield cursor.suggestion(f"{function.name}{opening}", "function", function.signature(), function.doc)
    for name, main_name in ISO_GQL_NAMES.items() if cursor.word else ():
        definition = FUNCTIONS.get(main_name) or AGGREGATES[main_name]
        yield cursor.suggestion(f"{name}(", "function", definition.signature(), definition.doc)
    for name, part in SCORES.items():
        yield cursor.suggestion(f"{name}(", "function", f"{name}(variable) → float", f"the {part} of its SEARCH score")


def _suggest_procedures(cursor: _Cursor, prefix: str) -> Iterator[Completion]:
    """Suggest the rest of the names of procedures that start with `prefix`, such as `db.`."""
    for name, procedure in PROCEDURES.items():
        if name.startswith(prefix):
            yield cursor.suggestion(
                f"{procedure.name[len(prefix) :]}()", "function", procedure.signature(), procedure.doc
            )


def _suggest_function_parts(cursor: _Cursor) -> Iterator[Completion]:
    """Suggest the functions that start with `score.` or `duration.`, unless a variable has that name."""
    name_index = cursor.token_index - 2
    prefix = unquoted_name(cursor.context.tokens[name_index]) if name_index >= 0 else ""
    if prefix and prefix not in cursor.variables():
        for function in _suggest_functions(cursor):
            head, _, rest = function.text.partition(".")
            if rest and head == prefix.lower():
                yield replace(function, text=rest)


# Matching


def _matching(cursor: _Cursor, suggestions: Iterable[Completion]) -> tuple[Completion, ...]:
    """Return the suggestions that match the word at the cursor: first those that start with it, then those with a later
    part that starts with it."""
    unique = list(dict.fromkeys(suggestions))
    if not cursor.word:
        return tuple(unique[:MAX_COMPLETIONS])
    prefix = cursor.word.lower()
    starting = [each for each in unique if _compared_text(cursor, each).lower().startswith(prefix)]
    containing = [
        each for each in unique if each not in starting and _has_part_starting_with(each.text.lower(), prefix)
    ]
    ordered = sorted(starting, key=lambda each: (not each.text.startswith(cursor.word), each.text.lower() != prefix))
    return tuple([*ordered, *containing][:MAX_COMPLETIONS])


def _compared_text(cursor: _Cursor, suggestion: Completion) -> str:
    """Return the text to compare with the word at the cursor. Of a keyword of two words whose first word is already
    written, this is the second word."""
    return suggestion.text.partition(" ")[2] if suggestion.start != cursor.start else suggestion.text.lstrip("`")


def _has_part_starting_with(name: str, prefix: str) -> bool:
    return any(part.startswith(prefix) for part in re.split(r"[_ .$]", name)[1:])
