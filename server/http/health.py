"""Health checks: whether the process is alive, and whether it can serve requests.

Everybody sees the overall status; the details are only for administrators of the whole server.

Only open tenants are checked. Stores that are behind, being rebuilt or still loading count as ready; damaged or failed
ones do not, nor do workers that an error has stopped, and the report says why.
A failure of an embedding API is only reported.
"""

import asyncio
import os
from typing import Any

from starlette.datastructures import State
from starlette.requests import Request
from starlette.responses import Response

from engine.embedding.openai_compatible import RemoteEmbedder
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.runtime.priorities import Priority
from engine.runtime.worker import BUG_PROBLEM, WorkerPhase, WorkerStatus
from engine.tenant.tenant import Tenant
from server import __version__
from server.auth.identity import Identity, Scope
from server.config.embedder_choice import embedder_status
from server.config.settings import Settings
from server.graphql.tenant_access import TenantAccess
from server.http.responses import json_response


async def livez(request: Request) -> Response:
    """Report that the process runs and its event loop responds."""
    return json_response({"status": "alive", "version": __version__, "process": os.getpid()})


async def readyz(request: Request) -> Response:
    """Report the embedder and every open tenant with its stores; 503 with the reasons if something is damaged or has
    failed.

    Names of tenants and directories are included for administrators only.
    """
    report = await asyncio.to_thread(_read_report, request.app.state)
    status = 200 if report["status"] == "ready" else 503
    identity = await request.app.state.authenticate(request, None)
    is_server_admin = isinstance(identity, Identity) and identity.tenant is None and identity.has_scope(Scope.ADMIN)
    return json_response(report if is_server_admin else {name: report[name] for name in ("status", "version")}, status)


def _read_report(state: State) -> dict[str, Any]:
    """Return the report of this process, with the problems and tenants of the server's other ones."""
    report, process = _read_process_report(state), state.tenants.process
    for number, other_report in (process.call_others(_read_process_report) if process else {}).items():
        if other_report is None:
            report["reasons"].append(f"process {number} does not respond")
        else:
            report["reasons"] += [reason for reason in other_report["reasons"] if reason not in report["reasons"]]
            report["tenants"] |= other_report["tenants"]
            report["load"] += other_report["load"]
    report["status"] = "damaged" if report["reasons"] else "ready"
    return report


def _read_process_report(state: State) -> dict[str, Any]:
    return readiness_report(state.tenants, state.settings)


def readiness_report(tenants: TenantAccess, settings: Settings) -> dict[str, Any]:
    tenant_reports = {}
    reasons = [f"tenant `{name}`: {refusal}" for name, refusal in sorted(tenants.open_failures.items())]
    embedder = embedder_status(settings, tenants.registry.embedder)
    # All nodes share an API, so its pause would take all of them off the network, although reads work without it.
    if embedder.state == "failed" and not isinstance(tenants.registry.embedder, RemoteEmbedder):
        reasons.append(f"embedder `{embedder.model}`: {embedder.problem}")
    parser = tenants.registry.parser
    if parser and parser.problem:
        reasons.append(f"parser: {parser.problem}")
    for name in tenants.registry.names():
        if not tenants.registry.is_open(name):
            continue
        with tenants.registry.use(name, create=False) as tenant:
            if isinstance(tenant, Tenant):
                tenant_reports[name] = _tenant_report(tenant)
                reasons += [f"tenant `{name}`: {reason}" for reason in _tenant_problems(tenant)]
    cluster = tenants.registry.source.status()
    if cluster and not cluster["has_lease"]:
        reasons.append("this node has no lease in etcd")
    elif cluster and not cluster["has_joined"]:
        # A rolling restart stops the next node as soon as this one is ready, and that has to find it.
        reasons.append("this node has not joined the cluster yet")
    return {
        "status": "damaged" if reasons else "ready",
        "reasons": reasons,
        "version": __version__,
        "process": os.getpid(),
        "data": str(tenants.registry.data_directory),
        "graph_engine": settings.graph_engine,
        "embedder": {"model": embedder.model, "state": embedder.state, "problem": embedder.problem or None},
        "fact_extractor": tenants.registry.extractor.method,
        "has_language_model": isinstance(tenants.registry.extractor, ModelFactExtractor),
        "missing_models": _list_missing_models(tenants, settings),
        "load": [_load_report(tenants)],
        "tenants": tenant_reports,
    } | ({"cluster": cluster} if cluster else {})


def _load_report(tenants: TenantAccess) -> dict[str, Any]:
    """Report how busy this process is. An overloaded one is ready: no other process could serve its tenants."""
    return {
        "process": os.getpid(),
        "waiting_contexts": tenants.contexts.waiting_count,
        "waiting_chats": tenants.registry.priorities.count(Priority.CHAT),
        "refused_contexts": tenants.contexts.refused_count,
        "seconds_since_refusal": tenants.contexts.seconds_since_refusal,
    }


def _list_missing_models(tenants: TenantAccess, settings: Settings) -> list[str]:
    """Return the models that the server does without, although the settings don't turn them off."""
    registry = tenants.registry
    is_missing = {
        "embedder": registry.embedder is None and settings.embedder != "none",
        "reader": registry.reader is None and settings.embedder != "none",
        "parser": registry.parser is None and settings.fact_extractor != "rules",
    }
    return [name for name in is_missing if is_missing[name]]


def _tenant_report(tenant: Tenant) -> dict[str, Any]:
    """Report the position of the journal and of each store, the progress of consolidation and of a language model
    if they are on, and that of embedding and of reading older texts while these last."""
    progress = {status.name: _progress_report(status) for status in tenant.statuses()}
    if tenant.fact_worker:
        waiting = tenant.fact_worker.count_waiting()
        progress["facts"] |= {"waiting_events": waiting.count, "waiting_seconds": waiting.seconds}
    names = "consolidation", "embedding", "rereading", "mentions", "facts"
    workers = {name: progress.pop(name, None) for name in names}
    workers = {name: report for name, report in workers.items() if report or name == "consolidation"}
    return {"position": tenant.position, "stores": progress, **workers}


def _progress_report(status: WorkerStatus) -> dict[str, Any]:
    report: dict[str, Any] = {
        "phase": status.phase.value,
        "position": status.position,
        "lag": status.target - status.position,
    }
    return report | ({"problem": status.problem} if status.problem else {})


def _tenant_problems(tenant: Tenant) -> list[str]:
    """Return the problems of a tenant."""
    failed = [f"`{s.name}` stopped: {s.problem}" for s in tenant.statuses() if s.phase is WorkerPhase.FAILED]
    failed += [f"`{name}` stopped: {BUG_PROBLEM}" for name in tenant.list_stopped_workers()]
    return failed + (["its journal is damaged"] if tenant.needs_repair else [])
