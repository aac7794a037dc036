"""An embedder for any API that is compatible with OpenAI's `/v1/embeddings`.

Besides the limits of every API client, each request is limited in texts, characters and cost. A response is valid only
if it has one finite vector of the right width for each text.

APIs differ in how many texts they take at once, from ten to thousands. If a request is rejected or times out although
a probe with one short text succeeds, its texts are sent in halves. A text that is rejected alone is the cause itself.
They also differ in the encodings of vectors that they offer. If the probe is rejected too, it is sent with the other.
"""

import base64
import math
import threading
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from hashlib import sha256
from typing import Literal

import numpy as np
import orjson
import structlog

from engine.embedding.calibration import REFERENCE, Calibration, Vectors, measure_calibration
from engine.embedding.contract import Embedder, trace_embedding
from engine.embedding.late_calls import LateCalls, TimedCall
from engine.openai_api.client import ApiClient, ApiOptions
from engine.openai_api.failure import ApiNames, Failure
from engine.runtime import tracing
from engine.runtime.clock import Clock
from memql.errors import Problem, Reason, Refusal
from memql.text.cleaning import clean_text

log = structlog.get_logger(__name__)

CHARACTERS_PER_TOKEN = 3
"""For a conservative estimate: English has 4 to 5, other languages fewer."""
PASSAGE_TOKENS = 250
"""These models read thousands of tokens, but a vector of so many says little about a single sentence."""
BYTES_PER_NUMBER, EXTRA_BYTES = 32, 1_048_576
"""Limits for the size of a response: more than a number takes as text, and more than everything except the vectors
takes."""
EMPTY_TEXT = "."
"""Sent for a text without words, since the API refuses empty ones."""
SMALLER_BATCH_SECONDS = 3_600
"""Time for which the size of batches stays at one that the API has accepted after it rejected a larger one. It isn't
kept forever, since the cause may have been the length of those texts."""
_TEXTS_PER_WAIT = 16
"""A query that searches for many texts waits `read_seconds` for each so many."""
_NAMES = ApiNames(
    title="embedding API",
    code_prefix="EMBEDDER",
    table="embedding",
    key_variable="MEMQL_EMBEDDING_KEY",
    rejection_hint="check `embedding.model`, `embedding.dimensions` and `embedding.text_characters`",
)

_Encoding = Literal["float", "base64"]


@dataclass(frozen=True, slots=True, kw_only=True)
class EmbeddingApiOptions(ApiOptions):
    """The requested model and the limits of its use. The fields have the names of the settings in `[embedding]`, which
    describe them."""

    dimensions: int
    ask_dimensions: bool
    text_characters: int
    batch_texts: int
    batch_characters: int
    price: float
    spend: float
    query_prefix: str = ""
    document_prefix: str = ""
    read_seconds: float = 2.0


class RemoteEmbedder:
    """An embedding API at one address. Cheap to create: it imports and requests nothing until it is used. Safe to use
    from any thread."""

    reads_all_scripts = True

    def __init__(
        self, options: EmbeddingApiOptions, clock: Clock, key: str = "", sleep: Callable[[float], object] | None = None
    ) -> None:
        self._options, self._clock = options, clock
        identity = "\n".join((options.base_url.rstrip("/"), options.model, str(options.dimensions)))
        if options.document_prefix:  # Without one, the vectors stored before this setting existed stay valid.
            identity += f"\n{options.document_prefix}"
        self.digest = sha256(identity.encode()).hexdigest()
        self.model = f"openai/{options.model}@{self.digest[:12]}"
        self.width = options.dimensions
        self.passage_tokens = min(PASSAGE_TOKENS, options.text_characters // CHARACTERS_PER_TOKEN)
        self._client = ApiClient(_NAMES, options, clock, key, sleep)
        self._budget = _Budget(options)
        self._smaller_batch: tuple[int, float] | None = None
        """A number of texts below `batch_texts` that the API accepts, and until when it is used."""
        self._calibration: Calibration | None = None
        self._calibration_lock = threading.Lock()
        self._calibration_call: TimedCall[Calibration] | None = None
        self._late_calls = LateCalls(clock, options.read_seconds)
        self._encoding: _Encoding = "float"

    @property
    def spent(self) -> float:
        """The cost since this embedder was created, in the currency of `price`."""
        return self._budget.spent

    @property
    def is_symmetric(self) -> bool:
        return self._options.query_prefix == self._options.document_prefix

    @property
    def problem(self) -> Refusal | None:
        """Why no requests are sent at the moment, or None."""
        return self._client.problem

    @property
    def is_stalled(self) -> bool:
        """Whether texts that are being stored have waited for the API much longer than a read would."""
        return self._late_calls.is_stalled

    def warm(self) -> Refusal | None:
        """Load the client. This sends no request, since that would cost money."""
        client = self._client.load()
        return client.refusal if isinstance(client, Failure) else None

    def close(self) -> None:
        """Abandon all requests, and refuse further ones."""
        self._client.close()

    def count_tokens(self, texts: Sequence[str]) -> Sequence[int]:
        return [len(text) // CHARACTERS_PER_TOKEN + 1 for text in texts]

    def embed(self, texts: Sequence[str]) -> Vectors | Refusal:
        """Return the vectors of all texts or of none. What was embedded before a failure is discarded, but billed. If
        the API works and rejects one of the texts, the reason of the refusal is `INVALID`."""
        with self._late_calls.watch(sum(map(len, texts))):
            return self._embed(self._options.document_prefix, texts)

    def embed_queries(self, texts: Sequence[str]) -> Vectors | Refusal:
        return self._embed(self._options.query_prefix, texts)

    def calibrate(self) -> Calibration | Refusal:
        """Return the calibration, which is measured once. If the model or the API is not fit for that, it is that of
        the reference: memories must not wait for ever."""
        with self._calibration_lock:
            if self._calibration is None:
                result = measure_calibration(self.embed, self.embed_queries)
                if isinstance(result, Refusal) and result.reason is not Reason.INVALID:
                    return result
                if isinstance(result, Calibration):
                    log.info("embedder calibrated", model=self.model, **asdict(result))
                else:
                    problem = str(result or "the model doesn't tell similar English texts from unrelated ones")
                    log.warning("embedder not calibrated", model=self.model, problem=problem)
                    result = REFERENCE
                self._calibration = result
            return self._calibration

    def embed_in_time(self, texts: Sequence[str], *, are_queries: bool) -> Vectors | Refusal:
        """Return vectors for a read, or a refusal if they take longer than `read_seconds`."""
        self.warm()  # Importing the client takes a second or two, which is not the API's delay.
        prefix = self._options.query_prefix if are_queries else self._options.document_prefix
        turns = math.ceil(len(texts) / _TEXTS_PER_WAIT) if are_queries else 1
        call: TimedCall[Vectors] = self._late_calls.start(partial(self._embed, prefix, texts), turns)
        return self._late_calls.wait(call)

    def calibrate_in_time(self) -> Calibration | Refusal:
        """Return the calibration for a read. All reads together wait `read_seconds` for one measurement."""
        if self._calibration is not None:
            return self._calibration
        if self._calibration_call is None or self._calibration_call.future.done():
            self._calibration_call = self._late_calls.start(self.calibrate)
        return self._late_calls.wait(self._calibration_call)

    def _embed(self, prefix: str, texts: Sequence[str]) -> Vectors | Refusal:
        rows: list[Vectors] = []
        for batch in self._batches([prefix + clean_text(text).text for text in texts]):
            with trace_embedding(self.model, len(batch), is_remote=True):
                encoding = self._encoding
                result = self._client.retry(partial(self._embed_batch, batch, encoding))
                parts = self._recover(batch, result, encoding) if isinstance(result, Failure) else [result]
                if isinstance(parts, Failure):
                    tracing.mark_failure(parts.problem.code)
                    return parts.refusal
            rows += parts
        return np.concatenate(rows) if rows else np.empty((0, self.width), np.float32)

    def _recover(self, batch: list[str], failure: Failure, encoding: _Encoding) -> list[Vectors] | Failure:
        """Return the vectors of a batch that has failed, if it was too large or asked for the wrong encoding. Else
        return the cause."""
        parts = self._embed_halves(batch, failure, encoding)
        is_probe_rejected = isinstance(parts, Failure) and parts.is_text_fault and parts.reason is not Reason.INVALID
        if is_probe_rejected:
            encoding = "base64" if encoding == "float" else "float"
            if isinstance(self._probe(encoding), Failure):
                return parts
            self._encoding = encoding
            result = self._client.retry(partial(self._embed_batch, batch, encoding))
            if not isinstance(result, Failure):
                return [result]
            parts = self._embed_halves(batch, result, encoding)

        if not isinstance(parts, Failure):
            size = max(map(len, parts))
            self._smaller_batch = size, self._clock.monotonic() + SMALLER_BATCH_SECONDS
            hint = f"set `embedding.batch_texts` to {size:,}, or to the limit of this API"
            log.warning("embedding batch too large", texts=len(batch), problem=failure.problem.message, hint=hint)
        return parts

    def _probe(self, encoding: _Encoding) -> Vectors | Failure:
        return self._client.retry(partial(self._embed_batch, [EMPTY_TEXT], encoding, is_probe=True))

    def _embed_halves(self, batch: list[str], failure: Failure, encoding: _Encoding) -> list[Vectors] | Failure:
        if not _may_depend_on_texts(failure, batch):
            if self._client.should_ask_reason(failure):
                self._embed_batch([EMPTY_TEXT], encoding, is_probe=True)
            return failure
        # After each failure, since several in a row would open the circuit breaker.
        probe = self._probe(encoding)
        if isinstance(probe, Failure):
            return probe
        if len(batch) == 1:
            hint = "it may be too long for the model, or flagged by moderation; check `embedding.text_characters`"
            problem = _NAMES.problem("REFUSED", "the embedding API rejects this text, and accepts others", hint)
            return replace(failure, problem=problem, reason=Reason.INVALID)
        parts: list[Vectors] = []
        size, start = (len(batch) + 1) // 2, 0
        while part := batch[start : start + size]:
            result = self._client.retry(partial(self._embed_batch, part, encoding))
            smaller_parts = self._embed_halves(part, result, encoding) if isinstance(result, Failure) else [result]
            if isinstance(smaller_parts, Failure):
                return smaller_parts
            parts += smaller_parts
            size, start = max(map(len, smaller_parts)), start + len(part)
        return parts

    def _get_batch_size(self) -> int:
        size, until = self._smaller_batch or (0, 0.0)
        return size if size and self._clock.monotonic() < until else self._options.batch_texts

    def _batches(self, texts: Sequence[str]) -> Iterator[list[str]]:
        batch: list[str] = []
        characters = 0
        for text in texts:
            # Half of a surrogate pair is no character, and JSON can't contain one.
            content = text[: self._options.text_characters].encode("utf-8", "replace").decode()
            content = content if content.strip() else EMPTY_TEXT
            is_full = len(batch) >= self._get_batch_size() or characters + len(content) > self._options.batch_characters
            if batch and is_full:
                yield batch
                batch, characters = [], 0
            batch.append(content)
            characters += len(content)
        if batch:
            yield batch

    def _embed_batch(self, batch: list[str], encoding: _Encoding, *, is_probe: bool = False) -> Vectors | Failure:
        """Return the vectors of one batch, from one request."""
        options = self._options
        estimate = sum(map(len, batch)) // CHARACTERS_PER_TOKEN + len(batch)
        if failure := self._budget.reserve(estimate):
            return failure
        result = self._client.request(
            lambda client, headers: client.embeddings.with_streaming_response.create(
                input=batch,
                model=options.model,
                encoding_format=encoding,
                extra_body={"dimensions": options.dimensions} if options.ask_dimensions else None,
                extra_headers=headers,
            ),
            lambda body: _parse_response(body, len(batch), options.dimensions, estimate),
            EXTRA_BYTES + len(batch) * options.dimensions * BYTES_PER_NUMBER,
            is_probe=is_probe,
            is_blank=is_probe,
        )
        if isinstance(result, Failure):
            self._budget.settle(estimate, estimate if result.is_billed else 0)
            return result
        vectors, tokens = result
        self._budget.settle(estimate, tokens)
        return vectors


def embed_for_read(embedder: Embedder, texts: Sequence[str], *, are_queries: bool) -> Vectors | Refusal:
    """Return vectors of any embedder for a read, which can do without them if an API is late."""
    if isinstance(embedder, RemoteEmbedder):
        return embedder.embed_in_time(texts, are_queries=are_queries)
    return embedder.embed_queries(texts) if are_queries else embedder.embed(texts)


def calibrate_for_read(embedder: Embedder) -> Calibration | Refusal:
    """Return the calibration of any embedder for a read, which can do without it if an API is late."""
    return embedder.calibrate_in_time() if isinstance(embedder, RemoteEmbedder) else embedder.calibrate()


def _may_depend_on_texts(failure: Failure, batch: Sequence[str]) -> bool:
    """Return whether fewer or other texts might succeed. One text is never too much work for the timeout."""
    is_too_slow = failure.problem.code == "EMBEDDER_LATE" and len(batch) > 1
    return failure.is_text_fault or failure.is_forbidden or is_too_slow


class _Budget:
    """Keeps track of the cost, including the possible cost of requests in progress. Safe to use from any thread."""

    def __init__(self, options: EmbeddingApiOptions) -> None:
        self._options = options
        self._lock = threading.Lock()
        self.spent = self._reserved = 0.0

    def reserve(self, tokens: int) -> Failure | None:
        """Reserve the estimated cost of a request, or return a failure if it could exceed the limit."""
        cost = self._cost(tokens)
        with self._lock:
            if not cost or self.spent + self._reserved + cost <= self._options.spend:
                self._reserved += cost
                return None
        what = f"one more request could exceed `embedding.spend` ({self._options.spend:,.2f})"
        hint = f"{self.spent:,.4f} has been spent since the process started; raise `embedding.spend`, or restart"
        return Failure(Problem("EMBEDDER_SPEND", what, "embedding.spend", hint), Reason.LIMIT)

    def settle(self, reserved: int, tokens: int) -> None:
        """Replace a reservation with the actual cost."""
        with self._lock:
            self._reserved = max(0.0, self._reserved - self._cost(reserved))
            self.spent += self._cost(tokens)

    def _cost(self, tokens: int) -> float:
        return tokens * self._options.price / 1e6


def _parse_response(body: bytes, count: int, width: int, estimate: int) -> tuple[Vectors, int] | Failure:
    """Return the vectors of a response in the order of the texts, and the number of tokens that it reports."""
    try:
        response = orjson.loads(body)
    except orjson.JSONDecodeError:
        return _invalid_response("is not JSON", can_retry=True)
    data = response.get("data") if isinstance(response, dict) else None
    if not isinstance(data, list) or not all(isinstance(item, dict) for item in data):
        return _invalid_response("has no list of vectors")
    if len(data) != count:
        return _invalid_response(f"has {len(data):,} vectors for {count:,} texts")
    positions = [item.get("index", position) for position, item in enumerate(data)]
    rows = [_decode_vector(item.get("embedding")) for item in data]
    if sorted(position for position in positions if isinstance(position, int)) != list(range(count)):
        return _invalid_response("does not say which vector belongs to which text")
    for invalid in (row for row in rows if not isinstance(row, list) or len(row) != width):
        description = f"of {len(invalid):,} numbers" if isinstance(invalid, list) else "that are not lists"
        return _invalid_response(
            f"has vectors {description} instead of {width:,}", "set `embedding.dimensions` to the width of the model"
        )
    try:
        numbers = np.array(rows, np.float64)
    except ValueError, TypeError, OverflowError:
        return _invalid_response("has vectors that contain something other than numbers")
    with np.errstate(over="ignore", invalid="ignore"):
        lengths = np.linalg.norm(numbers, axis=1, keepdims=True)
    if not (np.isfinite(lengths) & (lengths > 0)).all():
        return _invalid_response("has a vector without a direction")
    vectors = np.empty((count, width), np.float32)
    vectors[np.array(positions, np.int64)] = numbers / lengths
    usage = response.get("usage")
    tokens = usage.get("total_tokens") if isinstance(usage, dict) else None
    return vectors, tokens if isinstance(tokens, int) and tokens >= 0 else estimate


def _decode_vector(value: object) -> object:
    """Return the numbers of a vector in base64, which has floats of 32 bits, and any other value as it is."""
    if not isinstance(value, str):
        return value
    try:
        return np.frombuffer(base64.b64decode(value, validate=True), "<f4").tolist()
    except ValueError:
        return value


def _invalid_response(
    problem_text: str, hint: str = "check that this is an API for embeddings", *, can_retry: bool = False
) -> Failure:
    problem = Problem("EMBEDDER_ANSWER", f"the response of the embedding API {problem_text}", "", hint)
    return Failure(problem, can_retry=can_retry, is_billed=True)
