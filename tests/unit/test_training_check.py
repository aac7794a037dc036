"""`./run train check` notices changed inputs and other weights."""

import io

import numpy as np
import pytest

from training import check


def save(**arrays):
    np.savez(file := io.BytesIO(), **arrays)
    return file.getvalue()


@pytest.mark.parametrize(
    ("stored", "fitted", "difference"),
    [
        (save(a=[3.0, 4.0], b=[1]), save(a=[3.0, 4.5], b=[1]), 0.1),
        (save(a=[3.0, 4.0]), save(a=[3.0]), np.inf),
        (b'{"a": 3.0, "b": -4.0}', b'{"a": 3.0, "b": 4.0}', 1.6),
        (b'{"b": 4.0}', b'{"a": 0.1, "b": 4.0}', 0.025),
    ],
    ids=["arrays", "shapes", "text", "a new name"],
)
def test_difference_is_relative_to_the_stored_weights(stored, fitted, difference):
    assert check.measure_difference(stored, fitted) == pytest.approx(difference)


@pytest.mark.parametrize("training", check.TRAININGS.values(), ids=check.TRAININGS)
def test_each_pattern_matches_a_file(training):
    assert [pattern for pattern in (*training.inputs, *training.outputs) if not check.list_files([pattern])] == []


def test_other_weights_are_reported_and_restored(tmp_path, monkeypatch):
    monkeypatch.setattr(check, "ROOT", tmp_path)
    (tmp_path / "run").write_text("#!/bin/sh\ncp data.txt weights.json\n")
    (tmp_path / "run").chmod(0o755)
    for name in ("data.txt", "weights.json"):
        (tmp_path / name).write_text('"a": 1.0')
    training = check.Training("train", ["data.txt"], ["weights.json"])
    digest = check.digest_inputs(training)
    assert check.check_training(training) == []
    (tmp_path / "data.txt").write_text('"a": 2.0')
    assert check.digest_inputs(training) != digest
    (problem,) = check.check_training(training)
    assert problem.startswith("weights.json differs by 100.0%")
    assert (tmp_path / "weights.json").read_text() == '"a": 1.0'
