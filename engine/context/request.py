"""A request for a context, and what its words ask for."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from engine.context import cues
from engine.context.messages import find_terms
from engine.context.topics import find_request_topics
from engine.search.question_parser import Question
from memql.text.cleaning import clean_message

_MAX_FOLLOW_UP_TERMS = 3
"""Words with a meaning up to which a request with "it" or "and" depends on the turns before it."""
_TURNS, _TURN_CHARACTERS = 2, 200


@dataclass(frozen=True)
class Request:
    """`remarks` are lines with which the text ends. Without `min_relevance`, the defaults of a search apply."""

    text: str
    question: Question
    max_tokens: int
    min_relevance: float | None = None
    remarks: Sequence[str] = ()
    is_overview: bool = False
    """Whether nothing is asked, as at the start of a session. The context then has the latest decisions."""

    @cached_property
    def terms(self) -> frozenset[str]:
        return find_terms(self.question.text)

    @cached_property
    def topics(self) -> frozenset[str]:
        return find_request_topics(self.terms)

    @cached_property
    def asks_for_advice(self) -> bool:
        return not self.question.asks_for_reply and cues.ASKS_FOR_ADVICE.search(self.text.lower()) is not None

    @property
    def asks_about_user(self) -> bool:
        return self.question.is_about_speakers or cues.ASKS_ABOUT_USER.search(self.text.lower()) is not None

    @cached_property
    def asks_for_amount(self) -> bool:
        return cues.ASKS_FOR_AMOUNT.search(self.text.lower()) is not None

    @cached_property
    def asks_for_several(self) -> bool:
        return self.question.asks_for_several or cues.ASKS_FOR_SERIES.search(self.text.lower()) is not None


def complete_request(text: str, recent_turns: Sequence[str]) -> str:
    """Return what to search for: a request such as "and for him?" with the last turns, any other alone."""
    term_count = len(find_terms(text)) if recent_turns else 0
    if not recent_turns or term_count > (_MAX_FOLLOW_UP_TERMS if cues.FOLLOW_UP.search(text.lower()) else 0):
        return text
    return " ".join([text, *(clean_message(turn).text[:_TURN_CHARACTERS] for turn in recent_turns[-_TURNS:])])
