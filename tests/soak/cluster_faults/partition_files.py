"""What the files of a cluster must be like after a run with a partitioned tenant."""

import asyncio
import time
from collections.abc import Iterable, Mapping
from pathlib import Path

import httpx

from engine.tenant.copy_check import find_differing_copies
from tests.harness.manual_node import find_in_files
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
    """Return the files of the running nodes and of the archive that have one of these words. etcd has only encrypted
    records."""
    directories = [cluster.directory / "archive", *(node.server.data for node in cluster.nodes)]
    return sorted({path for word in words for directory in directories for path in find_in_files(directory, word)})
