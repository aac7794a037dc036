"""A cache file is used only as it was written, and a cache that can't be written is no error."""

import os

import pytest

from engine.runtime.cache_files import read_cache_file, write_cache_file


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    write_cache_file("model", "1", b"weights")
    assert read_cache_file("model", "1") == b"weights"
    return tmp_path / "memql" / "model"


def test_other_version_is_ignored(file):
    assert read_cache_file("model", "2") is None


def test_torn_or_changed_file_is_ignored(file):
    content = file.read_bytes()
    for damaged in (*(content[:size] for size in range(len(content))), content.replace(b"w", b"h")):
        file.write_bytes(damaged)
        assert read_cache_file("model", "1") is None


def test_file_that_others_can_write_is_ignored(file):
    file.chmod(0o620)
    assert read_cache_file("model", "1") is None


def test_cache_of_another_account_is_left_alone(file, monkeypatch):
    monkeypatch.setattr(os, "geteuid", lambda: file.stat().st_uid + 1)
    assert read_cache_file("model", "1") is None
    write_cache_file("other", "1", b"weights")
    assert list(file.parent.iterdir()) == [file]


def test_unwritable_cache_is_no_error(file, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(file))
    write_cache_file("model", "1", b"weights")
    assert read_cache_file("model", "1") is None


def test_reader_keeps_the_whole_file_while_it_is_replaced(file):
    with file.open("rb", buffering=0) as reader:
        write_cache_file("model", "1", b"others")
        assert reader.read().endswith(b"weights")
