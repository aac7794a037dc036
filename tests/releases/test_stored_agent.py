"""The calls, lessons, keys, lines for every context and unfinished sync of a release work on."""

import lzma
from contextlib import ExitStack

import pytest

import memql
from tests.harness.clients import backup_commands
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.releases import sample_agent
from tests.releases.release_files import RELEASES_WITH_CALLS, read_json, unpack
from tests.releases.sample_agent import ERASED_CHAT, USERS, count_missing_vectors, read_state, write_with_keys
from tests.releases.sample_calls import create_turn
from tests.releases.sample_chats import derive_again

pytestmark = pytest.mark.slow

RECORDED_TENANTS = {"whole": "whole", "partitioned": "partitioned", "imported": "whole"}


@pytest.fixture(scope="module", params=RELEASES_WITH_CALLS, ids=lambda path: path.name)
def release(request):
    return request.param


@pytest.fixture(scope="module")
def data(release, tmp_path_factory):
    """The data directory, with a further tenant from the export."""
    folder = tmp_path_factory.mktemp("agent")
    data = unpack(release / "agent.tar.xz", folder / "data")

    export = folder / "agent.jsonl"
    export.write_bytes(lzma.decompress((release / "agent.jsonl.xz").read_bytes()))
    result = backup_commands.run("import", export, "--tenant", "imported", "--data", data)
    assert result.exit_code == 0, result.output
    return data


@pytest.fixture(scope="module")
def clients(data):
    with ExitStack() as stack:
        stack.enter_context(open_with_defaults(data))
        names = ("default", *RECORDED_TENANTS)
        yield {name: stack.enter_context(memql.open(data, tenant=name, timeout=MAX_SECONDS)) for name in names}


@pytest.mark.parametrize("tenant", RECORDED_TENANTS)
def test_work_is_the_same_and_goes_on(release, clients, tenant):
    db = clients[tenant]
    recorded = read_json(release / "agent.json")[RECORDED_TENANTS[tenant]]
    assert read_state(db) == recorded["state"]

    for user in map(db.user, USERS):
        check_context(user)
        outputs = write_with_keys(user)
        if tenant != "imported":  # An export has the keys, so nothing is written again. But it has no random values.
            assert outputs == recorded["tool_outputs"][user.id], "a repeated call has its first result"
        assert user.add(ERASED_CHAT, conversation="door").known_count == 2, "the erased message stays erased"

    derive_again(db)
    assert read_state(db) == recorded["state"]

    user = db.user(USERS[0])
    user.add(create_turn("Where is my parcel?", "track", {"order": "C-3"}, {"place": "Leeds"}), conversation="parcel")
    assert "Leeds" in user.context("What did track return for order C-3?").text


def check_context(user):
    text = user.context("Hello!").text
    for expected in ("Dogs wait on the terrace.", sample_agent.SHARED_PIN, sample_agent.OWN_PIN, "seats 4"):
        assert expected in text

    assert "5120" not in user.context(f"What did {sample_agent.UNREAD_TOOL} return?").text


def test_sync_is_completed(clients):
    db = clients["default"]
    wait_until(lambda: db.graphql("{ documentProgress { unreadSections } }")["documentProgress"]["unreadSections"] == 0)
    assert count_missing_vectors(db) == 0
    assert len(db.documents()) == sample_agent.SYNCED_PAGES

    by_vector = {"text": 0, "vector": 1, "graph": 0}
    (hit,) = db.user(USERS[0]).search("Which rack has the bottles of 1997?", limit=1, weights=by_vector)
    assert "of the cellar holds" in hit.text
