"""Undoing a record restores items and relations, or is refused with what has happened since."""

from typing import Any

from engine.model.catalog_commands import DeclareLabel
from engine.model.commands import (
    AcceptProposal,
    AddItem,
    AddTask,
    Curate,
    EraseItem,
    EventInput,
    FoldState,
    Link,
    NameEntity,
    Propose,
    RecordEvents,
    Relate,
    Remember,
    RememberFact,
    RetireItem,
    RetireRelation,
    ReviseItem,
    StateInput,
    SupersedeItem,
    Undo,
)
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.state import ItemState, RelationState
from tests.harness.ledger import Ledger

ADMIN, OTHER = Principal("usr_root", admin=True), Principal("usr_other")
CONSOLIDATION = Principal(CONSOLIDATION_ID, admin=True)


def content(ledger: Ledger) -> dict[str, Any]:
    """Return what is current: every item and relation without what differs between equal versions."""
    versions: list[ItemState | RelationState] = [
        *ledger.index.items(range(1, ledger.columns.count)).values(),
        *ledger.index.relations(range(1, ledger.adjacency.count)).values(),
    ]
    return {version.id: summarize(version) for version in versions if not version.retired}


def summarize(version: ItemState | RelationState) -> tuple[object, ...]:
    properties = tuple(sorted(version.properties.items(), key=lambda pair: pair[0]))
    if isinstance(version, ItemState):
        return version.kind, version.labels, version.valid_from, version.valid_to, version.stream, repr(properties)
    return version.kind, version.weight, version.valid_from, version.valid_to, repr(properties)


def remember(ledger: Ledger, text: str = "tea", **fields: Any) -> str:
    return ledger.write(Remember(text=text, **fields)).ids[0]


def undo_last(ledger: Ledger) -> None:
    ledger.write(Undo(position=ledger.journal.position))


def test_undo_restores_what_a_record_changed(ledger: Ledger) -> None:
    """Undoing the undo repeats the change. Each version has its own time, also after the journal is opened again."""
    old, new = remember(ledger, "old"), remember(ledger, "new")
    relation = ledger.write(Relate(source=new, kind="EXTENDS", target=old, weight=0.5)).ids[0]
    proposal = ledger.write(Propose(text="tea", command="Remember", input={"text": "tea"})).ids[0]
    commands = (
        ReviseItem(id=old, set={"text": "older"}),
        SupersedeItem(id=old, by=new),
        AcceptProposal(id=proposal),
        RetireRelation(id=relation),
        RetireItem(id=old),
        NameEntity(name="Ada"),
        RecordEvents(stream="s", events=(EventInput(content="hello"),)),
        Curate(
            statement="s", read_at=0, read=(),
            steps=(Remember(text="a"), Relate(source="@0", kind="EXTENDS", target=old),
                   ReviseItem(id="@0", set={"text": "b"})),
        ),
    )  # fmt: skip
    for command in commands:
        before = content(ledger)
        ledger.write(command)
        after = content(ledger)
        assert before != after
        undo_last(ledger)
        assert content(ledger) == before, command
        undo_last(ledger)
        assert content(ledger) == after, command
        undo_last(ledger)
        assert content(ledger) == before, command
    columns, rows = ledger.columns.column("died").tolist(), ledger.adjacency.column("died").tolist()
    reopened = ledger.reopen()
    assert (reopened.columns.column("died").tolist(), reopened.adjacency.column("died").tolist()) == (columns, rows)


def test_undo_restores_the_fact_that_another_one_ended(ledger: Ledger) -> None:
    ledger.write(NameEntity(name="Ada"))
    ledger.write(RememberFact(subject="Ada", predicate="lives_in", object="Porto"))
    before = content(ledger)
    ledger.write(RememberFact(subject="Ada", predicate="lives_in", object="Rome"))
    undo_last(ledger)
    assert content(ledger) == before


def test_undo_never_makes_facts_contradict_each_other(ledger: Ledger) -> None:
    ledger.write(NameEntity(name="Ada"))
    porto = ledger.write(RememberFact(subject="Ada", predicate="lives_in", object="Porto")).ids[0]
    position = ledger.write(RetireItem(id=porto)).position
    ledger.write(RememberFact(subject="Ada", predicate="lives_in", object="Rome"))
    assert ledger.expect_refusal(Undo(position=position)) == [("CONTRADICTS", "valid_from")]


def test_undo_keeps_the_order_of_tasks(ledger: Ledger) -> None:
    plan = ledger.write(AddTask(title="plan")).ids[0]
    cook = ledger.write(AddTask(title="cook", depends_on=(plan,))).ids[0]
    position = ledger.write(ReviseItem(id=plan, set={"status": "done"})).position
    ledger.write(ReviseItem(id=cook, set={"status": "done"}))
    assert ledger.expect_refusal(Undo(position=position)) == [("DEPENDENTS_DONE", "status")]


def test_undo_is_refused_with_what_has_changed_since(ledger: Ledger) -> None:
    item = remember(ledger)
    position = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    ledger.write(ReviseItem(id=item, set={"text": "milk"}))
    refusal = ledger.try_write(Undo(position=position))
    assert f"`{item}` has changed since, at position {position + 1} (undo position {position + 1} first)" in str(
        refusal
    )


def test_records_are_undone_one_by_one_as_the_refusals_advise(ledger: Ledger) -> None:
    item = remember(ledger)
    before = content(ledger)
    first, second, third = (
        ledger.write(ReviseItem(id=item, set={"text": text})).position for text in ("coffee", "milk", "juice")
    )

    for position in (third, second):
        assert f"undo position {position} first" in str(ledger.try_write(Undo(position=first)))
        ledger.write(Undo(position=position))
    ledger.write(Undo(position=first))
    assert content(ledger) == before
    assert ledger.expect_refusal(Undo(position=first)) == [("CHANGED", "position")]


def test_change_counts_again_once_its_undo_is_undone(ledger: Ledger) -> None:
    item = remember(ledger)
    first = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    second = ledger.write(ReviseItem(id=item, set={"text": "milk"})).position
    undo_last(ledger)
    undo_last(ledger)
    assert f"undo position {second} first" in str(ledger.try_write(Undo(position=first)))


def test_same_value_from_a_later_write_is_a_change(ledger: Ledger) -> None:
    item = remember(ledger)
    first = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    ledger.write(ReviseItem(id=item, set={"text": "milk"}))
    last = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    assert f"undo position {last} first" in str(ledger.try_write(Undo(position=first)))


def test_deletion_is_not_undone_after_a_second_one(ledger: Ledger) -> None:
    item = remember(ledger)
    first = ledger.write(RetireItem(id=item)).position
    undo_last(ledger)
    second = ledger.write(RetireItem(id=item)).position
    assert f"undo position {second} first" in str(ledger.try_write(Undo(position=first)))


def test_what_is_in_use_can_not_be_undone(ledger: Ledger) -> None:
    """Relations that consolidation computes don't count."""
    item = remember(ledger)
    position = ledger.journal.position
    remember(ledger, "next", links=(Link(kind="FOLLOWS", target=item), Link(kind="SIMILAR_TO", target=item)))
    user = remember(ledger, "summary", links=(Link(kind="DERIVED_FROM", target=item),))
    refusal = ledger.try_write(Undo(position=position))
    assert f"`{item}` has been related to `{user}` since, by DERIVED_FROM" in str(refusal)
    undo_last(ledger)
    ledger.write(Undo(position=position))
    assert item not in content(ledger)


def test_a_relation_is_not_restored_without_its_ends(ledger: Ledger) -> None:
    source, target = remember(ledger), remember(ledger)
    relation = ledger.write(Relate(source=source, kind="EXTENDS", target=target)).ids[0]
    position = ledger.write(RetireRelation(id=relation)).position
    ledger.write(RetireItem(id=target))
    assert ledger.expect_refusal(Undo(position=position)) == [("RETIRED", "position")]


def test_a_restored_relation_forms_no_cycle(ledger: Ledger) -> None:
    plan, cook = (ledger.write(AddTask(title=title)).ids[0] for title in ("plan", "cook"))
    relation = ledger.write(Relate(source=cook, kind="DEPENDS_ON", target=plan)).ids[0]
    position = ledger.write(RetireRelation(id=relation)).position
    ledger.write(Relate(source=plan, kind="DEPENDS_ON", target=cook))
    assert ledger.expect_refusal(Undo(position=position)) == [("CYCLE", "target")]


def test_erased_content_is_not_restored(ledger: Ledger) -> None:
    item = remember(ledger)
    position = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    erasure = ledger.write(EraseItem(id=item)).position
    assert ledger.expect_refusal(Undo(position=position)) == [("ERASED", "position")]
    assert ledger.expect_refusal(Undo(position=erasure)) == [("ERASED", "position")]


def test_records_that_can_not_be_undone(ledger: Ledger) -> None:
    remember(ledger, owner=None)
    for position in (0, -1, 2, 10**18):
        assert ledger.expect_refusal(Undo(position=position)) == [("NOT_FOUND", "position")]
    assert ledger.expect_refusal(Undo(position=1), OTHER) == [("NOT_FOUND", "position")]
    declaration = ledger.write(DeclareLabel(label="Red"), ADMIN).position
    assert ledger.expect_refusal(Undo(position=declaration), ADMIN) == [("NOTHING_TO_UNDO", "position")]
    assert ledger.expect_refusal(Undo(position=declaration)) == [("NOT_FOUND", "position")]


def test_only_who_sees_all_of_a_record_can_undo_it(ledger: Ledger) -> None:
    steps = (Remember(text="private"), Remember(text="shared", domain="organization"))
    position = ledger.write(Curate(statement="s", read_at=0, read=(), steps=steps)).position
    assert ledger.expect_refusal(Undo(position=position), OTHER) == [("FORBIDDEN", "position")]
    ledger.write(Undo(position=position), ADMIN)
    assert content(ledger) == {}


def test_undoing_twice_changes_nothing(ledger: Ledger) -> None:
    remember(ledger)
    ledger.write(Undo(position=1))
    assert ledger.write(Undo(position=1)).position == 2


def test_several_records_are_undone_together(ledger: Ledger) -> None:
    """What others wrote in between stays, and the undo can be undone."""
    item = remember(ledger, "old")
    before = content(ledger)
    first = ledger.write(ReviseItem(id=item, set={"text": "older"})).position
    new = remember(ledger, "new", links=(Link(kind="EXTENDS", target=item),))
    other = ledger.write(Remember(text="of somebody else"), OTHER).ids[0]
    ledger.write(SupersedeItem(id=item, by=new))
    last = ledger.write(RetireItem(id=new)).position
    after = content(ledger)
    undo = ledger.write(Undo(position=first, through=last))
    assert content(ledger) == before | {other: after[other]}
    ledger.write(Undo(position=undo.position))
    assert content(ledger) == after


def test_range_can_begin_with_records_without_changes(ledger: Ledger) -> None:
    item = remember(ledger)
    progress = FoldState(items=(StateInput(id=item, add={"access_count": 1}),))
    first = ledger.write(progress, CONSOLIDATION).position
    declaration = ledger.write(DeclareLabel(label="Travel"), ADMIN).position
    ledger.write(Remember(text="derived"), CONSOLIDATION)
    before = content(ledger)
    last = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position

    assert ledger.expect_refusal(Undo(position=first, through=declaration), ADMIN) == [("NOTHING_TO_UNDO", "position")]
    assert ledger.expect_refusal(Undo(position=first, through=last), OTHER) == [("NOT_FOUND", "position")]
    undo = ledger.write(Undo(position=first, through=last))
    assert content(ledger) == before

    ledger.write(Undo(position=undo.position))
    later = remember(ledger, "later")
    own = ledger.write(Remember(text="own"), ADMIN)
    assert ledger.write(Undo(position=declaration, through=own.position), ADMIN).ids == own.ids
    assert later in content(ledger)


def test_several_records_are_not_undone_if_others_changed_the_same(ledger: Ledger) -> None:
    item = remember(ledger, domain="organization")
    first = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    other = ledger.write(ReviseItem(id=item, set={"text": "milk"}), ADMIN).position
    last = ledger.write(ReviseItem(id=item, set={"text": "juice"})).position
    refusal = ledger.try_write(Undo(position=first, through=last))
    assert f"`{item}` was also changed by somebody else, at position {other}" in str(refusal)


def test_several_records_are_undone_if_others_took_their_change_back(ledger: Ledger) -> None:
    item = remember(ledger, domain="organization")
    before = content(ledger)
    first = ledger.write(ReviseItem(id=item, set={"text": "coffee"})).position
    other = ledger.write(ReviseItem(id=item, set={"text": "milk"}), ADMIN).position
    ledger.write(Undo(position=other), ADMIN)
    last = ledger.write(ReviseItem(id=item, set={"text": "juice"})).position
    ledger.write(Undo(position=first, through=last))
    assert content(ledger) == before


def test_a_run_of_consolidation_is_undone_up_to_the_next_one(ledger: Ledger) -> None:
    runs = []
    for text in ("first", "second"):
        run = AddItem(kind="ConsolidationRun", domain="agent", properties={"method": text})
        runs.append(ledger.write(run, CONSOLIDATION).ids[0])
        memories = [ledger.write(Remember(text=f"{text} {number}"), CONSOLIDATION).ids[0] for number in range(2)]
        remember(ledger, f"between {text}")
    expected = {id_: item for id_, item in content(ledger).items() if id_ not in memories}
    ledger.write(Undo(run=runs[1]), ADMIN)
    assert content(ledger) == expected
    assert ledger.expect_refusal(Undo(run=runs[1]), OTHER) == [("NOT_FOUND", "run")]


def test_an_unclear_selection_is_refused(ledger: Ledger) -> None:
    remember(ledger)
    for undo in (Undo(), Undo(position=1, run="run_1"), Undo(run="run_1", through=1)):
        assert ledger.expect_refusal(undo) == [("BAD_SELECTION", "position")]
    assert ledger.expect_refusal(Undo(position=1, through=0)) == [("BAD_SELECTION", "through")]
