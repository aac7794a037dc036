"""A search with the caller's own vector."""

import pytest

from tests.harness.hash_embedder import HashEmbedder

SEARCH = """
    query ($input: SearchInput!, $after: String) {
        search(input: $input, first: 1, after: $after) {
            embedder notices nodes { ... on Memory { text } } pageInfo { endCursor }
        }
    }
"""


def own(*vector, model="own"):
    return {"model": model, "vector": list(vector)}


async def search(caller, embedding, text=""):
    return (await caller.ask(SEARCH, None, input={"text": text, "embedding": embedding}))["search"]


@pytest.mark.parametrize("embedder", [None, HashEmbedder()], ids=["no embedder", "another model"])
async def test_vector_is_compared_with_those_of_its_model(open_server, embedder):
    async with open_server(embedder) as caller:
        await caller.do("createStream", name="chat")
        assert (await search(caller, own(1, 0)))["nodes"] == []
        await caller.do("remember", text="green tea", embedding=own(1, 0))
        await caller.do("remember", text="black coffee", embedding=own(0, 1))
        for text in ("", "a drink"):
            result = await search(caller, own(0.1, 5), text)
            assert (result["nodes"], result["embedder"], result["notices"]) == ([{"text": "black coffee"}], "own", [])
        other_search = {"text": "a drink", "embedding": own(5, 0.1)}
        (error,) = await caller.errors(SEARCH, None, input=other_search, after=result["pageInfo"]["endCursor"])
        assert error["extensions"]["code"] == "BAD_CURSOR"

        for embedding, code, place in [
            (own(1, 0, model="other"), "UNKNOWN_MODEL", "embedding.model"),
            (own(1, 0, 0), "BAD_VECTOR", "embedding.vector"),
            (own(0, 0), "BAD_VECTOR", "embedding.vector"),
            (own(), "BAD_VECTOR", "embedding.vector"),
        ]:
            (error,) = await caller.errors(SEARCH, None, input={"text": "", "embedding": embedding})
            assert [(each["code"], each["place"]) for each in error["extensions"]["problems"]] == [(code, place)]


async def test_vector_of_the_servers_model_stands_for_its_text(open_server):
    embedder = HashEmbedder()
    async with open_server(embedder) as caller:
        for text in ("green tea", "black coffee"):
            await caller.do("remember", text=text)
        embedding = own(*embedder.embed_queries(["green tea"])[0].tolist(), model=embedder.model)
        assert (await search(caller, embedding))["nodes"] == [{"text": "green tea"}]
