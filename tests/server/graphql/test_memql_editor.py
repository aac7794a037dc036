"""The fields that help query editors. They know the names that the tenant has declared, and run no query."""

from typing import Any

from memql.catalog.catalog_json import catalog_from_json
from memql.language_service import diagnose
from server.cli.catalog import CATALOG_QUERY

CHECK = """
    query ($text: String!) {
        memqlCheck(text: $text) {
            unfinished
            problems { code severity message hint line column start length rendered fix { start length text } }
        }
    }
"""
COMPLETE = """
    query ($text: String!, $offset: Int!) {
        memqlComplete(text: $text, offset: $offset) { text kind detail description start length }
        memqlWord(text: $text, offset: $offset) { kind title text start length }
    }
"""
CATALOG = """
    {
        catalog {
            version open labels
            kinds { name prefix layer text description properties { name type description } }
            relations { name description acyclic lasting properties { name type } }
        }
    }
"""


async def declare_names(caller: Any) -> None:
    await caller.store_kind("Paper", {}, text="title")
    await caller.do("declareProperty", kind="Paper", name="title", type="STRING", description="as printed")
    await caller.do("declareRelationKind", name="CITES", description="names as a source")
    await caller.do("declareLabel", label="Draft")


async def test_diagnosis_has_a_location_and_a_fix(caller: Any) -> None:
    """The location is given in lines and in characters."""
    await declare_names(caller)
    text = "MATCH (p:Papr)\nRETURN p.title"
    result = (await caller.ask(CHECK, None, text=text))["memqlCheck"]
    (problem,) = result["problems"]
    assert (problem["code"], problem["severity"], problem["line"], problem["column"]) == ("Q101", "ERROR", 1, 10)
    fix = problem["fix"]
    assert text[: fix["start"]] + fix["text"] + text[fix["start"] + fix["length"] :] == text.replace("Papr", "Paper")
    assert "^^^^" in problem["rendered"]
    assert not result["unfinished"]
    unfinished = (await caller.ask(CHECK, None, text="MATCH (p:Paper)"))["memqlCheck"]
    assert unfinished["unfinished"]


async def test_completion_and_documentation_know_declared_names(caller: Any) -> None:
    """With the descriptions of their declarations."""
    await declare_names(caller)
    text = "MATCH (p:Paper) RETURN p.ti"
    data = await caller.ask(COMPLETE, None, text=text, offset=len(text))
    (completion,) = data["memqlComplete"]
    assert (completion["text"], completion["kind"], completion["detail"], completion["description"]) == (
        "title", "PROPERTY", "string", "as printed",
    )  # fmt: skip
    assert text[completion["start"] :][: completion["length"]] == "ti"
    word = (await caller.ask(COMPLETE, None, text=text, offset=10))["memqlWord"]
    assert (word["kind"], word["title"]) == ("LABEL", "kind Paper")
    assert (await caller.ask(COMPLETE, None, text="RETURN 1", offset=8))["memqlWord"] is None


async def test_format_keeps_comments_and_refuses_errors(caller: Any) -> None:
    """A text with an error stays as it is in the editor."""
    document = "query ($text: String!) { memqlFormat(text: $text) }"
    text = "// all\nmatch (p:Memory)   return p.text  limit 5"
    formatted = (await caller.ask(document, "default", text=text))["memqlFormat"]
    assert formatted == "// all\nMATCH (p:Memory)\nRETURN p.text LIMIT 5"
    assert (await caller.ask(document, "default", text="match (p"))["memqlFormat"] is None


async def test_catalog_has_built_in_and_declared_names(caller: Any) -> None:
    await declare_names(caller)
    catalog = (await caller.ask(CATALOG))["catalog"]
    kinds = {kind["name"]: kind for kind in catalog["kinds"]}
    assert kinds["Paper"]["properties"] == [
        {"name": "external_key", "type": "STRING", "description": ""},
        {"name": "metadata", "type": "MAP", "description": ""},
        {"name": "title", "type": "STRING", "description": "as printed"},
    ]
    assert (kinds["Memory"]["layer"], kinds["Memory"]["text"], kinds["Memory"]["prefix"]) == (1, "text", "mem")
    relations = {kind["name"]: kind for kind in catalog["relations"]}
    assert relations["CITES"]["description"] == "names as a source"
    assert relations["SUPERSEDES"]["acyclic"]
    assert (catalog["labels"], catalog["open"], catalog["version"]) == (["Draft"], False, 4)


async def test_catalog_has_the_names_of_plain_nodes(caller: Any) -> None:
    statement = "CREATE (:Movie {released: 1})-[:SEQUEL {gap: 2}]->()"
    await caller.ask(f'mutation {{ memqlWrite(input: {{statement: "{statement}"}}) {{ __typename }} }}')
    catalog = catalog_from_json((await caller.ask(CATALOG_QUERY))["catalog"])
    assert diagnose("MATCH (m:Movie)-[r:SEQUEL]->() RETURN m.released, r.gap", catalog) == ()


async def test_unknown_tenant_and_overlong_text_are_refused(caller: Any) -> None:
    (not_found,) = await caller.errors(CATALOG, "unknown")
    assert not_found["extensions"]["code"] == "NOT_FOUND"
    (too_long,) = await caller.errors(CHECK, None, text="x" * 70_000)
    assert (too_long["extensions"]["code"], too_long["extensions"]["reason"]) == ("Q402", "limit")
