"""RETRIEVED_WITH relations between the first hits of searches."""

from contextlib import closing

import pytest

from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareRelationKind
from engine.model.commands import CreateGrant, Remember, Undo
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from tests.harness.worlds.statements import ADMIN, ANN, execute

LINKS = "MATCH (a)-[r:RETRIEVED_WITH]->(b) RETURN a.text, b.text, r.count, round(r.weight, 2)"


def open_tenant(directory, **limits):
    """Open a tenant that records use when it is closed."""
    environment = Environment(SystemClock(), Limits(text_commit_ms=0, **limits), consolidate=True)
    return closing(unwrap(Tenant.open("t", directory, environment)))


def remember(tenant, **fields):
    return [unwrap(tenant.write_sync(Remember(text=f"tea {n}", **fields), ANN)) for n in range(3)]


def search(tenant, principal=ANN):
    query = "SEARCH m:Memory MATCHES 'tea' RETURN m ORDER BY m.text"
    assert len(unwrap(run(tenant, query, {}, principal, ReadOptions(at_least=tenant.position))).rows) == 3


def count_links(directory):
    with open_tenant(directory) as tenant:
        return len(execute(tenant, "MATCH ()-[r:RETRIEVED_WITH]->() RETURN r").rows)


def test_link_between_the_first_hits_grows(tmp_path):
    with open_tenant(tmp_path, linked_hits=2) as tenant:
        receipts = remember(tenant)
        search(tenant)
    with open_tenant(tmp_path, linked_hits=2) as tenant:
        assert execute(tenant, LINKS).rows == [("tea 0", "tea 1", 1, 0.5)]
        search(tenant)
        search(tenant)
    with open_tenant(tmp_path) as tenant:
        assert execute(tenant, LINKS).rows == [("tea 0", "tea 1", 3, 0.75)]
        unwrap(tenant.write_sync(Undo(position=receipts[0].position), ANN))


@pytest.mark.parametrize(
    ("limits", "fields", "principal", "count"),
    [
        ({}, {}, ANN, 0),
        ({"linked_hits": 3}, {}, ANN, 3),
        ({"linked_hits": 3, "relations_per_command": 2}, {}, ANN, 2),
        ({"linked_hits": 3}, {}, ADMIN, 0),
        ({"linked_hits": 3}, {"domain": "organization"}, ANN, 0),
    ],
)
def test_only_own_private_hits_are_linked_within_limits(tmp_path, limits, fields, principal, count):
    with open_tenant(tmp_path, **limits) as tenant:
        remember(tenant, **fields)
        search(tenant, principal)
    assert count_links(tmp_path) == count


def test_item_forgotten_after_the_search_is_left_out(tmp_path):
    with open_tenant(tmp_path, linked_hits=3) as tenant:
        remember(tenant)
        search(tenant)
        execute(tenant, "MATCH (m:Memory {text: 'tea 0'}) FORGET m")
    assert count_links(tmp_path) == 1


def test_declared_kind_of_the_same_name_is_left_alone(tmp_path):
    with open_tenant(tmp_path, linked_hits=3) as tenant:
        unwrap(tenant.write_sync(DeclareRelationKind(name="RETRIEVED_WITH"), ADMIN))
        remember(tenant)
        search(tenant)
    assert count_links(tmp_path) == 0


def test_nothing_is_linked_while_the_owner_shares(tmp_path):
    with open_tenant(tmp_path, linked_hits=3) as tenant:
        ids = tuple(receipt.ids[0] for receipt in remember(tenant))
        unwrap(tenant.write_sync(CreateGrant(recipient="bob", item_ids=ids), ANN))
        search(tenant)
    assert count_links(tmp_path) == 0
