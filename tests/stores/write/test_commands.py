"""The effects of each command, and the reasons for which a command is refused, with their codes and places."""

from collections.abc import Callable
from datetime import UTC, datetime
from typing import Literal

import pytest

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.dispatch import decide
from engine.database.write.pending_command import PendingCommand
from engine.limits import Limits
from engine.model.catalog_commands import (
    DeclareLabel,
    DeclareProperty,
    DeclareRelationKind,
    PropertyInput,
    SetCatalog,
)
from engine.model.command_parsing import parse_command
from engine.model.commands import (
    AddItem,
    AddTask,
    Command,
    CommandRequest,
    DeriveInsight,
    Embedding,
    EraseItem,
    EventInput,
    FoldState,
    Link,
    NameEntity,
    OpenStream,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    SetGoal,
    StateInput,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.references import ItemReference
from engine.model.state import ItemState
from memql.errors import Reason, Refusal
from memql.types.values import instant, micros
from tests.harness.ledger import ME, Ledger
from tests.harness.stored_kinds import DeclareKind, store_kind

OTHER = Principal("usr_other")
NOON = datetime(2026, 3, 14, 12, tzinfo=UTC)


def events_command(*contents: str, stream: str = "chat") -> RecordEvents:
    return RecordEvents(stream=stream, events=tuple(EventInput(content=content) for content in contents))


def test_recording_events_creates_their_stream_once(ledger: Ledger) -> None:
    """The events inherit the owner and domain of the stream, and keep their order."""
    first = ledger.write(RecordEvents(stream="chat", domain="agent", events=(EventInput(content="a"),)))
    second = ledger.write(events_command("b", "c"))
    items = [ledger.index.item(id_) for id_ in (*first.ids, *second.ids)]
    assert [item and item.properties["content"] for item in items] == ["a", "b", "c"]
    assert {(item.owner, item.domain, item.stream) for item in items if item} == {("usr_me", "agent", 1)}
    assert [item.dense for item in items if item] == [2, 3, 4]


def test_fields_of_an_event_are_recorded(ledger: Ledger) -> None:
    """Metadata can have any shape. A reply to an external key becomes a reply to an id."""
    receipt = ledger.write(
        RecordEvents(
            stream="chat",
            events=(
                EventInput(content="q", external_key="1", occurred_at=NOON, metadata={"n": [1, {"$x": None}]}),
                EventInput(content="a", reply_to="1", role="tool", author="Ada", importance=0.5),
            ),
        )
    )
    question, answer = (ledger.index.item(id_) for id_ in receipt.ids)
    assert question
    assert answer
    assert question.valid_from == micros(NOON)
    assert question.properties["metadata"] == {"n": [1, {"$x": None}]}
    assert answer.properties["reply_to"] == question.id


def test_event_is_recorded_once_for_an_external_key(ledger: Ledger) -> None:
    """A different event with the same key is refused."""
    event = EventInput(content="a", external_key="1")
    ids = {ledger.write(RecordEvents(stream="chat", events=(event, event))).ids for _ in range(2)}
    assert len({id_ for pair in ids for id_ in pair}) == 1
    changed_event = RecordEvents(stream="chat", events=(EventInput(content="b", external_key="1"),))
    assert ledger.expect_refusal(changed_event) == [("EXTERNAL_KEY_TAKEN", "events[0].external_key")]


def events_with_errors(on_error: Literal["fail", "skip"]) -> RecordEvents:
    """Return two valid events and three others: a text over the limit, a reply to it, and a key of another event."""
    events = (
        EventInput(content="known", external_key="0"), EventInput(content="x" * 1_000_001, external_key="1"),
        EventInput(content="reply", reply_to="1"), EventInput(content="new", external_key="2"),
        EventInput(content="other", external_key="0"),
    )  # fmt: skip
    return RecordEvents(stream="chat", events=events, on_error=on_error)


def test_refused_events_are_reported_with_their_keys(ledger: Ledger) -> None:
    """All of them at once, and nothing is recorded."""
    refusal = ledger.try_write(events_with_errors("fail"))
    assert isinstance(refusal, Refusal)
    assert (refusal.reason, ledger.journal.position) == (Reason.LIMIT, 0)
    assert [(problem.code, problem.place) for problem in refusal.problems] == [
        ("LIMIT_EXCEEDED", "events[1].content"), ("NOT_FOUND", "events[2].reply_to"),
        ("EXTERNAL_KEY_TAKEN", "events[4].external_key"),
    ]  # fmt: skip
    assert "external key `1`" in refusal.problems[0].message


def test_events_with_errors_are_skipped_on_request(ledger: Ledger) -> None:
    """The receipt says which ones and why, also if the request is repeated, and which events existed before."""
    (existing_id,) = ledger.write(
        RecordEvents(stream="chat", events=(EventInput(content="known", external_key="0"),))
    ).ids
    for is_repeated in (False, True):
        receipt = ledger.write(events_with_errors("skip"), key="k")
        assert receipt.repeated is is_repeated
        assert (len(receipt.ids), receipt.ids[0], receipt.unchanged_ids) == (2, existing_id, (existing_id,))
        assert [(event.index, event.external_key, event.problems[0].code) for event in receipt.skipped_events] == [
            (1, "1", "LIMIT_EXCEEDED"), (2, None, "NOT_FOUND"), (4, "0", "EXTERNAL_KEY_TAKEN"),
        ]  # fmt: skip
    new_event = ledger.index.item(receipt.ids[1])
    assert new_event
    assert new_event.properties["content"] == "new"


def test_no_stream_is_created_if_all_events_are_skipped(ledger: Ledger) -> None:
    receipt = ledger.write(RecordEvents(stream="chat", events=(EventInput(content=" "),), on_error="skip"))
    assert (receipt.position, receipt.ids, len(receipt.skipped_events)) == (0, (), 1)


def test_command_is_executed_once_for_an_idempotency_key(ledger: Ledger) -> None:
    """Repeated, it returns the original receipt. Each principal has separate keys."""
    first = ledger.write(events_command("a"), key="k")
    second = ledger.write(events_command("a"), key="k")
    assert second == first
    assert second.repeated
    assert ledger.expect_refusal(events_command("b"), key="k") == [("KEY_REUSED", "idempotency_key")]
    assert ledger.write(events_command("a"), OTHER, key="k").position == first.position + 1
    reopened_ledger = ledger.reopen()
    assert reopened_ledger.write(events_command("a"), key="k") == first
    reopened_ledger.close()


def test_command_without_effect_writes_a_record_only_if_it_has_a_key(ledger: Ledger) -> None:
    """With a key, the receipt stays the same even if the command would now have an effect."""
    event = RecordEvents(stream="chat", events=(EventInput(content="a", external_key="1"),))
    first = ledger.write(event)
    assert ledger.write(event) == first
    with_key = ledger.write(event, key="k")
    assert (with_key.position, with_key.ids) == (2, first.ids)
    ledger.write(EraseItem(id=first.ids[0], allow_resending=True))
    assert ledger.write(event, key="k") == with_key
    assert ledger.write(event).ids != first.ids


def test_revision_creates_a_new_version(ledger: Ledger) -> None:
    """None removes a property. The vector is kept if the text is unchanged."""
    vector = Embedding(model="m", vector=(1.0, 0.0))
    (id_,) = ledger.write(Remember(text="tea", category="taste", importance=0.5, embedding=vector)).ids
    ledger.write(ReviseItem(id=id_, set={"importance": 0.9, "category": None}, if_version=1, reason="she said so"))
    item = ledger.index.item(id_)
    assert item
    assert (item.version, item.root, item.dense, dict(item.properties)) == (2, 1, 2, {"text": "tea", "importance": 0.9})
    assert ledger.expect_refusal(ReviseItem(id=id_, set={"text": "x"}, if_version=1)) == [
        ("VERSION_CHANGED", "if_version")
    ]
    receipt = ledger.write(ReviseItem(id=id_, set={"importance": 0.9}))
    assert (receipt.position, receipt.ids, receipt.unchanged_ids) == (2, (id_,), (id_,))


def test_superseded_item_is_valid_until_its_successor(ledger: Ledger) -> None:
    """It can be linked to as a source and be forgotten. It can be changed only by a command that names its valid time,
    and so means the past."""
    old, new = (ledger.write(Remember(text=text)).ids[0] for text in ("tea", "coffee"))
    ledger.write(SupersedeItem(id=old, by=new, reason="she changed her mind"))
    item, successor = ledger.index.item(old), ledger.index.item(new)
    assert item
    assert successor
    assert (item.version, item.retired, item.valid_to) == (2, False, successor.valid_from)
    assert ledger.expect_refusal(ReviseItem(id=old, set={"text": "x"})) == [("RETIRED", "id")]
    assert ledger.expect_refusal(SupersedeItem(id=old, by=new)) == [("RETIRED", "id")]
    assert ledger.expect_refusal(SupersedeItem(id=new, by=new)) == [("ITSELF", "by")]
    ledger.write(Relate(source=new, kind="DERIVED_FROM", target=old))
    assert ledger.expect_refusal(Relate(source=new, kind="ABOUT", target=old)) == [("RETIRED", "target")]
    ledger.write(Relate(source=new, kind="ABOUT", target=old, valid_from=instant(item.valid_from)))
    ledger.write(ReviseItem(id=old, set={"text": "green tea"}, valid_from=instant(item.valid_from)))
    ledger.write(RetireItem(id=old))
    assert ledger.expect_refusal(RetireItem(id=old)) == [("RETIRED", "id")]


def test_validity_of_superseded_items(ledger: Ledger) -> None:
    """It never ends before it began, nor later than before. An item that would never be valid is retired."""
    now = ledger.clock.now()
    day = 86_400_000_000

    def supersede(old_times: tuple[int, int | None], new_start: int) -> ItemState:
        start, end = old_times
        old = Remember(text="tea", valid_from=instant(start), valid_to=None if end is None else instant(end))
        old_id = ledger.write(old).ids[0]
        new_id = ledger.write(Remember(text="coffee", valid_from=instant(new_start))).ids[0]
        receipt = ledger.write(SupersedeItem(id=old_id, by=new_id))
        item = ledger.index.item(old_id)
        assert item
        assert item.retired or item.born == receipt.position
        return item

    assert supersede((now - 9 * day, None), now - 4 * day).valid_to == now - 4 * day
    assert supersede((now - 9 * day, now - 6 * day), now - 4 * day).valid_to == now - 6 * day
    assert supersede((now - 9 * day, None), now + 4 * day).valid_to == now + 4 * day
    older_successor = supersede((now - 9 * day, None), now - 9 * day)
    assert older_successor.valid_to == older_successor.recorded_at
    assert supersede((now + 9 * day, None), now - 9 * day).retired


def test_replacement_takes_over_the_entities_of_a_superseded_item(ledger: Ledger) -> None:
    """Unless it has some of its own. Retired entities, and those that the principal may not see, are left out."""
    ada, ben, retired = (ledger.write(NameEntity(name=name)).ids[0] for name in ("Ada", "Ben", "gone"))
    hidden = ledger.write(NameEntity(name="hidden"), OTHER).ids[0]
    links = tuple(Link(kind="MENTIONS", target=target) for target in (ada, retired))
    old = ledger.write(Remember(text="Ada drinks tea", domain="organization", links=links)).ids[0]
    ledger.write(Relate(source=old, kind="ABOUT", target=hidden), OTHER)
    ledger.write(RetireItem(id=retired))
    new, newer = (ledger.write(Remember(text=text)).ids[0] for text in ("She drinks mate", "Ben drinks mate"))
    ledger.write(SupersedeItem(id=old, by=new))
    ledger.write(Relate(source=newer, kind="ABOUT", target=ben))
    ledger.write(SupersedeItem(id=new, by=newer))
    roots = {id_: item.root for id_ in (ada, ben, new, newer) if (item := ledger.index.item(id_))}

    def read_targets(kind: str, id_: str) -> list[int]:
        return [target for _, target in ledger.adjacency.current_neighbours(kind, roots[id_])]

    assert (read_targets("MENTIONS", new), read_targets("ABOUT", new)) == ([roots[ada]], [])
    assert (read_targets("MENTIONS", newer), read_targets("ABOUT", newer)) == ([], [roots[ben]])


def test_erasure_removes_the_content_of_all_versions(ledger: Ledger) -> None:
    """Afterwards no file of the tenant contains it. Only the existence of the item remains known."""
    secret = "xyzzy-plugh"
    (id_,) = ledger.write(Remember(text=f"the word is {secret}", external_key=f"key-{secret}")).ids
    ledger.write(ReviseItem(id=id_, set={"text": f"the word was {secret}"}, reason=f"{secret} is old"))
    ledger.write(EraseItem(id=id_, reason="asked to"))
    item = ledger.index.item(id_)
    assert item
    assert (item.erased, item.version, dict(item.properties)) == (True, 2, {})
    for path in ledger.directory.iterdir():
        assert secret.encode() not in path.read_bytes(), path.name
    position = ledger.journal.position
    assert (ledger.write(EraseItem(id=id_)).ids, ledger.journal.position) == ((), position)
    assert ledger.expect_refusal(ReviseItem(id=id_, set={"text": "x"})) == [("ERASED", "id")]
    ledger.reopen().close()


def test_erasure_includes_versions_of_the_same_batch(ledger: Ledger) -> None:
    """The item is revised and erased by one call."""
    (id_,) = ledger.write(Remember(text="first")).ids
    commands = (ReviseItem(id=id_, set={"text": "plugh"}), EraseItem(id=id_))
    results = ledger.committer.write_batch([CommandRequest(command, ME) for command in commands])
    assert all(isinstance(result, Receipt) for result in results)
    for path in ledger.directory.iterdir():
        assert b"plugh" not in path.read_bytes()
        assert b"first" not in path.read_bytes()


def test_author_name_is_erased_with_its_last_item(ledger: Ledger) -> None:
    """The code of an erased name is not reused."""
    events = tuple(EventInput(content=f"hello {author}", author=author) for author in ("Xyzzy", "Plugh", "Plugh"))
    ids = ledger.write(RecordEvents(stream="chat", events=events)).ids
    codes = ledger.columns.codes
    assert ledger.columns.column("author").tolist() == [0, 0, codes["Xyzzy"], codes["Plugh"], codes["Plugh"]]
    for id_ in ids[:2]:
        ledger.write(EraseItem(id=id_))
    assert ledger.columns.column("author").tolist() == [0, 0, 0, 0, codes["Plugh"]]
    assert "Xyzzy" not in ledger.columns.codes
    for path in ledger.directory.iterdir():
        assert b"Xyzzy" not in path.read_bytes(), path.name
        assert path.name.endswith(("-wal", "-shm", ".head")) or b"Plugh" in path.read_bytes(), path.name
    ledger.write(RecordEvents(stream="chat", events=(EventInput(content="hello", author="Bo"),)))
    assert ledger.columns.codes["Bo"] not in codes.values()
    assert ledger.columns.code("Bo") == ledger.columns.column("author")[-1]
    reopened_ledger = ledger.reopen()
    assert reopened_ledger.columns.codes == ledger.columns.codes
    assert reopened_ledger.columns.column("author").tolist() == ledger.columns.column("author").tolist()
    reopened_ledger.close()


def test_erasing_an_event_erases_its_memory(ledger: Ledger) -> None:
    """The memory of an event has the event's id as its external key. No new item can be derived from an erased
    event."""
    (event,) = ledger.write(events_command("the word is plugh")).ids
    link = Link(kind="DERIVED_FROM", target=event)
    (memory,) = ledger.write(Remember(text="the word is plugh", external_key=event, links=(link,))).ids
    assert ledger.write(EraseItem(id=event, reason="asked to")).ids == (event, memory)
    for id_ in (event, memory):
        assert (item := ledger.index.item(id_))
        assert (item.erased, item.retired) == (True, True)
    assert ledger.expect_refusal(Remember(text="it was plugh", links=(link,))) == [("ERASED", "links[0].target")]
    for path in ledger.directory.iterdir():
        assert b"plugh" not in path.read_bytes(), path.name


def test_link_can_refer_to_an_external_key(ledger: Ledger) -> None:
    """The item may have been created in the same group commit. The target of MENTIONS is an entity."""
    by_key = Link(kind="FOLLOWS", target=ItemReference(key="first", kind="Memory"))
    commands = [
        Remember(text="one", external_key="first"),
        Remember(text="two", links=(by_key,)),
        NameEntity(name="Ada", external_key="first"),
        Remember(text="three", links=(Link(kind="MENTIONS", target="first"),)),
    ]
    pending = [ledger.committer.enqueue(PendingCommand(CommandRequest(command, ME))) for command in commands]
    ledger.committer.commit_group()
    assert [entry.result.ids[0][:4] for entry in pending if isinstance(entry.result, Receipt)] == [
        "mem_", "mem_", "ent_", "mem_",
    ]  # fmt: skip
    rows = ledger.index.relations([1, 2])
    assert [(row.kind, row.source, row.target) for row in rows.values()] == [("FOLLOWS", 2, 1), ("MENTIONS", 4, 3)]


def test_memory_belongs_to_the_stream_of_its_source_event(ledger: Ledger) -> None:
    """This holds for all of its versions. A memory with sources in several streams belongs to none."""
    first_event, second_event = (
        ledger.write(events_command("tea", stream=stream)).ids[0] for stream in ("here", "there")
    )
    (memory,) = ledger.write(Remember(text="tea", links=(Link(kind="DERIVED_FROM", target=first_event),))).ids
    links = tuple(Link(kind="DERIVED_FROM", target=target) for target in (first_event, second_event))
    ledger.write(Remember(text="tea twice", links=links))
    ledger.write(ReviseItem(id=memory, set={"text": "green tea"}))
    assert ledger.columns.column("stream").tolist() == [0, 0, 1, 0, 3, 1, 0, 1]


def test_embedding_does_not_identify_a_request(ledger: Ledger) -> None:
    """Another machine may compute a slightly different vector for the same text."""
    vectors = [Embedding(model="m", vector=(1.0, tail)) for tail in (0.5, 0.5000001)]
    receipts = [ledger.write(Remember(text="tea", embedding=vector), key="k") for vector in vectors]
    assert receipts[0] == receipts[1]
    assert ledger.expect_refusal(Remember(text="coffee", embedding=vectors[0]), key="k") == [
        ("KEY_REUSED", "idempotency_key")
    ]


def test_cycle_of_dependencies_is_refused(ledger: Ledger) -> None:
    """Relations of other kinds can form cycles."""
    a, b, c = (ledger.write(AddTask(title=title)).ids[0] for title in "abc")
    ledger.write(Relate(source=a, kind="DEPENDS_ON", target=b))
    ledger.write(Relate(source=b, kind="DEPENDS_ON", target=c))
    assert ledger.expect_refusal(Relate(source=c, kind="DEPENDS_ON", target=a)) == [("CYCLE", "target")]
    assert ledger.expect_refusal(Relate(source=a, kind="DEPENDS_ON", target=a)) == [("CYCLE", "target")]
    ledger.write(Relate(source=c, kind="SIMILAR_TO", target=a))


def test_cycle_within_a_group_commit_is_refused(ledger: Ledger) -> None:
    a, b = (ledger.write(AddTask(title=title)).ids[0] for title in "ab")
    pending = [
        ledger.committer.enqueue(PendingCommand(CommandRequest(Relate(source=x, kind="DEPENDS_ON", target=y), ME)))
        for x, y in ((a, b), (b, a))
    ]
    ledger.committer.commit_group()
    assert [isinstance(entry.result, Refusal) for entry in pending] == [False, True]


def test_items_of_other_owners_are_reported_as_not_found(ledger: Ledger) -> None:
    """The refusal is the same as for an unknown id. Items of the organization belong to everyone."""
    (private_id,) = ledger.write(Remember(text="tea")).ids
    (shared_id,) = ledger.write(Remember(text="tea", domain="organization")).ids
    for command in (ReviseItem(id=private_id, set={"text": "x"}), RetireItem(id=private_id), EraseItem(id=private_id)):
        assert ledger.expect_refusal(command, OTHER) == [("NOT_FOUND", "id")]
    assert ledger.expect_refusal(Remember(text="x", owner="usr_me"), OTHER) == [("NOT_FOUND", "owner")]
    assert ledger.expect_refusal(Relate(source=shared_id, kind="ABOUT", target=private_id), OTHER) == [
        ("NOT_FOUND", "target")
    ]
    (relation,) = ledger.write(Relate(source=shared_id, kind="ABOUT", target=private_id)).ids
    assert ledger.expect_refusal(ReviseRelation(id=relation, weight=2.0), OTHER) == [("NOT_FOUND", "id")]
    ledger.write(ReviseItem(id=shared_id, set={"text": "coffee"}), OTHER)
    ledger.write(ReviseItem(id=private_id, set={"text": "x"}), Principal("usr_root", admin=True))


def test_relations_are_versioned(ledger: Ledger) -> None:
    a, b = (ledger.write(NameEntity(name=name)).ids[0] for name in "ab")
    (id_,) = ledger.write(Relate(source=a, kind="ABOUT", target=b, weight=0.5)).ids
    ledger.write(ReviseRelation(id=id_, weight=0.75, if_version=1))
    relation = ledger.index.relation(id_)
    assert relation
    assert (relation.version, relation.weight, relation.row, relation.root) == (2, 0.75, 2, 1)
    assert ledger.write(ReviseRelation(id=id_, weight=0.75)).unchanged_ids == (id_,)
    ledger.write(RetireRelation(id=id_))
    assert ledger.expect_refusal(RetireRelation(id=id_)) == [("RETIRED", "id")]


def test_declared_kind_is_checked_like_a_built_in_kind(ledger: Ledger) -> None:
    store_kind(ledger, DeclareKind(name="Paper", text="title", properties={"title": "string", "year": "integer"}))
    (id_,) = ledger.write(AddItem(kind="Paper", properties={"title": "On memory", "year": 1885})).ids
    assert id_.startswith("paper_")
    assert ledger.expect_refusal(AddItem(kind="Paper", properties={"yaer": 1})) == [
        ("UNKNOWN_PROPERTY", "properties.yaer")
    ]
    assert ledger.expect_refusal(AddItem(kind="Paper", properties={"year": "x"})) == [
        ("INVALID_TYPE", "properties.year")
    ]
    assert ledger.expect_refusal(AddItem(kind="Papier")) == [("UNKNOWN_KIND", "kind")]
    ledger.write(DeclareProperty(kind="Paper", name="doi", type="string"))
    ledger.write(ReviseItem(id=id_, set={"doi": "10.1/1"}))
    assert ledger.expect_refusal(DeclareProperty(kind="Paper", name="doi", type="float")) == [
        ("PROPERTY_EXISTS", "type")
    ]
    ledger.write(DeclareRelationKind(name="CITES", properties=(PropertyInput(name="page", type="integer"),)))
    ledger.write(Relate(source=id_, kind="CITES", target=id_, properties={"page": 7}))
    ledger.write(DeclareLabel(label="Seminal"))
    ledger.write(ReviseItem(id=id_, labels=("Seminal",)))


def test_open_catalog_accepts_undeclared_names(ledger: Ledger) -> None:
    item = AddItem(kind="Thing", labels=("A", "b"), properties={"x": [1, "a"]})
    assert ledger.expect_refusal(item) == [("UNKNOWN_KIND", "kind")]
    ledger.write(SetCatalog(open=True))
    (id_,) = ledger.write(item).ids
    ledger.write(Relate(source=id_, kind="knows", target=id_))
    ledger.write(SetCatalog(open=False))
    assert ledger.expect_refusal(item) == [("UNKNOWN_KIND", "kind")]


def test_state_values_are_updated_without_a_new_version(ledger: Ledger) -> None:
    (id_,) = ledger.write(Remember(text="tea")).ids
    for _ in range(2):
        ledger.write(FoldState(items=(StateInput(id=id_, set={"rank": 0.5}, add={"access_count": 2}),)))
    assert ledger.columns.state == {"rank": {1: 0.5}, "access_count": {1: 4.0}}
    item = ledger.index.item(id_)
    assert item
    assert item.version == 1
    assert ledger.reopen().columns.state == {"rank": {1: 0.5}, "access_count": {1: 4.0}}


INVALID_COMMANDS: list[tuple[Command, list[tuple[str, str]]]] = [
    (RecordEvents(stream="s", events=()), [("EMPTY", "events")]),
    (events_command(""), [("EMPTY", "events[0].content")]),
    (events_command("ok", " \n"), [("EMPTY", "events[1].content")]),
    (events_command("x", stream="nul\x00"), [("BAD_CHARACTER", "stream.key")]),
    (events_command("half \ud800"), [("BAD_CHARACTER", "events[0].content")]),
    (events_command("x", stream=""), [("EMPTY", "stream.key")]),
    (events_command("x", stream="two\nlines"), [("BAD_CHARACTER", "stream.key")]),
    (events_command("x", stream="str_01ARZ3NDEKTSV4RRFFQ69G5FAV"), [("NOT_FOUND", "stream")]),
    (events_command("x" * 1_000_001), [("LIMIT_EXCEEDED", "events[0].content")]),
    (events_command("x", stream="s" * 1_001), [("LIMIT_EXCEEDED", "stream.key")]),
    (events_command(*["x"] * 1_001), [("LIMIT_EXCEEDED", "events")]),
    (
        RecordEvents(stream="s", events=(EventInput(content="x", importance=2.0, reply_to="?", role=""),)),
        [("EMPTY", "events[0].role"), ("OUT_OF_RANGE", "events[0].importance"), ("NOT_FOUND", "events[0].reply_to")],
    ),
    (
        RecordEvents(stream="s", events=(EventInput(content="x", metadata={"a": object()}),)),
        [("INVALID_TYPE", "events[0].metadata.a")],
    ),
    (Remember(text="x", confidence=float("nan")), [("INVALID_TYPE", "confidence")]),
    (Remember(text="x", properties={"text": "y"}), [("GIVEN_TWICE", "properties.text")]),
    (Remember(text="x", properties={"owner": "y"}), [("RESERVED_NAME", "properties.owner")]),
    (Remember(text="x", properties={"colour": "y"}), [("UNKNOWN_PROPERTY", "properties.colour")]),
    (Remember(text="x", labels=("Nope",)), [("UNKNOWN_LABEL", "labels[0]")]),
    (Remember(text="x", tags=("", "ok")), [("EMPTY", "tags[0]")]),
    (Remember(text="x", valid_from=NOON, valid_to=NOON), [("BAD_TIME", "valid_to")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=(0.0, 0.0))), [("BAD_VECTOR", "embedding.vector")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=(1e30, 1))), [("BAD_VECTOR", "embedding.vector")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=(1e300, 1))), [("BAD_VECTOR", "embedding.vector")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=b"\xff" * 8)), [("BAD_VECTOR", "embedding.vector")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=b"")), [("BAD_VECTOR", "embedding.vector")]),
    (Remember(text="x", embedding=Embedding(model="m", vector=b"abc")), [("BAD_VECTOR", "embedding.vector")]),
    (
        Remember(text="x", embedding=Embedding(model="m", vector=(1.0,) * 8_193)),
        [("LIMIT_EXCEEDED", "embedding.vector")],
    ),
    (Remember(text="x", links=(Link(kind="ABUOT", target="?"),)), [("UNKNOWN_RELATION", "links[0].kind")]),
    (Remember(text="x", links=(Link(kind="ABOUT", target="mem_?"),)), [("NOT_FOUND", "links[0].target")]),
    (DeriveInsight(text=""), [("EMPTY", "text")]),
    (SetGoal(title="x", status="opne"), [("INVALID_VALUE", "status")]),
    (SetGoal(title="x", progress=1.5), [("OUT_OF_RANGE", "progress")]),
    (SetGoal(title="x", priority=2**63), [("INVALID_TYPE", "priority")]),
    (AddTask(title="x", depends_on=("task_?",)), [("NOT_FOUND", "depends_on[0]")]),
    (AddItem(kind="Event"), [("OWN_COMMAND", "kind")]),
    (ReviseItem(id="mem_?"), [("NOT_FOUND", "id")]),
    (Relate(source="a", kind="ABOUT", target="b"), [("NOT_FOUND", "source")]),
    (Relate(source="a", kind="ABOUT", target="b", weight=float("inf")), [("OUT_OF_RANGE", "weight")]),
    (RetireRelation(id="rel_?"), [("NOT_FOUND", "id")]),
    (OpenStream(name=""), [("EMPTY", "name")]),
    (
        DeclareRelationKind(name="CITES", properties=(PropertyInput(name="id", type="strin"),)),
        [("RESERVED_NAME", "properties[0].name"), ("UNKNOWN_TYPE", "properties[0].type")],
    ),
    (DeclareRelationKind(name="cites"), [("BAD_NAME", "name")]),
    (DeclareProperty(kind="Memroy", name="x", type="string"), [("UNKNOWN_KIND", "kind")]),
    (FoldState(items=()), [("EMPTY", "items")]),
    (FoldState(items=(StateInput(id="mem_?"),)), [("NOT_FOUND", "items[0].id")]),
]


@pytest.mark.parametrize(("command", "problems"), INVALID_COMMANDS, ids=lambda value: type(value).__name__)
def test_invalid_command_is_refused_with_its_place(
    ledger: Ledger, command: Command, problems: list[tuple[str, str]]
) -> None:
    """Nothing of it is written."""
    assert ledger.expect_refusal(command) == problems
    assert ledger.journal.position == 0


@pytest.mark.parametrize(
    ("name", "body", "expected"),
    [
        ("Rember", {}, [("UNKNOWN_COMMAND", "command")]),
        ("Remember", {}, [("MISSING", "text")]),
        ("Remember", {"text": 1}, [("INVALID_TYPE", "text")]),
        ("Remember", {"text": "x", "txet": "y"}, [("UNKNOWN_FIELD", "txet")]),
        ("Remember", {"text": "x", "valid_from": "soon"}, [("INVALID_VALUE", "valid_from")]),
        ("Remember", {"text": "x", "domain": "world"}, [("INVALID_VALUE", "domain")]),
        ("RecordEvents", {"stream": "s", "events": [{"content": None}]}, [("INVALID_TYPE", "events[0].content")]),
        ("RecordEvents", {"stream": "s", "events": "x"}, [("INVALID_TYPE", "events")]),
        ("RecordEvents", [], [("INVALID_TYPE", "")]),
        ("RecordEvents", b"{", [("INVALID_TYPE", "")]),
    ],
)
def test_malformed_command_is_refused(name: str, body: object, expected: list[tuple[str, str]]) -> None:
    refusal = parse_command(name, body)
    assert isinstance(refusal, Refusal)
    assert [(problem.code, problem.place) for problem in refusal.problems] == expected
    assert all("pydantic" not in problem.message for problem in refusal.problems)


def test_refused_command_does_not_affect_others_in_its_group(ledger: Ledger) -> None:
    commands = [
        events_command("a"),
        events_command(""),
        events_command("b"),
        ReviseItem(id="mem_?"),
        events_command("c"),
    ]
    pending = [ledger.committer.enqueue(PendingCommand(CommandRequest(command, ME))) for command in commands]
    ledger.committer.commit_group()
    assert [isinstance(entry.result, Refusal) for entry in pending] == [False, True, False, True, False]
    assert ledger.journal.position == 3


def test_full_queue_refuses_a_command(open_ledger: Callable[..., Ledger]) -> None:
    ledger = open_ledger(Limits(waiting_commands=1))
    first, second = (
        ledger.committer.enqueue(PendingCommand(CommandRequest(events_command("a"), ME))) for _ in range(2)
    )
    assert first.result is None
    assert isinstance(second.result, Refusal)
    ledger.committer.commit_group()
    assert first.result is not None
    ledger.close()


def test_unexpected_error_affects_only_its_command(ledger: Ledger, monkeypatch: pytest.MonkeyPatch) -> None:
    """The group is rolled back, and the other commands are committed one by one."""

    def decide_or_fail(view: DecisionView, request: CommandRequest) -> Decision | Refusal:
        if request.command == events_command("boom"):
            raise ZeroDivisionError
        return decide(view, request)

    monkeypatch.setattr("engine.database.write.commit_group.decide", decide_or_fail)
    pending = [
        ledger.committer.enqueue(PendingCommand(CommandRequest(events_command(word), ME)))
        for word in ("a", "boom", "b")
    ]
    ledger.committer.commit_group()
    assert [type(entry.error) for entry in pending] == [type(None), ZeroDivisionError, type(None)]
    assert ledger.journal.position == 2
