"""The table of all functions, aggregates and operators of the language, with signature, description and reference
implementation.

Function names are case-insensitive. The binder, completion, the manual and the tests read this table too.
"""

from collections.abc import Mapping
from types import MappingProxyType

from memql.functions import aggregates, graphs, importance, lists, numbers, sentences, texts, times, versions
from memql.functions.function import Aggregate, Function, UndefinedResultError

__all__ = [
    "AGGREGATES",
    "FUNCTIONS",
    "ISO_GQL_NAMES",
    "OPERATORS",
    "SCORES",
    "Aggregate",
    "Function",
    "UndefinedResultError",
    "find_aggregate",
    "find_function",
]

_TABLES = (
    texts.FUNCTIONS,
    lists.FUNCTIONS,
    times.FUNCTIONS,
    graphs.FUNCTIONS,
    versions.FUNCTIONS,
    numbers.FUNCTIONS,
    importance.FUNCTIONS,
    sentences.FUNCTIONS,
)
"""The tables in the order in which completion suggests their functions."""

FUNCTIONS: Mapping[str, Function] = MappingProxyType(
    {function.name.lower(): function for table in _TABLES for function in table}
)
"""Functions by their name in lower case."""
OPERATORS: Mapping[str, Function] = MappingProxyType(
    {each.name: each for table in (numbers.OPERATORS, texts.OPERATORS, lists.OPERATORS) for each in table}
)
"""Operators by their symbol or keywords."""
AGGREGATES: Mapping[str, Aggregate] = MappingProxyType({each.name.lower(): each for each in aggregates.AGGREGATES})
"""Aggregates by their name in lower case."""

ISO_GQL_NAMES = {
    "ceiling": "ceil", "char_length": "size", "character_length": "size", "collect_list": "collect", "ln": "log",
    "lower": "tolower", "path_length": "length", "percentile_cont": "percentilecont",
    "percentile_disc": "percentiledisc", "stddev_pop": "stdevp", "stddev_samp": "stdev", "upper": "toupper",
}  # fmt: skip
"""Functions and aggregates whose name in ISO GQL differs from that in openCypher. Both names are accepted."""


def find_function(name: str) -> Function | None:
    """Return the function with that name in openCypher or ISO GQL, in any case, or None."""
    lower_name = name.lower()
    return FUNCTIONS.get(ISO_GQL_NAMES.get(lower_name, lower_name))


def find_aggregate(name: str) -> Aggregate | None:
    """Return the aggregate with that name in openCypher or ISO GQL, in any case, or None."""
    lower_name = name.lower()
    return AGGREGATES.get(ISO_GQL_NAMES.get(lower_name, lower_name))


SCORES: Mapping[str, str] = MappingProxyType(
    {
        "score": "total",
        "score.vector": "meaning",
        "score.meaning": "meaning",
        "score.text": "words",
        "score.words": "words",
        "score.graph": "graph",
        "score.relevance": "relevance",
        "rank": "rank",
    }
)
"""Functions of a variable bound by SEARCH, and the part of its score that each returns."""
