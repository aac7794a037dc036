"""Narrow a list by the bounds in a request, such as "under $50" or "after 2010"."""

import math
import re
from collections.abc import Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.memory.context.records.lookup import Lookup, find_identifier_terms
from engine.text.english.records import BOUND, YEAR
from memql.catalog.prompt_rules import NodeDisplay, ShownProperty

_MAX_NODES = 20_000
"""A longer list isn't narrowed, which its heading shows."""
_MAX_BOUNDS = 2
_SAMPLE_SIZE = 30
_MAX_DISTANCE = 3
"""A field is meant only if the logarithm of its typical value is so near to that of the bound."""


def list_bounds(text: str) -> list[re.Match[str]]:
    return [*BOUND.finditer(text), *YEAR.finditer(text)][:_MAX_BOUNDS]


def filter_by_numbers(
    lookup: Lookup, display: NodeDisplay, versions: Numbers, conditions: Sequence[str] = ()
) -> tuple[Numbers, str]:
    """Return the nodes within the bounds, and the words of a heading for them and for the earlier `conditions`. A bound
    that no node meets narrows nothing, and the heading says so."""
    met = list(conditions)
    unmet = []
    for bound in list_bounds(lookup.text) if len(versions) <= _MAX_NODES else ():
        if field := _choose_field(lookup, display, versions, bound):
            values = _read_numbers(lookup, display, field, versions)
            minimum, maximum, text = _parse_range(bound)
            is_within = (values >= minimum) & (values <= maximum)
            if is_within.any():
                versions = versions[is_within]
                met.append(f"{field.field} {text}")
            else:
                unmet.append(f"(none has {field.field} {text})")

    selection = [f"with {' and '.join(met)}"] if met else []
    return versions, " ".join([*selection, *unmet])


def _choose_field(
    lookup: Lookup, display: NodeDisplay, versions: Numbers, bound: re.Match[str]
) -> ShownProperty | None:
    """Return the field whose values are nearest to a bound. Named ones go first, and then measures before counts."""
    distances = {}
    for field in display.properties:
        if field.type_name not in ("Int", "BigInt", "Float") or field.is_list or field in display.keys:
            continue
        values = _read_numbers(lookup, display, field, versions[:_SAMPLE_SIZE])
        if not np.isnan(values).all():
            distance = abs(math.log1p(abs(np.nanmedian(values))) - math.log1p(_parse_number(bound)))
            is_named = not lookup.request.terms.isdisjoint(find_identifier_terms(field.field))
            distances[field] = distance + 1.5 * (field.type_name != "Float") - 2 * is_named
    fields = [field for field, distance in distances.items() if distance <= _MAX_DISTANCE]
    return min(fields, key=distances.__getitem__, default=None)


def _read_numbers(lookup: Lookup, display: NodeDisplay, field: ShownProperty, versions: Numbers) -> np.ndarray:
    values = lookup.read_property(display, field.name, versions)
    return np.array([value if isinstance(value, int | float) else np.nan for value in values], np.float64)


def _parse_range(bound: re.Match[str]) -> tuple[float, float, str]:
    number = _parse_number(bound)
    text = bound["number"]
    if bound.re is YEAR:
        return (number, number + 9, f"{text} to {number + 9:.0f}") if bound["decade"] else (number, number, text)
    return (-math.inf, number, f"at most {text}") if bound["upper"] else (number, math.inf, f"at least {text}")


def _parse_number(bound: re.Match[str]) -> float:
    return float(bound["number"].replace(",", ""))
