"""A partitioned tenant gets into a cluster by a restore, and out of it by a backup of its nodes or by its archive."""

from contextlib import ExitStack

import pytest

from engine.database.backup.manifest import read_document
from engine.database.backup.storage import open_storage
from tests.harness.clients.backup_commands import run
from tests.harness.partitions import USERS, Shop
from tests.harness.servers.etcd_process import requires_etcd, run_etcd

pytestmark = [requires_etcd, pytest.mark.slow]


def test_tenant_is_restored_into_a_cluster_and_from_it(tmp_path):
    single, place, archive = Shop(tmp_path / "single"), tmp_path / "backup", tmp_path / "archive"
    single.run("tenants", "create", "shop")
    for text, user in (("opens at nine", None), *((f"{user} likes tea", user) for user in USERS)):
        single.remember(text, user)
    single.run("tenants", "split", "shop", "--partitions", "2")
    single.json("backup", place)
    with run_etcd(tmp_path) as etcd, ExitStack() as stack:
        nodes = etcd.create_nodes(tmp_path, 2)
        for node in nodes:
            stack.callback(node.stop)
            node.start()
        options = "--set", f"cluster.etcd={etcd.endpoints[0]}", "--set", f"cluster.archive={archive}"
        shop = Shop(nodes[0].data)
        shop.json("restore", place, "--tenant", "shop", *options)
        assert shop.read_texts() == single.read_texts()
        assert (
            "back it up" in run("tenants", "split", "shop", "--partitions", "3", "--data", shop.data, *options).stderr
        )

        storage = open_storage(str(archive))
        names = {
            read_document(storage, f"tenants/{each}")[1]["tenant"]: each for each in storage.list_folders("tenants")
        }
        (archived := Shop(tmp_path / "archived")).json("restore", archive, "--tenant", names["shop"], "--to", "shop")
        assert archived.read_texts() == single.read_texts()

        shop.remember("closes at six")
        shop.remember("is late", USERS[1])
        texts = shop.read_texts()
        for node in nodes:
            if any(node.data.glob("tenants/shop*")):
                Shop(node.data).json("backup", tmp_path / "nodes", "--tenant", "shop", *options)
    (restored := Shop(tmp_path / "restored")).json("restore", tmp_path / "nodes", "--tenant", "shop")
    assert restored.read_texts() == texts
