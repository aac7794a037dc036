"""Parse a paragraph again if a part of a person's name was taken for a verb: "My friend Omar Said lives in Cairo"."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from spacy.language import Language
    from spacy.tokens import Doc, Span

_STAND_IN = "Taylor"
"""The model knows it as a given name and as a surname, and as nothing else."""
_NOUN_ROLES = frozenset({"nsubj", "nsubjpass", "appos", "dobj", "pobj", "poss", "attr", "conj"})
_ANNOTATIONS: list[int | str] = ["TAG", "POS", "HEAD", "DEP", "LEMMA"]


def reparse_names(pipeline: Language, document: Doc) -> set[int]:
    """Give a document, whose entities are known, the parse that it has with a stand-in for each such word. Return their
    positions; none if the names aren't nouns then either."""
    names = [entity for entity in document.ents if any(_find_verbs(entity))]
    if not names:
        return set()

    positions = {position for name in names for position in _find_verbs(name)}
    words = [_STAND_IN if word.i in positions else word.text for word in document]
    spaces = [bool(word.whitespace_) for word in document]
    parsed = pipeline(type(document)(document.vocab, words, spaces), disable=["ner"])
    if any(parsed[name.end - 1].dep_ not in _NOUN_ROLES for name in names):
        return set()

    document.from_array(_ANNOTATIONS, parsed.to_array(_ANNOTATIONS))  # type: ignore[arg-type]
    for position in positions:
        document[position].lemma = document[position].orth
    return positions


def _find_verbs(entity: Span) -> Iterator[int]:
    following = entity.doc[entity.end : entity.end + 1]
    # Some writers give any word a capital: "Omar Said he is late".
    may_go_on = any(word.is_title or word.pos_ in ("PRON", "DET", "SCONJ") for word in following)
    if entity.label_ == "PERSON" and len(entity) == 2 and not may_go_on:
        verbs = (word for word in entity if word.pos_ in ("VERB", "AUX"))
        yield from (verb.i for verb in verbs if verb.is_title and not verb.is_sent_start)
