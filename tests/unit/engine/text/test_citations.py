"""Citations in answers, as language models write them. The examples are model-written."""

import pytest

from engine.text.citations import find_citations, remove_unknown_citations


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("In Porto [2].", "2"),
        ("In Porto[2][5], with Ben [P1].", "2 5 P1"),
        ("See [1, 3], [3; 4] and [6 and 7].", "1 3 4 6 7"),
        ("All of them [2-4] [P1\N{EN DASH}P2]", "2 3 4 P1 P2"),
        ("A footnote[^3], a link [4](source), another style 【5†source】", "3 4 5"),
        ("Since [2024], [sic], [], [0] and [1.5]", ""),
        ("Use `rows[1]` or\n```\nx = [2, 3]\n```\nas [4] says", "4"),
        ("An open block ```\nx[1]", ""),
        ("Backwards [5-2], too wide [1-900]", "5 2 1 900"),
    ],
)
def test_citations_are_found(text: str, labels: str) -> None:
    assert find_citations(text) == labels.split()


def test_unknown_citations_are_removed() -> None:
    assert remove_unknown_citations("A [1-3]. B [9]. C[1] `x[7]`", {"1", "2"}) == "A [1, 2]. B. C[1] `x[7]`"
