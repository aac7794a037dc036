"""Sharing with the Python client."""

from datetime import timedelta

import pytest

from memql.client import ForbiddenError


def test_conversation_is_shared_until_it_is_revoked(memql_db, ann):
    bob = memql_db.user("bob")
    ann.add("The boiler was serviced in March.", conversation="house")
    ann.add("The boiler man is my secret love.", conversation="diary")
    grant = ann.share("bob", conversation="house", name="House", expires=timedelta(days=1))
    assert (grant.owner, grant.recipient, grant.item_count) == (ann.id, "bob", 1)
    assert ([each.pending for each in bob.grants()], bob.search("boiler")) == ([True], [])
    bob.accept(grant.id)
    assert bob.grants(received=True) == ann.grants() == [grant]

    (hit,) = bob.search("boiler")
    assert (hit.text, hit.shared_by, hit.sources) == ("The boiler was serviced in March.", ann.id, ())
    assert [item.shared_by for item in (*bob.memories(), ann.memories()[0])] == [ann.id, None]
    with pytest.raises(ForbiddenError):
        bob.forget(hit.id)
    bob.context("boiler").answered("In March [1].")
    assert len(bob.answers()) == 1

    ann.revoke(grant.id)
    assert bob.search("boiler") == bob.answers() == bob.grants() == []


def test_sharer_is_blocked_and_unblocked(memql_db, ann):
    bob = memql_db.user("bob")
    ann.remember("The boiler is loud.")
    bob.revoke(ann.share("bob", kinds=["Memory"]).id, block=True)
    grant = ann.share("bob", kinds=["Memory"])
    bob.block("cy")
    assert (bob.blocked(), bob.grants(), bob.memories()) == ([ann.id, "cy"], [], [])
    bob.unblock(ann.id)
    bob.accept(grant.id)
    assert [(each.pending, each.item_count) for each in bob.grants()] == [(False, 1)]


def test_shared_keys_and_conversations_are_not_the_recipients(memql_db, ann):
    """The stores and sessions of the adapters read by these calls."""
    bob = memql_db.user("bob")
    ann.remember("Window", key="seat")
    ann.add("The boiler is loud.", conversation="house")
    bob.accept(ann.share("bob", kinds=["Memory"], sources=True).id)
    assert len(bob.memories()) == 2
    assert (bob.get(key="seat"), bob.conversation("house").messages()) == (None, [])
