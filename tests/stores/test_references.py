"""References by key: every field that names an item finds the same one, or refuses the reference.

A tenant has items of each kind under the same keys, each key with another combination of owners and domains. Every
principal refers to every key, with and without an owner or a domain, in each field of commands and reads. The expected
item is computed from the list of items alone. Commands are only previewed, so that all of them see the same tenant.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from engine.database.read import lookup
from engine.database.read.read_view import ReadView
from engine.database.write.decide.decision import Decision
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    AddTask,
    Command,
    CommandRequest,
    Curate,
    DeriveInsight,
    EventInput,
    Link,
    MeetEntity,
    NameEntity,
    NewEntity,
    NewItem,
    OpenStream,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
    SupersedeItem,
)
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.reference_resolution import ReferenceContext
from engine.model.references import Domain, ItemReference
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

ADMIN = Principal("root", admin=True)
CALLERS = (Principal("ann"), Principal("bob"), Principal("helper", owners=frozenset({"ann", "bob"})), ADMIN)

PLACES: Mapping[str, tuple[tuple[str, Domain], ...]] = {
    "nobody": (),
    "ann": (("ann", "user"),),
    "ann's agent": (("ann", "agent"),),
    "ann for all": (("ann", "organization"),),
    "cat": (("cat", "user"),),
    "ann and bob": (("ann", "user"), ("bob", "user")),
    "ann and bob for all": (("ann", "user"), ("bob", "organization")),
    "two for all": (("bob", "organization"), ("cat", "organization")),
    "helper and ann": (("helper", "agent"), ("ann", "user")),
    "root and cat": (("root", "user"), ("cat", "organization")),
}
"""The owners and domains of the items with each key."""

QUALIFIERS: tuple[Mapping[str, Any], ...] = (
    {}, {"owner": "ann"}, {"owner": "bob"}, {"owner": "cat"}, {"domain": "user"}, {"domain": "organization"},
    {"owner": "ann", "domain": "organization"},
)  # fmt: skip

CREATE: Mapping[str, Callable[..., NewItem | OpenStream]] = {
    "Stream": lambda key, **fields: OpenStream(name="a stream", external_key=key, **fields),
    "Memory": lambda key, **fields: Remember(text="a memory", external_key=key, **fields),
    "Goal": lambda key, **fields: SetGoal(title="a goal", external_key=key, **fields),
    "Entity": lambda key, **fields: NameEntity(name=key, **fields),
}


@dataclass(frozen=True, slots=True)
class Item:
    id: str
    root: int
    kind: str
    key: str
    owner: str
    domain: str


@dataclass(frozen=True, slots=True)
class World:
    tenant: Tenant
    items: tuple[Item, ...]

    def expected_outcome(
        self, caller: Principal, kind: str, key: str, qualifier: Mapping[str, str], *, is_change: bool
    ) -> str:
        """Return the id of the item to which the reference leads, "absent", or the code of the refusal."""
        matches = [
            item for item in self.items
            if (item.kind, item.key) == (kind, key) and caller.can_see(item.owner, item.domain)
            and qualifier.get("owner", item.owner) == item.owner and qualifier.get("domain", item.domain) == item.domain
        ]  # fmt: skip
        if "owner" not in qualifier:
            own_items = [item for item in matches if item.owner == caller.id]
            shared_items = [item for item in matches if item.domain == "organization"]
            may_be_shared = qualifier.get("domain") == "organization" or (kind == "Entity" and not is_change)
            if own_items or (shared_items and may_be_shared):
                matches = own_items or shared_items
            elif matches:
                return "OTHER_OWNER"
        return "absent" if not matches else matches[0].id if len(matches) == 1 else "AMBIGUOUS"


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    directory: Path = tmp_path_factory.mktemp("references")
    tenant = Tenant.open("t", directory, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    items: list[Item] = []
    for kind, (key, places) in product(CREATE, PLACES.items()):
        for owner, domain in places:
            receipt = tenant.write_sync(CREATE[kind](key, owner=owner, domain=domain), ADMIN)
            assert isinstance(receipt, Receipt), receipt
            items.append(Item(receipt.ids[0], len(items) + 1, kind, key, owner, domain))
    yield World(tenant, tuple(items))
    tenant.close()


# What each field does with the reference


def _target(events: tuple[Event, ...]) -> int:
    """Return the root of the item at the end of the first relation."""
    return next(event.target for event in events if isinstance(event, RelationRecorded))


def _changed(events: tuple[Event, ...]) -> int:
    return next(event.root for event in events if isinstance(event, ItemRecorded | ItemRetired))


def _stream(events: tuple[Event, ...]) -> int:
    return next(event.stream for event in events if isinstance(event, ItemRecorded) and event.kind == "Event")


def _link(reference: ItemReference) -> Command:
    return DeriveInsight(text="x", links=(Link(kind="ABOUT", target=reference),))


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a command: the kinds of its items, a command with a reference in it, and the root of the item to which
    the events of the command lead."""

    kinds: tuple[str, ...]
    build: Callable[[ItemReference], Command]
    find_root: Callable[[tuple[Event, ...]], int]
    is_change: bool = False
    """Whether the item is changed, and not only linked."""
    creates: bool = False
    """Whether an item is created if there is none with the key."""


ITEM_KINDS = ("Memory", "Goal", "Entity")
FIELDS: Mapping[str, Field] = {
    "recordEvents.stream": Field(
        ("Stream",), lambda reference: RecordEvents(stream=reference, events=(EventInput(content="x"),)),
        _stream, is_change=True, creates=True,
    ),
    "links.target": Field(ITEM_KINDS, _link, _target),
    "links.target with newEntity": Field(
        ("Entity",),
        lambda reference: Remember(text="x", links=(Link(kind="MENTIONS", target=reference, new_entity=NewEntity()),)),
        _target, creates=True,
    ),
    "createTask.partOf": Field(("Goal",), lambda reference: AddTask(title="x", part_of=reference), _target),
    "createTask.dependsOn": Field(("Goal",), lambda reference: AddTask(title="x", depends_on=(reference,)), _target),
    "correctItem": Field(
        ITEM_KINDS, lambda reference: ReviseItem(**reference.model_dump(), set={"metadata": {"a": 1}}),
        _changed, is_change=True,
    ),
    "forgetItem": Field(
        ITEM_KINDS, lambda reference: RetireItem(**reference.model_dump()), _changed, is_change=True
    ),
}  # fmt: skip


def preview(tenant: Tenant, command: Command, caller: Principal) -> Decision | Refusal:
    return tenant.committer.preview(CommandRequest(command, caller))


@pytest.mark.parametrize("field_name", FIELDS)
@pytest.mark.slow
def test_fields_of_commands_refer_to_the_same_items(world: World, field_name: str) -> None:
    """Nothing is written into an item of another owner, unless the reference names the owner or the organization."""
    field = FIELDS[field_name]
    outcomes = set()
    for caller, kind, key, qualifier in product(CALLERS, field.kinds, PLACES, QUALIFIERS):
        reference = ItemReference(key=key, kind=kind, **qualifier)
        expected = world.expected_outcome(caller, kind, key, qualifier, is_change=field.is_change)
        case = (field_name, caller.id, reference)
        decision = preview(world.tenant, field.build(reference), caller)
        outcomes.add(expected if expected.isupper() or expected == "absent" else "found")
        if isinstance(decision, Refusal):
            (problem,) = decision.problems
            is_taken = problem.code == "STREAM_EXISTS"  # the owner has the key already, in another domain
            is_unknown = problem.code == "NOT_FOUND"
            assert problem.code == expected or (expected == "absent" and (is_taken or is_unknown)), (case, problem)
            if expected != "absent":
                assert_lists_visible_items(world, caller, problem.hint)
        elif expected == "absent":
            owner, domain = qualifier.get("owner", caller.id), qualifier.get("domain", "user")
            assert field.creates, case
            created = next(e for e in decision.events if isinstance(e, ItemRecorded) and e.kind == kind)
            assert (created.owner, created.domain) == (owner, domain), case
            assert caller.admin or caller.owns(created.owner), case
        else:
            root = field.find_root(decision.events)
            assert world.items[root - 1].id == expected, case
    assert outcomes == {"found", "absent", "OTHER_OWNER", "AMBIGUOUS"}


def assert_lists_visible_items(world: World, caller: Principal, hint: str) -> None:
    listed_items = [item for item in world.items if item.id in hint]
    assert listed_items, hint
    assert all(caller.can_see(item.owner, item.domain) for item in listed_items), hint


@pytest.mark.slow
def test_reads_refer_to_the_same_items(world: World) -> None:
    """Without an item, a single one is null, and the stream of a filter is refused."""

    def read(view: ReadView) -> str:
        try:
            item = lookup.find_visible_item(view, reference, ReferenceContext("key", (kind,)))
        except RefusedError as error:
            return error.refusal.problems[0].code
        return item.id if item else "absent"

    for caller, kind, key, qualifier in product(CALLERS, CREATE, PLACES, QUALIFIERS):
        reference = ItemReference(key=key, **qualifier)
        expected = world.expected_outcome(caller, kind, key, qualifier, is_change=False)
        # A guess at the owner of another's shared item must not be confirmed. Conversations show theirs.
        if kind != "Stream" and "owner" in qualifier and not caller.can_see(qualifier["owner"], "user"):
            expected = "absent"
        assert world.tenant.read_sync(read, caller) == expected, (caller.id, kind, reference)


def test_other_ends_are_references_too(world: World) -> None:
    """The ends of `link`, and the item that replaces another one."""
    memory = next(item for item in world.items if (item.kind, item.key) == ("Memory", "ann"))
    ann = Principal("ann")
    key = ItemReference(key="ann and bob", kind="Goal")
    for command in (
        Relate(source=key, kind="SUPPORTS", target=memory.id),
        Relate(source=memory.id, kind="SUPPORTS", target=key),
        SupersedeItem(id=memory.id, by=key),
    ):
        decision = preview(world.tenant, command, ann)
        assert isinstance(decision, Decision), decision
        relation = next(event for event in decision.events if isinstance(event, RelationRecorded))
        goal = next(item for item in world.items if (item.kind, item.key, item.owner) == ("Goal", "ann and bob", "ann"))
        assert {relation.source, relation.target} == {memory.root, goal.root}


def test_statements_change_only_entities_that_they_name(world: World) -> None:
    """A MemQL pattern with the name alone links an entity of the organization, but doesn't change it."""
    for caller, key, qualifier in product(CALLERS, PLACES, QUALIFIERS):
        expected = world.expected_outcome(caller, "Entity", key, qualifier, is_change=False)
        command = MeetEntity(entity=NameEntity(name=key, category="new", **qualifier))
        statement = Curate(statement="x", read_at=0, read=(), steps=(command,))
        outcome = preview(world.tenant, statement, caller)
        owners = {item.id: item.owner for item in world.items}
        if isinstance(outcome, Refusal):
            code = outcome.problems[0].code
            is_foreign = code == "OTHER_OWNER" and not qualifier and owners.get(expected) != caller.id
            assert code in (expected, "NOT_FOUND") or is_foreign, (caller.id, command, outcome)
            continue
        entity = next(event for event in outcome.events if isinstance(event, ItemRecorded))
        assert entity.id == expected or (expected == "absent" and entity.version == 1), (caller.id, command)
        assert entity.owner == caller.id or qualifier, (caller.id, command)
