"""A record shows its heaviest relations first, or those that the `@context` of its field puts first."""

import re

import pytest

from tests.harness.record_lines import load_records, read_context

TYPES = """
type Module @node(domain: ORGANIZATION) @context{always} {{
  code: String! @unique
  experts: [Author!]! @relationship(type: "KNOWS", direction: IN, properties: "Knows") {order}
}}
type Author @node(domain: ORGANIZATION) @context {{ name: String! joined: Date votes: Int {votes} }}
type Knows @relationshipProperties {offer} {{ weight: Float commits: Int @alias(property: "n") last: DateTime }}
"""
NAMES = "Abel Bruna Cyrus Dalia Edgar Fiona Gustav Hanna Ivo".split()
NUMBERS = [5, 9, 1, 7, 2, 3, 1, 2, 1]
BY_NUMBER = ["Bruna", "Dalia", "Abel"]


async def load(caller, relation, *, author="", count=9, order="", offer="@context", always="", votes=""):
    """In the properties `relation` and `author`, `n` is the number of each expert."""
    types = TYPES.format(order=order, offer=offer, always=always, votes=votes)
    statement = f"""CREATE (m:Module {{code: 'MOD-71'}})
        WITH m UNWIND range(0, {count - 1}) AS i WITH m, {NAMES}[i] AS name, {NUMBERS}[i] AS n
        CREATE (:Author {{name: name {author}}})-[:KNOWS {{{relation}}}]->(m)"""
    await load_records(caller, types, statement)


async def list_experts(caller, request="Tell me about MOD-71"):
    text = await read_context(caller, request)
    return re.findall("|".join(NAMES), text.partition("experts: ")[2].partition("\n")[0])


async def test_heaviest_relations_come_first(caller):
    await load(caller, "weight: toFloat(n)")
    text = await read_context(caller, "Tell me about MOD-71")
    assert "experts: “Bruna” (weight 9), “Dalia” (weight 7), “Abel” (weight 5) and 6 more" in text


async def test_newest_come_first_among_equals(caller):
    await load(caller, "n: n")
    assert await list_experts(caller) == ["Ivo", "Hanna", "Gustav"]


async def test_hidden_weight_orders_nothing(caller):
    await load(caller, "weight: toFloat(n)", offer='@context(fields: ["commits"])')
    assert await list_experts(caller) == ["Ivo", "Hanna", "Gustav"]


async def test_neighbour_that_the_request_names_comes_before_the_heaviest(caller):
    await load(caller, "weight: toFloat(n)")
    assert await list_experts(caller, "Has Cyrus seen MOD-71?") == ["Cyrus", "Bruna", "Dalia"]


@pytest.mark.parametrize(
    ("order", "expected"),
    [
        ('orderBy: "Knows.commits", direction: DESC', BY_NUMBER),
        ('orderBy: "Knows.commits"', ["Ivo", "Gustav", "Cyrus"]),
        ('orderBy: "Author.joined", direction: DESC', BY_NUMBER),
    ],
)
async def test_field_names_its_order(caller, order, expected):
    joined = ", joined: date({year: 2000 + n})"
    await load(caller, "n: n, weight: toFloat(-n)", author=joined, order=f"@context({order})")
    assert await list_experts(caller) == expected


async def test_neighbour_shows_the_value_that_orders_it(caller):
    await load(caller, "", author=", votes: n", order='@context(orderBy: "Author.votes", direction: DESC)')
    assert "experts: “Bruna” (votes 9), " in await read_context(caller, "Tell me about MOD-71")


@pytest.mark.parametrize(("direction", "expected"), [("ASC", ["Abel", "Dalia"]), ("DESC", ["Bruna", "Dalia"])])
async def test_missing_values_come_last(caller, direction, expected):
    order = f'@context(orderBy: "Knows.commits", direction: {direction})'
    await load(caller, "n: CASE WHEN n >= 5 THEN n END", order=order)
    assert (await list_experts(caller))[:2] == expected


async def test_times_in_texts_are_ordered_as_instants(caller):
    last = "last: '2026-05-01T12:00:00-0' + toString(n) + ':00'"
    await load(caller, last, order='@context(orderBy: "Knows.last", direction: DESC)')
    assert await list_experts(caller) == BY_NUMBER


@pytest.mark.parametrize(("count", "expected"), [(9, BY_NUMBER), (4, [*BY_NUMBER, "Cyrus"])])
async def test_line_of_every_context_has_the_order(caller, count, expected):
    await load(caller, "weight: toFloat(n)", count=count, always="(always: true)")
    assert await list_experts(caller, "Good morning") == expected


async def test_users_dont_choose_the_neighbours_of_every_context(caller):
    order = '@context(orderBy: "Author.votes", direction: DESC)'
    await load(caller, "", author=", votes: n", order=order, always="(always: true)", votes="@access(update: USER)")
    assert not set(await list_experts(caller, "Good morning")) & set(BY_NUMBER)
