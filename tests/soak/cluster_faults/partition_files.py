"""What the files of a cluster must be like after a run with a partitioned tenant."""

import asyncio
import shutil
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path

import httpx

from engine.database.backup.manifest import read_document
from engine.database.backup.storage import open_storage
from engine.tenant.partitions.copy_check import find_differing_copies
from tests.harness.manual_node import find_in_files
from tests.harness.partitions import Shop
from tests.harness.partitions import list_differing_copies as list_differing_files
from tests.soak.cluster_faults.partitioned import TENANT
from tests.soak.cluster_faults.proxied_cluster import ProxiedCluster

_AGREEMENT_SECONDS = 20
"""Time in which the home's workers finish, and their records are copied."""


async def find_journals(cluster: ProxiedCluster) -> Mapping[str, Path]:
    """Return the directory of each journal of the tenant, on the node that owns it."""
    query = "{ cluster { tenants { name node } } }"
    async with httpx.AsyncClient(timeout=10, trust_env=False) as http:
        response = await http.post(cluster.choose_url(), json={"query": query}, headers={"x-memql-node": "local"})
    placements = response.json()["data"]["cluster"]["tenants"]
    return {
        each["name"]: cluster.directory / str(each["node"]) / "tenants" / each["name"]
        for each in placements
        if each["name"].partition(".")[0] == TENANT
    }


async def list_differing_copies(cluster: ProxiedCluster) -> list[str]:
    deadline = time.monotonic() + _AGREEMENT_SECONDS
    while True:
        journals = await find_journals(cluster)
        if all(directory.exists() for directory in journals.values()):
            ids = [id_ for each in journals.values() for id_ in find_differing_copies(journals[TENANT], each)]
        else:
            ids = ["a journal has no owner"]
        if not ids or time.monotonic() > deadline:
            return ids
        await asyncio.sleep(1)


def find_erased_words(cluster: ProxiedCluster, words: Iterable[str]) -> list[Path]:
    """Return the files of the nodes and of the archive that have one of these words. etcd has only encrypted
    records."""
    directories = [cluster.directory / "archive", *(node.server.data for node in (*cluster.nodes, cluster.guest))]
    return sorted({path for word in words for directory in directories for path in find_in_files(directory, word)})


def copy_archive(cluster: ProxiedCluster) -> Path:
    """Back the cluster up as the manual says, while it runs. Like a repeated `rsync`, this begins again if a file was
    replaced meanwhile."""
    archive, backup = cluster.directory / "archive", cluster.directory / "backup"
    while True:
        shutil.rmtree(backup, ignore_errors=True)
        with suppress(OSError):
            manifests = sorted(archive.rglob("*.manifest"))
            shutil.copytree(archive, backup)
            if manifests and manifests == sorted(archive.rglob("*.manifest")):
                return backup
        time.sleep(0.1)


def check_backup(backup: Path, acknowledged: Mapping[str, Mapping[str, float]]) -> bool:
    """Restore a copy of the archive on a single server. Return whether it is sound, and has each user's messages up to
    some point after the first."""
    storage, shop = open_storage(str(backup)), Shop(backup.with_name("restored"), TENANT)
    documents = {each: read_document(storage, f"tenants/{each}") for each in storage.list_folders("tenants")}
    home = next(folder for folder, document in documents.items() if document and document[1]["tenant"] == TENANT)
    shop.json("restore", backup, "--tenant", home, "--to", TENANT)
    shop.run("verify")
    differing_ids, counts = list_differing_files(shop.data, TENANT), []
    for user, messages in acknowledged.items():
        rows = shop.query("MATCH (e:Event {domain: 'user'}) RETURN e.content AS text ORDER BY e.id", user)["rows"]
        texts = [row["text"] for row in rows]
        counts.append(len(texts) if texts == list(messages)[: len(texts)] else 0)
    print(f"backup: restored messages {sum(counts):,} copies that differ {len(differing_ids)}")
    return min(counts) > 0 and not differing_ids
