"""Texts for requests: model-written sentences of the corpus with dates, numbers and other scripts, and empty texts."""

import re
import zlib
from functools import cache

from engine.text.english.times import MONTHS
from engine.text.time_expressions import has_time_phrase
from training.labelled_sentences import CORPUS, read_sentences

_FILES = (
    "calendars.txt",
    "asking-the-memory.txt",
    "recalling-hastily.txt",
    "money-and-errands.txt",
    "chinese-and-others.txt",
    "languages/mixed-errands.txt",
    "languages/chinese-errands.txt",
)
"""To read all of the corpus takes seconds."""
_EMPTY_TEXTS = ("", " ", "?", "\n", "\u200b", "🙂")
_MONTH = re.compile("|".join(month.capitalize() for month in MONTHS))
_OTHER_SCRIPT = re.compile(r"[^\W\x00-\u024f]")


@cache
def read_texts_by_kind() -> tuple[tuple[str, ...], ...]:
    """Return the texts with a month, with a number, without words, in another script, and with any time. The order of
    each kind is the same in every run, and hardly changes if the corpus grows."""
    sentences = {each.text for name in _FILES for each in read_sentences(CORPUS / name) if each.speaker == "U"}
    ordered = sorted(sentences, key=lambda text: (zlib.crc32(text.encode()), text))

    latin = [text for text in ordered if not _OTHER_SCRIPT.search(text)]
    return (
        tuple(filter(_MONTH.search, latin)),
        tuple(text for text in latin if any(map(str.isdigit, text))),
        _EMPTY_TEXTS,
        tuple(filter(_OTHER_SCRIPT.search, ordered)),
        tuple(filter(has_time_phrase, latin[:500])),
    )


def choose_text(number: int, seed: str) -> str:
    """Return the text of a request. The kinds take turns by its `number`, and `seed` says where in each they begin."""
    kinds = read_texts_by_kind()
    turn, kind = divmod(number, len(kinds))
    texts = kinds[kind]
    return texts[(zlib.crc32(seed.encode()) + turn) % len(texts)]
