"""Fill the generated blocks of a page: the text between `<!-- generated: NAME -->` and `<!-- end -->`."""

import re
from collections.abc import Callable, Mapping

from tests.harness.manual.cli_reference import format_commands
from tests.harness.manual.client_reference import format_calls
from tests.harness.manual.language_reference import format_error_codes, format_fixed_limits, format_functions
from tests.harness.manual.pages import find_headings
from tests.harness.manual.partition_reference import format_partition_rules
from tests.harness.manual.settings_reference import format_settings

GENERATORS: Mapping[str, Callable[[], str]] = {
    "commands": format_commands,
    "settings": format_settings,
    "calls": format_calls,
    "functions": format_functions,
    "codes": format_error_codes,
    "partitions": format_partition_rules,
    "limits": format_fixed_limits,
}
BLOCK = re.compile(r"^<!-- generated: (?P<name>\w+) -->\n.*?^<!-- end -->\n", re.DOTALL | re.MULTILINE)
CONTENTS = "contents"
LONG_PAGE_LINES = 100
"""A page with more lines, about two screens, gets a list of contents if it has at least three sections."""


def update_page(page: str) -> str:
    """Return the page with current blocks. A long page without a list of contents gets one before its first section."""
    page = BLOCK.sub(lambda block: block[0] if block["name"] == CONTENTS else _generate(block["name"]), page)
    contents = _format_contents(page)
    if any(block["name"] == CONTENTS for block in BLOCK.finditer(page)):
        return BLOCK.sub(lambda block: _wrap(CONTENTS, contents) if block["name"] == CONTENTS else block[0], page)
    sections = [heading for heading in find_headings(page) if heading.level == 2]
    if page.count("\n") <= LONG_PAGE_LINES or len(sections) < 3:
        return page
    start = page.index(f"\n## {sections[0].title}\n") + 1
    start = next((block.start() for block in BLOCK.finditer(page) if block.start() < start < block.end()), start)
    return f"{page[:start]}{_wrap(CONTENTS, contents)}\n{page[start:]}"


def _generate(name: str) -> str:
    return _wrap(name, GENERATORS[name]())


def _wrap(name: str, text: str) -> str:
    return f"<!-- generated: {name} -->\n{text}<!-- end -->\n"


def _format_contents(page: str) -> str:
    """Return a list with an entry for each section, followed by its subsections."""
    sections: list[list[str]] = []
    for heading in find_headings(page):
        link = f"[{heading.title}](#{heading.anchor})"
        if heading.level == 2:
            sections.append([link])
        elif heading.level == 3 and sections:
            sections[-1].append(link)
    return "".join(f"- {link}{': ' if parts else ''}{', '.join(parts)}\n" for link, *parts in sections)
