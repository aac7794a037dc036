"""Some tests of the GraphQL API again, on a server with two processes. The one that gets the requests has no tenant."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.server.conftest import run_server
from tests.server.graphql.test_graphql import (
    test_concurrent_writes_get_their_own_results,
    test_mutation_returns_the_written_items,
    test_pages_are_not_affected_by_later_writes,
    test_refusals_are_typed_results,
    test_search_finds_a_memory_right_after_its_write,
    test_tenants_are_isolated,
)
from tests.server.graphql.test_tenants import (
    test_operation_can_delete_the_tenant_that_it_uses,
    test_tenant_in_use_can_be_deleted,
    test_unknown_tenant_is_refused_with_the_existing_ones,
    test_writes_can_create_tenants,
)
from tests.server.graphql.test_typed_transports import (
    api,
    test_open_connection_gets_new_types_for_new_operations,
    test_operations_of_the_shop_work_as_written,
    test_subscriber_sees_nodes_enter_change_and_leave_and_can_resume,
    url,
)

__all__ = [
    "api",
    "test_concurrent_writes_get_their_own_results",
    "test_mutation_returns_the_written_items",
    "test_open_connection_gets_new_types_for_new_operations",
    "test_operation_can_delete_the_tenant_that_it_uses",
    "test_operations_of_the_shop_work_as_written",
    "test_pages_are_not_affected_by_later_writes",
    "test_refusals_are_typed_results",
    "test_search_finds_a_memory_right_after_its_write",
    "test_subscriber_sees_nodes_enter_change_and_leave_and_can_resume",
    "test_tenant_in_use_can_be_deleted",
    "test_tenants_are_isolated",
    "test_unknown_tenant_is_refused_with_the_existing_ones",
    "test_writes_can_create_tenants",
    "url",
]


@pytest.fixture
def open_server(tmp_path: Path) -> Callable[..., Any]:
    return partial(run_server, tmp_path / "data", processes=2)
