"""Embed labelled sentences with the local models. The vectors are cached, since all of them take minutes."""

import hashlib
import io
import os
import sys
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from engine.embedding.minilm import MiniLM
from engine.runtime.cache_files import read_cache_file, write_cache_file
from engine.runtime.refusals import unwrap
from engine.text.labels.classifier import Vector
from server.config.embedder_choice import create_local_embedder
from server.config.settings import LoadedSettings, load_settings
from training.labelled_sentences import LabelledSentence

EMBEDDERS = ("none", "minilm", "multilingual")
"""The values of the setting `embedder` that have weights."""


def open_embedder(name: str) -> MiniLM | None:
    """Return a local model, or exit with the command that installs it."""
    if name == "none":
        return None
    loaded = load_settings({}, {**os.environ, "MEMQL_EMBEDDER": name}, Path.cwd())
    if not isinstance(loaded, LoadedSettings):
        sys.exit(str(loaded))
    embedder = create_local_embedder(loaded.settings)
    if problem := embedder.warm():
        sys.exit(str(problem))
    return embedder


def embed_with_cache(embedder: MiniLM | None, sentences: Sequence[LabelledSentence]) -> Vector:
    """Return the vectors in the shape (sentences, width). Without an embedder, the width is 0."""
    if embedder is None:
        return np.empty((len(sentences), 0), np.float32)
    name, version = f"training-{embedder.model}", str(embedder.precision)
    keys = {each.text: hashlib.sha256(each.text.encode()).hexdigest() for each in sentences}
    vectors: dict[str, Vector] = {}
    if content := read_cache_file(name, version):
        with np.load(io.BytesIO(content)) as arrays:
            vectors = dict(zip(arrays["keys"].tolist(), arrays["vectors"], strict=True))
    if missing := [text for text, key in keys.items() if key not in vectors]:
        vectors.update(zip(map(keys.__getitem__, missing), unwrap(embedder.embed(missing)), strict=True))
        np.savez(file := io.BytesIO(), keys=list(vectors), vectors=list(vectors.values()))
        write_cache_file(name, version, file.getvalue())
    return np.array([vectors[keys[each.text]] for each in sentences])
