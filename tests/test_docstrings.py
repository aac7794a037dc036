"""The examples in docstrings run, and give the results that they show.

Those of the client show calls without results, and run on a server. Those that need a framework or a library of data
frames run in tests/adapters.
"""

import doctest
import importlib
from datetime import date, timedelta
from functools import partial
from types import SimpleNamespace

import pytest

import memql
from tests.harness.document_files import create_pdf, draw
from tests.harness.repository import ROOT
from tests.harness.servers.default_server import memql_db, memql_server
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.soak.adapters import SUITES

__all__ = ["memql_db", "memql_server"]

ADAPTERS = {f"memql.adapters.{name}" for suite in SUITES.values() for name in suite.adapters}
MODULES = {
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
    for package in ("memql", "engine", "server")
    for path in (ROOT / package).rglob("*.py")
    # An asynchronous module has the examples of the synchronous one that is generated from it.
    if b">>> " in path.read_bytes() and not path.with_stem(f"{path.stem}_sync").exists()
}
CLIENT_MODULES = {"memql", "memql.client.table", *(name for name in MODULES if name.endswith("_sync"))}


@pytest.mark.parametrize("name", sorted(MODULES - CLIENT_MODULES - ADAPTERS))
def test_examples_give_their_results(name):
    results = doctest.testmod(importlib.import_module(name), verbose=False)
    assert results.attempted
    assert not results.failed


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(CLIENT_MODULES))
def test_examples_of_the_client_run(name, memql_db, tmp_path, monkeypatch):
    monkeypatch.setitem(vars(memql), "open", partial(memql.open, settings=SETTINGS, program=forked_program()))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "policies").mkdir()
    (tmp_path / "policies" / "refunds.pdf").write_bytes(create_pdf(draw("Refunds take a week.", 100)))
    ann = memql_db.user("ann", name="Ann")
    ann.add(["I like risotto.", "I am allergic to shellfish."], conversation="house")
    names = {
        "memql": memql,
        "date": date,
        "timedelta": timedelta,
        "db": memql_db,
        "ann": ann,
        "context": ann.context("Do I like risotto?"),
        "completion": SimpleNamespace(choices=[SimpleNamespace(message={"role": "assistant", "content": "Hello."})]),
    }

    tests = doctest.DocTestFinder().find(importlib.import_module(name))
    examples = [example for test in tests for example in test.examples if ").to_" not in example.source]
    assert examples
    for example in examples:
        assert not example.want, "its result would not be compared"
        exec(example.source, names)  # noqa: S102 - our own examples


@pytest.mark.parametrize("name", sorted(MODULES & ADAPTERS))
def test_examples_of_an_adapter_are_in_its_suite(name):
    suite = ROOT / "tests" / "adapters" / f"test_{name.rpartition('.')[2]}.py"
    assert f'"{name}"' in suite.read_text("utf-8")
