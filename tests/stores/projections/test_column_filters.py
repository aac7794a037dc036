"""Conditions on columns: they match the same items as the reference evaluator, and few items have to be read."""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from engine.database.query.lazy_values import LazyGraph
from engine.database.query.queries import matching_items
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import SetCatalog
from engine.model.commands import AddItem, Command, EraseItem, EventInput, NameEntity, RecordEvents, Remember, SetGoal
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.binder.binder import bind_item_condition
from memql.errors import Refusal
from memql.interpreter import Evaluator
from memql.syntax.parser import parse_expression
from memql.types.values import instant
from tests.harness.stored_kinds import DeclareKind, store_kind

ME = Principal("usr_me", admin=True)
DAY = 86_400_000_000
START_TIME = 1_772_000_000_000_000
"""25 February 2026."""


@pytest.fixture(scope="module")
def tenant(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tenant]:
    """Items of many kinds, with and without an author and an end of validity. One is erased, and one has a declared
    property `author`."""
    directory: Path = tmp_path_factory.mktemp("columnar")
    new_tenant = Tenant.open("t", directory, Environment(SystemClock(), Limits(text_commit_ms=0)))
    assert isinstance(new_tenant, Tenant)

    def write(command: Command, principal: Principal = ME) -> str:
        receipt = new_tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt.ids[-1] if receipt.ids else ""

    for n in range(12):
        valid_from, author = instant(START_TIME + n * DAY), ("Ada", "Ben", None)[n % 3]
        write(RecordEvents(stream="s", events=(EventInput(content=f"e{n}", author=author, occurred_at=valid_from),)))
        valid_to = instant(START_TIME + (100 + n) * DAY * 100) if n % 2 else None
        write(
            Remember(
                text=f"m{n}", author=author, valid_from=valid_from, valid_to=valid_to, importance=n / 12,
                domain="organization" if n % 4 else "agent",
            )
        )  # fmt: skip
    write(EraseItem(id=write(Remember(text="gone", author="Ada"))))
    write(SetGoal(title="g"), Principal("usr_other"))
    write(NameEntity(name="Ada"))
    store_kind(new_tenant, DeclareKind(name="Paper", text="title", properties={"author": "string", "title": "string"}))
    write(AddItem(kind="Paper", properties={"title": "p", "author": "Ada"}))
    write(SetCatalog(open=True))
    write(SetGoal(title="of an open catalog", properties={"author": "Ben"}))
    write(SetCatalog(open=False))
    yield new_tenant
    new_tenant.close()


CONDITIONS = (
    "n.author = 'Ada'", "n.author <> 'Ada'", "'Ben' = n.author", "n.author IN ['Ada', 'Nobody']", "n.author IN []",
    "n.author IN ['Ben', null]", "n.author IS NULL", "n.author IS NOT NULL", "n.author < 'B'", "n.author = null",
    "n.kind = 'Memory'", "n.kind IN ['Event', 'Paper']", "n.kind <> 'Event'", "n.owner = 'usr_other'",
    "n.domain = 'organization'", "n.domain IN ['agent', 'nowhere']", "n.domain <> 'user'",
    "n.valid_from >= datetime'2026-03-01T00:00:00Z'", "datetime'2026-03-01T00:00:00Z' > n.valid_from",
    "n.valid_from = datetime'2026-02-25T06:13:20Z'",
    "n.valid_from IN [datetime'2026-02-25T06:13:20Z']", "n.valid_to > datetime'2026-06-01T00:00:00Z'",
    "n.valid_to <> datetime'2026-06-01T00:00:00Z'", "n.valid_to IS NULL", "n.valid_to IS NOT NULL",
    "n.importance > 0.4", "n.text CONTAINS '1'",
)  # fmt: skip


def find_matches(view: ReadView, text: str) -> tuple[set[int], set[int]]:
    """Return the items that match a condition, and those that match by the reference evaluator."""
    expression_tree = parse_expression(text)
    assert not isinstance(expression_tree, Refusal), text
    condition = bind_item_condition(expression_tree, "n", (), view.catalog)
    assert not isinstance(condition, Refusal), condition
    matches = matching_items(view, (), condition)
    assert not isinstance(matches, Refusal), matches
    graph = LazyGraph(view, 0)
    predicate = Evaluator(graph, {}).compile_condition(condition.expression, {condition.variable: 0})
    visible = np.flatnonzero(view.scope.visible_mask)
    expected = {
        number for number, node in zip(visible.tolist(), graph.nodes(visible), strict=True) if predicate((node,))
    }
    return set(np.flatnonzero(matches).tolist()), expected


def test_conditions_match_the_reference(tenant: Tenant) -> None:
    """Also when negated: null is neither true nor false."""

    def check(view: ReadView) -> None:
        for condition in CONDITIONS:
            for text in (condition, f"NOT ({condition})", f"NOT (NOT ({condition}))"):
                matches, expected = find_matches(view, text)
                assert matches == expected, text

    tenant.read_sync(check, ME, ReadOptions(valid_at=None))


def test_conditions_on_ids_match_the_reference(tenant: Tenant) -> None:
    """With an existing id, an unknown id, an empty text, a number and null."""

    def check(view: ReadView) -> None:
        (item,) = view.items([7])
        for operator in ("=", "<>"):
            for value in (f"'{item.id}'", "'mem_nowhere'", "''", "5", "null"):
                for text in (f"n.id {operator} {value}", f"{value} {operator} id(n)", f"NOT n.id {operator} {value}"):
                    matches, expected = find_matches(view, text)
                    assert matches == expected, text
        assert find_matches(view, f"n.id = '{item.id}'") == ({7}, {7})

    tenant.read_sync(check, ME, ReadOptions(valid_at=None))


@pytest.mark.slow
def test_combined_conditions_match_the_reference(tenant: Tenant) -> None:
    """Pairs of conditions with AND, OR and NOT, including those where one of the two requires reading items."""

    def check(view: ReadView) -> None:
        for left in CONDITIONS[::2]:
            for right in CONDITIONS[1::3]:
                for text in (f"{left} AND {right}", f"{left} OR NOT {right}", f"NOT ({left} OR {right})"):
                    matches, expected = find_matches(view, text)
                    assert matches == expected, text

    tenant.read_sync(check, ME, ReadOptions(valid_at=None))


def test_items_excluded_by_columns_are_not_read(tenant: Tenant, monkeypatch: pytest.MonkeyPatch) -> None:
    """A condition on columns alone reads no items at all."""
    read_ids: list[int] = []
    original = ReadView.items

    def record_reads(self: ReadView, dense_ids: object) -> object:
        requested_ids = list(dense_ids)  # type: ignore[call-overload]
        read_ids.extend(requested_ids)
        return original(self, requested_ids)

    monkeypatch.setattr(ReadView, "items", record_reads)

    def count_reads(view: ReadView, text: str) -> int:
        read_ids.clear()
        expression_tree = parse_expression(text)
        assert not isinstance(expression_tree, Refusal)
        condition = bind_item_condition(expression_tree, "n", ("Memory",), view.catalog)
        assert not isinstance(condition, Refusal)
        assert not isinstance(matching_items(view, ("Memory",), condition), Refusal)
        return len(read_ids)

    def count_all(view: ReadView) -> tuple[int, int, int]:
        columns_only = count_reads(view, "n.author = 'Ada' AND n.valid_from >= datetime'2026-03-01T00:00:00Z'")
        mixed = count_reads(view, "n.author = 'Ada' AND n.importance > 0.1")
        return columns_only, mixed, count_reads(view, "n.importance > 0.1")

    columns_only, mixed, properties_only = tenant.read_sync(count_all, ME, ReadOptions(valid_at=None))  # type: ignore[misc]
    assert (columns_only, mixed, properties_only) == (0, 4, 12)


def test_matching_stops_at_the_limit_and_skips_excluded_items(tenant: Tenant) -> None:
    """Items are checked in the order of their dense ids."""

    def check(view: ReadView) -> None:
        expression_tree = parse_expression("n.text STARTS WITH 'm'")
        assert not isinstance(expression_tree, Refusal)
        condition = bind_item_condition(expression_tree, "n", ("Memory",), view.catalog)
        assert not isinstance(condition, Refusal)
        candidates = view.scope.visible_of_kinds("Memory")
        all_matches = matching_items(view, ("Memory",), condition, candidates=candidates)
        first_matches = matching_items(view, ("Memory",), condition, candidates=candidates, max_items=3)
        assert not isinstance(all_matches, Refusal)
        assert not isinstance(first_matches, Refusal)
        assert all_matches.sum() == 12
        assert np.flatnonzero(first_matches)[:3].tolist() == np.flatnonzero(all_matches)[:3].tolist()
        candidates[np.flatnonzero(all_matches)[:2]] = False
        remaining_matches = matching_items(view, ("Memory",), condition, candidates=candidates)
        assert not isinstance(remaining_matches, Refusal)
        assert remaining_matches.sum() == 10

    tenant.read_sync(check, ME, ReadOptions(valid_at=None))


def test_columns_do_not_hide_evaluation_errors(tenant: Tenant) -> None:
    """Where the reference evaluator fails, a condition must not be decided by its columns alone."""

    def error_code(view: ReadView) -> str:
        expression_tree = parse_expression("1 / (n.version - 1) > 0 OR n.author = 'Ada'")
        assert not isinstance(expression_tree, Refusal)
        condition = bind_item_condition(expression_tree, "n", (), view.catalog)
        assert not isinstance(condition, Refusal)
        refusal = matching_items(view, (), condition)
        assert isinstance(refusal, Refusal)
        return refusal.problems[0].code

    assert str(tenant.read_sync(error_code, ME, ReadOptions(valid_at=None))).startswith("Q")
