"""Repeat the trainings whose inputs have changed, and compare their results with the weights in the source.

    ./run train check [--all]

`checked.json` has the digest of each training's inputs from when it last passed. This command updates that file, and
leaves the weights as they were.
"""

import argparse
import hashlib
import io
import json
import re
import shlex
import subprocess
import sys
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

ROOT = Path(__file__).parents[1]
CHECKED = ROOT / "training" / "checked.json"
MAX_DIFFERENCE = 0.05
"""Of fitted and stored weights, relative to the length of the stored ones. Processors round differently."""
_NAMED_WEIGHT = re.compile(r'"(.+?)": (-?\d+\.\d+)')


class Training(NamedTuple):
    """`command` has arguments of `./run`. `inputs` are its data and the code that computes its features, and `outputs`
    the files that it may write. Both are patterns below the root of the repository."""

    command: str
    inputs: Sequence[str]
    outputs: Sequence[str] = ()


_SHARED_INPUTS = ("training/*.py", "requirements.lock")
_UNSHARED = ("training/check.py", "training/rebuild.py", "training/hops.py")
"""No training imports these, so a change of them doesn't outdate the others."""
_SENTENCES = ("training/corpus/**/*.txt", "engine/text/labels/**/*")
_MODELS = ("engine/embedding/*", "engine/text/annotation/*", "engine/text/labels/**/*")
_SEARCH = ("engine/database/search/*", "engine/memory/context/**/*")
_REQUEST_READERS = (
    "engine/memory/context/intent_classifiers.py",
    "engine/memory/context/records/intent.py",
    "engine/memory/context/records/search_words.py",
    "engine/memory/context/records/weights/*",
    "engine/text/names/usage.py",
)
_CALL_READERS = (
    "engine/memory/context/intent_classifiers.py",
    "engine/memory/context/calls/intent.py",
    "engine/memory/context/calls/weights/*",
)

TRAININGS: Mapping[str, Training] = {
    "classifier": Training(
        "train classifier --embedder none",
        (*_SENTENCES, "engine/text/annotation/estimate.py"),
        ["engine/text/labels/weights/*"],
    ),
    "corrections": Training(
        "train corrections --write",
        (
            *_SENTENCES,
            "engine/embedding/*",
            "training/corrections/*",
            "training/records/*",
            "training/plea_chats/tuning.jsonl",
        ),
        ["engine/memory/forgetting/correction_weights/*"],
    ),
    "pleas": Training(
        "train pleas --write",
        (*_MODELS, "training/plea_chats/*", "engine/memory/forgetting/**/*"),
        ["engine/memory/forgetting/weights.py"],
    ),
    "replacements": Training(
        "train replacements --write",
        (*_MODELS, "training/replacements.txt", "engine/memory/context/statements/replacement.*"),
        ["engine/memory/context/statements/replacement.json"],
    ),
    "conditions": Training(
        "train conditions --write",
        (*_SENTENCES, "engine/embedding/*", "training/conditions.txt", "engine/memory/context/condition*/*"),
        ["engine/memory/context/condition_weights/*"],
    ),
    "endings": Training(
        "train endings --write",
        (*_SENTENCES, "training/ending_verbs.txt", "training/retractions.txt", "engine/text/endings/**/*"),
        ["engine/text/endings/weights/*"],
    ),
    "names": Training(
        "train names",
        ("training/corpus/**/*.txt", "training/names/*", "engine/text/names/**/*"),
        ["engine/text/names/weights/*"],
    ),
    "records": Training(
        "train records --write",
        (*_SENTENCES, "engine/embedding/*", "training/records/*", *_REQUEST_READERS),
        ["engine/memory/context/records/weights/*"],
    ),
    "calls": Training(
        "train calls --write",
        (*_SENTENCES, "engine/embedding/*", "training/calls/*", "training/records/*", *_CALL_READERS),
        ["engine/memory/context/calls/weights/*"],
    ),
    "assertions": Training(
        "train assertions --write",
        (*_SENTENCES, *_MODELS, "training/assertions/*", "engine/text/assertions/**/*"),
        ["engine/text/assertions/weights/*"],
    ),
    # These only have to run. The first three were fitted on data sets of others, and the reader would take an hour.
    "weights": Training("train weights", (*_SEARCH, "training/chats/*")),
    "hops": Training("test tests/client/test_second_hop.py -k weights_are_fitted", (*_SEARCH, "training/hops.py")),
    "documents": Training(
        "test tests/client/test_handbooks.py -k weights_are_fitted", (*_SEARCH, "training/documents/*")
    ),
    "reader": Training("train reader --steps 5 --output .venv/reader.npz", (*_SENTENCES, *_MODELS)),
}
"""`weights` has the inputs of `hops` and `documents`, and installs the SciPy without which their tests are skipped."""


def list_files(patterns: Sequence[str]) -> list[Path]:
    paths = {path for pattern in patterns for path in ROOT.glob(pattern)}
    return sorted(path for path in paths if path.is_file() and path.suffix not in (".md", ".pyc"))


def digest_inputs(training: Training) -> str:
    digest = hashlib.sha256(training.command.encode())
    shared = set(list_files(_SHARED_INPUTS)) - set(list_files(_UNSHARED))
    for path in sorted(shared.union(list_files(training.inputs))):
        digest.update(path.relative_to(ROOT).as_posix().encode() + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:16]


def measure_difference(stored: bytes, fitted: bytes) -> float:
    """Return the largest relative distance between the arrays of two files; infinite if their shapes differ. A text
    is one array of named weights, in which a missing one is zero."""
    if stored.startswith(b"PK"):
        old, new = _read_arrays(stored), _read_arrays(fitted)
    else:
        tables = _read_named_weights(stored), _read_named_weights(fitted)
        old, new = ({"": np.array([each.get(name, 0) for name in tables[0] | tables[1]])} for each in tables)
    if {name: each.shape for name, each in old.items()} != {name: each.shape for name, each in new.items()}:
        return np.inf
    return max(float(np.linalg.norm(new[name] - each) / (np.linalg.norm(each) or 1)) for name, each in old.items())


def _read_arrays(content: bytes) -> dict[str, NDArray[np.float64]]:
    with np.load(io.BytesIO(content)) as arrays:
        return {name: arrays[name].astype(np.float64) for name in arrays}


def _read_named_weights(content: bytes) -> dict[tuple[str, int], float]:
    """Return the weights of a JSON or Python file. Names have a number, since several tables may have the same."""
    counts, weights = Counter[str](), {}
    for name, weight in _NAMED_WEIGHT.findall(content.decode()):
        counts[name] += 1
        weights[name, counts[name]] = float(weight)
    return weights


def check_training(training: Training) -> list[str]:
    """Run a training, and return what is wrong with its result."""
    stored = {path: path.read_bytes() for path in list_files(training.outputs)}
    try:
        if subprocess.run([ROOT / "run", *shlex.split(training.command)], cwd=ROOT, check=False).returncode:
            return [f"`./run {training.command}` has failed"]
        differences = {path: measure_difference(content, path.read_bytes()) for path, content in stored.items()}
    finally:
        for path, content in stored.items():
            path.write_bytes(content)
    lines = {path: f"{path.relative_to(ROOT)} differs by {each:.1%}" for path, each in differences.items()}
    print(*lines.values(), sep="\n", flush=True)
    hint = f"run `./run {training.command}`, measure, and commit the result"
    return [f"{lines[path]}: {hint}" for path, each in differences.items() if not each <= MAX_DIFFERENCE]


def main() -> None:
    parser = argparse.ArgumentParser("./run train check", description=__doc__.splitlines()[0])
    parser.add_argument("--all", action="store_true", help="also those whose inputs are unchanged")
    options = parser.parse_args()
    checked, problems = json.loads(CHECKED.read_text("utf-8")), []
    for name, training in TRAININGS.items():
        digest = digest_inputs(training)
        if checked.get(name) == digest and not options.all:
            print(f"{name}: its inputs are unchanged")
            continue
        print(f"{name}: ./run {training.command}", flush=True)
        if new_problems := check_training(training):
            problems += new_problems
        else:
            checked[name] = digest
            CHECKED.write_text(json.dumps(checked, indent=2) + "\n", "utf-8")
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    main()
