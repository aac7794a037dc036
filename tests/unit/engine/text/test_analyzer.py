"""Folding of texts, and their separation into words, in every script."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.text.analyzer import compose, fold, has_word_edges, separate_words, whole_words_pattern


@pytest.mark.parametrize(
    "spellings",
    [
        ("İstanbul", "istanbul", "ISTANBUL", "ıstanbul"),
        ("Straße", "STRASSE", "strasse"),
        ("Ｄｏｃｋｅｒ", "docker"),
        ("ガス", "ｶﾞｽ", "カ\u3099ス"),
        ("Zoë", "Zoe\u0308", "zoe"),
        ("Łódź", "lodz"),
        ("ΟΔΥΣΣΕΑΣ", "Οδυσσέας"),
        ("Платёж", "платеж"),
        ("שָׁלוֹם", "שלום"),
        ("أحمد", "احمد"),
        ("२०४", "٢٠٤", "204"),
        ("co\u00adoperate", "cooperate"),
    ],
)
def test_spellings_of_the_same_word_are_equal(spellings: tuple[str, ...]) -> None:
    assert len({separate_words(spelling) for spelling in spellings}) == 1
    assert len({fold(compose(spelling)).text for spelling in spellings}) == 1


@pytest.mark.parametrize(("first", "second"), [("мой", "мои"), ("が", "か"), ("हिन्दी", "हनद")])
def test_marks_that_make_another_letter_are_kept(first: str, second: str) -> None:
    assert separate_words(first) != separate_words(second)


def test_texts_without_spaces_become_characters_and_pairs() -> None:
    """Also next to English. A vowel or tone above or below a character belongs to it."""
    assert separate_words("用Docker部署").split() == ["用", "docker", "部", "署", "部署"]
    assert separate_words("น้ำ").split() == ["น้\u0e4d", "า", "น้\u0e4dา"]
    assert separate_words("don't stop, snake_case!").split() == ["don", "t", "stop", "snake", "case"]


@pytest.mark.parametrize(
    ("word", "text", "is_whole"),
    [
        ("王工", "隔离由王工负责", True),
        ("docker", "用docker部署", True),
        ("マリ", "マリオが来た", False),
        ("マリ", "昨日マリが来た", True),
        ("민수", "민수가 왔다", True),
        ("이정", "이정표를 봤다", False),
        ("राम", "रामी आई", False),
        ("ada", "canada", False),
    ],
)
def test_names_are_whole_words(word: str, text: str, is_whole: bool) -> None:
    """Where a script has no spaces, a name can end anywhere, but not within a Japanese word in katakana."""
    assert bool(re.search(whole_words_pattern(word), text)) == is_whole


_NAMES = ["ada", "ada b", ".net", "c++", "マリ", "王工", "민수", "राम"]


@given(st.sampled_from(_NAMES), st.lists(st.sampled_from([*_NAMES, " ", "\n", "s", "_", "オ", "가", "표", "ी"])))
def test_whole_words_are_those_of_the_pattern(name: str, parts: list[str]) -> None:
    pattern = re.compile(whole_words_pattern(name))
    text = "".join(parts)
    for start in range(len(text)):
        is_whole = text.startswith(name, start) and has_word_edges(text, start, start + len(name))
        assert is_whole == bool(pattern.match(text, start))


@given(st.text())
def test_offsets_lead_from_the_folded_text_to_the_composed_one(text: str) -> None:
    composed = compose(text)
    folded = fold(composed)
    assert len(folded.offsets) == len(folded.text) + 1
    assert list(folded.offsets) == sorted(folded.offsets)
    assert folded.offsets[-1] == len(composed)
