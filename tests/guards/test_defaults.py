"""The tests of this folder run what users run."""

from datetime import date

import pytest

from memql.adapters.langchain_graph import MemQLGraph
from memql.client import ConflictError


def test_server_has_the_embedder_and_the_parser(memql_db):
    ann = memql_db.user("ann", name="Ann")
    ann.add("I repair old clocks on weekends.")
    assert any("clocks" in fact.text for fact in ann.facts())
    assert "clocks" in ann.search("timepiece restoration")[0].text


@pytest.mark.parametrize("count", [1, 500])
@pytest.mark.parametrize("condition", ["v.at = date('2026-03-01')", "v.at IN [date('2026-03-01')]", "v.at = $day"])
def test_filter_says_that_times_of_different_types_are_never_equal(memql_db, count, condition):
    memql_db.execute(f"UNWIND range(1, {count}) AS no CREATE (:Visit {{no: no, at: datetime('2026-03-01T10:00Z')}})")
    rows = memql_db.query(f"MATCH (v:Visit) WHERE {condition} RETURN v.no, $day", day=date(2026, 3, 1))
    assert (len(rows), "different types" in " ".join(rows.notices)) == (0, True)


def test_charge_and_refund_are_rounded_alike_and_any_character_is_trimmed(memql_db):
    text = "RETURN [round(-0.125, 2), round(0.125, 2), round(-2.5), ltrim('00420', '0'), btrim('.a-', '-.')] AS values"
    assert memql_db.query(text)[0]["values"] == [-0.13, 0.13, -2, "420", "a"]


def test_variable_without_a_value_is_left_out_of_json(memql_db):
    memql_db.apply_typedefs("type Visit @node(domain: ORGANIZATION) { no: Int! @unique  extra: JSON }")
    extra = '{gate: "blue", note: $note, notes: [$note]}'
    create = f"mutation ($note: String) {{ createVisit(input: {{no: 2, extra: {extra}}}) {{ __typename }} }}"
    memql_db.graphql(create, typed=True)
    visit = memql_db.graphql("{ visit(no: 2) { extra } }", typed=True)["visit"]
    assert visit == {"extra": {"gate": "blue", "notes": [None]}}


def test_private_type_over_public_nodes_needs_consent(memql_db):
    memql_db.execute("CREATE (:Salary {euros: 4000, domain: 'organization'})")
    with pytest.raises(ConflictError, match="every user could still read 1"):
        memql_db.apply_typedefs("type Salary @node { euros: Int }")


def test_graph_of_a_chain_lacks_what_is_kept_out_of_memory(ann):
    ann.add({"role": "user", "content": "I have gout.", "consolidate": False})
    assert len(ann.query("MATCH (e:Event) RETURN e.content")) == 1
    for allow_writes in (False, True):
        assert MemQLGraph(ann, allow_writes=allow_writes).query("MATCH (e:Event) RETURN e.content") == []
