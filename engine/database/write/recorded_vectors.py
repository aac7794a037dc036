"""Vectors in the journal: those recorded with a version of an item, and those added later.

The state value `vector_position` of an item leads to the record with its last added vector, and from there to those
before, so that an erasure finds all of them.
"""

from collections.abc import Callable, Iterator

from engine.database.journal.journal import require_intact
from engine.database.projections.columns.version_columns import Columns
from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.validation import Validator
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import RecordVectors
from engine.model.events import Event, ItemRecorded, StateFolded, Vector, VectorRecorded
from engine.model.record_format import Record, StoredRecord, decode_record, may_have_vectors
from engine.model.state import ItemState

VECTOR_POSITION = "vector_position"
"""State value of an item: the position of the record with its last added vector."""
_MAX_CACHED_RECORDS = 64
"""Records whose vectors are cached."""

type RecordReader = Callable[[int], Record]
"""Returns the record at a position."""


class RecordedVectors:
    """Finds the vectors of items in the records of the journal, for one group of commands. All vectors of a record are
    cached, because a statement may revise a thousand items of one record."""

    def __init__(self, columns: Columns) -> None:
        self._columns = columns
        self._cache: dict[int, dict[int, Vector | None]] = {}
        self._positions_without_vectors: set[int] = set()

    def find(self, item: ItemState, read_record: Callable[[int], StoredRecord]) -> Vector | None:
        """Return the last vector that was recorded for this version."""
        added = _last_position(self._columns, item.root)
        vector = self._vectors_at(added, read_record).get(item.dense) if added else None
        return vector or self._vectors_at(item.born, read_record).get(item.dense)

    def _vectors_at(self, position: int, read_record: Callable[[int], StoredRecord]) -> dict[int, Vector | None]:
        if position in self._positions_without_vectors:
            return {}
        if position not in self._cache:
            stored_record = read_record(position)
            if not may_have_vectors(stored_record.frames):  # The record of a load takes milliseconds to decode.
                self._positions_without_vectors.add(position)
                return {}
            if len(self._cache) >= _MAX_CACHED_RECORDS:
                self._cache.clear()
            events = require_intact(decode_record(stored_record)).events
            self._cache[position] = {
                event.dense: event.vector for event in events if isinstance(event, ItemRecorded | VectorRecorded)
            }
        return self._cache[position]

    def added_positions(self, root: int, read_record: RecordReader) -> Iterator[int]:
        """Yield the positions of the records that added a vector to a version of the item."""
        position = _last_position(self._columns, root)
        while position:
            yield position
            events = read_record(position).events
            vectors = (event for event in events if isinstance(event, VectorRecorded))
            position = next(event.previous for event in vectors if event.root == root)


def _last_position(columns: Columns, root: int) -> int:
    return int(columns.state.get(VECTOR_POSITION, {}).get(root, 0))


def decide_vectors(view: DecisionView, data: StoredItems, command: RecordVectors, position: int) -> Decision:
    """Return the events that add the vectors, which will be recorded at `position`."""
    validator = Validator(view.catalog, view.limits)
    events: list[Event] = []
    for index, added in enumerate(command.vectors):
        item = data.index.item(added.id)
        if item is None or item.dense != added.dense or item.retired or item.erased:
            continue
        text = view.catalog.text_of(item.kind, item.properties)
        vector = validator.check_embedding(added.embedding, text, f"vectors[{index}].embedding")
        if vector and _adds_to(view.vector(item), vector):
            events.append(VectorRecorded(item.root, item.dense, _last_position(data.columns, item.root), vector))
    validator.raise_problems()
    if events:
        roots = [event.root for event in events if isinstance(event, VectorRecorded)]
        events.append(StateFolded({VECTOR_POSITION: tuple((root, float(position)) for root in roots)}, {}))
    return Decision(tuple(events))


def _adds_to(known: Vector | None, vector: Vector) -> bool:
    """Return whether a vector is of another model than the known one, or has the sentences that this lacks."""
    if known is None or known.model != vector.model:
        return True
    return known.split_sentences()[1] is None and vector.split_sentences()[1] is not None
