"""The MiniLM models, if they are installed on this machine. Tests that need one are skipped without it."""

import os
from pathlib import Path

import pytest

from engine.embedding.minilm import check_files
from engine.embedding.minilm_models import MULTILINGUAL
from memql.errors import Refusal
from server.config.settings import Settings, load_settings

_settings = load_settings(
    {}, {key: value for key, value in os.environ.items() if key.startswith("MEMQL_EMBEDDING__")}, Path("/")
)
_embedding = (Settings() if isinstance(_settings, Refusal) else _settings.settings).embedding
MODEL, MULTILINGUAL_MODEL = _embedding.minilm_directory, _embedding.multilingual_directory

needs_model = pytest.mark.skipif(
    check_files(MODEL) is not None, reason="MiniLM is not installed: ./run embedder install"
)
needs_multilingual_model = pytest.mark.skipif(
    check_files(MULTILINGUAL_MODEL, MULTILINGUAL) is not None,
    reason=f"the multilingual model is not installed: ./run {MULTILINGUAL.install_command}",
)
