"""Themes: insights from communities of memories, their evidence, and how they follow what happens to it."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.lifecycle.insights.reconciliation import InsightChange
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.memory.lifecycle.themes.communities import find_communities
from engine.memory.lifecycle.themes.memory_graph import MemoryGraph
from engine.memory.lifecycle.themes.theme_text import find_quotes, informative_words
from engine.memory.lifecycle.themes.theme_title import select_title_phrases
from engine.model.commands import (
    Command,
    Embedding,
    EraseItem,
    EventInput,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
    Undo,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.references import Domain
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import wait_until
from tests.harness.worlds.village import SMALL_TALK, SUBJECTS, tell_stories

INES, BRUNO, ADMIN = Principal("usr_ines"), Principal("usr_bruno"), Principal("root", admin=True)
SUBJECT_OF = {text: subject for subject, texts in SUBJECTS.items() for text in texts}


class ContentEmbedder(HashEmbedder):
    """Embeds only the words that say what a text is about, as a model for meaning does."""

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        return super().embed([" ".join(informative_words(text)) or text for text in texts])


class World:
    """A tenant with memories, whose themes are updated on request."""

    def __init__(self, directory: Path, embedder: Embedder | None, *, consolidate: bool = False, **limits: Any) -> None:
        settings = {"text_commit_ms": 0, "graph_gather_ms": 0} | limits
        self.directory = directory
        environment = Environment(SystemClock(), Limits(**settings), embedder=embedder, consolidate=consolidate)
        tenant = Tenant.open("t", directory, environment)
        assert isinstance(tenant, Tenant), tenant
        self.tenant = tenant
        self.updater = InsightUpdater(tenant, embedder, 20_000)

    def write(self, command: Command, principal: Principal = ADMIN) -> str:
        result = self.tenant.write_sync(command, principal)
        assert isinstance(result, Receipt), result
        return result.ids[0] if result.ids else ""

    def remember(
        self, stories: Iterator[tuple[str, str, Any]], principal: Principal = INES, domain: Domain = "user"
    ) -> dict[str, str]:
        """Write a memory for each story. Return their ids by text."""
        commands = [
            Remember(text=text, author=author, valid_from=time, domain=domain) for author, text, time in stories
        ]
        if embedder := self.tenant.embedder:
            vectors = embedder.embed([command.text for command in commands])
            assert not isinstance(vectors, Refusal)
            commands = [
                command.model_copy(update={"embedding": Embedding(model=embedder.model, vector=vector.tobytes())})
                for command, vector in zip(commands, vectors, strict=True)
            ]
        receipts = self.tenant.write_batch([(command, None) for command in commands], principal)
        return {
            command.text: receipt.ids[0]
            for command, receipt in zip(commands, receipts, strict=True)
            if isinstance(receipt, Receipt)
        }

    def update(self) -> list[InsightChange]:
        return [change for key in self.updater.find_groups() for change in self.updater.update(key)]

    def read(self, query: Callable[[ReadView], Any], principal: Principal = ADMIN) -> Any:
        result = self.tenant.read_sync(query, principal)
        assert not isinstance(result, Refusal), result
        return result

    def themes(self, principal: Principal = ADMIN) -> list[ItemState]:
        themes: list[ItemState] = self.read(lambda view: view.page(["Insight"], limit=100), principal)
        return themes

    def evidence(self, theme: ItemState) -> dict[str, float]:
        """Return the texts that support a theme, with their weights."""

        def query(view: ReadView) -> dict[str, float]:
            steps = view.expand([theme.root], "in", ["SUPPORTS"])
            items = view.last_known_items(steps.ends.tolist())
            return {
                str(item.properties["text"]): relation.weight
                for item, relation in zip(items, view.relations(steps.rows), strict=True)
            }

        evidence: dict[str, float] = self.read(query)
        return evidence


@pytest.fixture
def open_world(tmp_path: Path) -> Iterator[Callable[..., World]]:
    worlds: list[World] = []

    def open_one(embedder: Embedder | None = None, **options: Any) -> World:
        worlds.append(World(tmp_path / str(len(worlds)), embedder, **options))
        return worlds[-1]

    yield open_one
    for each in worlds:
        each.tenant.close()


@pytest.fixture
def world(open_world: Callable[..., World]) -> World:
    return open_world()


def quotes(theme: ItemState) -> list[str]:
    """Return the sentences that the text of a theme quotes."""
    return [line.partition("“")[2].removesuffix("”") for line in str(theme.properties["text"]).splitlines()]


def subjects(themes: Sequence[ItemState]) -> list[str]:
    """Return the subjects of the themes. Each must quote one subject only."""
    result = []
    for theme in themes:
        (subject,) = {SUBJECT_OF[quote] for quote in quotes(theme)}
        result.append(subject)
    return sorted(result)


@pytest.mark.parametrize("embedder", [ContentEmbedder(), None], ids=["vectors", "words"])
def test_themes_are_the_subjects_of_a_conversation(open_world: Callable[..., World], embedder: Embedder | None) -> None:
    world = open_world(embedder)
    world.remember(tell_stories())
    world.update()
    themes = world.themes()
    assert subjects(themes) == sorted(SUBJECTS)
    for theme in themes:
        evidence = world.evidence(theme)
        subject_counts = [SUBJECT_OF.get(text) for text in evidence]
        (subject,) = {SUBJECT_OF[quote] for quote in quotes(theme)}
        assert subject_counts.count(subject) >= 0.8 * len(evidence)
        assert max(evidence.values()) == 1
        assert not set(evidence) & set(SMALL_TALK)
        properties: Mapping[str, Any] = theme.properties
        assert (properties["category"], properties["method"]) == ("theme", "extractive")
        assert sum(properties["monthly_counts"].values()) == properties["memory_count"] >= 5
        assert all(any(tag in quote.casefold() for quote in quotes(theme)) for tag in properties["tags"])


def test_title_has_a_few_words_of_the_quotations(world: World) -> None:
    """So it is erased with their sources."""
    world.remember(tell_stories())
    world.update()
    for theme in world.themes():
        title = str(theme.properties["title"])
        assert subjects([theme])[0] in title.casefold()
        assert len(title.split()) <= 5
        assert all(phrase in " ".join(quotes(theme)).casefold() for phrase in title.casefold().split(" & "))


@pytest.mark.parametrize("habit", ["Btw, {}.", "{} btw.", "Tbh, {}.", "{}, fwiw.", "{} for now."])
def test_a_habit_of_speech_is_no_title(habit: str) -> None:
    clauses = ["we printed the menu", "soup is on the menu", "guests came very late", "it rained all day"]
    texts = dict(enumerate(habit.format(clause) for clause in clauses))
    candidates = [quote for memory, text in texts.items() for quote in find_quotes(memory, text, True)]
    keywords = dict.fromkeys(("btw", "tbh", "fwiw", "now"), 2.0) | {"menu": 1.0}
    assert select_title_phrases(texts, texts, candidates, keywords) == ["menu"]


def test_theme_of_a_chat_quotes_the_user_and_no_code(open_world: Callable[..., World]) -> None:
    world = open_world(None, consolidate=True)
    world.remember(tell_stories())
    messages = [
        ("user", "The payment queue stalled again after the deploy."),
        ("ai", "A payment queue stalls when a queue worker holds the payment lock."),
        (
            "user",
            "I restarted the worker of the payment queue.\n```\nrestart payment queue worker lock now\n```",
        ),
        ("ai", "Each queue worker should release the payment lock."),
        ("user", "payment_queue.lock(worker, payment, queue, stalled, deploy)"),
        ("ai", "The payment queue needs one lock for each worker."),
        ("user", "Our payment queue lost its lock during the night, and nobody was awake to see it."),
    ]
    events = tuple(EventInput(role=role, content=text) for role, text in messages)
    world.write(RecordEvents(stream="chat", events=events), INES)
    world.tenant.read_sync(lambda view: None, ADMIN, ReadOptions(wait_for_memories=True))
    world.update()
    (theme,) = (each for each in world.themes() if "ayment queue" in str(each.properties.get("title")))
    assert sorted(quotes(theme)) == sorted(messages[index][1].splitlines()[0] for index in (0, 2, 6))


def test_unchanged_memories_change_nothing(world: World) -> None:
    world.remember(tell_stories())
    (key,) = world.updater.find_groups()
    position = world.tenant.position
    preview = world.updater.preview(key)
    assert world.tenant.position == position
    assert [(change.action, change.text) for change in world.update()] == [
        (change.action, change.text) for change in preview
    ]
    position = world.tenant.position
    assert world.update() == []
    assert world.tenant.position == position


def test_the_same_memories_give_the_same_themes(open_world: Callable[..., World]) -> None:
    texts = []
    for _ in range(2):
        world = open_world(ContentEmbedder())
        world.remember(tell_stories())
        world.update()
        texts.append([theme.properties["text"] for theme in world.themes()])
    assert texts[0] == texts[1]


def test_a_theme_keeps_its_identity_as_memories_are_added(world: World) -> None:
    world.remember(tell_stories(0, 8))
    world.update()
    before = {theme.id: theme for theme in world.themes()}
    world.remember(tell_stories(8, 10))
    world.update()
    after = {theme.id: theme for theme in world.themes()}
    assert before.keys() == after.keys()
    for id_, theme in after.items():
        assert theme.version > before[id_].version
        assert theme.properties["memory_count"] > before[id_].properties["memory_count"]  # type: ignore[operator]


def test_a_theme_has_the_owner_and_domain_of_its_memories(world: World) -> None:
    world.remember(tell_stories(0, 10), INES)
    world.remember(tell_stories(0, 10), BRUNO)
    world.remember(tell_stories(0, 4), BRUNO, "organization")
    world.remember(tell_stories(4, 10), INES, "organization")
    world.update()
    assert {(theme.owner, theme.domain) for theme in world.themes(INES)} == {
        ("usr_ines", "user"), ("usr_ines", "organization"),
    }  # fmt: skip
    for theme in world.themes():
        for text in world.evidence(theme):
            assert SUBJECT_OF.get(text)

        def owners(view: ReadView, root: int = theme.root) -> set[tuple[str, str]]:
            steps = view.expand([root], "in", ["SUPPORTS"])
            return {(item.owner, item.domain) for item in view.last_known_items(steps.ends.tolist())}

        assert world.read(owners) == {(theme.owner, theme.domain)}


def test_forgotten_evidence_ends_a_theme(world: World) -> None:
    ids = world.remember(tell_stories())
    world.update()
    for text in SUBJECTS["choir"][:7]:
        world.write(RetireItem(id=ids[text], keep_derived=True))
    changes = world.update()
    assert [change.action for change in changes if change.action == "retired"] == ["retired"]
    assert subjects(world.themes()) == ["boat", "greenhouse", "telescope"]


def test_theme_is_forgotten_with_a_memory_that_it_quotes_and_derived_again(world: World) -> None:
    ids = world.remember(tell_stories())
    world.update()
    all_subjects = subjects(world.themes())
    texts = " ".join(str(theme.properties["text"]) for theme in world.themes())
    quoted = next(text for text in SUBJECTS["choir"] if text in texts)
    world.write(RetireItem(id=ids[quoted]))
    position = world.tenant.position
    assert subjects(world.themes()) == ["boat", "greenhouse", "telescope"]
    world.update()
    assert subjects(world.themes()) == all_subjects
    assert not [theme for theme in world.themes() if quoted in theme.properties["text"]]
    world.write(Undo(position=position))
    world.update()
    assert subjects(world.themes()) == all_subjects


def test_erased_words_leave_a_theme(world: World) -> None:
    ids = world.remember(tell_stories())
    world.update()
    (theme,) = (each for each in world.themes() if SUBJECT_OF[quotes(each)[0]] == "choir")
    quote = quotes(theme)[0]
    world.write(EraseItem(id=ids[quote]))
    assert theme.id not in {each.id for each in world.themes()}
    assert world.tenant.wait_until_purged()
    assert find_in_files(world.directory, quote) == []
    world.update()
    assert subjects(world.themes()) == sorted(SUBJECTS)
    assert quote not in str([each.properties for each in world.themes()])


def test_decisions_of_people_stay(world: World) -> None:
    world.remember(tell_stories(0, 8))
    world.update()
    corrected, forgotten, *_ = world.themes()
    world.write(ReviseItem(id=corrected.id, set={"text": "What Ines cares about most."}))
    world.write(RetireItem(id=forgotten.id))
    world.remember(tell_stories(8, 10))
    world.update()
    themes = {theme.id: theme for theme in world.themes()}
    assert len(themes) == len(SUBJECTS) - 1
    assert forgotten.id not in themes
    assert themes[corrected.id].properties["text"] == "What Ines cares about most."


def test_the_worker_updates_themes_after_enough_memories(open_world: Callable[..., World]) -> None:
    world = open_world(None, consolidate=True, theme_new_memories=40, theme_quiet_ms=100)
    ids = world.remember(tell_stories(0, 7))
    wait_until(lambda: "community" not in world.tenant.columns.state)
    world.remember(tell_stories(7, 10))
    wait_until(lambda: subjects(world.themes()) == sorted(SUBJECTS))
    for text in SUBJECTS["choir"][:7]:
        world.write(RetireItem(id=ids[text]))
    wait_until(lambda: subjects(world.themes()) == ["boat", "greenhouse", "telescope"])


def test_community_may_have_fallen_apart():
    """The first two nodes were a community, and are now connected only by the third."""
    graph = MemoryGraph(3, np.array([0, 1]), np.array([2, 2]), np.ones(2))
    assert find_communities(graph, np.array([7, 8, 9]), np.array([7, 7, 0])).tolist() == [7, 7, 7]
