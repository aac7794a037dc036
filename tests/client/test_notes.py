"""Notes and wikis as people keep them: properties, the forms of links, and the names in them."""

from base64 import b64encode

import pytest

PUT = """mutation ($input: PutDocumentInput!) {
    putDocument(input: $input) { ... on PutDocumentPayload { addedSections removedSections } }
}"""
LINKS = "MATCH (m:Memory)-[r:LINKS_TO]->(t) RETURN m.text AS text, r.start AS first, r.end AS last, t.name, t.text"
BROKEN_LINKS = "{ documents { nodes { key brokenLinks { target isAmbiguous } } } }"
NOTION_ID = "0123456789abcdef" * 2
PUMP = """---
keeper: "[[Ilse Brandt]]"
author: [[Omar Vik]]
status: scrapped
---
It drains the cellar.

## Motor {#drive}

It has two kilowatts.

### Example

Run it dry.

## Hose

It is blue. ^b7

<a id="leaks"></a>

Tape helps.

### Example

Roll it up.
"""


def put(db, path, text, collection="vault"):
    """Put a file of a folder, and return the numbers of added and removed sections."""
    file = {"name": path, "base64": b64encode(text.encode()).decode()}
    input_ = {"key": path, "file": file, "domain": "ORGANIZATION", "collection": collection}
    return tuple(db.graphql(PUT, {"input": input_})["putDocument"].values())


def query(db, text):
    db.graphql('{ search(input: {text: "wait", waitForMemories: true}) { notices } }')
    return db.query(text)


def links(db):
    """Return the words of each link, with the title of its document or the text of its section."""
    return {
        row["text"][row["first"] : row["last"]]: row["t.name"] or row["t.text"].rpartition("\n")[2]
        for row in query(db, LINKS)
    }


def categories(db):
    return {row["e.name"]: row["e.category"] for row in query(db, "MATCH (e:Entity) RETURN e.name, e.category")}


def test_properties_reach_contexts_and_link_notes(memql_db, ann):
    put(memql_db, "Sump Pump.md", PUMP)
    put(memql_db, "Ilse Brandt.md", '---\nmentor: "[[Omar Vik|Omar]]"\n---\n')
    put(memql_db, "Omar Vik.md", "He mends things.")

    assert "status: scrapped" in ann.context("What is the status of the sump pump?").text
    assert links(memql_db) == {"Ilse Brandt": "Ilse Brandt", "Omar Vik": "Omar Vik", "Omar": "Omar Vik"}

    assert put(memql_db, "Sump Pump.md", PUMP.replace("scrapped", "running")) == (1, 1)


def test_a_fragment_leads_to_its_section(memql_db):
    sections = {
        "drive": "It has two kilowatts.",
        "example": "Run it dry.",
        "example-1": "Roll it up.",
        "^b7": "It is blue. ^b7",
        "leaks": "Tape helps.",
        "SumpPump-Motor": "It has two kilowatts.",
        "gone": "Sump Pump",
    }
    put(memql_db, "Sump Pump.md", PUMP)
    put(memql_db, "steps.md", "\n\n".join(f"[[Sump Pump#{each}|see {each}]]" for each in sections))
    assert links(memql_db) == {f"see {fragment}": text for fragment, text in sections.items()}


def test_the_links_of_vaults_sites_and_exports(memql_db, ann):
    forms = {
        "[a](Valve.md)": "Valve",
        "[b](parts/Valve.md)": "Valve",
        "![[Valve]]": "Valve",
        "[c](../parts/Valve.md (The valve))": "Valve",
        "[d](../../parts/valve/)": "Valve",
        f"[e](https://www.notion.so/acme/Boiler-{NOTION_ID}?pvs=4)": "Boiler",
        f"../Rooms/Boiler%20{NOTION_ID}.md": "Boiler",
        "[f](https://acme.example/wiki/spaces/OPS/pages/7340033/Night+Shift)": "Night Shift",
    }
    page = '<h1 id="title-heading"><span id="title-text"> Operations : Night Shift </span></h1><p>It begins at ten.</p>'
    put(memql_db, "parts/Valve.md", "It is brass.")
    put(memql_db, "old/parts/Valve.md", "# Old valve\n\nIt was iron.", collection="archive")
    put(memql_db, f"Boiler {NOTION_ID}.md", "# Boiler\n\nIt is hot.")
    put(memql_db, "Night-Shift_7340033.html", page)
    put(memql_db, "log/may.md", "\n\n".join([*forms, "[g](./Valve.md)", "## Test of [[Valve|it]]", "Passed."]))

    assert links(memql_db) == forms | {"it": "Valve"}
    assert "Night Shift" in categories(memql_db)
    assert "Passed." in ann.context("Has the valve passed its test?").text


def test_a_wiki_of_github_has_the_words_first(memql_db):
    for collection in ("pumps.wiki", "vault"):
        put(memql_db, f"{collection}/First-Steps.md", "# Welcome\n\nPlug it in.", collection)
        put(memql_db, f"{collection}/Home.md", "Read [[this guide|First Steps]].", collection)
    assert [row["t.name"] for row in query(memql_db, LINKS)] == ["Welcome"]


def test_the_syntax_of_a_link_is_in_no_name(memql_db):
    text = "We read [[Sump Pump#Motor]] with [[people/Ilse Brandt.md]].\n\nSee ![[Sump Pump#^b7]] and ![[Parts.base]]."
    put(memql_db, "people/Ilse Brandt.md", "She keeps it.")
    put(memql_db, "storms.md", text)
    assert sorted(categories(memql_db)) == ["Ilse Brandt", "Sump Pump"]


def test_broken_links_tell_nothing_of_private_documents(memql_db, ann):
    put(
        memql_db,
        "page.md",
        "[[Plan]], [[Plan#Costs]], [[setup]], [top](#top), [web](https://example.com), [m](mailto:a@b.c)",
    )
    put(memql_db, "a/setup.md", "One.")
    put(memql_db, "b/setup.md", "Two.")
    memql_db.user("bob").put_document("Plan", "See [[Nowhere]].")

    broken = {
        it["key"]: it["brokenLinks"] for it in ann.graphql(BROKEN_LINKS)["documents"]["nodes"] if it["brokenLinks"]
    }
    assert broken == {"page.md": [{"target": "Plan", "isAmbiguous": False}, {"target": "setup", "isAmbiguous": True}]}


def test_firms_and_places_have_their_category(memql_db):
    text = "Vik Haas is a small company. Vik Haas owns Norda Pumps, Inc. and Brandt Valves Ltd. Both left New Zealand."
    put(memql_db, "notes.md", text)
    assert categories(memql_db) == {
        "Vik Haas": "organization",
        "Norda Pumps": "organization",
        "Brandt Valves Ltd.": "organization",
        "New Zealand": "place",
    }


@pytest.mark.parametrize(
    ("names", "proposals"),
    [
        (["Peter Lindqvist", "Peter K. Lindqvist"], ["Peter Lindqvist is Peter K. Lindqvist"]),
        (["Peter K. Lindqvist", "Peter Lindqvist"], ["Peter Lindqvist is Peter K. Lindqvist"]),
        (["Peter K. Lindqvist", "Peter R. Lindqvist", "Peter Lindqvist"], []),
        (["Norda Pumps Ltd.", "Norda Pumps"], ["Norda Pumps is Norda Pumps Ltd."]),
    ],
)
def test_a_longer_and_a_shorter_name_are_proposed_as_one(memql_db, names, proposals):
    for number, name in enumerate(names):
        put(memql_db, f"{number}.md", f"The invoice was paid by {name} in cash.")
        categories(memql_db)
    assert sorted(categories(memql_db)) == sorted(names)
    assert [row["p.text"] for row in query(memql_db, "MATCH (p:Proposal) RETURN p.text")] == proposals

    memql_db.remove_document("0.md", domain="organization")
    assert len(query(memql_db, "MATCH (p:Proposal) RETURN p")) == 0
