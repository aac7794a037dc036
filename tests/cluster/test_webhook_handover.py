"""A handover waits for the requests that have the tenant, so these can still change its webhooks."""

import pytest

from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.refusals import RefusedError
from server.cluster.webhooks import ClusterWebhooks
from server.webhooks.webhook import Webhook
from tests.harness.manual_node import KEYS

WEBHOOK = Webhook("whk_1", "http://127.0.0.1/", (), False, "ada", 0, (0, 0))


def add_webhook(webhooks):
    webhooks[WEBHOOK.id] = WEBHOOK


def test_running_request_creates_a_webhook_while_its_shard_is_handed_over(create_node):
    owner = create_node("a")
    tenant = owner.open()
    successor, shard = create_node("b"), KEYS.shard_of(tenant.journal.uid)
    owner.membership.drain()
    for _ in range(3):
        owner.update()
        successor.update()
    assert owner.membership.find_other_owner(shard) == "", "new requests wait for the next owner"

    ClusterWebhooks(owner.tenants).update(tenant, add_webhook)

    owner.registry.release("t")
    owner.update()
    successor.update()
    assert ClusterWebhooks(successor.tenants).read(successor.open()) == {WEBHOOK.id: WEBHOOK}
    successor.registry.release("t")
    with pytest.raises(RefusedError) as error:
        ClusterWebhooks(owner.tenants).update(tenant, dict.clear)
    assert error.value.refusal is NOT_OWNER
