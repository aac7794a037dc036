"""Tell whether a text is in another language than English, by its script, its frequent words and its letters.

A model for this needs 100 MB, and is no surer of a few words. Whatever leaves a doubt counts as English.
"""

import tomllib
from collections.abc import Sequence
from functools import cache
from importlib.resources import files

from engine.text.analyzer import STOP_WORDS
from engine.text.english import read_words
from memql.text.lazy_pattern import compile_lazily

OTHER = "und"
"""The code of a language that isn't English, and whose script doesn't tell more."""
_MAX_CHARACTERS = 2_000
_WORD = compile_lazily(r"(?<![\w@#/.\\=-])[^\W\d_]+(?![\w@/\\=(]|[.-]\w)|[¿¡]")
"""Not a part of an address, a path or code."""
_SCRIPTS = {
    "ja": compile_lazily("[\u3041-\u30ff]"),
    "ko": compile_lazily("[\uac00-\ud7ff]"),
    "zh": compile_lazily("[\u3400-\u9fff]"),
    "ru": compile_lazily("[\u0400-\u04ff]"),
    "ar": compile_lazily("[\u0600-\u06ff]"),
    "hi": compile_lazily("[\u0900-\u097f]"),
}
"""The largest language of each script. Japanese comes before Chinese, whose characters it uses too."""
_LATIN_WORD = compile_lazily("[a-zA-Z\u00c0-\u024f]+")
_OTHER_WORD = compile_lazily(r"[\u3041-\u9fff\uac00-\ud7ff]{1,2}|[^\W\d_\x00-\u036f\u1e00-\u1fff\u3041-\ud7ff]{2,}")
_LOOK_ALIKES = read_words("words.paragraphs.look_alikes")
_MAX_WORDS_PER_SIGN = 8
"""In a sentence, about every third word is a frequent one. A longer text with one or two only has foreign names."""
_MIN_FOREIGN_SHARE, _MIN_FOREIGN_TEXTS = 0.25, 3


@cache
def read_local_table(name: str) -> dict[str, dict[str, str]]:
    """Return the entries of the file `name`.toml, by language."""
    return tomllib.loads(files(__package__).joinpath(f"{name}.toml").read_text("utf-8"))


@cache
def read_local_words(language: str | None, name: str) -> frozenset[str]:
    """Return a list of words.toml; it is empty if the language has none of that name."""
    return frozenset(read_local_table("words").get(language or "", {}).get(name, "").split())


def find_language(text: str) -> str | None:
    """Return the ISO 639 code of a text's language; None if it may be English.

    >>> [find_language(each) for each in ("Wo wohne ich?", "我住在哪里?", "Dinner at La Perla")]
    ['de', 'zh', None]
    """
    text = text[:_MAX_CHARACTERS]
    if not text.isascii() and len(_OTHER_WORD.findall(text)) > len(_LATIN_WORD.findall(text)):
        return next((language for language, script in _SCRIPTS.items() if script.search(text)), OTHER)
    words = _WORD.findall(text)
    # "Los Angeles" and "Müller" occur in any language. Only the first word of a text has its capital by rule.
    first = int(words[:1] in (["¿"], ["¡"]))
    starts_with_name = "".join(words[first + 1 : first + 2]).istitle() and words[first].lower() in _LOOK_ALIKES
    first = -1 if starts_with_name else first
    small = [word.lower() for number, word in enumerate(words) if word == word.lower() or number == first]
    # No language leads by more than this, and most English texts end here.
    min_lead = max(1, len(small) / _MAX_WORDS_PER_SIGN)
    foreign_letters = len(small) - sum(map(str.isascii, small))
    if sum(map(_list_frequent_words().__contains__, small)) + foreign_letters / 2 < min_lead:
        return None
    english = [word for word in map(str.lower, words) if word in STOP_WORDS]
    leads = {language: _measure_lead(language, small, english) for language in read_local_table("words")}
    language = max(leads, key=leads.__getitem__)
    return language if leads[language] >= min_lead else None


@cache
def _list_frequent_words() -> frozenset[str]:
    return frozenset(word for language in read_local_table("words") for word in read_local_words(language, "frequent"))


def _measure_lead(language: str, words: Sequence[str], english: Sequence[str]) -> float:
    """Return by how many words a language is ahead of English. What occurs in English too, as "é" and "ta" do, counts
    half."""
    frequent, shared = read_local_words(language, "frequent"), read_local_words(language, "shared")
    letters = set(read_local_table("words")[language]["letters"])
    signs = sum(0.5 if len(word) == 1 or word in _LOOK_ALIKES else 1 for word in words if word in frequent)
    signs += sum(not letters.isdisjoint(word) for word in words) / 2
    return signs - sum(word not in shared and word not in frequent for word in english)


def are_often_foreign(texts: Sequence[str]) -> bool:
    """Return whether so many of these texts aren't English that a model for other languages is worth its size."""
    count = sum(find_language(text) is not None for text in texts)
    return count >= max(_MIN_FOREIGN_TEXTS, _MIN_FOREIGN_SHARE * len(texts))
