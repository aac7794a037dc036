"""The short way for texts in ASCII gives the terms of the general one."""

from unittest.mock import patch

from hypothesis import example, given
from hypothesis import strategies as st

from engine.database.projections.texts import terms

WORDS = ("Ich", "und", "wohnungen", "los", "trabajando", "the", "running", "a.com", "\x1b[1m", " ", " ", "\n", "_")
PARTS = st.sampled_from(WORDS) | st.characters(max_codepoint=127)


@given(st.lists(PARTS, max_size=12), st.sampled_from(["", " "]))
@example(list(map(chr, range(27))), "a")
@example(list(map(chr, range(28, 128))), "q")
@example(["Ich", "suche", "Wohnungen"], " ")
@example(["wohnungen".ljust(1_997), "undone"], "")
def test_ascii_texts_have_the_same_words_either_way(parts, separator):
    text = separator.join(parts)
    with patch.object(terms, "_MAX_QUICK_CHARACTERS", -1):
        expected = terms.normalize_words(text)
    assert terms.normalize_words(text) == expected
