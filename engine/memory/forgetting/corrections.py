"""Tell a forget request from two things that have its words. `./run train corrections` fits the weights.

A correction withdraws a value because it is wrong: "Scratch that number, it's a typo". A lapse is a person's own
forgetting: "I don't remember my ID". The reader often takes both for requests, but they are ordinary messages.
"""

from collections.abc import Sequence
from pathlib import Path

from engine.memory.context.intent_classifiers import IntentClassifiers
from engine.memory.forgetting.chat import read_terms
from engine.memory.tracking.turns import PhraseModel
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import pleas as words
from engine.text.labels.classifier import WORDS_ALONE
from engine.text.languages.detection import find_language

CORRECTION_INTENTS = IntentClassifiers(Path(__file__).with_name("correction_weights"), ("correction", "lapse"))
POSSIBLE_CORRECTION, CERTAIN_CORRECTION = 0.6, 0.7
"""Probabilities from which forgetting is only proposed, and from which a sentence is no request."""


def measure_correction(sentence: AnnotatedSentence, model: PhraseModel | None = None) -> float:
    """Return the probability that a sentence is a correction or a lapse. Without a `model`, the words alone decide."""
    if find_language(sentence.text):  # The examples are English.
        return 0

    passage = _select_passage(sentence)
    correction, _ = _predict(passage[passage.index(sentence) :], model)

    # An earlier sentence can only raise a doubt, since it may be the secret: "I took the wrong pills. Forget that."
    with_earlier, _ = _predict(passage, model)
    if with_earlier >= CERTAIN_CORRECTION:
        correction = max(correction, POSSIBLE_CORRECTION)

    _, lapse = _predict([sentence], model)
    return lapse if lapse >= CERTAIN_CORRECTION else correction  # "Don't remember that" has the words of a lapse.


def _select_passage(sentence: AnnotatedSentence) -> list[AnnotatedSentence]:
    """Return a sentence with the neighbours that may give its reason: "Delete that. It's wrong." """
    names_matter = bool(read_terms(sentence.text))

    def may_be_reason(neighbour: AnnotatedSentence) -> bool:
        # "Scratch his number, it's wrong. And forget my diagnosis." has a correction and a request.
        is_own_removal = names_matter and words.REMOVING.search(neighbour.text.lower())
        return not (neighbour.is_question or is_own_removal)

    around = sentence.message.sentences[max(0, sentence.number - 1) : sentence.number + 2]
    return [each for each in around if each is sentence or may_be_reason(each)]


def _predict(sentences: Sequence[AnnotatedSentence], model: PhraseModel | None) -> list[float]:
    text = " ".join(sentence.text for sentence in sentences)
    if model and CORRECTION_INTENTS.has_weights(model.name):
        return CORRECTION_INTENTS.predict(text, model.name, model.embed_one(text))
    return CORRECTION_INTENTS.predict(text, WORDS_ALONE, None)
