"""Benchmark what a webhook and a continuous backup to a bucket add to a write.

    python -m bench.outbound

Two servers get the same writes in turns, so that other load on the machine slows both alike. The CPU time includes the
process of the backup, until the receiver and the bucket have everything, and not these two themselves. There is no
embedder, which would hide the difference. It needs Linux, and `weed` from `.ci/install-servers`.
"""

import os
import time
from contextlib import ExitStack
from pathlib import Path

import httpx
import numpy as np
import pytest

from bench.harness.measure import CLOCK, random_text, report_ratio, temporary_directory
from engine.database.backup.backup_log import read_backup_log
from tests.harness.servers.s3_server import BUCKET, run_s3_server, use_endpoint
from tests.harness.servers.server_process import ServerProcess
from tests.harness.servers.webhook_receiver import CREATE_WEBHOOK, WebhookReceiver
from tests.harness.waiting import wait_until

WARM_UP_WRITES, WRITES = 1_200, 5_000
BACKUP_SECONDS = 5
AIM = 1.1
REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { ... on Receipt { position } } }"


def read_cpu_seconds(pid: int) -> float:
    """Return the CPU time of a process and of its running children."""
    ticks = 0
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = path.read_text().rpartition(")")[2].split()
        except OSError:  # It has ended.
            continue
        if pid in (int(path.parent.name), int(fields[1])):
            ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def write(servers: list[ServerProcess], count: int) -> list[float]:
    """Return the mean milliseconds of a write to each server, when the first one has backed all of them up."""
    seconds, rng = [0.0] * len(servers), np.random.default_rng(count)
    with httpx.Client(timeout=60) as http:
        for _ in range(count):
            request = {"query": REMEMBER, "variables": {"text": random_text(rng)}}
            for index in rng.permutation(len(servers)):
                start = time.perf_counter()
                assert http.post(servers[index].url, json=request).json()["data"]["remember"]["position"]
                seconds[index] += time.perf_counter() - start
    now = CLOCK.now()
    wait_until(lambda: any(entry.created_at > now for entry in read_backup_log(servers[0].data)))
    return [1e3 * each / count for each in seconds]


def main() -> None:
    with temporary_directory() as path, WebhookReceiver() as receiver, ExitStack() as stack:
        use_endpoint(stack.enter_context(pytest.MonkeyPatch.context()), stack.enter_context(run_s3_server(path)))
        backup = {"backup.target": f"s3://{BUCKET}/bench", "backup.continuous_seconds": BACKUP_SECONDS}
        servers = [ServerProcess(path / "on", webhook_destinations=receiver.url, **backup), ServerProcess(path / "off")]
        for server in servers:
            stack.callback(server.stop)
            server.start()
        receiver.secret = servers[0].execute(CREATE_WEBHOOK, input={"url": receiver.url})["createWebhook"]["secret"]
        write(servers, WARM_UP_WRITES)
        before = [read_cpu_seconds(server.pid) for server in servers]
        on_ms, off_ms = write(servers, WRITES)
        wait_until(lambda: sum(each["kind"] == "Memory" for each in receiver.changes()) == WARM_UP_WRITES + WRITES)
        on_cpu, off_cpu = (read_cpu_seconds(it.pid) - start for it, start in zip(servers, before, strict=True))
        report_ratio("time of a write", on_ms, off_ms, AIM, "ms")
        report_ratio("CPU time of a write", 1e3 * on_cpu / WRITES, 1e3 * off_cpu / WRITES, AIM, "ms")


if __name__ == "__main__":
    main()
