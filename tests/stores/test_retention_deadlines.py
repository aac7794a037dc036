"""Rules that erase after a period of grace, the settings of a tenant, and the estimate of importance."""

from contextlib import closing

import pytest

from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.lifecycle.retention.rules import rule_principal
from engine.memory.lifecycle.retention.templates import find_template
from engine.memory.lifecycle.retention.worker import DEADLINE_MARKER, apply_rules
from engine.model.catalog_commands import ConfigureTenant
from engine.model.commands import (
    AddItem,
    EraseItem,
    EventInput,
    RecordAnswer,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
    Undo,
)
from engine.model.principal import Principal
from engine.model.references import Reference
from engine.runtime.refusals import unwrap
from engine.tenant.closed_tenants import ClosedTenantVisitor
from engine.tenant.registry import TenantRegistry
from engine.text.time_expressions import DAY
from memql.types.values import iso
from tests.harness.fake_clock import ManualClock
from tests.harness.waiting import wait_until

ADA, ADMIN = Principal("usr_ada"), Principal("root", admin=True)
CURATOR = Principal("usr_ada", has_erase_scope=True)


@pytest.fixture
def registry(tmp_path):
    with closing(
        TenantRegistry(
            tmp_path,
            Environment(ManualClock(), Limits(erased_items=2, retention_items=3), consolidate=True),
        )
    ) as registry:
        yield registry


@pytest.fixture
def tenant(registry):
    with registry.use("acme") as tenant:
        yield tenant


def write(tenant, command, principal=CURATOR):
    return next(iter(unwrap(tenant.write_sync(command, principal)).ids), None)


def erasing_rule(days=7, query="MATCH (m:Memory) RETURN m"):
    return AddItem(kind="RetentionRule", properties={"query": query, "erase_after_days": days})


def pass_days(tenant, days):
    tenant.clock.time += days * DAY + 1000  # While the clock stands still, each record is a microsecond ahead of it.
    apply_rules(tenant, lambda: False)


def states(tenant, *ids):
    with tenant.read_view(ADMIN) as view:
        items = [view.history(id_)[-1] for id_ in ids]
    return ["erased" if item.erased else "forgotten" if item.retired else "current" for item in items]


def test_rule_erases_only_what_it_forgot_and_only_after_the_grace(tenant):
    rule = write(tenant, erasing_rule())
    by_hand, *ids = [write(tenant, Remember(text=f"note {number}")) for number in range(6)]
    private = write(tenant, Remember(text="not hers"), Principal("usr_ben"))
    write(tenant, RetireItem(id=by_hand, reason=f"retention rule: x (to be erased by {rule})"))
    pass_days(tenant, 0)
    late = write(tenant, Remember(text="later"))
    pass_days(tenant, 6)
    assert states(tenant, *ids) == ["forgotten"] * 5
    pass_days(tenant, 2)
    assert states(tenant, *ids) == ["erased"] * 5  # More than fit into one erasure.
    assert states(tenant, by_hand, late, private) == ["forgotten", "forgotten", "current"]
    write(tenant, RetireItem(id=rule))
    pass_days(tenant, 30)
    assert states(tenant, late) == ["forgotten"]
    assert not (tenant.directory / DEADLINE_MARKER).exists()


CHATS = find_template("chats").create_query({"days": 30})


def say(tenant, principal=CURATOR, **fields):
    events = (EventInput(content="Hello.", consolidate=False, **fields),)
    ids = unwrap(tenant.write_sync(RecordEvents(stream=Reference(key="talk"), events=events), principal)).ids
    return next(id_ for id_ in ids if id_.startswith("evt_"))


def test_chats_that_ended_earlier_are_erased_on_the_same_day_as_the_others(tenant):
    write(tenant, erasing_rule(query=CHATS))
    plain, restored, *forgotten = [say(tenant) for _ in range(8)]
    expired = say(tenant, valid_to=iso(tenant.clock.now() + DAY))
    private = say(tenant, Principal("usr_ben"))
    pass_days(tenant, 10)
    younger = say(tenant)
    for id_ in (*forgotten, private, younger, restored):
        write(tenant, RetireItem(id=id_), ADMIN)
    with tenant.read_view(ADMIN) as view:
        position = view.history(restored)[-1].died
    pass_days(tenant, 20)
    pass_days(tenant, 6)
    assert "erased" not in states(tenant, plain, expired, *forgotten)
    write(tenant, Undo(position=position), ADMIN)
    pass_days(tenant, 1)
    assert states(tenant, plain, expired, *forgotten) == ["erased"] * 8
    assert states(tenant, private, younger, restored) == ["forgotten"] * 3
    pass_days(tenant, 10)
    assert states(tenant, private, younger, restored) == ["forgotten", "erased", "erased"]


def test_answers_without_a_message_are_erased_as_chats(tenant):
    """They were given nothing, so no erasure of another item reaches their question."""

    def answer():
        return write(tenant, RecordAnswer(question="What cures gout?", content="Rest."))

    write(tenant, erasing_rule(query=CHATS))
    plain, forgotten = answer(), answer()
    write(tenant, RetireItem(id=forgotten))
    pass_days(tenant, 10)
    younger = answer()
    pass_days(tenant, 20)
    assert states(tenant, plain, forgotten, younger) == ["forgotten", "forgotten", "current"]
    pass_days(tenant, 7)
    assert states(tenant, plain, forgotten, younger) == ["erased", "erased", "current"]


def test_name_of_a_rule_does_not_hand_its_items_to_one_that_erases(tenant):
    rule = write(tenant, erasing_rule(query=CHATS))
    memory = write(tenant, Remember(text="of everybody", domain="organization"))
    properties = {"name": f"old (to be erased by {rule})", "query": "MATCH (m:Memory) RETURN m"}
    write(tenant, AddItem(kind="RetentionRule", properties=properties), Principal("usr_ben"))
    pass_days(tenant, 0)
    pass_days(tenant, 8)
    assert states(tenant, memory) == ["forgotten"]


@pytest.mark.parametrize("is_changed", [False, True])
def test_new_or_changed_rule_erases_nothing_before_its_grace_is_over(tenant, is_changed):
    rule = write(tenant, erasing_rule(query="MATCH (e:Event) WHERE e.role = 'tool' RETURN e"))
    event = say(tenant)
    write(tenant, RetireItem(id=event))
    pass_days(tenant, 100)
    write(tenant, ReviseItem(id=rule, set={"query": CHATS}) if is_changed else erasing_rule(query=CHATS))
    pass_days(tenant, 6)
    assert states(tenant, event) == ["forgotten"]
    pass_days(tenant, 1)
    assert states(tenant, event) == ["erased"]


def test_query_that_fails_on_the_history_holds_up_no_other_erasure(tenant):
    failing, plain = say(tenant, role="tool"), say(tenant, role="assistant")
    write(tenant, RetireItem(id=failing))
    write(tenant, erasing_rule(query="MATCH (e:Event) WHERE 10 / (size(e.role) - 4) > 0 RETURN e"))
    pass_days(tenant, 0)
    pass_days(tenant, 8)
    assert states(tenant, failing, plain) == ["forgotten", "erased"]


def test_item_that_was_brought_back_is_not_erased(tenant):
    write(tenant, erasing_rule(query="MATCH (m:Memory) WHERE m.importance IS NULL RETURN m"))
    kept = write(tenant, Remember(text="keep me"))
    pass_days(tenant, 0)
    with tenant.read_view(ADMIN) as view:
        position = view.history(kept)[-1].died
    write(tenant, Undo(position=position), ADMIN)
    write(tenant, ReviseItem(id=kept, set={"importance": 1.0}))
    pass_days(tenant, 30)
    assert states(tenant, kept) == ["current"]
    for id_ in (kept, say(tenant, valid_to="2999-01-01T00:00:00Z")):  # As if the undo had come during a run.
        refusal = tenant.write_sync(EraseItem(ids=(id_,)), rule_principal(ADMIN.id, all_owners=True))
        assert refusal.problems[0].code == "NOT_FORGOTTEN"


def test_deadlines_need_permission_and_a_sensible_period(tenant):
    rule = write(tenant, erasing_rule())
    for command, principal, code in (
        (erasing_rule(), ADA, "FORBIDDEN"),
        (ReviseItem(id=rule, set={"query": "MATCH (e:Event) RETURN e"}), ADA, "FORBIDDEN"),
        (erasing_rule(0), ADMIN, "INVALID_VALUE"),
        (ConfigureTenant(default_ttl_days=1), CURATOR, "FORBIDDEN"),
        (ConfigureTenant(default_ttl_days=-1), ADMIN, "INVALID_VALUE"),
    ):
        assert tenant.write_sync(command, principal).problems[0].code == code


def test_time_to_live_is_for_new_items_without_an_end(tenant):
    earlier = write(tenant, Remember(text="earlier"))
    pass_days(tenant, 1)
    write(tenant, ConfigureTenant(default_ttl_days=30), ADMIN)
    new = write(tenant, Remember(text="new"))
    with_end = write(tenant, Remember(text="its own end", valid_to="2999-01-01T00:00:00Z"))
    instruction = write(tenant, Remember(text="Keep dates.", owner="memql:consolidation", domain="agent"), ADMIN)
    pass_days(tenant, 29)
    write(tenant, ConfigureTenant(activation_half_life_days=7), ADMIN)
    assert states(tenant, new) == ["current"]
    pass_days(tenant, 2)
    assert states(tenant, new, earlier, with_end, instruction) == ["forgotten", "current", "current", "current"]


def test_closed_tenant_keeps_its_deadlines(registry):
    with registry.use("acme") as tenant:
        write(tenant, ConfigureTenant(default_ttl_days=1), ADMIN)
        memory = write(tenant, Remember(text="brief"))
    registry.create("other")
    registry.close_unused(lambda tenant: True)
    assert registry.open_names() == []
    tenant.clock.time += 2 * DAY
    with closing(ClosedTenantVisitor(registry, 0.01)):
        wait_until(lambda: registry.is_open("acme"))
        with registry.use("acme") as tenant:
            wait_until(lambda: states(tenant, memory) == ["forgotten"])
    assert not registry.is_open("other")


def test_importance_that_was_set_is_not_estimated(tenant):
    write(tenant, Remember(text="I am allergic to nuts.", importance=0.25))
    result = unwrap(run(tenant, "MATCH (m:Memory) RETURN estimated_importance(m), importance_reasons(m)", {}, ADA))
    assert list(result.rows[0]) == [0.25, ["its importance was set (0.25)"]]


def test_importance_of_a_memory_that_the_statement_creates(tenant):
    query = "CREATE (m:Memory {text: 'I am allergic to nuts.'}) SET m.importance = estimated_importance(m)"
    assert unwrap(run(tenant, f"{query} RETURN m.importance", {}, ADA)).rows[0][0] > 0.3
