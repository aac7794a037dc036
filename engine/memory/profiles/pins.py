"""Whether a fact is in every prompt: as its property `pinned` says, and without that as the tenant's labels do."""

from collections.abc import Collection, Mapping

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.profiles.sections import (
    Section,
    has_health_predicate,
    is_health_claim,
    read_model_labels,
    read_section,
)
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act, Subject
from memql.types.values import Value

PREDICATE_SUBJECTS = {"lives_in": Subject.HOME, "works_at": Subject.WORK, "works_as": Subject.WORK}
"""The subjects of the facts whose objects are mostly names, which the classifier doesn't know."""
_ACTS = {
    "attribute": Act.ABOUT, "relationship": Act.ABOUT, "preference": Act.TASTE, "decision": Act.DECISION,
    "plan": Act.GOAL,
}  # fmt: skip


def find_act(predicate: str, category: str) -> Act | None:
    """Return the kind of statement that a fact is, apart from health; None for an event."""
    return Act.INSTRUCTION if predicate == "rule" else _ACTS.get(category)


def propose_pin(fact: Mapping[str, Value], pinned_labels: Collection[str], health: float = 1) -> bool:
    """Return whether a fact about the user, given by its properties, is pinned unless a person says otherwise. `health`
    is the probability that its sentence tells of health: who avoids crowds has only a preference."""
    predicate = str(fact.get("predicate"))
    if predicate == "named":
        return True
    if labels := read_model_labels(fact):
        is_allergy = predicate == "allergic_to" and not fact.get("negated") and Act.HEALTH in pinned_labels
        return is_allergy or (labels[0] != Act.EVENT and any(each in pinned_labels for each in labels))
    act = find_act(predicate, str(fact.get("category")))
    if predicate != "rule" and read_section(fact) is Section.CONSTRAINTS and is_health_claim(fact):
        is_confirmed = has_health_predicate(fact) or health >= SELECTION_WEIGHTS["standing health"]
        act = Act.HEALTH if is_confirmed else Act.ABOUT
    if act is None or act in pinned_labels:
        return act is not None
    subjects = [each for each in Subject if each in pinned_labels]
    if not subjects or PREDICATE_SUBJECTS.get(predicate) in subjects:
        return bool(subjects)
    return bool(load_word_classifier().classify(str(fact.get("text"))).select(subjects))
