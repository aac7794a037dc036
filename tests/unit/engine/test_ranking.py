"""The pure functions of search: ranking, and the parsing of questions."""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from itertools import pairwise

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.search.question_parser import parse_question
from engine.database.search.ranking import Boost, Fusion, Ranking, Scores, Signal, rank_candidates
from engine.text.measures import count_names, question_share
from engine.text.time_expressions import TimeSpan

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
THURSDAY = int((datetime(2023, 8, 17, 10, tzinfo=UTC) - EPOCH) / timedelta(microseconds=1))


def create_signal(name: str, weight: float, scores: dict[int, float]) -> Signal:
    def score(dense_ids: np.ndarray[tuple[int], np.dtype[np.int64]]) -> Scores:
        return np.array([scores.get(dense, 0) for dense in dense_ids.tolist()], np.float32)

    return Signal(name, weight, score)


FUSIONS = (
    Fusion(), Fusion("rrf"), Fusion("rrf", k=0.5), Fusion("linear"), Fusion("linear", normalize="zscore"),
    Fusion("linear", normalize="none"),
)  # fmt: skip


def rank_items(
    *signals: Signal, dense_ids: Iterable[int], boosts: Sequence[Boost] = (), fusion: Fusion = FUSIONS[0]
) -> Ranking:
    return rank_candidates(np.array(sorted(set(dense_ids)), np.int64), signals, boosts, fusion)


def as_dates(time_spans: list[TimeSpan]) -> list[tuple[str, str]]:
    return [
        (
            str((EPOCH + timedelta(microseconds=span.start)).date()),
            str((EPOCH + timedelta(microseconds=span.end)).date()),
        )
        for span in time_spans
    ]


def test_every_signal_scores_every_candidate() -> None:
    """An item that a signal does not match has the raw score 0. The normalized scores of a signal add up to 0."""
    ranking = rank_items(
        create_signal("words", 1, {1: 3, 2: 1}), create_signal("meaning", 0.5, {2: 0.9, 3: 0.8}), dense_ids=[1, 2, 3]
    )
    assert sorted(ranking.dense_ids.tolist()) == [1, 2, 3]
    word_part, semantic_part = ranking.parts
    assert dict(zip(ranking.dense_ids.tolist(), word_part.raw.tolist(), strict=True)) == {1: 3, 2: 1, 3: 0}
    assert word_part.normalized.sum() == pytest.approx(0)
    assert dict(zip(ranking.dense_ids.tolist(), semantic_part.rank.tolist(), strict=True)) == {1: 0, 2: 1, 3: 2}


@given(
    st.lists(st.dictionaries(st.integers(1, 40), st.floats(-2, 9, width=32), max_size=20), min_size=1, max_size=4),
    st.dictionaries(st.integers(1, 40), st.sampled_from([0.0, 0.5, 1.0]), max_size=20),
    st.sampled_from(FUSIONS),
)
def test_shares_add_up_to_the_total_and_order_is_deterministic(
    score_lists: list[dict[int, float]], matches: dict[int, float], fusion: Fusion
) -> None:
    """For any scores and fusion. Totals descend, and equal totals are ordered by dense id."""
    signals = [create_signal(f"s{number}", 1 / (number + 1), scores) for number, scores in enumerate(score_lists)]
    boost = Boost("boost", 2.0, lambda dense_ids: [matches.get(dense, 0.0) for dense in dense_ids.tolist()])
    ranking = rank_items(
        *signals, dense_ids=[dense for scores in score_lists for dense in scores], boosts=[boost], fusion=fusion
    )
    assert np.allclose(sum(part.share for part in ranking.parts), ranking.totals)
    pairs = list(zip((-ranking.totals).tolist(), ranking.dense_ids.tolist(), strict=True))
    assert pairs == sorted(pairs)


@given(
    st.dictionaries(st.integers(1, 40), st.floats(0, 9, width=32), min_size=1, max_size=20), st.sampled_from(FUSIONS)
)
def test_single_signal_determines_the_order(scores: dict[int, float], fusion: Fusion) -> None:
    """Normalization may only swap hits whose scores differ by less than its rounding error."""
    ranking = rank_items(create_signal("words", 0.3, scores), dense_ids=scores, fusion=fusion)
    raw = [scores[dense] for dense in ranking.dense_ids.tolist()]
    spread = float(np.ptp(raw))
    assert all(following <= previous + 1e-12 * spread for previous, following in pairwise(raw)) or spread < 1e-6


def test_fusion_methods_normalize_scores() -> None:
    """Linear fusion scales scores to 0 to 1, rank fusion uses the ranks alone, with equal ranks for equal scores, and
    `none` leaves scores unchanged."""
    scores = {3: 4.0, 5: 1.0, 8: 0.0, 9: 4.0}

    def normalize(fusion: Fusion) -> dict[int, float]:
        ranking = rank_items(create_signal("words", 1, scores), dense_ids=scores, fusion=fusion)
        return {
            dense: round(z, 4)
            for dense, z in zip(ranking.dense_ids.tolist(), ranking.parts[0].normalized.tolist(), strict=True)
        }

    assert normalize(Fusion("linear")) == {3: 1, 9: 1, 5: 0.25, 8: 0}
    assert normalize(Fusion("rrf", k=1)) == {3: 0.5, 9: 0.5, 5: 0.25, 8: 0}
    assert normalize(Fusion("linear", normalize="none")) == scores
    single_candidate = rank_items(create_signal("words", 1, {7: 2.5}), dense_ids=[7], fusion=Fusion("linear"))
    assert single_candidate.totals.tolist() == [1.0]


def test_signal_with_equal_scores_does_not_affect_the_order() -> None:
    """Equal totals are ordered by dense id."""
    ranking = rank_items(create_signal("words", 1, {5: 2, 3: 2, 9: 2}), dense_ids=[5, 3, 9])
    assert ranking.dense_ids.tolist() == [3, 5, 9]
    assert ranking.totals.tolist() == [0, 0, 0]


def test_ranking_without_candidates_is_empty() -> None:
    """Without signals, candidates are ordered by dense id."""
    assert rank_items(create_signal("words", 1, {}), dense_ids=[]).dense_ids.tolist() == []
    assert rank_items(dense_ids=[3, 1]).dense_ids.tolist() == [1, 3]


AUTHORS = {1: "Ada Byron", 2: "Ben", 3: "assistant", 4: "Jo"}


def test_names_in_a_question_are_parsed_as_speakers() -> None:
    """They are removed from the text that is searched for."""
    question = parse_question("What did Ada's sister tell BEN in July?", AUTHORS, THURSDAY, [2023])
    assert question.text == "What did sister tell in July?"
    assert question.speakers == {1, 2}
    assert as_dates(list(question.time_spans)) == [("2023-07-01", "2023-08-01")]
    assert not question.asks_when


def test_question_that_is_only_a_name_keeps_it() -> None:
    """Otherwise there would be no text to search for."""
    question = parse_question("Ada Byron?", AUTHORS, THURSDAY, [])
    assert question.text == "Ada Byron?"
    assert question.speakers == {1}


def test_role_names_are_not_parsed_as_speakers() -> None:
    """Nor is a name that is only a part of another word."""
    question = parse_question("When did the assistant benchmark the adapter?", AUTHORS, THURSDAY, [])
    assert question.speakers == frozenset()
    assert question.asks_when


def test_plans_for_a_time_may_have_been_told_before() -> None:
    """So this time says nothing about the memory."""
    assert parse_question("What are her plans for the summer?", AUTHORS, THURSDAY, [2023]).time_spans == ()
    assert parse_question("What did she do in the summer?", AUTHORS, THURSDAY, [2023]).time_spans != ()


@pytest.mark.parametrize(
    ("text", "asks_for_several", "has_topic"),
    [
        ("Which books has Ada read?", True, True),
        ("How many cats does Ben have?", True, True),
        ("What type of shops did Ada visit?", True, True),
        ("What is Ada's address?", False, True),
        ("What did Ben do in July?", False, False),
        ("What happened yesterday?", False, False),
        ("Who won the election in July?", False, True),
        ("What should I know about Ada?", False, False),
        ("Ada", False, False),
    ],
)
def test_question_asks_for_one_or_several_things(text: str, asks_for_several: bool, has_topic: bool) -> None:
    question = parse_question(text, AUTHORS, THURSDAY, [2023])
    assert (question.asks_for_several, question.has_topic) == (asks_for_several, has_topic)


def test_question_share_of_a_text() -> None:
    """Also of a long text without punctuation, in linear time."""
    assert [question_share(text) for text in ("", "Tin.", "Tin. Or slate?", "猫の名前は？")] == [0, 0, 1, 1]
    assert question_share("Tin? Yes.") == pytest.approx(4 / 9)
    assert question_share("x" * 1_000_000) == 0


def test_names_in_a_text_are_counted_in_every_script_with_capital_letters() -> None:
    """The first word of a sentence is no name, and neither are abbreviations."""
    texts = (
        "",
        "We met. Then we left.",
        "I met Élodie, Zoë and the FBI",
        "Видел Анну в Москве",
        "猫の名前は",
        "in " + "Rome " * 9,
    )
    assert [count_names(text) for text in texts] == [0, 0, 2, 2, 0, 3]
