"""Check a fact of the rules against the other words of its sentence. Its text has only its parts, so it is left out
where a fact of the parser would keep more words."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise, takewhile

from engine.text.english import read_words
from engine.text.facts import scope
from engine.text.facts.clauses import Word
from engine.text.facts.fact import Fact
from engine.text.time_expressions import TimeExpression

_LINKS = read_words("words.surroundings.links")
_LIMITS = read_words("words.surroundings.limits")


def account_for_words(fact: Fact, sentence: Sequence[Word], times: Sequence[TimeExpression]) -> Fact | None:
    """Return the fact, marked if a circumstance limits it; None if the sentence doesn't plainly say so."""
    words = [word for word in sentence if not any(time.start <= word.start < time.end for time in times)]
    value = fact.object or fact.subject
    before = [word.lower for word in words if word.start < fact.subject.start]
    middle = [word for word in words if fact.subject.end <= word.start < value.start]
    middle = [*takewhile(lambda word: word.lower not in _LINKS, middle[::-1])][::-1]
    after = [word.lower for word in words if word.start >= value.end]
    rest = [*takewhile(lambda word: word not in _LINKS, after)]
    own_rest = [*takewhile(lambda word: word[0].isalnum(), rest)]
    adverbs = [
        word.lower for word in middle if (word.is_adverb and not word.is_capitalized) or word.lower in scope.NEGATIONS
    ]
    is_reported = scope.is_governed(before) or scope.is_governed(
        [each for each in rest[len(own_rest) :] if each != "so"][:8]
    )
    if is_reported or scope.has_doubt([*value.text.lower().split(), *own_rest]):
        return None
    if fact.qualifier:
        return fact
    is_limited = (
        fact.tense == "present"
        and not fact.is_start
        and (scope.narrows(own_rest, is_negated=fact.is_negated) or not scope.LIMITING_ADVERBS.isdisjoint(adverbs))
    )
    is_state = (fact.tense == "present" and not fact.is_start) or fact.predicate.name == "stops"
    has_limit = not _LIMITS.isdisjoint(
        [*takewhile(lambda word: word not in _LINKS, before[::-1]), *rest, *after[len(rest) : len(rest) + 2]]
    )
    has_limit |= any(word == "but" and following in _LIMITS for word, following in pairwise(after))
    if not scope.are_understood(adverbs) or (is_limited and fact.is_negated) or (is_state and has_limit):
        return None
    is_place = all(
        word.is_capitalized or word.lower == "in" for word in words[len(words) - len(after) :][: len(own_rest)]
    )
    return replace(fact, is_limited=is_limited and not (own_rest and is_place))
