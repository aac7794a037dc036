"""Files of type definitions: what is refused, with which message, and at which line."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memql.errors import Refusal
from server.graphql.app.roots import build_types
from server.typedefs.parser import parse_typedefs
from tests.harness.clients.typed_api import BAKERY_TYPES, TYPES

RELATED = "type A {{ a: Int }}\ntype B {{ a: [A!]! @relationship({}) }}"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("type A { a: Int }\ntype B { a Int }", "Expected ':', found Name 'Int'"),
        ("type A { a: Int }\ntype B @authorization(filter: []) { a: Int }", "`@authorization` is not supported"),
        ("type A { a: Int }\nextend schema @authentication", "`@authentication` is not supported"),
        ("type A {\na: Int @private }", "it would protect nothing"),
        ("type A {\na: Int @uniqe }", "did you mean `unique`?"),
        ("type A {\na: Int @timestamp }", "`@timestamp` sets one `DateTime`"),
        ('type A {\na: Int @unique(index: "c") }', "`index` of `@unique` is not supported"),
        ("type A {\na: Int @node }", "`@node` can't stand here"),
        ("type A {\na: Strng }", "did you mean `String`?"),
        ("type A {\na: Point }", "no spatial types"),
        ("type A {\na: PositiveInt }", "use one of"),
        (RELATED.format('type: "X", direction: OUT, queryDirection: DEFAULT_UNDIRECTED'), "follows one direction"),
        ("type A {\na: A }", "add `@relationship"),
        ("type A {\na: [[Int]] }", "lists of lists"),
        ("type A { a: Int\na: Int }", "`a` is defined in line 1 too"),
        ("type A { a: Int }\nenum A { X }", "`A` is defined in line 2 too"),
        ('type A { a: Int\nb: Int @alias(property: "a") }', "`a` has this property already"),
        ("type A {\nowner: String }", "decides who sees a node"),
        ("type A {\n_id: ID }", "begin it with a letter"),
        ("type A {\na: Int @name }", "a name is a string"),
        ('\ntype A @context(fields: ["prize"]) { price: Int }', "did you mean `price`?"),
        ("type A {\na: Int @id }", "`@id` generates a UUID"),
        ("type A {\na: [Int] @unique }", "a key is a single scalar"),
        ('type A {\na: Int @default(value: "1") }', "the default is no `Int`"),
        ("type A {\na: Float @default(value: 1e999) }", "the default is no `Float`"),
        ("type A {\na(b: Int): Int }", "only a field with `@cypher` has arguments"),
        ("type A { a: Int }\ninterface B { a: Int }", "not supported"),
        ("type A { a: Int }\ntype Query { a: Int }", "the server runs no JavaScript"),
        ("type A { a: Int }\nextend type B { a: Int }", "extended, but not defined"),
        ("type A { a: Int }\nextend type A { a: Int }", "defined in line 1 too"),
        ("type A { a: Int }\ninput B { b: B }", "contains itself"),
        ("\ntype A @subscription(events: [CREATED]) { a: Int }", "all events or none"),
        ("type A { a: Int }\ntype Date { a: Int }", "built-in scalar"),
        ("type A { a: Int }\ntype As { a: Int }", "the query `as` is that of `A` already"),
        ('type A { a: Int }\ntype B @node(labels: ["A"]) { a: Int }', "`A` has this label already"),
        ('\ntype B @node(labels: ["A", "B"]) { a: Int }', "a type has one label"),
        ("\ntype B @node(domain: EVERYONE) { a: Int }", "EVERYONE"),
        (RELATED.format('type: "X"'), "direction"),
        (RELATED.format('type: "X", direction: OUT, properties: "P"'), "no type of properties `P`"),
        (RELATED.format('type: "X", direction: OUT, queryDirection: UNDIRECTED'), "`queryDirection`"),
        (RELATED.format('type: "", direction: OUT'), "one line of text"),
    ],
)
def test_invalid_file_is_refused_with_its_line(text, message):
    refusal = parse_typedefs(text)
    assert isinstance(refusal, Refusal)
    assert any(message in f"{each.message} {each.hint}" and each.span for each in refusal.problems), refusal.problems
    assert 2 in {each.span.line for each in refusal.problems} or "line 2" in message


@pytest.mark.parametrize(
    "text",
    [
        "",
        "# nothing",
        "enum A { X }",
        "type A { a: " + "[" * 50_000,
        "type A { a: Int @default(value: " + "9" * 5_000 + ") }",
    ],
)
def test_empty_or_monstrous_file_is_refused(text):
    assert isinstance(parse_typedefs(text), Refusal)


def test_file_as_windows_saves_it_is_read():
    assert (
        parse_typedefs("\ufeff" + TYPES.replace("\n", "\r\n")).build_constraints()
        == parse_typedefs(TYPES).build_constraints()
    )


@pytest.mark.parametrize(
    ("head", "plural"),
    [
        ("Users", "allUsers"),
        ("Series", "allSeries"),
        ("Shelf", "shelves"),
        ("Address", "addresses"),
        ("Human", "humans"),
        ('Shelf @plural(value: "shelfs")', "shelfs"),
        ("Shelf { a: Int } type Shelves", "shelfs"),
    ],
)
def test_list_has_the_english_plural_unless_another_name_is_needed(head, plural):
    node = next(iter(parse_typedefs(f"type {head} {{ a: Int }}").nodes.values()))
    assert node.plural == plural


WORDS = (TYPES + BAKERY_TYPES).replace("(", " ( ").replace(")", " ) ").replace(":", " : ").split(" ")


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, len(WORDS) - 1), st.sampled_from(["", *WORDS])), max_size=2))
def test_any_edit_is_refused_or_gives_a_schema(edits):
    words = dict(enumerate(WORDS)) | dict(edits)
    types = parse_typedefs(" ".join(words.values()))
    assert all(each.span for each in types.problems) if isinstance(types, Refusal) else build_types(types).as_str()


ORDERED = """type A @context(fields: ["name", "age", "sizes"]) {{ name: String age: Int pay: Int sizes: [Int] }}
type B @context{fields} {{ b: Int a: {type_} @context{order}
  @relationship(type: "R", direction: OUT, properties: "P") }}
type P @relationshipProperties {{ cost: Int }}"""


@pytest.mark.parametrize(
    ("parts", "message"),
    [
        ({"order": '(orderBy: "A.agee")'}, "did you mean `A.age`?"),
        ({"order": '(orderBy: "age")'}, "`A.age`"),
        ({"order": '(orderBy: "A.name")'}, "needs a number or a date, not `String`"),
        ({"order": '(orderBy: "A.sizes")'}, "needs a number or a date, not `[Int]`"),
        ({"order": '(orderBy: "A.pay")'}, "list `pay` in `@context(fields: […])` of `A`"),
        ({"order": '(orderBy: "P.cost")'}, "list `cost` in `@context(fields: […])` of `P`"),
        ({"order": "(direction: DESC)"}, "only names its order"),
        ({"order": '(orderBy: "A.age", always: true)'}, "only names its order"),
        ({"type_": "A"}, "a single node"),
        ({"fields": '(fields: ["b"])'}, "contexts don't show it"),
        ({"fields": '(orderBy: "B.b")'}, "on a field with `@relationship`"),
    ],
)
def test_order_that_contexts_cant_follow_is_refused(parts, message):
    valid_parts = {"fields": "", "type_": "[A!]!", "order": '(orderBy: "A.age")'}
    (problem,) = parse_typedefs(ORDERED.format_map(valid_parts | parts)).problems
    assert (problem.code, problem.span.line) == ("INVALID_TYPEDEFS", 2)
    assert message in f"{problem.message} {problem.hint}"
