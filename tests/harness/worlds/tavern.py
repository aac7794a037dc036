"""The tenant of the cases: a few evenings of conversation about tea, short enough that a reader can verify every
result."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from engine.database.query.result import PathState
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel
from engine.model.commands import (
    AddTask,
    Command,
    DeriveInsight,
    EventInput,
    FoldState,
    Link,
    NameEntity,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
    StateInput,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.references import Domain
from engine.model.state import ItemState, RelationState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.types.values import iso, micros
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS

ADA, BO, ADMIN = Principal("usr_ada"), Principal("usr_bo"), Principal("usr_root", admin=True)


class Tavern:
    """An open tenant with this content. `ids` and `times` map the names that the cases use to ids and times."""

    def __init__(self, directory: Path) -> None:
        limits = Limits(text_commit_ms=0, graph_gather_ms=0)
        tenant = Tenant.open("tavern", directory, Environment(SystemClock(), limits, embedder=HashEmbedder()))
        assert isinstance(tenant, Tenant)
        self.tenant = tenant
        self.ids: dict[str, str] = {}
        self.times: dict[str, str] = {}
        self._write_people()
        self._write_conversation()
        self._write_memories()
        self._write_tasks()
        self._write_changes()
        assert self.tenant.wait_for_stores(MAX_SECONDS)

    def write(self, command: Command, *names: str, principal: Principal = ADA) -> None:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        ids = [id_ for id_ in receipt.ids if not id_.startswith("rel_")]
        self.ids.update(zip(names, ids, strict=False))

    def _write_people(self) -> None:
        shared: Domain = "organization"
        self.write(NameEntity(name="Ada", category="person", aliases=("the guest",), domain=shared), "ada")
        self.write(NameEntity(name="Bo", category="person", domain=shared), "bo")
        self.write(NameEntity(name="Darjeeling", category="tea", domain=shared), "darjeeling")

    def _write_conversation(self) -> None:
        messages = (
            ("I take my tea without milk", "Ada", 10),
            ("We are out of Darjeeling", "Bo", 11),
            ("Then bring me coffee", "Ada", 12),
        )
        events = tuple(
            EventInput(
                content=content, author=author, role="user", external_key=f"e{number}", occurred_at=_evening(day)
            )
            for number, (content, author, day) in enumerate(messages, 1)
        )
        self.write(RecordEvents(stream="evening", events=events, domain="organization"), "e1", "e2", "e3")

    def _write_memories(self) -> None:
        self._write_memory("m1", "Ada takes her tea without milk", "taste", 0.9, 10, "e1", ("ada",))
        self._write_memory("m2", "There is no Darjeeling left", "stock", 0.4, 11, "e2", ("darjeeling",))
        self._write_memory("m3", "Ada drinks coffee when the tea is out", "taste", 0.7, 12, "e3", ("ada", "darjeeling"))
        self._write_memory("m4", "Bo keeps the spare key", None, None, 13, None, ("bo",), principal=BO, domain="user")
        insight = DeriveInsight(
            text="Ada likes her drinks plain", confidence=0.6, domain="organization",
            links=tuple(Link(kind="DERIVED_FROM", target=self.ids[memory]) for memory in ("m1", "m3")),
        )  # fmt: skip
        self.write(insight, "i1")
        for source, target, weight in (("m1", "m3", 0.8), ("m2", "m3", 0.5)):
            self.write(Relate(source=self.ids[source], kind="SIMILAR_TO", target=self.ids[target], weight=weight))

    def _write_memory(
        self, name: str, text: str, category: str | None, importance: float | None, day: int, event: str | None,
        mentioned_names: tuple[str, ...], *, principal: Principal = ADA, domain: Domain = "organization",
    ) -> None:  # fmt: skip
        links = tuple(Link(kind="MENTIONS", target=self.ids[entity]) for entity in mentioned_names)
        if event:
            links = (Link(kind="DERIVED_FROM", target=self.ids[event]), *links)
        command = Remember(
            text=text, category=category, importance=importance, valid_from=_evening(day), domain=domain, links=links,
            tags=("drinks",) if category == "taste" else None,
        )  # fmt: skip
        self.write(command, name, principal=principal)

    def _write_tasks(self) -> None:
        self.write(SetGoal(title="Restock the tea", status="active", priority=1, domain="organization"), "goal")
        finished_task = AddTask(
            title="Order Darjeeling", status="done", part_of=self.ids["goal"], priority=2, domain="organization"
        )
        self.write(finished_task, "t1")
        open_task = AddTask(
            title="Clean the shelf", part_of=self.ids["goal"], priority=3, domain="organization",
            due_at=_evening(20), depends_on=(self.ids["t1"],),
        )  # fmt: skip
        self.write(open_task, "t2")

    def _write_changes(self) -> None:
        """Write some changes. The time `before` lies between the first two and the others."""
        self.write(DeclareLabel(label="Pinned"), principal=ADMIN)
        self.write(ReviseItem(id=self.ids["m1"], labels=("Pinned",)))
        self.times["before"] = iso(self.tenant.clock.now())
        self.write(
            ReviseItem(id=self.ids["m2"], set={"text": "The Darjeeling has come", "importance": 0.5}, keep_derived=True)
        )
        self.write(RetireItem(id=self.ids["e3"], keep_derived=True))
        successor = Remember(text="Bo keeps both keys", valid_from=_evening(14), domain="organization")
        self.write(successor, "m5", principal=BO)
        self.write(SupersedeItem(id=self.ids["m4"], by=self.ids["m5"]), principal=BO)
        self.write(FoldState(items=(StateInput(id=self.ids["m1"], add={"access_count": 3}),)), principal=ADMIN)

    @property
    def parameters(self) -> dict[str, Any]:
        """Return the parameters that the cases can use: `$m1` is an id, `$before` a time."""
        return {**self.ids, **self.times, "name": "Ada", "q": "tea without milk", "least": 0.5, "two": 2,
                "words": ["tea", "milk"], "nothing": None}  # fmt: skip

    def format_value(self, value: Any) -> str:
        """Format a value as the cases do: an item by its name in this tenant."""
        names = {id_: name for name, id_ in self.ids.items()}
        match value:
            case ItemState():
                return f"({names.get(value.id, value.kind)})"
            case RelationState():
                return f"[{value.kind} {value.weight:g}]"
            case PathState():
                steps = [f"-{self.format_value(member)}-" for member in value.relations]
                nodes = [self.format_value(node) for node in value.nodes]
                return nodes[0] + "".join(step + node for step, node in zip(steps, nodes[1:], strict=True))
            case list():
                return f"[{', '.join(map(self.format_value, value))}]"
            case dict():
                return f"{{{', '.join(f'{key}: {self.format_value(member)}' for key, member in value.items())}}}"
            case datetime():
                return iso(micros(value))
            case float():
                return f"{value:.6g}" if value % 1 else f"{value:.1f}"
            case str() if value in names:
                return names[value]
            case None | bool():
                return {None: "null", True: "true", False: "false"}[value]
        return str(value)


def _evening(day: int) -> datetime:
    return datetime(2026, 3, day, 18, tzinfo=UTC)
