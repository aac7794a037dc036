"""Fit the weights by which contexts score sentences and later statements, in `engine/database/search/weights.py`.

    ./run train weights [FILE[:WEIGHT]…] [--changes HISTORIES] [--data DIRECTORY] [--write]

It uses the chats in `training/chats`, and any data sets that `bench/harness/histories.py` reads. Each set counts as
much as our chats, times its weight. The model is a conditional logit: a request chooses its evidence among the
candidates, or chooses nothing.
"""

import argparse
import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import nullcontext
from pathlib import Path

import numpy as np
from numpy.typing import NDArray
from scipy.optimize import minimize

from bench.changes import create_histories
from bench.harness.histories import read_histories
from bench.harness.measure import temporary_directory
from engine.database.search import weights as module
from training.examples import Example, open_histories, read_as, read_change_examples, read_request_examples
from training.written_chats import read_chats

_REGULARIZATION = 0.001
_MIN_EXAMPLES, _MIN_SIGNAL = 20, 0.4
"""A weight stays as it is unless the evidence of so many examples has that much of its signal."""
_CHOSEN = ("words", "time", "not meant")
"""These stay larger than the data would have them: documents and servers without an embedder depend on words, a named
time should select, and a story tells of nobody."""

Array = NDArray[np.float64]


def fit(
    current: Mapping[str, float],
    sets: Sequence[Sequence[Example]],
    factors: Sequence[float],
    chosen: Collection[str] = _CHOSEN,
    min_signal: float = _MIN_SIGNAL,
    *,
    has_none: bool = True,
) -> dict[str, float]:
    """Return the weights that give the evidence the largest share of all odds, rounded. The `chosen` ones stay.
    `has_none`: choosing nothing is an option, with the odds 1."""
    evidence = (each.signals[each.needed.any(axis=0)] for examples in sets for each in examples)
    counts = np.sum([(signals >= min_signal).any(axis=0) for signals in evidence], axis=0)
    start = np.array(list(current.values()))
    bounds = [
        (None, None) if count >= _MIN_EXAMPLES and name not in chosen else (weight, weight)
        for (name, weight), count in zip(current.items(), counts, strict=True)
    ]

    def compute_loss(weights: Array) -> tuple[float, Array]:
        loss, gradient = _REGULARIZATION * weights @ weights, 2 * _REGULARIZATION * weights
        for examples, factor in (each for each in zip(sets, factors, strict=True) if each[0]):
            losses, gradients = zip(*(_compute_loss(each, weights, has_none) for each in examples), strict=True)
            loss, gradient = loss + factor * np.mean(losses), gradient + factor * np.mean(gradients, axis=0)
        return float(loss), gradient

    fitted = minimize(compute_loss, start, jac=True, method="L-BFGS-B", bounds=bounds).x
    return {name: round(float(weight), 1) + 0.0 for name, weight in zip(current, fitted, strict=True)}


def _compute_loss(example: Example, weights: Array, has_none: bool) -> tuple[float, Array]:
    """Return the negative logarithm of the evidence's share, and its gradient."""
    odds = np.exp(np.clip(example.signals @ weights, -50, 50))
    loss, shares = np.log(has_none + odds.sum()), odds / (has_none + odds.sum())
    if len(example.needed):
        totals = example.needed @ odds
        loss, shares = loss - np.log(totals).mean(), shares - (example.needed * odds / totals[:, None]).mean(axis=0)
    return loss, shares @ example.signals


def print_weights(
    table: str, current: Mapping[str, float], fitted: Mapping[str, float], sets: Sequence[Sequence[Example]]
) -> None:
    print(f"{table}, from {' + '.join(str(len(each)) for each in sets)} examples\n{'':26}   now fitted")
    print(*(f"{name:26}{current[name]:6.1f} {fitted[name]:6.1f}" for name in current), "", sep="\n", flush=True)


def write_table(path: Path, table: str, weights: Mapping[str, float]) -> None:
    """Replace the numbers of a table in a source file, and keep its comments."""
    before, start, rest = path.read_text("utf-8").partition(f"\n{table} = {{")
    entries, end, after = rest.partition("\n}")
    entries = re.sub(r'(?m)^(    "(.+?)": )[-\d.]+', lambda entry: f"{entry[1]}{weights[entry[2]]}", entries)
    path.write_text(before + start + entries + end + after, "utf-8")


def parse_file(text: str) -> tuple[Path, float]:
    name, _, factor = text.partition(":")
    if not Path(name).is_file():
        raise argparse.ArgumentTypeError(f"there is no file {name}")
    return Path(name), float(factor or 1)


def main() -> None:
    parser = argparse.ArgumentParser("./run train weights", description=__doc__.splitlines()[0])
    parser.add_argument("files", type=parse_file, nargs="*", metavar="FILE[:WEIGHT]")
    parser.add_argument("--changes", type=Path, metavar="HISTORIES", help="also use the tuning half of bench.changes")
    parser.add_argument("--data", type=Path, help="keep the memories here, so that the next run need not make them")
    parser.add_argument("--write", action="store_true", help="put the new weights into the source")
    options = parser.parse_args()
    sets = {"chats": read_chats(), **{file.stem: read_histories(file) for file, _ in options.files}}
    if options.changes:
        sets["changes"] = [history for history, _ in create_histories(options.changes, "tuning")]
    factors = {file.stem: factor for file, factor in options.files}
    users = [{f"{name}-{number}": each for number, each in enumerate(histories)} for name, histories in sets.items()]
    with (
        nullcontext(options.data) if options.data else temporary_directory() as directory,
        open_histories(directory, {name: each for group in users for name, each in group.items()}) as tenant,
    ):
        for table, read in (("SENTENCE_WEIGHTS", read_request_examples), ("LATER_WEIGHTS", read_change_examples)):
            examples: list[list[Example]] = [[] for _ in users]
            for found, group in zip(examples, users, strict=True):
                for name, history in group.items():
                    with read_as(tenant, name) as view:
                        found.extend(read(view, history))
            current = getattr(module, table)
            fitted = fit(current, examples, [factors.get(name, 1) for name in sets])
            print_weights(table, current, fitted, examples)
            if options.write:
                write_table(Path(module.__file__), table, fitted)


if __name__ == "__main__":
    main()
