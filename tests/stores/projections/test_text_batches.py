"""The text index commits when a read could see a pending document, and not for the writes of others."""

import threading

import pytest

from engine.database.projections.texts import projection
from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Remember
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN

ANN, BOB = Principal("ann"), Principal("bob")
HOUR = 3_600_000


@pytest.fixture
def open_tenant(tmp_path, request):
    def open_with_delay(text_commit_ms):
        tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits(text_commit_ms=text_commit_ms)))
        request.addfinalizer(tenant.close)
        assert tenant.wait_for_stores(MAX_SECONDS)
        return tenant

    return open_with_delay


def search(tenant, principal, at_least=0):
    """Return the position of a search for tea, and its texts."""
    with tenant.read_view(principal, ReadOptions(stores=["texts"], at_least=at_least)) as view:
        hits, _ = view.word_query("tea").search(mask=view.scope.visible_mask, limit=10)
        return view.position, sorted(item.properties["text"] for item in view.items(hits))


def test_only_a_read_that_sees_a_pending_document_commits(open_tenant):
    tenant = open_tenant(HOUR)
    tenant.write_sync(Remember(text="green tea"), ANN)
    assert search(tenant, ANN, 1) == (1, ["green tea"])
    tenant.write_sync(Remember(text="black tea"), BOB)
    assert search(tenant, ANN, 2) == (2, ["green tea"])
    assert tenant.stores.texts.position == 1
    assert search(tenant, BOB) == (1, []), "a position says what the read has seen"
    assert search(tenant, BOB, 2) == (2, ["black tea"])


@pytest.mark.parametrize(("reader", "domain"), [(ADMIN, "user"), (ANN, "organization")])
def test_documents_of_others_are_committed_for_those_who_see_them(open_tenant, reader, domain):
    tenant = open_tenant(HOUR)
    tenant.write_sync(Remember(text="black tea", domain=domain), Principal("bob", admin=True))
    assert search(tenant, reader, 1) == (1, ["black tea"])


def test_read_without_a_position_gets_overdue_documents(open_tenant, monkeypatch):
    monkeypatch.setattr(projection, "UNREAD_DELAY_FACTOR", HOUR)
    tenant = open_tenant(20)
    tenant.write_sync(Remember(text="coffee"), BOB)
    search(tenant, ADMIN, 1)
    tenant.write_sync(Remember(text="black tea"), BOB)
    wait_until(lambda: search(tenant, ADMIN) == (2, ["black tea"]))


def test_many_pending_documents_are_committed_without_a_read(open_tenant, monkeypatch):
    monkeypatch.setattr(projection, "UNREAD_DELAY_FACTOR", HOUR)
    tenant = open_tenant(20)
    tenant.write_batch([(Remember(text="tea"), None)] * (projection.MAX_UNREAD_DOCUMENTS + 1), BOB)
    wait_until(lambda: tenant.stores.texts.position > projection.MAX_UNREAD_DOCUMENTS)


def test_new_tenant_does_not_seem_empty_to_another_client(open_tenant):
    tenant = open_tenant(HOUR)
    tenant.write_sync(Remember(text="black tea", domain="organization"), ADMIN)
    assert search(tenant, ANN) == (1, ["black tea"])


def test_read_does_not_wait_while_the_index_is_busy_with_the_texts_of_others(open_tenant, monkeypatch):
    tenant = open_tenant(HOUR)
    tenant.write_sync(Remember(text="green tea"), ANN)
    search(tenant, ANN, 1)
    may_continue = threading.Event()
    apply = projection.TextIndex.apply
    monkeypatch.setattr(projection.TextIndex, "apply", lambda *arguments: may_continue.wait() and apply(*arguments))
    try:
        tenant.write_sync(Remember(text="black tea"), BOB)
        assert search(tenant, ANN, 2) == (2, ["green tea"])
    finally:
        may_continue.set()
    assert search(tenant, BOB, 2) == (2, ["black tea"])
