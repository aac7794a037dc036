"""Check a fact of the parser or the rules against the annotation of its sentence."""

from collections.abc import Collection

from engine.model.state import ItemState
from engine.text.annotation import Annotation
from engine.text.event_text import clean_content
from engine.text.passages import Span
from engine.text.speakers import find_speaker


def is_meant(
    event: ItemState, annotation: Annotation | None, span: Span, subject_names: Collection[str], predicate: str
) -> bool:
    """Return whether the characters of an event from which a fact comes are sincere, and tell what it claims. A rule
    must be meant to last, and a fact about the speaker needs a sentence about their life: "I need a regex" is none."""
    start, end = clean_content(event).move(*span) if annotation else span
    sentences = [each for each in (annotation.sentences if annotation else ()) if each.start < end and start < each.end]
    if not sentences:
        return True
    if not all(each.is_asserted for each in sentences):
        return False
    if predicate == "how_to" or find_speaker(event) not in subject_names:
        return True
    return any(it.is_lasting_instruction or (it.is_personal and predicate != "rule") for it in sentences)
