"""The positions that reads wait for, to include the writes of their principal."""

from engine.model.events import ItemRecorded
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.record_format import Record
from engine.tenant import readiness


def test_last_writes_of_each_principal() -> None:
    """Events count separately, since a search waits for their memories."""
    writes = readiness.LastWrites()
    writes.add([Record(1, 0, "ada", "RecordEvents", ()), Record(2, 0, "ada", "Remember", ())])
    writes.add([Record(3, 0, "ben", "Remember", ())])
    ada, ben, eve = Principal("ada"), Principal("ben"), Principal("eve")
    assert [writes.position(each) for each in (ada, ben, eve)] == [2, 3, 0]
    assert [writes.event_position(each) for each in (ada, ben, eve)] == [1, 0, 0]
    writes.add([Record(4, 0, "ada", "RecordEvents", ())])
    assert (writes.position(ada), writes.event_position(ada), writes.other_position(ada)) == (4, 4, 2)


def test_writes_for_a_principal_count_as_its_own() -> None:
    """A service records the events of its users. Consolidation writes for everyone, and delays nobody."""
    event = ItemRecorded("evt", 1, 1, 1, 0, "Event", "ada", "user", 0)
    writes = readiness.LastWrites()
    writes.add(
        [Record(1, 0, "service", "RecordEvents", (event,)), Record(2, 0, CONSOLIDATION_ID, "Remember", (event,))]
    )
    assert [writes.position(Principal(name)) for name in ("service", "ada", "ben")] == [1, 1, 0]
    assert writes.event_position(Principal("ada")) == 1


def test_no_write_is_missed_when_there_are_too_many_principals() -> None:
    """Those who are no longer remembered wait for the last write of any of them."""
    writes, count = readiness.LastWrites(), readiness.MAX_WRITERS + 50
    writes.add([Record(position, 0, f"usr_{position}", "RecordEvents", ()) for position in range(1, count + 1)])
    assert len(writes._positions) == readiness.MAX_WRITERS
    for position in (1, 50, 51, count):
        principal = Principal(f"usr_{position}")
        assert writes.position(principal) >= position
        assert writes.event_position(principal) >= position
    assert writes.position(Principal("usr_1")) == 50
