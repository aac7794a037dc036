"""What a context quotes of documents: the sentences that answer, once, with what they need."""

import pytest

from engine.memory.context.tokens import estimate_prompt_tokens

FILLER = " ".join(f"The workshop on floor {number} opens at eight and has {number + 3} wheels." for number in range(9))


@pytest.fixture
def put(memql_db):
    def put_text(title, text, **options):
        memql_db.put_document(title, text, title=title, **{"domain": "organization", **options})

    return put_text


def test_the_sentence_of_a_long_section_that_answers_fits_a_small_budget(ann, put):
    put("Rules", f"{FILLER} A broken glaze bucket costs twelve euros. {FILLER}")
    text = ann.context("What does a broken glaze bucket cost?", max_tokens=60).text
    assert "A broken glaze bucket costs twelve euros." in text
    assert text.count("workshop") <= 1  # A neighbour takes the room that is left.


def test_a_question_comes_with_its_answer_from_the_next_section(ann, put):
    put("Help", f"{FILLER}\n\nCan I bring my dog to the studio?\n\nNo. The dust harms animals.\n\n{FILLER}")
    text = ann.context("Can I bring my dog?", max_tokens=70).text
    assert text.splitlines()[1:3] == ["[1] Can I bring my dog to the studio?", "[2] No. The dust harms animals."]


def test_a_first_line_without_punctuation_can_be_the_answer(ann, put):
    put("Shipping", "Returns are free in Germany\nOther countries pay five euros.")
    assert "Returns are free in Germany\n    > Other countries" in ann.context("Are returns free in Germany?").text


def test_a_wrapped_sentence_stays_whole(ann, put):
    put(
        "Manual",
        f"{FILLER}\n\nWhile the kiln is still cooling down after a firing you must never run\n`vent --open` at all.",
    )
    assert "must never run\n    > `vent --open` at all." in ann.context("vent --open", max_tokens=80).text


@pytest.mark.slow
def test_equal_sections_appear_once(ann, put):
    for title in "ABCDEF":
        put(title, "## Dry run\n\nA dry run heats nothing.\n\nA dry run writes a report.")
    put("G", "## Test run\n\nA dry run heats nothing.")
    ann.put_document("own", "## Dry run\n\nA dry run heats nothing.", title="Own")
    text = ann.context("What does a dry run do?").text
    assert [text.count(each) for each in ("heats nothing", "writes a report", "not the user's words")] == [3, 1, 1]
    assert text.count("Document of the organization") == 2


def test_links_take_no_space_unless_one_is_asked_for(ann, put):
    links = "- [Refund rules](/rules)\n- [Refund FAQ](/faq)"
    put("Refunds", f"Send the [refund form](https://shop.example/f_(1)) or run `a[0](b)`.\n\n{links}")
    assert ann.context("How do I get a refund?").text.splitlines()[1:] == ["[1] Send the refund form or run `a[0](b)`."]
    assert "(https://shop.example/f_(1))" in ann.context("What is the link of the refund form?").text


def test_a_budget_holds_more_bytes_of_hindi(ann, put):
    sentence = "भट्ठी को ठंडा होने में पूरे दो दिन लगते हैं और इस बीच उसका दरवाज़ा बंद रखना चाहिए।"
    put("Kiln", sentence)
    context = ann.context("भट्ठी का दरवाज़ा", max_tokens=70)
    assert (sentence in context.text, len(context.text.encode()) > 210, context.tokens <= 70) == (True, True, True)


def test_tokens_are_estimated_by_script():
    texts = ("a" * 60, "é" * 60, "ж" * 60, "क" * 60, "窑" * 60, "🔥" * 60, "\ud800")
    assert list(map(estimate_prompt_tokens, texts)) == [20, 40, 25, 30, 60, 80, 1]
