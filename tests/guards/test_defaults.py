"""The tests of this folder run what users run."""


def test_server_has_the_embedder_and_the_parser(memql_db):
    ann = memql_db.user("ann", name="Ann")
    ann.add("I repair old clocks on weekends.")
    assert any("clocks" in fact.text for fact in ann.facts())
    assert "clocks" in ann.search("timepiece restoration")[0].text
