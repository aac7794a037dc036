"""Support for editors: completion, diagnostics with fixes, descriptions of words, and highlighting."""

import re

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from memql.catalog.catalog import Catalog
from memql.catalog.kinds import Kind, Property, RelationKind
from memql.functions import AGGREGATES, FUNCTIONS
from memql.language_service import Completion, complete, describe_word, diagnose, highlight, is_unfinished
from memql.syntax.lexer import tokenize_leniently
from tests.harness.cases import CASE_QUERIES
from tests.harness.example_counts import scale_examples

PAPER = Kind("Paper", "paper", None, "title", {"title": Property("title", "string", "as printed")}, "what was read")
CITES = RelationKind("CITES", "names as a source", properties={"page": Property("page", "integer")})
CATALOG = Catalog().with_kind(PAPER).with_relation(CITES).with_label("Draft")


def complete_at_cursor(text: str, **parameters: str) -> list[Completion]:
    """Return the completions at the `¦` in the text."""
    position = text.rindex("¦")
    return list(complete(text.replace("¦", ""), position, CATALOG, parameters))


def completion_texts(text: str, **parameters: str) -> list[str]:
    return [completion.text for completion in complete_at_cursor(text, **parameters)]


# Completion


def test_empty_text_is_completed_with_clauses() -> None:
    """Nothing else is offered, and the most common clauses come first."""
    assert completion_texts("¦")[:3] == ["MATCH", "RETURN", "SEARCH"]
    assert {completion.kind for completion in complete_at_cursor("¦")} == {"keyword"}
    assert completion_texts("ma¦")[0] == "MATCH"


def test_labels_are_offered_where_the_grammar_expects_one() -> None:
    """These are kinds with their descriptions, including those of the tenant, and labels."""
    completions = {completion.text: completion for completion in complete_at_cursor("MATCH (m:¦")}
    assert {"Memory", "Paper", "Draft"} <= completions.keys()
    assert completions["Paper"].description == "what was read"
    assert completion_texts("MATCH (m:Memory|Pa¦") == ["Paper"]
    assert completion_texts("MATCH (m) WHERE m:Me¦") == ["Memory"]
    assert completion_texts("SEARCH m:Me¦") == ["Memory"]
    assert completion_texts("MATCH (m)--(:Pap¦)") == ["Paper"]


def test_relation_kinds_are_offered_where_the_grammar_expects_one() -> None:
    """In the brackets of a relation, and after the variable of a relation."""
    completions = {completion.text: completion for completion in complete_at_cursor("MATCH (m)-[:¦")}
    assert {"DERIVED_FROM", "CITES"} <= completions.keys()
    assert "Memory" not in completions
    assert completions["CITES"].description == "names as a source"
    assert completion_texts("MATCH (m)<-[r:CIT¦]-(n)") == ["CITED_WITH", "CITES"]
    assert completion_texts("MATCH (m)-[r]->(n) WHERE r:CIT¦") == ["CITED_WITH", "CITES"]


def test_properties_are_those_of_the_type_before_the_dot() -> None:
    """The properties of the kind come first, then those that every item has, all with their types."""
    completions = complete_at_cursor("MATCH (p:Paper) WHERE p.¦")
    assert completions[0].text == "title"
    assert (completions[0].detail, completions[0].description) == ("string", "as printed")
    assert {"id", "valid_from", "rank"} <= {completion.text for completion in completions}
    assert "importance" not in {completion.text for completion in completions}
    assert completion_texts("MATCH (m:Memory)-[r:CITES]->(p) RETURN r.pa¦") == ["page"]
    assert completion_texts("MATCH (m) RETURN m.valid_from.ye¦") == ["year"]
    assert completion_texts("MATCH (m:Memory) RETURN m {.te¦") == ["text"]
    assert completion_texts("MATCH (m:Memory {te¦") == ["text: "]
    assert completion_texts("SEARCH m:Memory MATCHES $q RETURN score(m).w¦") == ["words", "way"]
    assert completion_texts("SEARCH m:Memory MATCHES $q RETURN score.te¦") == ["text("]
    assert completion_texts("MATCH ()-[r:CITES]->() RETURN startNode(r).tit¦") == ["title"]


@pytest.mark.parametrize(
    ("text", "variables"),
    [
        ("MATCH (m:Memory)-[r:ABOUT]->(e) WHERE ¦", {"m", "r", "e"}),
        ("MATCH p = (m)--(n) RETURN ¦", {"p", "m", "n"}),
        ("MATCH (m) WITH m.text AS t RETURN ¦", {"t"}),
        ("MATCH (m) WITH *, 1 AS one RETURN ¦", {"m", "one"}),
        ("MATCH (m) RETURN m.text AS t, count(*) AS n ORDER BY ¦", {"m", "t", "n"}),
        ("MATCH (a) RETURN a UNION MATCH (b) RETURN ¦", {"b"}),
        ("UNWIND [1, 2] AS x RETURN ¦", {"x"}),
        ("SEARCH m:Memory MATCHES 'x' SCORE AS s RETURN ¦", {"m", "s"}),
        ("MATCH (m) RETURN [x IN m.tags WHERE ¦", {"m", "x"}),
        ("MATCH (m) RETURN [x IN m.tags | x], ¦", {"m"}),
        ("MATCH (m) RETURN reduce(t = 0, x IN m.tags | ¦", {"m", "t", "x"}),
        ("MATCH (m) WHERE EXISTS { (m)--(n) WHERE ¦", {"m", "n"}),
        ("MATCH (m) WHERE EXISTS { (m)--(n) } RETURN ¦", {"m"}),
        ("MATCH (`odd name`) RETURN ¦", {"`odd name`"}),
        ("MATCH (m) WHERE m.text = 'RETURN x' AND ¦", {"m"}),
    ],
)
def test_only_visible_variables_are_offered(text: str, variables: set[str]) -> None:
    assert {completion.text for completion in complete_at_cursor(text) if completion.kind == "variable"} == variables


def test_what_the_binder_refuses_is_not_offered() -> None:
    """No clause follows RETURN, and conditions contain no aggregates, except in a subquery."""
    after_return = completion_texts("MATCH (m) RETURN m.text ¦")
    assert {"AS", "ORDER BY", "LIMIT", "UNION"} <= {*after_return}
    assert not {"MATCH", "RETURN", "WITH", "FORGET"} & {*after_return}
    assert {"MATCH", "ORDER BY"} <= {*completion_texts("MATCH (m) WITH m.text AS t ¦")}
    assert "count(" not in completion_texts("MATCH (m) WHERE ¦")
    assert "count(" in completion_texts("MATCH (m) WHERE EXISTS { MATCH (m)--(n) WITH ¦")


def test_subqueries_are_completed_while_they_are_written() -> None:
    assert {"MATCH", "CALL"} <= {*completion_texts("MATCH (m) OPTIONAL ¦")}
    assert completion_texts("MATCH (m) CALL (¦") == ["m"]
    assert "MATCH" in completion_texts("MATCH (m) CALL (m) { ¦")
    assert completion_texts("MATCH (e:Event) WHERE e.stream.na¦") == ["name"]


def test_columns_come_first_after_order_by() -> None:
    """A column with a name is the most likely sort key."""
    assert completion_texts("MATCH (m) RETURN m.text AS t ORDER BY ¦")[0] == "t"


def test_functions_are_offered_with_their_signatures() -> None:
    """This includes every function and aggregate of the language, with its description."""
    completions = {item.text.rstrip("()"): item for item in complete_at_cursor("RETURN ¦") if item.kind == "function"}
    assert {item.name for item in FUNCTIONS.values()} | {
        item.name for item in AGGREGATES.values()
    } <= completions.keys()
    assert completions["substring"].detail == FUNCTIONS["substring"].signature()
    assert completions["collect"].description == AGGREGATES["collect"].doc
    assert completion_texts("RETURN subs¦") == ["substring("]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("MATCH (m) RETURN m ORD¦", "ORDER BY"),
        ("MATCH (m) RETURN m ORDER ¦", "ORDER BY"),
        ("MATCH (m) RETURN m ORDER b¦", "ORDER BY"),
        ("SEARCH m:Memory ¦", "SIMILAR TO"),
        ("SEARCH m:Memory ¦", "NEAR"),
        ("SEARCH m:Memory MATCHES 'x' o¦", "ON"),
        ("SEARCH m:Memory NEAR e wi¦", "WITHIN"),
        ("SEARCH m:Memory MATCHES 'x' FUSE ¦", "rrf"),
        ("MATCH (m) WHERE m.text st¦", "STARTS WITH"),
        ("RETURN CASE WHEN true ¦", "THEN"),
        ("opt¦", "OPTIONAL MATCH"),
        ("EXPLAIN ¦", "AST"),
    ],
)
def test_keywords_are_those_that_the_grammar_allows(text: str, expected: str) -> None:
    """A keyword of two words is offered as a whole, even if the first word is already in the text."""
    keywords = [completion for completion in complete_at_cursor(text) if completion.kind == "keyword"]
    assert expected in [completion.text for completion in keywords][:8]
    if "ORDER" in text:
        assert text[keywords[0].start : keywords[0].end] in ("ORDER ", "ORDER b")


def test_searchable_properties_are_offered_after_on() -> None:
    """These are the string properties of the searched kinds. They are also offered after a comma."""
    properties = ["title", "description", "status", "method", "speaker", "unit", "period", "tags", "external_key"]
    assert completion_texts("SEARCH g:Goal MATCHES $q ON ¦") == properties
    assert completion_texts("SEARCH g:Goal MATCHES $q ON title, de¦") == ["description"]
    assert completion_texts("SEARCH x:Memory|Entity MATCHES 'a' ON ca¦") == ["category"]
    assert "importance" not in completion_texts("SEARCH x MATCHES 'a' ON ¦")


def test_parameters_are_offered_with_their_types() -> None:
    """This includes the given parameters, and those that occur elsewhere in the query."""
    assert completion_texts("RETURN $¦ + $least::int", who="'Ada'") == ["$who", "$least"]
    assert [completion.detail for completion in complete_at_cursor("RETURN $l¦ + $least::int")] == ["integer"]
    assert completion_texts("RETURN $q::dat¦") == ["date", "datetime"]


@pytest.mark.parametrize(
    "text", ["RETURN 'MAT¦", "RETURN 1 // MAT¦", "/* MAT¦", "RETURN 12¦", "RETURN 1 AS ¦", "MATCH (m)¦"]
)
def test_no_completions_where_none_can_be_correct(text: str) -> None:
    """Inside strings and comments, after a complete token, and where the user defines a new name."""
    assert completion_texts(text) == []


def test_completion_replaces_the_whole_word() -> None:
    (completion,) = complete_at_cursor("MATCH (m:Mem¦xx) RETURN m")
    assert (completion.start, completion.end) == (9, 14)


def test_completion_works_after_an_error() -> None:
    """The analysis restarts at the next clause."""
    assert "title" in completion_texts("MATCH (p:Paper RETRUN x MATCH (q:Paper) WHERE q.¦")
    assert "WHERE" in completion_texts("MTCH (p) MATCH (q:Paper) ¦")


# Diagnostics


def test_diagnostics_have_locations_and_fixes() -> None:
    """One query can have several."""
    text = "MATCH (m:Memry)-[:MENTION]->(e)\nWHERE siz(e.nmae) > 1 RETURN m"
    diagnostics = diagnose(text, CATALOG)
    fixes = [
        (
            diagnostic.problem.code,
            text[diagnostic.span.start : diagnostic.span.end],
            diagnostic.fix and diagnostic.fix.text,
        )
        for diagnostic in diagnostics
    ]
    assert fixes == [
        ("Q101", "Memry", "Memory"), ("Q103", "MENTION", "MENTIONS"), ("Q106", "siz", "size"), ("Q102", "nmae", "name"),
    ]  # fmt: skip
    assert {diagnostic.severity for diagnostic in diagnostics} == {"error"}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("RETRUN 1", "RETURN 1"),
        ("MATCH (m:Memory) RETURN m ODER BY m.text", "MATCH (m:Memory) RETURN m ORDER BY m.text"),
        ("MATCH (m:Memory) RETURN m ORDER YB m.text", "MATCH (m:Memory) RETURN m ORDER BY m.text"),
        ("MATCH (m:Memory) RETURN m {.txet,\n.id} AS x", "MATCH (m:Memory) RETURN m {.text,\n.id} AS x"),
        ("MATCH (m:Memory {ctegory: 'tea'}) RETURN m", "MATCH (m:Memory {category: 'tea'}) RETURN m"),
        ("RETURN 1 == 2", "RETURN 1 = 2"),
        ("RETURN 1 != 2", "RETURN 1 <> 2"),
        ("RETURN !true", "RETURN NOT true"),
        ("RETURN true && false", "RETURN true AND false"),
        ("UNWIND [1] AS x RETURN MATCH", "UNWIND [1] AS x RETURN `MATCH`"),
    ],
)
def test_fix_corrects_the_query(text: str, expected: str) -> None:
    """The errors are typos, and operators of other languages."""
    (diagnostic, *_) = diagnose(text, CATALOG)
    assert diagnostic.fix is not None
    assert diagnostic.fix.apply(text) == expected


def test_suspicious_query_has_a_warning() -> None:
    """The query is valid, but probably not what the user intended."""
    (diagnostic,) = diagnose("MATCH (a:Memory), (b:Event) RETURN a, b", CATALOG)
    assert (diagnostic.severity, diagnostic.problem.code) == ("warning", "Q910")


@pytest.mark.parametrize("text", ["", "  \n", "// nothing yet", "MATCH (m:Paper) RETURN m.title"])
def test_valid_query_has_no_diagnostics(text: str) -> None:
    """An empty text has none either."""
    assert diagnose(text, CATALOG) == ()


@pytest.mark.parametrize(
    "text", ["MATCH (m:Memory)", "MATCH (m", "RETURN 'a", "RETURN", "RETURN 1 +", "MATCH (m) RETURN m ORDER", "/* a"]
)
def test_incomplete_query_is_unfinished(text: str) -> None:
    assert is_unfinished(text)


@pytest.mark.parametrize("text", ["", "RETURN 1", "RETURN 1;", "RETRUN 1", "RETURN )", "MATCH (m) RETURN m LIMIT 3"])
def test_complete_query_is_not_unfinished(text: str) -> None:
    """The same holds for an error that no further text could correct."""
    assert not is_unfinished(text)


# Descriptions


@pytest.mark.parametrize(
    ("text", "title", "description"),
    [
        ("MATCH (¦m:Memory) RETURN m", "m: node of Memory", "variable"),
        ("MATCH (m:Pa¦per) RETURN m", "kind Paper", "what was read"),
        ("MATCH (m)-[:CI¦TES]->(n) RETURN m", "relation CITES", "names as a source"),
        ("MATCH (p:Paper) RETURN p.ti¦tle", "title: string", "as printed"),
        ("MATCH (p:Paper {¦title: 'x'}) RETURN p", "title: string", "as printed"),
        ("RETURN siz¦e('x')", "size(list|string|map) → integer", ""),
        ("RETURN coun¦t(*)", "count(*) → integer", "rows"),
        ("MAT¦CH (m) RETURN m", "MATCH", "pattern"),
        ("RETURN $li¦mit::int", "$limit: integer", "parameter"),
    ],
)
def test_word_at_the_cursor_is_described(text: str, title: str, description: str) -> None:
    result = describe_word(text.replace("¦", ""), text.index("¦"), CATALOG)
    assert result is not None
    assert title in result.title or result.title.startswith(title.partition("(")[0])
    assert description in result.text


def test_unknown_word_has_no_description() -> None:
    """Strings and numbers have none either."""
    text = "MATCH (m) RETURN 'MATCH', 12, m.nonsense + other"
    for word in ("'MATCH", "12", "nonsense", "other"):
        assert describe_word(text, text.index(word) + 1, CATALOG) is None, word


# Highlighting


def test_each_token_has_a_style() -> None:
    """For a word that is also a keyword, the style depends on its role in the query."""
    text = "MATCH (m:Memory {text: $q})-[:ABOUT]->(n) WHERE n.limit > 1.5 RETURN size('a') AS s, null // end"
    styles = {text[start:end]: style for start, end, style in highlight(text)}
    assert styles == {
        "MATCH": "keyword", "WHERE": "keyword", "RETURN": "keyword", "AS": "keyword", "(": "bracket", ")": "bracket",
        "{": "bracket", "}": "bracket", "[": "bracket", "]": "bracket", "m": "variable", "n": "variable",
        "s": "variable", ":": "operator", "-": "operator", ">": "operator", ".": "operator", ",": "operator",
        "Memory": "label", "text": "property", "limit": "property", "$q": "parameter", "ABOUT": "relation",
        "1.5": "number", "size": "function", "'a'": "string", "null": "constant", "// end": "comment",
    }  # fmt: skip


# Any text


_FRAGMENTS = st.sampled_from(
    "MATCH|(|)|[|]|{|}|m|m.|:Memory|:|-|->|<-|$q|$|::|'|\"|`|/*|*/|//|\n|WITH|RETURN|WHERE|AS|,|ORDER|BY|.|..|1|IN|"
    "EXISTS {|COUNT|CALL|SEARCH|reduce(|x IN xs|=|UNION|é|\x00|\\|;|score(m).|any(|all|UNWIND|#".split("|")
)


@given(st.one_of(st.text(max_size=80), st.lists(_FRAGMENTS, max_size=30).map(" ".join), st.sampled_from(CASE_QUERIES)),
       st.floats(0, 1))  # fmt: skip
@settings(max_examples=scale_examples(400), deadline=None)
def test_any_text_is_handled_at_any_position(text: str, fraction: float) -> None:
    """No function fails, and all locations are inside the text."""
    position = round(fraction * len(text))
    for completion in complete(text, position, CATALOG):
        assert 0 <= completion.start <= position <= completion.end <= len(text)
        assert completion.text
    description = describe_word(text, position, CATALOG)
    assert description is None or 0 <= description.span.start <= position <= description.span.end <= len(text)
    previous_end = 0
    for start, end, _ in highlight(text):
        assert previous_end <= start < end <= len(text)
        assert not text[previous_end:start].strip()
        previous_end = end
    for diagnosis in diagnose(text, CATALOG):
        assert 0 <= diagnosis.span.start <= len(text)
        if diagnosis.fix:
            assert diagnosis.fix.apply(text) != text
    is_unfinished(text)


@pytest.mark.parametrize("query", CASE_QUERIES)
@pytest.mark.slow
def test_every_word_of_a_valid_query_is_offered(query: str) -> None:
    """Each name and keyword is among the completions after its first letter."""
    if any(each.severity == "error" for each in diagnose(query, Catalog())):
        return
    for word in (each for each in tokenize_leniently(query) if each.type == "PROPERTY" or each.text[:1].isalpha()):
        description = describe_word(query, word.start, Catalog())
        if description is None or description.kind in ("variable", "parameter"):
            continue
        completions = {each.text.rstrip("(): ").upper() for each in complete(query, word.start + 1, Catalog())}
        first_part = re.split(r"[\s(]", word.text.upper())[0]
        assert any(each.startswith(first_part) for each in completions), (word.text, completions)


@pytest.mark.parametrize("text", ["(" * 5_000, "-[" * 5_000, "a." * 5_000, "a:" * 5_000, "f(" * 5_000, "{" * 5_000,
                                  "[x IN " * 3_000, "UNWIND x AS a " * 2_000, "MATCH (a) " * 3_000])  # fmt: skip
@pytest.mark.slow
def test_very_long_or_nested_text_is_handled(text: str) -> None:
    """It does not overflow the stack, and takes little time."""
    complete(text, len(text), CATALOG)
    describe_word(text, len(text) - 1, CATALOG)
    highlight(text)
    is_unfinished(text)
    diagnose(text, CATALOG)


def test_variables_of_a_group_are_lists_after_it() -> None:
    """Inside a group a variable is one node. After the group it is a list of nodes, which has no properties."""
    group = "MATCH ((a:Memory)-[r]->(b:Entity) WHERE "
    completions_inside = {completion.text for completion in complete(f"{group}b.na", len(f"{group}b.na"), Catalog())}
    text_after = f"{group}b.name = 'Ada'){{1,3}}(c:Entity) RETURN [x IN b | x.na"
    assert "name" in completions_inside
    assert "name" in {completion.text for completion in complete(text_after, len(text_after), Catalog())}
    property_of_list = text_after.replace("[x IN b | x.na", "b.na")
    assert "name" not in {
        completion.text for completion in complete(property_of_list, len(property_of_list), Catalog())
    }
