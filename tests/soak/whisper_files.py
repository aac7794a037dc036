"""Transcribe the WAV files whose paths are read from the standard input, one in each line.

`tests.soak.real_speech` runs this in an environment of its own, which has PyTorch.
"""

import json
import sys
import wave

import numpy as np
from transformers import WhisperForConditionalGeneration, WhisperProcessor  # type: ignore[import-not-found]

MODEL, RATE = "openai/whisper-tiny", 16_000


def read_samples(path: str) -> np.typing.NDArray[np.float64]:
    with wave.open(path) as file:
        samples, rate = np.frombuffer(file.readframes(file.getnframes()), np.int16) / 32_768, file.getframerate()
    return np.interp(np.arange(0, len(samples), rate / RATE), np.arange(len(samples)), samples)


def main() -> None:
    processor, model = WhisperProcessor.from_pretrained(MODEL), WhisperForConditionalGeneration.from_pretrained(MODEL)
    for line in sys.stdin:
        features = processor(read_samples(line.strip()), sampling_rate=RATE, return_tensors="pt").input_features
        tokens = model.generate(features, language="en", max_new_tokens=100)
        print(json.dumps(processor.batch_decode(tokens, skip_special_tokens=True)[0]), flush=True)


if __name__ == "__main__":
    main()
