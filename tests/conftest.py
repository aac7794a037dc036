"""Command-line options and environment of the test suite."""

import gc
import importlib
import logging
import os
import shutil
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from functools import cache, lru_cache
from itertools import chain
from pathlib import Path

import httpx
import pytest
import structlog
import typer.testing

from server.codegen.graphql_clients import operations
from tests.harness import example_counts
from tests.harness.quick_tier import is_quick, may_have_quick_tests
from tests.harness.servers.deadlines import lengthen_deadlines
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.ssl_contexts import share_default_context

# pytest-xdist sets a width for its workers, by which `memql` would wrap its tables.
os.environ.pop("COLUMNS", None)

# As in `memql`: by default, tests would spend much of their time searching for cycles in the memory of a large program.
gc.set_threshold(200_000, 50, 100)

# Typer's runner would build all commands of `memql` anew for each call, which takes longer than most of them run.
typer.testing._get_command = cache(typer.testing._get_command)

# Each call of `memql codegen` would parse and validate the same schema again, which takes a second.
operations.parse_schema = lru_cache(maxsize=4)(operations.parse_schema)

share_default_context(httpx)
lengthen_deadlines()


MEMORY = "/dev/shm"
"""Linux keeps the files of this directory in memory."""

# Most tests write to the journal, which waits for the disk after each commit. This would take minutes.
# Some tests create programs, which can't run there in Docker by default.
if (
    "TMPDIR" not in os.environ
    and os.access(MEMORY, os.W_OK)
    and shutil.disk_usage(MEMORY).free > 8 * 2**30
    and not os.statvfs(MEMORY).f_flag & os.ST_NOEXEC
):
    os.environ["TMPDIR"] = tempfile.tempdir = MEMORY


collect_ignore = ["adapters"]
"""Their frameworks are not installed here: `./run test-adapters` runs them in environments of their own."""

SLOW_FOLDERS = ("tests/console/", "tests/system/")
"""Their tests use a browser, npm, the documents or real processes. Elsewhere, slow tests have the marker `slow`."""
LONGEST_FIRST = ("tests/system/", "tests/cluster/", "tests/console/", "tests/laws/", "tests/server/")


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    """Choose the number of random examples and their seeds, before Hypothesis reads its options."""
    is_full = config.getoption("--full")
    if is_full or config.getoption("--all-examples"):
        percent = example_counts.FULL_PERCENT
    elif _select_tiers(config) == {False}:
        percent = example_counts.QUICK_PERCENT
    else:
        percent = example_counts.ORDINARY_PERCENT

    example_counts.configure_examples(percent, has_new_seeds=is_full)
    config.option.hypothesis_seed = example_counts.read_first_seed() or config.option.hypothesis_seed


def pytest_report_header() -> str:
    return example_counts.describe_examples()


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """List the slowest files, with the time of their fixtures."""
    if not (count := config.getoption("--slowest-files")):
        return

    seconds = Counter()
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            seconds[report.nodeid.partition("::")[0]] += report.duration

    terminalreporter.section(f"slowest {count} of {len(seconds)} files, of {seconds.total():,.0f} s in all")
    for path, duration in seconds.most_common(count):
        terminalreporter.line(f"{duration:6.1f} s  {path}")


def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Return the number of processes for `--numprocesses auto`: one more than processors, since tests often wait.
    Further ones make a run slower. The tests of a single file would all run in one of them."""
    files = {argument.partition("::")[0] for argument in config.args}
    if len(files) == 1 and files.pop().endswith(".py"):
        return 0
    return (os.cpu_count() or 1) + 1


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Don't even import the files whose tests would all be deselected."""
    if True in _select_tiers(config):
        return None
    return None if may_have_quick_tests(collection_path.relative_to(config.rootpath).as_posix()) else True


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Select the tier. Begin with the longest tests: short ones keep the processors busy at the end."""
    for item in items:
        programs = list(item.iter_markers("needs_program"))
        if programs or item.nodeid.startswith(SLOW_FOLDERS):
            item.add_marker(pytest.mark.slow)
        if item.get_closest_marker("installation") and not (config.getoption("--full") or _has_paths(config)):
            item.add_marker(pytest.mark.skip(reason="this installation is left to --full"))
        for name, how_to_install in (marker.args for marker in programs):
            if shutil.which(name) is None:
                item.add_marker(pytest.mark.skip(reason=f"{name} is not installed: {how_to_install}"))
    tiers = _select_tiers(config)
    deselected = {item for item in items if _is_in_slow_tier(item) not in tiers}
    config.hook.pytest_deselected(items=list(deselected))
    items[:] = sorted((item for item in items if item not in deselected), key=_rank_by_folder)
    if config.getoption("--reverse"):
        # Unlike a shuffle, this swaps every pair of tests, and keeps those of a shared fixture together.
        items.reverse()


def _is_in_slow_tier(item: pytest.Item) -> bool:
    return not is_quick(item.nodeid, is_marked_slow=item.get_closest_marker("slow") is not None)


def _select_tiers(config: pytest.Config) -> set[bool]:
    """Return the tiers that run; true is the slow one. Whoever names files or folders gets all of their tests."""
    if config.getoption("--slow"):
        return {True}
    return {False, True} if _is_long_run(config) or _has_paths(config) else {False}


def _has_paths(config: pytest.Config) -> bool:
    return config.args_source is pytest.Config.ArgsSource.ARGS


def _is_long_run(config: pytest.Config) -> bool:
    return any(map(config.getoption, ("--slow", "--all", "--full")))


def _rank_by_folder(item: pytest.Item) -> list[bool]:
    return [not item.nodeid.startswith(folder) for folder in LONGEST_FIRST]


def pytest_collection_finish(session: pytest.Session) -> None:
    """Import LanceDB before the tests that use stores. It takes some seconds, for which no read would wait."""
    if any("tests/unit/" not in item.nodeid for item in session.items) and not session.config.option.collectonly:
        from engine.database.projections.vectors.table import import_libraries

        if _is_long_run(session.config):
            share_default_context(importlib.import_module("httpx2"))
            _preload_models()
        import_libraries()
    gc.freeze()  # The modules and the tests stay to the end, so no search for cycles needs to visit them.


def _preload_models() -> None:
    """Start the fork server with the models, before a test's variables can name other ones."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TEST_PRELOAD", "1")
        shared_fork_server().start("server.cli", "--version", stdout=subprocess.DEVNULL).wait()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--all", action="store_true", help="run all tests, not only the quick tier")
    parser.addoption("--slow", action="store_true", help="run only the tests outside the quick tier")
    parser.addoption("--full", action="store_true", help="run all tests with all random examples, from new seeds")
    parser.addoption("--all-examples", action="store_true", help="try all random examples, from the fixed seeds")
    parser.addoption("--slowest-files", type=int, default=0, metavar="N", help="list the N files that take longest")
    parser.addoption("--reverse", action="store_true", help="run the tests backwards, to find those that need others")
    parser.addoption(
        "--rewrite", action="store_true", help="write the current results into the cases and manuals, for review"
    )


@pytest.fixture(autouse=True)
def restore_logging() -> Iterator[None]:
    """Restore the logging of the process after each test: commands configure it for themselves, and many run in one
    process here."""
    root = logging.getLogger()
    handlers, level = root.handlers[:], root.level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)
    logging.captureWarnings(False)
    _reset_structlog()


def _reset_structlog() -> None:
    """Restore the defaults, but with plain tracebacks: drawing one with its source and variables takes seconds."""
    structlog.reset_defaults()
    *processors, _ = structlog.get_config()["processors"]
    renderer = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
    structlog.configure(processors=[*processors, renderer])
