"""Embed texts for storage: a text with one vector, or a long one with a vector for each of its passages."""

from collections.abc import Callable, Sequence

import numpy as np

from engine.embedding.contract import Embedder
from engine.model.commands import Embedding
from engine.text.control_characters import remove_control_characters
from engine.text.passages import split_passages
from memql.errors import Reason, Refusal

_PASSAGES_PER_CALL = 128
"""Passages that are embedded at once: some seconds of work for a local model."""


def embed_accepted_texts(
    embedder: Embedder, texts: Sequence[str], check: Callable[[], Refusal | None] = lambda: None
) -> list[Embedding | Refusal] | Refusal:
    """Return for each text its embedding, or why the embedder rejects this text. Return a refusal alone if the
    embedder is not available. `check` is that of `embed_texts`."""
    embeddings = embed_texts(embedder, texts, check) if texts else []
    if not isinstance(embeddings, Refusal):
        return [*embeddings]
    if embeddings.reason is not Reason.INVALID:
        return embeddings
    if len(texts) == 1:
        return [embeddings]
    results: list[Embedding | Refusal] = []
    for half in (texts[: len(texts) // 2], texts[len(texts) // 2 :]):
        half_results = embed_accepted_texts(embedder, half, check)
        if isinstance(half_results, Refusal):
            return half_results
        results += half_results
    return results


def embed_texts(
    embedder: Embedder, texts: Sequence[str], check: Callable[[], Refusal | None] = lambda: None
) -> list[Embedding] | Refusal:
    """Return the embedding of each text, in order, or why the embedder can't embed them. `check` is called every few
    seconds; if it returns a refusal, the work ends with it."""
    passages_by_text = [split_passages(text, embedder.passage_tokens, embedder.count_tokens) for text in texts]
    parts = [text[start:end] for text, spans in zip(texts, passages_by_text, strict=True) for start, end in spans]
    parts = [clean if (clean := remove_control_characters(part)).strip() else part for part in parts]
    rows = []
    for start in range(0, len(parts), _PASSAGES_PER_CALL):
        result = check() or embedder.embed(parts[start : start + _PASSAGES_PER_CALL])
        if isinstance(result, Refusal):
            return result
        rows.append(result)
    vectors = np.concatenate(rows)
    embeddings, first = [], 0
    for spans in passages_by_text:
        data = vectors[first : first + len(spans)].astype(np.dtype("<f4")).tobytes()
        passages = tuple(spans) if len(spans) > 1 else ()
        embeddings.append(Embedding(model=embedder.model, vector=data, passages=passages))
        first += len(spans)
    return embeddings
