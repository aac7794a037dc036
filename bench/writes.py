"""Measure what a small write costs, where an agent waits for it: by HTTP, and with ten links each.

    python -m bench.writes [http] [links] [--writes 500] [--memories 20000]

`http` runs the server in this process and its client in another one. It prints the CPU time of a write at each layer,
from SQLite's own commit of the same rows up to the socket, and the last one by thread. The layers take turns. `links`
writes memories one at a time, each with ten links to earlier ones, until all stores have them.
"""

import argparse
import gc
import http.client
import os
import socket
import sqlite3
import statistics
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from multiprocessing import get_context
from pathlib import Path

import numpy as np
import orjson
import uvicorn
import uvloop
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route
from starlette.types import ASGIApp

from bench.harness.measure import CLOCK, ME, open_tenant, print_line, random_text, temporary_directory, thread_cpu_ms
from engine.database.journal.commit_witness import CommitWitness
from engine.database.journal.journal import create_journal
from engine.model.commands import Link, Remember
from engine.model.record_format import Receipt
from engine.runtime.refusals import unwrap
from server.auth.identity import LOCAL
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.context import Context
from server.graphql.schema import make_schema
from server.graphql.tenant_access import TenantAccess
from server.http.app import make_app_from_settings

REMEMBER = """mutation ($text: String!) {
  remember(input: {text: $text}) { ... on RememberPayload { position memory { id } } ... on Error { message } } }"""
LINK_COUNT = 10
ROUNDS = 10


@contextmanager
def running_server(app: ASGIApp) -> Iterator[int]:
    """Serve an application from a thread while the block runs. Return the port."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        config = uvicorn.Config(
            app, log_config=None, access_log=False, server_header=False, proxy_headers=False, ws="none"
        )
        server = uvicorn.Server(config)
        thread = threading.Thread(target=server.run, args=([listener],), name="event loop")
        thread.start()
        try:
            while not server.started:
                time.sleep(0.05)
            yield listener.getsockname()[1]
        finally:
            server.should_exit = True
            thread.join()


async def respond_empty(request: Request) -> Response:
    return Response(b'{"position":1}', media_type="application/json")


def benchmark_http(write_count: int) -> None:
    """Write small memories one after the other, through more and more layers of the server."""
    rng = np.random.default_rng(3)
    texts = [random_text(rng) for _ in range(write_count // ROUNDS)]
    empty_app = Starlette(routes=[Route("/graphql", respond_empty, methods=["POST"])])
    with temporary_directory() as path:
        settings = Settings(data=path, embedder="none", console=None)
        schema = make_schema(settings.requests)
        app = make_app_from_settings(settings, CLOCK, None, schema=schema)
        tenants: TenantAccess = app.state.tenants
        with (
            ProcessPoolExecutor(1, get_context("spawn")) as client,
            running_server(empty_app) as empty_port,
            running_server(app) as port,
            tenants.registry.use("default") as open_result,
        ):
            tenant = unwrap(open_result)

            def post(port: int, query: str) -> None:
                client.submit(post_requests, port, query, texts).result()

            async def write_async() -> None:
                for text in texts:
                    await tenant.write(Remember(text=text), ME)

            async def execute_mutations() -> None:
                for text in texts:
                    context = Context(tenants, "default", LOCAL, settings.requests, RankingCache(1))
                    assert not (await schema.execute(REMEMBER, {"text": text}, context)).errors
                    await context.close()

            layers: dict[str, Callable[[], object]] = {
                "in the caller's thread": lambda: [tenant.write_sync(Remember(text=text), ME) for text in texts],
                "from an event loop": lambda: uvloop.run(write_async()),
                "by GraphQL": lambda: uvloop.run(execute_mutations()),
                "by HTTP": partial(post, port, REMEMBER),
                "by HTTP, { position } instead": partial(post, port, "{ position }"),
                "by HTTP, an empty response of uvicorn": partial(post, empty_port, REMEMBER),
            }
            rounds = [
                {name: measure_threads(layer, len(texts)) for name, layer in layers.items()} for _ in range(ROUNDS)
            ]
        print_line("CPU time of a small write")
        print_line(f"  a bare commit of the same rows: {measure_commits(path / 'tenants' / 'default'):.2f} ms")
    for name in layers:
        print_threads(name, [each[name] for each in rounds], by_thread=name == "by HTTP")


def post_requests(port: int, query: str, texts: Sequence[str]) -> None:
    with closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        for text in texts:
            body = orjson.dumps({"query": query, "variables": {"text": text}})
            connection.request("POST", "/graphql", body, {"content-type": "application/json"})
            response = connection.getresponse().read()
            assert b'"position"' in response, response


def measure_commits(path: Path) -> float:
    """Return the CPU time in milliseconds in which SQLite commits the rows of one write of this tenant, and the commit
    witness is written."""
    rows_by_write: dict[int, dict[str, list[tuple[object, ...]]]] = defaultdict(lambda: defaultdict(list))
    with closing(sqlite3.connect(path / "journal.db")) as source:
        for position, *row in source.execute("SELECT position, * FROM records"):
            rows_by_write[position]["records"].append(tuple(row))
        for table, key in (("items", "dense"), ("relations", "row")):
            for position, id_, number, *row in source.execute(f"SELECT born, id, {key}, * FROM {table}"):
                rows_by_write[position][table].append(tuple(row))
                rows_by_write[position]["ids"].append((id_, number, number))
    with (
        temporary_directory() as directory,
        closing(create_journal(directory / "bare.db", bytes(16))) as db,
        closing(CommitWitness(directory / "bare.head", bytes(16))) as witness,
    ):
        start_time = time.thread_time()
        for rows_by_table in rows_by_write.values():
            db.execute("BEGIN IMMEDIATE")
            for table, rows in rows_by_table.items():
                db.executemany(f"INSERT INTO {table} VALUES ({', '.join('?' * len(rows[0]))})", rows)
            db.execute("COMMIT")
            witness.advance(1, 1, bytes(32))
        return 1e3 * (time.thread_time() - start_time) / len(rows_by_write)


def print_threads(name: str, samples: Sequence[Mapping[str, float]], *, by_thread: bool) -> None:
    print_line(f"  {name}: {statistics.median(sum(sample.values()) for sample in samples):.2f} ms")
    for thread in sorted({thread for sample in samples for thread in sample}) if by_thread else ():
        milliseconds = statistics.median(sample.get(thread, 0.0) for sample in samples)
        if milliseconds >= 0.005:
            print_line(f"    {thread}: {milliseconds:.2f} ms")


def measure_threads(function: Callable[[], object], count: int) -> dict[str, float]:
    """Call a function that writes `count` times. Return the CPU time of one write by thread in milliseconds."""
    before = thread_cpu_ms()
    function()
    after = thread_cpu_ms()
    return {name: (after[name] - before.get(name, 0.0)) / count for name in after}


def benchmark_links(memory_count: int) -> None:
    """Write memories with links, one command at a time."""
    rng = np.random.default_rng(7)
    with temporary_directory() as path:
        tenant = open_tenant(path)
        before = thread_cpu_ms()
        ids: list[str] = []
        start_time = time.process_time()
        for number in range(memory_count):
            targets = {int(number * (1 - share * share)) for share in rng.random(LINK_COUNT)} - {number}
            links = tuple(Link(kind="SIMILAR_TO", target=ids[target], weight=0.5) for target in sorted(targets))
            receipt = tenant.write_sync(Remember(text=f"item {number}", links=links), ME)
            assert isinstance(receipt, Receipt)
            ids += receipt.ids
        written_seconds = time.process_time() - start_time
        assert tenant.wait_for_stores(600)
        seconds = time.process_time() - start_time
        print_line(
            f"{memory_count:,} memories with ten links each: {seconds:.1f} s of CPU, "
            f"{1e3 * seconds / memory_count:.2f} ms each"
        )
        print_line(f"  {written_seconds:.1f} s until the last was acknowledged, by thread:")
        for name, milliseconds in sorted(thread_cpu_ms().items()):
            print_line(f"    {name}: {(milliseconds - before.get(name, 0.0)) / memory_count:.3f} ms each")
        tenant.close()
        print_line(f"  a bare commit of the same rows: {measure_commits(path):.2f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m bench.writes", description=__doc__.splitlines()[0])
    parser.add_argument("sections", nargs="*", choices=["http", "links", []], help="default: all")
    parser.add_argument("--writes", type=int, default=3_000)
    parser.add_argument("--memories", type=int, default=20_000)
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    with Path(os.devnull).open("w") as log_file:
        configure_logging("json", "info", log_file)
        if "http" in (options.sections or ["http"]):
            benchmark_http(options.writes)
        if "links" in (options.sections or ["links"]):
            benchmark_links(options.memories)


if __name__ == "__main__":
    main()
