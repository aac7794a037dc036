"""Histories that come again in another shape: as a window, with another start, too late, or after `clear`."""

from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]


def turn(question, answer):
    return [{"role": "user", "content": question}, {"role": "assistant", "content": answer}]


BEES, GOUT = turn("I keep bees.", "How many hives do you have?"), turn("I have gout.", "Gout hurts.")
PERU, RETRY = turn("What should I see in Peru?", "Cusco."), turn("What should I see in Peru?", "Lima.")
PORTO = turn("I live in Porto.", "Porto is lovely in spring, above all by the river.")
LISBON = turn("I moved to Lisbon.", "Good luck with the boxes!")


def knows(user, word):
    return word in f"{user.context('Tell me about Peru.')} {user.memories()} {user.facts()}".lower()


@pytest.fixture(params=["conversation", "call"])
def chat(request, ann):
    """A conversation whose second turn of three was kept out of memory."""
    chat = ann.conversation()
    chat.add(BEES)
    chat.set_consolidation(request.param == "call")
    chat.add(GOUT, consolidate=request.param != "call")
    chat.set_consolidation(True)
    chat.add(GOUT + PERU)
    return chat


@pytest.mark.parametrize(
    ("history", "transcript"),
    [
        (GOUT + RETRY, RETRY),
        (GOUT[1:] + RETRY, RETRY),
        (PORTO + GOUT + PERU, PERU + PORTO),
        (GOUT, PERU),
        (GOUT + LISBON, PERU + GOUT + LISBON),
    ],
    ids=["retry", "odd window", "other first turn", "late retry", "edited question"],
)
def test_kept_out_message_stays_out(ann, chat, history, transcript):
    for _ in range(2):
        chat.add(history)
        assert not knows(ann, "gout")
        assert chat.messages() == BEES + GOUT + transcript
    assert knows(ann, "peru")


def test_kept_out_message_stays_out_with_a_new_id(ann, chat):
    chat.add([message | {"id": f"m{n}"} for n, message in enumerate(GOUT + LISBON)])
    assert (knows(ann, "gout"), knows(ann, "lisbon")) == (False, True)


@pytest.mark.parametrize("start", [[], LISBON], ids=["window", "other first turn"])
def test_erased_message_stays_out_of_an_aligned_history(ann, start):
    ann.erase(ann.add(BEES + GOUT + PORTO + PERU).ids[2:4])
    ann.add([message | {"seen": True} for message in start + GOUT + PORTO + PERU])
    assert not knows(ann, "gout")


def test_kept_out_message_can_be_said_again(ann, chat):
    chat.add(turn("I have gout.", "I will remember that."))
    assert knows(ann, "gout")


@pytest.mark.parametrize("late", [PORTO, BEES, BEES + PORTO], ids=["second", "first", "both"])
def test_retry_after_the_next_turn_is_known(ann, service, late):
    for messages in (BEES, PORTO, LISBON, late):
        service.ok("POST /api/messages", user="ann", messages=messages)
    assert ann.conversation().messages() == BEES + PORTO + LISBON


@pytest.mark.parametrize("answers", [("Noted.", "OK."), ("I have made a note of that.",) * 2])
def test_turn_with_a_stock_answer_is_said_again(ann, answers):
    coffee = turn("I spent 4 euros on coffee.", answers[0])
    for messages in (BEES, coffee, turn("I spent 9 euros on lunch.", answers[1]), coffee):
        assert len(ann.add(messages).ids) == 2


@pytest.mark.parametrize("removal", ["memory", "fact", "event", "erased memory", "erased event", "kept out"])
def test_cleared_history_keeps_its_times_and_what_was_removed(ann, removal):
    chat, paid = ann.conversation(), {"role": "user", "content": "I paid 40 euros for gas today."}
    chat.append(paid | {"time": "2026-11-03T09:00:00Z"})
    (event,) = chat.append("I have diabetes.", consolidate=removal != "kept out")
    ids = {item.kind.lower(): item.id for item in (*ann.memories(), *ann.facts()) if "diabetes" in item.text}
    if removal != "kept out":
        (ann.erase if "erased" in removal else ann.forget)((ids | {"event": event})[removal.split()[-1]])
    for _ in range(2):
        chat.clear()
        chat.append([paid, "I have diabetes."])
        assert not knows(ann, "diabetes")
        assert [memory.valid_from for memory in ann.memories()] == [datetime(2026, 11, 3, 9, tzinfo=UTC)]


def test_concurrent_updates_of_mem0_keep_all_metadata(service):
    (memory,) = service.ok("POST /memories", user_id="ann", messages=BEES[:1], infer=False)["results"]
    path, keys = f"/v1/memories/{memory['id']}/", ["reviewed", "exported", "shared", "read"]
    with ThreadPoolExecutor(len(keys)) as pool:
        list(pool.map(lambda key: service.ok(f"PUT {path}", metadata={key: True}), keys))
    assert service.ok(f"GET {path}")["metadata"] == dict.fromkeys(keys, True)
