"""The first diagnostic of a query with a typo has the location of the word and a fix for it."""

import pytest

from memql.language_service import diagnose
from tests.soak.typos import CATALOG, apply_first_fix, is_same_query, measure_fixes, single_typos, valid_queries


@pytest.mark.slow
def test_first_fix_corrects_nine_of_ten_typos() -> None:
    """For each kind of word separately, with a sample of the typos in every query of the cases."""
    results = measure_fixes(valid_queries(), interval=23)
    assert results.keys() >= {"keyword", "label", "relation", "property", "function"}
    for kind, counts in results.items():
        assert counts["fixed"] >= 0.9 * (counts["fixed"] + counts["missed"]), (kind, counts.most_common(20))


def test_misspelled_map_key_is_located_and_fixed() -> None:
    """The location is that of the key, not of its value, both in a pattern and in a map projection."""
    for text in ("MATCH (m:Memory {txet: 'tea'}) RETURN m", "MATCH (m:Memory) RETURN m {.importance, .txet}"):
        (error,) = [diagnostic for diagnostic in diagnose(text, CATALOG) if diagnostic.severity == "error"]
        assert text[error.span.start : error.span.end] == "txet"
        assert apply_first_fix(text) == text.replace("txet", "text")


def test_single_typos_omit_swap_double_and_replace_letters() -> None:
    assert {"WERE", "HWERE", "WWHERE", "XHERE"} <= set(single_typos("WHERE"))
    assert is_same_query("match (m)  return m", "MATCH (m) RETURN m")
