"""Where freed memory may get into a graph's file, the server, `memql doctor` and each erasure say so."""

import subprocess
from pathlib import Path

import jwt
import pytest

import memql
from server.installation import PROGRAM

JEMALLOC = str(next(Path("/usr/lib").glob("*/libjemalloc.so.2"), ""))


@pytest.mark.skipif(not JEMALLOC, reason="jemalloc is not installed: apt-get install libjemalloc2")
@pytest.mark.parametrize(
    ("library", "options", "warns"),
    [("", "", False), (JEMALLOC, "", True), (JEMALLOC, "junk:alloc", False)],
    ids=["glibc", "jemalloc", "jemalloc that fills new memory"],
)
def test_warnings_follow_the_effect_of_the_allocator(tmp_path, monkeypatch, library, options, warns):
    variables = {
        "LD_PRELOAD": library,
        "MALLOC_CONF": options,
        "MEMQL_EMBEDDER": "none",
        "MEMQL_FACT_EXTRACTOR": "rules",
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    data, receipt = tmp_path / "data", tmp_path / "receipt"

    def run(*arguments):
        return subprocess.run([*PROGRAM, *arguments, "--data", data], capture_output=True, text=True, check=False)

    with memql.open(data) as db:
        erasure = run("erase", db.user("ann").remember("Quibble").id, "--yes", "--receipt", receipt)
        notice = db.user("ann").erase(db.user("ann").remember("Quobble").id).notice
    assert erasure.returncode == 0, erasure.stderr
    claims = jwt.decode(receipt.read_text().strip(), options={"verify_signature": False})
    texts = (data / "server.log").read_text(), run("doctor").stdout, erasure.stderr, claims["not_covered"], notice
    assert ["fragments" in text for text in texts] == [warns] * len(texts)
