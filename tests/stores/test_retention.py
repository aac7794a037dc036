"""Forgetting: how often searches find an item, and the rules that say what is forgotten."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.lifecycle.retention.rules import read_rules
from engine.memory.lifecycle.retention.run import RetentionRun, preview_rule
from engine.model.commands import AddItem, EventInput, RecordEvents, Remember, ReviseItem, Undo
from engine.model.events import ItemRetired
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.references import Reference
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.waiting import wait_until

ADA, BEN, ADMIN = Principal("usr_ada"), Principal("usr_ben"), Principal("root", admin=True)
UNUSED = "MATCH (m:Memory) WHERE m.access_count = 0 AND m.importance < 0.5 RETURN m"


def open_tenant(directory: Path, **limits: Any) -> Tenant:
    settings: dict[str, Any] = {"text_commit_ms": 0, "graph_gather_ms": 0, "usage_gather_ms": 0}
    tenant = Tenant.open("t", directory, Environment(SystemClock(), Limits(**settings | limits), consolidate=True))
    assert isinstance(tenant, Tenant), tenant
    return tenant


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    tenant = open_tenant(tmp_path)
    yield tenant
    tenant.close()


def remember(tenant: Tenant, text: str, principal: Principal = ADA, importance: float = 0.1) -> str:
    receipt = tenant.write_sync(Remember(text=text, importance=importance), principal)
    assert isinstance(receipt, Receipt), receipt
    return receipt.ids[0]


def add_rule(tenant: Tenant, query: str, principal: Principal = ADA, **properties: Any) -> Receipt | Refusal:
    rule = AddItem(kind="RetentionRule", properties={"name": "chatter", "query": query, **properties})
    return tenant.write_sync(rule, principal)


def apply_all(tenant: Tenant) -> list[int]:
    """Apply all rules, and return the number of items in each record."""
    with tenant.read_view(ADMIN) as view:
        rules = read_rules(view)
    counts = [len(unwrap(step.problem or step.forgotten)) for step in RetentionRun(tenant).apply(rules)]
    return list(filter(None, counts))


def texts(tenant: Tenant, principal: Principal = ADMIN) -> list[str]:
    result = tenant.read_sync(lambda view: view.page(["Memory"], limit=100), principal)
    assert isinstance(result, list)
    return [str(item.properties["text"]) for item in result]


def test_search_counts_the_use_of_its_hits(tmp_path: Path) -> None:
    """The counts outlast the tenant's closing, also those that were not recorded yet."""
    tenant = open_tenant(tmp_path, usage_gather_ms=3_600_000)
    position = tenant.position
    for text in ("green tea", "black coffee"):
        remember(tenant, text)
    for _ in range(3):
        result = run(tenant, "SEARCH m:Memory MATCHES 'tea' RETURN m", {}, ADA, ReadOptions(at_least=position + 2))
        assert not isinstance(result, Refusal), result
        assert len(result.rows) == 1
    tenant.close()
    tenant = open_tenant(tmp_path)
    query = "MATCH (m:Memory) RETURN m.access_count, m.accessed_at <= datetime() AS past ORDER BY m.text"
    result = run(tenant, query, {}, ADA)
    assert not isinstance(result, Refusal), result
    assert result.rows == [(0, None), (3, True)]
    tenant.close()


def test_rule_forgets_what_its_query_returns(tenant: Tenant) -> None:
    """What its owner may not see stays. The items keep their history, and can be restored."""
    for text, principal, importance in (("um", ADA, 0.1), ("it has a name", ADA, 0.9), ("er", BEN, 0.1)):
        remember(tenant, text, principal, importance)
    before = tenant.position
    assert isinstance(add_rule(tenant, UNUSED), Receipt)
    assert apply_all(tenant) == [1]
    assert texts(tenant) == ["it has a name", "er"]
    record = tenant.record(tenant.position)
    assert record is not None
    reasons = [event.reason for event in record.events if isinstance(event, ItemRetired)]
    assert (record.actor, reasons) == ("memql:retention", ["retention rule: chatter"])
    past = tenant.read_sync(lambda view: view.page(["Memory"], limit=9), ADMIN, ReadOptions(as_of=before))
    assert isinstance(past, list)
    assert len(past) == 3
    assert isinstance(tenant.write_sync(Undo(position=tenant.position), ADMIN), Receipt)
    assert sorted(texts(tenant)) == ["er", "it has a name", "um"]


def test_only_administrators_have_rules_for_everyone(tenant: Tenant) -> None:
    for principal in (ADA, BEN):
        remember(tenant, principal.id, principal)
    refusal = add_rule(tenant, UNUSED, all_owners=True)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "FORBIDDEN"
    receipt = add_rule(tenant, UNUSED)
    assert isinstance(receipt, Receipt)
    refusal = tenant.write_sync(ReviseItem(id=receipt.ids[0], set={"all_owners": True}), ADA)
    assert isinstance(refusal, Refusal)
    assert apply_all(tenant) == [1]
    assert isinstance(add_rule(tenant, UNUSED, ADMIN, all_owners=True), Receipt)
    assert apply_all(tenant) == [1]
    assert texts(tenant) == []


def test_only_the_owner_changes_a_rule(tenant: Tenant) -> None:
    """Others see a rule of the organization, but can't make it forget the owner's private items."""
    properties = {"name": "chatter", "query": "MATCH (m:Memory {text: 'um'}) RETURN m"}
    rule = tenant.write_sync(AddItem(kind="RetentionRule", domain="organization", properties=properties), ADA)
    assert isinstance(rule, Receipt)
    change = ReviseItem(id=rule.ids[0], set={"query": "MATCH (m:Memory) RETURN m"})
    refusal = tenant.write_sync(change, BEN)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "FORBIDDEN"
    assert isinstance(tenant.write_sync(change, ADA), Receipt)


def test_many_items_are_forgotten_in_several_records(tmp_path: Path) -> None:
    tenant = open_tenant(tmp_path, retention_items=4)
    for number in range(10):
        remember(tenant, f"um {number}")
    assert isinstance(add_rule(tenant, UNUSED), Receipt)
    assert apply_all(tenant) == [4, 4, 2]
    tenant.close()


@pytest.mark.parametrize(
    ("query", "code", "place"),
    [
        ("MATCH (m:Memory) RETURN m.txet", "Q102", "line 1, column 27 of `query`"),
        ("MATCH (m:Memory) FORGET m", "INVALID_RULE", "query"),
        ("MATCH (m:Memory) WHERE m.text = $text RETURN m", "INVALID_RULE", "query"),
        ("MATCH (m:Memory) RETURN m.text", "INVALID_RULE", "query"),
        ("", "EMPTY", "query"),
    ],
)
def test_invalid_rules_are_refused(tenant: Tenant, query: str, code: str, place: str) -> None:
    refusal = add_rule(tenant, query)
    assert isinstance(refusal, Refusal)
    assert [(problem.code, problem.place) for problem in refusal.problems] == [(code, place)]


def test_rules_are_applied_in_the_background(tmp_path: Path) -> None:
    """After the interval, also after the tenant was opened again."""
    tenant = open_tenant(tmp_path, retention_interval_ms=1_000)
    remember(tenant, "um")
    assert isinstance(add_rule(tenant, UNUSED), Receipt)
    assert texts(tenant) == ["um"]
    wait_until(lambda: texts(tenant) == [])
    remember(tenant, "er")
    tenant.close()
    tenant = open_tenant(tmp_path, retention_interval_ms=1_000)
    wait_until(lambda: texts(tenant) == [])
    tenant.close()


def test_rule_forgets_fewer_items_at_once_if_too_much_depends_on_them(tmp_path: Path) -> None:
    def talk(key: str, count: int) -> None:
        events = (EventInput(content="Hello.", consolidate=False),) * count
        unwrap(tenant.write_sync(RecordEvents(stream=Reference(key=key), events=events), ADA))

    query = "MATCH (s:Stream) RETURN s"
    with closing(open_tenant(tmp_path, dependent_items=5)) as tenant:
        for key in "abcde":
            talk(key, 2)
        assert len(preview_rule(tenant, query, ADA, all_owners=False).roots) == 5
        add_rule(tenant, query)
        assert apply_all(tenant) == [6, 6, 3]
        talk("too long", 6)
        with pytest.raises(RefusedError, match="dependent_items"):
            apply_all(tenant)
