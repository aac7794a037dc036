"""`expected` names the step that left an item out of a context, and following its advice brings the item."""

import re

import pytest

from memql.client import ConflictError
from tests.harness.clients.operations import set_labels

TYPES = """
type Product @node(domain: ORGANIZATION) @context { sku: ID! @unique  name: String! @name }
type Supplier @node(domain: ORGANIZATION) { code: ID! @unique  city: String }
"A customer's order."
type Order @node @context {
  number: Int! @unique
  status: String
  items: [Product!]! @relationship(type: "CONTAINS", direction: OUT)
}
"""
POLICY = """# Policy

## Returns

A kettle can be sent back within thirty days, if it is in its box.

## Parking

Visitors park in the yard behind the bakery."""
UNRELATED = "What is the capital of Mongolia?"
RETURNS = {"key": "policy#returns"}
CONTEXT = """query ($input: SearchInput!, $tokens: Int! = 1000, $profile: Boolean! = true, $item: ItemReference!) {
    promptContext(input: $input, maxTokens: $tokens, profile: $profile, expected: [$item]) {
        expected { label omission absence step advice } } }"""


def explain(user, text, item, tokens=1_000, profile=True, **search):
    reference = {"id": item} if isinstance(item, str) else item
    variables = {"input": {"text": text, "waitForMemories": True, **search}, "item": reference}
    (line,) = user.graphql(CONTEXT, variables | {"tokens": tokens, "profile": profile})["promptContext"]["expected"]
    assert [line[name] is not None for name in ("label", "omission", "absence")].count(True) == 1
    return line


def advise(step, *arguments, **options):
    """Return the advice for an item that this step leaves out."""
    line = explain(*arguments, **options)
    assert (line["label"], line["step"]) == (None, step), line
    return line["advice"]


def is_shown(*arguments, **options):
    line = explain(*arguments, **options)
    return bool(line["label"]) and line["step"] is line["advice"] is None


def quoted(advice):
    return re.findall("“(.*?)”", advice)[-1]


def order(number):
    return {"kind": "Order", "key": str(number)}


@pytest.fixture
def shop(memql_db, ann):
    memql_db.apply_typedefs(TYPES)
    memql_db.execute(
        "CREATE (:Product {sku: 'K-77', name: 'Korvo Kettle'}), (:Supplier {code: 'S-501', city: 'Ghent'})"
    )
    add_orders(ann, [1001, 1002])
    return memql_db


def add_orders(user, numbers):
    statement = "MATCH (p:Product) UNWIND $numbers AS n CREATE (:Order {number: n, status: 'sent'})-[:CONTAINS]->(p)"
    user.execute(statement, numbers=list(numbers))


def test_what_the_user_may_not_see_is_like_what_does_not_exist(shop, ann):
    bob = shop.user("bob")
    note = ann.remember("Drinks green tea")
    ann.put_document("diary", POLICY)
    hidden = [order(1001), order(1001) | {"owner": "ann"}, note.id, {"key": "diary"}, {"key": "diary#Returns"}]
    lines = [explain(bob, "Order 1001", item) for item in (order(9), {"kind": "Ordr", "key": "1"}, *hidden)]
    assert lines == [lines[0]] * len(lines)
    assert (lines[0]["step"], lines[0]["absence"]) == ("not_found", "NOT_FOUND")
    assert explain(ann, "tea", {"key": "diary#Fees"}) == lines[0]


def test_key_of_several_owners_needs_one(shop):
    add_orders(shop.user("bob"), [1001])
    with pytest.raises(ConflictError, match="add its owner"):
        explain(shop, "Order 1001", order(1001))
    assert explain(shop, UNRELATED, order(1001) | {"owner": "bob"})["step"] == "not_requested"


def test_record_that_the_request_is_not_about(shop, ann):
    (line,) = ann.context(UNRELATED, expected=[order(1001)]).expected
    assert (line.label, line.step) == (None, "not_requested")
    assert is_shown(ann, f"{UNRELATED} {quoted(line.advice)}", order(1001))

    assert "add `@context(always: true)` to `Order`" in line.advice
    shop.apply_typedefs(TYPES.replace("Order @node @context", "Order @node @context(always: true)"))
    assert is_shown(ann, UNRELATED, order(1001))
    assert "always" not in advise("not_requested", shop, UNRELATED, order(1001))


def test_type_without_context(shop, ann):
    supplier, text = {"kind": "Supplier", "key": "S-501"}, "Where is supplier S-501?"
    advice = advise("type_without_context", ann, text, supplier)
    assert "add `@context` to `Supplier`" in advice
    shop.apply_typedefs(TYPES.replace("{ code", "@context { code"))
    assert is_shown(ann, text, supplier)

    assert "add `@context(always: true)` to `Supplier`" in advice
    shop.apply_typedefs(TYPES.replace("{ code", "@context(always: true) { code"))
    assert is_shown(ann, UNRELATED, supplier)
    assert "`maxTokens`" in advise("no_space", ann, UNRELATED, supplier, tokens=5)


def test_node_without_a_type(memql_db, ann):
    boat = ann.execute("CREATE (n:Boat {name: 'Marlin', port: 'Ghent'}) RETURN id(n) AS id")[0]["id"]
    text = "Where is the Marlin?"
    advice = advise("kind", ann, text, boat)

    assert '"Plain node" to `kinds`' in advice
    assert is_shown(ann, text, boat, kinds=["Plain node"])

    assert "a type with `@context`" in advice
    memql_db.apply_typedefs("type Boat @node @context { name: String! @name  port: String }")
    assert is_shown(ann, text, boat)


def test_neighbor_has_no_line_of_its_own(shop, ann):
    kettle = {"kind": "Product", "key": "Korvo Kettle"}
    advice = advise("neighbor", ann, "Status of order 1001?", kettle)
    assert "[S1]" in advice
    assert is_shown(ann, f"Status of order 1001? {quoted(advice)}", kettle)


def test_older_record_beyond_the_list(shop, ann):
    add_orders(ann, range(2001, 2013))
    advice = advise("beyond_list", ann, "Where are my orders?", order(1001))
    assert "of 14" in advice
    assert "always" not in advice  # That too has only the latest.
    assert is_shown(ann, f"Where are my orders? {quoted(advice)}", order(1001))


def test_record_beyond_the_limit_of_single_lines(shop, ann):
    add_orders(ann, [1003, 1004])
    kettle, text = (
        {"kind": "Product", "key": "K-77"},
        "Order 1001, order 1002, order 1003, order 1004. How much is the Korvo Kettle?",
    )
    shop.apply_typedefs(TYPES.replace("Order @node @context", 'Order @node @context(fields: ["number"])'))
    assert is_shown(ann, quoted(advise("record_limit", ann, text, kettle)), kettle)


def test_record_outside_a_filter_or_the_room(shop, ann):
    text, where = "Status of order 1001?", {"author": {"eq": "Ann"}}
    assert "`profile: true`" in advise("filter", ann, text, order(1001), profile=False, where=where)
    assert "`maxTokens`" in advise("no_space", ann, text, order(1001), tokens=5)
    assert is_shown(ann, text, order(1001), where=where)


def test_search_among_records_has_those_without_a_key(shop, ann):
    shop.apply_typedefs(f"{TYPES} type Branch @node(domain: ORGANIZATION) @context {{ city: String }}")
    id_ = shop.execute("CREATE (n:Branch {city: 'Ghent'}) RETURN id(n) AS id")[0]["id"]
    assert '`kinds: ["Branch"]`' in advise("not_requested", ann, UNRELATED, id_)
    assert "`maxTokens`" in advise("no_space", ann, "Ghent", id_, kinds=["Branch"], tokens=5)
    assert is_shown(ann, "Ghent", id_, kinds=["Branch"])


def test_section_behind_the_gate(memql_db, ann):
    memql_db.put_document("policy", POLICY, domain="organization")
    advice = advise("document_gate", ann, UNRELATED, RETURNS)
    assert advise("document_gate", ann, UNRELATED, {"key": "policy"}) == advice

    assert "`minRelevance: 0`" in advice
    assert is_shown(ann, UNRELATED, RETURNS, minRelevance=0)
    assert ann.context(UNRELATED, expected=[RETURNS], min_relevance=0).expected[0].label

    assert "`always=True`" in advice
    memql_db.put_document("policy", POLICY, domain="organization", always=True)
    assert is_shown(ann, UNRELATED, {"key": "policy"})
    assert "`maxTokens`" in advise("no_space", ann, UNRELATED, RETURNS, tokens=5)


def test_document_that_is_partly_quoted(memql_db, ann):
    memql_db.put_document("policy", POLICY, domain="organization")
    line = explain(ann, "Can I send a kettle back?", {"key": "policy"}, minRelevance=0.4)
    assert (line["label"], line["step"]) == ("1", "relevance")
    assert "1 of its 2 sections" in line["advice"]
    assert is_shown(ann, "Can I send a kettle back?", {"key": "policy"}, minRelevance=0)


def test_memory_outside_a_filter_the_kinds_or_the_room(ann):
    note = ann.remember("Drinks green tea")
    assert "`where.author`" in advise("filter", ann, "green tea", note.id, where={"author": {"eq": "Bob"}})
    assert '"Memory" to `kinds`' in advise("kind", ann, "green tea", note.id, kinds=["Task"])
    assert "`maxTokens`" in advise("no_space", ann, "green tea", note.id, tokens=2)
    assert is_shown(ann, "green tea", note.id, kinds=["Task", "Memory"])


@pytest.mark.parametrize(
    ("step", "text", "remedy"),
    [
        ("relevance", "Which car do I drive?", "`minRelevance: 0`"),
        # Its relevance is a tenth above the least one, since processors round an embedding differently.
        (
            "match_limit",
            "Write a sonnet in the style of Keats about the snow on the roofs of a medieval town.",
            "`minRelevance: 0`",
        ),
        ("not_requested", "", "its words"),
    ],
)
def test_memory_that_the_request_does_not_seem_to_need(ann, step, text, remedy):
    note = ann.remember("The roof of the shed needs slate.")
    advice = advise(step, ann, text, note.id)
    assert remedy in advice
    assert is_shown(ann, text or "roof of the shed", note.id, minRelevance=0 if text else None)

    assert "`pin`" in advice
    ann.pin(note.id)
    assert is_shown(ann, text, note.id)
    assert "It is pinned" in advise("no_space", ann, text, note.id, tokens=2)


def test_memory_that_was_not_scored(ann):
    note = ann.remember("The roof of the shed needs slate.")
    ann.add([f"I drink tea number {number}." for number in range(60)], conversation="c")
    assert "its words" in advise("outranked", ann, "Which tea do I drink?", note.id, tokens=100)
    assert is_shown(ann, "The roof of the shed", note.id, tokens=100)


def test_repeat(ann):
    notes = [ann.remember("The roof of the shed needs slate.", tags=[tag]).id for tag in "ab"]
    (repeat,) = (each for each in notes if not is_shown(ann, "What does the shed need?", each))
    assert "`where`" in advise("repeated", ann, "What does the shed need?", repeat)
    assert is_shown(ann, "What does the shed need?", repeat, minRelevance=0, where={"id": {"eq": repeat}})


def test_message_that_the_profile_restates(ann):
    (message,) = ann.add("I am allergic to peanuts.", conversation="c").ids
    assert "[P1]" in explain(ann, "Write a limerick", message)["advice"]


def test_withheld_label(memql_db, ann):
    (message,) = ann.add("I take insulin for my diabetes.", conversation="c").ids
    set_labels(memql_db, withheld=["health"])
    assert "`withheldLabels`" in advise("withheld", ann, "insulin", message)
    set_labels(memql_db, withheld=[])
    assert is_shown(ann, "insulin", message)


def test_withheld_record(shop, ann):
    ann.execute("CREATE (:Order {number: 1003, status: 'I take insulin for my diabetes.'})")
    set_labels(shop, withheld=["health"])
    assert "`withheldLabels`" in advise("withheld", ann, "Status of order 1003?", order(1003))
    set_labels(shop, withheld=[])
    assert is_shown(ann, "Status of order 1003?", order(1003))


def test_fiction(ann):
    (message,) = ann.add("The dragon guards the bridge.", conversation="quest").ids
    ann.conversation("quest").set_fiction()
    assert "`conversation`" in advise("fiction", ann, "dragon", message)
    assert is_shown(ann, "dragon", message, conversation={"key": "quest"})


def test_message_without_a_memory_and_a_forgotten_note(ann):
    (message,) = ann.add("Thanks!", conversation="c").ids
    assert "`remember`" in advise("no_memory", ann, "thanks", message)

    note = ann.remember("Drinks green tea")
    position = ann.graphql("{ position }")["position"]
    ann.forget(note.id)
    assert "`asOf`" in advise("not_current", ann, "green tea", note.id)
    assert is_shown(ann, "green tea", note.id, asOf={"position": position})


def test_message_that_is_not_consolidated_yet(ann):
    """A read at the position of a message is before its memory, however fast the machine is."""
    (message,) = ann.add("The roof of the shed needs slate.", conversation="c").ids
    item = ann.graphql("query ($id: ID) { item(id: $id) { provenance { position } } }", {"id": message})["item"]
    before = {"asOf": item["provenance"]}
    assert "`waitForMemories: true`" in advise("not_consolidated", ann, "slate", message, **before)
    assert is_shown(ann, "slate", message, waitForMemories=True)
