"""MiniLM: small models for sentences that run on this machine, without a network or PyTorch. This is the only module
that uses ONNX Runtime and tokenizers.

The first 256 tokens of a text determine its vector of 384 numbers. The same text always has the same vector to the last
bit, whatever texts it is embedded with and on any number of threads, so that replayed and live data agree; another
processor may differ slightly. A text without words has the vector that the model assigns to an empty text.

The model multiplies in floats or, faster, in 8-bit integers. Both give vectors of one space, under one model name: the
two vectors of a text have a cosine of about 0.998.

Only the published files are accepted, identified by their digests. At each load, a few sentences with known vectors are
embedded: if ONNX Runtime, the tokenizer and this module no longer fit together, nothing is embedded.
"""

import hashlib
import os
import threading
import zlib
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.embedding import minilm_onnx
from engine.embedding.calibration import Calibration, Vectors
from engine.embedding.calibration_texts import CALIBRATION_TEXTS
from engine.embedding.contract import trace_embedding
from engine.embedding.minilm_models import ENGLISH, TEST_SENTENCES, VOCABULARY, WEIGHTS, PublishedModel
from engine.runtime.cache_files import read_cache_file, write_cache_file
from engine.runtime.priorities import Turn, current_turn
from engine.text.passages import PASSAGE_TOKENS, estimate_tokens
from memql.errors import Problem, Reason, Refusal, unavailable

if TYPE_CHECKING:
    from onnxruntime import InferenceSession

Tokenize = Callable[[str], list[int]]
Precision = Literal["auto", "int8", "float32"]

MAX_TOKENS = 256
"""Tokens of a text that are used."""
MAX_CHARACTERS = 32_768
"""Characters that are tokenized. In ordinary text, 256 tokens have fewer than 2,000."""
MAX_BATCH_TEXTS, MAX_BATCH_TOKENS = 32, 1_024
"""Texts, and their tokens, in one batch. Larger batches aren't faster, and 8,192 tokens would take 300 MB."""
TOKENS_PER_THREAD = 200
"""Tokens for which it is worth starting a thread. Each thread takes whole batches: sharing the small matrices of one
costs a sixth more processor time, and is hardly faster."""
SAMPLE_TEXTS = 18
"""Texts to which the rounding to 8 bits is fitted."""
DEFAULT_THREADS = 4
"""Maximum number of threads by default: the model is small, and the processors are shared."""

TOLERANCE = 1e-4
"""A thousand times the difference between processors, and a hundredth of the effect of one wrong token."""
QUANTIZED_TOLERANCE = 0.04
"""Several times the effect of rounding to 8 bits. It would hide a wrong token, so the tokens are checked too."""
FAST_INTEGER_EXTENSIONS = frozenset({"AVX2", "X86_V3", "ASIMDDP"})
"""numpy's names of the instructions without which 8-bit products aren't faster than floats."""


class MiniLM:
    """A model in one directory. Cheap to create: it is loaded once, when first needed. Safe for any thread."""

    width = minilm_onnx.WIDTH
    passage_tokens = PASSAGE_TOKENS
    is_symmetric = True

    def __init__(
        self, directory: Path, threads: int = 0, published: PublishedModel = ENGLISH, precision: Precision = "auto"
    ) -> None:
        """`threads` is the most threads for one call; 0 uses the available processors, up to `DEFAULT_THREADS`.
        The precision `auto` is int8 if that suits the model and the processor and passes the self-test."""
        self.directory = directory
        self.published = published
        self.digest = published.files[WEIGHTS].sha256
        self.model = f"{published.name.lower()}@{self.digest[:12]}"
        self.reads_all_scripts = published.reads_all_scripts
        self._threads = threads or min(DEFAULT_THREADS, _available_processors())
        self._precision: Precision = precision
        self._lock = threading.Lock()
        self._loaded: _LoadedModel | None = None
        self.problem: Refusal | None = None
        """Why the model could not be loaded, or None."""

    @property
    def has_weights(self) -> bool:
        """Whether the directory has the weights, even if they are damaged: then the model must be repaired, not
        ignored."""
        return (self.directory / WEIGHTS).exists()

    @property
    def state(self) -> Literal["loading", "ready", "failed"]:
        """Whether the model can be used. It is `loading` also before its first use, since callers wait then too."""
        return "ready" if self._loaded else "failed" if self.problem else "loading"

    @property
    def precision(self) -> Precision | None:
        """The precision that the model computes in, or None if it isn't loaded."""
        if self._loaded is None:
            return None
        return "int8" if self._loaded.is_quantized else "float32"

    def warm(self) -> Refusal | None:
        """Load the model if it isn't loaded yet. Return why that failed, or None."""
        loaded = self._load()
        return loaded if isinstance(loaded, Refusal) else None

    def load_tokenizer(self) -> Tokenize | None:
        """Load the model, which checks all its files, and return its tokenizer; None if that fails."""
        loaded = self._load()
        return None if isinstance(loaded, Refusal) else loaded.tokenize_text

    def count_tokens(self, texts: Sequence[str]) -> Sequence[int]:
        loaded = self._load()
        if isinstance(loaded, Refusal):
            return estimate_tokens(texts)  # `embed` says why.
        return [len(ids) - 2 for ids in loaded.tokenize(texts)]

    def embed(self, texts: Sequence[str]) -> Vectors | Refusal:
        with trace_embedding(self.model, len(texts)):
            loaded = self._load()
            return loaded if isinstance(loaded, Refusal) else loaded.embed(texts)

    def embed_queries(self, texts: Sequence[str]) -> Vectors | Refusal:
        return self.embed(texts)

    def calibrate(self) -> Calibration:
        return self.published.calibration

    def _load(self) -> _LoadedModel | Refusal:
        if self._loaded:
            return self._loaded
        with self._lock:
            if self._loaded:
                return self._loaded
            # A missing model may be installed while this runs; a damaged one stays damaged until the next start.
            if self.problem and self.problem.problems[0].code != "EMBEDDER_MISSING":
                return self.problem
            result = _load_model(self.directory, self._threads, self.published, self._precision)
            self.problem = result if isinstance(result, Refusal) else None
            self._loaded = None if isinstance(result, Refusal) else result
            return result


class _LoadedModel:
    """The model in memory. Its word embeddings are mapped from the file."""

    def __init__(self, session: InferenceSession, tokenize: Tokenize, is_quantized: bool, threads: int) -> None:
        self.is_quantized = is_quantized
        self._threads = threads
        self._session = session
        self.tokenize_text = tokenize

    def tokenize(self, texts: Sequence[str]) -> list[list[int]]:
        """Return the tokens of each text, with one that marks its start and one that marks its end."""
        # One by one: the threads of the tokenizer don't help here, and don't survive a fork.
        return [self.tokenize_text(text) for text in texts]

    def embed(self, texts: Sequence[str]) -> Vectors | Refusal:
        tokens = [ids if len(ids) <= MAX_TOKENS else [*ids[: MAX_TOKENS - 1], ids[-1]] for ids in self.tokenize(texts)]
        # In 8 bits, the texts of a batch would be rounded on a common scale.
        batches = list(_batches(tokens, 1 if self.is_quantized else MAX_BATCH_TEXTS))
        inputs = [np.array([tokens[index] for index in batch], np.int64) for batch in batches]
        threads = min(self._threads, len(batches), sum(map(len, tokens)) // TOKENS_PER_THREAD)
        embed_batch = partial(self._embed_batch, turn=current_turn())
        try:
            if threads > 1:
                with ThreadPoolExecutor(threads, "embed") as pool:
                    results = list(pool.map(embed_batch, inputs))
            else:
                results = list(map(embed_batch, inputs))
        except Exception:  # ONNX Runtime's exceptions have no class of their own
            return unavailable("EMBEDDER_FAILED", "the model could not embed a text", "check the free memory")
        vectors = np.empty((len(tokens), minilm_onnx.WIDTH), np.float32)
        for batch, rows in zip(batches, results, strict=True):
            vectors[batch] = rows
        return vectors

    def _embed_batch(self, ids: NDArray[np.int64], turn: Turn) -> Vectors:
        turn.give_way()
        (rows,) = self._session.run(None, {"ids": ids})
        # The mean isn't part of the graph; `minilm_onnx` says why.
        means = rows.reshape(*ids.shape, minilm_onnx.WIDTH).mean(axis=1)
        vectors: Vectors = means / np.linalg.norm(means, axis=1, keepdims=True)
        return vectors


def _batches(tokens: Sequence[Sequence[int]], max_texts: int) -> Iterator[list[int]]:
    """Iterate over batches of text indexes. The texts of a batch have equally many tokens; short texts come first."""
    by_length: dict[int, list[int]] = {}
    for index, ids in enumerate(tokens):
        by_length.setdefault(len(ids), []).append(index)
    for length, indexes in sorted(by_length.items()):
        step = max(1, min(max_texts, MAX_BATCH_TOKENS // length))
        yield from (indexes[start : start + step] for start in range(0, len(indexes), step))


def _truncate(text: str) -> str:
    """Return the text up to the maximum length, without single halves of surrogate pairs, which tokenizers reject."""
    return text[:MAX_CHARACTERS].encode("utf-8", "replace").decode()


def _load_model(
    directory: Path, threads: int, published: PublishedModel, precision: Precision
) -> _LoadedModel | Refusal:
    if refusal := check_installation(directory, published):
        return refusal
    if precision == "auto" and published.keeps_recall_in_8_bits and has_fast_integer_products():
        quantized = _open_model(directory, threads, published, is_quantized=True)
        if not isinstance(quantized, Refusal):
            return quantized
    return _open_model(directory, threads, published, is_quantized=precision == "int8")


def has_fast_integer_products() -> bool:
    """Return whether this processor multiplies matrices of 8-bit integers faster than those of floats."""
    extensions = np.show_config(mode="dicts").get("SIMD Extensions", {})
    return not FAST_INTEGER_EXTENSIONS.isdisjoint([*extensions.get("baseline", ()), *extensions.get("found", ())])


def _open_model(
    directory: Path, threads: int, published: PublishedModel, *, is_quantized: bool
) -> _LoadedModel | Refusal:
    try:
        tokenize = load_tokenizer(directory / VOCABULARY)
        session = open_session(directory, published, tokenize, is_quantized=is_quantized)
        loaded = _LoadedModel(session, tokenize, is_quantized, threads)
        return _self_test(loaded, published) or loaded
    except Exception as error:  # neither package has a class for what it raises
        return refuse_packages(error)


def open_session(
    directory: Path, published: PublishedModel, tokenize: Tokenize, adapter: minilm_onnx.Adapter | None = None,
    *, is_quantized: bool,
) -> InferenceSession:  # fmt: skip
    """Return a session of ONNX Runtime for the weights in a directory. Raise whatever that package raises."""
    # ONNX Runtime doesn't follow links out of the given folder, and model hubs store files as links.
    weights = (directory / WEIGHTS).resolve()
    if is_quantized:
        return _create_session(_prepare_quantized_graph(weights, published, tokenize, adapter), weights.parent)
    return _create_session(minilm_onnx.build_graph(weights, published.layers, adapter), weights.parent)


def _prepare_quantized_graph(
    weights: Path, published: PublishedModel, tokenize: Tokenize, adapter: minilm_onnx.Adapter | None
) -> minilm_onnx.Graph:
    """Return the graph in 8 bits from the cache, or else fit it to sample texts, which takes half a second."""
    texts = [tokenize(" ".join(row[number % 3 :])) for number, row in enumerate(CALIBRATION_TEXTS[:SAMPLE_TEXTS])]
    name = f"{published.name.lower()}{'.adapted' if adapter else ''}.int8"
    digests = published.files[WEIGHTS].sha256, adapter and adapter.digest
    version = repr((digests, weights.name, texts, Path(minilm_onnx.__file__).read_bytes()))
    if content := read_cache_file(name, version):
        return minilm_onnx.Graph.from_bytes(content)
    session = _create_session(minilm_onnx.build_sampling_graph(weights, published.layers, adapter), weights.parent)
    inputs = [{"ids": np.array([ids], np.int64)} for ids in texts]
    results = [session.run(None, it | {"segments": np.zeros_like(it["ids"])} if adapter else it) for it in inputs]
    samples = {output.name: np.concatenate(rows) for output, *rows in zip(session.get_outputs(), *results, strict=True)}
    del session, results
    graph = minilm_onnx.build_quantized_graph(weights, published.layers, samples, adapter)
    write_cache_file(name, version, graph.to_bytes())
    return graph


def _create_session(graph: minilm_onnx.Graph, folder: Path) -> InferenceSession:
    # Otherwise ONNX Runtime stores an id of this machine, and reports its use to its makers.
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    options.add_session_config_entry("session.model_external_initializers_file_folder_path", str(folder))
    # An arena would keep its peak size, and memory patterns don't repeat, since batches differ in shape.
    options.enable_cpu_mem_arena = options.enable_mem_pattern = False
    options.log_severity_level = 4
    if matrices := [onnxruntime.OrtValue.ortvalue_from_numpy(matrix) for matrix in graph.matrices.values()]:
        options.add_external_initializers(list(graph.matrices), matrices)  # the session copies them
    return onnxruntime.InferenceSession(graph.serialized, options, providers=["CPUExecutionProvider"])


def load_tokenizer(vocabulary: Path) -> Tokenize:
    """Load the tokenizer, without the padding and truncation that its file asks for."""
    import tokenizers

    definition = orjson.loads(vocabulary.read_bytes()) | {"padding": None, "truncation": None}
    tokenizer: Any = tokenizers.Tokenizer.from_str(orjson.dumps(definition).decode())
    # From version 1.0 of the package, only a compiled tokenizer encodes.
    encoder = tokenizer.compile() if hasattr(tokenizer, "compile") else tokenizer
    return lambda text: encoder.encode(_truncate(text)).ids


def _self_test(loaded: _LoadedModel, published: PublishedModel) -> Refusal | None:
    """Return a refusal if known sentences don't get their known tokens and vectors."""
    if zlib.crc32(str(loaded.tokenize(TEST_SENTENCES)).encode()) != published.test_tokens_crc:
        return _unsupported_refusal("sentences with known tokens get different ones")
    vectors = loaded.embed(TEST_SENTENCES)
    if isinstance(vectors, Refusal):
        return vectors
    starts = np.array(published.test_vector_starts)
    deviation = max(
        np.abs(vectors[:, : starts.shape[1]] - starts).max(),
        np.abs(vectors @ vectors.T - np.array(published.test_cosines)).max(),
    )
    # Written with `<=`, since the deviation may be NaN.
    if deviation <= (QUANTIZED_TOLERANCE if loaded.is_quantized else TOLERANCE):
        return None
    return _unsupported_refusal("sentences with known vectors get different ones")


def check_installation(directory: Path, published: PublishedModel = ENGLISH) -> Refusal | None:
    """Return None if the model is installed with every byte as published, or what is wrong."""
    digest_refusals = (check_digest(directory / name, name, published) for name in published.files)
    return check_files(directory, published) or next(filter(None, digest_refusals), None)


def check_files(directory: Path, published: PublishedModel = ENGLISH) -> Refusal | None:
    """Return a refusal if a file of the model is missing or has the wrong size."""
    for name, file in published.files.items():
        try:
            size = (directory / name).stat().st_size
        except OSError:
            hint = f"run `memql {published.install_command}`"
            problem = Problem("EMBEDDER_MISSING", "no embedder is installed", str(directory), hint)
            return Refusal(Reason.UNAVAILABLE, (problem,))
        if size != file.size:
            return _damaged_refusal(f"{directory / name} has {size:,} bytes instead of {file.size:,}", published)
    return None


def check_digest(file: Path, name: str, published: PublishedModel) -> Refusal | None:
    """Return a refusal if a file differs from the published one of that name. 90 MB take 0.1 s."""
    try:
        with file.open("rb") as opened:
            digest = hashlib.file_digest(opened, "sha256").hexdigest()
    except OSError:
        return _damaged_refusal(f"{file} can't be read", published)
    if digest == published.files[name].sha256:
        return None
    return _damaged_refusal(f"{file} is not the published file", published)


def _damaged_refusal(problem: str, published: PublishedModel) -> Refusal:
    hint = f"run `memql {published.install_command}`, then start again"
    return unavailable("EMBEDDER_DAMAGED", f"the embedder is not usable: {problem}", hint)


def refuse_packages(error: Exception) -> Refusal:
    """Return the refusal for what ONNX Runtime or the tokenizer has raised while a model was loaded."""
    return _unsupported_refusal(f"{type(error).__name__}: {' '.join(str(error).split())}")


def _unsupported_refusal(cause: str) -> Refusal:
    """The files are the published ones, so installing them again would not help: the cause is in the packages."""
    versions = " and ".join(f"{package} {_find_version(package)}" for package in ("onnxruntime", "tokenizers"))
    hint = "install other versions of these packages, or set `embedder` to none or to openai"
    return unavailable("EMBEDDER_UNSUPPORTED", f"the model can't be loaded with {versions}: {cause}", hint)


def _find_version(package: str) -> str:
    try:
        return metadata.version(package)
    except metadata.PackageNotFoundError:
        return "(not installed)"


def _available_processors() -> int:
    """Return the number of processors that this process may use, or of all if the system doesn't tell."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
