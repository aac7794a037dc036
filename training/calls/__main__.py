"""Fit the weights that tell whether a request is about what an agent did with its tools.

    ./run train calls [--write]

It uses the file beside this one, and sentences of the corpus as requests about other things. It prints how often
a seventh of the requests is classified rightly by weights that were fitted without them.
"""

import argparse
import random  # noqa: TID251 - it has a fixed seed
from pathlib import Path

from engine.memory.context.calls.intent import CALL_INTENTS
from training.records.intents import add_variants, fit_intents, read_requests, sample_other_sentences

_VARIANTS = 3


def main() -> None:
    parser = argparse.ArgumentParser("./run train calls", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    chance = random.Random(0)
    requests = list(add_variants(list(read_requests(Path(__file__).parent)), _VARIANTS, chance))
    fit_intents(CALL_INTENTS, requests, sample_other_sentences(chance), writes=options.write)


if __name__ == "__main__":
    main()
