"""Decide how many matches a request may get. Most real requests are work that needs no memory at all.

Their wording alone doesn't tell: "When does the job begin?" reads like a question of general knowledge. Nor do the
matches alone, since advice needs what doesn't resemble it. So both count.
"""

import math
from collections.abc import Sequence

from engine.database.search.weights import NEED_WEIGHTS, SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.request import USUAL_TOKENS, Request
from engine.text.annotation.annotation import LIKELY, Attribution, Duration
from engine.text.english.grammar import FIRST_PERSON
from engine.text.labels.labels import Act, Ask

_PERSONAL_ASKS = tuple(each for each in Ask if each not in (Ask.GENERAL, Ask.DRAFT))
_CLEAR_MATCH = 0.75
"""From this match on, the request isn't read: whatever it is, the memory has its subject."""
_MAX_SCORE = 6
_MAX_KEYWORDS, _KEYWORD_ODDS = 3, 0.75
"""Terms up to which a request may be an agent's search, such as "children", and the least odds that it has."""
_MATCHES_AT_EVEN_ODDS = 8


def _is_clear_order(best: Candidate) -> bool:
    """A long order resembles no single sentence, but a passage may have its rare words."""
    return best.order * best.score >= SELECTION_WEIGHTS["clear order"]


def limit_matches(request: Request, candidates: Sequence[Candidate]) -> int | None:
    """Return how many of the candidates, given the best first, may be quoted. Return None if the request likely needs
    the memory, or if the reader can't tell."""
    if request.min_relevance is not None or request.query.vector is None or request.asks_about_user:
        return None
    told = [each for each in candidates if not each.sentence.is_small_talk]
    match = max((each.resemblance for each in told), default=0)
    if not candidates or match >= _CLEAR_MATCH or _is_clear_order(candidates[0]):
        return None
    if request.question.speakers or request.annotation is None:
        return None
    small_talk = min((each[Act.SMALLTALK] for each in request.annotation.sentences), default=0)
    signals = {
        "bias": 1,
        "best match": match,
        "best score": min(candidates[0].score, _MAX_SCORE),
        "personal request": math.sqrt(request.read_probability(*_PERSONAL_ASKS)),
        "personal request, by its words": math.sqrt(request.labels.find_max(_PERSONAL_ASKS)),
        "personal statement": request.read_probability(Attribution.SELF, Attribution.OTHER),
        "first person": FIRST_PERSON.search(request.excerpt.lower()) is not None,
        "material or fiction": request.read_probability(Attribution.MATERIAL, Attribution.FICTION, Duration.ROLE_PLAY),
        "small talk": small_talk,
        "length": math.log1p(len(request.terms)),
    }
    odds = math.exp(sum(NEED_WEIGHTS[name] * value for name, value in signals.items()))
    if len(request.terms) <= _MAX_KEYWORDS and small_talk < LIKELY:
        odds = max(odds, _KEYWORD_ODDS)
    odds *= max(1, request.max_tokens / USUAL_TOKENS)
    return None if odds >= 1 else round(odds * _MATCHES_AT_EVEN_ODDS)
