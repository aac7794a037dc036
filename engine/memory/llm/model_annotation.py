"""Make the annotation of a message from a language model's reply, in the form that the local reader gives.

The reply says whose words each passage has. The other labels follow from its entries, so nothing is asked twice.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.llm.fact_prompt import PROMPT_VERSION
from engine.memory.llm.findings import ModelExtraction, ModelFact, Passage
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation, Attribution, Duration, SentenceAnnotation
from engine.text.annotation.annotation import FROM_MODEL
from engine.text.annotation.reader import MIN_STORED, join_unasserted
from engine.text.event_text import clean_content, read_content
from engine.text.labels.labels import Act, Subject
from engine.text.passages import Span
from engine.text.speakers import find_speaker

_REPLACED_LABELS = frozenset((*Attribution, Duration.LASTING))
"""The local reader's other labels stay beside the model's: they rank sentences, and decide what is withheld."""


def create_annotation(
    event: ItemState, sent_text: str, local: Annotation | None, extraction: ModelExtraction
) -> Annotation | None:
    """Return the annotation of a person's event; None if the reply doesn't say whose words it has. `sent_text` has
    spaces for what the model didn't get. Those sentences keep their `local` annotation."""
    if not (passages := [each for each in extraction.findings.passages if each.event == event.id]):
        return None
    entries, sentences = list(_list_entries(event, extraction)), []
    is_incomplete = event.id in extraction.findings.incomplete_events
    for sentence in AnnotatedText(read_content(event), "", annotation=local).sentences:
        start, end, old = sentence.start, sentence.end, _read_local(sentence)
        labels = {label for (first, last), own in entries if first < end and start < last for label in own}
        passage = _find_passage(passages, start, end) if sent_text[start:end].strip() else None
        if passage and passage.source and not labels:
            sentences.append(SentenceAnnotation(start, end, {passage.source: 1, FROM_MODEL: 1}, ()))
        elif passage is None or (is_incomplete and not labels) or _misses_health(old, labels):
            sentences.append(old)
        else:
            kept = {label: value for label, value in old.probabilities.items() if label not in _REPLACED_LABELS}
            sentences.append(replace(old, probabilities=kept | dict.fromkeys([*sorted(labels), FROM_MODEL], 1)))
    return Annotation(f"model-{PROMPT_VERSION}", [*join_unasserted(sentences)], local.role_play if local else None)


def _read_local(sentence: AnnotatedSentence) -> SentenceAnnotation:
    old = sentence.annotation
    likely = {label: value for label, value in old.probabilities.items() if value >= MIN_STORED and label != FROM_MODEL}
    return SentenceAnnotation(sentence.start, sentence.end, likely, old.spans)


def _find_passage(passages: Sequence[Passage], start: int, end: int) -> Passage | None:
    """Return the passage of a sentence. Of "Fix this: I am a nurse", that is the material."""
    overlapping = (each for each in passages if each.start < end and start < each.end)
    return max(overlapping, key=lambda each: each.source is not None, default=None)


def _misses_health(local: SentenceAnnotation, labels: set[str]) -> bool:
    """A lost allergy does harm, so a model's silence on it doesn't count."""
    is_health = local.is_personal and local[Act.HEALTH] >= SELECTION_WEIGHTS["standing health"]
    is_guests_diet = {Attribution.OTHER, Subject.FOOD} <= labels and Attribution.SELF not in labels
    return is_health and not is_guests_diet and labels.isdisjoint((Act.HEALTH, Subject.HEALTH, Act.CHANGE))


def _list_entries(event: ItemState, extraction: ModelExtraction) -> Iterator[tuple[Span, Sequence[str]]]:
    """Yield the characters of the clean text that each valid entry quotes, with the labels that follow from it."""
    content, findings = clean_content(event), extraction.findings
    for fact in extraction.facts:
        if isinstance(fact, ModelFact) and fact.event == event.id:
            whose = Attribution.SELF if fact.subject == find_speaker(event) else Attribution.OTHER
            lasting = [Duration.LASTING] if fact.predicate == "rule" else []
            yield content.move(fact.start, fact.end), (whose, *lasting, *fact.labels)
    for source, act in (
        *((it.sources[0], Act.CHANGE) for it in findings.fact_verdicts if it.kind != "same_as" and not it.doubt),
        *((it.sources[0], Act.TO_DO) for it in findings.work),
        *((it.source, Act.FORGET) for it in findings.forget_requests),
    ):
        if source.id == event.id and source.span:
            yield content.move(*source.span), (Attribution.SELF, act)
    for entries in (each for each in findings.entries if each.event == event.id):
        yield from (((it.entry.start, it.entry.end), (Attribution.SELF, Act.AMOUNT)) for it in entries.amounts or ())
        for plan in (each.entry for each in entries.plans or ()):
            yield (plan.start, plan.end), (Attribution.SELF, plan.sort if plan.status == "open" else Act.DONE)
