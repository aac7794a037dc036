"""Reduce texts to the terms of the text index: folded words, without their endings.

English endings are removed from every word in Latin letters, because a short query doesn't tell its language. In
Cyrillic, Greek and Arabic letters, those of the largest language are: Russian, Greek and Arabic.

A text that shows another language in Latin letters has the stems of that language too. They are added, and replace
nothing, so that a single word still finds the text in which it stands.
"""

import re
from collections import Counter
from collections.abc import Iterator
from functools import cache

from tantivy import Filter, TextAnalyzer, TextAnalyzerBuilder, Tokenizer

from engine.text.analyzer import STOP_WORDS, separate_words
from engine.text.languages.detection import find_language, read_local_table, read_local_words

_APOSTROPHE_S = re.compile(r"(?<=\w)['’][sS]\b")
MAX_WORD_BYTES = 64
"""Longer words are not indexed: they are encoded data, not language."""
_FOLDED_ASCII = "".join(separate_words(chr(code)) for code in range(128)).encode().ljust(256)
_MAX_QUICK_CHARACTERS = 2_000
"""`find_language` cuts a longer text, perhaps within a word."""


def _analyzer(language: str) -> TextAnalyzer:
    """Return an analyzer that reduces words to their stem in that language."""
    builder = TextAnalyzerBuilder(Tokenizer.whitespace())
    return builder.filter(Filter.remove_long(MAX_WORD_BYTES)).filter(Filter.stemmer(language)).build()


ANALYZER = _analyzer("english")
"""Makes terms from the result of `normalize_words`."""
_SCRIPT_ANALYZERS = (
    (re.compile("[\u0400-\u04ff]"), _analyzer("russian")),
    (re.compile("[\u0370-\u03ff]"), _analyzer("greek")),
    (re.compile("[\u0600-\u06ff]"), _analyzer("arabic")),
)
_LOCAL_ANALYZERS = {
    "da": _analyzer("danish"), "de": _analyzer("german"), "es": _analyzer("spanish"), "fr": _analyzer("french"),
    "it": _analyzer("italian"), "nl": _analyzer("dutch"), "pt": _analyzer("portuguese"), "sv": _analyzer("swedish"),
    "tr": _analyzer("turkish"),
}  # fmt: skip


def normalize_words(text: str) -> str:
    """Return the words of a text, separated by spaces. All but those in Latin letters are terms already."""
    if text.isascii() and len(text) <= _MAX_QUICK_CHARACTERS and "\N{ESCAPE}" not in text:
        # Most texts are such, and this takes a tenth of the time. Only frequent words can show their language.
        words = text.encode().translate(_FOLDED_ASCII).decode()
        if _list_foreign_words().isdisjoint(words.split()):
            return words
    else:
        words = separate_words(text)

    if not words.isascii():
        for characters, analyzer in _SCRIPT_ANALYZERS:
            if characters.search(words):
                words = " ".join(analyzer.analyze(words))
    language = find_language(text)
    return " ".join([words, *_find_local_stems(words, language)]) if language in _LOCAL_ANALYZERS else words


def _find_local_stems(words: str, language: str) -> Iterator[str]:
    """Yield the stems of a language that give other terms than the words themselves do."""
    frequent = _fold_frequent_words(language)
    for word in words.split():
        if word not in frequent and word.isalpha():
            for stem in _LOCAL_ANALYZERS[language].analyze(word):
                if stem not in STOP_WORDS and ANALYZER.analyze(stem) != ANALYZER.analyze(word):
                    yield stem


@cache
def _list_foreign_words() -> frozenset[str]:
    """Return the frequent words of all languages but English."""
    return frozenset(word for language in read_local_table("words") for word in read_local_words(language, "frequent"))


@cache
def _fold_frequent_words(language: str | None) -> frozenset[str]:
    return frozenset(separate_words(" ".join(read_local_words(language, "frequent"))).split())


def tokenize(text: str) -> list[str]:
    """Return the terms of a text as they are indexed."""
    return ANALYZER.analyze(normalize_words(text))


def tokenize_query(text: str) -> Counter[str]:
    """Return the terms of a query and how often each occurs. Stop words are left out, unless there are no others:
    almost every document contains them, so they cost the most and say the least."""
    words = normalize_words(_APOSTROPHE_S.sub("", text)).split()
    frequent = _fold_frequent_words(find_language(text))
    content_words = [word for word in words if word not in STOP_WORDS and word not in frequent]
    return Counter(ANALYZER.analyze(" ".join(content_words or words)))
