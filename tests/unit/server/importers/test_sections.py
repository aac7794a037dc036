"""Sections follow the structure of Markdown, and lose nothing."""

import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from server.importers.documents.sections import MAX_SECTION_CHARACTERS, Section, split_sections
from tests.harness.example_counts import scale_examples


def split(markdown):
    return [section.text for section in split_sections(markdown)]


def test_sections_have_their_headings_pages_and_lines():
    assert split_sections("# A\n## B\nOne.\n\n\fTwo.\n## Empty\n# C\nThree.") == [
        Section("One.", ("A", "B"), 1, 3), Section("Two.", ("A", "B"), 2, 5), Section("Empty", ("A",), 2, 6),
        Section("Three.", ("C",), 2, 8),
    ]  # fmt: skip


@pytest.mark.parametrize("block", ["1. a\n\n   ```\n   b\n   ```\n\n2. c", "| a |\n|---|\n| b |", "```\n# a\n\nb\n```"])
def test_block_stays_whole_with_its_lead_in(block):
    assert split(f"Before.\n\nSo:\n\n{block}\n\nAfter.") == ["Before.", f"So:\n\n{block}", "After."]


@pytest.mark.parametrize(("start", "end"), [("| a | b |\n|---|---|\n", ""), ("```sh\n", "```")])
def test_parts_repeat_the_header_or_the_fence(start, end):
    parts = split(start + "| tin | 5 |\n" * 400 + end)
    assert all(part.startswith(start) and part.endswith(end) for part in parts)
    assert max(map(len, parts)) < MAX_SECTION_CHARACTERS + 50
    assert "".join(parts).count("tin") == 400


def test_parts_of_a_list_keep_their_numbers():
    parts = split("1. Pack the tin.\n" * 200)
    assert len(parts) > 1
    assert re.findall(r"\d+", "".join(parts)) == [str(number) for number in range(1, 201)]


PREFIXES = [
    "",
    "\n",
    "# ",
    "### ",
    "- ",
    "1. ",
    "   - ",
    "    ",
    "\t",
    "> ",
    "```\n",
    "|a|\n|-|\n|",
    "---\n",
    "[a]: ",
    "<div>",
    "\f",
]


@settings(max_examples=scale_examples(150), deadline=None)
@given(st.lists(st.tuples(st.sampled_from(PREFIXES), st.sampled_from([0, 1, 1, 300]), st.sampled_from(["", ":"]))))
def test_no_word_is_dropped(lines):
    text = "\n".join(
        prefix + " ".join(f"w{line}x{word}" for word in range(count)) + end
        for line, (prefix, count, end) in enumerate(lines)
    )
    result = " ".join(" ".join([each.text, *each.headings]) for each in split_sections(text))
    assert set(re.findall(r"w\w+", result)) == set(re.findall(r"w\w+", text))
