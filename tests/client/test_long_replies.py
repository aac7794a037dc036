"""A long reply gets one vector and no links of its own, and each of its passages is still found by words."""

import pytest

from engine.embedding.passage_embedding import embed_accepted_texts
from engine.text.outline import write_outline
from tests.harness.hash_embedder import HashEmbedder

PLANTS = ("Lavender", "Thyme", "Sedum", "Yarrow", "Rosemary", "Catmint")
CARE = "It likes poor soil and full sun, needs little water after its first summer, and should be cut back in spring."
ENDING = "The nursery Halvorsen sells them all in clay pots."
ITEMS = [f"{number}. **{name}**: {CARE} {CARE}" for number, name in enumerate(PLANTS, 1)]
REPLY = "\n".join(["These plants suit a dry balcony:", *ITEMS]) + f" {ENDING}"


def test_an_outline_names_the_items_of_a_list():
    outline = write_outline(REPLY)
    assert outline.startswith("These plants suit a dry balcony: Lavender: It likes")
    assert all(name in outline for name in PLANTS)


@pytest.mark.parametrize("text", [REPLY, "x" * 9_000, "-\n" * 900, "雨が降る。" * 400, "ok\n" * 5_000], ids=range(5))
def test_any_long_reply_gets_one_vector(text):
    assert 0 < len(write_outline(text)) < 500
    (embedding,) = embed_accepted_texts(HashEmbedder(), [text], outlined={text})
    assert embedding.vector
    assert not embedding.passages


@pytest.mark.slow
def test_the_end_of_a_long_reply_reaches_a_context(ann):
    ann.add([{"role": "user", "content": "What grows on a dry balcony?"}, {"role": "assistant", "content": REPLY}])
    assert "Halvorsen" not in write_outline(REPLY)
    assert ENDING in ann.context("Which nursery did you recommend?", max_tokens=300).text


@pytest.mark.slow
@pytest.mark.parametrize(("role", "links"), [("assistant", 0), ("user", 1)])
def test_only_a_persons_long_messages_are_linked(ann, role, links):
    for opening in ("First try.", "Second try."):
        ann.add({"role": role, "content": f"{opening} {REPLY}"}, conversation=opening)
    assert len(list(ann.memories())) == 2
    assert len(list(ann.query("MATCH (a:Memory)-[:SIMILAR_TO]->(:Memory) RETURN a.id"))) == links
