"""Annotate a sentence that the reader hasn't read, by linear classifiers. They see nothing of its surroundings."""

from engine.text.annotation.annotation import Attribution, Duration, SentenceAnnotation
from engine.text.annotation.spans import FIGURES
from engine.text.labels.classifier import load_classifier
from engine.text.labels.labels import LABELS, Labels, Probabilities
from engine.text.languages.detection import find_language
from engine.text.passages import Span

ESTIMATE_WEIGHTS, FIGURE_WEIGHTS = "estimates", "figures"
ESTIMATED_LABELS = (Duration.LASTING, Attribution.SELF)
"""Words alone hardly tell whom a sentence is about, so `SELF` also stands for the people in the writer's life."""
_MIN_KEPT = 0.01


def estimate_annotation(text: str, span: Span, labels: Labels, *, is_note: bool = False) -> SentenceAnnotation:
    """Return the annotation of a sentence with these labels. It is never material or fiction: `AnnotatedText` finds
    those by their form then. What a program has stored as a note is about the user, and meant to last."""
    estimates = [1, 1] if is_note else load_classifier(ESTIMATE_WEIGHTS, ESTIMATED_LABELS).predict(text).tolist()
    if find_language(text):  # The corpus has too few sentences in other languages to tell.
        estimates[1] = 1
    pairs = zip((*LABELS, *ESTIMATED_LABELS), labels.probabilities.tolist() + estimates, strict=True)
    return SentenceAnnotation(*span, {label: probability for label, probability in pairs if probability >= _MIN_KEPT})


def estimate_figures(text: str) -> Probabilities:
    """Return the probability that a sentence with a number has each of the `FIGURES`, by its words alone."""
    return load_classifier(FIGURE_WEIGHTS, FIGURES).predict(text)


def estimate_lasting(text: str) -> float:
    """Return the probability that a sentence is a lasting instruction, by its words alone."""
    return float(load_classifier(ESTIMATE_WEIGHTS, ESTIMATED_LABELS).predict(text)[0])
