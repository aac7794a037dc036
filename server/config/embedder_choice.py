"""Create the embedder that the settings select, and report its status.

Heavy imports and the model itself are loaded only at the first use, or by `warm_up`.
"""

import os
import threading
from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import TYPE_CHECKING, Literal

from memql.errors import Refusal
from server.config.llm_providers import find_key_variable

if TYPE_CHECKING:
    from engine.embedding.contract import Embedder
    from engine.embedding.minilm import MiniLM
    from engine.runtime.clock import Clock
    from engine.text.annotation import Reader
    from server.config.settings import Settings

LOCAL_EMBEDDERS = ("auto", "minilm", "multilingual")
"""The values of the setting `embedder` that select a model on this machine."""
FOREIGN_TEXTS = "many recent messages aren't in English, the only language that the embedding model knows"
MULTILINGUAL_ADVICE = (
    "set `embedder = multilingual` and start the server again: it installs that model (480 MB) and embeds what exists"
)
SAMPLED_MESSAGES = 100
"""The newest messages of a tenant, by which its languages are judged."""


@dataclass(frozen=True, slots=True)
class EmbedderStatus:
    """Status of the embedder. Without one `model` is None, and `problem` says how to install one, unless none is
    configured."""

    model: str | None
    state: Literal["none", "loading", "ready", "failed"]
    problem: str = ""


def create_embedder(settings: Settings, clock: Clock, environ: Mapping[str, str] = os.environ) -> Embedder | None:
    """Create the embedder of the settings.

    Only `auto` does without a missing embedder. If one is named explicitly, texts are refused rather than stored
    without the requested vectors.
    """
    config = settings.embedding
    if settings.embedder == "openai":
        from engine.embedding.openai_compatible import EmbeddingApiOptions, RemoteEmbedder

        options = EmbeddingApiOptions(
            **{field.name: getattr(config, field.name) for field in fields(EmbeddingApiOptions)}
        )
        return RemoteEmbedder(options, clock, find_key("MEMQL_EMBEDDING_KEY", config.base_url, environ))
    if settings.embedder == "none":
        return None
    embedder = create_local_embedder(settings)
    return None if settings.embedder == "auto" and not embedder.has_weights else embedder


def start_embedder(settings: Settings, clock: Clock) -> Embedder | None:
    """Create the embedder of the settings, and begin to load a local model on another thread."""
    embedder = create_embedder(settings, clock)
    if settings.embedder in LOCAL_EMBEDDERS:
        threading.Thread(target=warm_up, args=(embedder,), name="embedder", daemon=True).start()
    return embedder


def create_local_embedder(settings: Settings) -> MiniLM:
    """Create the local model that the settings select, installed or not; the English one if they select none."""
    from engine.embedding.minilm import MiniLM
    from engine.embedding.minilm_models import MULTILINGUAL

    config = settings.embedding
    if settings.embedder == "multilingual":
        return MiniLM(config.multilingual_directory, config.threads, MULTILINGUAL, config.precision)
    return MiniLM(config.minilm_directory, config.threads, precision=config.precision)


def create_reader(settings: Settings, embedder: Embedder | None) -> Reader | None:
    """Create the reader of messages, beside whichever embedder. It needs the files of the English MiniLM."""
    from engine.embedding.adapted_minilm import open_reader
    from engine.embedding.minilm import MiniLM, check_files

    config = settings.embedding
    if settings.embedder == "none" or check_files(config.minilm_directory) is not None:
        return None

    local_embedder = embedder if isinstance(embedder, MiniLM) else None
    return open_reader(config.minilm_directory, config.precision, embedder=local_embedder)


def find_key(variable: str, base_url: str, environ: Mapping[str, str]) -> str:
    """Return the key of an API from its variable. A provider's own variable counts only for that provider: its key
    must not be sent to another API."""
    return environ.get(variable) or environ.get(find_key_variable(base_url), "")


def embedder_status(settings: Settings, embedder: Embedder | None) -> EmbedderStatus:
    """Return the current status of the embedder."""
    if embedder is None:
        is_missing = settings.embedder == "auto"
        return EmbedderStatus(
            None, "none", "no embedder is installed: run `memql embedder install`" if is_missing else ""
        )
    from engine.embedding.minilm import MiniLM
    from engine.embedding.openai_compatible import RemoteEmbedder

    match embedder:
        case MiniLM():
            return EmbedderStatus(embedder.model, embedder.state, str(embedder.problem or ""))
        case RemoteEmbedder():
            problem = embedder.problem
            return EmbedderStatus(embedder.model, "failed" if problem else "ready", str(problem or ""))
    return EmbedderStatus(embedder.model, "ready")


def end_requests(*models: object) -> None:
    """Abandon the requests of models to remote APIs, so that a server that stops doesn't wait for them."""
    for model in models:
        if close := getattr(model, "close", None):
            close()


def warm_up(embedder: Embedder | None) -> Refusal | None:
    """Load the model that the first text would have to wait for. Remote APIs are not called.

    Run it in a separate thread: it takes up to a few seconds.
    """
    load_model = getattr(embedder, "warm", None)
    refusal: Refusal | None = load_model() if load_model else None
    return refusal


def install_missing_model(settings: Settings) -> Refusal | None:
    """Download the multilingual model if the settings name it and it is missing, which may take minutes.

    Other settings download nothing: for the English model, there is `memql embedder install`.
    """
    if settings.embedder != "multilingual" or (embedder := create_local_embedder(settings)).has_weights:
        return None
    import structlog

    from engine.embedding.minilm_install import install

    structlog.get_logger(__name__).warning("installing the embedding model", directory=str(embedder.directory))
    return install(embedder.directory, lambda step, current, total: None, model=embedder.published)
