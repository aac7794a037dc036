"""Decide by words alone whether a request needs the documents: without an embedder, or until they have vectors."""

import math

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.projections.texts.word_query import WordQuery
from engine.database.read.read_view import ReadView
from engine.database.search.section_signals import match_sections
from engine.memory.context.documents.turns import Turns
from engine.memory.context.messages import find_phrases, find_terms
from engine.model.documents import format_header, read_metadata
from engine.text.languages.detection import find_language

NEAREST_SECTIONS = 10
MIN_SECTIONS = 100
"""Fewer sections lack many words of any question, and seldom have those of a message by chance."""
_USUAL_SECTIONS, _MAX_SECTIONS = 1_000, 50_000
"""The weights were fitted up to the second size. A larger handbook counts as that."""


def can_tell_by_words(text: str, section_count: int) -> bool:
    """Return whether the weights hold for a request. They were fitted on English, whose words have few forms."""
    letters = "".join(filter(str.isalpha, text))
    is_latin = 2 * len(letters.encode("ascii", "ignore")) >= len(letters)
    return section_count >= MIN_SECTIONS and is_latin and find_language(text) is None


def read_word_signals(
    view: ReadView, text: str, words: WordQuery, nearest: Numbers, sections: Mask, turns: Turns
) -> dict[str, float]:
    """Return the signals of `WORD_NEED_WEIGHTS`. `nearest` are the `sections` that match the `words` best."""
    shares = words.word_shares
    items = view.items(nearest.tolist())
    term_count = len(tokenize_query(text))
    section_count = min(int(np.count_nonzero(sections)), _MAX_SECTIONS)

    phrases = find_phrases(text)
    found_phrases = {phrase for item in items for phrase in find_phrases(str(item.properties.get("text")))}
    heading_terms = {term for item in items for term in find_terms(format_header(read_metadata(item)))}

    signals = {
        "bias": 1.0,
        "words": float(match_sections(view, words, nearest).max(initial=0)),
        "known words": math.fsum(shares.values()),
        "familiar words": words.familiarity,
        "words of headings": math.fsum(share for term, share in shares.items() if term in heading_terms),
        "phrases": len(phrases & found_phrases) / (len(phrases) + 1),
        "length": math.log1p(term_count),
        "sections": math.log(section_count / _USUAL_SECTIONS),
    }
    if turns.texts:
        discussed, _ = view.word_query("\n".join(turns.texts)).search(mask=sections, limit=NEAREST_SECTIONS)
        signals["after turns"] = 1.0
        signals["short, after turns"] = 1 / math.sqrt(1 + term_count)
        signals["words of their sections"] = match_any_section(words, discussed)
    return signals


def match_any_section(words: WordQuery, dense_ids: Numbers) -> float:
    """Return the share of the words that any of these sections has."""
    return float(words.find_words(dense_ids).any(axis=0) @ np.array(list(words.word_shares.values()), np.float32))
