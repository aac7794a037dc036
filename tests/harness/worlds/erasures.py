"""Random tenants for tests of erasure: every text has words of its own, and the world knows who holds them.

Events are consolidated into memories and entities. Other items are written directly, from sources, or by statements
that also write entities and relations. What an erasure must remove and leave is computed here from the words alone.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from engine.database.journal.recovery import verify_journal
from engine.database.query.queries import QueryResult, run
from engine.database.read import audit_log
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import SetCatalog
from engine.model.commands import (
    Command,
    DeriveInsight,
    EraseItem,
    EventInput,
    Link,
    OpenStream,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.hash_embedder import HashEmbedder

ADA, ADMIN = Principal("usr_ada"), Principal("usr_root", admin=True)
_SYLLABLES = tuple(f"{first}{second}" for first in "bdfgklmnprtvz" for second in "aeiou")


@dataclass(frozen=True, slots=True)
class Source:
    """An item that somebody wrote: all words that came with it, and the items from which it was derived."""

    id: str
    words: frozenset[str]
    sources: frozenset[str] = frozenset()


@dataclass(slots=True)
class ErasureWorld:
    """A tenant in `directory` that is filled by `fill`. `events` are those of each stream, `authors` the events of each
    author."""

    directory: Path
    rng: random.Random
    tenant: Tenant = field(init=False)
    sources: dict[str, Source] = field(default_factory=dict)
    relation_words: list[tuple[str, str, str]] = field(default_factory=list)
    """Relations that somebody made: the ids of both ends, and a word in the relation."""
    events: dict[str, list[str]] = field(default_factory=dict)
    authors: dict[str, str] = field(default_factory=dict)
    places: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.open()
        self.write(SetCatalog(open=True), ADMIN)

    def open(self) -> None:
        limits = Limits(
            consolidation_gather_ms=0, text_commit_ms=0, graph_gather_ms=0, wait_ms=60_000, small_tenant_items=0,
            erased_items=self.rng.choice((1, 3, 2_000)),
        )  # fmt: skip
        environment = Environment(SystemClock(), limits, embedder=HashEmbedder(), consolidate=True)
        tenant = Tenant.open("t", self.directory, environment)
        assert isinstance(tenant, Tenant), tenant
        self.tenant = tenant

    def reopen(self) -> None:
        self.tenant.close()
        self.open()

    def write(self, command: Command, principal: Principal = ADA) -> tuple[str, ...]:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt.ids

    # Filling

    def fill(self, steps: int) -> None:
        for _ in range(steps):
            self.rng.choice((self._record_events, self._record_events, self._write_item, self._write_statement))()
            self._wait_for_memories()
            if self.rng.random() < 0.5:
                self._change_something()

    def _wait_for_memories(self) -> None:
        position = self.tenant.read_sync(
            lambda view: view.position, ADMIN, ReadOptions(wait_for_memories=True, stores=("texts",))
        )
        assert isinstance(position, int), position

    def _word(self) -> str:
        """Return a word that occurs nowhere else, and that stemming doesn't change."""
        return "".join(self.rng.choices(_SYLLABLES, k=5)) + "x"

    def _place(self) -> str:
        """Return the name of a place, often a known one."""
        if not self.places or self.rng.random() < 0.5:
            self.places.append(self._word().title())
        return self.rng.choice(self.places)

    def _add_source(self, id_: str, *words: str, sources: frozenset[str] = frozenset()) -> None:
        self.sources[id_] = Source(id_, frozenset(words), sources)

    def _record_events(self) -> None:
        name = self._word()
        (stream,) = self.write(OpenStream(name=name))
        self._add_source(stream, name)
        events, words = [], []
        for _ in range(self.rng.randrange(1, 4)):
            word, key, author, place = self._word(), self._word(), self._word().title(), self._place()
            content = f"We call it {word} and live near {place} Lane since then."
            events.append(EventInput(content=content, author=author, external_key=key, metadata={"note": word}))
            words.append((word, key, author, place))
        self.events[stream] = list(self.write(RecordEvents(stream=stream, events=tuple(events))))
        for id_, event_words in zip(self.events[stream], words, strict=True):
            self._add_source(id_, *event_words)
            self.authors[event_words[2]] = id_

    def _choose_sources(self) -> frozenset[str]:
        """Return some items from which another one is derived: none, one or two."""
        candidates = [id_ for id_ in self.sources if not id_.startswith("str_")]
        return frozenset(self.rng.sample(candidates, min(len(candidates), self.rng.randrange(3))))

    def _write_item(self) -> None:
        word, reason, sources = self._word(), self._word(), self._choose_sources()
        links = tuple(Link(kind="DERIVED_FROM", target=id_) for id_ in sources)
        text = f"It is {word}."
        command = self.rng.choice(
            (
                Remember(text=text, reason=reason, links=links, external_key=f"key {word}"),
                DeriveInsight(text=text, reason=reason, links=links, tags=(word,)),
                SetGoal(title=text, reason=reason, links=links, labels=(word,)),
            )
        )
        self._add_source(self.write(command)[0], word, reason, sources=sources)

    def _write_statement(self) -> None:
        """Remember something about a place, give the place another name, and put it beside another one."""
        word, note, other_note, alias = (self._word() for _ in range(4))
        place, other_place, sources = self._place(), self._place(), self._choose_sources()
        statement = (
            f"REMEMBER (m:Memory {{text: 'It is {word}'}})-[:ABOUT {{note: '{note}'}}]->"
            f"(e:Entity {{name: '{place} Lane', aliases: ['{alias}']}}), "
            f"(e)-[:BESIDE {{note: '{other_note}'}}]->(w:Entity {{name: '{other_place} Lane'}}) "
            "FROM $sources RETURN m.id"
        )
        options = ReadOptions(at_least=self.tenant.position)
        result = run(self.tenant, statement, {"sources": sorted(sources)}, ADA, options)
        assert isinstance(result, QueryResult), result
        words = (word, note, other_note, alias, place, other_place)
        self._add_source(result.rows[0][0], *words, sources=sources)

    def _change_something(self) -> None:
        """Correct, retire, supersede or link an item, with a word in the reason."""
        items = [id_ for id_ in self.sources if not id_.startswith(("str_", "evt_"))]
        if len(items) < 2:
            return
        (item, other), word = self.rng.sample(items, 2), self._word()
        commands: tuple[Command, ...] = (
            ReviseItem(id=item, set={"note": word}, reason=word),
            RetireItem(id=item, reason=word),
            SupersedeItem(id=item, by=other, reason=word),
            Relate(source=item, kind="SUPPORTS", target=other, properties={"note": word}, reason=word),
        )
        command = self.rng.choice(commands)
        if not isinstance(self.tenant.write_sync(command, ADA), Receipt):  # one of them was retired before
            return
        if isinstance(command, Relate):
            self.relation_words.append((item, other, word))
        else:
            self.sources[item] = replace(self.sources[item], words=self.sources[item].words | {word})

    # Erasing

    def choose_erasure(self) -> tuple[EraseItem, frozenset[str]]:
        """Return a command that erases something, and the items that it selects."""
        if self.authors and self.rng.random() < 0.2:
            author = self.rng.choice(list(self.authors))
            return EraseItem(author=author), frozenset({self.authors[author]})
        ids = self.rng.sample(list(self.sources), min(len(self.sources), self.rng.randrange(1, 4)))
        return EraseItem(ids=tuple(ids)), frozenset(ids).union(*(self.events.get(id_, ()) for id_ in ids))

    def erase(self, command: EraseItem) -> None:
        """Repeat the command until nothing is left, like the command line does."""
        while self.tenant.plan_erasure(command, ADMIN).erased and self.write(command, ADMIN):
            if self.rng.random() < 0.2:
                self.reopen()

    def remaining_sources(self, selected: frozenset[str]) -> dict[str, Source]:
        """Return the sources that stay when the selected ones are erased."""
        erased = set(selected)
        while True:
            derived = {
                id_ for id_, source in self.sources.items() if source.sources and source.sources <= erased
            } - erased  # fmt: skip
            if not derived:
                return {id_: source for id_, source in self.sources.items() if id_ not in erased}
            erased |= derived


# Reading


def read_everything(tenant: Tenant) -> str:
    """Return all text that can be read from a tenant, at any position."""
    texts: list[str] = []

    def read(view: ReadView) -> None:
        scope = view.scope
        texts.extend(map(repr, view.items(range(1, scope.count))))
        texts.extend(map(repr, view.relations(range(1, view.adjacency.count))))
        positions = audit_log.find_positions(view)
        assert not isinstance(positions, Exception)
        texts.extend(map(repr, audit_log.read_entries(view, positions.tolist())))  # type: ignore[union-attr]
        texts.append(repr(sorted(scope.columns.codes)))

    assert tenant.read_sync(read, ADMIN, ReadOptions(valid_at=None)) is None
    position = 0
    while records := tenant.record_feed.read_records(position):
        texts.extend(map(repr, records))
        position = records[-1].position
    texts.append(repr(tenant.stores.texts.dump()))
    texts.append(repr(tenant.stores.graph.dump()))
    return "\n".join(texts).casefold()


def entity_names(tenant: Tenant) -> dict[str, set[str]]:
    """Return the names of all entities by id."""
    items = tenant.read_sync(lambda view: view.page(["Entity"], limit=1_000), ADMIN, ReadOptions(valid_at=None))
    assert isinstance(items, list), items
    return {item.id: set(_names(item)) for item in items}


def _names(entity: ItemState) -> Iterator[str]:
    name, aliases = entity.properties.get("name"), entity.properties.get("aliases")
    yield from (each for each in (name, *(aliases if isinstance(aliases, list) else ())) if isinstance(each, str))


def check_erasure(directory: Path, seed: int) -> int:
    """Fill a tenant, erase something, and check what remains. Return the number of erased words.

    No file and no read has a word that only erased items had. Items with other sources are unchanged, and so are the
    names of entities that remaining items mention.
    """
    rng = random.Random(seed)
    world = ErasureWorld(directory, rng)
    world.fill(rng.randrange(2, 9))
    all_words = {word for source in world.sources.values() for word in source.words}
    all_words |= {word for _, _, word in world.relation_words}
    command, selected = world.choose_erasure()
    remaining = world.remaining_sources(selected)
    remaining_words = {word for source in remaining.values() for word in source.words}
    remaining_words |= {word for *ends, word in world.relation_words if remaining.keys() >= set(ends)}
    erased_words = {word.casefold() for word in all_words - remaining_words}
    items_before, names_before = _items(world.tenant, remaining), entity_names(world.tenant)

    world.erase(command)
    assert world.tenant.wait_until_purged()
    assert _items(world.tenant, remaining) == items_before
    names_after = entity_names(world.tenant)
    for id_, names in names_before.items():
        expected_names = {name for name in names if name.partition(" ")[0] in remaining_words}
        assert names_after.get(id_, set()) == expected_names, (
            id_,
            names,
            names_after.get(id_),
            expected_names,
            command,
        )
    text = read_everything(world.tenant)
    assert not [word for word in erased_words if word in text]
    repeated = world.tenant.write_sync(command, ADMIN)
    if command.author:
        # The name is gone too, so nothing tells it from a mistyped one.
        assert [problem.code for problem in repeated.problems] == ["NOTHING_SELECTED"]
    else:
        assert repeated.ids == ()
    world.tenant.close()
    for path in directory.rglob("*"):
        content = path.read_bytes().lower() if path.is_file() else b""
        assert not [word for word in erased_words if word.encode() in content], path
    verification = verify_journal(directory)
    assert verification.is_intact
    assert verification.is_index_valid
    return len(erased_words)


def _items(tenant: Tenant, ids: dict[str, Source]) -> list[ItemState]:
    """Return all versions of these items."""

    def read(view: ReadView) -> list[ItemState]:
        return [version for id_ in ids for version in view.history(id_)]

    versions = tenant.read_sync(read, ADMIN, ReadOptions(valid_at=None))
    assert isinstance(versions, list)
    return versions
