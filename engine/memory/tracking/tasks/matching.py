"""Decide whether later words are about a task: by the words that they share, their vectors and their labels.
A task that is wrongly ended is lost, so anything short of certain is only a doubt."""

from enum import IntEnum

from engine.memory.tracking.tasks.matters import Matter, stem_all
from engine.memory.tracking.tasks.mentions import CONCEIVABLE, PLAUSIBLE, Outcome, Plan, Report
from engine.memory.tracking.turns import PhraseModel
from engine.text.english import tasks as english

# Cosines of two phrases
_SAME = 0.8
_CLOSE = 0.7
_SIMILAR = 0.55
_RELATED = 0.37

# The evidence of a report is its cosine, plus these shares of what else speaks for it
_COVERAGE_WEIGHT = 0.1
_LABEL_WEIGHT = 0.4
_EXPLICIT_WEIGHT = 0.15
_CERTAIN = 0.98
_CERTAIN_BY_ITSELF = 1.08
"""With neither a fitting verb nor the label `done`."""
_DOUBTFUL = 0.65
_SHARED_WORD_LEAD = 0.2
"""Of a doubt with a word of the task over one that only resembles it."""
_WORD_WEIGHT, _CERTAIN_LOCAL, _PART_LETTERS = 0.15, 0.75, 5
"""For other languages than English."""
_ENOUGH_WORDS = 3
"""So many shared words name a matter, whatever stands beside them."""

_ALIKE = [stem_all(group) for group in english.ALIKE_VERBS]
_GROUPED_VERBS = frozenset[str]().union(*_ALIKE)
_HANDOVERS, _FINISHING = stem_all(english.HANDOVER_VERBS), stem_all(english.FINISHING_VERBS)
_TELLING_VERBS = _GROUPED_VERBS - stem_all(english.EMPTY_WORDS)


class Certainty(IntEnum):
    NONE = 0
    DOUBTFUL = 1
    CERTAIN = 2


def is_repetition(known: Plan, plan: Plan, model: PhraseModel) -> bool:
    """Return whether two plans name the same thing to do, whatever their dates."""
    old, new = known.matter, plan.matter
    if old.terms.isdisjoint(new.terms) or old.conflicts_with(new):
        return False
    if known.verb and plan.verb and not _are_alike(known.verb, plan.verb):
        return not {known.verb, plan.verb} <= _GROUPED_VERBS and _compare(old, new, model) >= _SAME
    if new.terms <= old.terms and not old.core.isdisjoint(new.core):
        return True
    return _compare(old, new, model) >= (_CLOSE if old.terms <= new.terms else _SAME)


def match_report(plan: Plan, report: Report, matter: Matter, model: PhraseModel) -> tuple[Certainty, float]:
    """Return how certainly a report on a matter is about a plan, and the evidence for it."""
    if not plan.matter:  # Only its time tells "the meeting" from any other.
        return Certainty.NONE, 0
    if report.is_local:
        return _match_local_report(plan.matter, report, matter, model)
    own, matter = plan.matter, matter.spell_out(plan.matter)
    shared = own.terms & (matter.terms | report.verbs)
    has_verb = any(_are_alike(plan.verb, each) for each in report.verbs)
    is_explicit = has_verb or report.outcome is not Outcome.HAPPENED
    if not shared and (report.is_reference or not (is_explicit or report.probability >= CONCEIVABLE)):
        return Certainty.NONE, 0
    cosine, shares = _compare(own, matter, model), [len(shared & each) / len(each) for each in (own.terms, own.core)]
    evidence = cosine + _COVERAGE_WEIGHT * (shares[0] + max(shares)) + _LABEL_WEIGHT * report.probability**0.5
    evidence += _EXPLICIT_WEIGHT * is_explicit
    if not shared:
        return (Certainty.DOUBTFUL if cosine >= _RELATED and evidence >= _DOUBTFUL else Certainty.NONE), evidence

    has_verb |= is_explicit and plan.verb in matter.terms
    is_named = matter.core <= own.terms | {plan.verb} or (max(shares) > 0.5 and (has_verb or len(shared) > 1))
    is_named &= plan.category == "appointment" or has_verb or shares[1] > 0
    if report.outcome is Outcome.MOVED and (plan.category == "appointment" or report.is_reference):  # Few things are.
        is_named |= cosine >= _RELATED or max(shares) >= 0.5
    if _is_whole(plan, report, matter) and not _is_other_deed(plan, report, matter):
        is_labelled = report.probability >= PLAUSIBLE
        is_told = is_explicit or plan.category == "appointment" or (is_labelled and not plan.verb)
        is_alike = evidence >= (_CERTAIN if is_explicit or is_labelled else _CERTAIN_BY_ITSELF)
        is_alike &= has_verb or cosine >= _SIMILAR  # "Got freezer bags" defrosts no freezer.
        if (is_named and is_told) or is_alike:
            return Certainty.CERTAIN, evidence + is_named
    evidence += _SHARED_WORD_LEAD
    is_doubtful = evidence >= _DOUBTFUL + _EXPLICIT_WEIGHT * (not is_explicit) or (is_named and is_explicit)
    return (Certainty.DOUBTFUL if is_doubtful else Certainty.NONE), evidence


def _match_local_report(own: Matter, report: Report, matter: Matter, model: PhraseModel) -> tuple[Certainty, float]:
    """Return the same without a grammar. Both matters are whole sentences, and a word may be part of a compound."""
    parts = {word for one, other in ((own, matter), (matter, own)) for word in one.text.split() if word in other.text}
    shared = len(own.terms & matter.terms) or any(len(word) >= _PART_LETTERS for word in parts)
    if not shared:  # The cosines of sloppy sentences are high whatever they say.
        return Certainty.NONE, 0
    evidence = _compare(own, matter, model) + _LABEL_WEIGHT * report.probability**0.5 + _WORD_WEIGHT * min(shared, 2)
    if evidence >= (_CERTAIN_LOCAL if report.probability >= PLAUSIBLE / 2 else _CERTAIN):
        return Certainty.CERTAIN, evidence
    return (Certainty.DOUBTFUL if evidence >= _DOUBTFUL else Certainty.NONE), evidence


def _is_whole(plan: Plan, report: Report, matter: Matter) -> bool:
    """Return whether a report is about all of this very matter: not about one of two things, "a page of the essay", or
    another thing of its sort."""
    own = plan.matter
    is_pair = plan.category == "todo" and english.AND.search(own.text)
    if is_pair and 2 * len(own.terms & (report.all_terms | matter.terms)) <= len(own.terms):
        return False
    is_part = own.terms.isdisjoint(matter.core) and not matter.core <= {plan.verb}
    is_other = own.conflicts_with(matter) and len(own.terms & matter.terms) < _ENOUGH_WORDS
    return not (is_part or is_other or report.is_uncertain)


def _is_other_deed(plan: Plan, report: Report, matter: Matter) -> bool:
    """Return whether something else than the task was done with its matter: a ferry that is booked isn't paid."""
    if report.outcome in (Outcome.ABANDONED, Outcome.MOVED) or not plan.verb:
        return False
    verbs = report.verbs | (matter.terms - plan.matter.terms if report.outcome is Outcome.FINISHED else frozenset())
    if any(_are_alike(plan.verb, verb) for verb in verbs):
        return False
    if plan.verb in _HANDOVERS and verbs & _FINISHING:
        return True
    return plan.verb in _GROUPED_VERBS and not verbs.isdisjoint(_TELLING_VERBS)


def _are_alike(verb: str, other: str) -> bool:
    return verb == other or any(verb in group and other in group for group in _ALIKE)


def _compare(matter: Matter, other: Matter, model: PhraseModel) -> float:
    return float(model.embed_one(matter.text) @ model.embed_one(other.text))
