"""Fine-tune the reader, print its precision and recall for each label, and write its weights.

    ./run train reader [--steps N] [--output FILE]

A seventh of the conversations is held out, and only measures. The file that is written is then run by ONNX Runtime, and
must give the probabilities of the trained model. The same corpus gives the same weights on the same kind of processor.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from random import Random

import numpy as np
import torch
from numpy.typing import NDArray
from torch.nn import functional

from engine.embedding.adapted_minilm import open_reader
from engine.embedding.minilm import Tokenize, load_tokenizer
from engine.embedding.minilm_models import VOCABULARY
from engine.text.annotation import Reader, SpanKind, Surroundings
from engine.text.annotation.reader import (
    INDEPENDENT_OUTPUTS,
    OUTPUT_NAMES,
    OUTPUTS,
    WEIGHTS_FILE,
    convert_logits,
    convert_word_logits,
    select_sentences,
)
from engine.text.annotation.windows import split_windows
from engine.text.labels.labels import Act, Ask, Style, Subject
from server.config.settings import Settings
from training.labelled_sentences import READER_FOLDERS, LabelledSentence, digest_conversations, read_folder
from training.reader_examples import Example, create_examples
from training.reader_network import NEW_WEIGHTS, Network
from training.reader_splicing import splice

SEED = 1
_EPOCHS, _BATCH_TOKENS = 3, 768
_LEARNING_RATE, _NEW_LEARNING_RATE, _WARM_UP, _DROPOUT = 2e-4, 3e-3, 0.05, 0.1
_CONTEXT_SHARE, _OLDER_CONTEXT_SHARE = 0.97, 0.3
"""Shares of the messages that are seen with their surroundings. Outside of `work`, few labels depend on them."""
_ATTRIBUTION_WEIGHT, _WORD_WEIGHT, _MINOR_WEIGHT = 1.5, 0.5, 0.4
_LABEL_WEIGHTS = torch.tensor([_MINOR_WEIGHT if isinstance(it, Subject | Ask) else 1 for it in INDEPENDENT_OUTPUTS])
_COMPRESSIONS = (0.6, 0.75, 0.85, 0.93)
"""Shares of the steps after which the weights are cut to their low rank, so that the rest can make up for the loss."""
_HARD_RATE, _HARD_REPEATS, _HARD_OLDER_SHARE, _HARD_INSTRUCTION_SHARE = 0.7, 4, 0.5, 0.35
_EVERYDAY_OLDER_SHARE, _EVERYDAY_CONTEXT_SHARE = 0.25, 0.7
_CONTRAST_RATE, _CONTRAST_OTHERS_SHARE, _CONTRAST_OLDER_SHARE = 0.45, 0.33, 0.1
_TOLERANCE = 0.001
_TEST_MESSAGE = "Let's play a game, I'll be a pirate.\nI live on a ship. " + "My parrot is allergic to nuts. " * 20


def plan_batches(
    work: Sequence[LabelledSentence], older: Sequence[LabelledSentence], tokenize: Tokenize
) -> list[list[Example]]:
    """Return the batches of all epochs. Each has windows of about the same length. An epoch has all of `work`. Of
    the other files, which are larger and less like real use, it has the messages with spans and a part of the rest."""
    random, batches = Random(SEED), []
    others = list(create_examples(older, tokenize, random, has_attributions=False, context_share=_OLDER_CONTEXT_SHARE))
    random.shuffle(others)
    for number in range(_EPOCHS):
        spliced = list(splice(work, older, random))
        examples = list(create_examples(spliced, tokenize, random, has_attributions=True, context_share=_CONTEXT_SHARE))
        examples += (each for index, each in enumerate(others) if each.has_spans or index % _EPOCHS == number)
        batches += _shuffle_into_batches(examples, random)
    return batches


def plan_hard_batches(
    hard: Sequence[LabelledSentence], work: Sequence[LabelledSentence], older: Sequence[LabelledSentence],
    tokenize: Tokenize,
) -> list[list[Example]]:  # fmt: skip
    """Return the batches of the second phase. It has the hard cases several times. Of the other files it has half, but
    fewer instructions: these are more often meant to last than those of real use."""
    random = Random(SEED)
    others = list(create_examples(older, tokenize, random, has_attributions=False, context_share=_OLDER_CONTEXT_SHARE))
    instruction = INDEPENDENT_OUTPUTS.index(Act.INSTRUCTION)
    shares = (_HARD_INSTRUCTION_SHARE if it.labels[:, instruction].any() else _HARD_OLDER_SHARE for it in others)
    examples = [each for each, share in zip(others, shares, strict=True) if random.random() < share]
    for sentences in (list(splice(work, (), random)), *[hard] * _HARD_REPEATS):
        examples += create_examples(sentences, tokenize, random, has_attributions=True, context_share=_CONTEXT_SHARE)
    return _shuffle_into_batches(examples, random)


def plan_everyday_batches(
    everyday: Sequence[LabelledSentence], hard: Sequence[LabelledSentence], work: Sequence[LabelledSentence],
    older: Sequence[LabelledSentence], tokenize: Tokenize,
) -> list[list[Example]]:  # fmt: skip
    """Return the batches of the third phase: some epochs of `everyday` and `hard`, with the other files spread over
    them. All get their surroundings about as often, or the reader would take those for a sign of some labels."""
    random, batches = Random(SEED), []
    create = partial(create_examples, tokenize=tokenize, random=random, context_share=_EVERYDAY_CONTEXT_SHARE)
    forget = INDEPENDENT_OUTPUTS.index(Act.FORGET)
    others = [
        each
        for each in create(older, has_attributions=False)
        if each.labels[:, forget].any() or random.random() < _EVERYDAY_OLDER_SHARE
    ]
    others += create(list(splice(work, (), random)), has_attributions=True, context_share=_CONTEXT_SHARE)
    for number in range(_EPOCHS):
        examples = [*create([*everyday, *hard], has_attributions=True), *others[number::_EPOCHS]]
        batches += _shuffle_into_batches(examples, random)
    return batches


def plan_contrast_batches(
    contrasts: Sequence[LabelledSentence], others: Sequence[LabelledSentence], older: Sequence[LabelledSentence],
    tokenize: Tokenize,
) -> list[list[Example]]:  # fmt: skip
    """Return the batches of the last phase: `contrasts` several times, and a sample of all other files."""
    random = Random(SEED)
    create = partial(create_examples, tokenize=tokenize, random=random, context_share=_EVERYDAY_CONTEXT_SHARE)
    examples = [each for _ in range(_HARD_REPEATS) for each in create(contrasts, has_attributions=True)]
    in_context = create(list(splice(others, (), random)), has_attributions=True, context_share=_CONTEXT_SHARE)
    examples += (each for each in in_context if random.random() < _CONTRAST_OTHERS_SHARE)
    examples += (each for each in create(older, has_attributions=False) if random.random() < _CONTRAST_OLDER_SHARE)
    return _shuffle_into_batches(examples, random)


def _shuffle_into_batches(examples: list[Example], random: Random) -> list[list[Example]]:
    random.shuffle(examples)
    batches = list(_split_batches(examples))
    random.shuffle(batches)
    return batches


def _split_batches(examples: Sequence[Example]) -> Iterator[list[Example]]:
    batch: list[Example] = []
    for example in sorted(examples, key=lambda each: len(each.window.tokens)):
        if (len(batch) + 1) * len(example.window.tokens) > _BATCH_TOKENS:
            yield batch
            batch = []
        batch.append(example)
    yield batch


def fit(network: Network, batches: Sequence[Sequence[Example]], rate: float = 1) -> dict[str, NDArray[np.float16]]:
    """Train on these batches with this multiple of the learning rates. Return the arrays of the result."""
    torch.manual_seed(SEED)
    new = [weight for name, weight in network.weights.items() if name.startswith(NEW_WEIGHTS)]
    published = [weight for name, weight in network.weights.items() if not name.startswith(NEW_WEIGHTS)]
    groups = [{"params": published, "lr": _LEARNING_RATE}, {"params": new, "lr": _NEW_LEARNING_RATE}]
    # Weight decay would move all weights, which no difference of low rank could store.
    optimizer = torch.optim.AdamW(groups, weight_decay=0, fused=True)
    schedule = torch.optim.lr_scheduler.LambdaLR(
        optimizer, lambda step: rate * min((step + 1) / (_WARM_UP * len(batches)), 1 - step / len(batches))
    )
    usual_sentences, losses = np.mean([sum(len(it.texts) for it in batch) for batch in batches]), []
    for step, batch in enumerate(batches, 1):
        loss = _sum_losses(network, batch) / float(usual_sentences)
        optimizer.zero_grad()
        torch.autograd.backward(loss)
        torch.nn.utils.clip_grad_norm_(network.weights.values(), 5, foreach=True)
        optimizer.step()
        schedule.step()
        losses.append(loss.item())
        if step in (int(share * len(batches)) for share in _COMPRESSIONS):
            network.compress()
        if step % 100 == 0:
            print(f"step {step:,} of {len(batches):,}: loss {np.mean(losses[-100:]):.3f}", file=sys.stderr, flush=True)
    return network.compress()


def _sum_losses(network: Network, batch: Sequence[Example]) -> torch.Tensor:
    logits, word_logits = network.compute_logits([each.window for each in batch], _DROPOUT)
    labels, is_known, classes, word_classes = map(torch.from_numpy, _stack_targets(batch))
    independent, attributions = logits[:, : len(INDEPENDENT_OUTPUTS)], logits[:, len(INDEPENDENT_OUTPUTS) :]
    losses = functional.binary_cross_entropy_with_logits(independent, labels.float(), reduction="none")
    return (
        (losses * is_known * _LABEL_WEIGHTS).sum()
        + _ATTRIBUTION_WEIGHT * _sum_cross_entropy(functional.pad(attributions, (0, 1)), classes)
        + _WORD_WEIGHT * _sum_cross_entropy(word_logits, word_classes)
    )


def _sum_cross_entropy(logits: torch.Tensor, is_possible: torch.Tensor) -> torch.Tensor:
    """Return the loss for rows in which any of several classes may be right."""
    return -logits.log_softmax(1).masked_fill(~is_possible, -torch.inf).logsumexp(1).sum()


def _stack_targets(examples: Sequence[Example]) -> list[NDArray[np.bool_]]:
    names = "labels", "is_known", "classes", "word_classes"
    return [np.concatenate([getattr(it, name) for it in examples]) for name in names]


def format_report(title: str, network: Network, examples: Sequence[Example]) -> str:
    batches = list(_split_batches(examples))
    with torch.no_grad():
        results = [network.compute_logits([it.window for it in each]) for each in batches]
    logits, word_logits = (torch.cat(each).numpy() for each in zip(*results, strict=True))
    labels, is_known, classes, word_classes = _stack_targets([example for batch in batches for example in batch])
    truth, is_found = np.hstack([labels, classes[:, :-1]]), convert_logits(logits) >= 0.5
    is_known = np.hstack([is_known, np.repeat(classes.sum(axis=1, keepdims=True) == 1, classes.shape[1] - 1, axis=1)])
    lines = [f"{title}, {len(truth):,} sentences", f"{'':16} precision recall    F1     cases"]
    groups: dict[str, list[int]] = {}
    for column, label in enumerate(OUTPUTS):
        groups.setdefault(type(label).__name__ if isinstance(label, Subject | Ask | Style) else label, []).append(
            column
        )
    for name, columns in groups.items():
        lines += _format_row(name, (truth & is_known)[:, columns], (is_found & is_known)[:, columns])
    is_sure = word_classes.sum(axis=1) == 1
    for column, kind in enumerate(SpanKind):
        lines += _format_row(f"words: {kind}", word_classes[is_sure, column], word_logits[is_sure].argmax(1) == column)
    return "\n".join(lines) + "\n"


def _format_row(name: str, true: NDArray[np.bool_], found: NDArray[np.bool_]) -> Iterator[str]:
    if count := int(true.sum()):
        right = int((true & found).sum())
        found_count = int(found.sum())
        precision = right / max(1, found_count)
        f1 = 2 * right / (count + found_count)
        yield f"{name:16} {precision:9.2f} {right / count:6.2f} {f1:5.2f} {count:9}"


def measure_deviation(network: Network, reader: Reader, tokenize: Tokenize) -> float:
    """Return the largest difference between a probability of the reader and that of the network."""
    surroundings, spans = Surroundings("Hello!", "What shall we do?"), select_sentences(_TEST_MESSAGE)
    deviations = []
    for window in split_windows(_TEST_MESSAGE, spans, surroundings, tokenize):
        with torch.no_grad():
            logits, word_logits = (each.numpy() for each in network.compute_logits([window]))
        labels, classes = reader.predict(window)
        firsts = [token for words in window.words for token in words]
        deviations += [labels - convert_logits(logits), classes[firsts] - convert_word_logits(word_logits)]
    return float(np.max([np.abs(each).max() for each in deviations]))


def main() -> None:
    parser = argparse.ArgumentParser("./run train reader", description=__doc__.splitlines()[0])
    parser.add_argument(
        "--steps", type=int, metavar="N", help="end each phase after so many batches, and report nothing"
    )
    parser.add_argument("--output", type=Path, default=WEIGHTS_FILE, metavar="FILE")
    options = parser.parse_args()
    if options.steps and options.output == WEIGHTS_FILE:
        parser.error("--steps needs an --output, so that the package keeps its weights")
    try:
        folders = [read_folder(name) for name in READER_FOLDERS]
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    torch.manual_seed(SEED)
    directory = Settings().embedding.minilm_directory
    network, tokenize = Network(directory), load_tokenizer(directory / VOCABULARY)
    contrasts, everyday, hard, work, older = ([each for each in folder if not each.is_held_out] for folder in folders)
    fit(network, plan_batches(work, older, tokenize)[: options.steps])
    fit(network, plan_hard_batches(hard, work, older, tokenize)[: options.steps], _HARD_RATE)
    before = fit(network, plan_everyday_batches(everyday, hard, work, older, tokenize)[: options.steps])
    batches = plan_contrast_batches(contrasts, [*everyday, *hard, *work], older, tokenize)
    # Alone, the short last phase overcorrects: plain chores are missed. The mean keeps most of what it gains.
    network.restore(before, fit(network, batches[: options.steps], _CONTRAST_RATE))
    arrays = network.compress()
    names = np.frombuffer(OUTPUT_NAMES.encode(), np.uint8)
    corpus = np.frombuffer(digest_conversations([each for folder in folders for each in folder]), np.uint8)
    np.savez_compressed(options.output, allow_pickle=False, outputs=names, corpus=corpus, **arrays)
    for name, sentences in () if options.steps else zip(READER_FOLDERS, folders, strict=True):
        held_out = [each for each in sentences if each.is_held_out]
        examples = list(create_examples(held_out, tokenize, Random(SEED), has_attributions=bool(name)))
        print(format_report(f"{name or 'other files'}, held out", network, examples))
    deviation = measure_deviation(network, open_reader(directory, "float32", options.output), tokenize)
    print(f"ONNX Runtime and PyTorch differ by {deviation:.5f}")
    if not deviation <= _TOLERANCE:
        sys.exit(f"that is more than {_TOLERANCE}")


if __name__ == "__main__":
    main()
