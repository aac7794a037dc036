"""The alerts and the dashboard of deploy/monitoring, in a real Prometheus that scrapes real servers."""

import json
import re
import secrets
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack

import httpx
import pytest
import yaml

from tests.harness.partitions import CREATE
from tests.harness.repository import ROOT
from tests.harness.servers.etcd_process import requires_etcd, run_etcd
from tests.harness.servers.prometheus_process import Prometheus, requires_prometheus, requires_promtool, run_prometheus
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS, wait_until

MONITORING = ROOT / "deploy" / "monitoring"
RULES = yaml.safe_load((MONITORING / "memql-alerts.yml").read_text())["groups"][0]["rules"]
PANELS = json.loads((MONITORING / "memql-dashboard.json").read_text())["panels"]

_GROUPING = re.compile(r"\b(?:by|without|on|ignoring|group_left|group_right) *\(([^)]*)\)")
_SELECTOR = re.compile(r"(?<![\w.])([a-zA-Z_][\w:]*+)(?! *\()(\{[^}]*\})?(?:\[\w+\])?")
_KEYWORDS = frozenset({"and", "or", "unless", "offset", "bool"})
_KUBERNETES_LABELS = frozenset({"pod"})
"""The Prometheus Operator adds these to each target."""


@pytest.fixture(scope="module")
def prometheus(tmp_path_factory) -> Iterator[Prometheus]:
    """With the shipped configuration, it has scraped a server with two processes and a node, each after a write."""
    directory = tmp_path_factory.mktemp("monitoring")
    token_file = directory / "token"
    token_file.write_text(f"{secrets.token_hex(32)}\n")
    settings = {"auth.local": "false", "auth.metrics_token_file": token_file}
    with ExitStack() as stack:
        (node,) = stack.enter_context(run_etcd(directory)).create_nodes(directory, 1, **settings)
        server = ServerProcess(directory / "data", processes=2, **settings, **{"backup.target": directory / "backup"})
        stack.callback(server.kill)
        for each in (node, server):
            each.start()
        for each in (node, server):
            key = {"authorization": f"Bearer {(each.data / 'admin.key').read_text().strip()}"}
            request = {"query": 'mutation { remember(input: {text: "tea"}) { __typename } }'}
            assert "RememberPayload" in httpx.post(each.url, json=request, headers=key, timeout=MAX_SECONDS).text
        partitioned = {"query": CREATE, "variables": {"input": {"name": "shop", "partitions": 2}}}
        httpx.post(server.url, json=partitioned, headers=key, timeout=MAX_SECONDS)
        headers = key | {"x-memql-tenant": "shop"}
        assert (
            "data" in httpx.post(server.url, json={"query": "{ position }"}, headers=headers, timeout=MAX_SECONDS).text
        )

        configuration = yaml.safe_load((MONITORING / "prometheus.yml").read_text())
        configuration["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        (job,) = configuration["scrape_configs"]
        job["authorization"]["credentials_file"] = str(token_file)
        job["static_configs"] = [{"targets": [f"127.0.0.1:{each.port}" for each in (node, server)]}]
        (directory / "prometheus.yml").write_text(yaml.safe_dump(configuration))
        shutil.copy(MONITORING / "memql-alerts.yml", directory)
        prometheus = stack.enter_context(run_prometheus(directory / "prometheus.yml"))
        # A rate needs two scrapes.
        wait_until(lambda: len(prometheus.query("count by (instance) (rate(memql_journal_position[5m]))")) == 2)
        yield prometheus


def find_unknown_names(prometheus: Prometheus, expression: str) -> list[str]:
    """Return the selectors of an expression that match no series, and the labels that no series has. To Prometheus
    these are no errors, so an alert with a mistyped name would never fire."""
    selectors = [match for match in _SELECTOR.findall(_GROUPING.sub("", expression)) if match[0] not in _KEYWORDS]
    assert selectors, expression
    labels = re.findall(r"\w+", " ".join(_GROUPING.findall(expression))) + re.findall(r'(\w+)[=!]~?=?"', expression)
    known_labels = {*prometheus.get("labels"), *_KUBERNETES_LABELS}
    return [name + matchers for name, matchers in selectors if not prometheus.query(name + matchers)] + [
        label for label in labels if label not in known_labels
    ]


@requires_etcd
@requires_prometheus
def test_alerts_use_metrics_that_exist_and_are_silent_for_sound_servers(prometheus: Prometheus) -> None:
    (group,) = prometheus.get("rules")["groups"]
    assert [rule["name"] for rule in group["rules"]] == [rule["alert"] for rule in RULES]
    wait_until(lambda: not prometheus.query("memql_cluster_unowned_shards > 0"))
    for rule in RULES:
        assert find_unknown_names(prometheus, rule["expr"]) == [], rule["alert"]
        series = prometheus.query(rule["expr"])
        assert series == [] or rule["alert"].startswith("MemqlDisk"), rule["alert"]  # This machine's may be full.


@requires_etcd
@requires_prometheus
def test_every_panel_has_data_with_the_labels_of_its_legend(prometheus: Prometheus) -> None:
    for panel in PANELS:
        for target in panel["targets"]:
            expression = target["expr"].replace("$instance", ".+").replace("$__rate_interval", "5m")
            assert find_unknown_names(prometheus, expression) == [], panel["title"]
            series = prometheus.query(expression)
            assert series, panel["title"]
            legend = set(re.findall(r"\{\{(\w+)\}\}", target.get("legendFormat", "")))
            assert all(labels.keys() == legend for labels in series), panel["title"]


@requires_etcd
@requires_prometheus
@pytest.mark.parametrize(
    ("expression", "name"),
    [
        ("max without (instance) (memql_cluster_lost_shards) > 0", "memql_cluster_lost_shards"),
        ("up == 1 or increase(memql_write_failures[10m] offset 5m) > 5e3", "memql_write_failures"),
        ('memql_worker_failed{worker="grpah"}', 'memql_worker_failed{worker="grpah"}'),
        ('memql_worker_failed{store!="graph"}', "store"),
        ("sum by (tenant, proces) (memql_worker_failed)", "proces"),
    ],
)
def test_unknown_name_is_found(prometheus: Prometheus, expression: str, name: str) -> None:
    assert find_unknown_names(prometheus, expression) == [name]


@requires_promtool
def test_alerts_fire_when_they_should() -> None:
    command = ["promtool", "test", "rules", "memql-alerts.test.yml"]
    result = subprocess.run(command, cwd=MONITORING, capture_output=True, text=True, timeout=MAX_SECONDS, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_every_alert_is_tested_and_documented_and_says_what_to_do() -> None:
    cases = yaml.safe_load((MONITORING / "memql-alerts.test.yml").read_text())["tests"]
    outcomes = {(check["alertname"], bool(check["exp_alerts"])) for case in cases for check in case["alert_rule_test"]}
    assert outcomes == {(rule["alert"], fires) for rule in RULES for fires in (True, False)}
    guide = (ROOT / "docs" / "guides" / "monitoring.md").read_text("utf-8")
    assert re.findall(r"^\| `(Memql\w+)`", guide, re.MULTILINE) == [rule["alert"] for rule in RULES]
    assert all(rule["annotations"]["summary"] and rule["annotations"]["action"] for rule in RULES)
