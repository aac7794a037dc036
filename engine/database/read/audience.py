"""Whom a record can concern, so that a private write costs nothing for the subscribers who can't see it.

An audience and a reader are both sets of owners, or None: a record for everybody, and a reader of everything. They only
rule readers out. What the others see of a record is still decided by their read views.
"""

from itertools import chain

import numpy as np

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.rights import Rights
from engine.database.projections.columns.version_columns import Columns
from engine.database.projections.columns.visibility import visible_owners
from engine.model import events as ev
from engine.model.grant import ORGANIZATION
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from memql.catalog.catalog import Catalog

_SHARED = DOMAINS.index("organization")


def find_audience(columns: Columns, adjacency: Adjacency, grants: Grants, record: Record) -> frozenset[str] | None:
    """Return the owners of the private items that a record changes, and the recipients of their grants. State values,
    such as counts of use, are left out. The columns must contain the record."""
    versions = [dense for event in record.item_events for dense in (event.dense, event.previous) if dense]
    rows = [event.row for event in record.relation_events]
    for event in record.other_events:
        match event:
            case ev.ItemRetired() | ev.VectorRecorded():
                versions.append(event.dense)
            case ev.RelationRetired():
                rows.append(event.row)
            case ev.StateFolded() | ev.StatementExecuted() | ev.RecordUndone():
                pass
            case _:  # Types, teams and erasures may change what anybody sees.
                return None

    # A relation is visible if both of its ends are, so one private end hides it.
    ends = np.stack([adjacency.column("source")[rows], adjacency.column("target")[rows]])
    domains = columns.column("domain")
    is_shared_end = domains[ends] == _SHARED
    if (domains[versions] == _SHARED).any() or is_shared_end.all(axis=0).any():
        return None

    owner_codes = columns.column("owner")
    codes = set(chain(owner_codes[versions].tolist(), owner_codes[ends[~is_shared_end]].tolist()))
    owners = {columns.names[code] for code in codes}
    recipients = grants.list_recipients(owners)
    return None if ORGANIZATION in recipients else frozenset(owners | recipients)


def find_reader(rights: Rights, catalog: Catalog, principal: Principal) -> frozenset[str] | None:
    """Return the owners whose private items a principal reads now without a grant. That only changes with a record
    for everybody."""
    principal = rights.resolve(principal, catalog)
    # A rule shows the nodes of any owner, and a service reads for teams that have no item yet.
    return None if principal.reach.labels or principal.is_service else visible_owners(principal)
