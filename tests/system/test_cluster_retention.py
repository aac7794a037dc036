"""Retention rules keep their deadlines in a cluster, also for tenants that get no requests."""

from contextlib import ExitStack, closing

from server.cluster.etcd import Get, prefix_end
from server.cluster.etcd_client import EtcdClient
from tests.harness.servers.etcd_process import requires_etcd, run_etcd
from tests.harness.waiting import wait_until

pytestmark = requires_etcd

WRITE = """mutation ($rule: JSON!) {
  remember(input: {text: "tea"}) { __typename }
  rememberItem(input: {kind: "RetentionRule", properties: $rule}) { ... on Receipt { ids } }
}"""


def test_node_without_the_files_of_a_tenant_applies_its_rules(tmp_path):
    with run_etcd(tmp_path) as etcd, closing(EtcdClient(etcd.endpoints)) as client, ExitStack() as stack:

        def list_deadlines():
            pairs = client.transact((), (Get(b"/memql/", prefix_end(b"/memql/")),)).responses[0]
            return sorted(pair.key.rpartition(b"/")[2].decode() for pair in pairs if b"/deadline/" in pair.key)

        first, second = etcd.create_nodes(tmp_path, 2, create_tenants=True, **{"cluster.lease_seconds": 2})
        stack.callback(first.stop)
        stack.callback(second.stop)
        first.start()
        rule = {"query": "MATCH (m:Memory) RETURN m"}
        first.execute(WRITE, "plain", rule=rule)
        rules = {name: first.execute(WRITE, name, rule=rule | {"erase_after_days": 7}) for name in ("acme", "beta")}
        wait_until(lambda: list_deadlines() == ["acme", "beta"])
        first.kill()

        second._settings["limits.retention_interval_ms"] = 1_000
        second.start()
        for name in rules:  # No request has opened them.
            wait_until((second.data / "tenants" / name / "retention-deadlines").exists)
        wait_until(lambda: second.execute("{ memories { totalCount } }", "acme")["memories"]["totalCount"] == 0)

        forget = "mutation ($id: ID!) { forgetItem(input: {id: $id}) { __typename } }"
        second.execute(forget, "acme", id=rules["acme"]["rememberItem"]["ids"][0])
        second.execute('mutation { deleteTenant(input: {name: "beta"}) { __typename } }')
        wait_until(lambda: list_deadlines() == [])
