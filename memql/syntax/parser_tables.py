"""The LALR tables of the parser.

Lark creates them from the grammar when the package is built; at run time they are read from a file. Importing Lark and
creating the tables takes a quarter of a second, and Lark's parser is slower than the short loop of ours. So Lark is
only a build tool, and none of its error messages reach a user.
"""

import json
import pkgutil
import zlib
from dataclasses import dataclass
from functools import cache
from typing import Any

START_RULES = ("statement", "expr")
_VALUE_TERMINALS = frozenset(
    """IDENT QUOTED WORD INT FLOAT STRING TIME PARAMETER COUNT_ALL OPTIONAL DISTINCT ASC DESC NULLS_FIRST NULLS_LAST ALL
    ACROSS_USERS
    DETACH CONSTRAINT CONSTRAINTS TEXT""".split()
)
"""Terminals whose text matters. Of the others it is enough to know that the rule matched."""

StateRow = dict[str, int]
"""The actions of one state, by terminal or nonterminal. n ≥ 0 means shift and go to state n; n < 0 means reduce by rule
-n - 1. A state number beyond the last state means accept."""


@dataclass(frozen=True, slots=True)
class Rule:
    """A rule of the grammar, which reduces `size` symbols to `origin`.

    `action` names the function that builds the result from the symbols at the indexes `arguments`; if it is empty, the
    single argument is the result. If `flattens`, arguments that are lists are replaced by their members. An
    `is_repetition` rule only collects such a list.
    """

    origin: str
    size: int
    action: str
    arguments: tuple[int, ...]
    flattens: bool
    is_repetition: bool


@dataclass(frozen=True, slots=True)
class ParserTables:
    digest: str
    starts: dict[str, int]
    rows: tuple[StateRow, ...]
    rules: tuple[Rule, ...]


def grammar_digest() -> str:
    """Return the digest of the grammar in this package."""
    text = pkgutil.get_data("memql.syntax", "memql.lark")
    assert text is not None
    return _digest(text)


def _digest(text: bytes) -> str:
    # A checksum suffices to tell versions of the grammar apart.
    return f"{zlib.crc32(text):08x}"


@cache
def load_tables() -> ParserTables:
    """Return the tables from the package. Reading them is comparable to an import: they are generated code."""
    packed = pkgutil.get_data("memql.syntax", "memql.tables")
    assert packed is not None, "the parser's tables are missing: python -m tests.harness.rebuild_parser_tables"
    data = json.loads(packed)
    rules = tuple(
        Rule(origin, size, action, tuple(arguments), bool(flattens), bool(is_repetition))
        for origin, size, action, arguments, flattens, is_repetition in data["rules"]
    )
    symbols = data["symbols"]
    rows = tuple(
        {symbols[pairs[index]]: pairs[index + 1] for index in range(0, len(pairs), 2)}
        for pairs in (data["rows"][number] for number in data["states"])
    )
    for start, end in data["ends"].items():
        rows[end]["$END"] = len(rows) + START_RULES.index(start)
    return ParserTables(data["digest"], data["starts"], rows, rules)


def build_tables() -> bytes:
    """Create the tables from the grammar; raise an error if it has conflicts."""
    import lark
    from lark.lexer import Lexer

    class NoLexer(Lexer):
        def __init__(self, conf: Any) -> None:
            pass

        def lex(self, *arguments: Any) -> Any:
            return iter(())

    text = pkgutil.get_data("memql.syntax", "memql.lark")
    assert text is not None
    options = {"parser": "lalr", "lexer": NoLexer, "strict": True, "maybe_placeholders": False}
    parser: Any = lark.Lark(text.decode(), start=list(START_RULES), **options)
    table = parser.parser.parser._parse_table
    symbol_names = {each.name: _symbol_name(each) for each in parser.terminals}
    rules = sorted(parser.rules, key=lambda rule: (rule.origin.name, [each.name for each in rule.expansion]))
    numbers = {rule: number for number, rule in enumerate(rules)}
    state_numbers = _number_states(table)
    symbols: dict[str, int] = {}
    rows: dict[str, int] = {}
    states = []
    for state in state_numbers:
        pairs: list[int] = []
        for name, (action, target) in sorted(table.states[state].items()):
            symbol = symbols.setdefault(symbol_names.get(name, name), len(symbols))
            pairs += [symbol, state_numbers[target] if action.name == "Shift" else -numbers[target] - 1]
        states.append(rows.setdefault(json.dumps(pairs), len(rows)))
    data = {
        "digest": _digest(text),
        "starts": {start: state_numbers[table.start_states[start]] for start in START_RULES},
        "ends": {start: state_numbers[table.end_states[start]] for start in START_RULES},
        "symbols": list(symbols),
        "states": states,
        "rows": [json.loads(row) for row in rows],
        "rules": [_encode_rule(rule) for rule in rules],
    }
    return json.dumps(data, separators=(",", ":")).encode()


def _number_states(table: Any) -> dict[int, int]:
    """Number the states in the order of a search from the start states, so that a grammar always has the same
    tables."""
    numbers: dict[int, int] = {}
    pending = [table.start_states[start] for start in START_RULES]
    while pending:
        state = pending.pop(0)
        if state not in numbers:
            numbers[state] = len(numbers)
            moves = sorted(table.states[state].items())
            pending += [target for _, (action, target) in moves if action.name == "Shift"]
    return numbers


def _symbol_name(terminal: Any) -> str:
    return str(terminal.pattern.value) if terminal.pattern.type == "str" else str(terminal.name)


def _encode_rule(rule: Any) -> list[object]:
    origin = str(rule.origin.name)
    is_repetition = origin.startswith("_")
    arguments = [
        index for index, each in enumerate(rule.expansion) if not each.is_term or each.name in _VALUE_TERMINALS
    ]
    flattens = any(not each.is_term and each.name.startswith("_") for each in rule.expansion)
    action = str(rule.alias or origin)
    if is_repetition or (rule.options.expand1 and not rule.alias and len(arguments) == 1):
        action = ""
    return [origin, len(rule.expansion), action, arguments, int(flattens), int(is_repetition)]
