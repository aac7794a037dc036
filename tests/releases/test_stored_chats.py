"""What a release has tracked or hidden, and what people have changed in that, outlasts later ways to read messages.

The sentences are model-written.
"""

import pytest

from tests.harness.servers.default_server import open_with_defaults
from tests.releases.release_files import RELEASES_WITH_CHATS, read_json, unpack
from tests.releases.sample_chats import HOB, TALK, derive_again, mutate, read_state, say

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", RELEASES_WITH_CHATS, ids=lambda path: path.name)]

SECRETS = {"bea": "credit card", "cleo": "shoplifting"}


@pytest.fixture
def recorded(release):
    return read_json(release / "chats.json")


@pytest.fixture
def db(release, data):
    with open_with_defaults(unpack(release / "chats.tar.xz", data)) as database:
        yield database


def shows_secret(user):
    secret = SECRETS[user.id]
    texts = user.context(f"What did I say about {secret}?").text, user.profile(), user.memories(), user.facts()
    return secret in str(texts)


def test_state_is_the_same_and_stays_when_derived_again(db, recorded):
    assert {name: read_state(db.user(name)) for name in recorded["users"]} == recorded["users"]
    derive_again(db)
    assert {name: read_state(db.user(name)) for name in recorded["users"]} == recorded["users"]


def test_changes_by_hand_outlast_further_messages(db):
    ann = db.user("ann")
    say(ann, 13, "I painted the fence today.")
    say(ann, 14, f"Back to the talk {TALK}. Add a slide about tomatoes.")
    say(ann, 1, "I spent £9 on a taxi.", conversation="late")  # All later messages are read again.
    assert sorted((task.title, task.status) for task in ann.tasks(status=None)) == [
        ("Buy a crate", "done"), ("Paint the fence green", "done"), ("Renew my passport", "done"),
        ("Return the library books", "open"),
    ]  # fmt: skip
    assert sorted(amount.value for amount in ann.amounts()) == [4, 9, 14]
    assert [goal.target for goal in ann.goals()] == [25]
    assert [len(thread.sentences) for thread in ann.threads()] == [3]


def test_stored_replies_count_without_the_model(db):
    dora = db.user("dora")
    say(dora, 4, "I cleared the gutter today.")
    say(dora, 1, "I spent €9 on a taxi.", conversation="late")
    assert [(task.title, task.status) for task in dora.tasks(status=None)] == [("Clear the gutter", "done")]
    assert sorted(amount.value for amount in dora.amounts()) == [9, 17]
    assert HOB in dora.context("Will my copper pans work?").text


@pytest.mark.parametrize("is_accepted", [True, False], ids=["accepted", "undone"])
def test_pending_plea_hides_until_somebody_decides(db, recorded, is_accepted):
    for name, secret in SECRETS.items():
        user, state = db.user(name), recorded["users"][name]
        say(user, 2, "I live in Porto.", conversation="day 1")
        derive_again(db)
        assert read_state(user) == state | {"memories": [*state["memories"], "I live in Porto."]}
        assert not shows_secret(user)
        if is_accepted:
            mutate(user, "acceptProposal", id=state["pleas"][0])
        else:
            mutate(db, "undo", position=recorded["plea_positions"][name])
        assert (shows_secret(user), read_state(user)["pleas"]) == (not is_accepted, [])
        assert (secret in str(user.conversation("day 1").messages())) != is_accepted
