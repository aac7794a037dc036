"""After commands and their undo, every read is as before, and reads at the positions between them don't change."""

from typing import Any

import pytest
from hypothesis import example, given

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.commands import Undo
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.store_searches import search_text
from tests.harness.worlds.commands import ADMIN, PEOPLE, STEPS, WORDS, CommandGenerator, Step
from tests.harness.worlds.law_tenant import laws, open_tenant, write_step


def read_content(view: ReadView) -> dict[str, Any]:
    """Return what is visible, without what differs between equal versions, such as their positions."""
    items = view.page(limit=1_000)
    assert isinstance(items, list)
    roots = [item.root for item in items]
    steps = view.expand(roots, "any")
    relations = {relation.id: relation for relation in view.relations(steps.rows)}
    hits = {word: search_text(view, word, limit=1_000) for word in WORDS[:4]}
    return {
        "items": {
            item.id: (
                item.owner,
                item.domain,
                item.stream,
                item.labels,
                item.valid_from,
                item.valid_to,
                item.properties,
            )
            for item in items
        },
        "relations": {
            id_: (each.kind, each.source, each.target, each.weight, each.valid_from, each.valid_to, each.properties)
            for id_, each in relations.items()
        },
        "hits": {word: {hit.item.id for hit in matches} for word, matches in hits.items() if isinstance(matches, list)},
        "vectors": {
            item.id: view.stores.vectors.unit_vectors("toy", 4, [item.dense]).tolist()  # type: ignore[arg-type]
            for item in items
        },
    }


def read_all(tenant: Tenant, valid_at: int, as_of: int | None = None) -> dict[str, Any]:
    """Return what each principal sees."""

    def read(principal: Principal) -> Any:
        options = ReadOptions(
            stores=("vectors", "texts"), at_least=tenant.position, as_of=as_of, valid_at=valid_at
        )  # fmt: skip
        content = tenant.read_sync(read_content, principal, options)
        assert isinstance(content, dict), content
        return content

    return {principal.id: read(principal) for principal in (ADMIN, PEOPLE[0])}


@laws
@given(STEPS)
def test_every_read_is_as_before_after_a_command_and_its_undo(steps: list[Step]) -> None:
    """Also if the undone command was itself an undo."""
    world = CommandGenerator(with_erasures=False)
    with open_tenant() as tenant:
        now = tenant.clock.now()
        for step in steps:
            before, position = read_all(tenant, now), tenant.position
            receipt = write_step(tenant, world, step)
            if isinstance(receipt, Refusal) or receipt.position == position:
                continue
            after = read_all(tenant, now)
            undo = tenant.write_sync(Undo(position=receipt.position), ADMIN)
            if isinstance(undo, Refusal):
                assert undo.problems[0].code == "NOTHING_TO_UNDO", undo
                continue
            assert read_all(tenant, now) == before
            assert read_all(tenant, now, as_of=receipt.position) == after
            redo = tenant.write_sync(Undo(position=undo.position), ADMIN)
            assert isinstance(redo, Receipt), redo
            assert read_all(tenant, now) == after


@laws
@given(STEPS, STEPS)
# Random steps seldom change one item twice. These remember a memory, and then correct its text two times.
@example([(10, 0, 0, 0), (30, 0, 1, 2)], [(55, 0, 5, 1), (55, 0, 5, 3)])
@pytest.mark.slow
def test_every_read_is_as_before_after_several_commands_and_their_undo(
    former_steps: list[Step], undone_steps: list[Step]
) -> None:
    world = CommandGenerator(with_erasures=False)
    with open_tenant() as tenant:
        for step in former_steps:
            write_step(tenant, world, step)
        now, position = tenant.clock.now(), tenant.position
        before = read_all(tenant, now)
        for kind, _, *numbers in undone_steps:  # all by the same principal
            write_step(tenant, world, (kind, 0, *numbers))  # type: ignore[arg-type]
        after, last = read_all(tenant, now), tenant.position
        if last == position:
            return
        undo = tenant.write_sync(Undo(position=position + 1, through=last), ADMIN)
        if isinstance(undo, Refusal):
            assert undo.problems[0].code == "NOTHING_TO_UNDO", undo
            return
        assert read_all(tenant, now) == before
        assert read_all(tenant, now, as_of=last) == after


@laws
@given(STEPS, STEPS)
@example([(10, 0, 0, 0), (30, 0, 1, 2)], [(55, 0, 5, 1), (55, 0, 5, 3)])
@pytest.mark.slow
def test_every_read_is_as_before_after_commands_are_undone_from_the_last_to_the_first(
    former_steps: list[Step], undone_steps: list[Step]
) -> None:
    world = CommandGenerator(with_erasures=False)
    with open_tenant() as tenant:
        for step in former_steps:
            write_step(tenant, world, step)
        now, start = tenant.clock.now(), tenant.position
        before = read_all(tenant, now)
        for step in undone_steps:
            write_step(tenant, world, step)

        for position in range(tenant.position, start, -1):
            undo = tenant.write_sync(Undo(position=position), ADMIN)
            assert isinstance(undo, Receipt) or undo.problems[0].code == "NOTHING_TO_UNDO", undo
        assert read_all(tenant, now) == before
