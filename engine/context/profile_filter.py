"""Leave out of a user's own profile the facts that are true to their sentence, but say nothing about the user today."""

from collections.abc import Sequence

from engine.context.standing import ProfileStatement
from engine.context.tastes import Taste
from engine.context.tracked_changes import TrackedChanges
from engine.profiles.sections import Section
from engine.text.labels.labels import LASTING, Act, Ask
from memql.catalog.predicates import PREDICATES

_MIN_LASTING = 0.1


def describes_user(statement: ProfileStatement, tastes: Sequence[Taste], changes: TrackedChanges) -> bool:
    """Return whether a line belongs into the profile. One that a person has written or corrected always does."""
    line, sentence = statement.line, statement.sentence
    if statement.is_always or line.fact.version > 1 or sentence.message.item is line.fact:
        return True
    predicate = str(line.fact.properties.get("predicate"))
    for taste in (each for each in tastes if each.sentence is sentence):
        is_half = predicate.startswith("used_to_") or bool(taste.given_up)  # The sentence has the whole change.
        if not line.is_essential and (is_half or taste.is_outdated):
            return False
    if line.section in (Section.RECENT, Section.PLANS):
        items = (item for item, _ in changes.find_items(sentence))
        is_elsewhere = any(item.kind == "Insight" or item.properties.get("status") == "abandoned" for item in items)
        return not (is_elsewhere or Ask.DRAFT in sentence.labels)
    is_passing = sentence.labels.find_max((*LASTING, Act.INSTRUCTION)) < _MIN_LASTING
    is_certain = line.is_essential and predicate in PREDICATES
    return not (line.section is Section.ABOUT and is_passing and not is_certain)
