"""Decide which matches a context has beside a list, a sum, a thread or the tastes that answer its request."""

from collections.abc import Sequence
from functools import cached_property

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.draft import Draft
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.request import Request

_TOKENS_PER_SUPPLEMENT, _CLEAR_SIGNAL = 150, 0.55


class Supplements:
    """An answer gets only the best few `candidates`, in case that the request was misread, and those whose labels say
    that it has missed them. `has_tastes`: the user's tastes are the answer."""

    def __init__(self, request: Request, draft: Draft, candidates: Sequence[Candidate], *, has_tastes: bool) -> None:
        self._request = request
        self._draft = draft
        self._candidates = candidates
        self._has_tastes = has_tastes

    @property
    def is_answered(self) -> bool:
        return self._draft.is_answered or self._has_tastes

    def excludes(self, sentence: Sentence) -> bool:
        """Return whether the answer makes a sentence needless. A section counts as a whole."""
        if not self.is_answered or self._request.min_relevance is not None:
            return False
        return sentence not in self._wanted and sentence.message not in self._wanted

    @cached_property
    def _wanted(self) -> set[Sentence | Message]:
        count = max(1, self._request.max_tokens // _TOKENS_PER_SUPPLEMENT)
        wanted = [*self._candidates[:count], *filter(self._is_missed, self._candidates)]
        return {each.sentence.message if each.sentence.message.is_section else each.sentence for each in wanted}

    def _is_missed(self, candidate: Candidate) -> bool:
        if any(candidate.signals.get(name, 0) >= _CLEAR_SIGNAL for name in ("task", "about the user")):
            return True
        is_clear = candidate.score >= SELECTION_WEIGHTS["clear match"] and not candidate.sentence.message.is_section
        return is_clear and not self._draft.is_answered
