"""The tokens of a query text, their brackets and roles, and the terminals that the grammar accepts next.

Works on unfinished and invalid texts: parsing skips what it can't read and resumes at the next clause.
"""

from collections import Counter
from collections.abc import Iterator, Sequence, Set
from typing import Literal

from memql.functions.procedures import PROCEDURES, Procedure
from memql.limits import QUERY_DEPTH
from memql.syntax.lexer import (
    KEYWORD_PAIRS,
    RESERVED_KEYWORDS,
    SOFT_KEYWORDS,
    Token,
    split_pair,
    tokenize_leniently,
)
from memql.syntax.parser_tables import ParserTables, load_tables
from memql.syntax.syntax_errors import accepted_terminals, resolve_terminal, shift

type NameRole = Literal["word", "property", "label", "relation", "key", "projection", "alias"]
"""What a name stands for at its position. `key`: a key of a map literal or of a pattern's map; `projection`: a property
in a map projection; `alias`: a new name behind AS; `word`: anything else."""

CLAUSES = frozenset({"MATCH", "OPTIONAL", "WITH", "RETURN", "UNWIND", "UNION", "SEARCH", "CALL", "PROCEDURE"})
WRITE_VERBS = frozenset("REMEMBER CORRECT SUPERSEDE LINK FORGET CREATE MERGE SET REMOVE DELETE DETACH FOREACH".split())
"""The keywords that begin a clause that writes."""
OPENING_BRACKETS = frozenset("([{")
CLOSING_BRACKETS = {")": "(", "]": "[", "}": "{"}
_SUBQUERIES = frozenset({"EXISTS", "COUNT", "COLLECT", "CALL"})
_CLAUSE_ENDS = frozenset(") ] } * EMPTY END NULL TRUE FALSE INT FLOAT STRING TIME PARAMETER COUNT_ALL".split())
_MAX_STACKS = 24
"""Parser stacks that are followed at once. A bracket that may begin a pattern makes two stacks of one."""
_MAX_STACK_DEPTH = 5 * QUERY_DEPTH.maximum
"""States on the stack of a parser that is nested deeper than any query may be."""
MAX_LOOKBACK = 64
"""Tokens that are examined before a name to find its role: more than any real label expression has."""


class TokenContext:
    """The tokens of a text without its comments. `opener[n]` is the index of the bracket that encloses token n, or -1;
    it has one more entry, for the position behind the last token. `partner` maps each matched bracket to the other
    one."""

    def __init__(self, tokens: Sequence[Token]) -> None:
        self.tokens = [token for token in tokens if token.type != "COMMENT"]
        self.opener: list[int] = []
        self.partner: dict[int, int] = {}
        open_brackets: list[int] = []
        open_counts = Counter[str]()
        for index, token in enumerate(self.tokens):
            if token.type in CLOSING_BRACKETS:
                opening = CLOSING_BRACKETS[token.type]
                if open_counts[opening]:
                    while (match := open_brackets.pop()) >= 0:
                        open_counts[self.tokens[match].type] -= 1
                        if self.tokens[match].type == opening:
                            break
                    self.partner[match], self.partner[index] = index, match
            self.opener.append(open_brackets[-1] if open_brackets else -1)
            if token.type in OPENING_BRACKETS:
                open_brackets.append(index)
                open_counts[token.type] += 1
        self.opener.append(open_brackets[-1] if open_brackets else -1)
        self.has_open_bracket = bool(open_brackets)

    def type(self, index: int) -> str:
        """Return the type of the token at `index`, or an empty string if there is no such token."""
        return self.tokens[index].type if 0 <= index < len(self.tokens) else ""

    def is_name(self, index: int) -> bool:
        """Return whether the token can be the name of a variable."""
        return 0 <= index < len(self.tokens) and can_be_name(self.tokens[index])

    def is_word(self, index: int) -> bool:
        """Return whether the token can be the name of a label, a kind or a property."""
        return self.is_name(index) or self.type(index) in RESERVED_KEYWORDS

    def begins_clause(self, index: int) -> bool:
        """Return whether a clause begins with the token: it is no name, and no bracket is open except that of a
        subquery."""
        token = self.tokens[index]
        word = token.text.upper()
        if token.type == "REQUIRE":
            return self._is_requirement(index)
        if token.type not in CLAUSES and token.type not in WRITE_VERBS and word != "CALL":
            return False
        if self.type(index - 1) in (".", ":", "AS", "ON") or (token.type in WRITE_VERBS and not self._is_verb(index)):
            return False
        bracket = self.opener[index]
        return bracket < 0 or self.is_subquery(bracket)

    def _is_requirement(self, index: int) -> bool:
        """Return whether REQUIRE begins a clause: it begins a query, or follows what can end another clause."""
        bracket = self.opener[index]
        previous = self.type(index - 1)
        is_first = index - 1 == bracket or previous in ("UNION", "EXPLAIN", "PROFILE", "LIVE")
        follows_name = self.is_name(index - 1) and previous not in WRITE_VERBS
        return (bracket < 0 or self.is_subquery(bracket)) and (is_first or follows_name or previous in _CLAUSE_ENDS)

    def _is_verb(self, index: int) -> bool:
        """Return whether a write verb is used as one: its operand comes next, or is still to be written."""
        following = self.type(index + 1)
        is_operand = self.type(index - 1) in (",", "WITH", "RETURN", "DISTINCT", "ORDER_BY")
        return not is_operand and (following in ("", "(", "PATTERN") or self.is_name(index + 1))

    def procedure_start(self, index: int) -> int | None:
        """Return where the name of a procedure starts, if a word at `index` is part of one."""
        while self.type(index - 1) == "." and self.is_word(index - 2):
            index -= 2
        return index if self.type(index - 1) in ("PROCEDURE", "CALL") and self.begins_clause(index - 1) else None

    def procedure_before(self, index: int) -> Procedure | None:
        """Return the procedure of the last CALL or SHOW before `index`; None if it is unknown."""
        positions = range(index, max(0, index - MAX_LOOKBACK), -1)
        start = end = next((each for each in positions if self.type(each - 1) in ("PROCEDURE", "SHOW")), index)
        if self.type(start - 1) == "SHOW":
            return PROCEDURES["db.indexes"]  # Constraints have the same columns.
        while self.type(end + 1) == ".":
            end += 2
        return PROCEDURES.get("".join(token.text for token in self.tokens[start : end + 1]).lower())

    def is_yield_item(self, index: int) -> bool:
        """Return whether a column of a procedure is expected at `index`."""
        position = index - 1
        while self.type(position) == "," and index - position < MAX_LOOKBACK:
            position -= 4 if self.type(position - 2) == "AS" else 2
        return self.type(position) == "YIELD" and self.procedure_before(position) is not None

    def last_keyword(self, index: int, types: Set[str]) -> str:
        """Return the type of the last token before `index` that has one of these types, in the same query and not in
        closed brackets; an empty string if there is none."""
        position = index - 1
        while position >= 0 and not self.is_subquery(position):
            if self.type(position) in types:
                return self.type(position)
            if self.type(position) in CLOSING_BRACKETS:
                position = self.partner.get(position, position)
            position -= 1
        return ""

    def is_subquery(self, brace: int) -> bool:
        """Return whether the bracket encloses a pattern or a query."""
        if self.type(brace) != "{":
            return False
        previous = brace - 1
        if self.type(previous) == ")" and previous in self.partner:
            previous = self.partner[previous] - 1
            return previous >= 0 and self.tokens[previous].text.upper() == "CALL"
        return previous >= 0 and self.tokens[previous].text.upper() in _SUBQUERIES

    def is_relation(self, bracket: int) -> bool:
        """Return whether the bracket encloses a relation of a pattern."""
        return self.type(bracket) == "[" and self.type(bracket - 1) == "-" and self.type(bracket - 2) in (")", "<", "")

    def is_node(self, bracket: int) -> bool:
        """Return whether the bracket may enclose a node of a pattern, that is, no arguments."""
        return self.type(bracket) == "(" and self.type(bracket - 1) not in ("IDENT", "QUOTED", "FOREACH")

    def label_colon(self, index: int) -> int | None:
        """Return the index of the colon that starts the label expression around `index`, or None if there is none."""
        position, colon_index = index - 1, None
        if self.type(position) not in (":", "|", "&", "!"):
            return None
        while position >= max(0, index - MAX_LOOKBACK):
            if self.type(position) == ":":
                colon_index = position
                if not (self.is_word(position - 1) and self.type(position - 2) in (":", "|", "&", "!")):
                    break
            elif self.type(position) not in ("|", "&", "!", "%", "BAR") and not self.is_word(position):
                break
            position -= 1
        return colon_index

    def role(self, index: int) -> NameRole:
        """Return the role of a name at `index`. The token there is not examined."""
        before = self.type(index - 1)
        opener = self.opener[index] if index < len(self.opener) else -1
        is_map = self.type(opener) == "{" and not self.is_subquery(opener)
        if before == ".":
            return "projection" if is_map and self.type(index - 2) in ("{", ",") else "property"
        if before == "AS":
            return "alias"
        if is_map and before in ("{", ","):
            return "key"
        colon = self.label_colon(index)
        if colon is None:
            return "word"
        bracket = self.opener[colon]
        if self.type(bracket) == "{" and not self.is_subquery(bracket) and self.type(colon - 2) in ("{", ","):
            return "word"  # The value of a map's key.
        return "relation" if self.is_relation(bracket) else "label"

    def pattern_bracket(self, brace: int) -> int | None:
        """Return the bracket of the node or relation whose property map begins at `brace`, or None if it is another
        map."""
        bracket = self.opener[brace]
        if bracket < 0 or not (self.is_relation(bracket) or self.is_node(bracket)):
            return None
        indexes = range(max(bracket + 1, brace - MAX_LOOKBACK), brace)
        is_pattern = all(
            self.is_word(index) or self.type(index) in (":", "|", "&", "!", "*", "..", "INT") for index in indexes
        )
        return bracket if is_pattern else None


def can_be_name(token: Token) -> bool:
    """Return whether the token can be the name of a variable, also if it looks like a keyword."""
    return token.type in ("IDENT", "QUOTED") or token.type in SOFT_KEYWORDS


def token_context(text: str) -> TokenContext:
    """Return the token context of a text."""
    return TokenContext(tokenize_leniently(text))


def next_terminals(tokens: Sequence[Token]) -> frozenset[str]:
    """Return every terminal that the grammar accepts behind these tokens."""
    table = load_tables()
    stacks = _parser_stacks(table, tokens)
    return frozenset(kind for stack in stacks for kind in accepted_terminals(table, stack))


def is_query_prefix(tokens: Sequence[Token]) -> bool:
    """Return whether these tokens can be the beginning of a query."""
    return bool(_advance(load_tables(), [[load_tables().starts["statement"]]], tokens)[0])


def _parser_stacks(table: ParserTables, tokens: Sequence[Token]) -> list[list[int]]:
    """Return the possible parser stacks behind the tokens. If the tokens can't be parsed, start at the first later
    clause from which they can."""
    start = [[table.starts["statement"]]]
    stacks, failed_index = _advance(table, start, tokens)
    while not stacks:
        clause_index = next(
            (index for index in range(failed_index + 1, len(tokens)) if tokens[index].type in CLAUSES), len(tokens)
        )
        if clause_index == len(tokens):
            return []
        tokens = tokens[clause_index:]
        stacks, failed_index = _advance(table, start, tokens)
    return stacks


def _advance(table: ParserTables, start: list[list[int]], tokens: Sequence[Token]) -> tuple[list[list[int]], int]:
    """Return the parser stacks behind the tokens; or an empty list and the index of the token that no stack accepts."""
    stacks = start
    for index, token in enumerate(tokens):
        next_stacks: dict[tuple[int, ...], list[int]] = {}
        for stack in stacks:
            for next_stack in _shift_token(table, stack, token):
                next_stacks[tuple(next_stack)] = next_stack
        if not next_stacks:
            return [], index
        stacks = list(next_stacks.values())[:_MAX_STACKS]
    return stacks, len(tokens)


def _shift_token(table: ParserTables, stack: list[int], token: Token) -> Iterator[list[int]]:
    row = table.rows[stack[-1]]
    terminals = [terminal] if (terminal := resolve_terminal(row, token)) else []
    if token.type == "(" and "PATTERN" in row:
        terminals.append("PATTERN")
    if token.type == "|" and "BAR" in row:
        terminals.append("BAR")
    for terminal in terminals:
        next_stack = list(stack)
        if len(stack) < _MAX_STACK_DEPTH and shift(table, next_stack, terminal):
            yield next_stack
    if not terminals and token.type in KEYWORD_PAIRS.values():
        first, second = split_pair(token)
        for middle in _shift_token(table, stack, first):
            yield from _shift_token(table, middle, second)
