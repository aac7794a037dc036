"""Match sentences and tracked items with the labels that the settings of a tenant name."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from engine.text.annotated_text import AnnotatedText
from engine.text.labels.labels import CONTENT_LABELS, MIN_PROBABILITY, Act, Label, Subject
from engine.text.passages import Span
from memql.catalog.kinds import MODEL_LABELS
from memql.types.values import Value


def read_labels(names: Collection[str]) -> tuple[Label, ...]:
    """Return the labels to ignore or withhold. The act `health` is only a lasting condition, but whoever names it
    also means a stay in hospital, so each of it and the subject `@health` stands for both."""
    health = Act.HEALTH, Subject.HEALTH
    wanted = {*names, *(health if any(each in names for each in health) else ())}
    return tuple(label for label in CONTENT_LABELS if label in wanted)


def find_labelled(text: AnnotatedText, labels: Sequence[Label]) -> list[Span]:
    """Return the sentences that have one of the labels in their conversation."""
    return [(it.start, it.end) for it in text.sentences if it.annotation.find_max(labels) >= MIN_PROBABILITY]


def is_labelled_item(sort: str, properties: Mapping[str, Value], labels: Sequence[Label]) -> bool:
    """Return whether an item has one of the labels as a tag, or by its sort, such as "task" or "amount"."""
    if sort == "task":
        sort = Act.APPOINTMENT if properties.get("category") == Act.APPOINTMENT else Act.TO_DO
    tags = properties.get(MODEL_LABELS) or properties.get("tags")
    return any(name in labels for name in (sort, *(tags if isinstance(tags, list) else ())))


def is_ignored_item(
    sort: str, properties: Mapping[str, Value], text: AnnotatedText, span: Span, labels: Sequence[Label]
) -> bool:
    """Return whether a tracked item, or the sentence of a text with which it begins, has one of the labels."""
    return is_labelled_item(sort, properties, labels) or overlaps(*span, find_labelled(text, labels))


def overlaps(start: object, end: object, spans: Iterable[Span]) -> bool:
    """Return whether some characters are in one of the spans. A link without numbers cites all of its source."""
    return any(not (isinstance(start, int) and isinstance(end, int)) or (start < to and at < end) for at, to in spans)


def blank_spans(text: str, spans: Iterable[Span]) -> str:
    """Return a text with spaces in place of the spans, so that the rest keeps its characters."""
    characters = list(text)
    for start, end in spans:
        characters[start:end] = " " * len(text[start:end])
    return "".join(characters)
