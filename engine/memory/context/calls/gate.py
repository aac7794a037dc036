"""Decide whether a request is about calls. Results are others' words and may be stale, so in doubt it isn't.

Shared words alone don't tell: a long conversation has nearly all. So the request must name a value of a call, ask about
the past or the user's own things, or have most of its words in one call.
"""

from typing import NamedTuple

from engine.memory.context.calls.identifiers import find_identifiers
from engine.memory.context.messages import find_terms
from engine.memory.context.request import Request
from engine.text.annotation import LIKELY
from engine.text.english import calls as cues
from engine.text.labels.labels import Act, Ask

_MAX_SHORT_TERMS = 5
"""Words with a meaning up to which a request may be small talk, or depend on the turns before it."""
_SOME, _HALF, _MOST = 1 / 3, 0.5, 0.7
"""Shares of the request's words in one conversation."""
_SIMILAR, _CLOSE = 0.45, 0.6


class Wording:
    """What a request says by itself, without the turns before it."""

    def __init__(self, text: str, request: Request) -> None:
        self._text = request.excerpt if text == request.text else text
        self._request = request
        self.terms = request.terms if text == request.text else find_terms(text)
        self.identifiers = find_identifiers(self._text)
        self.is_short = len(self.terms) <= _MAX_SHORT_TERMS

        lower = self._text.lower().replace("’", "'")
        self.is_about_past = cues.ABOUT_PAST.search(lower) is not None
        self.is_about_own = cues.ABOUT_OWN.search(lower) is not None
        self.is_about_deeds = cues.ABOUT_DEEDS.search(lower) is not None
        self.has_pointer = cues.POINTER.search(lower) is not None

    @property
    def may_depend(self) -> bool:
        return self.is_short and not self.identifiers and (self.is_about_past or self.has_pointer)

    @property
    def is_chat(self) -> bool:
        """Whether the reader takes it for small talk or a question of general knowledge."""
        annotation = self._request.read_alone(self._text) if self.is_short else None
        sentences = annotation.sentences if annotation else ()
        return bool(sentences) and all(each.find_max((Act.SMALLTALK, Ask.GENERAL)) >= LIKELY for each in sentences)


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
    return matches and ((is_literal and is_personal) or not wording.is_chat)


def _matches(wording: Wording, evidence: Evidence) -> bool:
    is_covered = evidence.shared_terms > 0 and evidence.coverage >= _HALF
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
    if wording.is_about_past and (wording.has_pointer or evidence.resemblance >= _SIMILAR):
        return True
    if wording.is_about_past:
        return evidence.shared_terms > 0 and 2 * evidence.shared_terms >= len(wording.terms)
    return evidence.shared_terms > 0 and 3 * evidence.shared_terms >= len(wording.terms)
