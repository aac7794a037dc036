"""Embed texts for storage: a text with one vector, or a long one with a vector for each of its passages."""

from collections.abc import Iterator, Mapping, Sequence, Set
from typing import TypeAlias

import numpy as np

from engine.embedding.contract import Embedder
from engine.embedding.minilm import MiniLM
from engine.model.commands import Embedding
from engine.model.rounded_vectors import round_vectors
from engine.runtime.turns import TURN_CHARACTERS, InTurns, finish
from engine.text.annotated_text import AnnotatedText
from engine.text.control_characters import remove_control_characters
from engine.text.machine_text import find_log_words
from engine.text.model_inputs import find_embedded_sentences
from engine.text.outline import write_outline
from engine.text.passages import Span, split_passages
from memql.errors import Reason, Refusal
from memql.text.cleaning import clean_text

_PASSAGES_PER_CALL = 128
_MIN_LOG_CHARACTERS = 1_000
_COMPARED_LOG_PASSAGES = 64
"""The last different passages of a log with which the next one is compared."""

Sentences: TypeAlias = Mapping[str, list[Span]]
"""For each text that a person has said, the sentences that get vectors of their own."""


def embed_accepted_texts(
    embedder: Embedder, texts: Sequence[str], spoken: Sequence[AnnotatedText] = (), outlined: Set[str] = frozenset()
) -> list[Embedding | Refusal] | Refusal:
    """Return for each text its embedding, or why the embedder rejects this text. Return a refusal alone if the
    embedder is not available. `spoken` are those that people have said: some of their sentences get vectors too.
    Those in `outlined` get only the vector of their outline."""
    sentences = {each.text: find_embedded_sentences(each) for each in spoken}
    return finish(embed_in_turns(embedder, texts, sentences, outlined, {}))


def embed_in_turns(
    embedder: Embedder, texts: Sequence[str], sentences: Sentences, outlined: Set[str], vectors: dict[str, bytes]
) -> InTurns[list[Embedding | Refusal] | Refusal]:
    """Do the same as `embed_accepted_texts`, with a turn for each call of the embedder. `vectors` has those of
    the passages that need no call, and gets those of the others."""
    embeddings = (yield from _embed_all(embedder, texts, sentences, outlined, vectors)) if texts else []
    if not isinstance(embeddings, Refusal):
        return [*embeddings]
    if embeddings.reason is not Reason.INVALID:
        return embeddings
    if len(texts) == 1:
        return [embeddings]
    results: list[Embedding | Refusal] = []
    for half in (texts[: len(texts) // 2], texts[len(texts) // 2 :]):
        half_results = yield from embed_in_turns(embedder, half, sentences, outlined, vectors)
        if isinstance(half_results, Refusal):
            return half_results
        results += half_results
    return results


def _embed_all(
    embedder: Embedder, texts: Sequence[str], sentences: Sentences, outlined: Set[str], vectors: dict[str, bytes]
) -> InTurns[list[Embedding] | Refusal]:
    outlines = {text: write_outline(text) for text in texts if text in outlined and text not in sentences}
    passages_by_text = [
        [(0, len(outlines[text]))]
        if text in outlines
        else split_passages(text, embedder.passage_tokens, embedder.count_tokens) + sentences.get(text, [])
        for text in texts
    ]
    parts_by_text = [
        list(_read_parts(outlines.get(text, text), spans)) for text, spans in zip(texts, passages_by_text, strict=True)
    ]
    distinct_parts = list(dict.fromkeys(part for parts in parts_by_text for part in parts if part not in vectors))
    for number, call in enumerate(_split_calls(embedder, distinct_parts)):
        if number:
            yield
        rows = embedder.embed(call)
        if isinstance(rows, Refusal):
            return rows
        vectors.update(zip(call, (row.tobytes() for row in rows.astype(np.dtype("<f4"))), strict=True))
    return [
        Embedding(
            model=embedder.model,
            vector=_round(embedder, b"".join(vectors[part] for part in parts)),
            passages=tuple(spans) if len(spans) > 1 else (),
        )
        for parts, spans in zip(parts_by_text, passages_by_text, strict=True)
    ]


def _round(embedder: Embedder, vectors: bytes) -> bytes:
    """Round the vectors of a local model, which moves a cosine by about 0.0003. The models of APIs may have a few
    large numbers that would leave the others too little precision."""
    if not isinstance(embedder, MiniLM):
        return vectors
    return round_vectors(np.frombuffer(vectors, "<f4").reshape(-1, embedder.width)).tobytes()


def _read_parts(text: str, spans: Sequence[Span]) -> Iterator[str]:
    """Yield what is embedded for each passage. A log repeats a few messages with other numbers, which only full-text
    search tells apart. So a passage of one that has no new word gets the vector of the most similar earlier passage."""
    cleaned = clean_text(text)
    log_passages: list[tuple[frozenset[str], str]] = []
    log_words: set[str] = set()
    for start, end in spans:
        part = cleaned.excerpt(start, end)
        part = plain if (plain := remove_control_characters(part)).strip() else part
        if len(text) > _MIN_LOG_CHARACTERS and (words := find_log_words(part)):
            if words <= log_words:
                _, part = min((len(words ^ other), each) for other, each in log_passages[-_COMPARED_LOG_PASSAGES:])
            else:
                log_words |= words
                log_passages.append((words, part))
        yield part


def _split_calls(embedder: Embedder, parts: Sequence[str]) -> Iterator[list[str]]:
    """Yield the texts of each call. An API takes hardly longer for many than for a few."""
    call: list[str] = []
    characters = 0
    for part in parts:
        characters += len(part)
        if len(call) == _PASSAGES_PER_CALL or (call and characters > TURN_CHARACTERS and isinstance(embedder, MiniLM)):
            yield call
            call, characters = [], len(part)
        call.append(part)
    if call:
        yield call
