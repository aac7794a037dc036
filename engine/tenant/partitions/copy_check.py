"""Compare what a partition has of the organization with what its home has."""

import hashlib
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import orjson

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.model.partitions import is_shared
from memql.types.values import properties_to_json

_ROWS_PER_READ = 2_000


def digest_shared_versions(directory: Path) -> dict[tuple[str, int], bytes]:
    """Return a digest of each version of the shared items in a journal, and of the relations between these, by ID and
    version. It is the same in every journal of a tenant once all have the records of the home. Raises
    `JOURNAL_READ_ERRORS`."""
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        db.execute("BEGIN")
        return {
            (id_, version): hashlib.sha256(orjson.dumps(fields, option=orjson.OPT_SORT_KEYS)).digest()[:16]
            for id_, version, *fields in _list_shared_versions(ItemIndex(db))
        }


def find_differing_copies(home: Path, partition: Path) -> list[str]:
    """Return the IDs of the shared items and relations that differ between two journals, or that only one has."""
    differences = digest_shared_versions(home).items() ^ digest_shared_versions(partition).items()
    return sorted({id_ for (id_, _), _ in differences})


def _list_shared_versions(index: ItemIndex) -> Iterator[tuple[str, int, *tuple[object, ...]]]:
    ids: dict[int, str] = {}
    for numbers in list_numbers(index, "items"):
        for _, it in sorted(index.items(numbers).items()):
            if is_shared(it):
                ids[it.root] = it.id
                place = it.kind, it.owner, it.domain, ids.get(it.stream)
                content = it.erased, it.labels, properties_to_json(it.properties)
                yield it.id, it.version, place, content, it.valid_from, it.valid_to, it.retired
    for numbers in list_numbers(index, "relations"):
        for each in index.relations(numbers).values():
            if each.source in ids and each.target in ids:
                ends, properties = (ids[each.source], ids[each.target]), properties_to_json(each.properties)
                times = each.valid_from, each.valid_to
                yield each.id, each.version, each.kind, ends, each.weight, properties, times, each.retired


def list_numbers(index: ItemIndex, table: str) -> Iterator[range]:
    """Return the numbers of all rows of `items` or `relations`, in ranges that can be read at once."""
    item_count, relation_count = index.last_numbers()
    count = item_count if table == "items" else relation_count
    return (range(start, start + _ROWS_PER_READ) for start in range(1, count + 1, _ROWS_PER_READ))
