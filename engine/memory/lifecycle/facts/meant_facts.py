"""Check a new fact against the annotation of its sentence: whether it is meant, and whether it is pinned."""

from collections.abc import Collection, Mapping

from engine.memory.llm.findings import ModelFact
from engine.memory.profiles.pins import propose_pin
from engine.model.state import ItemState
from engine.text.annotation import Annotation, SentenceAnnotation
from engine.text.event_text import clean_content
from engine.text.fact_extractor import ExtractedFact
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.labels import Act
from engine.text.passages import Span
from engine.text.speakers import find_speaker, is_from_other, is_from_person
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import MODEL_LABELS
from memql.types.values import Value


def is_meant(
    event: ItemState, annotation: Annotation | None, span: Span, subject_names: Collection[str], predicate: str
) -> bool:
    """Return whether the characters of an event from which a fact comes are sincere, and tell what it claims. A rule
    must be meant to last, and a fact about the speaker needs a sentence about their life: "I need a regex" is none."""
    if not (sentences := find_annotations(event, annotation, span)):
        return True
    if not all(each.is_asserted for each in sentences):
        return False
    if predicate == "how_to" or find_speaker(event) not in subject_names:
        return True
    return any(it.is_lasting_instruction or (it.is_personal and predicate != "rule") for it in sentences)


def is_pinned_fact(fact: ExtractedFact, event: ItemState, annotation: Annotation | None, catalog: Catalog) -> bool:
    predicate = catalog.predicates.get(fact.predicate)
    properties: dict[str, Value] = {
        "predicate": fact.predicate, "category": predicate.category if predicate else fact.category,
        "object": fact.object, "negated": fact.negated, "text": fact.text or "",
    }  # fmt: skip
    labels = fact.labels if isinstance(fact, ModelFact) else ()
    properties[MODEL_LABELS] = [*labels]
    is_own = fact.subject == find_speaker(event) or Act.HEALTH in labels  # Such as the allergy of their child.
    return is_own and is_pinned_claim(properties, event, annotation, (fact.start, fact.end), catalog)


def is_pinned_claim(
    fact: Mapping[str, Value], event: ItemState, annotation: Annotation | None, span: Span, catalog: Catalog
) -> bool:
    """Return whether a fact is pinned that these characters of an event tell about its speaker."""
    if not is_from_person(event) or is_from_other(event) or event.domain == ORGANIZATION:
        return False
    health = max((each[Act.HEALTH] for each in find_annotations(event, annotation, span)), default=0)
    return propose_pin(fact, catalog.settings.pinned_labels, health)


def find_annotations(event: ItemState, annotation: Annotation | None, span: Span) -> list[SentenceAnnotation]:
    """Return those of the sentences at these characters of an event's recorded content."""
    start, end = clean_content(event).move(*span) if annotation else span
    return [each for each in (annotation.sentences if annotation else ()) if each.start < end and start < each.end]
