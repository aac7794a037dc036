"""Reduce texts to the terms of the text index: folded words, without their endings.

English endings are removed from every word in Latin letters, because a short query doesn't tell its language. In
Cyrillic, Greek and Arabic letters, those of the largest language are: Russian, Greek and Arabic.
"""

import re
from collections import Counter

from tantivy import Filter, TextAnalyzer, TextAnalyzerBuilder, Tokenizer

from engine.text.analyzer import STOP_WORDS, separate_words

_APOSTROPHE_S = re.compile(r"(?<=\w)['’][sS]\b")
MAX_WORD_BYTES = 64
"""Longer words are not indexed: they are encoded data, not language."""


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


def normalize_words(text: str) -> str:
    """Return the words of a text, separated by spaces. All but those in Latin letters are terms already."""
    words = separate_words(text)
    if not words.isascii():
        for characters, analyzer in _SCRIPT_ANALYZERS:
            if characters.search(words):
                words = " ".join(analyzer.analyze(words))
    return words


def tokenize(text: str) -> list[str]:
    """Return the terms of a text as they are indexed."""
    return ANALYZER.analyze(normalize_words(text))


def tokenize_query(text: str) -> Counter[str]:
    """Return the terms of a query and how often each occurs. Stop words are left out, unless there are no others:
    almost every document contains them, so they cost the most and say the least."""
    words = normalize_words(_APOSTROPHE_S.sub("", text)).split()
    content_words = [word for word in words if word not in STOP_WORDS]
    return Counter(ANALYZER.analyze(" ".join(content_words or words)))
