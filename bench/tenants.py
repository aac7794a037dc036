"""Measure the memory and the disk space of small open tenants, during writes and when they are idle.

    python -m bench.tenants

Each number of tenants is measured in a process of its own. Linux only.
"""

import argparse
import gc
import json
import os
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
import structlog

from bench.harness.measure import ME, open_tenant, print_line, random_text, temporary_directory
from engine.database.projections.graph.allocator import return_free_memory
from engine.limits import Limits
from engine.model.commands import Embedding, EventInput, Link, RecordEvents, Remember
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from server.http.app import limit_malloc_arenas


def benchmark_open_tenants() -> None:
    """Report the memory and the disk space of open tenants, during writes and when they are idle, compared with a
    process without tenants."""
    print_line("open tenants")
    for count in (1, 16, 64):
        command = [sys.executable, "-m", "bench.tenants", "--tenants", str(count)]
        process = subprocess.run(command, capture_output=True, text=True, check=True)
        base_mb, busy_mb, idle_mb, disk_mb = json.loads(process.stdout)
        status = "ok" if idle_mb / count <= 15 else "OVER"
        print_line(
            f"  {count:2} open, each beyond the {base_mb:,.0f} MB of the libraries: {busy_mb / count:.1f} MB during "
            f"writes, {idle_mb / count:.1f} MB idle (at most 15) {status}; {disk_mb / count:.1f} MB on disk"
        )


def measure_open_tenants(count: int) -> None:
    """Print four numbers of megabytes as JSON: the memory of a process that has only loaded the libraries, the memory
    that the tenants add during writes and when they are idle, and their disk space."""
    limit_malloc_arenas()  # as in the server
    limits = Limits(graph_buffer=67_108_864)
    with temporary_directory() as warm_up_path, temporary_directory() as path:
        warm_up_tenant = open_tenant(warm_up_path)
        write_sample_data(warm_up_tenant, 1)
        warm_up_tenant.close()
        return_free_memory()
        base_mb = resident_mb()
        tenants = [open_tenant(path / str(n), limits) for n in range(count)]
        for _ in range(3):
            for tenant in tenants:
                write_sample_data(tenant, 40)
        busy_mb = resident_mb() - base_mb
        time.sleep(limits.graph_idle_ms / 1000 + 5)
        idle_mb = resident_mb() - base_mb
        disk_mb = sum(file.stat().st_size for file in path.rglob("*") if file.is_file()) / 1e6
        for tenant in tenants:
            tenant.close()
        print_line(json.dumps([base_mb, busy_mb, idle_mb, disk_mb]))


def write_sample_data(tenant: Tenant, count: int) -> None:
    rng = np.random.default_rng(1)
    for n in range(count):
        vector = Embedding(model="bench", vector=rng.normal(size=384).astype(np.float32).tobytes())
        receipt = tenant.write_sync(Remember(text=random_text(rng), embedding=vector), ME)
        assert isinstance(receipt, Receipt)
        event = EventInput(content=random_text(rng))
        tenant.write_sync(RecordEvents(stream=f"s{n % 3}", events=(event,)), ME)
        if n:
            tenant.write_sync(Remember(text="linked", links=(Link(kind="ABOUT", target=receipt.ids[0]),)), ME)
    assert tenant.wait_for_stores(60)


def resident_mb() -> float:
    """Return the resident memory of this process in megabytes."""
    gc.collect()
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tenants", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(40))
    if options.tenants:
        measure_open_tenants(options.tenants)
    else:
        benchmark_open_tenants()


if __name__ == "__main__":
    main()
