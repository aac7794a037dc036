"""A request that finds its tenant on another node is repeated there, so it must have no effect here."""

from collections.abc import Callable

import pytest

from engine.database.journal.record_log import NOT_OWNER
from engine.model.commands import Remember
from engine.model.record_format import Receipt
from server.auth.identity import LOCAL
from server.config.request_limits import RequestLimits
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.context import Context
from server.graphql.tenant_access import TenantAccess
from tests.harness.fake_clock import SkippingClock
from tests.harness.ledger import ME
from tests.harness.manual_node import ManualNode

LATE_RENEWAL_SECONDS = 57
"""Time after which a node is not certain to have its lease, although etcd still has it."""


@pytest.fixture
def node(create_node: Callable[[str], ManualNode]) -> ManualNode:
    node = create_node("a")
    node.open()
    node.registry.release("t")
    return node


def create_context(node: ManualNode) -> Context:
    return Context(TenantAccess(node.registry), "t", LOCAL, RequestLimits(), RankingCache(1))


def count_items(node: ManualNode) -> object:
    count = node.open().read_sync(lambda view: view.count(), ME)
    node.registry.release("t")
    return count


async def test_later_mutations_are_refused_although_the_tenant_is_back(node: ManualNode, clock: SkippingClock) -> None:
    """They would be written twice, and before the first one."""
    context = create_context(node)
    clock.skipped_seconds += LATE_RENEWAL_SECONDS
    assert await context.write(Remember(text="one"), None) is NOT_OWNER
    node.update()

    assert await context.write(Remember(text="two"), None) is NOT_OWNER
    result = await context.run_on_tenant(lambda tenant: tenant.write_sync(Remember(text="three"), ME), for_write=True)
    assert result is NOT_OWNER
    assert await context.maintain("t", lambda tenants: tenants.delete("t")) is NOT_OWNER
    await context.close()
    assert context.is_misplaced
    assert count_items(node) == 0


async def test_request_that_has_written_is_not_repeated(node: ManualNode) -> None:
    context = create_context(node)
    assert isinstance(await context.write(Remember(text="one"), None), Receipt)
    node.membership.leave()
    assert await context.write(Remember(text="two"), None) is NOT_OWNER
    await context.close()
    assert not context.is_misplaced
