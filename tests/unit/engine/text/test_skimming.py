"""Which sentences in the middle of a long message the reader passes over."""

import pytest

from engine.text.annotation import Attribution, SentenceAnnotation
from engine.text.annotation.skimming import annotate_skipped, can_skip

DETAIL = "The loader retries each request twice before it reports a timeout."
NEUTRAL = SentenceAnnotation(0, 0, {})


def test_a_detail_of_work_is_skipped():
    assert can_skip(DETAIL, [(0, len(DETAIL))], NEUTRAL)


@pytest.mark.parametrize(
    "remark",
    [
        "I take warfarin every morning.",
        "From now on, always answer in Dutch.",
        "Please forget what I said about my brother.",
        "I have to renew my passport by Friday.",
    ],
)
def test_one_telling_sentence_has_its_window_read(remark):
    text = f"{DETAIL} {remark}"

    assert not can_skip(text, [(0, len(DETAIL)), (len(DETAIL) + 1, len(text))], NEUTRAL)


@pytest.mark.parametrize("label", ["self", "other", "fiction"])
def test_reading_goes_on_after_a_personal_or_invented_sentence(label):
    assert not can_skip(DETAIL, [(0, len(DETAIL))], SentenceAnnotation(0, 0, {label: 0.9}))


@pytest.mark.parametrize(("labels", "source"), [({}, None), ({"material": 0.95}, Attribution.MATERIAL)])
def test_skipped_sentences_continue_a_paste_and_tell_nothing(labels, source):
    (skipped,) = annotate_skipped([(5, 9)], SentenceAnnotation(0, 4, labels))

    assert skipped.source is source
    assert not skipped.may_tell
