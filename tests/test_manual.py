"""Rules for the manual: what is generated is current, links lead somewhere, and no page is an orphan. The examples of
the pages run in tests/system/documentation.

./run test tests/test_manual.py --rewrite
writes the references and the lists of contents anew.
"""

import inspect
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from graphql import build_schema, parse, validate

from memql.errors import Refusal
from server.config.settings import Settings, load_settings
from tests.harness.manual.client_reference import CLASSES, list_methods
from tests.harness.manual.generated_blocks import BLOCK, CONTENTS, GENERATORS, update_page
from tests.harness.manual.pages import Example, find_examples, find_headings, find_links, read_examples
from tests.harness.repository import ROOT, TEXT_SUFFIXES, files, report

DOCS = ROOT / "docs"
PAGES = (*sorted(DOCS.rglob("*.md")), ROOT / "CONTRIBUTING.md")
SOURCE_SUFFIXES = TEXT_SUFFIXES | {".graphql", ".mjs", ".json", ".conf", ".service"}
PAGE_PATH = re.compile(r"(?<![\w/-])(?:\.\./)*(docs/[\w/-]+\.md(?:#[\w-]+)?)")
"""The path of a page in any text, such as an error message or a comment."""
PAGE_NAME = re.compile(r"(?<![\w/-])[A-Z][A-Z_]+\.md\b")
"""A page that is named without its folder."""


def find_link_problem(folder: Path, page: Path, target: str) -> str | None:
    """Return why a link of `page` that is relative to `folder` leads nowhere, or None if it resolves."""
    name, _, anchor = target.partition("#")
    path = folder / name if name else page
    if not path.exists():
        return f"{page}: there is no file {target}"
    if anchor and anchor not in {heading.anchor for heading in find_headings(path.read_text("utf-8"))}:
        return f"{page}: there is no heading {target}"
    return None


def test_generated_blocks_are_current(request: pytest.FixtureRequest) -> None:
    """The references have every command, setting, call, function and code, and long pages have their contents."""
    outdated = {path: text for path in PAGES if (text := update_page(page := path.read_text("utf-8"))) != page}
    if not request.config.getoption("--rewrite"):
        report(f"{path} is out of date: run ./run test tests/test_manual.py --rewrite" for path in outdated)
    for path, text in outdated.items():
        path.write_text(text, "utf-8")


def test_every_reference_is_on_one_page() -> None:
    names = [block["name"] for path in PAGES for block in BLOCK.finditer(path.read_text("utf-8"))]
    assert sorted(name for name in names if name != CONTENTS) == sorted(GENERATORS)


def test_calls_of_the_python_client_describe_each_parameter() -> None:
    report(
        f"the docstring of {method.__qualname__} doesn't describe `{name}`"
        for owner in CLASSES.values()
        for method in list_methods(owner)
        for name in inspect.signature(method).parameters
        if name != "self" and f"`{name}`" not in (method.__doc__ or "")
    )


def test_links_resolve() -> None:
    report(
        find_link_problem(path.parent, path, target)
        for path in files(ROOT)
        if path.suffix == ".md"
        for target in find_links(path.read_text("utf-8"))
    )


def test_pages_that_sources_name_exist() -> None:
    """Error messages, help texts and comments name a page by its path from the root of the repository."""
    page_names = {path.name for path in files(ROOT) if path.suffix == ".md"}

    def find_problems(path: Path) -> Iterator[str | None]:
        if ".md" in (text := path.read_text("utf-8")):
            yield from (find_link_problem(ROOT, path, target) for target in PAGE_PATH.findall(text))
            yield from (f"{path}: there is no page {name}" for name in set(PAGE_NAME.findall(text)) - page_names)

    sources = (path for path in files(ROOT) if path.suffix in SOURCE_SUFFIXES)
    report(problem for path in sources for problem in find_problems(path))


def test_every_page_can_be_reached_from_the_index() -> None:
    reached: set[Path] = set()
    waiting = [(DOCS / "README.md").resolve()]
    while waiting:
        if (page := waiting.pop()) not in reached and page.suffix == ".md" and page.is_file():
            reached.add(page)
            targets = find_links(page.read_text("utf-8"))
            waiting += [(page.parent / target.partition("#")[0]).resolve() for target in targets]
    report(f"no link leads to {path}: add it to docs/README.md" for path in PAGES if path.resolve() not in reached)


def list_examples(language: str) -> list[Example]:
    return [each for path in PAGES for each in find_examples(path.read_text("utf-8")) if each.language == language]


@pytest.mark.parametrize("example", list_examples("toml"), ids=lambda example: example.section)
def test_settings_of_the_manual_load(example: Example, tmp_path: Path) -> None:
    (tmp_path / "memql.toml").write_text(example.text, "utf-8")
    loaded = load_settings({}, {}, tmp_path)
    assert not isinstance(loaded, Refusal), loaded
    assert loaded.settings != Settings()


def test_operations_of_the_manual_are_valid() -> None:
    """Also those that no test sends, such as subscriptions. The guides to type definitions have their own schemas."""
    schema = build_schema((ROOT / "schema.graphql").read_text("utf-8"))
    typed = [*read_examples("guides/typed-graph.md"), *read_examples("guides/named-nodes.md")]
    typed += [*read_examples("guides/own-operations.md"), *read_examples("guides/extraction.md")]
    typed += [*read_examples("tutorial.md"), *read_examples("guides/browser.md")]
    typed += [text for text in read_examples("guides/webhooks.md") if text.startswith("type ")]
    texts = [example.text for example in list_examples("graphql") if example.text not in typed]
    assert texts
    report(f"{error.message}:\n{text}" for text in texts for error in validate(schema, parse(text)))


def test_every_page_with_examples_is_read_by_a_test() -> None:
    """The pages in `internals` have drawings, and no examples."""
    tests = "".join(
        path.read_text("utf-8") for path in (ROOT / "tests").rglob("test_*.py") if path.name != "test_manual.py"
    )
    pages = [DOCS / "start.md", *DOCS.glob("guides/*.md"), *DOCS.glob("reference/*.md")]
    unread = {
        name
        for page in pages
        if any(find_examples(page.read_text("utf-8")))
        and f'{(name := page.relative_to(DOCS).as_posix())}"' not in tests
    }
    assert unread == {"reference/performance.md"}, "it needs a data set and other systems"


# The rules can fail


@pytest.mark.parametrize(
    ("target", "resolves"),
    [
        ("a.md#use-open-or-not", True),
        ("#use-open-or-not-1", True),
        ("b.md", False),
        ("a.md#comment", False),
        ("#use-open-or-not-2", False),
    ],
)
def test_a_broken_link_is_found(target: str, resolves: bool, tmp_path: Path) -> None:
    page = tmp_path / "a.md"
    page.write_text("# Use `open`, or not?\n\n```sh\n# comment\n```\n\n## Use open, or not\n")
    assert (find_link_problem(tmp_path, page, target) is None) == resolves


def test_links_in_tables_are_found_but_not_those_in_code() -> None:
    page = "`[a](code.md)` [b](https://example.org) ![c](c.png)\n\n| d |\n|---|\n| [e](e.md#f) |\n"
    assert list(find_links(page)) == ["c.png", "e.md#f"]


def test_a_long_page_gets_contents_that_follow_its_headings() -> None:
    short_page = "# Title\n\n## A\n\n### A 1\n\n## B\n\n## C\n"
    assert update_page(short_page) == short_page
    page = update_page(short_page + "text\n" * 100)
    assert "- [A](#a): [A 1](#a-1)\n- [B](#b)\n- [C](#c)\n<!-- end -->\n\n## A\n" in page
    assert update_page(page) == page
    assert "- [D](#d)\n" in update_page(page.replace("## C", "## D"))
