"""Describe the word under the cursor: a keyword, kind, property, function, variable or parameter."""

from collections.abc import Mapping
from dataclasses import dataclass

from memql.catalog.catalog import Catalog
from memql.errors import Span
from memql.functions import SCORES, Function, find_aggregate, find_function
from memql.language_service.completion import CompletionKind
from memql.language_service.keyword_docs import KEYWORD_DOCS
from memql.language_service.property_docs import properties_of
from memql.language_service.token_context import CLAUSES, TokenContext
from memql.language_service.visible_variables import (
    VisibleVariable,
    parameter_type,
    type_before_dot,
    unquoted_name,
    visible_variables,
)
from memql.syntax.lexer import RESERVED_KEYWORDS, Token, tokenize_leniently
from memql.syntax.syntax_errors import KEYWORD_TEXTS
from memql.types.expression_types import ANY, Type
from memql.types.plain_nodes import PlainNames


@dataclass(frozen=True, slots=True)
class WordDescription:
    """A description of one word: `title` is a single line, `text` explains the word."""

    kind: CompletionKind
    title: str
    text: str
    span: Span


def describe_word(text: str, offset: int, catalog: Catalog) -> WordDescription | None:
    """Describe the word at `offset`. Return None if there is no word or if it is unknown."""
    context = TokenContext(tokenize_leniently(text))
    index = _word_at(context, max(0, min(offset, len(text))))
    if index is None:
        return None
    token = context.tokens[index]
    description = _describe_token(context, index, catalog)
    return WordDescription(description[0], description[1], description[2], token.span) if description else None


def _word_at(context: TokenContext, offset: int) -> int | None:
    """Return the index of the word that contains `offset`, or else of the one that ends there."""
    for index, token in enumerate(context.tokens):
        if token.start <= offset <= token.end and _is_word(token):
            following = context.tokens[index + 1] if index + 1 < len(context.tokens) else None
            is_touching = following is not None and following.start == offset and _is_word(following)
            return index + 1 if is_touching else index
        if token.start > offset:
            return None
    return None


def _is_word(token: Token) -> bool:
    return token.text[:1].isalpha() or token.text[:1] in "_`$"


def _describe_token(context: TokenContext, index: int, catalog: Catalog) -> tuple[CompletionKind, str, str] | None:
    token = context.tokens[index]
    if token.type in ("ERROR", "UNCLOSED", "STRING", "TIME"):
        return None
    if token.type == "PARAMETER":
        type_ = parameter_type(token.text) if "::" in token.text else ANY
        return "parameter", f"{token.text.partition('::')[0].strip()}: {type_}", "a parameter, passed with the query"
    if context.procedure_start(index) is not None:
        procedure = context.procedure_before(index)
        return ("function", procedure.signature(), procedure.doc) if procedure else None
    role = context.role(index)
    name = unquoted_name(token)
    if role in ("property", "projection"):
        return _describe_method(context, index) or _describe_property(
            catalog, name, _owner_type(context, index, catalog)
        )
    if role == "key":
        return _describe_key(context, index, catalog)
    if role in ("label", "relation"):
        colon = context.label_colon(index)
        variable = unquoted_name(context.tokens[colon - 1]) if colon and context.is_name(colon - 1) else ""
        bound_variable = visible_variables(context, catalog, index).get(variable)
        return _describe_kind(
            catalog,
            name,
            is_relation=role == "relation" or (bound_variable is not None and bound_variable.type.name == "relation"),
        )
    if token.type == "COUNT_ALL":
        return "function", "count(*) → integer", "the number of rows"
    if token.type in KEYWORD_TEXTS and role == "word" and not _is_used_as_name(context, index):
        return "keyword", KEYWORD_TEXTS[token.type], KEYWORD_DOCS.get(KEYWORD_TEXTS[token.type], "")
    if context.type(index + 1) == "(" and (function := _describe_function(name.lower())):
        return function
    return _describe_variable(context, index, catalog, name)


def _is_used_as_name(context: TokenContext, index: int) -> bool:
    """Return whether a word that could be a keyword stands where only a name is possible."""
    token = context.tokens[index]
    can_end = (
        token.type in RESERVED_KEYWORDS | {"ASC", "DESC", "UNIQUE", "CONSTRAINTS", "INDEXES"} or token.type in CLAUSES
    )
    following = context.type(index + 1)
    return (following == "." and token.type not in CLAUSES) or (not can_end and following in (":", ",", ")", "]", ""))


def _owner_type(context: TokenContext, index: int, catalog: Catalog) -> Type:
    variables = visible_variables(context, catalog, index)
    if context.role(index) == "projection":
        name_index = context.opener[index] - 1
        variable = variables.get(unquoted_name(context.tokens[name_index])) if context.is_name(name_index) else None
        return variable.type if variable else ANY
    return type_before_dot(context, catalog, variables, index - 1)


def _describe_key(context: TokenContext, index: int, catalog: Catalog) -> tuple[CompletionKind, str, str] | None:
    pattern_bracket = context.pattern_bracket(context.opener[index])
    if pattern_bracket is None:
        return _describe_variable(context, index, catalog, unquoted_name(context.tokens[index]))
    is_relation = context.is_relation(pattern_bracket)
    pattern_indexes = range(pattern_bracket + 1, context.opener[index])
    kinds = frozenset(
        unquoted_name(context.tokens[name_index])
        for name_index in pattern_indexes
        if context.type(name_index - 1) in (":", "|")
    )
    catalog_kinds = catalog.relations if is_relation else catalog.kinds
    owner = Type(
        "relation" if is_relation else "node", kinds=kinds if kinds and kinds <= catalog_kinds.keys() else None
    )
    return _describe_property(catalog, unquoted_name(context.tokens[index]), owner)


def _describe_property(catalog: Catalog, name: str, owner: Type) -> tuple[CompletionKind, str, str] | None:
    property_doc = next((each for each in properties_of(catalog, owner) if each.name == name), None)
    if property_doc is None:
        return None
    origin = {
        "own": "",
        "reserved": "every item or relation has this property",
        "state": "a derived state value, not available with AS OF",
    }[property_doc.origin]
    return "property", f"{name}: {property_doc.type}", "; ".join(filter(None, (property_doc.description, origin)))


def _describe_kind(catalog: Catalog, name: str, *, is_relation: bool) -> tuple[CompletionKind, str, str] | None:
    plain_names = catalog.plain_names or PlainNames()
    if is_relation:
        relation_kind = catalog.relations.get(name)
        if relation_kind is None:
            is_used = name in plain_names.relation_types
            return ("relation", f"relation {name}", "a type of relations of plain nodes") if is_used else None
        details = [relation_kind.description, "these relations form no cycles" if relation_kind.acyclic else ""]
        details += [f"properties: {', '.join(relation_kind.properties)}" if relation_kind.properties else ""]
        return "relation", f"relation {name}", "; ".join(filter(None, details))
    if name in catalog.labels:
        return "label", f"label {name}", "an additional label of items"
    kind = catalog.kinds.get(name)
    if kind is None:
        return ("label", f"label {name}", "a label of plain nodes") if name in plain_names.labels else None
    properties = ", ".join(f"{definition.name}: {definition.type}" for definition in kind.properties.values())
    return "label", f"kind {name}", "; ".join(filter(None, (kind.description, properties)))


def _describe_method(context: TokenContext, index: int) -> tuple[CompletionKind, str, str] | None:
    """Describe a function with a dot in its name, such as `score.vector(m)`."""
    if context.type(index + 1) != "(" or not context.is_name(index - 2):
        return None
    return _describe_function(
        f"{unquoted_name(context.tokens[index - 2])}.{unquoted_name(context.tokens[index])}".lower()
    )


def _describe_function(name: str) -> tuple[CompletionKind, str, str] | None:
    function = find_function(name) or find_aggregate(name)
    if function:
        example = function.example if isinstance(function, Function) else ""
        return "function", function.signature(), f"{function.doc}, as in {example}" if example else function.doc
    if name in SCORES:
        result = "integer" if name == "rank" else "float"
        return "function", f"{name}(variable) → {result}", "the score that SEARCH gave the variable"
    return None


def _describe_variable(
    context: TokenContext, index: int, catalog: Catalog, name: str
) -> tuple[CompletionKind, str, str] | None:
    variable = visible_variables(context, catalog, index).get(name) or _variable_bound_at(context, index, catalog, name)
    if variable is None:
        return None
    kinds = f" of {' or '.join(sorted(variable.type.kinds))}" if variable.type.kinds else ""
    return (
        "variable",
        f"{name}: {variable.type}{kinds}",
        "a column of this projection" if variable.is_column else "a variable",
    )


def _variable_bound_at(context: TokenContext, index: int, catalog: Catalog, name: str) -> VisibleVariable | None:
    """Return the variable that this word binds. It becomes visible only after the word."""
    end = index + 1
    while end < len(context.tokens) and not context.begins_clause(end) and context.type(end) not in (")", "]", ","):
        end += 1
    variables: Mapping[str, VisibleVariable] = visible_variables(context, catalog, end + 1)
    return variables.get(name) or visible_variables(context, catalog, end).get(name)
