"""Fit the weights that tell whether a sentence is sure enough to be asserted about its writer.

    ./run train assertions [--write]

It uses the files beside this one, and the held-out chats of the reader's corpus. For the sentences in which the reader
finds each label, it prints how many true and false ones pass, in a cross-validation over the conversations.
"""

import argparse
import zlib
from collections.abc import Sequence
from dataclasses import asdict

import numpy as np

from engine.embedding.adapted_minilm import open_reader
from engine.text.annotation import LIKELY
from engine.text.assertions import MIN_CERTAINTIES, WEIGHTS_FOLDER, read_signals
from engine.text.labels.classifier import Classifier, Vector, Weights
from engine.text.labels.labels import Act
from training.assertions.examples import Example, create_examples, read_chats, read_work_messages
from training.classifier import fit_weights
from training.vectors import open_embedder

_FOLDS = 5
_MIN_SUSPICION = 0.1
"""The classifier is asked only about what the others suspect, so it learns from nothing else."""
_FALSE_WORK_REPEATS = 6
"""False cases in messages of work are far more frequent in years of use than in the examples."""


def list_read_acts(act: Act) -> tuple[Act, ...]:
    return (Act.TO_DO, Act.APPOINTMENT) if act is Act.TO_DO else (act,)


def is_suspected(example: Example, act: Act) -> bool:
    sentence, acts = example.sentence, list_read_acts(act)
    probability = max(sentence.annotation.find_max(acts), sentence.labels.find_max(acts))
    return probability >= _MIN_SUSPICION or act in example.labelled.labels


def fit(examples: Sequence[Example], act: Act) -> Weights:
    false_work = [each for each in examples if each.is_work and act not in each.labelled.labels]
    repeated = [*examples, *false_work * (_FALSE_WORK_REPEATS - 1)]
    signals = np.array([read_signals(each.sentence, each.sentence.annotation) for each in repeated])
    return fit_weights([each.labelled for each in repeated], signals, [act])


def cross_validate(examples: Sequence[Example], act: Act) -> Vector:
    """Return the probability of each example by weights that were fitted without its conversation."""
    folds = np.array([zlib.crc32(each.labelled.conversation.encode()) % _FOLDS for each in examples])
    probabilities = np.zeros(len(examples), np.float32)
    for fold in range(_FOLDS):
        classifier = Classifier(fit([examples[row] for row in np.flatnonzero(folds != fold).tolist()], act), [act])
        for row in np.flatnonzero(folds == fold).tolist():
            sentence = examples[row].sentence
            probabilities[row] = classifier.predict(sentence.text, read_signals(sentence, sentence.annotation)).item()
    return probabilities


def format_report(examples: Sequence[Example], act: Act, probabilities: Vector) -> str:
    is_read = np.array([each.sentence.annotation.find_max(list_read_acts(act)) >= LIKELY for each in examples])
    is_true = np.array([act in each.labelled.labels for each in examples])
    is_work = np.array([each.is_work for each in examples])
    groups = {
        "true at work": is_true & is_work,
        "false at work": ~is_true & is_work,
        "true in chats": is_true & ~is_work,
    }

    passes = probabilities >= MIN_CERTAINTIES[act]
    counts = (f"{name} {(passes & is_read & it).sum()} of {(is_read & it).sum()}" for name, it in groups.items())
    return f"{act:12} {', '.join(counts)}"


def main() -> None:
    parser = argparse.ArgumentParser("./run train assertions", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    embedder = open_embedder("minilm")
    assert embedder
    reader = open_reader(embedder.directory, embedder=embedder)
    examples = create_examples(read_work_messages(), reader, embedder, is_work=True)
    examples += create_examples(read_chats(), reader, embedder, is_work=False)

    for act in MIN_CERTAINTIES:
        suspected = [each for each in examples if is_suspected(each, act)]
        print(format_report(suspected, act, cross_validate(suspected, act)), flush=True)
        if options.write:
            np.savez_compressed(WEIGHTS_FOLDER / f"{act}.npz", **asdict(fit(suspected, act)))


if __name__ == "__main__":
    main()
