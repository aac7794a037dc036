"""The types, named nodes and linked documents of a release work on, with and without partitions."""

import pytest

import memql
from memql.client import InvalidInputError
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until
from tests.releases.release_files import RELEASES_WITH_TYPES, read_json, unpack
from tests.releases.sample_chats import say
from tests.releases.sample_shop import RETURNS, TENANTS, USERS, read_state, set_price

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", RELEASES_WITH_TYPES, ids=lambda path: path.name)]


@pytest.fixture(params=TENANTS)
def tenant(request):
    return request.param


@pytest.fixture
def db(release, data, tenant):
    with open_with_defaults(unpack(release / "shop.tar.xz", data)), memql.open(data, tenant=tenant) as database:
        yield database


def test_stored_types_offer_a_prompt_only_what_they_list(db):
    text = db.user(USERS[0]).context("How much is the Chai, and who is the contact of Leaf & Co?").text
    assert "supplier: “Leaf & Co” (country “India”)" in text
    assert "2.75" not in text
    assert "example.org" not in text


def test_shop_is_the_same_and_follows_changes(release, db, tenant):
    assert {name: read_state(db.user(name)) for name in USERS} == read_json(release / "shop.json")[tenant]
    assert not db.apply_typedefs(db.typedefs()).is_changed

    set_price(db, 19.0)
    db.put_document("returns.md", RETURNS.format("ten"), domain="organization")
    for user in map(db.user, USERS):
        say(user, 2, "I liked the Rooibos.")
        wait_until(lambda user=user: "ten days" in str(read_state(user)["links"]))
        assert [name for _, name in read_state(user)["mentions"]] == ["Rooibos", "Chai"]
        assert len(user.answers(outdated=True)) == 1
        assert "price 19" in user.context("How much is the Chai?").text
        with pytest.raises(InvalidInputError, match=r"Order\.status"):
            user.execute("MATCH (o:Order) SET o.status = 'LOST'")
