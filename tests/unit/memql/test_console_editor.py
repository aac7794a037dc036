"""What the console's editor repeats of the language: its keywords, and queries for beginners."""

import re

import pytest

from memql.catalog.catalog import Catalog
from memql.errors import Refusal
from memql.explain.signature import describe_query
from memql.syntax.lexer import KEYWORD_PAIRS, KEYWORDS, SCHEMA_KEYWORDS, UNSUPPORTED_KEYWORDS
from tests.harness.repository import ROOT

QUERY_PAGE = ROOT / "web" / "src" / "pages" / "query"
EXAMPLES = (QUERY_PAGE / "library" / "examples.memql").read_text().strip().split("\n---\n")


def test_editor_highlights_the_keywords_of_the_lexer() -> None:
    source = (QUERY_PAGE / "editor" / "keywords.ts").read_text()
    keywords, names, schema_keywords = (
        {word for line in re.findall(r'"([A-Z ]+)"', part) for word in line.split()}
        for part in source.split("export const")[1:]
    )
    words_of_pairs = {word for pair in KEYWORD_PAIRS if pair != ("LOAD", "CSV") for word in pair}
    assert keywords == KEYWORDS - UNSUPPORTED_KEYWORDS | words_of_pairs
    assert schema_keywords == SCHEMA_KEYWORDS
    assert names < keywords


@pytest.mark.parametrize("query", EXAMPLES, ids=lambda query: query.split()[1])
def test_examples_are_valid_without_declarations(query: str) -> None:
    assert re.match(r"// \w+ :\w+ — [A-Z]", query)
    description = describe_query(query, Catalog())
    assert not isinstance(description, Refusal), description
    assert description.warnings == ()
