"""Embed texts for storage: a text with one vector, or a long one with a vector for each of its passages."""

from collections.abc import Iterator, Mapping, Sequence, Set
from concurrent.futures import ThreadPoolExecutor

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
from engine.text.section_prose import split_section
from memql.errors import Reason, Refusal
from memql.text.cleaning import clean_text

PARALLEL_CALLS = 4
"""Calls that an API gets at once for sections."""
_PASSAGES_PER_CALL = 128
_MIN_LOG_CHARACTERS = 1_000
_COMPARED_LOG_PASSAGES = 64
"""The last different passages of a log with which the next one is compared."""

type Sentences = Mapping[str, list[Span]]
"""For each text that a person has said, the sentences that get vectors of their own."""
type Passages = dict[str, bytes]
"""The vectors of passages, by what is embedded for them."""
type _Plan = list[tuple[Span, str]]
"""The passages of a text, each with what is embedded for it."""


def embed_accepted_texts(
    embedder: Embedder, texts: Sequence[str], spoken: Sequence[AnnotatedText] = (), outlined: Set[str] = frozenset()
) -> list[Embedding | Refusal] | Refusal:
    """Return for each text its embedding, or why the embedder rejects this text. Return a refusal alone if the
    embedder is not available. `spoken` are those that people have said: some of their sentences get vectors too.
    Those in `outlined` get only the vector of their outline."""
    sentences = {each.text: find_embedded_sentences(each) for each in spoken}
    return finish(embed_in_turns(embedder, texts, sentences, outlined, {}))


def embed_sections(
    embedder: Embedder, texts: Sequence[str], vectors: Passages | None = None
) -> InTurns[list[Embedding | Refusal] | Refusal]:
    """Do the same as `embed_in_turns` for the memories of sections, which are embedded without their markup. An API
    gets several calls at once."""
    plans = [_plan_section(embedder, text) for text in texts]
    parallel_calls = 1 if isinstance(embedder, MiniLM) else PARALLEL_CALLS
    return _embed_accepted(embedder, plans, {} if vectors is None else vectors, parallel_calls)


def embed_in_turns(
    embedder: Embedder, texts: Sequence[str], sentences: Sentences, outlined: Set[str], vectors: Passages
) -> InTurns[list[Embedding | Refusal] | Refusal]:
    """Do the same as `embed_accepted_texts`, with a turn for each call of the embedder. `vectors` has those of
    the passages that need no call, and gets those of the others."""
    plans = [_plan_text(embedder, text, sentences.get(text), is_outlined=text in outlined) for text in texts]
    return (yield from _embed_accepted(embedder, plans, vectors, 1))


def _plan_text(embedder: Embedder, text: str, sentences: list[Span] | None, *, is_outlined: bool) -> _Plan:
    if is_outlined and sentences is None:
        text = write_outline(text)
        spans = [(0, len(text))]
    else:
        spans = split_passages(text, embedder.passage_tokens, embedder.count_tokens) + (sentences or [])
    return list(zip(spans, _read_parts(text, spans), strict=True))


def _plan_section(embedder: Embedder, text: str) -> _Plan:
    if clean_text(text).text != text or remove_control_characters(text) != text:  # A correction may have a secret.
        return _plan_text(embedder, text, None, is_outlined=False)
    return split_section(text, embedder.passage_tokens, embedder.count_tokens)


def _embed_accepted(
    embedder: Embedder, plans: Sequence[_Plan], vectors: Passages, parallel_calls: int
) -> InTurns[list[Embedding | Refusal] | Refusal]:
    embeddings = (yield from _embed_all(embedder, plans, vectors, parallel_calls)) if plans else []
    if not isinstance(embeddings, Refusal):
        return [*embeddings]
    if embeddings.reason is not Reason.INVALID:
        return embeddings
    if len(plans) == 1:
        return [embeddings]
    results: list[Embedding | Refusal] = []
    for half in (plans[: len(plans) // 2], plans[len(plans) // 2 :]):
        half_results = yield from _embed_accepted(embedder, half, vectors, parallel_calls)
        if isinstance(half_results, Refusal):
            return half_results
        results += half_results
    return results


def _embed_all(
    embedder: Embedder, plans: Sequence[_Plan], vectors: Passages, parallel_calls: int
) -> InTurns[list[Embedding] | Refusal]:
    distinct_parts = list(dict.fromkeys(part for plan in plans for _, part in plan if part not in vectors))
    calls = list(_split_calls(embedder, distinct_parts))
    for start in range(0, len(calls), parallel_calls):
        if start:
            yield
        if refusal := _call_embedder(embedder, calls[start : start + parallel_calls], vectors):
            return refusal
    return [
        Embedding(
            model=embedder.model,
            vector=_round(embedder, b"".join(vectors[part] for _, part in plan)),
            passages=tuple(span for span, _ in plan) if len(plan) > 1 else (),
        )
        for plan in plans
    ]


def _call_embedder(embedder: Embedder, calls: Sequence[list[str]], vectors: Passages) -> Refusal | None:
    """Make some calls at once, and keep the vectors of those that succeed. Return the first refusal."""
    if len(calls) == 1:
        results = [embedder.embed(calls[0])]
    else:
        with ThreadPoolExecutor(len(calls), "embed") as pool:
            results = list(pool.map(embedder.embed, calls))

    for call, rows in zip(calls, results, strict=True):
        if not isinstance(rows, Refusal):
            vectors.update(zip(call, (row.tobytes() for row in rows.astype(np.dtype("<f4"))), strict=True))
    return next((each for each in results if isinstance(each, Refusal)), None)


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
