"""Decide whether later words are about a task: by the words that they share, and by their vectors where those leave it
open. A task that is wrongly ended is lost, so anything short of certain is only a doubt."""

from collections.abc import Sequence
from enum import IntEnum
from itertools import pairwise

from engine.text.english import tasks as english
from engine.text.labels.labels import MIN_PROBABILITY
from engine.tracking.tasks.clauses import stem
from engine.tracking.tasks.plans import PLAUSIBLE, Plan
from engine.tracking.tasks.reports import Outcome, Report
from engine.tracking.turns import PhraseModel

_SAME_MATTER = 0.75
_CLOSE = 0.55
_RELATED = 0.45
"""Cosines of a title and a clause."""
_ALIKE = [frozenset(map(stem, group)) for group in english.ALIKE_VERBS]
_KNOWN_VERBS = frozenset[str]().union(*_ALIKE)
_VERBS = _KNOWN_VERBS | frozenset(map(stem, english.CHORE_VERBS))
_OCCASIONS = frozenset(map(stem, english.OCCASIONS))


class Certainty(IntEnum):
    NONE = 0
    DOUBTFUL = 1
    CERTAIN = 2


def is_repetition(known: Plan, plan: Plan, model: PhraseModel) -> bool:
    """Return whether two plans name the same matter, whatever their dates."""
    old, new = set(known.terms), set(plan.terms)
    if old.isdisjoint(new) or _have_other_qualifiers(known.terms, plan.terms):
        return False
    if known.verb and plan.verb and not _are_alike(known.verb, plan.verb):
        return (
            old == new
            and _compare(known.title, plan.title, model) >= _SAME_MATTER
            and not {known.verb, plan.verb} <= _KNOWN_VERBS
        )
    return old <= new or new <= old or (len(old & new) > 1 and _compare(known.title, plan.title, model) >= 0.85)


def match_report(plan: Plan, report: Report, model: PhraseModel) -> tuple[Certainty, float]:
    """Return how certainly a report is about a plan, and a score by which plans of the same certainty compare."""
    own = set(plan.terms) - _OCCASIONS or set(plan.terms)
    shared = own.intersection(report.terms)
    has_verb = plan.verb in report.verbs or plan.verb in report.terms
    if not shared:
        is_telling = report.outcome is not Outcome.MOVED and report.probability >= MIN_PROBABILITY
        cosine = _compare(plan.title, report.text, model) if is_telling and report.terms else 0
        return (Certainty.DOUBTFUL if cosine >= _RELATED else Certainty.NONE), cosine - 1
    coverage = len(shared) / len(own)
    others = set(report.terms) - set(plan.terms) - report.verbs - _OCCASIONS - {plan.verb}
    score = coverage + has_verb / 2 - len(others) / 100
    if _have_other_qualifiers(plan.terms, [each for each in report.terms if each not in report.verbs]):
        is_close = _compare(plan.title, report.text, model) >= _CLOSE
        return (Certainty.DOUBTFUL if is_close else Certainty.NONE), score
    is_named = not others or coverage > 0.5 or (coverage == 0.5 and (has_verb or len(shared) > 1))
    if not is_named:
        cosine = _compare(plan.title, report.text, model)
        is_named = cosine >= _CLOSE
        if not is_named and cosine < _RELATED - PLAUSIBLE and model.classifier:
            return Certainty.NONE, score
    if report.outcome in (Outcome.ABANDONED, Outcome.MOVED) or plan.category == "appointment":
        return (Certainty.CERTAIN if is_named else Certainty.DOUBTFUL), score
    if is_named and not report.is_by_other and _is_deed(plan, report, model):
        return Certainty.CERTAIN, score
    return (Certainty.DOUBTFUL if is_named or report.probability >= PLAUSIBLE else Certainty.NONE), score


def _is_deed(plan: Plan, report: Report, model: PhraseModel) -> bool:
    """Return whether what happened to the matter of a to-do is what was to be done: a ferry that is booked isn't paid."""
    if any(_are_alike(plan.verb, verb) for verb in report.verbs):
        return True
    if report.outcome is Outcome.FINISHED:
        return plan.verb not in _KNOWN_VERBS or not any(
            each in _KNOWN_VERBS and each not in plan.terms and not _are_alike(plan.verb, each) for each in report.terms
        )
    if report.probability < MIN_PROBABILITY:
        return False
    if not plan.verb:
        return True
    return (
        report.verbs.isdisjoint(_VERBS - {stem("go"), stem("get")})
        and _compare(plan.title, report.text, model) >= _CLOSE
    )


def _are_alike(verb: str, other: str) -> bool:
    return verb == other or any(verb in group and other in group for group in _ALIKE)


def _have_other_qualifiers(terms: Sequence[str], others: Sequence[str]) -> bool:
    """Return whether both name a thing of the same sort, but each another one: "pet insurance", "car insurance"."""
    before = {term: previous for previous, term in pairwise(terms) if previous not in others}
    return any(term in before and previous not in terms for previous, term in pairwise(others))


def _compare(title: str, words: str, model: PhraseModel) -> float:
    return float(model.embed_one(title) @ model.embed_one(words))
