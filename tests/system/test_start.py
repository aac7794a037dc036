"""What a process of MemQL imports and compiles when it starts."""

import subprocess
import sys

import pytest

import memql
from engine.embedding.adapted_minilm import open_reader
from engine.embedding.minilm import MiniLM
from memql.client.local_server import LOG_FILE, find_program
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.repository import ROOT


def run_python(program, *arguments):
    return subprocess.check_output([sys.executable, "-B", "-c", program, *arguments], cwd=ROOT, text=True)


def test_imports_compile_hardly_any_of_the_lazy_patterns():
    program = """
import gc, server.http.serving, memql.text.lazy_pattern as lazy
print(*(each._compiled is None for each in gc.get_objects() if type(each) is lazy.LazyPattern))"""
    are_deferred = run_python(program).split()
    assert len(are_deferred) > 300
    assert are_deferred.count("False") <= 10


def test_command_imports_no_other_commands():
    program = "import sys, memql.__main__\ntry: memql.__main__.main()\nfinally: print(*sys.modules)"
    modules = set(run_python(program, "settings").split())
    assert "server.cli.settings" in modules
    assert not modules & {"server.cli.serve", "server.cli.import_", "server.cli.shell"}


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


@pytest.mark.slow
@needs_model
def test_reader_uses_the_tokenizer_of_the_embedder():
    embedder = MiniLM(MODEL)
    reader = open_reader(MODEL, embedder=embedder)
    assert reader.load() is None
    assert reader._load().encoder._tokenize is embedder.load_tokenizer()


@pytest.mark.slow
def test_server_imports_neither_the_client_nor_httpx(tmp_path):
    python, *launcher = find_program()
    with memql.open(tmp_path, program=[python, "-X", "importtime", *launcher]) as db:
        db.user("ann").context("What should I cook?")
    modules = set((tmp_path / LOG_FILE).read_text().split())
    assert "memql.directory_users" in modules
    assert not modules & {"memql.client", "httpx"}
