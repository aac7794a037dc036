"""The patterns of cues.toml. A language without them is read by the labels alone."""

import re
from functools import cache

from engine.text.folding import fold
from engine.text.languages.detection import read_local_table, read_local_words

UNSPACED_LANGUAGES = ("zh", "ja")
_NOTHING = re.compile("(?!)")
CLAUSE_BREAK = re.compile(r"[;，；、：]|[,:](?![\d-])|(?<=[\u3400-\u9fff]) (?=[\u3400-\u9fff])")
"""In Chinese, a space often stands for a comma."""


def compile_phrases(language: str, phrases: list[str]) -> re.Pattern[str]:
    """Return a pattern for any of these regular expressions, as whole words if the language has spaces."""
    before, after = ("", "") if language in UNSPACED_LANGUAGES else (r"(?<!\w)", r"(?!\w)")
    return re.compile(f"{before}(?:{'|'.join(phrases)}){after}") if phrases else _NOTHING


def read_phrases(table: str, language: str, name: str) -> list[str]:
    return [phrase.replace("_", " ") for phrase in read_local_table(table).get(language, {}).get(name, "").split()]


@cache
def read_cue(language: str, name: str, table: str = "cues") -> re.Pattern[str]:
    return compile_phrases(language, read_phrases(table, language, name))


def has_cue(language: str, name: str, text: str) -> bool:
    return read_cue(language, name).search(fold(text)) is not None


def split_local_clauses(text: str) -> list[str]:
    return [clause for each in CLAUSE_BREAK.split(text) if (clause := each.strip())]


def find_topic_words(language: str, text: str, *cues: str) -> list[str]:
    """Return the words of a text in lower case, without the frequent ones and those of these cues."""
    text = fold(text)
    for name in (*cues, "filler"):
        text = read_cue(language, name).sub(" ", text)
    return [word for word in re.findall(r"[^\W\d_]+", text) if word not in read_local_words(language, "frequent")]
