"""Name the parts of the tenants' types that a new file would be refused for."""

import re
from collections.abc import Iterator
from contextlib import suppress

import structlog

from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.tenant.partitions.journals import read_index
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME
from server.config.settings import Settings
from server.diagnosis.finding import Finding
from server.diagnosis.partitions import list_journals
from server.typedefs.reviews import list_stored_errors

log = structlog.get_logger(__name__)

_ADVICE = "mend it, and apply the file; until then it keeps its meaning, but no other change of the file is accepted"
_REVIEWED_WORDS = re.compile(r"Mutation|@\s*(?:mutation|query|exclude)")
"""A file without these is not parsed for the log, which keeps the opening of its tenant quick."""


def check_types(settings: Settings) -> Iterator[Finding]:
    for tenant, journals in list_journals(settings).items():
        errors: list[str] = []
        if HOME in journals:
            with suppress(*JOURNAL_READ_ERRORS), read_index(journals[HOME]) as index:  # The tenants' check reports it.
                errors = list_stored_errors(load_catalog(index))
        yield from (Finding("warning", f"in `{tenant}`, {error}", _ADVICE) for error in errors)


class StoredErrorLog:
    """Names these parts in the log when a tenant is first opened, so that an upgrade shows them."""

    def __init__(self) -> None:
        self._checked_names: set[str] = set()

    def notice_open(self, tenant: Tenant) -> None:
        catalog = tenant.catalog
        if (
            tenant.name in self._checked_names
            or catalog.partition != HOME
            or not _REVIEWED_WORDS.search(catalog.typedefs)
        ):
            return

        self._checked_names.add(tenant.name)
        for error in list_stored_errors(catalog):
            log.warning("types need a change", tenant=tenant.name, problem=error, hint=_ADVICE)
