"""A link between documents, in Markdown, a wiki or HTML, is a relation LINKS_TO."""

import pytest

import memql
from memql.client import InvalidInputError
from tests.harness.servers.opened_directory import forked_program

TEAM = "# Payments team\n\nWe are five.\n\n## On call\n\nRing Mira."
LINKS = "MATCH (m:Memory)-[r:LINKS_TO]->(t) RETURN m.text AS text, r.start AS first, r.end AS last, t.name, t.text"


def put(db, key, text, domain="organization", **options):
    return db.put_document(key, text, domain=domain, **options)


def links(db):
    """Return the words of each link, with the title of its document or the text of its section."""
    return sorted(
        (row["text"][row["first"] : row["last"]], row["t.name"] or row["t.text"].rpartition("\n")[2])
        for row in db.query(LINKS)
    )


@pytest.mark.parametrize("step", [1, -1])
def test_links_lead_to_documents_and_sections_in_any_order(memql_db, step):
    page = (
        "Ask [the team](../teams/payments.md).\n\nOr [ring][duty], or see [Teams](../teams/).\n\n"
        "Read about [[Payments team]].\n\nThen [[payments#On call|call]].\n\nSee `[code](../teams/payments.md)`, "
        "![a picture](../teams/payments.md) and [nothing](missing.md).\n\n[duty]: ../teams/payments#on-call"
    )
    documents = [("teams/payments.md", TEAM), ("teams/README.md", "# All teams\n\nA list."), ("apps/billing.md", page)]
    for key, text in documents[::step]:
        put(memql_db, key, text)
        links(memql_db)

    assert links(memql_db) == [
        ("Payments team", "Payments team"),
        ("[Teams](../teams/)", "All teams"),
        ("[ring][duty]", "Ring Mira."),
        ("[the team](../teams/payments.md)", "Payments team"),
        ("call", "Ring Mira."),
    ]


def test_a_web_page_keeps_its_text_and_has_its_links(memql_db):
    page = b"""<h1>Billing</h1><p>It is here. Ask <a href="../teams/pay%20ments.html#on-call">here</a>.</p>
    <table><tr><th>a</th><th>b</th></tr>
    <tr><td>1</td><td><a href="/teams/pay ments">the <b>team</b></a></td></tr></table>"""
    memql_db.put_document("billing", file=("billing.html", page), source="https://example.com/apps/billing.html")
    put(memql_db, "team", TEAM, source="https://example.com/teams/pay%20ments.html")

    assert links(memql_db) == [("here", "Ring Mira."), ("the team", "Payments team")]
    (row,) = (each for each in memql_db.query(LINKS) if "Ask" in each["text"])
    assert row["text"][: row["first"]] == "Billing\n\nIt is here. Ask "


def test_a_link_follows_the_versions_of_both_documents(memql_db):
    put(memql_db, "team", TEAM)
    put(memql_db, "desk", "# Help desk\n\nWe answer.")
    put(memql_db, "page", "Then [[team#On call|call]].", title="Steps")
    assert links(memql_db) == [("call", "Ring Mira.")]

    put(memql_db, "team", TEAM.replace("Mira", "Omar"))
    assert links(memql_db) == [("call", "Ring Omar.")]
    put(memql_db, "page", "Then [[team#On call|call]].", title="All the steps")
    assert links(memql_db) == [("call", "Ring Omar.")]
    assert put(memql_db, "page", "Then [[Help desk|call]].", title="Steps").kept == 1
    assert links(memql_db) == [("call", "Help desk")]
    memql_db.remove_document("desk", domain="organization")
    assert links(memql_db) == []
    put(memql_db, "support", "# Help desk\n\nWe are back.")
    assert links(memql_db) == [("call", "Help desk")]
    put(memql_db, "support", "# Front desk\n\nWe are back.")
    assert links(memql_db) == []


def test_a_link_leads_only_to_what_all_its_readers_may_see(memql_db, ann):
    bob = memql_db.user("bob")
    put(memql_db, "page", "Shared: [[Secret plan]].")
    ann.put_document("mine", "Mine: [[Secret plan]] and [[Payments team]].")
    put(memql_db, "plan", "# Secret plan\n\nOurs.", domain="user")
    bob.put_document("plan", "# Secret plan\n\nBob's.")
    put(memql_db, "team", TEAM)

    assert links(memql_db) == links(ann) == [("Payments team", "Payments team")]
    assert links(bob) == []


def test_a_link_that_fits_two_documents_leads_to_neither(memql_db):
    put(memql_db, "a/setup.md", "One.")
    put(memql_db, "page.md", "See [[setup]].")
    assert len(links(memql_db)) == 1
    put(memql_db, "b/setup.md", "Two.")
    assert links(memql_db) == []


def test_a_corrected_section_loses_the_link_with_its_words(memql_db, ann):
    put(memql_db, "team", TEAM)
    ann.put_document("mine", "I left. I am in the [[Payments team]].", title="Overview")
    assert len(links(ann)) == 1
    (memory,) = (each for each in ann.memories() if "I left" in each.text)
    ann.update(memory.id, text="Overview\n\nI left.")
    ann.graphql('{ search(input: {text: "wait", waitForMemories: true}) { notices } }')
    assert links(ann) == []


def test_links_wait_for_their_target_across_a_restart(tmp_path):
    with memql.open(tmp_path, embedder="none", program=forked_program()) as db:
        put(db, "page", "Ask the [[Payments team]].")
        assert links(db) == []
    with memql.open(tmp_path, embedder="none", program=forked_program()) as db:
        put(db, "team", TEAM)
        assert links(db) == [("Payments team", "Payments team")]


def test_a_link_outside_of_its_text_is_refused(memql_db):
    mutation = """mutation { putDocument(input: {key: "a", sections: [{text: "Hi.", links: [{target: "b", start: 2,
        end: 9}]}]}) { __typename } }"""
    with pytest.raises(InvalidInputError, match="no part of the text"):
        memql_db.graphql(mutation)


def test_plain_nodes_keep_the_name_with_any_properties(memql_db):
    memql_db.execute("CREATE (:Page {url: 'a'})-[:LINKS_TO {start: 'May', rel: 'next'}]->(:Page {url: 'b'})")
    memql_db.execute("MATCH (:Page)-[r:LINKS_TO]->() SET r.end = 'June'")
    (row,) = memql_db.query("MATCH ()-[r:LINKS_TO]->() WHERE r.start STARTS WITH 'M' RETURN r.rel AS a, r.end AS b")
    assert (row["a"], row["b"]) == ("next", "June")


def test_a_tenant_with_its_own_kind_of_that_name_gets_no_links(memql_db):
    declared = memql_db.graphql('mutation { declareRelationKind(input: {name: "LINKS_TO"}) { __typename } }')
    assert "Payload" in declared["declareRelationKind"]["__typename"]
    put(memql_db, "team", TEAM)
    put(memql_db, "page", "Ask the [[Payments team]].")
    assert len(memql_db.query("MATCH ()-[r:LINKS_TO]->() RETURN r")) == 0


def test_an_open_catalog_keeps_the_name_with_any_properties(memql_db):
    memql_db.graphql("mutation { setCatalog(input: {open: true}) { __typename } }")
    memql_db.execute("REMEMBER (:Memory {text: 'a'})-[:LINKS_TO {start: 'May'}]->(:Memory {text: 'b'})")
    put(memql_db, "team", TEAM)
    put(memql_db, "page", "[[Payments team]]", title="Ask")
    assert {row["first"] for row in memql_db.query(LINKS)} == {"May", len("Ask\n\n")}
