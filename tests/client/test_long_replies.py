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
    assert 0 < len(write_outline(text)) < 300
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


@pytest.mark.slow
def test_a_wanted_reply_comes_whole(ann):
    ann.add([{"role": "user", "content": "What grows on a dry balcony?"}, {"role": "assistant", "content": REPLY}])
    text = ann.context("What was the last plant that you suggested for my balcony?").text
    assert [text.count(name) for name in PLANTS] == [1] * len(PLANTS)


@pytest.mark.slow
def test_a_wanted_reply_in_paragraphs_comes_whole(ann):
    paragraphs = (f"{name} is one choice. {CARE}" for name in PLANTS)
    reply = "\n\n".join(["Several plants suit a dry balcony.", *paragraphs, ENDING])
    ann.add([{"role": "user", "content": "What grows on a dry balcony?"}, {"role": "assistant", "content": reply}])
    text = ann.context("What did you suggest for my dry balcony?").text
    assert all(each in text for each in (*PLANTS, ENDING))


@pytest.mark.slow
def test_a_list_that_is_too_long_continues_as_far_as_it_fits(ann):
    names = "\n".join(f"{number}. The {number * 7} Lanterns" for number in range(1, 200))
    reply = {"role": "assistant", "content": f"Here are names for your tavern:\n{names}"}
    ann.add([{"role": "user", "content": "Give me names for a tavern."}, reply])
    text = ann.context("Which was the twentieth name that you gave me for the tavern?", max_tokens=400).text
    assert "20. The 140 Lanterns" in text
    assert len(text.encode()) <= 1_200


@pytest.mark.slow
@pytest.mark.parametrize(("text", "links"), [("Thanks, it was good chatting", 0), ("Our boiler leaks again", 1)])
def test_small_talk_is_not_linked(ann, text, links):
    for ending in ("!", "! Have a great day!"):
        ann.add({"role": "user", "content": text + ending}, conversation=ending)
    assert len(list(ann.memories())) == 2
    assert len(list(ann.query("MATCH (a:Memory)-[:SIMILAR_TO]->(:Memory) RETURN a.id"))) == links
