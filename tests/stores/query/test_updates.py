"""CREATE, MERGE, SET, REMOVE, DELETE and FOREACH on a tenant with the default catalog."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from engine.database.query.queries import json_rows, run
from engine.model.commands import EraseItem, NameEntity, Undo
from engine.model.principal import Principal
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO
from tests.harness.worlds.harbour import harbour, interrupt_commit, with_settings

__all__ = ["harbour"]


# Names


@pytest.mark.parametrize("count", [1, 200])
@pytest.mark.slow
def test_built_in_names_are_the_users_on_plain_nodes(harbour, count):
    """Many rows are read from columns, and few from the nodes."""
    names = ["id", "kind", "version", "labels", "valid_from", "rank", "stream", "importance", "weight", "Unit price"]
    values = {name: number + 10 for number, name in enumerate(names)}
    harbour.run("UNWIND range(1, $n) AS i CREATE (a $v)-[:FOLLOWS $v]->(:Quay)", n=count, v=values)
    for name, value in values.items():
        result = harbour.run(
            f"MATCH (a {{`{name}`: {value}}})-[r]->(b) RETURN a.`{name}`, r.`{name}`, b.`{name}`, labels(a)"
        )
        assert (result.rows, result.notices) == ([(value, value, None, [])] * count, ())


@pytest.mark.parametrize("text", ["2031-02-03T06:45:00", "2031-02-03T06:45", "2031-02-03 06:45:00", "20310203T0645"])
def test_datetime_reads_a_text_without_a_zone_as_utc(harbour, text):
    query = "CREATE (t:Tide {at: datetime($at)}) RETURN t.at = datetime('2031-02-03T06:45Z'), t.at.offset"
    assert harbour.rows(query, at=text) == [(True, "Z")]
    assert "no time zone" in harbour.refuse("RETURN $at::datetime", at=text).message


def test_json_has_both_ids(harbour):
    result = harbour.run("CREATE (b:Boat {id: 7, name: 'Petrel'}) RETURN b, id(b)")
    ((node, id_),) = harbour.read(lambda view: json_rows(view, result.rows))
    assert (node["id"], node["name"], node["properties"]["id"]) == (id_, "Petrel", 7)
    assert harbour.rows("MATCH (b) WHERE id(b) = $id RETURN b.id", id=id_) == [(7,)]


def test_queries_on_other_items_keep_their_meaning(harbour):
    ((id_,),) = harbour.rows("REMEMBER (m:Memory {text: 'High tide at six'}) RETURN m.id")
    harbour.run("CREATE (:Boat {id: 1, kind: 'ferry'})")
    query = "MATCH (n {id: $id}) WHERE n.recorded_at > $since RETURN n.kind, n.version"
    assert harbour.rows(query, id=id_, since="2020-01-01T00:00:00Z") == [("Memory", 1)]
    assert harbour.refuse("MATCH (m:Memory) RETURN m.length").code == "Q102"


def test_unknown_label_is_a_warning_until_it_is_used(harbour):
    assert "unknown label `Boat`" in harbour.run("MATCH (b:Boat) RETURN b.length").notices[0]
    assert harbour.refuse("MATCH (m:Memroy) RETURN m").code == "Q101"
    harbour.run("CREATE (:Boat {length: 9})")
    harbour.reopen()
    assert harbour.run("MATCH (b:Boat) RETURN b.length").notices == ()


@pytest.mark.parametrize(("statement", "hint"), [
    ("CREATE (:Event {name: 'Regatta'})", "MyEvent"),
    ("CREATE (:Task {name: 'Paint'})", "MyTask"),
    ("MERGE (:Entity {name: 'Petrel', length: 9})", "MyEntity"),
    ("MERGE (:Entity {id: 1})", "MyEntity"),
    ("CREATE (b:Boat) SET b:Entity", "SAME_AS"),
    ("CREATE (:Boat {owner: 'the club'})", "owner_name"),
    ("CREATE (:Site {domain: 'example.org'})", "domain_name"),
    ("CREATE (b:Boat) SET b += {owner: 'usr_bo'}", "owner_name"),
    ("CREATE (:Boat {size: {length: 9}})", "metadata"),
    ("CREATE (:Boat {metadata: 'wooden'})", "my_metadata"),
    ("CREATE (:Boat {external_key: 7})", "my_external_key"),
    ("CREATE (b:Boat) SET b = null", "{}"),
    ("MERGE (:Task {title: 'Paint', part_of: 'refit'})", "relation"),
    ("MERGE (:Boat {id: null})", "WHERE"),
    ("CREATE (b:Boat)-[:MOORS]->() DELETE b", "DETACH"),
    ("CREATE (b:Boat) FORGET b", "two styles"),
])  # fmt: skip
def test_errors_say_what_to_do(harbour, statement, hint):
    problem = harbour.refuse(statement)
    assert hint in problem.hint
    assert problem.span is not None


@with_settings(plain_nodes="admins")
def test_operator_restricts_plain_nodes(harbour):
    assert "limits.plain_nodes" in harbour.refuse("CREATE (:Boat)").message
    assert harbour.refuse("MATCH (b:Boat) RETURN b").code == "Q101"
    harbour.run("CREATE (:Memory {text: 'Declared kinds stay open to all'})")
    harbour.run("CREATE (:Boat {domain: 'organization'})", ADMIN)
    assert harbour.refuse("MATCH (b:Boat) SET b.x = 1").code == "FORBIDDEN"


# One record


def test_failing_return_writes_nothing(harbour):
    assert harbour.refuse("CREATE (b:Boat {crew: 0}) RETURN 1 / b.crew").code == "Q212"


def test_set_adds_one_version_and_undo_takes_it_back(harbour):
    harbour.run("CREATE (:Boat {crew: 1})-[:MOORS]->(:Quay)")
    change = harbour.run("MATCH (b:Boat) SET b.crew = 5 SET b.crew = true, b:Ferry")
    ((crews, author),) = harbour.rows("MATCH (b:Ferry) RETURN [v IN history(b) | toString(v.crew)], changed_by(b)")
    assert (crews, author) == (["1", "true"], ADA.id)
    deletion = harbour.run("MATCH (b:Boat) DETACH DELETE b")
    assert deletion.rows == [(0, 0, 0, 0, 2)]
    harbour.write(Undo(position=change.position, through=deletion.position))
    assert harbour.rows("MATCH (b)-[:MOORS]->() RETURN labels(b), toString(b.crew)") == [(["Boat"], "1")]


def test_explain_previews_and_a_key_repeats(harbour):
    statement = "MERGE (b:Boat {name: 'Petrel'}) CREATE (b)-[r:MOORS]->(q) RETURN id(b), id(r), q"
    assert 'remembered: (Boat "Petrel")' in harbour.run(f"EXPLAIN {statement}").plan_text
    assert harbour.tenant.position == 0
    first, second = (harbour.run(statement, key="once") for _ in range(2))
    assert (second.rows, second.receipt.repeated) == (first.rows, True)
    assert "Update" in harbour.run(f"PROFILE {statement}").plan_text


def test_kinds_keep_their_rules(harbour):
    create = "MERGE (t:Task {title: 'Paint', due_at: '2027-01-01T00:00:00Z'}) RETURN t.status, t.due_at.year, t.id"
    assert harbour.rows(create) == harbour.rows(create)
    assert harbour.refuse("MATCH (t:Task) SET t.status = 'sunk'").code == "INVALID_VALUE"
    assert harbour.refuse("MATCH (t:Task) REMOVE t:Task").code == "Q313"
    harbour.run("CREATE (:Insight {text: 'It leaks'})-[:DERIVED_FROM]->(:Memory {text: 'Water in the bilge'})")
    harbour.run("MATCH (m:Memory) DETACH DELETE m")
    assert harbour.rows("MATCH (i:Insight) RETURN i") == []
    harbour.run("CREATE (a:Package)-[:DEPENDS_ON]->(:Package)-[:DEPENDS_ON]->(a)")


def test_deleting_everything_tells_of_the_conversations(harbour):
    harbour.record("High tide is at six.")
    assert "1 of the deleted nodes are events" in harbour.run("MATCH (n) DETACH DELETE n").notices[0]


def test_later_declaration_hides_no_plain_node(harbour):
    harbour.run("CREATE (:Boat {name: 'Petrel'})")
    store_kind(harbour.tenant, DeclareKind(name="Boat", properties={"name": "string"}))
    harbour.run("UNWIND ['Petrel', 'Tern'] AS name MERGE (:Boat {name: name})")
    assert harbour.rows("MATCH (b:Boat) RETURN b.name, kind(b)") == [("Petrel", "Plain node"), ("Tern", "Boat")]


@with_settings(curated_rows=5, curated_steps=20)
def test_limits_stop_mistakes_but_not_a_repeated_load(harbour):
    for crew in (1, 2):
        harbour.run("UNWIND range(1, 10) AS id MERGE (b:Boat {id: id}) SET b.crew = $crew", crew=crew)
    assert "curated_rows" in harbour.refuse("MATCH (b) DETACH DELETE b").message
    assert "curated_steps" in harbour.refuse("FOREACH (i IN range(1, 100000) | CREATE ())").message


@with_settings(query_steps=60_000)
@pytest.mark.slow
def test_joins_by_key_are_no_cross_products(harbour):
    harbour.run("UNWIND range(1, 900) AS id CREATE (:Boat {id: id}), (:Quay {code: toString(id)})")
    link = "UNWIND $rows AS row MATCH (b:Boat {id: toInteger(row.a)}), (q:Quay {code: row.a}) MERGE (b)-[:MOORS]->(q)"
    assert harbour.rows(link, rows=[{"a": str(number)} for number in range(1, 901)]) == [(0, 900, 0, 0, 0)]


# Other writers


@pytest.mark.slow
def test_eight_writers_make_no_duplicate_and_lose_no_update(harbour):
    merge = (
        "MERGE (b:Boat {id: $id}) MERGE (q:Quay {id: $id % 3}) MERGE (b)-[:MOORS]->(q) SET q.n = coalesce(q.n, 0) + 1"
    )
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: [harbour.run(merge, id=key) for key in range(30)], range(8)))
    assert harbour.rows("MATCH (b:Boat)-->(q) RETURN q.id, q.n, count(b) ORDER BY q.id") == [
        (n, 80, 10) for n in range(3)
    ]


@pytest.mark.parametrize("statement", [
    "MERGE (:Buoy {id: 1})",
    "MATCH (b:Boat), (q:Quay) MERGE (b)-[:MOORS]->(q)",
    "MATCH (b:Boat) MERGE (b)-[:TOWS]-(:Dinghy)",
    "MERGE (:Tug)-[:TOWS]->(:Barge)",
])  # fmt: skip
def test_merge_that_was_overtaken_runs_again(harbour, monkeypatch, statement):
    harbour.run("CREATE (:Boat), (:Quay)")
    interrupt_commit(harbour, monkeypatch, lambda: harbour.run(statement))
    assert harbour.rows(statement) == [(0, 0, 0, 0, 0)]


def test_mutations_conflict_too(harbour, monkeypatch):
    interrupt_commit(harbour, monkeypatch, lambda: harbour.write(NameEntity(name="Petrel")))
    assert harbour.rows("MERGE (:Entity {name: 'Petrel'})") == [(0, 0, 0, 0, 0)]


def test_delete_sees_a_relation_that_was_added_meanwhile(harbour, monkeypatch):
    harbour.run("CREATE (:Boat)")
    interrupt_commit(harbour, monkeypatch, lambda: harbour.run("MATCH (b:Boat) CREATE (b)-[:MOORS]->()"))
    assert "still has relations" in str(run(harbour.tenant, "MATCH (b:Boat) DELETE b", {}, ADA))


def test_names_of_other_users_stay_hidden(harbour):
    """Also those of a private relation at a shared node. An erasure takes them from their owner too."""
    probes = [
        "MATCH (n:Yacht) RETURN n.price",
        "MATCH (n:Yachts)-[r:OWES]-() RETURN r.sum",
        "EXPLAIN MATCH (n) RETURN n.id",
    ]
    harbour.run("CREATE (:Quay {domain: 'organization'})", ADMIN)
    before = [(each.rows, each.notices, each.plan_text) for each in map(harbour.run, probes)]
    ((id_,),) = harbour.rows("MATCH (q:Quay) CREATE (y:Yacht {price: 1})-[:OWES {sum: 2}]->(q) RETURN id(y)", BO)
    assert [(each.rows, each.notices, each.plan_text) for each in map(harbour.run, probes)] == before
    assert harbour.run(probes[0], BO).notices == ()
    harbour.write(EraseItem(id=id_), BO)
    assert harbour.run(probes[0], BO).notices == before[0][1]


def test_end_user_links_to_shared_nodes_but_changes_none(harbour):
    user = Principal("usr_cy", is_end_user=True)
    harbour.run("CREATE (:Quay {id: 1, domain: 'organization'})", ADMIN)
    assert harbour.rows("MERGE (q:Quay {id: 1}) CREATE (:Boat)-[:MOORS]->(q)", user) == [(1, 1, 0, 0, 0)]
    for change in ("SET q.x = 1", "REMOVE q:Quay", "DETACH DELETE q", "CREATE (q)-[:HAS]->()"):
        assert harbour.refuse(f"MATCH (q:Quay) {change}", user).code == "NOT_YOURS"


# Search


@with_settings(embedder=HashEmbedder())
def test_search_finds_plain_nodes_by_their_texts(harbour):
    """Loaded and changed nodes get their vectors in the background."""
    harbour.run("UNWIND range(1, 40) AS id CREATE (:Boat {id: id, name: 'Dinghy', notes: ['number ' + toString(id)]})")
    harbour.run("MATCH (b:Boat {id: 7}) SET b.cargo = 'salted herring'")
    assert harbour.tenant.wait_for_stores(MAX_SECONDS)
    assert harbour.rows("SEARCH b:Boat MATCHES 'herring' RETURN b.id") == [(7,)]
    assert harbour.rows("SEARCH b:Boat MATCHES 'herring' ON cargo RETURN b.id") == [(7,)]
    assert harbour.rows("SEARCH b:Boat MATCHES 'herring' ON name RETURN b.id") == []
    by_meaning = "SEARCH b:Boat SIMILAR TO 'salted herring' LIMIT 1 RETURN b.id"
    wait_until(lambda: (result := harbour.run(by_meaning)).rows == [(7,)] and not result.notices)
    assert harbour.rows(by_meaning, BO) == []
