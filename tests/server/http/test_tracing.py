"""Traces as a collector gets them, and what the lines of the log say about a request."""

import io
import json
from collections.abc import Iterator
from dataclasses import replace

import httpx
import pytest

import memql
from engine.embedding.openai_compatible import RemoteEmbedder
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.llm.language_model import LanguageModel
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from server.config.embedder_choice import create_embedder
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.config.trace_export import create_tracer_provider, find_exporter, find_tracing_problem
from server.diagnosis.network import check_settings
from server.http.app import make_app
from tests.harness.chat_api import OPTIONS, chat_response
from tests.harness.embedding_api import WIDTH, serve_api
from tests.harness.servers.trace_collector import Collector, run_collector
from tests.harness.waiting import MAX_SECONDS
from tests.server.conftest import ForeignTenants, listen, needs_owner

pytestmark = needs_owner

TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736"
TRACEPARENT = {"traceparent": f"00-{TRACE_ID}-00f067aa0ba902b7-01"}
SECRET = "quagga"


@pytest.fixture
def collector(monkeypatch: pytest.MonkeyPatch) -> Iterator[Collector]:
    with run_collector() as collector:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.url)
        yield collector


@pytest.mark.slow
async def test_request_continues_its_trace_down_to_stores_and_models(open_server, collector: Collector) -> None:
    provider, clock = create_tracer_provider(), SystemClock()
    with serve_api() as embedding_api, serve_api(chat_response({"answer": f"A {SECRET} [1]."})) as chat_api:
        options = {"base_url": embedding_api.url, "dimensions": WIDTH, "model": "e"}
        embedder = create_embedder(Settings(embedder="openai", embedding=options), clock)
        assert isinstance(embedder, RemoteEmbedder)
        extractor = ModelFactExtractor(LanguageModel(replace(OPTIONS, base_url=chat_api.url), clock), clock)
        async with open_server(model=embedder, extractor=extractor) as caller:
            caller._app.state.tracer = provider.get_tracer("test")
            caller.http.headers.update(TRACEPARENT)
            await caller.do("remember", text=f"The {SECRET} grazes")
            await caller.ask(f'mutation Ask {{ ask(input: {{question: "Which {SECRET}?"}}) {{ __typename }} }}')
            await caller.ask(f"{{ memql(query: \"MATCH (m) WHERE m.text = '{SECRET}' RETURN m\") {{ __typename }} }}")
            await caller.errors(f'query Missing {{ events(stream: {{key: "{SECRET}"}}) {{ totalCount }} }}')
            await caller.http.get(f"/ask?q={SECRET}")
    provider.shutdown()
    assert {path.removeprefix("POST /graphql > ") for path in collector.find_paths(TRACE_ID)} >= {
        f"mutation remember > embeddings {embedder.model}",
        "mutation remember > commit",
        "mutation Ask > read > search by text",
        "mutation Ask > read > search by vector",
        "mutation Ask > chat m",
        "query memql > read > run plan",
    }
    for name in ("chat m", f"embeddings {embedder.model}"):
        call = next(span for span in collector.spans if span.name == name)
        assert call.kind == call.SPAN_KIND_CLIENT
        assert "gen_ai.provider.name" in {each.key for each in call.attributes}
    request = next(span for span in collector.spans if span.name == "POST /graphql")
    assert {"url.path", "url.scheme"} <= {each.key for each in request.attributes}
    (failure,) = [span for span in collector.spans if span.name == "query Missing"]
    assert {each.key: each.value.string_value for each in failure.attributes}["error.type"] == "NOT_FOUND"
    assert SECRET.encode() not in b"".join(collector.bodies)


async def test_trace_goes_on_at_the_node_that_has_the_tenant(caller, collector: Collector, tmp_path) -> None:
    provider, clock = create_tracer_provider(), SystemClock()
    async with listen(caller._app) as owner:
        tenants = TenantRegistry(
            tmp_path / "entry", Environment(clock, Limits()), ForeignTenants(tmp_path / "none", owner)
        )
        entry = make_app(Settings(data=tmp_path / "entry", console=None), tenants, clock)
        entry.state.tracer = caller._app.state.tracer = provider.get_tracer("test")
        transport = httpx.ASGITransport(entry)
        async with entry.router.lifespan_context(entry), httpx.AsyncClient(transport=transport) as http:
            await http.post("http://localhost/graphql", json={"query": "{ position }"}, headers=TRACEPARENT)
    provider.shutdown()
    assert "POST /graphql > POST /graphql > query position" in collector.find_paths(TRACE_ID)


async def test_request_that_is_not_sampled_creates_one_span_and_sends_none(caller, collector, monkeypatch) -> None:
    provider, names = create_tracer_provider(), []
    should_sample = provider.sampler.should_sample

    def record(context, trace_id, name, *arguments):
        names.append(name)
        return should_sample(context, trace_id, name, *arguments)

    monkeypatch.setattr(provider.sampler, "should_sample", record)
    caller._app.state.tracer = provider.get_tracer("test")
    caller.http.headers["traceparent"] = f"00-{TRACE_ID}-00f067aa0ba902b7-00"
    await caller.do("remember", text="tea")
    provider.shutdown()
    assert (names, collector.spans) == (["POST /graphql"], [])


async def test_line_of_a_request_says_who_did_what(caller, collector: Collector) -> None:
    stream, provider = io.StringIO(), create_tracer_provider()
    configure_logging("json", "info", stream)
    caller._app.state.tracer = provider.get_tracer("test")
    await caller.http.post("/graphql", json={"query": "query Head { position }"}, headers=TRACEPARENT)
    await caller.http.get("/livez")
    provider.shutdown()
    first, second = [line for line in map(json.loads, stream.getvalue().splitlines()) if line["event"] == "request"]
    assert {
        "principal": "local",
        "tenant": "default",
        "operation": "query Head",
        "trace_id": TRACE_ID,
    }.items() <= first.items()
    assert not second.keys() & {"principal", "operation", "trace_id"}


@pytest.mark.parametrize(
    ("variables", "exporter", "problem_place"),
    [
        ({}, None, None),
        ({"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "x"}, "otlp", None),
        ({"OTEL_EXPORTER_OTLP_ENDPOINT": "x", "OTEL_SDK_DISABLED": "True"}, None, None),
        ({"OTEL_EXPORTER_OTLP_ENDPOINT": "x", "OTEL_TRACES_EXPORTER": "none"}, None, None),
        ({"OTEL_TRACES_EXPORTER": "zipkin"}, "zipkin", "OTEL_TRACES_EXPORTER"),
        (
            {"OTEL_TRACES_EXPORTER": "otlp", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"},
            "otlp",
            "OTEL_EXPORTER_OTLP_PROTOCOL",
        ),
    ],
)
def test_standard_variables_select_the_exporter(variables, exporter, problem_place) -> None:
    problem = find_tracing_problem(variables)
    assert (find_exporter(variables), problem and problem.place) == (exporter, problem_place)


@pytest.mark.slow
def test_missing_propagator_is_left_out_with_a_warning(collector: Collector, monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("OTEL_PROPAGATORS", "tracecontext, baggage,b3,")
    with memql.open(tmp_path, settings={"embedder": "none"}) as db:
        headers = {"authorization": f"Bearer {(tmp_path / 'admin.key').read_text().strip()}", **TRACEPARENT}
        with httpx.Client(base_url=db.url, headers=headers, timeout=MAX_SECONDS, trust_env=False) as http:
            assert http.post("/graphql", json={"query": "{ position }"}).status_code == 200
            assert "result" in http.post("/mcp", json={"jsonrpc": "2.0", "id": 1, "method": "tools/list"}).json()
    assert "headers of b3 are ignored" in (tmp_path / "server.log").read_text()
    assert [each.status for each in check_settings(Settings()) if "b3" in each.message] == ["warning"]
