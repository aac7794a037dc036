"""Benchmark what traces add to a request.

    python -m bench.tracing

The times are the CPU time of the whole process for one request, with the export of its spans, and without a network or
an embedder. The collector is a process of its own.
"""

import asyncio
import multiprocessing
import os
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import httpx
import numpy as np

from bench.harness.measure import CLOCK, random_text, report_ratio, temporary_directory
from engine.environment import Environment
from engine.tenant.registry import TenantRegistry
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.config.trace_export import create_tracer_provider
from server.http.app import make_app

MEMORIES, ROUNDS, REQUESTS = 2_000, 7, 100
AIM = 1.1
OPERATIONS = {
    "a search": "query ($text: String!) { search(input: {text: $text}) { nodes { id properties } } }",
    "a page of memories": "{ memories(first: 10) { nodes { id text } } }",
    "a write": "mutation ($text: String!) { rememberGoal(input: {title: $text}) { __typename } }",
}


class _Collector(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response_only(200)
        self.end_headers()


async def measure(settings: Settings) -> None:
    app = make_app(settings, TenantRegistry(settings.data, Environment(CLOCK, settings.limits)), CLOCK)
    provider, rng = create_tracer_provider(), np.random.default_rng(1)
    async with app.router.lifespan_context(app), httpx.AsyncClient(transport=httpx.ASGITransport(app)) as http:

        async def send(document: str, **variables: object) -> None:
            response = await http.post("http://localhost/graphql", json={"query": document, "variables": variables})
            assert "errors" not in response.json(), response.text

        async def measure_round(document: str, seed: int, is_traced: bool) -> float:
            app.state.tracer, texts = provider.get_tracer("memql") if is_traced else None, np.random.default_rng(seed)
            start = time.process_time()
            for _ in range(REQUESTS):
                await send(document, text=random_text(texts, 6))
            provider.force_flush()
            return 1e3 * (time.process_time() - start) / REQUESTS

        for _ in range(MEMORIES // 100):
            writes = [{"remember": {"text": random_text(rng)}} for _ in range(100)]
            await send("mutation ($w: [WriteInput!]!) { writeBatch(input: {writes: $w}) { __typename } }", w=writes)
        for name, document in OPERATIONS.items():
            rounds = [[await measure_round(document, seed, each) for each in (True, False)] for seed in range(ROUNDS)]
            traced_ms, plain_ms = np.median(rounds, axis=0)
            report_ratio(name, traced_ms, plain_ms, AIM, "ms")
    provider.shutdown()


def main() -> None:
    configure_logging("json", "warning")
    server = HTTPServer(("127.0.0.1", 0), _Collector)
    collector = multiprocessing.get_context("fork").Process(target=server.serve_forever, daemon=True)
    collector.start()
    os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"] = f"http://127.0.0.1:{server.server_port}"
    with temporary_directory() as path:
        asyncio.run(measure(Settings(data=path, console=None)))
    collector.kill()


if __name__ == "__main__":
    main()
