"""Benchmark GraphQL against a minimal route that returns the same response from the same loaded rows, in one run.

    python bench/graphql.py [--times 60] [--requests 400]

The schema has all its limits, and the items are stored in a real tenant. In process: `schema.execute` and the encoding
of its result, compared with converting the rows to dicts and encoding them with orjson. The times to load the rows and
to create the objects are reported separately, and so is the time with graphql-core's executor in place of MemQL's.

Over HTTP: a MemQL server on the loopback interface, compared with a Starlette application with one route that returns
the same data. This measures the process CPU time of the server, first without storage (the rows are loaded once), then
with storage in both: with the cache of versions, and without it.
"""

import argparse
import asyncio
import gc
import http.client
import os
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

# Python searches the script's own directory first, and `graphql` and `memql` there are benchmarks.
sys.path.pop(0)
sys.path.insert(0, str(Path(__file__).parent.parent))

import numpy as np
import orjson
import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route
from strawberry.schema.schema import StrawberryGraphQLCoreExecutionContext

from bench.harness.measure import CLOCK, print_line, random_text, report_ratio, temporary_directory
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, Relate, Remember
from engine.model.record_format import Receipt
from engine.model.state import ItemState, RelationState
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from memql.types.values import iso
from server.auth.identity import LOCAL
from server.config.log_format import configure_logging
from server.config.request_limits import RequestLimits
from server.config.settings import Settings
from server.graphql.connections.cursors import PageCursor, format_cursor
from server.graphql.connections.field_loaders import FIELD_LOADERS
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context
from server.graphql.executable_schema import Schema
from server.graphql.schema import make_schema
from server.http.app import make_app_from_settings

ROWS, HUBS, RELATIONS = 1_000, 50, 20
# Themes would change the position, which the responses of both servers must share.
LIMITS = Limits(read_rows=2_000, wait_ms=600_000, theme_quiet_ms=3_600_000)
FIELDS = "id kind version text author importance"
QUERIES = {
    "1,000 nodes of 6 fields": f"{{ memories(first: 1000) {{ nodes {{ {FIELDS} }} }} }}",
    "50 nodes of 20 relations": f"{{ memories(first: {HUBS}) {{ nodes {{ id text relations(first: {RELATIONS}) "
    "{ nodes { id kind weight target { id kind } } } } } }",
    "1,000 nodes with times and enums": f"{{ memories(first: 1000) {{ nodes {{ {FIELDS} domain validFrom recordedAt "
    "} } }",
    "a connection of 1,000 edges": f"{{ memories(first: 1000) {{ edges {{ cursor node {{ {FIELDS} }} }} pageInfo "
    "{ hasNextPage endCursor } position } }",
}
STORAGE = {"none": "rows loaded before", "warm": "rows read again", "cold": "rows that are not cached"}
"""How the servers get their rows."""
MAX_RATIOS = {"1,000 nodes with times and enums": 4.0}
"""Maximum ratio to the minimal route, in process. Default: 2."""


class LoadedRows(NamedTuple):
    """The rows from which a handler creates its response."""

    position: int
    memories: list[ItemState]
    cursors: list[str]
    relations: dict[int, list[RelationState]]
    targets: dict[int, ItemState]


# The tenant


def create_tenant(path: Path) -> None:
    """Create a tenant with memories. The first ones have relations to others."""
    tenant = open_tenant(path)
    rng = np.random.default_rng(7)
    texts = [random_text(rng) for _ in range(ROWS)]
    ids = [write_command(tenant, Remember(text=each, author="Ada", importance=0.5, tags=("a",))) for each in texts]
    for n, hub in enumerate(ids[:HUBS]):
        for target in ids[HUBS + n : HUBS + n + RELATIONS]:
            write_command(tenant, Relate(source=hub, kind="SUPPORTS", target=target, weight=0.5))
    assert tenant.wait_for_stores(600)
    tenant.close()


def select_limits(storage: str) -> Limits:
    return LIMITS.model_copy(update={"item_memory": 0, "relation_memory": 0}) if storage == "cold" else LIMITS


def open_tenant(path: Path, limits: Limits = LIMITS) -> Tenant:
    tenant = Tenant.open("default", path, Environment(CLOCK, limits))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def write_command(tenant: Tenant, command: Command) -> str:
    """Write a command that must succeed, and return the id of its item or relation."""
    receipt = tenant.write_sync(command, LOCAL.principal)
    assert isinstance(receipt, Receipt), receipt
    return receipt.ids[0]


# The minimal route


def load_rows(name: str, view: ReadView) -> LoadedRows:
    """Load the rows that a query needs, and no others."""
    has_relations = "relations" in name
    dense_ids = np.flatnonzero(view.scope.visible_of_kinds("Memory"))[: HUBS if has_relations else ROWS]
    memories = view.items(dense_ids.tolist())
    if not has_relations:
        cursors = [format_cursor(PageCursor(view.position, each.dense)) for each in memories] if "edges" in name else []
        return LoadedRows(view.position, memories, cursors, {}, {})
    steps = view.expand([each.root for each in memories], "any")
    relations = {each.row: each for each in view.relations(steps.rows.tolist())}
    relations_by_root: dict[int, list[RelationState]] = {each.root: [] for each in memories}
    for row, origin in sorted(zip(steps.rows.tolist(), steps.origins.tolist(), strict=True)):
        relations_by_root[origin].append(relations[row])
    targets = {target.root: target for target in view.last_known_items(each.target for each in relations.values())}
    return LoadedRows(view.position, memories, [], relations_by_root, targets)


def item_to_dict(item: ItemState) -> dict[str, Any]:
    values = item.properties
    return {
        "id": item.id, "kind": item.kind, "version": item.version,
        "text": values.get("text"), "author": values.get("author"), "importance": values.get("importance"),
    }  # fmt: skip


def item_to_dict_with_times(item: ItemState) -> dict[str, Any]:
    values = item.properties
    return {
        "id": item.id, "kind": item.kind, "version": item.version,
        "text": values.get("text"), "author": values.get("author"), "importance": values.get("importance"),
        "domain": item.domain.upper(), "validFrom": iso(item.valid_from), "recordedAt": iso(item.recorded_at),
    }  # fmt: skip


def item_to_dict_with_relations(
    item: ItemState, relations: Iterable[RelationState], targets: Mapping[int, ItemState]
) -> dict[str, Any]:
    nodes = []
    for relation in relations:
        target = targets[relation.target]
        target_fields = {"id": target.id, "kind": target.kind}
        nodes.append({"id": relation.id, "kind": relation.kind, "weight": relation.weight, "target": target_fields})
    return {"id": item.id, "text": item.properties.get("text"), "relations": {"nodes": nodes}}


def create_response(name: str, rows: LoadedRows) -> bytes:
    """Create the JSON response of a query without GraphQL."""
    position, memories, cursors, relations, targets = rows
    page: dict[str, Any]
    if "edges" in name:
        edges = [{"cursor": cursor, "node": item_to_dict(item)} for cursor, item in zip(cursors, memories, strict=True)]
        page = {"edges": edges, "pageInfo": {"hasNextPage": False, "endCursor": cursors[-1]}, "position": position}
    elif "relations" in name:
        page = {
            "nodes": [item_to_dict_with_relations(item, relations[item.root][:RELATIONS], targets) for item in memories]
        }
    elif "times" in name:
        page = {"nodes": [item_to_dict_with_times(item) for item in memories]}
    else:
        page = {"nodes": [item_to_dict(item) for item in memories]}
    return orjson.dumps({"data": {"memories": page}})


# In process


class CachedContext:
    """A request context that returns an earlier result, so that no storage is used."""

    identity = LOCAL
    session_position = 0
    merged_part = None

    def __init__(self, result: object) -> None:
        self._result = result

    async def read(self, build: object, options: object, needs: object = ()) -> Any:
        return self._result


class RecordingContext:
    """A request context that reads from the tenant, and stores the result."""

    identity = LOCAL
    session_position = 0
    merged_part = None

    def __init__(self, tenant: Tenant) -> None:
        self._tenant = tenant
        self.result: Any = None

    async def read(self, build: Callable[[ResponseBuilder], Any], options: object, needs: object = ()) -> Any:
        self.result = self._tenant.read_sync(
            lambda view: build(ResponseBuilder(view, RequestLimits(), FIELD_LOADERS)), LOCAL.principal
        )
        assert not isinstance(self.result, Refusal), self.result
        return self.result


async def median_cpu_ms(runs: int, *functions: Callable[[], Awaitable[object]]) -> list[float]:
    """Return the median CPU time of each function in milliseconds.

    The functions run alternately, so that other load on the machine affects all of them, and in the current event loop,
    as in a server.
    """
    samples: list[list[float]] = [[] for _ in functions]
    for _ in range(runs):
        for function, seconds in zip(functions, samples, strict=True):
            start_time = time.process_time()
            await function()
            seconds.append(time.process_time() - start_time)
    return [statistics.median(seconds) * 1e3 for seconds in samples]


async def benchmark_in_process(path: Path, runs: int) -> None:
    tenant, schema = open_tenant(path), make_schema(RequestLimits())
    core_schema = make_schema(RequestLimits())
    core_schema.execution_context_class = StrawberryGraphQLCoreExecutionContext
    gc.set_threshold(200_000, 50, 100)  # as in the server

    async def execute(query: str, context: Any, schema: Schema = schema) -> bytes:
        result = await schema.execute(query, context_value=context)
        assert not result.errors, result.errors
        return orjson.dumps({"data": result.data})

    async def execute_with_storage(query: str, schema: Schema = schema) -> bytes:
        return await execute(query, RecordingContext(tenant), schema)

    async def run_handler(name: str, rows: LoadedRows) -> bytes:
        return create_response(name, rows)

    async def load_from_storage(name: str) -> object:
        return tenant.read_sync(partial(load_rows, name), LOCAL.principal)

    print_line("in process, CPU time of one response")
    for name, query in QUERIES.items():
        rows = tenant.read_sync(partial(load_rows, name), LOCAL.principal)
        assert not isinstance(rows, Refusal)
        recording_context = RecordingContext(tenant)
        response = await execute(query, recording_context)
        expected = create_response(name, rows)
        assert orjson.loads(response) == orjson.loads(expected), (response[:500], expected[:500])
        graphql_ms, baseline_ms = await median_cpu_ms(
            runs, partial(execute, query, CachedContext(recording_context.result)), partial(run_handler, name, rows)
        )
        report_ratio(name, graphql_ms, baseline_ms, MAX_RATIOS.get(name, 2.0), "ms")
        assert await execute_with_storage(query, core_schema) == response
        load_ms, total_ms, core_ms = await median_cpu_ms(
            runs // 3,
            partial(load_from_storage, name),
            partial(execute_with_storage, query),
            partial(execute_with_storage, query, core_schema),
        )
        print_line(f"    loading the rows: {load_ms:.2f} ms; the complete request with storage: {total_ms:.2f} ms")
        print_line(
            f"    the same with graphql-core's executor: {core_ms:.2f} ms, {core_ms / total_ms:.1f} times as long"
        )
    (typename_ms,) = await median_cpu_ms(runs * 10, partial(execute, "{ __typename }", None))
    report_ratio("{ __typename } with every limit", typename_ms, 0.15, 1.0, "ms")
    tenant.close()


# Over HTTP


async def _read_cached(
    self: Context, build: Callable[[ResponseBuilder], Any], options: object, needs: Iterable[Any] = ()
) -> Any:
    """Return the result of an earlier read with the same number of rows and the same fields. The tenant is still
    acquired, as for every request."""
    code, cells = build.__code__, build.__closure__ or ()
    listing = cells[code.co_freevars.index("listing")].cell_contents
    key = (listing.paging.first, *(field.name for field in listing.fields))
    tenant = await self.get_tenant()
    assert isinstance(tenant, Tenant), tenant
    if key not in _CACHED_RESULTS:
        _CACHED_RESULTS[key] = await tenant.read(lambda view: build(self.response_builder(view)), self.principal)
    return _CACHED_RESULTS[key]


_CACHED_RESULTS: dict[object, Any] = {}


def serve_memql(path: Path, port: int, storage: str) -> None:
    """Run the server as `memql serve` does. Without storage, each query reads the tenant only once."""
    if storage == "none":
        Context.read = _read_cached  # type: ignore[assignment, method-assign]
    gc.set_threshold(200_000, 50, 100)
    configure_logging("json", "info")
    settings = Settings(data=path, limits=select_limits(storage), embedder="none")
    run_server(make_app_from_settings(settings, CLOCK, None), port)


def serve_minimal_route(path: Path, port: int, storage: str) -> None:
    """Serve the minimal route."""
    tenant = open_tenant(path / "tenants" / "default", select_limits(storage))
    rows_by_name = {name: tenant.read_sync(partial(load_rows, name), LOCAL.principal) for name in QUERIES}
    names_by_query = {query: name for name, query in QUERIES.items()}

    async def graphql(request: Request) -> Response:
        name = names_by_query[orjson.loads(await request.body())["query"]]
        rows = rows_by_name[name] if storage == "none" else await tenant.read(partial(load_rows, name), LOCAL.principal)
        assert not isinstance(rows, Refusal)
        return Response(create_response(name, rows), media_type="application/json")

    gc.set_threshold(200_000, 50, 100)
    run_server(Starlette(routes=[Route("/graphql", graphql, methods=["POST"])]), port)


def run_server(app: Starlette, port: int) -> None:
    uvicorn.run(app, port=port, log_config=None, access_log=False, server_header=False, ws="none")


def process_cpu_ms(pid: int) -> float:
    """Return the CPU time that all threads of a process have used, in milliseconds."""
    nanoseconds = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        nanoseconds += int((task / "schedstat").read_text().split()[0])
    return nanoseconds / 1e6


def measure_server(server_type: str, path: Path, storage: str, requests: int) -> dict[str, tuple[float, bytes]]:
    """Start a server and send it each query. Return the CPU milliseconds of one request, and the response."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    command = [sys.executable, __file__, "--serve", server_type, "--data", str(path), "--port", str(port)]
    server = subprocess.Popen([*command, "--storage", storage], stderr=subprocess.DEVNULL)
    results = {}
    try:
        connection = _connect_when_ready(port)
        for name, query in QUERIES.items():
            body = orjson.dumps({"query": query})

            def post(body: bytes = body) -> bytes:
                connection.request("POST", "/graphql", body, {"content-type": "application/json"})
                response = connection.getresponse().read()
                assert response.startswith(b'{"data"'), response[:300]
                return response

            response = post()
            for _ in range(20):
                post()
            samples = []
            for _ in range(max(requests // 20, 3)):
                start_ms = process_cpu_ms(server.pid)
                for _ in range(20):
                    post()
                samples.append((process_cpu_ms(server.pid) - start_ms) / 20)
            results[name] = statistics.median(samples), response
    finally:
        server.terminate()
        server.wait(30)
    return results


def _connect_when_ready(port: int) -> http.client.HTTPConnection:
    for _ in range(300):
        try:
            connection = http.client.HTTPConnection("localhost", port)
            connection.connect()
        except OSError:
            time.sleep(0.1)
        else:
            return connection
    raise TimeoutError("the server did not start")


def benchmark_over_http(path: Path, requests: int) -> None:
    for storage, description in STORAGE.items():
        print_line(f"over HTTP, server CPU time of one request, {description}")
        memql_results = measure_server("memql", path, storage, requests)
        baseline_results = measure_server("minimal", path, storage, requests)
        for name in QUERIES:
            assert orjson.loads(memql_results[name][1]) == orjson.loads(baseline_results[name][1]), name
            report_ratio(
                name, memql_results[name][0], baseline_results[name][0], 2.0 if storage == "none" else 2.5, "ms"
            )


def main(arguments: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--times", type=int, default=60)
    parser.add_argument("--requests", type=int, default=400)
    parser.add_argument("--serve", choices=("memql", "minimal"))
    parser.add_argument("--data", type=Path)
    parser.add_argument("--port", type=int)
    parser.add_argument("--storage", choices=STORAGE)
    options = parser.parse_args(arguments)
    if options.serve:
        serve = serve_memql if options.serve == "memql" else serve_minimal_route
        serve(options.data, options.port, options.storage)
        return
    print_line(f"{os.cpu_count()} processors, load {os.getloadavg()[0]:.1f}")
    with temporary_directory() as path:
        tenant = path / "tenants" / "default"
        tenant.parent.mkdir()
        create_tenant(tenant)
        asyncio.run(benchmark_in_process(tenant, options.times))
        benchmark_over_http(path, options.requests)


if __name__ == "__main__":
    main(sys.argv[1:])
