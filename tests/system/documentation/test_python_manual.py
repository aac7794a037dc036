"""The examples of the manuals with the Python client run in order, and print what the pages show."""

from functools import partial

import pytest

import memql
from tests.harness.manual.pages import read_examples
from tests.harness.manual.printed_lines import find_missing_line
from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import SETTINGS, forked_program

READERS = {
    "agent": (("guides/agent.md", "reference/python.md"), 8),
    "provenance": (("guides/provenance.md",), 3),
    "documents": (("guides/documents.md",), 5),
    "own graph": (("guides/own-graph.md",), 3),
    "graph algorithms": (("guides/graph-algorithms.md",), 3),
    "sharing": (("guides/users.md",), 2),
    "steering": (("guides/steering.md",), 6),
    "state": (("guides/state.md",), 2),
    "forgetting": (("guides/forgetting.md",), 1),
    "tool calls": (("guides/tool-calls.md",), 7),
    "tools": (("guides/tools.md",), 3),
    "analytics": (("guides/analytics.md",), 2),
}
"""The pages that one reader follows, in this order and in one program, and the number of their examples."""


@pytest.mark.parametrize(("pages", "example_count"), READERS.values(), ids=READERS.keys())
def test_examples_print_the_documented_output(pages, example_count, tmp_path, monkeypatch, capsys):
    monkeypatch.setitem(vars(memql), "open", partial(memql.open, settings=SETTINGS, program=forked_program()))
    monkeypatch.chdir(tmp_path)
    names, count = {}, 0
    for part in "".join((ROOT / "docs" / page).read_text() for page in pages).split("```python\n")[1:]:
        code, _, rest = part.partition("```\n\n")
        exec(code, names)  # noqa: S102 - the code of the manual
        expected = rest.partition("\n\n")[0]
        assert expected.startswith("    "), f"the page shows no output of:\n{code}"
        assert not find_missing_line(expected, capsys.readouterr().out)
        count += 1
    assert count == example_count


def test_turn_of_the_agent_guide(monkeypatch, capsys):
    monkeypatch.setitem(vars(memql), "open", partial(memql.open, settings=SETTINGS, program=forked_program()))
    program, output, *_ = read_examples("guides/agent.md")
    exec(program, {})  # noqa: S102 - the code of the manual
    assert capsys.readouterr().out == output
