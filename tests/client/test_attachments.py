"""Messages with pictures, recordings and files, on a server without models for them."""

from dataclasses import replace

import pytest

from memql.client import LimitExceededError
from memql.client.event_keys import assign_keys
from memql.client.messages import read_messages
from tests.harness.clients.chats import FORMS

CAPTION = {"type": "text", "text": "My dog is called Rex."}
NOTED = {"role": "assistant", "content": "Noted."}


def say(transcript):
    return {"role": "user", "content": [{"type": "input_audio", "transcript": transcript}]}


def show(data, *parts):
    picture = {"type": "image_url", "image_url": {"url": f"data:image/png;base64,{data}"}}
    return {"role": "user", "content": [*parts, picture]}


@pytest.mark.parametrize("form", FORMS, ids=lambda form: form["name"])
@pytest.mark.slow
def test_each_form_is_read_and_added_once(ann, form):
    warnings = []
    read_messages(form["message"], warnings.append)
    assert [form["warning"] in each for each in warnings] == [True] * bool(form["warning"])
    assert len(ann.add(form["message"]).ids) == 1
    assert ann.add(form["message"]).ids == ()
    assert ann.conversation().messages() == [form["message"]]
    (memory,) = ann.memories()
    assert (memory.text, memory.properties["tags"][0]) == (form["content"], f"attachment:{form['kind']}")


def test_a_transcript_is_what_was_said(ann):
    for transcript in ("I live in Porto.", "I am allergic to nuts."):
        ann.add([say(transcript), NOTED])
    assert sorted(fact.text for fact in ann.facts()) == ["Ann is allergic to nuts", "Ann lives in Porto"]
    assert "Ann lives in Porto" in ann.context("Where do I live?").text


def test_a_spoken_reply_is_found_and_known_by_its_id(ann):
    words = "Got it, your mum's 70th is on 16 January and she loves orchids."
    ann.add([show("AAAA"), {"role": "assistant", "audio": {"id": "audio_1", "data": "UklGRg==", "transcript": words}}])
    assert ann.add([show("AAAA"), {"role": "assistant", "audio": {"id": "audio_1"}}, "Thanks"]).known_count == 2
    assert ann.search("orchids")[0].text == words


def test_pictures_without_words_are_told_apart(ann):
    assert [len(ann.add(show(data)).ids) for data in ("AAAA", "AAAA", "BBBB")] == [1, 0, 1]


def test_a_caption_is_known_after_its_picture_was_taken_out(ann):
    ann.add([show("AAAA", CAPTION), NOTED])
    assert ann.add([CAPTION["text"], NOTED]).ids == ()


def test_a_picture_is_kept_in_mind_with_empty_words(ann):
    ann.add(show("AAAA", {"type": "text", "text": "Thanks!"}))
    assert [memory.text for memory in ann.memories()] == ["Thanks! [image]"]


@pytest.mark.parametrize("megabytes", [3, 20])
@pytest.mark.slow
def test_a_large_photo_leaves_its_words(ann, megabytes):
    message = show("AAAA" * (megabytes * 350_000), CAPTION)
    assert len(ann.add([message, NOTED]).ids) == 2
    assert ann.add([message, NOTED]).ids == ann.add(ann.conversation().messages()).ids == ()
    caption, placeholder = ann.conversation().messages()[0]["content"]
    assert (caption, placeholder["type"], placeholder["text"][-10:]) == (CAPTION, "text", " not kept]")
    assert "Ann: My dog is called Rex.\n    (sent with a picture)" in ann.context("What is my dog called?").text
    assert ann.facts()


def test_a_large_recording_leaves_its_transcript(ann):
    ann.add({"role": "assistant", "audio": {"id": "a", "data": "AAAA" * 600_000, "transcript": "It rains."}})
    assert ann.conversation().messages() == [{"role": "assistant", "audio": {"id": "a", "transcript": "It rains."}}]


def test_a_large_text_is_still_refused(ann):
    with pytest.raises(LimitExceededError):
        ann.add({"role": "user", "content": "Hello", "notes": "many words " * 200_000})


def test_messages_of_a_release_are_not_recorded_again(ann):
    history = [say("I live in Porto."), NOTED, show("AAAA"), NOTED]
    # Both messages of the user are stored as if they had no text.
    released = [
        replace(each, text="", call_ids=(), content="") if each.role == "user" else each
        for each in read_messages(history)
    ]
    events = [
        each.to_event("Ann") | {"externalKey": key}
        for each, key in zip(released, assign_keys(released, None, []), strict=True)
    ]
    record = "mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { __typename } }"
    ann.graphql(record, {"input": {"stream": {"key": "default"}, "events": events}})
    assert ann.add(history).ids == ann.add(history[2:]).ids == ()
    assert len(ann.add([say("I like jazz."), NOTED]).ids) == 2
    assert len(ann.add([*history, say("I like jazz."), NOTED, "Bye"]).ids) == 1
