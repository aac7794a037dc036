"""Decide whether later words are about a task: by the words that they share, and by their vectors where those leave it
open. A task that is wrongly ended is lost, so anything short of certain is only a doubt."""

from enum import IntEnum

from engine.text.english import tasks as english
from engine.text.labels.labels import MIN_PROBABILITY
from engine.tracking.tasks.matters import Matter, stem_all
from engine.tracking.tasks.mentions import PLAUSIBLE, Outcome, Plan, Report
from engine.tracking.turns import PhraseModel

# Cosines of two phrases
_SAME = 0.8
_CLOSE = 0.6
_RELATED = 0.4

_ALIKE = [stem_all(group) for group in english.ALIKE_VERBS]
_GROUPED_VERBS = frozenset[str]().union(*_ALIKE)
_HANDOVERS, _FINISHING = stem_all(english.HANDOVER_VERBS), stem_all(english.FINISHING_VERBS)
_VERBS = _GROUPED_VERBS | stem_all(english.CHORE_VERBS)
_TELLING_VERBS = _VERBS - stem_all(english.EMPTY_WORDS)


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
    is_part = (old.terms <= new.terms or new.terms <= old.terms) and not old.core.isdisjoint(new.core)
    return is_part or _compare(old, new, model) >= _SAME


def match_report(plan: Plan, report: Report, matter: Matter, model: PhraseModel) -> tuple[Certainty, float]:
    """Return how certainly a report on a matter is about a plan, and a score by which equally certain ones compare."""
    own = plan.matter
    has_verb = any(_are_alike(plan.verb, each) for each in report.verbs) or plan.verb in matter.terms
    if own.terms.isdisjoint(matter.terms):
        is_telling = report.probability >= MIN_PROBABILITY or plan.verb in report.verbs
        cosine = _compare(own, matter, model) if is_telling and not report.is_reference else 0
        return (Certainty.DOUBTFUL if cosine >= _RELATED else Certainty.NONE), cosine - 1
    shared, others = own.terms & (matter.terms | report.verbs), matter.core - own.terms - {plan.verb}
    coverage = max(len(shared) / len(own.terms), len(shared & own.core) / len(own.core))
    score = len(shared) / len(own.terms) + has_verb / 2 - len(others) / 100
    is_named = not others or (coverage > 0.5 and (has_verb or len(shared) > 1))
    if not is_named or (plan.category == "todo" and shared.isdisjoint(own.core) and not has_verb):
        cosine = _compare(own, matter, model)
        is_moved = report.outcome is Outcome.MOVED and plan.category == "appointment"  # Few things are.
        is_named = cosine >= _RELATED or coverage == 1 if is_moved else cosine >= _CLOSE and coverage >= 0.5
        if not (is_named or is_moved) and (
            report.is_reference or (cosine < _RELATED and not has_verb and coverage < 1)
        ):
            return Certainty.NONE, score
    if is_named and _is_whole(plan, report, matter) and _is_outcome(plan, report, matter, model):
        return Certainty.CERTAIN, score
    is_telling = has_verb or report.outcome is not Outcome.HAPPENED or report.probability >= PLAUSIBLE
    is_telling |= coverage == 1 and report.verbs.isdisjoint(_TELLING_VERBS)
    return (Certainty.DOUBTFUL if is_telling else Certainty.NONE), score


def _is_whole(plan: Plan, report: Report, matter: Matter) -> bool:
    """Return whether a report is about all of this very matter: not about one of two things, "a page of the essay", or
    another thing of its sort."""
    own = plan.matter
    is_pair = plan.category == "todo" and english.AND.search(own.text)
    if is_pair and 2 * len(own.terms & report.all_terms) <= len(own.terms):
        return False
    is_part = own.terms.isdisjoint(matter.core) and not matter.core <= {plan.verb}
    return not (is_part or report.is_uncertain or own.conflicts_with(matter))


def _is_outcome(plan: Plan, report: Report, matter: Matter, model: PhraseModel) -> bool:
    """Return whether what happened to the matter of a to-do ends it: a ferry that is booked isn't paid."""
    if report.outcome in (Outcome.ABANDONED, Outcome.MOVED) or plan.category == "appointment":
        return True
    if any(_are_alike(plan.verb, verb) for verb in report.verbs):
        return True
    if report.outcome is Outcome.FINISHED:
        if plan.verb in _HANDOVERS and report.verbs & _FINISHING and plan.verb not in matter.terms:
            return False
        named_verbs = (matter.terms - plan.matter.terms) & _GROUPED_VERBS
        return plan.verb not in _GROUPED_VERBS or all(_are_alike(plan.verb, each) for each in named_verbs)
    if report.probability < MIN_PROBABILITY:
        return False
    return not plan.verb or (report.verbs.isdisjoint(_VERBS) and _compare(plan.matter, matter, model) >= _CLOSE)


def _are_alike(verb: str, other: str) -> bool:
    return verb == other or any(verb in group and other in group for group in _ALIKE)


def _compare(matter: Matter, other: Matter, model: PhraseModel) -> float:
    return float(model.embed_one(matter.text) @ model.embed_one(other.text))
