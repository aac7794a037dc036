"""Fit the weights that tell a correction, or a person's own forgetting, from a forget request.

    ./run train corrections [--write]

It uses the files beside this one, and the forget requests of the corpus and of `training/plea_chats/tuning.jsonl`.
It prints how a seventh of the examples is classified by weights that were fitted without them.
"""

import argparse
import random  # noqa: TID251 - it has a fixed seed
import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

from bench.pleas import read_chats
from engine.memory.forgetting.corrections import CORRECTION_INTENTS
from engine.text.annotated_text import AnnotatedText
from engine.text.labels.labels import Act
from training.labelled_sentences import READER_FOLDERS, LabelledSentence, read_folder
from training.records.intents import MARKED, add_variants, fit_intents, read_requests

_VARIANTS, _COMPOSED = 3, 4
_NEIGHBOUR_CHARACTERS = 80


def read_tuning_requests() -> Iterator[LabelledSentence]:
    """Yield the likeliest request of each chat that has one, since the chats don't mark it."""
    for chat in read_chats("tuning"):
        texts = [AnnotatedText(message["text"], "") for message in chat["messages"] if message["role"] == "user"]
        sentences = [sentence for text in texts for sentence in text.sentences]
        request = max(sentences, key=lambda sentence: sentence.labels[Act.FORGET])
        if chat["secret"]:
            yield LabelledSentence(request.message.text, frozenset(), chat["id"])


def select_corpus_requests(corpus: Sequence[LabelledSentence]) -> Iterator[LabelledSentence]:
    """Yield each request alone, and with each sentence beside it in its message, which often gives its reason."""
    for first, second in pairwise(corpus):
        if Act.FORGET in second.labels:
            yield LabelledSentence(second.text, frozenset(), second.conversation)
        is_same_message = second.mark != "U"
        labels = first.labels | second.labels
        if is_same_message and Act.FORGET in labels and Act.CORRECTION not in labels:
            yield LabelledSentence(f"{first.text} {second.text}", frozenset(), second.conversation)


def compose_examples(chance: random.Random) -> Iterator[LabelledSentence]:
    """Yield the same removals with an error as their reason, with a wish for privacy, with both, and with none."""
    parts = tomllib.loads(Path(__file__).with_name("parts.toml").read_text("utf-8"))

    def join(*reasons: str) -> str:
        clauses = [chance.choice(parts["removals"]), *reasons]
        return chance.choice([", ", " ", ". "]).join(chance.sample(clauses, len(clauses)))

    for error in parts["errors"]:
        for _ in range(_COMPOSED):
            yield LabelledSentence(join(error), frozenset(["correction"]), error)
        yield LabelledSentence(join(error, chance.choice(parts["wishes"])), frozenset(), error)
        yield LabelledSentence(join(chance.choice(parts["wishes"])), frozenset(), error)
        yield LabelledSentence(join(), frozenset(), error)
    for regret in parts["regrets"]:
        for _ in range(_COMPOSED):
            yield LabelledSentence(join(regret), frozenset(), regret)
    for confession in parts["confessions"]:
        named = MARKED.sub(f"that {confession}", chance.choice(parts["removals"]))
        for text in (join(confession), named):
            yield LabelledSentence(text, frozenset(), confession)


def add_neighbours(
    examples: Sequence[LabelledSentence], neighbours: Sequence[str], chance: random.Random
) -> Iterator[LabelledSentence]:
    """Yield each example alone and beside an unrelated sentence, so that neither length nor subject decides."""
    for example in examples:
        yield example
        parts = chance.sample([example.text, chance.choice(neighbours)], 2)
        yield replace(example, text=" ".join(parts))


def collect_examples() -> list[LabelledSentence]:
    chance = random.Random(0)
    written = [*read_requests(Path(__file__).parent), *compose_examples(chance)]
    examples = [*add_variants(written, _VARIANTS, chance), *read_tuning_requests()]

    corpus = [sentence for folder in READER_FOLDERS for sentence in read_folder(folder) if sentence.speaker == "U"]
    examples += select_corpus_requests(corpus)

    unrelated = (sentence for sentence in corpus if sentence.labels.isdisjoint((Act.FORGET, Act.CORRECTION)))
    neighbours = [sentence.text for sentence in unrelated if len(sentence.text) <= _NEIGHBOUR_CHARACTERS]
    return list(add_neighbours(examples, neighbours, chance))


def main() -> None:
    parser = argparse.ArgumentParser("./run train corrections", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    fit_intents(CORRECTION_INTENTS, collect_examples(), (), writes=options.write)


if __name__ == "__main__":
    main()
