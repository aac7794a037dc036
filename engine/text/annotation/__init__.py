"""Say what each sentence of a person's message does, and whether it is sincerely about its writer.

    annotation = reader.read("Shellfish", Surroundings(previous="Any allergies?"))
    annotation.sentences[0][Act.HEALTH], annotation.sentences[0].is_personal    # 0.97, True

Consolidation reads a message once, and stores the result in its memory. Facts, tracking, profiles and contexts take it
from there. docs/reference/labels.md#the-reader describes the labels and the stored form.
"""

from engine.text.annotation.annotation import (
    LIKELY,
    SURELY_MATERIAL,
    Annotation,
    Attribution,
    Duration,
    SentenceAnnotation,
)
from engine.text.annotation.estimate import estimate_annotation
from engine.text.annotation.reader import Reader
from engine.text.annotation.spans import MarkedSpan, SpanKind
from engine.text.annotation.stored import format_annotation, keep_annotation, read_annotation
from engine.text.annotation.windows import Surroundings
from memql.catalog.kinds import ANNOTATION_PROPERTY

__all__ = [
    "ANNOTATION_PROPERTY",
    "LIKELY",
    "SURELY_MATERIAL",
    "Annotation",
    "Attribution",
    "Duration",
    "MarkedSpan",
    "Reader",
    "SentenceAnnotation",
    "SpanKind",
    "Surroundings",
    "estimate_annotation",
    "format_annotation",
    "keep_annotation",
    "read_annotation",
]
