"""MiniLM: similar texts have similar vectors, a vector depends on its text alone, and damaged files are not used."""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from importlib import metadata
from pathlib import Path

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.embedding import minilm
from engine.embedding.calibration_texts import CALIBRATION_TEXTS
from engine.embedding.minilm import MiniLM, Precision, check_files, has_fast_integer_products
from engine.embedding.minilm_models import ENGLISH, VOCABULARY, WEIGHTS
from memql.errors import Refusal
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.repository import ROOT

WORDS = "the boat that we hired leaks, so the crossing has to wait until somebody mends its old pump".split()


@pytest.fixture(scope="module", params=["int8", "float32"])
def model(request: pytest.FixtureRequest) -> MiniLM:
    new_model = MiniLM(MODEL, threads=1, precision=request.param)
    assert new_model.warm() is None
    assert new_model.precision == request.param
    return new_model


@pytest.fixture(autouse=True)
def delete_files(tmp_path: Path) -> Iterator[None]:
    """Delete the files of the test: pytest would keep 90 MB per test, for three runs."""
    yield
    shutil.rmtree(tmp_path, ignore_errors=True)


@pytest.fixture
def model_copy(tmp_path: Path) -> Path:
    """A copy of the model's directory that the test can damage."""
    folder = tmp_path / "model"
    shutil.copytree(MODEL, folder, ignore=shutil.ignore_patterns(".*"))
    return folder


def embed_texts(model: MiniLM, *texts: str) -> NDArray[np.float32]:
    vectors = model.embed(texts)
    assert not isinstance(vectors, Refusal), vectors
    return vectors


def error_code(result: object) -> str:
    assert isinstance(result, Refusal), result
    return result.problems[0].code


@needs_model
@pytest.mark.slow
def test_similar_texts_have_similar_vectors(model: MiniLM) -> None:
    """Unrelated texts don't: if padding counted as words, all texts would be similar."""
    tea, coffee, pump, pumps = embed_texts(
        model,
        "Ada only drinks tea.",
        "No coffee for Ada, she has tea.",
        "The pump leaks.",
        "Water comes out of the pump.",
    )
    assert tea @ coffee > 0.7
    assert pump @ pumps > 0.6
    assert abs(tea @ pump) < 0.15


@needs_model
@pytest.mark.slow
def test_vectors_have_unit_length_and_the_order_of_the_texts(model: MiniLM) -> None:
    """For any number of texts, each of any length."""
    texts = [" ".join(WORDS[: 1 + n % len(WORDS)]) + f" {n}" for n in range(90)]
    vectors = embed_texts(model, *texts)
    assert vectors.shape == (90, model.width)
    assert vectors.dtype == np.float32
    np.testing.assert_allclose(np.linalg.norm(vectors, axis=1), 1, atol=1e-6)
    for index in (0, 17, 89):
        assert np.array_equal(vectors[index], embed_texts(model, texts[index])[0])
    assert embed_texts(model).shape == (0, model.width)


@needs_model
@pytest.mark.slow
def test_vector_depends_on_its_text_alone(model: MiniLM) -> None:
    """To the last bit: alone, in batches of different sizes, and with two threads."""
    texts = [f"{WORDS[n % 17]} {WORDS[n % 13]} {WORDS[n % 11]}" for n in range(40)]
    one_batch = embed_texts(model, *texts)
    single_texts = np.concatenate([embed_texts(model, text) for text in texts])
    two_batches = np.concatenate([embed_texts(model, *texts[:7]), embed_texts(model, *texts[7:])])
    assert model.precision
    two_threads = embed_texts(MiniLM(MODEL, threads=2, precision=model.precision), *texts)
    assert np.array_equal(one_batch, single_texts)
    assert np.array_equal(one_batch, two_batches)
    assert np.array_equal(one_batch, two_threads)


@needs_model
@pytest.mark.slow
def test_both_precisions_give_vectors_of_one_space() -> None:
    """So vectors that were stored in one precision are searched in the other, and nothing is embedded again."""
    texts = [*(text for group in CALIBRATION_TEXTS for text in group), "", "🫖", " ".join(WORDS * 20)]
    quantized, floats = MiniLM(MODEL, 1, precision="int8"), MiniLM(MODEL, 1, precision="float32")
    assert (quantized.model, quantized.digest) == (floats.model, floats.digest)
    cosines = (embed_texts(quantized, *texts) * embed_texts(floats, *texts)).sum(axis=1)
    assert cosines.mean() > 0.997
    assert cosines.min() > 0.97


@needs_model
@pytest.mark.slow
def test_prepared_model_gives_the_same_vectors(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whether its file is missing, intact or torn."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    expected = embed_texts(MiniLM(MODEL, 1, precision="int8"), *WORDS)
    (file,) = (tmp_path / "memql").iterdir()
    written = file.stat()
    assert np.array_equal(embed_texts(MiniLM(MODEL, 1, precision="int8"), *WORDS), expected)
    assert file.stat().st_ino == written.st_ino
    os.truncate(file, written.st_size // 2)
    assert np.array_equal(embed_texts(MiniLM(MODEL, 2, precision="int8"), *WORDS), expected)
    assert file.stat().st_size == written.st_size


@needs_model
def test_quantized_weights_cannot_saturate_16_bits() -> None:
    """Processors without VNNI add two products of a weight and an input of up to 255 in 16 bits."""
    tokenize = minilm.load_tokenizer(MODEL / VOCABULARY)
    matrices = minilm._prepare_quantized_graph((MODEL / WEIGHTS).resolve(), ENGLISH, tokenize, None).matrices.values()
    largest = max(int(np.abs(matrix.astype(np.int16)).max()) for matrix in matrices)
    assert 0 < 2 * 255 * largest <= np.iinfo(np.int16).max


@pytest.mark.parametrize(
    ("extensions", "is_fast"),
    [
        ({"baseline": ["X86_V2"], "found": ["X86_V3"]}, True),
        ({"baseline": ["SSE3"], "found": ["AVX", "AVX2"]}, True),
        ({"baseline": ["ASIMD"], "found": ["ASIMDDP"]}, True),
        ({"baseline": ["X86_V2"], "not found": ["X86_V3"]}, False),
        ({"baseline": ["ASIMD"], "not found": ["ASIMDDP"]}, False),
    ],
)
def test_processors_with_fast_integer_products_are_recognized(
    extensions: dict[str, list[str]], is_fast: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "baseline" in np.show_config(mode="dicts")["SIMD Extensions"]
    monkeypatch.setattr(np, "show_config", lambda mode: {"SIMD Extensions": extensions})
    assert has_fast_integer_products() is is_fast


@needs_model
@pytest.mark.parametrize(
    ("extension", "keeps_recall", "tolerance", "expected"),
    [
        ("AVX2", True, minilm.QUANTIZED_TOLERANCE, "int8"),
        ("SSE3", True, minilm.QUANTIZED_TOLERANCE, "float32"),
        ("AVX2", False, minilm.QUANTIZED_TOLERANCE, "float32"),
        ("AVX2", True, 0, "float32"),
    ],
)
@pytest.mark.slow
def test_auto_uses_8_bits_only_where_they_work(
    extension: str, keeps_recall: bool, tolerance: float, expected: Precision, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Not on a processor that is slow at them, for a model that wasn't measured, or if they fail the self-test."""
    monkeypatch.setattr(np, "show_config", lambda mode: {"SIMD Extensions": {"found": [extension]}})
    monkeypatch.setattr(minilm, "QUANTIZED_TOLERANCE", tolerance)
    model = MiniLM(MODEL, published=replace(ENGLISH, keeps_recall_in_8_bits=keeps_recall))
    assert model.warm() is None
    assert model.precision == expected


@needs_model
@pytest.mark.slow
def test_only_the_beginning_of_a_long_text_is_embedded(model: MiniLM) -> None:
    """Its first 256 tokens. A text can have any length, which doesn't affect the time."""
    long_text = " ".join(WORDS * 100)
    long_vector, medium_vector, short_vector, huge_vector = embed_texts(
        model, long_text, " ".join(WORDS * 20), " ".join(WORDS * 5), long_text * 1_000
    )
    assert np.array_equal(long_vector, medium_vector)
    assert np.array_equal(long_vector, huge_vector)
    assert not np.array_equal(long_vector, short_vector)


@needs_model
@pytest.mark.parametrize("text", ["", "  \n\t", "\x00", "\ud800", "\N{ZERO WIDTH SPACE}", "🫖" * 400, "x" * 5_000])
def test_any_text_is_accepted(model: MiniLM, text: str) -> None:
    """Also a text without words, invalid Unicode, and a very long word."""
    vectors = embed_texts(model, text, "tea")
    np.testing.assert_allclose(np.linalg.norm(vectors, axis=1), 1, atol=1e-6)


@needs_model
@pytest.mark.slow
def test_concurrent_threads_load_the_model_once() -> None:
    """Each thread gets its own results."""
    shared = MiniLM(MODEL, threads=1)
    assert shared.state == "loading"
    texts = [f"{word} and {other}" for word in WORDS for other in WORDS[:4]]
    with ThreadPoolExecutor(8) as pool:
        rows: Sequence[NDArray[np.float32]] = list(pool.map(lambda text: embed_texts(shared, text)[0], texts))
    assert np.array_equal(np.stack(rows), embed_texts(shared, *texts))
    assert (shared.state, shared.problem) == ("ready", None)


def test_missing_model_is_reported_with_the_install_command(tmp_path: Path) -> None:
    """Both when its files are checked and when it is used."""
    assert error_code(check_files(tmp_path)) == "EMBEDDER_MISSING"
    refusal = MiniLM(tmp_path).embed(["tea"])
    assert error_code(refusal) == "EMBEDDER_MISSING"
    assert str(refusal).startswith(f"EMBEDDER_MISSING at {tmp_path}: ")
    assert "`memql embedder install`" in str(refusal)


@needs_model
def test_model_that_is_installed_later_is_loaded(tmp_path: Path) -> None:
    """This needs no restart."""
    model = MiniLM(tmp_path)
    assert error_code(model.warm()) == "EMBEDDER_MISSING"
    assert model.problem
    for name in (WEIGHTS, VOCABULARY):
        (tmp_path / name).symlink_to(MODEL / name)
    assert model.warm() is None
    assert model.state == "ready"


@needs_model
@pytest.mark.parametrize("name", [WEIGHTS, VOCABULARY])
def test_flipped_bit_is_detected(model_copy: Path, name: str) -> None:
    """In any file, by its digest."""
    with (model_copy / name).open("r+b") as file:
        file.seek(-100, 2)
        byte = file.read(1)
        file.seek(-100, 2)
        file.write(bytes([byte[0] ^ 1]))
    assert check_files(model_copy) is None
    model = MiniLM(model_copy)
    assert error_code(model.warm()) == "EMBEDDER_DAMAGED"
    assert error_code(model.embed(["tea"])) == "EMBEDDER_DAMAGED"
    assert name in str(model.problem)


@needs_model
def test_truncated_file_is_detected_when_the_files_are_checked(model_copy: Path) -> None:
    """By its size, before anything is loaded."""
    with (model_copy / WEIGHTS).open("r+b") as file:
        file.truncate(1_000)
    assert error_code(check_files(model_copy)) == "EMBEDDER_DAMAGED"


@needs_model
@pytest.mark.parametrize(
    ("precision", "table", "deviation"),
    [
        ("float32", "test_vector_starts", 2e-4),
        ("float32", "test_cosines", 2e-4),
        ("int8", "test_cosines", 0.07),
        ("auto", "test_vector_starts", float("nan")),
    ],
)
@pytest.mark.slow
def test_runtime_with_different_results_is_detected(precision: Precision, table: str, deviation: float) -> None:
    """The vectors of the test sentences must be the known ones."""
    rows = [list(row) for row in getattr(ENGLISH, table)]
    rows[2][3] += deviation
    refusal = MiniLM(MODEL, published=replace(ENGLISH, **{table: rows}), precision=precision).warm()
    assert error_code(refusal) == "EMBEDDER_UNSUPPORTED"
    assert "sentences with known vectors" in str(refusal)


@needs_model
@pytest.mark.slow
def test_tokenizer_with_different_results_is_detected() -> None:
    refusal = MiniLM(MODEL, published=replace(ENGLISH, test_tokens_crc=0)).warm()
    assert "sentences with known tokens" in str(refusal)


@needs_model
def test_missing_runtime_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "onnxruntime", None)
    assert error_code(MiniLM(MODEL).warm()) == "EMBEDDER_UNSUPPORTED"


@needs_model
def test_failure_of_a_package_is_reported_with_its_cause(monkeypatch: pytest.MonkeyPatch) -> None:
    """The message doesn't advise installing the model again, whose files are right."""
    monkeypatch.setattr("tokenizers.Tokenizer", object)
    message = str(MiniLM(MODEL).warm())
    assert "AttributeError: type object 'object' has no attribute 'from_str'" in message
    assert f"tokenizers {metadata.version('tokenizers')}" in message
    assert "embedder install" not in message


@needs_model
@pytest.mark.slow
def test_runtime_collects_no_telemetry(tmp_path: Path) -> None:
    """With telemetry, ONNX Runtime writes an id and a queue of events to the user's cache directory."""
    script = "import pathlib, sys; from engine.embedding.minilm import MiniLM; "
    script += "assert MiniLM(pathlib.Path(sys.argv[1]), precision='float32').warm() is None"
    environment = {name: value for name, value in os.environ.items() if name in {"PATH", "PYTHONPYCACHEPREFIX"}}
    subprocess.run(
        [sys.executable, "-c", script, MODEL], cwd=ROOT, env=environment | {"HOME": str(tmp_path)}, check=True
    )
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_large_libraries_are_imported_only_when_needed() -> None:
    """Choosing an embedder doesn't import them."""
    script = "import sys, server.config.embedder_choice, engine.embedding.minilm, engine.embedding.minilm_install; "
    script += "import engine.embedding.openai_compatible; "
    script += "print(sorted({'onnxruntime', 'tokenizers', 'openai', 'httpx2'} & set(sys.modules)))"
    command, root = [sys.executable, "-c", script], ROOT
    process = subprocess.run(command, cwd=root, check=False, capture_output=True, text=True)
    assert process.stdout == "[]\n", process.stderr
