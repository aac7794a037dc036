"""Search by words, by embeddings and by context, with filters, visibility and read times."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import MIN_BEST_RELEVANCE, Ranking
from engine.database.search.search import SearchSession, SearchSignal, question_signals
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    Command,
    DeriveInsight,
    Embedding,
    EventInput,
    Link,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, unavailable
from memql.types.values import instant
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS

ADA, BEN = Principal("usr_ada"), Principal("usr_ben")
MODEL = "directions@1"
WEST, NORTH, UP = np.eye(3, dtype=np.float32)
HOUR = timedelta(hours=1)
KINDS = ("Memory", "Insight", "Goal", "Task")


class DirectionEmbedder(HashEmbedder):
    """An embedder with three dimensions: whether a text contains "west", whether it contains "north", and a
    constant."""

    model, width, digest = MODEL, 3, "1"

    def __init__(self, is_down: bool = False) -> None:
        self.is_down = is_down

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        if self.is_down:
            return unavailable("EMBEDDER_DOWN", "the embedder does not respond", "retry")
        rows = [WEST * ("west" in text) + NORTH * ("north" in text) + UP * 0.1 for text in texts]
        return np.array([row / np.linalg.norm(row) for row in rows], np.float32)


class World:
    """A tenant with conversations. Each line is recorded as an event, and one memory is derived from it."""

    def __init__(self, path: Path) -> None:
        tenant = Tenant.open("t", path, Environment(SystemClock(), Limits(text_commit_ms=0)))
        assert isinstance(tenant, Tenant)
        self.tenant = tenant
        self.ids: dict[str, str] = {}

    def write(self, command: Command, principal: Principal = ADA) -> Receipt:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt

    def add_conversation(
        self,
        stream: str,
        *lines: tuple[str, str],
        principal: Principal = ADA,
        with_embeddings: bool = True,
        start_time: int = 0,
    ) -> None:
        """Add lines of author and text, a minute apart. Each memory has a relation to the one before it."""
        moments = (
            [instant(start_time + 60_000_000 * number) for number in range(len(lines))]
            if start_time
            else [None] * len(lines)
        )
        events = tuple(
            EventInput(content=text, author=author, occurred_at=moment)
            for (author, text), moment in zip(lines, moments, strict=True)
        )
        receipt = self.write(RecordEvents(stream=stream, events=events), principal)
        previous_id = ""
        for (author, text), event, moment in zip(lines, receipt.ids, moments, strict=True):
            links = [
                Link(kind="DERIVED_FROM", target=event),
                *([Link(kind="FOLLOWS", target=previous_id)] if previous_id else []),
            ]
            vectors = DirectionEmbedder().embed([text])
            assert not isinstance(vectors, Refusal)
            embedding = Embedding(model=MODEL, vector=vectors[0].tobytes()) if with_embeddings else None
            memory = Remember(text=text, author=author, links=tuple(links), embedding=embedding, valid_from=moment)
            (previous_id,) = self.write(memory, principal).ids
            self.ids[text] = previous_id

    def search(
        self, signals: Sequence[SearchSignal], principal: Principal = ADA, embedder: Embedder | None = None, *,
        kinds: Sequence[str] = KINDS, item_filter: Callable[[ReadView], NDArray[np.bool_]] | None = None,
        as_of: int | None = None,
    ) -> tuple[list[str], Ranking]:  # fmt: skip
        """Return the texts of the hits, best first, and the ranking."""

        def run_search(view: ReadView) -> tuple[list[str], Ranking]:
            view = replace(view, embedder=embedder)
            mask = view.scope.visible_of_kinds(*kinds)
            ranking = SearchSession(view).search(signals, mask & item_filter(view) if item_filter else mask)
            return [str(item.properties["text"]) for item in view.items(ranking.dense_ids.tolist())], ranking

        assert self.tenant.wait_for_stores(MAX_SECONDS)
        result = self.tenant.read_sync(run_search, principal, ReadOptions(stores=("vectors", "texts"), as_of=as_of))
        assert not isinstance(result, Refusal), result
        return result


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    new_world = World(tmp_path)
    yield new_world
    new_world.tenant.close()


def raw_scores(ranking: Ranking, name: str) -> list[float]:
    scores: list[float] = next(part.raw for part in ranking.parts if part.name == name).tolist()
    return scores


def test_single_signal_ranks_by_its_own_score(world: World) -> None:
    """Words by BM25, embeddings by their cosine similarity."""
    world.add_conversation("s", ("Ada", "the kettle is blue"), ("Ben", "west of here"), ("Ada", "a blue blue door"))
    texts, ranking = world.search([SearchSignal("words", "blue")])
    assert texts == ["a blue blue door", "the kettle is blue"]
    assert [part.name for part in ranking.parts] == ["words"]
    texts, ranking = world.search([SearchSignal("meaning", WEST)])
    assert texts[0] == "west of here"
    assert raw_scores(ranking, "meaning")[0] == pytest.approx(1 / np.sqrt(1.01), abs=1e-6)


def test_answer_ranks_above_the_question_before_it(world: World) -> None:
    """It shares no word with the search, but replies to a memory that does. That memory only asks."""
    world.add_conversation(
        "s", ("Ada", "where shall we keep the ladder?"), ("Ben", "behind the shed"), ("Ada", "fine by me")
    )
    world.add_conversation("other", ("Ben", "nothing of the kind"), ("Ben", "nor this"))
    texts, ranking = world.search(question_signals("where is the ladder kept?"))
    assert texts[:2] == ["behind the shed", "where shall we keep the ladder?"]
    assert "nothing of the kind" not in texts
    raw = raw_scores(ranking, "words")
    assert raw[0] == pytest.approx(raw[1])
    assert (raw_scores(ranking, "stream")[0], raw_scores(ranking, "stream")[1]) == (raw[0], raw[0])


def test_answer_ranks_first_however_well_its_question_matches(world: World) -> None:
    question, answer = (
        "Slate or tin for the shed? We should settle it this week.",
        "Tin. The beams would not carry slate.",
    )
    world.add_conversation("roof", ("Ben", question), ("Ada", answer))
    texts, ranking = world.search(question_signals("what did we decide about the shed's roof?"))
    assert texts == [answer, question]
    assert ranking.relevances[0] == ranking.relevances[1]
    assert np.allclose(sum(part.share for part in ranking.parts), ranking.totals)


def test_question_combines_words_and_embeddings(world: World) -> None:
    """Each signal finds an item that the other does not. The ranking contains both, and the shares add up to the
    totals."""
    world.add_conversation("a", ("Ada", "the ferry goes west"))
    world.add_conversation("b", ("Ada", "a compass for the captain"))
    world.add_conversation("c", ("Ada", "bread and north wind"))
    texts, ranking = world.search(question_signals("does the compass point west?"), embedder=DirectionEmbedder())
    assert set(texts[:2]) == {"the ferry goes west", "a compass for the captain"}
    assert ranking.embedder == MODEL
    assert {part.name for part in ranking.parts} == {
        "words",
        "stream",
        "meaning",
        "meaning around",
        "names",
        "question",
    }
    assert np.allclose(sum(part.share for part in ranking.parts), ranking.totals)


def test_search_without_an_embedder_uses_words_and_adds_a_notice(world: World) -> None:
    world.add_conversation("a", ("Ada", "the ferry goes west"))
    _, ranking = world.search(question_signals("ferry"))
    assert ranking.embedder == "none"
    assert ranking.notices == ("there is no embedder: found by words alone",)
    _, ranking = world.search(question_signals("ferry"), embedder=DirectionEmbedder(is_down=True))
    assert (ranking.embedder, len(ranking.notices)) == ("none", 1)
    assert "does not respond" in ranking.notices[0]


def test_vectors_of_different_models_are_not_compared(world: World) -> None:
    """The search uses words alone, and a notice names the model of the stored vectors."""

    class OtherModel(DirectionEmbedder):
        model = "other@2"

    world.add_conversation("a", ("Ada", "the ferry goes west"))
    texts, ranking = world.search(question_signals("ferry"), embedder=OtherModel())
    assert (texts, ranking.embedder) == (["the ferry goes west"], "none")
    assert MODEL in ranking.notices[0]


def test_speaker_named_in_a_question_ranks_higher(world: World) -> None:
    """The name is not searched for as a word."""
    world.add_conversation("a", ("Ada", "the paint is green"))
    world.add_conversation("b", ("Ben", "the paint is green"))
    texts, ranking = world.search(question_signals("What did Ben say about the paint?"))
    assert raw_scores(ranking, "speaker") == [1, 0]
    assert texts == ["the paint is green"] * 2
    assert ranking.dense_ids[0] > ranking.dense_ids[1]
    _, ranking = world.search(question_signals("What about the paint?"))
    assert "speaker" not in {part.name for part in ranking.parts}


def test_time_named_in_a_question_ranks_higher(world: World) -> None:
    """Both for memories from that time and for memories that mention it."""
    june, august = 1_686_000_000_000_000, 1_691_500_000_000_000
    world.add_conversation("a", ("Ada", "we painted the boat bright green"), start_time=june)
    world.add_conversation("b", ("Ada", "we painted the boat dark green"), start_time=august)
    world.add_conversation("c", ("Ada", "we painted the boat last month"), start_time=august)
    texts, ranking = world.search(question_signals("Who painted the boat in July?"))
    assert texts[0] == "we painted the boat last month"
    assert sorted(raw_scores(ranking, "about then")) == [0, 0, 1]
    assert raw_scores(ranking, "said then") == [0, 0, 0]
    _, ranking = world.search(question_signals("Who painted the boat in June?"))
    assert raw_scores(ranking, "said then")[0] == 1
    texts, ranking = world.search(question_signals("When was the boat painted?"))
    assert texts[0] == "we painted the boat last month"
    assert sorted(raw_scores(ranking, "when")) == [0, 0, 1]


def test_text_that_names_something_comes_first(world: World) -> None:
    """Among those that match equally well."""
    world.add_conversation("a", ("Ada", "we walked to the lake and had a swim"))
    world.add_conversation("b", ("Ada", "we walked to the lake with Mina Okafor"))
    texts, ranking = world.search(question_signals("who walked to the lake?"))
    assert texts[0] == "we walked to the lake with Mina Okafor"
    assert raw_scores(ranking, "names") == [2, 0]


def test_what_was_said_at_a_time_answers_a_question_about_it(world: World) -> None:
    """Also if it shares no word with the question, unless that has another topic."""
    may, june = 1_746_100_000_000_000, 1_749_000_000_000_000
    world.add_conversation("a", ("Ada", "the roof leaks"), ("Ben", "call a plumber"), start_time=may)
    world.add_conversation("b", ("Ada", "bread and butter"), ("Ben", "a ferry"), start_time=june)
    for question in ("What happened in May 2025?", "What did Ada do in May 2025?"):
        texts, ranking = world.search(question_signals(question))
        assert texts[0] == "the roof leaks"
        assert ranking.relevances[0] >= MIN_BEST_RELEVANCE
    texts, _ = world.search(question_signals("Who won the election in May 2025?"))
    assert texts == []


def test_recorded_time_of_an_event_counts(world: World) -> None:
    """A memory tells when something happened without naming it in its text."""
    day = instant(1_746_100_000_000_000)
    world.add_conversation("a", ("Ada", "the race was fun"), ("Ada", "the race was hard"))
    world.write(ReviseItem(id=world.ids["the race was hard"], set={"happened_from": day, "happened_to": day + HOUR}))
    texts, _ = world.search(question_signals("How was the race on 1 May 2025?"))
    assert texts[0] == "the race was hard"
    texts, _ = world.search(question_signals("When was the race?"))
    assert texts[0] == "the race was hard"


def test_filter_applies_before_the_ranking(world: World) -> None:
    """Excluded items are not candidates, but still count as context of others."""
    lines = [("Ada", f"green paint number {number}") for number in range(30)]
    world.add_conversation("a", *lines, ("Ben", "it is in the shed"))

    def spoken_by_ben(view: ReadView) -> NDArray[np.bool_]:
        columns = view.scope.columns
        mask: NDArray[np.bool_] = columns.column("author")[: view.scope.count] == columns.codes["Ben"]
        return mask

    texts, ranking = world.search(question_signals("where is the green paint number 29?"), item_filter=spoken_by_ben)
    assert texts == []
    texts, ranking = world.search(question_signals("green paint shed"), item_filter=spoken_by_ben)
    assert texts == ["it is in the shed"]
    assert raw_scores(ranking, "words")[0] > 0
    assert set(raw_scores(ranking, "stream")) == {raw_scores(ranking, "stream")[0]}


def test_hidden_items_do_not_affect_a_search(world: World) -> None:
    """They are neither hits nor neighbours, and ranks count visible items only."""
    world.add_conversation("a", ("Ada", "the key is under the stone"), ("Ada", "west"))
    world.add_conversation("b", ("Ben", "which key?"), principal=BEN)
    texts, ranking = world.search(question_signals("where is the key?"), principal=BEN, embedder=DirectionEmbedder())
    assert texts == ["which key?"]
    assert raw_scores(ranking, "words")[0] > 0
    word_part = next(part for part in ranking.parts if part.name == "words")
    assert word_part.rank.tolist() == [1]


def test_name_of_a_hidden_speaker_is_searched_as_a_word(world: World) -> None:
    """Otherwise a search would reveal that hidden items have this author."""
    world.add_conversation("a", ("Rosa", "the key is under the stone"))
    world.add_conversation("b", ("Ben", "a rosa is a rose"), principal=BEN)
    texts, ranking = world.search(question_signals("rosa key"), principal=BEN)
    assert texts == ["a rosa is a rose"]
    assert "speaker" not in {part.name for part in ranking.parts}
    assert "speaker" in {part.name for part in world.search(question_signals("rosa key"))[1].parts}


def test_search_as_of_a_position_uses_the_texts_of_that_time(world: World) -> None:
    world.add_conversation("a", ("Ada", "the fence is red"))
    earlier_position = world.tenant.position
    world.write(ReviseItem(id=world.ids["the fence is red"], set={"text": "the fence is white"}))
    assert world.search(question_signals("fence"))[0] == ["the fence is white"]
    assert world.search(question_signals("fence"), as_of=earlier_position)[0] == ["the fence is red"]
    assert world.search([SearchSignal("words", "white")], as_of=earlier_position)[0] == []


def test_search_without_matches_is_empty(world: World) -> None:
    """Because there are no items, the query has no words, or no item contains them."""
    assert world.search(question_signals("anything?"))[0] == []
    world.add_conversation("a", ("Ada", "the fence is red"))
    for text in ("", "?!", "zebra", "the of and"):
        assert world.search(question_signals(text))[0] == ([] if text != "the of and" else ["the fence is red"])


def test_sources_are_found_through_a_retired_memory(world: World) -> None:
    """An insight leads to the event, although the memory between them is retired."""
    world.add_conversation("a", ("Ada", "the fence is red"))
    memory = world.ids["the fence is red"]
    insight = world.write(DeriveInsight(text="red it is", links=(Link(kind="DERIVED_FROM", target=memory),)))
    world.write(RetireItem(id=memory, keep_derived=True))

    def read_sources(view: ReadView) -> list[str]:
        item = view.item(insight.ids[0])
        assert item
        sources = view.sources([item.root])
        return [str(event.properties["content"]) for event in sources[item.root]]

    assert world.tenant.read_sync(read_sources, ADA) == ["the fence is red"]
