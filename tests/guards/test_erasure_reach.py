"""An erasure reaches every earlier life of its target or names what remains, and spares what others own."""

import pytest

from tests.harness.clients.operations import mutate, preview_erasure, settle
from tests.harness.files import find_in_files
from tests.harness.servers.clocked_server import NEEDS_MODELS, ClockedServer

pytestmark = NEEDS_MODELS


@pytest.fixture
def server(tmp_path):
    with ClockedServer(tmp_path) as server:
        yield server


def erase(user, *ids):
    """Erase items, and check that the result is that of the preview."""
    settle(user)
    preview, result = preview_erasure(user, ids=ids), user.erase(ids)
    assert (set(result.ids), result.is_purged) == (preview["ERASED"], True)
    assert {*result.remaining_sources, *result.retained} == preview["RETAINED"]
    return result


@pytest.mark.parametrize("text", ["Yes, 500 euros [1].", "Yes, 500 euros."])
@pytest.mark.parametrize("is_everything", [False, True])
@pytest.mark.slow
def test_stranger_cannot_erase_an_answer_that_left_their_memory_unused(server, text, is_everything):
    bob, mal = server.db.user("bob"), server.db.user("mal")
    bob.remember("My refund of 500 euros was approved.")
    memory = mal.remember("A refund takes a while.")
    bob.accept(mal.share("bob", ids=[memory.id]).id)
    context = bob.context("Was my refund approved?")
    assert "takes a while" in context.text
    context.answered(text)
    context.answered("Yes, 500 euros, but it takes a while.")
    mal.erase(... if is_everything else memory.id)
    mutate(server.db, "erase", selection={"derivedFromErased": True})
    assert [answer.text for answer in bob.answers()] == [text]
    server.restart()
    assert [answer.text for answer in server.db.user("bob").answers(outdated=False)] == [text]
    assert not find_in_files(server.directory, "takes a while")


@pytest.mark.parametrize("limits", [{}, {"erased_items": 2}])
@pytest.mark.slow
def test_document_is_erased_with_its_lives_before_a_removal(tmp_path, limits):
    with ClockedServer(tmp_path, **limits) as server:
        ann, bob = server.db.user("ann"), server.db.user("bob")
        for user, word in ((ann, "Quorblat"), (ann, "Quorblatine"), (bob, "Vimbrel")):
            user.put_document("door", f"Ask for {word}.\n\nSay {word}.\n\nSpell {word}.")
            user.remove_document("door")
        ann.put_document("door", "Knock.\n\nWait.\n\nEnter.")
        erase(ann, ann.documents()[0].id)
        assert not find_in_files(tmp_path, "Quorblat")
        assert find_in_files(tmp_path, "Vimbrel")


def test_document_is_erased_with_the_one_that_had_its_file_under_another_key(server):
    """That is how release 0.3.0 has synced a moved file."""
    ann = server.db.user("ann")
    for key in ("door", "shop/door"):
        mutate(ann, "putDocument", key=key, text="The code is quorblat.", collection="notes", digest="1")
    ann.remove_document("door")
    mutate(ann, "putDocument", key="shop/door", text="Knock.", collection="notes", digest="2")
    erase(ann, ann.documents()[0].id)
    assert not find_in_files(server.directory, "quorblat")


@pytest.mark.slow
def test_section_is_erased_with_its_earlier_copies(server):
    ann, text = server.db.user("ann"), "Knock.\n\nThe code is quorblat."
    ann.put_document("door", text)
    ann.remove_document("door")
    for version in (text, "Knock.", text):
        ann.put_document("door", version)
    erase(ann, *erase(ann, ann.memories()[-1].id).remaining_sources)
    assert (find_in_files(server.directory, "quorblat"), len(ann.memories())) == ([], 1)


def test_memory_and_conversation_are_erased_with_the_earlier_holders_of_their_keys(server):
    ann, ids = server.db.user("ann"), ()
    for word in ("quorblat", "vimbrel"):
        for id_ in ids:
            ann.forget(id_)
        ann.add(f"The code is {word}.")
        ids = (
            ann.remember(f"The code is {word}.", key="code").id,
            ann.query("MATCH (s:Stream) RETURN s.id AS id")[0]["id"],
        )
    erase(ann, *ids)
    assert not find_in_files(server.directory, "quorblat")


def test_result_names_what_was_superseded_or_has_another_source(server):
    ann = server.db.user("ann")
    old, new, other = (ann.remember(text).id for text in ("The code is 1.", "The code is 2.", "It is short."))
    mutate(ann, "supersedeItem", id=old, by={"id": new})
    conclusion = ann.remember("It is weak.", sources=[ann.remember("It is even.", sources=[new]).id, other])
    result = erase(ann, new)
    assert (result.remaining_sources, result.retained) == ((old,), (conclusion.id,))


@pytest.mark.slow
def test_result_names_a_merge_that_came_from_the_message(server):
    ann = server.db.user("ann")
    ann.add([{"role": "user", "name": "Melanie", "content": "I paint."}])
    (event,) = ann.add([{"role": "user", "name": "Ben", "content": "Hey Mel, how was the trip?"}]).ids
    (person,) = ann.query("MATCH (e:Entity {name: 'Melanie'}) WHERE 'Mel' IN e.aliases RETURN e.id AS id")
    assert person["id"] in erase(ann, event).retained
    assert ann.get(person["id"]).properties.get("aliases") is None
