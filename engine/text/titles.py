"""Find the subject that the title of a document names.

"Psycho (1960 film)" names Psycho, and "Billing service | Acme Wiki" the billing service. A title that is a sentence, a
date or a common word names nothing, unless the document's own text writes it as a name.
"""

import re
from collections.abc import Iterator

from engine.text.analyzer import STOP_WORDS, compose
from engine.text.document_names import (
    blank_addresses,
    count_lower_case,
    is_in_capitalized_run,
    is_sentence_opening,
)
from engine.text.english.names import INFLECTED_VERB, LEADING_ARTICLE
from engine.text.entity_patterns import MAX_NAME_LENGTH, can_be_name, is_title
from engine.text.gazetteer import find_only_word
from engine.text.parsing.parser import Parser
from engine.text.time_expressions import find_time_expressions
from memql.text.secrets import MASK

_MAX_TERM_WORDS = 4
"""Words of a title such as "Billing service". A longer one without capitals is a description."""
_MARKUP = re.compile(r"[`*]|\[(?=[^\]]*\]\()|\]\([^()]*\)|\A[^\w\"“(.]+")
_QUALIFIER = re.compile(r"\s*\([^()]*\)\Z")
_SITE_SEPARATOR = re.compile(r"\s+(?:[-–—|·•›»]|::)\s+")
_FILE_SUFFIXES = (".md", ".markdown", ".rst", ".txt", ".html", ".htm", ".pdf", ".docx", ".odt", ".pptx", ".xlsx")
_SLUG = re.compile(r"[^\W\d_]+(?:[-_][^\W\d_]+)+")
_TERM_WORD = re.compile(r"[^\W\d_][\w'’&+#.-]*")
_DIGITS_OF_TIME = re.compile(r"\d[-./:]\d+[-./:]\d|\d:\d\d|\d{6}")


def find_subject(title: str, text: str, parser: Parser | None) -> str | None:
    """Return the name of what a document is about, or None. `text` is the beginning of the document."""
    title, text = " ".join(_MARKUP.sub("", compose(title)).split()), blank_addresses(compose(text))
    if title.lower().endswith(_FILE_SUFFIXES):
        title = title.rpartition("/")[2].rpartition(".")[0]
    if _SLUG.fullmatch(title) and title not in text:
        title = re.sub("[-_]", " ", title)
    page = _SITE_SEPARATOR.split(title)[0]
    name = _QUALIFIER.sub("", page)
    # "John Wallop, 2nd Earl of Portsmouth"
    for each in dict.fromkeys((_QUALIFIER.sub("", title), name, re.split("[,:] ", name)[0])):
        if _can_name(each) and _is_written_as_name(each, text, parser, is_qualified=name != page):
            return each
    if not _can_name(name) or find_time_expressions(name, None):
        return None
    if word := find_only_word(name):
        is_unlisted = parser is not None and not parser.is_common_word(word) and not INFLECTED_VERB.search(word)
        return name if is_unlisted and name.istitle() and not count_lower_case(text, word) else None
    if " " not in name:
        return name if not name.islower() and not name[-1].isdigit() and re.search(r"[^\W\d_]{2}", name) else None
    term = LEADING_ARTICLE.sub("", name)
    if is_title(name) or _is_term(term):
        is_phrase = INFLECTED_VERB.search(name) and name.partition(" ")[0].endswith("ing")  # "Getting started"
        return None if is_phrase else name if is_title(name) else term
    return None


def _can_name(name: str) -> bool:
    is_sentence = name.endswith("?") and not is_title(name)
    is_text = 1 < len(name) <= MAX_NAME_LENGTH and name.isprintable() and any(map(str.isalpha, name))
    return is_text and not (is_sentence or MASK in name or _DIGITS_OF_TIME.search(name))


def _is_term(name: str) -> bool:
    words = name.lower().split()
    is_plain = all(_TERM_WORD.fullmatch(word) and word not in STOP_WORDS for word in words)
    return is_plain and 1 < len(words) <= _MAX_TERM_WORDS


def _is_written_as_name(name: str, text: str, parser: Parser | None, *, is_qualified: bool) -> bool:
    """Return whether a text has these words with capitals that only a name explains."""
    places = list(_find_places(name, text))
    if (word := find_only_word(name)) is None or " " in name:
        has_capitals = name[1:] != name[1:].lower() or (" " not in name and "." in name)
        opens_text = any(start == 0 for start, _ in places) and (is_qualified or name[-1].isdigit())
        return bool(places) and (has_capitals or opens_text) and not find_time_expressions(name, None)
    places = [each for each in places if can_be_name(name) and not is_in_capitalized_run(text, *each)]
    if parser and not parser.is_common_word(word):
        return bool(places)
    if is_qualified and places:
        return True
    capitals = sum(not is_sentence_opening(text, start) for start, _ in places)
    lower_case = count_lower_case(text, word)
    return capitals > lower_case or (bool(places) and not lower_case and _is_recognized(name, text, parser))


def _find_places(name: str, text: str) -> Iterator[tuple[int, int]]:
    words = r"\s*".join(map(re.escape, re.findall(r"\w+|\S", name)))
    return (match.span() for match in re.finditer(rf"(?<!\w){words}(?!\w)", text))


def _is_recognized(name: str, text: str, parser: Parser | None) -> bool:
    """Return whether the parser takes a common word at the start of a sentence for a name: "Paris is a city"."""
    parsed = parser.parse([text[text.find(name) :].partition("\n\n")[0]]) if parser else []
    sentences = parsed[0].sentences if isinstance(parsed, list) and parsed else ()
    return any(each.tokens[0].pos == "PROPN" and each.tokens[0].entity_type for each in sentences[:1])
