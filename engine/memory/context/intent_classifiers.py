"""The classifiers that tell what a request wants of one source of a context."""

from dataclasses import dataclass
from functools import cache
from pathlib import Path

from engine.text.labels.classifier import WORDS_ALONE, Classifier, Vector, Weights


@dataclass(frozen=True, slots=True)
class IntentClassifiers:
    """The `folder` has weights for these labels: for words alone, and for the vectors of some embedding models."""

    folder: Path
    labels: tuple[str, ...]

    def predict(self, text: str, model: str, vector: Vector | None) -> list[float]:
        """Return the probability of each label by a text's words, and by its vector if there are weights for that."""
        if vector is None or not self.has_weights(model):
            model = WORDS_ALONE
            vector = None
        probabilities: list[float] = _load_classifier(self, model).predict(text, vector).tolist()
        return probabilities

    def has_weights(self, model: str) -> bool:
        return model in _list_models(self.folder)

    def locate_weights(self, model: str) -> Path:
        return self.folder / f"intent-{model}.npz"


@cache
def _list_models(folder: Path) -> set[str]:
    return {path.stem.removeprefix("intent-") for path in folder.glob("*.npz")} - {WORDS_ALONE}


@cache
def _load_classifier(classifiers: IntentClassifiers, model: str) -> Classifier:
    return Classifier(Weights.read(classifiers.locate_weights(model)), classifiers.labels)
