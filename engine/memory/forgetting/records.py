"""Find the sentences of a matter that fill types with something else than what a forget request names.

"Please forget his number" is about one sentence. That before it, which says who he is, looks related by every measure.
To hide it would remove the contact and his firm.
"""

from collections.abc import Sequence

from engine.memory.forgetting.anchor import Place
from engine.memory.forgetting.chat import Archive, Sentences, read_terms
from engine.model.claims import Statement


def find_other_records(sentences: Sentences, anchors: Sequence[Place], topic: str, archive: Archive) -> list[Place]:
    """Return the sentences with claims that only stand beside the `anchors`. `topic` has the request's words."""
    places = [(message, sentence) for message in sentences for sentence in sentences[message]]
    claims = {place: archive.read_claims(*place) for place in places}
    named_terms = read_terms(topic)
    anchor_values = {value for anchor in anchors for value in _list_values(claims[anchor])}

    others = []
    for place, statements in claims.items():
        if not statements or place in anchors:
            continue
        # "Sam" names all sentences about him, and "Sam's number" only those with both words.
        is_named = bool(named_terms) and named_terms <= _list_terms(place, statements)
        repeats_anchor = not anchor_values.isdisjoint(_list_values(statements))
        if not (is_named or repeats_anchor):
            others.append(place)
    return others


def _list_terms(place: Place, statements: Sequence[Statement]) -> frozenset[str]:
    """Return the terms of a sentence, with the names of the things that it may only call "he" or "it"."""
    _, sentence = place
    return read_terms(" ".join([sentence.text, *(statement.subject.name for statement in statements)]))


def _list_values(statements: Sequence[Statement]) -> set[tuple[str, str, str]]:
    """Return what the claims tell, without the names that every sentence about a thing may repeat."""
    return {(each.subject.key, each.property, str(each.value)) for each in statements if each.category != "name"}
