"""Messages and conversations that are kept out of memory, by the client, the REST API and mem0's routes."""

import pytest

from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]

SECRET = {"role": "user", "content": "I have epilepsy.", "consolidate": False}
REPLY = {"role": "assistant", "content": "With epilepsy, regular sleep matters."}


@pytest.fixture(params=["add", "append", "rest", "mem0", "mem0 without infer"])
def send(request, ann, service):
    """Return a function that adds messages to the conversation `c1`."""
    if request.param in ("add", "append"):
        return getattr(ann.conversation("c1"), request.param)
    address, scope = "POST /memories", {"user_id": "ann", "run_id": "c1", "infer": request.param == "mem0"}
    if request.param == "rest":
        address, scope = "POST /api/messages", {"user": "ann", "conversation": "c1"}
    return lambda messages, **fields: service.ok(address, messages=messages, **scope, **fields)


def list_memories(service):
    return [each["memory"] for each in service.ok("GET /memories", user_id="ann")["results"]]


def test_a_message_stays_out_with_its_reply(send, ann, service):
    send([SECRET, REPLY, "I keep bees."])
    send("I have gout.", consolidate=False)
    assert list_memories(service) == ["I keep bees."]
    assert "epilepsy" not in ann.context("Convert 5 miles to km").text


@pytest.mark.slow
def test_a_conversation_stays_out_for_every_interface(send, ann, service):
    ann.conversation("c1").set_consolidation(False)
    send("I have gout.")
    ann.conversation("c1").set_consolidation(True)
    send("I keep bees.")
    assert list_memories(service) == ["I keep bees."]


@pytest.mark.parametrize("send", ["rest", "mem0"], indirect=True)
def test_a_route_keeps_a_conversation_out(send, ann):
    send("I have gout.", consolidate_conversation=False)
    ann.add("I have asthma.", conversation="c1")
    assert (ann.memories(), len(ann.conversation("c1").messages())) == ([], 2)


def test_a_flag_that_is_no_boolean_is_refused(ann, service):
    with pytest.raises(ValueError, match=r"messages\[0\].consolidate"):
        ann.add(SECRET | {"consolidate": "false"})
    assert service.refused("POST /api/messages", user="ann", messages=SECRET | {"consolidate": 0})[0] == 400


def test_a_flag_that_comes_too_late_gets_a_notice(ann, service):
    ann.add(SECRET["content"])
    added = service.ok("POST /api/messages", user="ann", messages=SECRET)
    assert (added["known_count"], "forget its memory" in added["notices"][0]) == (1, True)
