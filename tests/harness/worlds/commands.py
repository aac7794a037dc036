"""Generate random commands for property-based tests.

Hypothesis chooses the numbers from which they are made, and can shrink them. The commands refer to existing items.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from hypothesis import strategies as st

from engine.model.catalog_commands import DeclareProperty, DeclareRelationKind
from engine.model.commands import (
    AddItem,
    AddTask,
    Command,
    Curate,
    Embedding,
    EraseItem,
    EventInput,
    FoldState,
    Link,
    MeetEntity,
    NameEntity,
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
    Undo,
)
from engine.model.principal import Principal
from engine.model.references import Domain
from tests.harness.stored_kinds import DeclareKind

WORDS = ("tea", "coffee", "river", "stone", "paper", "lamp", "winter", "garden")
PEOPLE = (Principal("usr_ada"), Principal("usr_bo"), Principal("agt_c", owners=frozenset({"usr_bo"})))
ADMIN = Principal("usr_root", admin=True)
DOMAINS: tuple[Domain, ...] = ("agent", "user", "organization")
RELATION_KINDS = ("ABOUT", "SIMILAR_TO", "DERIVED_FROM", "DEPENDS_ON", "CITES", "SAME_AS")
EPOCH = datetime(2024, 1, 1, tzinfo=UTC)

Step = tuple[int, int, int, int]
"""The kind of command, the index of the principal, and two numbers that select items and values."""

STEPS = st.lists(
    st.tuples(st.integers(0, 99), st.integers(0, 2), st.integers(0, 10_000), st.integers(0, 10_000)),
    min_size=1,
    max_size=40,
)


class CommandGenerator:
    """Converts steps to commands that refer to the items and relations created so far."""

    def __init__(self, *, with_erasures: bool = True) -> None:
        self.items: list[str] = []
        self.relations: list[str] = []
        self.write_count = 0
        self._with_erasures = with_erasures

    def create_command(self, step: Step) -> tuple[Command, Principal]:
        """Write the command with `write_any`, since it may declare a kind."""
        choice, principal_index, a, b = step
        principal = PEOPLE[principal_index]
        return self._create_command(choice, a, b), principal

    def add_ids(self, command: Command, ids: Sequence[str]) -> None:
        self.write_count += 1
        for id_ in ids:
            existing_ids = self.relations if id_.startswith("rel_") else self.items
            if id_ not in existing_ids:
                existing_ids.append(id_)

    def _create_command(self, choice: int, a: int, b: int) -> Command:
        text = f"{_word(a)} {_word(a // 8)} {_word(b)}"
        item = self.items[a % len(self.items)] if self.items else None
        other_item = self.items[b % len(self.items)] if self.items else None
        if choice < 4 and self.write_count:
            return Undo(position=self.write_count - a % min(self.write_count, 4))
        if choice < 20 or item is None or other_item is None:
            events = tuple(
                EventInput(
                    content=f"{text} {n}",
                    author=_word(b) if a % 5 else None,
                    external_key=f"k{(a + n) % 50}" if a % 3 else None,
                    payload=text if b % 7 == 0 else None,
                )
                for n in range(1 + b % 3)
            )
            return RecordEvents(stream=f"s{b % 2}", domain=DOMAINS[a % 3], events=events)
        if choice < 27:
            return self._create_statement(text, a, b, item, other_item)
        if choice < 40:
            has_valid_time = a % 4 == 0
            return Remember(
                text=text, author=_word(a) if b % 5 == 0 else None, domain=DOMAINS[b % 3],
                importance=(a % 11) / 10, embedding=_vector(a, b),
                external_key=f"m{b % 3}" if a % 3 == 0 else None, on_existing_key="replace" if a % 6 == 0 else "fail",
                links=(Link(kind="DERIVED_FROM", target=other_item),) if b % 2 else (),
                valid_from=EPOCH + timedelta(days=b % 400) if has_valid_time else None,
                valid_to=EPOCH + timedelta(days=b % 400 + 1 + a % 5) if has_valid_time else None,
            )  # fmt: skip
        if choice < 44:
            return NameEntity(name=_word(a), aliases=(_word(b),), domain=DOMAINS[b % 3])
        if choice < 48:
            return SetGoal(title=text, priority=b % 5, domain=DOMAINS[a % 3], due_at=_day(a))
        if choice < 52:
            return AddTask(title=text, depends_on=(other_item,) if a % 2 else ())
        if choice < 64:
            changes: dict[str, object] = {"metadata": {"n": b}} if b % 3 else {"metadata": None, "external_key": None}
            if item.startswith("mem_"):
                changes = {"text": text} if b % 2 else {"importance": (b % 11) / 10}
            return ReviseItem(id=item, set=changes, embedding=_vector(b, a) if a % 2 else None)
        if choice < 78:
            return Relate(
                source=item, kind=RELATION_KINDS[b % len(RELATION_KINDS)], target=other_item, weight=(a % 100) / 100
            )
        if choice < 82 and self.relations:
            return ReviseRelation(id=self.relations[a % len(self.relations)], weight=(b % 100) / 100)
        if choice < 85 and self.relations:
            return RetireRelation(id=self.relations[b % len(self.relations)])
        if choice < 89:
            return RetireItem(id=item)
        if choice < 92:
            return SupersedeItem(id=item, by=other_item)
        if choice < 94 and self._with_erasures:
            return EraseItem(id=item)
        if choice < 96:
            return FoldState(items=(StateInput(id=item, set={"rank": b / 7}, add={"access_count": 1}),))
        if choice < 97:
            return DeclareProperty(kind="Memory", name=f"p{b % 3}", type=("integer", "string", "boolean")[b % 3])
        if choice < 98:
            return DeclareRelationKind(name="CITES")
        if choice < 99:
            return AddItem(kind="Paper", properties={"title": text, "year": b})
        return DeclareKind(name="Paper", text="title", properties={"title": "string", "year": "integer"})

    def _create_statement(self, text: str, a: int, b: int, item: str, other_item: str) -> Curate:
        """Create a write statement with several steps that refer to each other."""
        entity = NameEntity(name=_word(a), domain=DOMAINS[b % 3], category=_word(b) if b % 2 else None)
        relation = self.relations[a % len(self.relations)] if self.relations and a % 2 else "@2"
        steps: list[Command] = [
            MeetEntity(entity=entity),
            Remember(text=text, embedding=_vector(a, b), reason=text,
                     links=(Link(kind="DERIVED_FROM", target=other_item),) if b % 2 else ()),
            Relate(source="@1", kind=RELATION_KINDS[b % len(RELATION_KINDS)], target="@0", reason=text),
            ReviseItem(id="@1", set={"importance": (b % 11) / 10}, reason=text),
            MeetEntity(entity=entity.model_copy(update={"aliases": (_word(a + 1),)})),
            ReviseRelation(id=relation, weight=(b % 100) / 100),
            Relate(source=item, kind=RELATION_KINDS[a % len(RELATION_KINDS)], target="@1"),
            SupersedeItem(id=item, by="@1") if a % 5 else RetireItem(id="@1"),
            RetireRelation(id=relation),
        ]  # fmt: skip
        return Curate(statement=text, read_at=0, read=(), steps=tuple(steps[: 3 + a % 7]))


def _word(n: int) -> str:
    return WORDS[n % len(WORDS)]


def _day(n: int) -> datetime:
    return EPOCH + timedelta(days=n % 400)


def _vector(a: int, b: int) -> Embedding:
    return Embedding(model="toy", vector=(1.0 + a % 7, float(b % 5), float((a + b) % 3), 0.5))
