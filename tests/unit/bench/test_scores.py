"""What counts as found in the figures on calls, the shop, names, long histories and the bank."""

import pytest

from bench import bank, years
from bench.mentions import link_exact_titles, score_links
from bench.runs import MAX_TOKENS, CallDetector, Chunks, has_value
from bench.shop.__main__ import has_orders, has_rules
from engine.memory.context.tokens import estimate_prompt_tokens

CALL = {"id": "c", "function": {"name": "get_seat", "arguments": '{"row": 4}'}}
MESSAGES = [
    {"role": "user", "content": "Is my seat by the window of the plane?"},
    {"role": "assistant", "content": None, "tool_calls": [CALL]},
    {"role": "tool", "tool_call_id": "c", "name": "get_seat", "content": "4C is by the window of the plane, in front"},
]


@pytest.mark.parametrize(
    ("text", "value", "is_found"),
    [("fee=75.", "75", True), ("$1,200.00", "1200", True), ("175", "75", False), ("75.5", "75", False)],
)
def test_a_value_counts_only_as_a_whole(text: str, value: str, is_found: bool) -> None:
    assert has_value(text, value) == is_found


def test_a_call_is_recognized_by_what_only_it_has() -> None:
    detector = CallDetector([{"messages": MESSAGES}])
    assert detector.has_calls("get_seat(row=4)")
    assert detector.has_calls("4C is by the window")
    assert not detector.has_calls("by the window of the plane")


def test_the_recap_of_the_baseline_is_the_end_that_fits() -> None:
    baseline = Chunks()
    baseline.add("ann", "trip", MESSAGES * 100)
    recap = baseline.write_recap("ann", "trip", "")
    assert estimate_prompt_tokens(recap) == MAX_TOKENS
    assert recap.endswith('get_seat {"row": 4}: 4C is by the window of the plane, in front')


def test_a_context_of_the_shop_needs_each_order_and_a_paragraph_that_only_its_section_has() -> None:
    policy = "# Returns\n\nAsk first.\n\nRefund\nin a week.\n\n# Exchanges\n\nAsk first.\n"
    message = {"orders": ["W1", "W2"], "sections": ["Returns"]}
    assert has_rules("Refund in a week.", message, policy)
    assert not has_rules("Ask first.", message, policy)
    assert has_orders("Order “W2”, Order “W1”", message)
    assert not has_orders("Order “W1”, W2", message)


def test_exact_titles_link_the_longest_unique_one_and_allowed_films_do_not_count() -> None:
    titles = ["Kiln", "Kiln 2", "Tea", "Tea", "Up"]
    films = [{"id": number, "title": title} for number, title in enumerate(titles)]
    names = [{"films": [1], "kind": "exact"}, {"films": [2, 3], "kind": "shared title"}]
    messages = [{"text": "Up next: Kiln 2 or Tea?", "names": names, "allowed": [4]}]

    links = link_exact_titles(films, messages)
    results = score_links(messages, links)

    assert links == [{1, 4}]
    assert results["precision"] == [True]
    assert results["recall"] == [True, False]


@pytest.mark.parametrize(
    ("context", "scores"),
    [
        ("[1] Ann: Here is the new rule.…", (True, False)),
        ("[1] Ann: Here is the new rule. Returns take 45 days now.", (True, True)),
        ("[1] Ann: Returns of old took 45 days.", (False, False)),
    ],
)
def test_an_announcement_is_found_and_not_complete(context: str, scores: tuple[bool, bool]) -> None:
    fact = {"statement": "Returns take 45 days.", "messages": ["m"]}
    assert years.score_fact(fact, {"m": "Here is the new rule. Returns take 45 days now."}, context) == scores


def test_a_line_of_a_page_counts_only_if_that_page_is_quoted() -> None:
    pages = {"gold": "No fee\nGold!!", "blue": "No fee\nBlue!!"}
    assert bank.score_context(pages, {"gold", "blue"}, "No fee. Gold!", {"gold"}) == (0.5, 0.5)
