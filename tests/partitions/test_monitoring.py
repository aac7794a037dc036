"""What operators see of a partitioned tenant: `operations`, the metrics and `memql doctor`."""

import json
import shutil

import httpx
import pytest

from server.config.settings import Settings
from server.diagnosis.partitions import check_model_budget
from tests.harness.clients.backup_commands import run
from tests.harness.partitions import CREATE, Shop, name_users
from tests.harness.servers.etcd_process import requires_etcd, run_etcd
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS, wait_until

USERS = name_users(3)
REMEMBER = """mutation ($owner: String, $domain: Domain!, $text: String! = "tea") {
    remember(input: {text: $text, owner: $owner, domain: $domain}) { __typename }
}"""
REPORT = """{ operations {
    workers { name } performance { lastHour { requests } } backups { newerRecords } settings { name }
    partitions { name copyLag problem load { server users items lastHour { requests } } }
} }"""


@pytest.fixture
def server(tmp_path):
    server = ServerProcess(tmp_path / "data", processes=2)
    server.start()
    server.execute(CREATE, input={"name": "shop", "partitions": 3})
    server.execute(REMEMBER, "shop", domain="ORGANIZATION")
    for user in USERS[:2]:
        server.execute(REMEMBER, "shop", owner=user, domain="USER")
    yield server
    server.stop()


@pytest.mark.slow
def test_report_and_metrics_have_one_tenant_with_its_partitions(server, tmp_path):
    Shop(server.data).run("backup", tmp_path / "backup")
    server.execute(REMEMBER, "shop", text="coffee", domain="ORGANIZATION")
    report, plain = (server.execute(REPORT, tenant)["operations"] for tenant in ("shop", "default"))
    rows = [(it["name"], it["copyLag"], it["load"]["users"], it["load"]["items"]) for it in report["partitions"]]
    assert rows == [("home", None, 0, 2), ("0", 0, 1, 1), ("1", 0, 1, 1), ("2", 0, 0, 0)]
    loads = [each["load"] for each in report["partitions"]]
    assert {each["server"] for each in loads} == {"process 0", "process 1"}
    assert report["performance"]["lastHour"]["requests"] == sum(each["lastHour"]["requests"] for each in loads) > 0
    assert report["backups"] == [{"newerRecords": 4}]
    assert (report["workers"], report["settings"], []) == (plain["workers"], plain["settings"], plain["partitions"])

    lines = httpx.get(server.url.replace("graphql", "metrics"), timeout=MAX_SECONDS).text.splitlines()
    series = [line.replace('process="0",', "").replace('process="1",', "") for line in lines]
    assert 'memql_journal_position{tenant="default"} 0.0' in series
    assert 'memql_journal_position{partition="home",tenant="shop"} 3.0' in series
    assert 'memql_journal_position{partition="1",tenant="shop"} 4.0' in series
    assert 'memql_copy_lag_records{partition="2",tenant="shop"} 0.0' in series
    assert not any("shop." in line for line in series)


@pytest.mark.slow
def test_a_damaged_partition_is_reported_and_never_left_out_in_silence(server):
    server.stop()
    (server.data / "tenants" / "shop.1" / "journal.db").write_bytes(b"damaged" * 1000)
    server.start()
    partitions = server.execute(REPORT, "shop")["operations"]["partitions"]
    assert [each["name"] for each in partitions if each["problem"] and not each["load"]] == ["1"]
    request = {"query": "{ operations { pendingEvents } }"}
    assert (
        httpx.post(server.url, json=request, headers={"x-memql-tenant": "shop"}, timeout=MAX_SECONDS).json()["data"]
        is None
    )
    assert "partition 1 of `shop`" in diagnose(server.data)["tenants"]


def diagnose(data, *settings):
    """Return the messages of each check."""
    options = [word for setting in ("fact_extractor=rules", *settings) for word in ("--set", setting)]
    rows = json.loads(run("doctor", "--data", data, "--format", "json", *options).stdout)
    return {row["check"]: "; ".join(it["message"] for it in rows if it["check"] == row["check"]) for row in rows}


def test_doctor_checks_the_partitions_against_the_settings(tmp_path, monkeypatch):
    shop = Shop(tmp_path / "data")
    shop.run("tenants", "create", "shop", "--partitions", "3")
    shop.query("UNWIND range(1, 20) AS n CREATE (:Memory {text: toString(n)})", USERS[1])
    findings = diagnose(shop.data, "processes=3")
    assert findings["partitions"] == "`shop` has its home and its 3 partitions"
    assert "1 of 1 tenants" in findings["tenants"]
    assert "one process serves all 3" in diagnose(shop.data)["partitions"]
    assert "only 3 of 4 processes" in diagnose(shop.data, "processes=4")["partitions"]
    assert "limits.open_tenants" in diagnose(shop.data, "processes=2", "limits.open_tenants=3")["partitions"]

    monkeypatch.setattr("server.diagnosis.partitions._MIN_UNEVEN_VERSIONS", 10)
    shutil.rmtree(shop.data / "tenants" / "shop.0")
    message = diagnose(shop.data, "processes=3")["partitions"]
    assert "partition 1 of `shop` has 20 versions" in message
    assert "`shop` lacks partition 0" in message


def test_the_budget_of_the_model_is_stated_for_each_process_and_node():
    def describe(**values):
        return " ".join(each.message for each in check_model_budget(Settings(language_model="openai", **values)))

    assert describe() == ""
    assert "each of the 4 processes may use 1,250 calls and 2,500,000 tokens" in describe(processes=4)
    assert "each node may use 5,000 calls" in describe(cluster={"etcd": "127.0.0.1:2379"})


@pytest.mark.slow
@requires_etcd
def test_a_cluster_names_the_tenant_and_the_node_of_each_partition(tmp_path):
    with run_etcd(tmp_path) as etcd:
        (node,) = etcd.create_nodes(tmp_path, 1)
        node.start()
        node.execute(CREATE, input={"name": "shop", "partitions": 2})
        wait_until(lambda: node.execute("{ cluster { unownedShards } }")["cluster"]["unownedShards"] == 0)
        journals = node.execute("{ cluster { tenants { tenant partition node } } }")["cluster"]["tenants"]
        places = [(it["partition"], it["node"]) for it in journals if it["tenant"] == "shop"]
        assert [name for name, _ in places] == ["home", "0", "1"]
        partitions = node.execute(REPORT, "shop")["operations"]["partitions"]
        assert [(it["name"], it["load"]["server"]) for it in partitions] == places
        rows = json.loads(run("cluster", "tenants", "--url", node.url, "--format", "json").stdout)
        assert [(it["partition"], it["node"]) for it in rows if it["tenant"] == "shop"] == places
