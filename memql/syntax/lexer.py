"""The lexer: one regular expression, a table of keywords, and a pass over the brackets.

The type of a keyword is only a suggestion. Where the grammar does not accept it, the parser treats it as a name, so
that variables may be called `count`, `search` or `score`. The pass over the brackets decides what the parser cannot
with one token of lookahead: whether a bracket starts a pattern, and whether a `|` belongs to a comprehension.
"""

import re
from dataclasses import dataclass
from itertools import islice

from memql.errors import Problem, Span
from memql.limits import QUERY_DEPTH

RESERVED_KEYWORDS = frozenset(
    "MATCH OPTIONAL WHERE WITH RETURN UNWIND UNION AS DISTINCT AND OR XOR NOT IN IS NULL TRUE FALSE "
    "CASE WHEN THEN ELSE END CONTAINS".split()
)
"""Reserved keywords. They name a variable only if the statement declares it, so that a missing operand is reported as
such. Properties, labels and map keys can always have these names."""
_AMBIGUOUS_KEYWORDS = frozenset({"NULL", "TRUE", "FALSE", "NOT", "DISTINCT", "WHERE"})
"""Keywords that are valid in the place of a variable, so a variable with such a name needs backquotes."""
_DECLARABLE_KEYWORDS = RESERVED_KEYWORDS - _AMBIGUOUS_KEYWORDS
WRITE_KEYWORDS = frozenset("REMEMBER CORRECT SUPERSEDE LINK FORGET SET FROM BECAUSE VALID TO".split())
"""Keywords of clauses that write. Elsewhere they are names without backquotes, since `link`, `from` and `to` are common
names."""
CYPHER_KEYWORDS = frozenset("CREATE MERGE DELETE DETACH REMOVE FOREACH PROCEDURE YIELD".split())
"""Keywords of updating clauses and procedure calls. They too are names without backquotes elsewhere."""
SCHEMA_KEYWORDS = frozenset("CONSTRAINT CONSTRAINTS INDEX INDEXES RANGE TEXT IF FOR ASSERT UNIQUE DROP SHOW".split())
"""Words that are keywords only in a statement about constraints or indexes."""
UNSUPPORTED_KEYWORDS = frozenset({"LOAD_CSV", "FIELDTERMINATOR"})
"""Keywords of Cypher that the server parses only for a helpful error. Completion and hints never suggest them."""
SOFT_KEYWORDS = (
    frozenset(
        "EXPLAIN PROFILE LIVE ALL SKIP OFFSET LIMIT ASC DESC SEARCH MATCHES NEAR ON WITHIN WEIGHT FUSE SCORE "
        "EXISTS COUNT COLLECT CALL ANY SHORTEST GROUPS TRAIL ACYCLIC REQUIRE".split()
    )
    | WRITE_KEYWORDS
    | CYPHER_KEYWORDS
    | SCHEMA_KEYWORDS
    | UNSUPPORTED_KEYWORDS - {"LOAD_CSV"}
)
"""Keywords that are names where the grammar does not accept the keyword."""
KEYWORD_PAIRS = {
    ("AS", "OF"): "AS_OF",
    ("VALID", "AT"): "VALID_AT",
    ("VALID", "DURING"): "VALID_DURING",
    ("WITH", "HISTORY"): "WITH_HISTORY",
    ("ORDER", "BY"): "ORDER_BY",
    ("NULLS", "FIRST"): "NULLS_FIRST",
    ("NULLS", "LAST"): "NULLS_LAST",
    ("STARTS", "WITH"): "STARTS_WITH",
    ("ENDS", "WITH"): "ENDS_WITH",
    ("SIMILAR", "TO"): "SIMILAR_TO",
    ("LOAD", "CSV"): "LOAD_CSV",
    ("ANY", "SHORTEST"): "ANY_SHORTEST",
    ("ALL", "SHORTEST"): "ALL_SHORTEST",
    ("ACROSS", "USERS"): "ACROSS_USERS",
}
"""Pairs of words that form one token. The parser splits a pair where the grammar does not accept it."""
KEYWORDS = (RESERVED_KEYWORDS | SOFT_KEYWORDS | {"ASCENDING", "DESCENDING"}) - {"PROCEDURE"} - SCHEMA_KEYWORDS
_ALIASES = {"ASCENDING": "ASC", "DESCENDING": "DESC", "SIZE": "COUNT", "GROUP": "GROUPS"}
_FIRST_WORDS = {first for first, _ in KEYWORD_PAIRS}
_BRACE, _BRACKET = re.compile(r"\s*\{"), re.compile(r"\s*\(")
_BEFORE_PATH = re.compile(r"\s*(?:\(|GROUPS?\b)", re.IGNORECASE)
_REQUIRED_LOOKAHEAD = {
    "EXISTS": _BRACE,
    "COUNT": _BRACE,
    "COLLECT": _BRACE,
    "CALL": re.compile(r"\s*(?:\([\w\s,`*]*(?:\)\s*|\Z))?(?:\{|\Z)"),
    "SIZE": re.compile(r"\s*\{\s*\("),
    "ALL": re.compile(r"(?!\s*\()"),
    "ANY": re.compile(r"\s*(?:\((?!\s*[\w`]+\s+IN\b)|\d|(?:SHORTEST|TRAIL|ACYCLIC)\b)", re.IGNORECASE),
    "SHORTEST": re.compile(r"\s*\d"),
    "TRAIL": _BEFORE_PATH,
    "ACYCLIC": _BEFORE_PATH,
    "GROUPS": _BRACKET,
    "GROUP": _BRACKET,
    "REQUIRE": re.compile(r"(?!\s*=)"),  # In `EXISTS { require = (a)-->(b) }`, it names a path.
}
"""Words that are keywords only before this text. Many users write `size {(a)-->()}` for COUNT."""
_PROCEDURE_NAME = re.compile(r"\s+[^\W\d]|\s*`")
"""What follows CALL if it calls a procedure, as in Cypher."""

_SCHEMA_STATEMENT = re.compile(
    r"(?:(?:EXPLAIN|AST|BOUND|PLAN|PROFILE|LIVE) )*"
    r"(?:SHOW |DROP |CREATE (?:(?:\w+ )?(?:CONSTRAINT|INDEX)|RANGE|TEXT) (?!=))"
)
"""The first words of a statement about constraints or indexes. In `CREATE index = (a)`, the word names a path."""

_TOKEN = re.compile(
    r"""(?P<SPACE>\s+|//[^\n]*|/\*.*?\*/)
      | (?P<TIME>(?:local)?(?:datetime|time)'[^'\n]*'|(?:date|duration)'[^'\n]*')
      | (?P<COUNT_ALL>count\s*\(\s*\*\s*\))
      | (?P<IDENT>[^\W\d]\w*)
      | (?P<FLOAT>(?:\d+\.\d+|\.\d+)(?:e[+-]?\d+)?(?!\w)|\d+e[+-]?\d+(?!\w))
      | (?P<INT>0x[0-9a-f]+(?!\w)|0o[0-7]+(?!\w)|\d+(?!\w))
      | (?P<STRING>'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")
      | (?P<QUOTED>`(?:[^`]|``)+`)
      | (?P<PARAMETER>\$(?:[^\W\d]\w*|\d+|`[^`]+`)(?:\s*::\s*[^\W\d]\w*(?:\s*\[\s*\])?\s*\??)?)
      | (?P<EMPTY>\[\s*\])
      | (?P<SYMBOL>\.\.|<>|<=|>=|=~|\+=|\|\||[-+*/%^=<>!&|:;,.(){}\[\]])""",
    re.VERBOSE | re.DOTALL | re.IGNORECASE,
)
_OPERAND_ENDS = frozenset(
    (
        "IDENT",
        "QUOTED",
        "PARAMETER",
        "STRING",
        "EMPTY",
        "END",
        "NULL",
        "TRUE",
        "FALSE",
        "INT",
        "FLOAT",
        "TIME",
        ")",
        "]",
        "}",
    )
)
_AFTER_VARIABLE = frozenset({".", ",", ":", ")", "]", "}", "AS"})
"""Tokens that can follow a variable, but not the keyword CASE."""
_WORD = re.compile(r"\w+")
_CLOSING_BRACKETS = {"(": ")", "[": "]", "{": "}"}


@dataclass(slots=True)
class Token:
    """A token. `type` is a terminal of the grammar; the type of a symbol is its text."""

    type: str
    text: str
    start: int
    line: int
    column: int
    is_declared: bool = False
    """Whether it is a reserved keyword that the statement declares as a variable, as `end` in `MATCH (end:Stop)`."""

    @property
    def may_be_variable(self) -> bool:
        return self.is_declared or self.type in SOFT_KEYWORDS

    @property
    def end(self) -> int:
        return self.start + len(self.text)

    @property
    def span(self) -> Span:
        return Span(self.line, self.column, max(1, len(self.text)), self.start)


def tokenize(text: str) -> list[Token] | Problem:
    """Return the tokens of a query, followed by `$END`; or the first problem: invalid text, or brackets that do not
    match."""
    result: list[Token] = []
    position, line, line_start = 0, 1, 0
    match = _TOKEN.match
    while position < len(text):
        lexeme = match(text, position)
        if lexeme is None:
            return _lexical_problem(text, position, line, position - line_start + 1)
        kind, lexeme_text = lexeme.lastgroup, lexeme.group()
        assert kind is not None
        if kind != "SPACE":
            token = Token(kind, lexeme_text, position, line, position - line_start + 1)
            if kind == "IDENT":
                token.type = _word_type(text, token)
            elif kind == "SYMBOL":
                token.type = lexeme_text
            result.append(token)
        if "\n" in lexeme_text:
            line += lexeme_text.count("\n")
            line_start = position + lexeme_text.rindex("\n") + 1
        position = lexeme.end()
    _mark_schema_keywords(result)
    result = _join_pairs(text, result)
    result.append(Token("$END", "", len(text.rstrip()), *_end_position(text)))
    _mark_declared_keywords(result)
    return _resolve_brackets(result)


def tokenize_leniently(text: str) -> list[Token]:
    """Return the tokens of an incomplete or invalid text, for the editor. Brackets are not checked.

    Comments have the type COMMENT, unterminated strings, names and comments UNCLOSED, and invalid characters ERROR.
    """
    result: list[Token] = []
    position, line, line_start = 0, 1, 0
    while position < len(text):
        lexeme = _TOKEN.match(text, position)
        kind = lexeme.lastgroup if lexeme else "UNCLOSED" if text[position] in "'\"`" else "ERROR"
        assert kind is not None
        if kind != "SPACE" and text.startswith("/*", position):
            kind, end = "UNCLOSED", len(text)
        elif lexeme is not None:
            end = lexeme.end()
        elif kind == "UNCLOSED":
            end = (text + "\n").index("\n", position)
        else:
            word = _WORD.match(text, position)
            end = word.end() if word else position + 1
        lexeme_text = text[position:end]
        token = Token(kind, lexeme_text, position, line, position - line_start + 1)
        if kind == "IDENT":
            token.type = _word_type(text, token)
        elif kind == "SYMBOL":
            token.type = lexeme_text
        elif kind == "SPACE" and lexeme_text.startswith(("//", "/*")):
            token.type = "COMMENT"
        if token.type != "SPACE":
            result.append(token)
        if "\n" in lexeme_text:
            line += lexeme_text.count("\n")
            line_start = position + lexeme_text.rindex("\n") + 1
        position = end
    _mark_schema_keywords(result)
    return _join_pairs(text, result)


def _word_type(text: str, token: Token) -> str:
    word = token.text.upper()
    if word not in KEYWORDS and word not in _ALIASES:
        return "IDENT"
    if word in _REQUIRED_LOOKAHEAD and not _REQUIRED_LOOKAHEAD[word].match(text, token.end):
        return "PROCEDURE" if word == "CALL" and _PROCEDURE_NAME.match(text, token.end) else "IDENT"
    return _ALIASES.get(word, word)


def _mark_schema_keywords(tokens: list[Token]) -> None:
    first_tokens = islice((token for token in tokens if token.type != "COMMENT"), 6)
    if not _SCHEMA_STATEMENT.match("".join(f"{token.text.upper()} " for token in first_tokens)):
        return
    for token in tokens:
        if (word := token.text.upper()) in SCHEMA_KEYWORDS or word == "EXISTS":
            token.type = word


def _mark_declared_keywords(tokens: list[Token]) -> None:
    """Find the reserved keywords that a pattern or AS declares as variables, and mark each token of that spelling."""
    names = {
        token.text
        for index, token in enumerate(tokens)
        if token.type in _DECLARABLE_KEYWORDS and index and _is_declaration(tokens[index - 1], tokens[index + 1])
    }
    if not names:
        return
    last_when = max((index for index, token in enumerate(tokens) if token.type == "WHEN"), default=-1)
    for index, token in enumerate(tokens):
        if token.text in names:
            token.is_declared = True
            # The parser can't tell: an expression can begin with either.
            if token.type == "CASE" and (index > last_when or tokens[index + 1].type in _AFTER_VARIABLE):
                token.type = "IDENT"


def _is_declaration(before: Token, after: Token) -> bool:
    return before.type == "AS" or (before.type in ("(", "[") and after.type in (":", "{", ")", "]"))


def _join_pairs(text: str, tokens: list[Token]) -> list[Token]:
    """Join pairs of keywords such as ORDER and BY into one token."""
    joined: list[Token] = []
    first: Token | None = None
    for index, token in enumerate(tokens):
        if first is not None:
            pair = KEYWORD_PAIRS.get((first.text.upper(), token.text.upper()))
            if pair and (pair != "WITH_HISTORY" or _is_history_option(tokens, index)):
                first = Token(pair, text[first.start : token.end], first.start, first.line, first.column)
                joined.append(first)
                first = None
                continue
            joined.append(first)
            first = None
        if token.text.upper() in _FIRST_WORDS and token.type not in ("STRING", "QUOTED"):
            first = token
        else:
            joined.append(token)
    return [*joined, first] if first is not None else joined


def _is_history_option(tokens: list[Token], index: int) -> bool:
    """Return whether HISTORY after WITH is the option that returns all versions.

    It is a column if what follows continues an expression, or if an earlier variable has that name.
    """
    following = tokens[index + 1] if index + 1 < len(tokens) else None
    if following is not None and (
        following.type in _COLUMN_CONTINUATIONS or following.text.upper() in ("ORDER", "SKIP", "OFFSET")
    ):
        return False
    for position, token in enumerate(tokens[: index - 1]):
        if token.text == tokens[index].text and token.type == "IDENT":
            before, after = tokens[position - 1].type if position else "", tokens[position + 1].type
            if after != "(" and before not in (".", ":", "WITH"):
                return False
    return True


_COLUMN_CONTINUATIONS = frozenset(
    "AS , . [ : + - * / % ^ = <> < <= > >= =~ || IN IS STARTS ENDS CONTAINS AND OR XOR".split()
)


def split_pair(token: Token) -> list[Token]:
    """Split a pair of keywords into its two words, each with the type that it has alone."""
    first, second = token.text.split()[0], token.text.split()[-1]
    second_start = token.start + len(token.text) - len(second)
    gap = token.text[: len(token.text) - len(second)]
    lines = gap.count("\n")
    column = len(gap) - gap.rindex("\n") if lines else token.column + len(gap)
    parts = [Token("IDENT", first, token.start, token.line, token.column)]
    parts.append(Token("IDENT", second, second_start, token.line + lines, column))
    for part in parts:
        if (word := part.text.upper()) in KEYWORDS:
            part.type = _ALIASES.get(word, word)
    return parts


def _end_position(text: str) -> tuple[int, int]:
    """Return line and column after the last word, where a missing part belongs."""
    stripped = text.rstrip()
    return stripped.count("\n") + 1, len(stripped) - (stripped.rfind("\n") + 1) + 1


def _lexical_problem(text: str, position: int, line: int, column: int) -> Problem:
    """Return the problem with a text that does not start a token."""
    character = text[position]
    span = Span(line, column, 1, position)
    if character in "'\"":
        return Problem("Q003", "this string is not closed", hint=f"end it with {character}", span=span)
    if character == "`":
        return Problem("Q003", "this name is not closed", hint="end it with a backquote", span=span)
    if text.startswith("/*", position):
        return Problem("Q003", "this comment is not closed", hint="end it with */", span=span)
    if character.isdigit():
        number = re.match(r"\w+", text[position:])
        length = len(number[0]) if number else 1
        return Problem("Q004", "this is not a valid number", span=Span(line, column, length, position),
                       hint="a name begins with a letter; other names need backquotes")  # fmt: skip
    if character == "$":
        return Problem("Q002", "a parameter needs a name", hint="such as $name", span=span)
    description = character if character.isprintable() else f"U+{ord(character):04X}"
    hint = "a comment begins with //" if character == "#" else ""
    return Problem("Q002", f"unexpected character {description}", hint=hint, span=span)


def _resolve_brackets(tokens: list[Token]) -> list[Token] | Problem:
    """Match the brackets, and set the token types that depend on them."""
    closing: dict[int, int] = {}
    open_brackets: list[int] = []
    bars: dict[int, int] = {}  # the last | directly inside of each open bracket
    for index, token in enumerate(tokens):
        if token.type in _CLOSING_BRACKETS:
            if len(open_brackets) >= QUERY_DEPTH.maximum:
                message = f"brackets are nested deeper than {QUERY_DEPTH.maximum} levels (`{QUERY_DEPTH.name}`)"
                return Problem("Q401", message, hint="name parts of it with WITH", span=token.span)
            open_brackets.append(index)
        elif token.type in (")", "]", "}"):
            if not open_brackets or _CLOSING_BRACKETS[tokens[open_brackets[-1]].type] != token.type:
                return _bracket_problem(tokens, open_brackets, token)
            closing[open_brackets.pop()] = index
        elif token.type == "|" and open_brackets:
            bars[open_brackets[-1]] = index
    if open_brackets:
        token = tokens[open_brackets[-1]]
        hint = f"close it with {_CLOSING_BRACKETS[token.type]}"
        return Problem("Q005", f"this `{token.text}` is not closed", hint=hint, span=token.span)
    for index, bar in bars.items():
        if _is_comprehension(tokens, closing, index):
            tokens[bar].type = "BAR"
    for index in sorted(closing, reverse=True):  # A bracket's type depends on those inside of it and after it.
        if tokens[index].type != "(" or (index and tokens[index - 1].type in ("IDENT", "QUOTED")):
            continue  # The arguments of a function.
        if _is_pattern_start(tokens, closing, index, closing[index]):
            tokens[index].type = "PATTERN"
        elif _is_group_start(tokens, index, closing[index]):
            tokens[index].type = "REPEATED"
    return tokens


def _bracket_problem(tokens: list[Token], open_brackets: list[int], token: Token) -> Problem:
    if not open_brackets:
        return Problem("Q005", f"this `{token.text}` closes nothing", hint="remove it", span=token.span)
    opening = tokens[open_brackets[-1]]
    message = f"`{token.text}` cannot close the `{opening.text}` of line {opening.line}, column {opening.column}"
    return Problem("Q005", message, hint=f"write {_CLOSING_BRACKETS[opening.type]} first", span=token.span)


def _is_comprehension(tokens: list[Token], closing: dict[int, int], index: int) -> bool:
    """Return whether a `|` in these brackets belongs to a comprehension or `reduce`, and not to the kinds of a
    relation."""
    before = tokens[index - 1] if index else None
    if tokens[index].type == "[":
        if before is not None and before.type in _OPERAND_ENDS:
            return False  # An index: `x[n]`.
        arrow = before is not None and before.type == "-" and index > 1 and tokens[index - 2].type in (")", "<")
        return not (arrow and tokens[closing[index] + 1].type == "-")
    return tokens[index].type == "(" and before is not None and before.text.lower() in ("reduce", "foreach")


def _is_pattern_start(tokens: list[Token], closing: dict[int, int], index: int, end: int) -> bool:
    """Return whether the bracket is a node: a relation and another node follow it, or a group."""
    inside = tokens[index + 1 : end]
    if inside and inside[0].type not in (":", "{", "PARAMETER"):
        is_node_like = len(inside) == 1 or inside[1].type in (":", "{", "PARAMETER", "WHERE")
        if not is_node_like or not (inside[0].type in ("IDENT", "QUOTED") or inside[0].may_be_variable):
            return False
    position = end + 1
    if tokens[position].type == "REPEATED":
        return True
    if tokens[position].type == "<":
        position += 1
    if tokens[position].type != "-":
        return False
    position += 1
    if tokens[position].type == "[":
        position = closing[position] + 1
    elif tokens[position].type == "EMPTY":
        position += 1
    if tokens[position].type != "-":
        return False
    position += 1
    if tokens[position].type == ">":
        position += 1
    if tokens[position].type in ("+", "*"):
        position += 1
    elif tokens[position].type == "{":
        position = closing[position] + 1
    return tokens[position].type in ("(", "PATTERN", "REPEATED")


def _is_group_start(tokens: list[Token], index: int, end: int) -> bool:
    """Return whether the bracket contains a pattern and is followed by a quantifier."""
    return tokens[index + 1].type in ("PATTERN", "REPEATED") and tokens[end + 1].type in ("{", "+", "*")
