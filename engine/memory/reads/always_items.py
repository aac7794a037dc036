"""Find the documents that are put with `always`, and the pins of the organization and of teams.

A version never changes, so each is read once, by the first context after its record. All principals share the result,
which has only numbers, and see of it what their scope allows.
"""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.read.read_view import ReadView
from engine.memory.reads.profile_items import read_pin
from engine.model.documents import is_always_document
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from memql.catalog.access_rules import is_team_owner
from memql.catalog.kinds import PINNABLE_KINDS, PINNED

_CACHE_KEY = "\1always"
"""No owner has this name, so no erasure discards the entry."""
_BATCH_ITEMS = 2_000
_ORGANIZATION = DOMAINS.index("organization")


class _MarkedVersions(NamedTuple):
    """The versions of streams with `always`, and the shared ones with `pinned`, up to a position. Both ascend."""

    position: int
    documents: Numbers
    pins: Numbers


_NONE_READ = _MarkedVersions(0, np.empty(0, np.int64), np.empty(0, np.int64))


def is_shared(owner: str, domain: str) -> bool:
    """Return whether the items of this owner and domain are the organization's or a team's."""
    return domain == "organization" or is_team_owner(owner)


def find_always_documents(view: ReadView) -> list[ItemState]:
    """Return the streams of the principal's own, its teams' and the organization's. Another user's private document
    is none of them, even for an administrator or with a grant."""
    versions = _find_marked(view).documents
    if not len(versions):
        return []

    principal = view.scope.principal
    columns = view.scope.columns
    owners = columns.find_codes({principal.id, *principal.owners})
    is_own = isin_codes(columns.column("owner")[versions], owners)
    return _read_visible(view, versions[is_own | _are_shared(view, versions)])


def find_shared_pins(view: ReadView) -> list[ItemState]:
    """Return the items of the organization and of the principal's teams whose `pinned` is true, the newest first."""
    versions = _find_marked(view).pins
    return [item for item in _read_visible(view, versions[::-1]) if read_pin(view, item)] if len(versions) else []


def _read_visible(view: ReadView, versions: Numbers) -> list[ItemState]:
    """Return those that the principal sees without a grant."""
    versions = versions[versions < view.scope.count]
    items = view.items(versions[view.scope.visible_mask[versions]])
    return [item for item in items if not (item.erased or view.is_granted(item))]


def _find_marked(view: ReadView) -> _MarkedVersions:
    columns = view.scope.columns
    erasure_count = columns.erasure_count
    cached = view.item_cache.find_analysis(_CACHE_KEY)
    marked = cached if isinstance(cached, _MarkedVersions) else _NONE_READ
    if marked.position >= view.position:
        return marked

    new = columns.list_recorded(marked.position, view.position)
    new = new[columns.are_of_kinds(new, ("Stream", *PINNABLE_KINDS))]
    documents = marked.documents
    pins = marked.pins
    for item in _read_batches(view, _select_candidates(view, new)):
        if item.kind == "Stream" and is_always_document(item):
            documents = np.union1d(documents, [item.dense])
        elif item.kind != "Stream" and item.properties.get(PINNED) is True:
            pins = np.append(pins, item.dense)

    marked = _MarkedVersions(view.position, documents, pins)
    view.item_cache.add_analysis(_CACHE_KEY, marked, documents.nbytes + pins.nbytes, erasure_count)
    return marked


def _select_candidates(view: ReadView, versions: Numbers) -> Numbers:
    """Return the versions that have to be read. That spares conversations, private items, and nearly all that a large
    handbook consists of: nobody has pinned the first version of a section, or of a fact from one."""
    columns = view.scope.columns
    is_stream = columns.are_of_kinds(versions, ["Stream"])
    is_first = columns.column("version")[versions] == 1
    is_section = columns.are_of_kinds(versions, ["Memory"]) & view.stores.texts.traits.are_sections(versions)
    streams = np.union1d(versions[is_stream & ~is_first], columns.column("stream")[versions[is_section]])

    pinnable = versions[~is_stream & ~(is_first & is_section) & _are_shared(view, versions)]
    pinnable = np.setdiff1d(pinnable, _select_derived_facts(view, pinnable))

    candidates = np.union1d(streams[streams > 0], pinnable)
    remaining: Numbers = candidates[~columns.column("erased")[candidates]]
    return remaining


def _select_derived_facts(view: ReadView, versions: Numbers) -> Numbers:
    """Return the first versions of the facts that have a source."""
    facts = versions[view.scope.columns.are_of_kinds(versions, ["Fact"])]
    if not len(facts):
        return facts

    # A first version has the number of its root, by which relations name it.
    rows = view.adjacency.rows_at(facts)
    rows = rows[view.adjacency.are_of_kinds(rows, ["DERIVED_FROM"])]
    return np.intersect1d(facts, view.adjacency.column("source")[rows])


def _are_shared(view: ReadView, versions: Numbers) -> Mask:
    columns = view.scope.columns
    owners = columns.column("owner")[versions]
    teams = [code for code in np.unique(owners).tolist() if is_team_owner(columns.get_name(code))]
    are_shared: Mask = (columns.column("domain")[versions] == _ORGANIZATION) | isin_codes(owners, teams)
    return are_shared


def _read_batches(view: ReadView, versions: Numbers) -> Iterator[ItemState]:
    """Yield versions as they are stored, past the cache, from which they would evict what others need."""
    for start in range(0, len(versions), _BATCH_ITEMS):
        batch = versions[start : start + _BATCH_ITEMS].tolist()
        items = view.scope.columns.read_items(view.index, batch)
        yield from (items[dense] for dense in batch)
