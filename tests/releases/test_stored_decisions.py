"""What people decided under a release holds after opening its data, further messages and `memql consolidate`.

The sentences are model-written.
"""

import pytest

from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until
from tests.releases.release_files import RELEASES_WITH_DECISIONS, read_json, unpack
from tests.releases.sample_chats import derive_again, say
from tests.releases.sample_decisions import ERASED_CHAT, KEPT_OUT_CHAT, LABELS, MANUAL, USERS, read_state

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", RELEASES_WITH_DECISIONS, ids=lambda path: path.name)]


@pytest.fixture
def db(release, data):
    with open_with_defaults(unpack(release / "decisions.tar.xz", data)) as database:
        yield database


def read_states(db):
    """Ivo's state has a test of its own."""
    return {name: read_state(db.user(name)) for name in USERS if name != "ivo"}


def check_decisions(db):
    eva, finn, gus, _, ivo, _, kim = map(db.user, USERS)
    always = eva.context("What is the capital of Peru?", explain=True)
    pinned = " ".join(line.text for line in always.lines if line.reason == "always")
    assert [word in pinned for word in ("step-free", "Porto", "westerns", "peanuts")] == [True, True, True, False]
    assert [each.text for each in eva.statements() if "birdwatching" in each.text] == [
        "Really into birdwatching at sea."
    ]
    assert db.graphql(f"{{ catalog {{ settings {{ {' '.join(LABELS)} }} }} }}")["catalog"]["settings"] == LABELS
    assert "8k" not in finn.context("What do I owe on my credit card?").text
    assert ("8k" in str(finn.memories()), finn.amounts()) == (True, [])
    assert [each.text for each in gus.facts() if "stamps" not in each.text] == ["The user lives in Graz"]
    for key in ("quest", "other"):
        assert ("Silverwood" in gus.context("Where do I live?", conversation=key).text) == (key == "quest")
    assert [each.text for each in gus.memories() if "Globex" in each.text or "gout" in each.text.lower()] == []
    assert "quinces" not in str((ivo.memories(), ivo.conversation("erased").messages()))
    assert [each.text for each in ivo.facts() if "Tartu" in each.text] == []
    assert "overnight" in kim.context("How long does the door of the kiln stay shut?").text


def test_state_is_the_same_and_stays_when_derived_again(db, release):
    recorded = read_json(release / "decisions.json")
    assert read_state(db.user("ivo")) == recorded.pop("ivo")
    assert read_states(db) == recorded
    check_decisions(db)
    derive_again(db)
    assert read_states(db) == recorded
    check_decisions(db)


def test_erased_fact_stays_erased_when_derived_again(db, release):
    derive_again(db)
    assert read_state(db.user("ivo")) == read_json(release / "decisions.json")["ivo"]


def test_decisions_hold_for_further_messages(db):
    _, finn, gus, _, ivo, jo, kim = map(db.user, USERS)
    say(finn, 9, "I paid £30 for petrol.")
    say(gus, 9, "I work at the royal mint.", conversation="quest")
    say(gus, 9, "I work at Globex now.", conversation="incognito")
    assert gus.add(KEPT_OUT_CHAT, conversation="aside").known_count == 2
    assert ivo.add(ERASED_CHAT, conversation="erased").known_count == 2
    say(jo, 9, "I renewed my passport today.")
    change = kim.put_document("kiln", MANUAL.format("ten"))
    assert (change.added, change.kept, change.removed) == (1, 1, 1)
    kim.execute("MATCH (k:Kiln) CREATE (:Glaze {title: 'Tenmoku'})-[:FIRED_IN {cone: 10}]->(k)")
    for name in USERS:
        say(db.user(name), 1, "I need to buy stamps.", conversation="late")  # All later messages are read again.
    states = read_states(db)
    assert states["kim"]["graph"] == [["Celadon", 9, "Bertha"], ["Tenmoku", 10, "Bertha"]]
    assert sorted(each[1:] for each in states["jo"]["tasks"]) == [
        ["Buy stamps", "open"], ["Call the plumber", "open"], ["Renew my passport", "done"],
    ]  # fmt: skip
    check_decisions(db)
    derive_again(db)
    assert read_states(db) == states
    check_decisions(db)


def test_series_goes_on(db):
    hana = db.user("hana")
    for task in hana.tasks():
        hana.finish_task(task.id)
    wait_until(lambda: len(hana.tasks()) == 2)
    derive_again(db)
    tasks = hana.tasks(status=None)
    plants, kettle = (
        sorted((it.due_at, it.status) for it in tasks if word in it.title) for word in ("plants", "kettle")
    )
    assert [f"{due:%a %H} {status}" for due, status in plants] == ["Thu 19 done"] * 3 + ["Thu 19 open"]
    assert [(due.day, status) for due, status in kettle] == [(5, "done"), (5, "open")]
