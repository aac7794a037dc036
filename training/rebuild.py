"""Rebuild all weights for which the repository has the data, and name the others.

    ./run train [--skip NAME]… [--documents FILE[:WEIGHT]]…

Each step uses what the earlier ones have written. The results may differ slightly on another kind of processor.
"""

import argparse
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from engine.embedding.minilm_models import MULTILINGUAL

_RUN = Path(__file__).parents[1] / "run"


class Step(NamedTuple):
    """`commands` are arguments of `./run`. `weights` are the tables and files that they write."""

    commands: Sequence[str]
    weights: Sequence[str]


STEPS: Mapping[str, Step] = {
    "classifier": Step(
        ["train classifier --embedder none --embedder minilm"],
        ["words.npz", "estimates.npz", "figures.npz", "all-minilm-l6-v2@53aa51172d14.npz"],
    ),
    "reader": Step(["train reader"], ["reader.npz"]),
    "assertions": Step(
        ["train assertions --write"],
        [f"{act}.npz" for act in "health instruction about taste goal decision todo amount forget".split()],
    ),
    "corrections": Step(
        ["train corrections --write"], ["intent-words.npz", "intent-all-minilm-l6-v2@53aa51172d14.npz"]
    ),
    "pleas": Step(["train pleas --write"], ["PLEA_WEIGHTS", "MATTER_WEIGHTS", "RELATED_WEIGHTS"]),
    "replacements": Step(["train replacements --write"], ["replacement.json"]),
    "conditions": Step(
        ["train conditions --write"],
        ["vital-all-minilm-l6-v2@53aa51172d14.npz", "passing-all-minilm-l6-v2@53aa51172d14.npz"],
    ),
    "endings": Step(["train endings --write"], ["verbs.npz", "retraction.npz"]),
    "names": Step(["train names"], ["phrases.npz", "cues.npz", "names.json"]),
    "records": Step(
        ["train records --write"],
        ["intent-words.npz", "intent-all-minilm-l6-v2@53aa51172d14.npz", "search-words.json"],
    ),
    "calls": Step(["train calls --write"], ["intent-words.npz", "intent-all-minilm-l6-v2@53aa51172d14.npz"]),
    "languages": Step(
        [MULTILINGUAL.install_command, "train classifier --embedder multilingual", "train pleas --languages --write"],
        ["paraphrase-multilingual-minilm-l12-v2@eaa086f0ffee.npz", "LOCAL_MATTER_WEIGHTS", "LOCAL_RELATED_WEIGHTS"],
    ),
}
_HOP_TABLES = ("ORIGIN_WEIGHTS", "HOP_WEIGHTS", "HOP_SENTENCE_WEIGHTS")
_DOCUMENT_TABLES = ("SECTION_WEIGHTS", "SPREAD_WEIGHTS", "DOCUMENT_NEED_WEIGHTS", "WORD_NEED_WEIGHTS")
OTHER_WEIGHTS: Mapping[tuple[str, ...], str] = {
    ("SENTENCE_WEIGHTS", "LATER_WEIGHTS"): "fitted by `./run train weights`, mostly on data sets of others",
    (*_HOP_TABLES, *_DOCUMENT_TABLES): "fitted on data sets of others, which `--documents` names",
    ("NEED_WEIGHTS",): "fitted on data sets of others, by a program that is not in the repository",
    ("SEARCH_WEIGHTS", "SELECTION_WEIGHTS", "FACT_WEIGHTS", "THREAD_WEIGHTS"): "chosen by the benchmarks",
    ("SECTION_SEARCH_WEIGHTS",): "chosen on questions about knowledge bases",
    ("CATALOG_WEIGHTS",): "chosen on requests about two public catalogs",
    ("UNREAD_PLEA_WEIGHTS",): "chosen so that the common wordings are certain",
}


def main() -> None:
    parser = argparse.ArgumentParser("./run train", description=__doc__.splitlines()[0])
    parser.add_argument("--skip", choices=STEPS, action="append", default=[], help="the reader takes most of the time")
    parser.add_argument(
        "--documents", action="append", metavar="FILE[:WEIGHT]", help="also fit the weights for documents on these"
    )
    options = parser.parse_args()
    steps = {name: step for name, step in STEPS.items() if name not in options.skip}
    if options.documents:
        steps["hops"] = Step([shlex.join(["train", "hops", *options.documents, "--write"])], _HOP_TABLES)
        steps["documents"] = Step([shlex.join(["train", "documents", *options.documents, "--write"])], _DOCUMENT_TABLES)
    for name, step in steps.items():
        for command in step.commands:
            print(f"$ ./run {command}", flush=True)
            if subprocess.run([_RUN, *shlex.split(command)], check=False).returncode:
                sys.exit(f"That has failed, and the later steps haven't run. `--skip {name}` leaves it out.")
    print("Rebuilt:", ", ".join(each for step in steps.values() for each in step.weights) or "nothing")
    print("These can't be rebuilt from the repository:")
    for names, origin in OTHER_WEIGHTS.items():
        if not (options.documents and names[0] in _HOP_TABLES):
            print(f"  {', '.join(names)}: {origin}")


if __name__ == "__main__":
    main()
