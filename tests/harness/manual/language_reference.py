"""Write the tables of the query language: its functions, error codes and fixed limits."""

import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

from memql.error_codes import CODES
from memql.functions import (
    Aggregate,
    Function,
    aggregates,
    graphs,
    importance,
    lists,
    numbers,
    sentences,
    texts,
    times,
    versions,
)
from memql.limits import FIXED_LIMITS
from tests.harness.manual.pages import escape_text, format_table

FAMILIES: Mapping[str, Sequence[Function | Aggregate]] = {
    "Numbers": numbers.FUNCTIONS,
    "Texts": texts.FUNCTIONS,
    "Lists, maps and other values": lists.FUNCTIONS,
    "Dates and times": times.FUNCTIONS,
    "Nodes, relations and paths": graphs.FUNCTIONS,
    "Versions and their times": versions.FUNCTIONS,
    "Importance": importance.FUNCTIONS,
    "Sentences": sentences.FUNCTIONS,
    "Aggregates": aggregates.AGGREGATES,
}
_TIME_TYPE = re.compile(r"\b(?:date|(?:local)?(?:date)?time)(?= from a string| when the query)")


def format_functions() -> str:
    return "\n".join(
        f"## {title}\n\n" + format_table(("function", "result"), _list_rows(functions))
        for title, functions in FAMILIES.items()
    )


def _list_rows(functions: Sequence[Function | Aggregate]) -> Iterator[tuple[str, str]]:
    """Yield one row for consecutive functions whose descriptions are equal, apart from the type of a time."""
    for description, group in groupby(functions, lambda function: _TIME_TYPE.sub("date or time", function.doc)):
        yield ", ".join(f"`{_format_signature(function)}`" for function in group), description


def _format_signature(function: Function | Aggregate) -> str:
    """Leave out a result type that says nothing: `any`, or the one after which the function is named."""
    call, _, result_type = function.signature().partition(" → ")
    return call if result_type in ("any", function.name.partition(".")[0]) else function.signature()


def format_error_codes() -> str:
    return format_table(("code", "description"), ((f"`{code}`", escape_text(text)) for code, text in CODES.items()))


def format_fixed_limits() -> str:
    rows = ((f"`{limit.name}`", f"{limit.maximum:,}", limit.description) for limit in FIXED_LIMITS)
    return format_table(("limit", "maximum", "description"), rows)
