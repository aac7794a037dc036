"""A cluster in which everything is encrypted: nodes authenticate to etcd by certificates, and serve HTTPS."""

import ssl
from pathlib import Path

import httpx

from server.cluster.secure_connections import find_certificate_problem
from server.config.auth_settings import ADMIN_KEY
from server.config.cluster_settings import ClusterSettings
from tests.harness.servers.certificates import Authority
from tests.harness.servers.etcd_process import EtcdCluster, enable_authentication, requires_etcd
from tests.harness.waiting import MAX_SECONDS

pytestmark = requires_etcd


def test_encrypted_cluster(tmp_path: Path) -> None:
    """A node forwards a request to another one by HTTPS. etcd knows both as the user `memql`."""
    authority = Authority(tmp_path)
    (etcd_certificate, etcd_key), (certificate, key) = authority.issue(""), authority.issue("memql")
    options = ["--cert-file", str(etcd_certificate), "--key-file", str(etcd_key), "--client-cert-auth"]
    etcd = EtcdCluster(tmp_path, 1, [*options, "--trusted-ca-file", str(authority.file)])
    context = ssl.create_default_context(cafile=authority.file)
    context.load_cert_chain(certificate, key)
    nodes = []
    try:
        enable_authentication(etcd.endpoints[0], context)
        files = {"certificate": certificate, "key": key}
        settings: dict[str, object] = {
            f"{table}.{name}": file for table in ("tls", "cluster") for name, file in files.items()
        }
        settings |= {"cluster.certificate_authority": authority.file, "cluster.etcd": f"https://{etcd.endpoints[0]}"}
        nodes = etcd.create_nodes(tmp_path, 2, **settings)
        for node in nodes:
            node.start()
        headers = {"authorization": f"Bearer {(nodes[0].data / ADMIN_KEY).read_text().strip()}"}
        with httpx.Client(verify=context, timeout=MAX_SECONDS, headers=headers) as http:
            for node in nodes:
                url = node.url.replace("http:", "https:")
                assert http.post(url, json={"query": "{ position }"}).json() == {"data": {"position": 0}}
    finally:
        for node in nodes:
            node.stop()
        etcd.close()


def test_unusable_certificates_are_named(tmp_path: Path) -> None:
    """Before the server starts, with the setting to correct."""
    authority = Authority(tmp_path)
    certificate, key = authority.issue("memql")
    etcd = "https://10.0.0.1:2379"
    (tmp_path / "empty.pem").touch()
    for place, settings in (
        ("", ClusterSettings(etcd=etcd, certificate_authority=authority.file, certificate=certificate, key=key)),
        ("cluster.etcd", ClusterSettings(etcd=f"{etcd},10.0.0.2:2379")),
        ("cluster.key", ClusterSettings(etcd=etcd, certificate=certificate)),
        ("cluster.certificate", ClusterSettings(etcd="10.0.0.1:2379", certificate=certificate, key=key)),
        ("cluster.certificate", ClusterSettings(etcd=etcd, certificate=certificate, key=certificate)),
        ("cluster.certificate_authority", ClusterSettings(etcd=etcd, certificate_authority=tmp_path / "empty.pem")),
        ("cluster.certificate_authority", ClusterSettings(etcd=etcd, certificate_authority=tmp_path / "missing.pem")),
    ):
        problem = find_certificate_problem(settings)
        assert (problem.place if problem else "") == place
