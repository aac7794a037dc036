"""Decide whether a request is about calls. Results are others' words and may be stale, so in doubt it isn't.

Shared words alone don't tell: a long conversation has nearly all. So the request must name a value of a call, ask about
the past or the user's own things, or have most of its words in one call.
"""

from typing import NamedTuple

from engine.embedding.contract import Embedder
from engine.memory.context.calls.intent import CALL_INTENTS, classify_call_intent
from engine.memory.context.messages import find_terms
from engine.memory.context.records.intent import MIN_OWN_INTENT, classify_intent
from engine.memory.context.request import Request
from engine.text.annotation import LIKELY
from engine.text.identifiers import find_identifiers
from engine.text.labels.classifier import Vector
from engine.text.labels.labels import Act, Ask
from memql.errors import Refusal

_MAX_SHORT_TERMS = 5
"""Words with a meaning up to which a request may be small talk, or depend on the turns before it."""
_SOME, _HALF, _MOST = 1 / 3, 0.5, 0.7
"""Shares of the request's words in one conversation."""
_SIMILAR, _CLOSE = 0.45, 0.6
_POSSIBLE, _SURE = 0.2, 0.85
"""Probabilities that a request is about an earlier deed. The lower one is, the more it must share with the calls."""


class Wording:
    """What a request says by itself, without the turns before it."""

    def __init__(self, text: str, request: Request, embedder: Embedder | None) -> None:
        self._text = request.excerpt if text == request.text else text
        self._request = request
        self.terms = request.terms if text == request.text else find_terms(text)
        self.identifiers = find_identifiers(self._text)
        self.is_short = len(self.terms) <= _MAX_SHORT_TERMS

        vector = request.query.vector if text == request.text else _embed_alone(self._text, request, embedder)
        intent = classify_call_intent(self._text, request.query.model, vector)
        record_intent = classify_intent(self._text, request.query.model, vector)
        self.is_about_past = intent.earlier >= LIKELY
        self.is_surely_about_past = intent.earlier >= _SURE
        self.is_about_own = intent.earlier >= _POSSIBLE or record_intent.own >= MIN_OWN_INTENT
        self.is_about_deeds = intent.summary >= LIKELY
        self.has_pointer = intent.dependent >= LIKELY

    @property
    def may_depend(self) -> bool:
        return self.is_short and not self.identifiers and (self.is_about_past or self.has_pointer)

    @property
    def is_chat(self) -> bool:
        """Whether the reader takes it for small talk or a question of general knowledge."""
        annotation = self._request.read_alone(self._text) if self.is_short else None
        sentences = annotation.sentences if annotation else ()
        return bool(sentences) and all(each.find_max((Act.SMALLTALK, Ask.GENERAL)) >= LIKELY for each in sentences)


def _embed_alone(text: str, request: Request, embedder: Embedder | None) -> Vector | None:
    """Return the vector of a request without the turns that have completed it. Only a local model has weights."""
    if embedder is None or embedder.model != request.query.model or not CALL_INTENTS.has_weights(embedder.model):
        return None
    vectors = embedder.embed_queries([text])
    return None if isinstance(vectors, Refusal) else vectors[0]


class Evidence(NamedTuple):
    """A request `names_value` of a call's field, or `names_code` anywhere in a call. `coverage` and `resemblance` are
    those of the best conversation with calls, and `shared_terms` the most of its own that one call has."""

    names_value: bool
    names_code: bool
    coverage: float
    resemblance: float
    shared_terms: int
    has_turns: bool
    needs_memory: bool


def passes_gate(wording: Wording, evidence: Evidence) -> bool:
    is_personal = wording.is_about_past or wording.is_about_own
    if evidence.names_value or wording.is_about_deeds:
        return True
    if evidence.names_code and is_personal and evidence.coverage >= _SOME:
        return True

    matches = _matches_after_turns(wording, evidence) if evidence.has_turns else _matches(wording, evidence)
    # A request that has half of its words in one call is no chat, however curt it is.
    is_literal = evidence.shared_terms >= 2 and 2 * evidence.shared_terms >= len(wording.terms)
    is_clear = (is_literal and is_personal) or (wording.is_surely_about_past and evidence.shared_terms > 0)
    return matches and (is_clear or not wording.is_chat)


def _matches(wording: Wording, evidence: Evidence) -> bool:
    is_covered = evidence.shared_terms > 0 and evidence.coverage >= _HALF
    # Coverage weighs words by their rarity, so in a small tenant those that no text has outweigh the shared ones.
    shared_share = evidence.shared_terms / max(len(wording.terms), 1)
    if wording.is_surely_about_past and max(evidence.coverage, shared_share) >= _SOME:
        return True
    if wording.is_about_past:
        return is_covered or evidence.resemblance >= _SIMILAR

    is_close = evidence.needs_memory and evidence.resemblance >= _CLOSE
    if wording.is_about_own:
        return evidence.shared_terms > 0 and (is_close or evidence.coverage >= _MOST)
    if wording.is_short and is_covered and is_close:
        return True
    return evidence.coverage >= _MOST and evidence.shared_terms >= (2 if is_close else 3)


def _matches_after_turns(wording: Wording, evidence: Evidence) -> bool:
    """The turns have found the conversation, so only the request's own words say whether it is about that."""
    if wording.is_surely_about_past:
        return True
    if wording.is_about_past and (wording.has_pointer or evidence.resemblance >= _SIMILAR):
        return True
    if wording.is_about_past:
        return evidence.shared_terms > 0 and 2 * evidence.shared_terms >= len(wording.terms)
    return evidence.shared_terms > 0 and 3 * evidence.shared_terms >= len(wording.terms)
