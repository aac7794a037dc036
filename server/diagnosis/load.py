"""Check whether the running server of the data directory keeps up with its requests."""

from collections.abc import Iterator, Mapping
from typing import Any

from engine.database.journal.directory_lock import find_holder
from server.config.settings import Settings
from server.diagnosis.finding import Finding
from server.diagnosis.readiness import READINESS_ERRORS, read_readiness

_RECENT_SECONDS = 3_600
_REMEDY = (
    "spread the users over more partitions and processes, or use faster processors: "
    "docs/guides/monitoring.md#when-the-server-is-busy"
)


def check_load(settings: Settings) -> Iterator[Finding]:
    holder = find_holder(settings.data)
    if not (holder and holder.url):
        return
    try:
        reports = list(read_readiness(settings, holder.url)["load"])
    except READINESS_ERRORS as error:
        message = f"the server at {holder.url} doesn't report its load ({type(error).__name__})"
        yield Finding("warning", message, "read `load` in /readyz with the administrator's key")
        return
    yield from map(_describe, reports)


def _describe(report: Mapping[str, Any]) -> Finding:
    seconds, process = report["seconds_since_refusal"], f"process {report['process']}"
    queues = f"waiting contexts: {report['waiting_contexts']:,}, chats to consolidate: {report['waiting_chats']:,}"
    if seconds is None or seconds > _RECENT_SECONDS:
        return Finding("ok", f"{process} has refused no context in the last hour; {queues}")
    refusals = f"contexts refused since its start: {report['refused_contexts']:,}"
    return Finding("warning", f"{process} was overloaded {seconds / 60:,.0f} min ago; {refusals}, {queues}", _REMEDY)
