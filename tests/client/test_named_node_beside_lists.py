"""A request about a named node gets that node, even if a search finds its neighbours."""

import pytest

from tests.harness.clients.operations import settle
from tests.harness.partitions import open_tenant
from tests.harness.servers.default_server import open_with_defaults

pytestmark = pytest.mark.slow

TYPES = """
type Company @node(domain: ORGANIZATION) @context {
  name: String! @unique @name
  employees: Int
  products: [String!]
  seat: Place @relationship(type: "BASED_IN", direction: OUT)
}
type Place @node(domain: ORGANIZATION) @context { name: String! @unique @name }
"""
NODES = """
CREATE (:Company {name: 'Norvik', employees: 70, products: ['pumps']})-[:BASED_IN]->(:Place {name: 'Tartu'}),
  (:Place {name: 'Riga'}), (:Place {name: 'Oslo'})
"""


@pytest.fixture(scope="module")
def ann():
    with open_with_defaults() as server, open_tenant(server, None) as db:
        db.apply_typedefs(TYPES)
        db.execute(NODES)
        settle(db)
        yield db.user("ann")


@pytest.mark.parametrize("request_", ["How many employees does Norvik have?", "Which products does Norvik make?"])
def test_node_whose_field_is_asked_for_comes_first(ann, request_):
    assert "[S1] Company “Norvik”: " in ann.context(request_).text


def test_node_is_included_if_the_request_has_other_words_for_its_field(ann):
    assert "Company “Norvik”: employees 70" in ann.context("How many people work at Norvik?").text
