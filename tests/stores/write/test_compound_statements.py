"""Statements with several steps: their combined effect, and that a refused step undoes all others."""

from collections.abc import Callable

from engine.database.write.decide.decision import Decision
from engine.limits import Limits
from engine.model.commands import (
    Command,
    CommandRequest,
    Curate,
    EraseItem,
    Link,
    MeetEntity,
    NameEntity,
    Relate,
    Remember,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    SupersedeItem,
)
from engine.model.events import ItemRecorded, RelationRecorded, StatementExecuted
from engine.model.principal import Principal
from engine.model.record_format import Receipt, decode_record
from memql.types.values import FOREVER
from tests.harness.ledger import ME, Ledger

OTHER = Principal("usr_other")


def build_statement(
    ledger: Ledger, *steps: Command, read_ids: tuple[str, ...] = (), read_at: int | None = None
) -> Curate:
    """Return a statement that was decided on the current position, or on `read_at`."""
    position = ledger.journal.position if read_at is None else read_at
    return Curate(statement="…", read_at=position, read=read_ids, steps=steps)


def read_events(ledger: Ledger, position: int) -> list[object]:
    record = decode_record(ledger.journal.read_records(position - 1, 1)[0])
    return list(record.events)  # type: ignore[union-attr]


def test_later_steps_see_earlier_ones(ledger: Ledger) -> None:
    """All steps are in one record, which also contains the statement."""
    old = ledger.write(Remember(text="tea")).ids[0]
    position = ledger.journal.position
    receipt = ledger.write(
        build_statement(
            ledger,
            Remember(text="coffee", reason="said so", links=(Link(kind="DERIVED_FROM", target=old),)),
            MeetEntity(entity=NameEntity(name="Ada")),
            Relate(source="@0", kind="ABOUT", target="@1", weight=0.5),
            ReviseRelation(id="@2", weight=0.7),
            SupersedeItem(id=old, by="@0", reason="changed"),
        )
    )
    new, entity, relation = receipt.ids[:3]
    assert receipt.position == position + 1
    assert ledger.journal.position == position + 1
    new_item, old_item = ledger.index.item(new), ledger.index.item(old)
    assert new_item is not None
    assert new_item.properties == {"text": "coffee"}
    assert old_item is not None
    assert old_item.valid_to == new_item.valid_from
    current_relation = ledger.index.relation(relation)
    entity_item = ledger.index.item(entity)
    assert current_relation is not None
    assert entity_item is not None
    assert (current_relation.version, current_relation.weight, current_relation.source, current_relation.target) == (
        2,
        0.7,
        new_item.root,
        entity_item.root,
    )
    statement_event, item_event, *_ = read_events(ledger, receipt.position)
    assert statement_event == StatementExecuted(position, "…")
    assert isinstance(item_event, ItemRecorded)
    assert item_event.reason == "said so"
    reasons = [e.reason for e in read_events(ledger, receipt.position) if isinstance(e, RelationRecorded)]
    assert reasons == ["said so", "", "", "changed"]


def test_refused_step_undoes_the_whole_statement(ledger: Ledger) -> None:
    """The place of the problem contains the number of the step."""
    id_ = ledger.write(Remember(text="tea")).ids[0]
    position = ledger.journal.position
    command = build_statement(
        ledger, Remember(text="coffee"), ReviseItem(id=id_, set={"text": "x"}), RetireItem(id="mem_no")
    )
    assert ledger.expect_refusal(command) == [("NOT_FOUND", "steps[2].id")]
    assert ledger.journal.position == position
    item = ledger.index.item(id_)
    assert item is not None
    assert item.version == 1
    assert ledger.columns.count == 2


def test_statement_is_refused_if_what_it_read_has_changed(ledger: Ledger) -> None:
    """This holds for items and relations that were revised or retired since."""
    first_id, second_id = (ledger.write(Remember(text=text)).ids[0] for text in ("tea", "coffee"))
    relation = ledger.write(Relate(source=first_id, kind="SUPPORTS", target=second_id)).ids[0]
    read_at = ledger.journal.position
    new = Remember(text="milk")
    ledger.write(ReviseItem(id=first_id, set={"text": "green tea"}))
    assert ledger.expect_refusal(build_statement(ledger, new, read_ids=(first_id,), read_at=read_at)) == [
        ("CHANGED", "")
    ]
    ledger.write(RetireItem(id=second_id))
    assert ledger.expect_refusal(build_statement(ledger, new, read_ids=(second_id,), read_at=read_at)) == [
        ("CHANGED", "")
    ]
    ledger.write(RetireRelation(id=relation, reason="no more"))
    assert ledger.expect_refusal(build_statement(ledger, new, read_ids=(relation,), read_at=read_at)) == [
        ("CHANGED", "")
    ]
    assert (
        ledger.write(build_statement(ledger, new, read_ids=(first_id, second_id, relation))).position
        == ledger.journal.position
    )


def test_statement_without_changes_writes_no_record(ledger: Ledger) -> None:
    """A step without effect is not an error. If no step has an effect, nothing is written."""
    id_ = ledger.write(Remember(text="tea")).ids[0]
    position = ledger.journal.position
    receipt = ledger.write(build_statement(ledger, ReviseItem(id=id_, set={"text": "tea"})))
    assert (receipt.position, receipt.ids) == (position, (id_,))
    assert ledger.journal.position == position
    second_receipt = ledger.write(build_statement(ledger, ReviseItem(id=id_, set={"text": "tea"}), Remember(text="x")))
    assert second_receipt.position == position + 1


def test_entity_is_found_by_name_or_created(ledger: Ledger) -> None:
    """A step uses the owner's entity of that name, else the organization's. Otherwise it creates one, once for all
    steps. Without its domain or owner, an entity of the organization keeps its properties."""
    ada = MeetEntity(entity=NameEntity(name="Ada", category="person"))
    first = ledger.write(build_statement(ledger, ada, ada))
    assert first.ids[0] == first.ids[1]
    second = ledger.write(build_statement(ledger, ada))
    assert second.ids[0] == first.ids[0]
    assert second.position == first.position, "the entity has not changed"
    with_alias = MeetEntity(entity=NameEntity(name="Ada", aliases=("the guest",)))
    item = ledger.index.item(ledger.write(build_statement(ledger, with_alias)).ids[0])
    assert item is not None
    assert item.properties == {"name": "Ada", "category": "person", "aliases": ["the guest"]}

    def meet(entity: NameEntity) -> Curate:
        return build_statement(ledger, MeetEntity(entity=entity))

    shared_id = ledger.write(NameEntity(name="Bo", domain="organization"), principal=OTHER).ids[0]
    assert ledger.write(meet(NameEntity(name="Bo"))).ids == (shared_id,)
    assert ledger.expect_refusal(meet(NameEntity(name="Bo", category="person"))) == [("OTHER_OWNER", "steps[0]")]
    changed = ledger.write(meet(NameEntity(name="Bo", category="person", domain="organization")))
    assert changed.ids == (shared_id,)
    assert ledger.write(meet(NameEntity(name="Bo", owner=ME.id))).ids != (shared_id,)
    private_id = ledger.write(NameEntity(name="Cy"), principal=OTHER).ids[0]
    assert ledger.write(meet(NameEntity(name="Cy"))).ids != (private_id,)


def test_retirements_are_executed_last(ledger: Ledger) -> None:
    """So a statement can link to an item that it supersedes, whatever the order of its verbs."""
    old, new = (ledger.write(Remember(text=text)).ids[0] for text in ("tea", "coffee"))
    supersede, relate = SupersedeItem(id=old, by=new), Relate(source=new, kind="SUPPORTS", target=old)
    receipt = ledger.write(build_statement(ledger, supersede, relate))
    item = ledger.index.item(old)
    assert item is not None
    assert item.valid_to < FOREVER
    assert receipt.ids[0] == old
    assert receipt.ids[1].startswith("rel_")
    assert ledger.expect_refusal(relate) == [("RETIRED", "target")]


def test_items_of_other_owners_cannot_be_changed(ledger: Ledger) -> None:
    """Each step is checked like a single command: an item that the principal can't see is not found."""
    hidden_id = ledger.write(Remember(text="secret"), principal=OTHER).ids[0]
    position = ledger.journal.position
    for step in (
        RetireItem(id=hidden_id),
        ReviseItem(id=hidden_id, set={"text": "x"}),
        SupersedeItem(id=hidden_id, by=hidden_id),
    ):
        assert ledger.expect_refusal(build_statement(ledger, step)) == [("NOT_FOUND", "steps[0].id")]
    command = Remember(text="x", owner="usr_other")
    assert ledger.expect_refusal(build_statement(ledger, command)) == [("NOT_FOUND", "steps[0].owner")]
    assert ledger.journal.position == position


def test_external_key_must_be_unique_within_a_statement(ledger: Ledger) -> None:
    command = Remember(text="x", external_key="k")
    assert ledger.expect_refusal(build_statement(ledger, command, command)) == [
        ("EXTERNAL_KEY_TAKEN", "steps[1].external_key")
    ]


def test_cycle_across_steps_is_refused(ledger: Ledger) -> None:
    """Relations of earlier steps count, unless a step has retired them."""
    first_id, second_id = (ledger.write(Remember(text=text)).ids[0] for text in ("a", "b"))
    forward, backward = (
        Relate(source=first_id, kind="PART_OF", target=second_id),
        Relate(source=second_id, kind="PART_OF", target=first_id),
    )
    assert ledger.expect_refusal(build_statement(ledger, forward, backward)) == [("CYCLE", "steps[1].target")]
    ledger.write(build_statement(ledger, forward, RetireRelation(id="@0"), backward))
    item = ledger.index.item(second_id)
    assert item is not None
    assert ledger.adjacency.current_neighbours("PART_OF", item.root)
    assert ledger.expect_refusal(build_statement(ledger, forward)) == [("CYCLE", "steps[0].target")]


def test_number_of_steps_is_limited(open_ledger: Callable[..., Ledger]) -> None:
    ledger = open_ledger(Limits(curated_steps=2))
    command = build_statement(ledger, *[Remember(text="x")] * 3)
    assert ledger.expect_refusal(command) == [("LIMIT_EXCEEDED", "")]
    ledger.close()


def test_repeated_statement_returns_its_first_receipt(ledger: Ledger) -> None:
    """This holds under the same key, even if the statement would now do something else."""
    command = Curate(statement="q", parameters="{}", read_at=0, read=(), steps=(Remember(text="x"),))
    first = ledger.write(command, key="k")
    second = ledger.write(command.model_copy(update={"steps": (), "read_at": 7}), key="k")
    assert second == first
    assert second.repeated
    other_command = command.model_copy(update={"parameters": '{"a":1}'})
    assert ledger.expect_refusal(other_command, key="k") == [("KEY_REUSED", "idempotency_key")]


def test_preview_writes_nothing(ledger: Ledger) -> None:
    command = build_statement(ledger, Remember(text="x"))
    decision = ledger.committer.preview(CommandRequest(command, ME))
    assert isinstance(decision, Decision)
    assert len(decision.events) == 2
    assert ledger.journal.position == 0
    assert isinstance(ledger.try_write(command), Receipt)


def test_erasing_an_item_erases_the_statement_that_wrote_it(ledger: Ledger) -> None:
    """The statement may quote the item. The journal remains valid."""
    command = Curate(statement="REMEMBER 'secret'", read_at=0, read=(), steps=(Remember(text="secret"),))
    receipt = ledger.write(command)
    ledger.write(EraseItem(id=receipt.ids[0]))
    stored_record = ledger.journal.read_records(receipt.position - 1, 1)[0]
    assert b"secret" not in stored_record.frames + stored_record.header
    assert read_events(ledger, receipt.position)[0] == StatementExecuted(0, "")
    reopened_ledger = ledger.reopen()
    assert reopened_ledger.index.item(receipt.ids[0]) is not None
    reopened_ledger.close()
