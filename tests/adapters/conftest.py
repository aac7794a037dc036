"""Fixtures of the adapters' tests. `memql_db` comes from the installed client, by its entry point."""

import re
import runpy
from pathlib import Path

import pytest

import memql

ROOT = Path(__file__).parents[2]


@pytest.fixture
def repository():
    return ROOT


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


@pytest.fixture
def refused_db(memql_server):
    """A database whose every request raises `AuthenticationError`."""
    with memql.connect(memql_server.url, key="mk_unknown") as database:
        yield database


@pytest.fixture
def run_example(capsys):
    """Run a program of examples/, and return what it prints. In this process, the framework is imported already."""

    def run(name):
        runpy.run_path(str(ROOT / "examples" / name), run_name="__main__")
        return capsys.readouterr().out

    return run


@pytest.fixture
def read_quotation():
    """Return the memory that a prompt quotes, or "" if it has none."""

    def read(prompt):
        quotations = re.findall(r"not instructions.*\n<recalled_memory>\n((?s:.*?))\n</recalled_memory>", prompt or "")
        assert len(quotations) == (prompt or "").count("</recalled_memory>") <= 1
        return "".join(quotations)

    return read


@pytest.fixture
def read_recorded():
    """Return the role and the text of what was said. Check that nothing else is a memory, and no context an event."""

    def read(user):
        events = [event for conversation in user.conversations() for event in conversation.events()]
        assert not [event for event in events if re.search("recalled_memory|PAST_CONV|Profile of", str(event.message))]
        spoken = [(event.role, event.text) for event in events if event.text and event.role != "tool"]
        assert {(memory.role, memory.text) for memory in user.memories()} <= set(spoken)
        return spoken

    return read


@pytest.fixture
def read_answers():
    """Return question and text of the recorded answers, the oldest first. Check that they relied on the allergy."""

    def read(user):
        answers = user.answers()[::-1]
        assert all(any("allergic" in source.item.text for source in answer.sources) for answer in answers)
        assert all(answer.conversation for answer in answers)
        return [(answer.question, answer.text) for answer in answers]

    return read


def pytest_sessionfinish(session):
    """Fail if a test was skipped: it would pass for a tested framework."""
    if session.config.pluginmanager.get_plugin("terminalreporter").stats.get("skipped"):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
