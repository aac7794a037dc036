"""A sample of the queries of `python -m tests.soak.fuzz_queries`, and tests of its checks."""

import pytest

from engine.database.query.queries import QueryResult
from memql.errors import Problem, Reason, Refusal, Span
from memql.syntax.parser import parse_statement
from memql.syntax.printer import print_tree
from tests.harness.example_counts import count_examples, read_first_seed
from tests.soak.fuzz_queries import Fuzzer, find_faults, fuzz


@pytest.mark.slow
def test_no_query_crashes_hangs_or_raises() -> None:
    """The queries run in a separate process. Valid ones return rows, and broken ones are refused with a proper
    message."""
    faults: list[str] = []
    outcomes = fuzz(count_examples(500), seed=read_first_seed() + 1, on_fault=faults.append)
    assert not faults, "\n".join(faults)
    assert outcomes["rows"] > outcomes.total() / 10
    assert outcomes["Q001"] > outcomes.total() / 20


@pytest.mark.slow
def test_printed_random_queries_parse_to_the_same_tree() -> None:
    """This includes broken queries that still parse. Printing the tree again gives the same text."""
    fuzzer, parsed_count = Fuzzer(read_first_seed() + 3), 0
    for number in range(1_500):
        tree = parse_statement(fuzzer.generate(number)[0][:4_000])
        if not isinstance(tree, Refusal):
            reparsed_tree = parse_statement(print_tree(tree))
            assert reparsed_tree == tree
            assert not isinstance(reparsed_tree, Refusal)
            assert print_tree(reparsed_tree) == print_tree(tree)
            parsed_count += 1
    assert parsed_count > 500


def test_faults_of_a_result_are_found() -> None:
    """Text of an engine, an invalid code, a place outside of the query, or no place for an error in the query."""

    def faults_of(code: str, message: str, place: str = "line 1, column 1", span: Span | None = None) -> list[str]:
        return list(find_faults(Refusal(Reason.INVALID, (Problem(code, message, place, "", span),)), "RETURN 1"))

    assert not faults_of("Q201", "`kuzu` is no name", span=Span(1, 1, 6, 0))
    assert "kuzu" in faults_of("Q201", "kuzu failed")[0]
    assert "exception" in faults_of("Q201", "Binder exception: x")[0]
    assert "code" in faults_of("oops", "no")[0]
    assert "outside" in faults_of("Q201", "no", span=Span(2, 1, 1, 0))[0]
    assert "no place" in faults_of("Q104", "unknown", place="")[0]
    assert not list(find_faults(QueryResult((), [], 1), "RETURN 1"))
