"""The files in deploy/: their own tools accept them, and a server accepts the settings in them.

The image is not built here. Its variables are read from the Dockerfile, and paths in a container lead to a directory of
the test.
"""

import json
import os
import re
import shlex
import ssl
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path, PurePosixPath
from typing import Any
from urllib.parse import urlsplit

import httpx
import pytest
import yaml

from engine.runtime.clock import SystemClock
from memql.errors import Refusal
from server import __version__
from server.auth.credential_database import SECRET_BYTES, SECRET_FILE
from server.auth.local_access import find_key_requirement
from server.auth.startup import startup_problems
from server.backup.schedule import find_backup_problems
from server.cluster.member_file import join_cluster
from server.config.listener import accepted_hosts
from server.config.settings import Settings, load_settings
from server.diagnosis.network import check_public_address
from server.processes.budgets import find_process_problems
from tests.harness.manual.pages import find_examples
from tests.harness.repository import ROOT
from tests.harness.servers.certificates import Authority
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.nginx_process import requires_nginx, run_nginx
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

DEPLOY = ROOT / "deploy"
CHART, UNIT = DEPLOY / "helm" / "memql", DEPLOY / "systemd" / "memql.service"
DOCKERFILE = (DEPLOY / "Dockerfile").read_text().replace("\\\n", "")
IMAGE_VARIABLES = dict(
    word.split("=", 1) for line in re.findall(r"^ENV (.*)", DOCKERFILE, re.MULTILINE) for word in shlex.split(line)
)
CLUSTER_VALUES = {"replicas": 3, "cluster": {"etcd": ["a:2379", "b:2379"], "archiveClaim": "a", "secretName": "s"}}

requires_compose = pytest.mark.needs_program("docker-compose", "see .ci/install-servers")
requires_helm = pytest.mark.needs_program("helm", "see .ci/install-servers")


def run(*command: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("MEMQL_")}
    return subprocess.run(
        list(map(str, command)), input=stdin, env=environment, capture_output=True, text=True, timeout=MAX_SECONDS,
        check=False,
    )  # fmt: skip


def read_output(*command: object, stdin: str = "") -> str:
    result = run(*command, stdin=stdin)
    assert (result.returncode, result.stderr) == (0, ""), result.stdout
    return result.stdout


def read_guide(section: str) -> list[str]:
    examples = find_examples((ROOT / "docs/guides/deploy.md").read_text("utf-8"))
    return [example.text for example in examples if example.section == section]


def move_paths(text: str, root: Path) -> str:
    """Return settings whose absolute paths are below `root`."""
    return re.sub(r'(^|")/(?=var|etc|run|usr)', rf"\1{root}/", text)


def load_checked(variables: Mapping[str, str], root: Path, writable: Iterable[str]) -> Settings:
    """Return the settings after the checks of `memql serve` that need no network. Every request must need a key, and
    the server must write only to the directories in `writable`."""
    root.mkdir(parents=True, exist_ok=True)
    loaded = load_settings({}, {name: move_paths(value, root) for name, value in variables.items()}, root)
    assert not isinstance(loaded, Refusal), loaded
    settings = loaded.settings
    assert startup_problems(settings) + find_process_problems(settings) + find_backup_problems(settings) == []
    settings.data.mkdir(parents=True)
    assert join_cluster(settings, SystemClock()) is None
    assert find_key_requirement(settings)
    assert not find_key_requirement(settings, in_process=True), "a restore to an empty directory has no key"
    for place in (str(settings.data), settings.backup.target, settings.cluster.archive):
        if place and "://" not in place:
            assert any(Path(place).is_relative_to(f"{root}{directory}") for directory in writable), place
    return settings


def write_file(root: Path, path: str, content: bytes) -> None:
    file = Path(f"{root}{path}")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)


def assert_one_cluster(nodes: list[Settings]) -> None:
    assert len({node.cluster.node for node in nodes}) == len({node.cluster.url for node in nodes}) == 3
    assert len({(node.data / SECRET_FILE).read_bytes() for node in nodes}) == 1
    for node in nodes:
        url = urlsplit(node.cluster.url)
        assert url.port == node.port
        assert url.hostname in accepted_hosts(node)


# The image


def test_image_serves_plain_http_only_if_told_to(tmp_path: Path) -> None:
    loaded = load_settings({}, IMAGE_VARIABLES, tmp_path)
    assert [problem.code for problem in startup_problems(loaded.settings)] == ["PLAIN_HTTP"]
    volumes = re.findall(r"^VOLUME (.*)", DOCKERFILE, re.MULTILINE)
    (commands,) = read_guide("In a container")
    assert re.findall(r" -v \w+:(\S+)", commands) == volumes
    settings = load_checked(IMAGE_VARIABLES | dict(re.findall(r" -e (\w+)=(\S+)", commands)), tmp_path, volumes)
    assert f"\nEXPOSE {settings.port}\n" in DOCKERFILE


# Compose


def read_services(name: str) -> dict[str, Any]:
    output = read_output("docker-compose", "-f", DEPLOY / "compose" / name, "config", "--format", "json")
    return json.loads(output)["services"]


def load_service(service: Mapping[str, Any], root: Path) -> Settings:
    writable = [volume["target"] for volume in service["volumes"] if not volume.get("read_only")]
    (owned_directories,) = re.findall(r"install -d -o memql .*", DOCKERFILE)
    assert set(writable) <= set(owned_directories.split()), "the volume would belong to root"
    settings = load_checked(IMAGE_VARIABLES | service["environment"], root, writable)
    assert [(port["host_ip"], port["target"]) for port in service["ports"]] == [("127.0.0.1", settings.port)]
    return settings


@requires_compose
def test_compose_configures_one_server_with_backups(tmp_path: Path) -> None:
    assert load_service(read_services("compose.yaml")["memql"], tmp_path).backup.target


@requires_compose
def test_compose_configures_three_nodes_with_one_secret_and_one_archive(tmp_path: Path) -> None:
    services, nodes, secrets = read_services("cluster.yaml"), [], set()
    for _ in range(2):
        subprocess.run(services["secret"]["entrypoint"], cwd=tmp_path, check=True)
        secrets.add((tmp_path / SECRET_FILE).read_bytes())
    (secret,) = secrets
    for name in ("node-1", "node-2", "node-3"):
        service = services[name]
        mounts = {volume["source"]: volume["target"] for volume in service["volumes"]}
        write_file(tmp_path / name, f"{mounts[services['secret']['volumes'][0]['source']]}/{SECRET_FILE}", secret)
        nodes.append(node := load_service(service, tmp_path / name))
        assert service["environment"]["MEMQL_CLUSTER__ARCHIVE"] == mounts["archive"]
        assert node.data.is_relative_to(f"{tmp_path / name}{mounts[name]}")
        assert urlsplit(node.cluster.url).hostname == name
        for member in node.cluster.etcd.split(","):
            etcd = services[member.partition(":")[0]]
            assert etcd["environment"]["ETCD_ADVERTISE_CLIENT_URLS"] == f"http://{member}"
            assert etcd["networks"].keys() <= service["networks"].keys()
    assert_one_cluster(nodes)


@requires_compose
def test_compose_accepts_the_commands_of_the_guide() -> None:
    (commands,) = read_guide("With Compose")
    script = commands.replace("docker compose", "docker-compose").replace("up --build --wait", "config --services")
    assert {"memql", "node-3"} <= set(read_output("sh", "-ec", f"cd {ROOT}\n{script}").split())


# Helm


def render_chart(values: Mapping[str, Any]) -> dict[tuple[str, str], Any]:
    """Return the objects of a release by kind and name."""
    options = ["--namespace", "agents", "--set", "image.repository=memql", "--values", "-"]
    return parse_objects(read_output("helm", "template", "memql", CHART, *options, stdin=json.dumps(values)))


def parse_objects(output: str) -> dict[tuple[str, str], Any]:
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(output) if each}


def load_pod(objects: Mapping[tuple[str, str], Any], pod_name: str, root: Path, image: str = "memql") -> Settings:
    """Mount the secrets of a pod and expand its variables, as Kubernetes does."""
    pod = objects["StatefulSet", "memql"]["spec"]["template"]["spec"]
    assert pod["enableServiceLinks"] is False, "MEMQL_PORT would be an address"
    (container,) = pod["containers"]
    assert container["image"] == f"{image}:{__version__}"
    mounts = {mount["name"]: mount for mount in container["volumeMounts"]}
    assert mounts.keys() == {"data", *(volume["name"] for volume in pod["volumes"])}
    for volume, key in (("cluster-secret", SECRET_FILE), ("metrics-token", "token")):
        if volume in mounts:
            write_file(root, f"{mounts[volume]['mountPath']}/{key}", b"x" * SECRET_BYTES)
    variables = dict(IMAGE_VARIABLES)
    for variable in container["env"]:
        value = pod_name if "valueFrom" in variable else variable["value"]
        variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], value)
    return load_checked(variables, root, [mount["mountPath"] for mount in mounts.values() if "readOnly" not in mount])


@requires_helm
def test_chart_configures_one_server(tmp_path: Path) -> None:
    read_output("helm", "lint", "--strict", CHART, "--set", "image.repository=memql")
    assert "memql.agents.svc" in accepted_hosts(load_pod(render_chart({}), "memql-0", tmp_path / "default"))
    objects = render_chart({
        "hosts": ["memql.example.org"], "trustedProxies": ["10.0.0.0/8"], "backup": {"claim": "backups"},
        "ingress": {"enabled": True, "tlsSecretName": "tls"},
        "metrics": {"secretName": "metrics", "serviceMonitor": {"enabled": True}},
        "settings": {"processes": 2, "create_tenants": True, "requests.body_bytes": 20_000_000, "log_level": "debug"},
    })  # fmt: skip
    settings = load_pod(objects, "memql-0", tmp_path / "full")
    assert (settings.processes, settings.create_tenants, settings.requests.body_bytes) == (2, True, 20_000_000)
    assert settings.backup.target
    assert settings.auth.metrics_token_file
    assert objects["Ingress", "memql"]["spec"]["rules"][0]["host"] in accepted_hosts(settings)
    monitor, labels = (
        objects["ServiceMonitor", "memql"]["spec"],
        objects["Service", "memql-nodes"]["metadata"]["labels"],
    )
    assert monitor["selector"]["matchLabels"].items() <= labels.items()
    assert labels[monitor["jobLabel"]] == "memql"


@requires_helm
def test_ingress_passes_imports_and_gives_invitations_a_link(tmp_path: Path) -> None:
    size, timeout = (f"nginx.ingress.kubernetes.io/proxy-{name}" for name in ("body-size", "read-timeout"))
    for number, (values, annotations, url) in enumerate([
        ({}, {}, "https://a.example"),
        ({"base_path": "memory/", "requests.body_bytes": 20_000_000}, {timeout: "900"}, "https://a.example/memory"),
        ({"auth.public_url": "https://b.example"}, {}, "https://b.example"),
    ]):  # fmt: skip
        ingress = {"enabled": True, "tlsSecretName": "tls", "annotations": annotations}
        objects = render_chart({"hosts": ["a.example", "b.example"], "ingress": ingress, "settings": values})
        settings = load_pod(objects, "memql-0", tmp_path / str(number))
        assert settings.auth.public_url == url
        expected = {size: str(settings.requests.body_bytes), timeout: "300"} | annotations
        assert objects["Ingress", "memql"]["metadata"]["annotations"] == expected


@requires_helm
def test_chart_has_a_route_and_a_service_account(tmp_path: Path) -> None:
    parents = [{"name": "public", "sectionName": "https"}]
    values = {"hosts": ["a.example"], "httpRoute": {"enabled": True, "parentRefs": parents}, "serviceAccountName": "s3"}
    objects = render_chart(values)
    route = objects["HTTPRoute", "memql"]["spec"]
    assert (route["parentRefs"], route["hostnames"]) == (parents, ["a.example"])
    assert route["rules"][0]["backendRefs"][0]["port"] == objects["Service", "memql"]["spec"]["ports"][0]["port"]
    assert objects["StatefulSet", "memql"]["spec"]["template"]["spec"]["serviceAccountName"] == "s3"
    assert load_pod(objects, "memql-0", tmp_path).auth.public_url == "https://a.example"


@requires_helm
def test_chart_configures_three_nodes(tmp_path: Path) -> None:
    objects = render_chart(CLUSTER_VALUES)
    nodes = [load_pod(objects, f"memql-{number}", tmp_path / str(number)) for number in range(3)]
    assert_one_cluster(nodes)
    service = objects["StatefulSet", "memql"]["spec"]["serviceName"]
    assert objects["Service", service]["spec"]["clusterIP"] == "None"
    assert nodes[1].cluster.url == f"http://memql-1.{service}.agents.svc:8484"


@requires_helm
def test_commands_of_the_guide_configure_servers(tmp_path: Path) -> None:
    """`helm template` takes the arguments of `helm install`, and needs no Kubernetes."""
    servers = []
    for number, commands in enumerate(read_guide("With Helm")):
        script = f"cd {ROOT} && helm template {commands.partition('helm install')[2]}"
        objects = parse_objects(read_output("sh", "-c", script))
        servers.append(load_pod(objects, "memql-0", tmp_path / str(number), "registry.example.org/memql"))
    single, node = servers
    assert "memql.example.org" in accepted_hosts(single)
    assert single.backup.target
    assert (node.cluster.archive, node.cluster.etcd.count(":2379")) == ("s3://memql-archive/prod", 3)


@requires_helm
@pytest.mark.parametrize(
    ("values", "advice"),
    [
        ("image.repository=", "set image.repository"),
        ("replicas=2", "several replicas need cluster.etcd"),
        ("cluster.etcd={a:2379},cluster.archiveClaim=a", "needs cluster.secretName"),
        ("cluster.etcd={a:2379},cluster.secretName=s,cluster.archive=/srv", "needs a bucket"),
        ("cluster.etcd={a:2379},backup.claim=b", "a cluster makes no backups"),
        ("backup.target=/srv", "must be a bucket"),
        ("ingress.enabled=true,hosts={a}", "needs ingress.tlsSecretName"),
    ],
)
def test_chart_refuses_values_that_would_lose_or_expose_data(values: str, advice: str) -> None:
    result = run("helm", "template", CHART, "--set", "image.repository=memql", "--set", values)
    assert result.returncode == 1
    assert advice in result.stderr


# systemd and nginx


def read_unit() -> dict[str, str]:
    return dict(re.findall(r"^(\w+)=-?(.*)", UNIT.read_text(), re.MULTILINE))


def test_unit_lets_the_server_write_where_its_settings_say(tmp_path: Path) -> None:
    """Also with the settings that the guides uncomment."""
    unit, text = read_unit(), (DEPLOY / "systemd" / "memql.toml").read_text()
    variable, file = unit["Environment"].split("=")
    write_file(tmp_path, file, move_paths(re.sub(r"# (\w+ = )", r"\1", text), tmp_path).encode())
    write_file(tmp_path, str(PurePosixPath(file).with_name("metrics.token")), b"x" * 64)
    settings = load_checked({variable: file}, tmp_path, [f"/var/lib/{unit['StateDirectory']}", unit["ReadWritePaths"]])
    assert settings.backup.target
    assert settings.auth.metrics_token_file


@pytest.mark.needs_program("systemd-analyze", "apt-get install systemd")
def test_systemd_accepts_the_unit(tmp_path: Path) -> None:
    """It demands that the program exists, and reports unknown keys only as warnings."""
    unit = tmp_path / UNIT.name
    unit.write_text(UNIT.read_text().replace(read_unit()["ExecStart"], "/bin/true"))
    result = run("systemd-analyze", "verify", unit)
    assert result.returncode == 0, result.stderr
    assert UNIT.name not in result.stderr


@requires_nginx
def test_doctor_accepts_the_server_behind_the_site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    authority, (https_port, http_port) = Authority(tmp_path), find_free_ports(2)
    certificate, key = authority.issue("nginx")
    with run_server(tmp_path / "data", "--config", str(DEPLOY / "systemd" / "memql.toml"), crash=True) as url:
        site = re.sub(r"listen \[::\].*", "", (DEPLOY / "nginx" / "memql.conf").read_text())
        for old, new in (
            (":8484", f":{httpx.URL(url).port}"), ("listen 443", f"listen 127.0.0.1:{https_port}"),
            ("listen 80", f"listen 127.0.0.1:{http_port}"),
            ("/etc/ssl/memql.pem", str(certificate)), ("/etc/ssl/memql.key", str(key)),
        ):  # fmt: skip
            assert old in site
            site = site.replace(old, new)
        with run_nginx(tmp_path, site, https_port):
            monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
            findings = list(check_public_address(f"https://127.0.0.1:{https_port}"))
            assert [finding.status for finding in findings] == ["ok", "ok"], findings
            admin_key = (tmp_path / "data" / "admin.key").read_text().strip()
            response = httpx.post(
                f"https://127.0.0.1:{https_port}/graphql", json={"query": "{ me { role } }"}, timeout=MAX_SECONDS,
                headers={"host": "memql.example.org", "authorization": f"Bearer {admin_key}"},
                verify=ssl.create_default_context(cafile=authority.file),
            )  # fmt: skip
            assert response.json() == {"data": {"me": {"role": "ADMIN"}}}
            assert (
                httpx.get(f"http://127.0.0.1:{http_port}/a", timeout=MAX_SECONDS).headers["location"]
                == "https://memql.example.org/a"
            )


@pytest.mark.needs_program("actionlint", "see .ci/install-servers")
def test_workflow_is_valid_and_runs_all_checks() -> None:
    workflow = ROOT / ".github" / "workflows" / "ci.yml"
    assert read_output("actionlint", workflow) == ""
    assert yaml.safe_load(workflow.read_text())["jobs"]["checks"]["steps"][-1] == {
        "run": ".ci/run ${{ inputs.options }}"
    }


@pytest.mark.parametrize(("name", "trigger"), [("full.yml", "schedule"), ("release.yml", "push")])
def test_full_checks_run_on_a_schedule_and_before_a_release(name: str, trigger: str) -> None:
    workflow = yaml.safe_load((ROOT / ".github" / "workflows" / name).read_text())
    assert trigger in workflow[True]  # YAML reads the key `on` as a boolean.
    checks = workflow["jobs"]["checks"]
    assert (checks["uses"], checks["with"]) == ("./.github/workflows/ci.yml", {"options": "--full"})
