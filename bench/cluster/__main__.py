"""Measure a server with several processes, and a cluster on a real etcd.

    python -m bench.cluster [processes] [nodes] [writes] [--processes 2]

Give the parts to measure; by default all. It needs a quiet machine: all servers and members of etcd share the
processors.
"""

import argparse
import gc

from bench.cluster.nodes import measure_nodes
from bench.cluster.processes import measure_processes
from bench.cluster.writes import measure_writes

PARTS = ("processes", "nodes", "writes")


def main() -> None:
    parser = argparse.ArgumentParser(description="Measure several processes, and a cluster.")
    parser.add_argument("parts", nargs="*", help=f"what to measure: {', '.join(PARTS)}")
    parser.add_argument("--processes", type=int, default=2)
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    parts, is_good = options.parts or PARTS, True
    if "processes" in parts:
        is_good &= measure_processes(options.processes)
    if "nodes" in parts:
        measure_nodes()
    if "writes" in parts:
        is_good &= measure_writes()
    raise SystemExit(not is_good)


if __name__ == "__main__":
    main()
