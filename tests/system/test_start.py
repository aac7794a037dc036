"""What a process of MemQL imports and compiles when it starts."""

import os
import subprocess
import sys

import pytest

import memql
from memql.client.local_server import LOG_FILE, find_program
from tests.harness.parser_model import needs_parser
from tests.harness.repository import ROOT

MODULE = """
import dataclasses, re
DATE = re.compile(r"(?P<year>\\d{4})-(may|june)", re.IGNORECASE)
@dataclasses.dataclass(frozen=True)
class Trip:
    days: int = DAYS
"""
PROGRAM = """
import re
from server import code_cache
code_cache.install()
from trips import DATE, Trip
re.compile("Zelda")
code_cache.save()
match = DATE.search("in 2026-May")
print(Trip(), match["year"], match[2], match.lastgroup)
"""


def run_python(program, *arguments, **variables):
    environment = os.environ | {name: str(value) for name, value in variables.items()}
    return subprocess.check_output(
        [sys.executable, "-B", "-c", program, *arguments], cwd=ROOT, env=environment, text=True
    )


def test_compiled_code_is_reused_and_has_nothing_from_after_the_imports(tmp_path):
    def run(days):
        (tmp_path / "trips.py").write_text(MODULE.replace("DAYS", str(days)))
        assert run_python(PROGRAM, PYTHONPATH=tmp_path, XDG_CACHE_HOME=tmp_path) == f"Trip(days={days}) 2026 May None\n"

    run(days=1)
    (file,) = (tmp_path / "memql").iterdir()
    content, inode = file.read_bytes(), file.stat().st_ino
    assert [word in content for word in (b"may|june", b"days", b"Zelda")] == [True, True, False]
    run(days=2)
    assert file.stat().st_ino == inode
    file.write_bytes(content[:-10])
    run(days=3)


def test_command_imports_no_other_commands():
    program = "import sys, memql.__main__\ntry: memql.__main__.main()\nfinally: print(*sys.modules)"
    modules = set(run_python(program, "settings").split())
    assert "server.cli.settings" in modules
    assert not modules & {"server.cli.serve", "server.cli.import_", "server.cli.shell"}


@pytest.mark.slow
def test_second_server_leaves_the_cache_as_it_is(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    memql.open(settings={"embedder": "none"}).close()
    (file,) = (tmp_path / "memql").iterdir()
    written_at = file.stat().st_mtime_ns
    memql.open(settings={"embedder": "none"}).close()
    assert file.stat().st_mtime_ns == written_at


@pytest.mark.slow
@needs_parser
def test_program_that_only_reads_never_imports_spacy(tmp_path):
    python, *launcher = find_program()
    options = {"program": [python, "-X", "importtime", *launcher], "settings": {"fact_extractor": "parser"}}
    log = tmp_path / LOG_FILE
    with memql.open(tmp_path, **options) as db:
        db.user("ann").add("I am allergic to peanuts.")
        assert db.user("ann").facts()
    assert " spacy\n" in log.read_text()
    assert "spacy.cli" not in log.read_text()
    log.unlink()
    with memql.open(tmp_path, **options) as db:
        ann = db.user("ann")
        assert "peanuts" in ann.context("What should I cook?").text
        assert ann.search("peanuts")
        assert ann.facts()
    assert "spacy" not in log.read_text()
