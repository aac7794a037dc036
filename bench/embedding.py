"""Measure what MiniLM costs in 8 bits against floats, and how far the vectors of the two differ.

    python -m bench.embedding LOCOMO_JSON [--count 300]

The texts are the first messages and questions of the LoCoMo data set, which has the license CC BY-NC 4.0.
`python -m bench.inputs locomo-tuning` builds the file. To compare the recall, run `bench/locomo.py` and `bench.chats`
with MEMQL_EMBEDDING__PRECISION=float32 too.
"""

import argparse
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from bench.harness.measure import print_line, report_ratio
from bench.locomo import create_embedder, read_conversations
from engine.embedding.calibration import Vectors
from engine.embedding.minilm import MiniLM
from memql.errors import Refusal

MAX_RATIO = 0.5
TURN_TEXTS = 50
"""Texts after which the precisions take turns, so that both meet the same load of the machine."""


def compare(name: str, texts: Sequence[str], call_size: int, quantized: MiniLM, floats: MiniLM) -> None:
    """Embed the texts with both models, `call_size` at a time, and print the CPU time for a text and the cosines."""
    seconds = {quantized: 0.0, floats: 0.0}
    vectors: dict[MiniLM, list[Vectors]] = {quantized: [], floats: []}
    for turn in range(0, len(texts), TURN_TEXTS):
        for model in seconds:
            start = time.process_time()
            for first in range(turn, min(turn + TURN_TEXTS, len(texts)), call_size):
                rows = model.embed(texts[first : first + call_size])
                assert not isinstance(rows, Refusal), rows
                vectors[model].append(rows)
            seconds[model] += time.process_time() - start
    report_ratio(name, 1e3 * seconds[quantized] / len(texts), 1e3 * seconds[floats] / len(texts), MAX_RATIO, "ms")
    cosines = (np.concatenate(vectors[quantized]) * np.concatenate(vectors[floats])).sum(axis=1)
    print_line(f"    cosine of a text's two vectors: mean {cosines.mean():.4f}, least {cosines.min():.4f}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m bench.embedding", description=__doc__.splitlines()[0])
    parser.add_argument("file", type=Path)
    parser.add_argument("--count", type=int, default=300, help="number of messages, and of questions")
    options = parser.parse_args()
    installed = create_embedder()
    if not isinstance(installed, MiniLM):
        sys.exit("no local embedder is installed: run `memql embedder install`")
    quantized = MiniLM(installed.directory, 1, installed.published, "int8")
    floats = MiniLM(installed.directory, 1, installed.published, "float32")
    if refusal := quantized.warm() or floats.warm():
        sys.exit(str(refusal))
    conversations = list(read_conversations(options.file))
    messages = [message.text for each in conversations for message in each.messages][: options.count]
    questions = [question.text for each in conversations for question in each.questions][: options.count]
    print_line("int8 against float32, on one thread")
    compare("a question", questions, 1, quantized, floats)
    compare("a message", messages, 1, quantized, floats)
    compare(f"a message among {TURN_TEXTS}", messages, TURN_TEXTS, quantized, floats)


if __name__ == "__main__":
    main()
