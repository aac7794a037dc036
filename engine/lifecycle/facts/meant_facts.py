"""Check a new fact against the annotation of its sentence: whether it is meant, and whether it is pinned."""

from collections.abc import Collection

from engine.model.state import ItemState
from engine.profiles.pins import propose_pin
from engine.text.annotation import Annotation, SentenceAnnotation
from engine.text.event_text import clean_content
from engine.text.fact_extractor import ExtractedFact
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.labels import Act
from engine.text.passages import Span
from engine.text.speakers import find_speaker, is_from_other, is_from_person
from memql.catalog.catalog import Catalog
from memql.types.values import Value


def is_meant(
    event: ItemState, annotation: Annotation | None, span: Span, subject_names: Collection[str], predicate: str
) -> bool:
    """Return whether the characters of an event from which a fact comes are sincere, and tell what it claims. A rule
    must be meant to last, and a fact about the speaker needs a sentence about their life: "I need a regex" is none."""
    if not (sentences := _find_sentences(event, annotation, span)):
        return True
    if not all(each.is_asserted for each in sentences):
        return False
    if predicate == "how_to" or find_speaker(event) not in subject_names:
        return True
    return any(it.is_lasting_instruction or (it.is_personal and predicate != "rule") for it in sentences)


def is_pinned_fact(fact: ExtractedFact, event: ItemState, annotation: Annotation | None, catalog: Catalog) -> bool:
    is_own = is_from_person(event) and not is_from_other(event) and event.domain != ORGANIZATION
    if not is_own or fact.subject != find_speaker(event):
        return False
    predicate = catalog.predicates.get(fact.predicate)
    properties: dict[str, Value] = {
        "predicate": fact.predicate, "category": predicate.category if predicate else fact.category,
        "object": fact.object, "negated": fact.negated, "text": fact.text or "",
    }  # fmt: skip
    health = max((each[Act.HEALTH] for each in _find_sentences(event, annotation, (fact.start, fact.end))), default=0)
    return propose_pin(properties, catalog.settings.pinned_labels, health)


def _find_sentences(event: ItemState, annotation: Annotation | None, span: Span) -> list[SentenceAnnotation]:
    start, end = clean_content(event).move(*span) if annotation else span
    return [each for each in (annotation.sentences if annotation else ()) if each.start < end and start < each.end]
