"""The command `memql evaluate`: how well searches find the memories that answer your own questions."""

import sys
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, BinaryIO

import typer

from server.cli.data_directory import show_progress
from server.cli.expected_hits import find_expected_hits
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import CSV_FORMATS, FormatOption, print_json, print_note, print_rows
from server.cli.search import MinRelevance, Weights, parse_weights
from server.text_files import read_text

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client
    from server.importers.lines import Location

RECALL_RANKS = (1, 3, 5, 10, 20)
"""For each of these numbers of hits, the command prints how many of the expected memories are among them."""
COLUMNS = ("rank", "question", "expected", "reason")
_FIELDS = ("question", "expected", "where", "kinds", "near", "validAt", "asOf")
"""The fields of a line. Those after `expected` are passed on to the search."""


@dataclass(frozen=True, slots=True)
class Question:
    """A question, the items that a search for it should find, and further fields of the search's input."""

    location: "Location"
    text: str
    expected: Sequence[str | Mapping[str, Any]]
    search_input: Mapping[str, Any]


def evaluate(
    connection: ConnectionOptions,
    file: Annotated[str, typer.Argument(metavar="FILE", help="Questions as JSONL; - is standard input.")],
    first: Annotated[
        int, typer.Option(min=1, metavar="N", help="List the memories that are not among the first N hits.")
    ] = 10,
    weights: Weights = None,
    min_relevance: MinRelevance = None,
    before: Annotated[
        Path | None,
        typer.Option(
            "--compare", metavar="FILE", help="An earlier result with --format json. Only what differs is listed."
        ),
    ] = None,
    output_format: FormatOption = "table",
) -> None:
    """Measure how well searches find the memories that answer your own questions.

    Each line has a question, and the memories to find: their IDs, or the external keys of their events.

      {"question": "what does Ada drink?", "expected": ["tea/1"]}

    It can also have `where`, `kinds`, `near`, `validAt` and `asOf`, as in GraphQL's [bold]search[/bold], and instead of
    a key an object such as {"key": "tea/1", "owner": "ann"}.

    The recall is the share of these memories that are among the first hits. Below it are those that are missing, with
    the reason. Compare the results before and after you change a weight or the embedding model.

    Exit codes: 0 done · 1 refused, or the file has errors · 2 wrong usage.

    [bold]memql evaluate questions.jsonl --format json > before.json[/bold]

    [bold]memql evaluate questions.jsonl --weight text=0.5 --compare before.json[/bold]
    """
    questions = _read_questions(file)
    search_input: dict[str, Any] = {"weights": parse_weights(weights)} if weights else {}
    if min_relevance is not None:
        search_input["minRelevance"] = min_relevance
    previous = _read_previous(before) if before else None
    results = connection.run("evaluate", lambda client: _evaluate(client, questions, search_input))
    recall = _measure_recall(results)
    if output_format == "json":
        print_json({"memories": len(results), "recall": recall, "results": results})
        return
    rows = [row for row in results if row["rank"] is None or row["rank"] > first]
    if previous:
        rows = list(_find_differences(previous["results"], results))
    columns = ["before", *COLUMNS] if previous else COLUMNS
    if output_format in CSV_FORMATS:
        print_rows(rows, output_format, columns)
        return
    print_rows(
        [
            {"hits": int(hits), **({"before": _percent(previous["recall"][hits])} if previous else {}),
             "recall": _percent(share)}
            for hits, share in recall.items()
        ],
        output_format,
    )  # fmt: skip
    if rows:
        typer.echo()
        print_rows(rows, output_format, columns)
    print_note(f"{len(questions):,} questions, {len(results):,} expected memories")


def _find_differences(
    before: Sequence[Mapping[str, Any]], after: Sequence[Mapping[str, Any]]
) -> Iterator[dict[str, Any]]:
    """Yield the rows of which the rank has changed, with the rank before. The n-th row with a question and an item is
    compared with the n-th one before."""
    ranks: defaultdict[tuple[str, str], deque[int | None]] = defaultdict(deque)
    for row in before:
        ranks[row["question"], row["expected"]].append(row["rank"])
    for row in after:
        previous_ranks = ranks[row["question"], row["expected"]]
        if previous_ranks and (previous_rank := previous_ranks.popleft()) != row["rank"]:
            yield {"before": previous_rank, **row}


def _percent(share: float) -> str:
    return f"{share * 100:.1f} %"


def _measure_recall(results: Sequence[Mapping[str, Any]]) -> dict[str, float]:
    """Return the share of the expected memories that are among the first hits, by the number of these hits."""
    ranks = [row["rank"] for row in results]
    return {
        str(hits): round(sum(rank is not None and rank <= hits for rank in ranks) / len(ranks), 4)
        for hits in RECALL_RANKS
    }


async def _evaluate(
    client: "Client", questions: Sequence[Question], search_input: Mapping[str, Any]
) -> "list[dict[str, Any]] | Refusal":
    """Search for each question. Return a row for each expected memory."""
    from server.importers.recorder import wait_for_memories

    response = await client.execute("{ position }")
    if not isinstance(response, dict):
        return response
    if refusal := await wait_for_memories(client, response["position"]):
        return refusal
    rows: list[dict[str, Any]] = []
    with show_progress("searching") as on_progress:
        for number, question in enumerate(questions, 1):
            complete_input = {**search_input, **question.search_input, "text": question.text}
            hits = await find_expected_hits(client, complete_input, question.expected)
            if not isinstance(hits, list):
                problems = [f"{question.location}: {problem}" for problem in hits.problems]
                exit_with_problems(problems)
            rows += [{"rank": hit["rank"], "question": question.text, **hit} for hit in hits]
            on_progress(number, len(questions))
    return rows


# Files


def _read_questions(name: str) -> list[Question]:
    """Return the questions of a file. Exit if there are none, or if a line has an error."""
    path = Path(name)
    if name != "-" and not path.is_file():
        exit_with_problems([f"{name}: there is no such file"], ExitCode.USAGE)
    with nullcontext(sys.stdin.buffer) if name == "-" else path.open("rb") as source:
        questions, problems = _parse_questions(source, "stdin" if name == "-" else name)
    if not questions and not problems:
        problems = [f'{name}: there are no questions; a line is such as {{"question": "…", "expected": ["…"]}}']
    if problems:
        exit_with_problems(problems)
    return questions


def _parse_questions(source: BinaryIO, name: str) -> tuple[list[Question], list[str]]:
    from server.importers.json_objects import read_objects
    from server.importers.lines import RefusedLine

    questions: list[Question] = []
    problems: list[str] = []
    for line in read_objects(source, name):
        if isinstance(line, RefusedLine):
            problems.append(f"{line.location}: {line.problem}")
            continue
        line_problems = [f"{line.location}: {problem}" for problem in _check_line(line.data)]
        problems += line_problems
        if not line_problems:
            search_input = {field: value for field, value in line.data.items() if field in _FIELDS[2:]}
            questions.append(Question(line.location, line.data["question"], line.data["expected"], search_input))
    return questions, problems


def _check_line(data: Mapping[str, Any]) -> Iterator[str]:
    from memql.errors import suggest_name

    for field in data.keys() - set(_FIELDS):
        hint = suggest_name(field, _FIELDS) or f"the fields are {', '.join(_FIELDS)}"
        yield f"there is no field `{field[:80]}` ({hint})"
    if not isinstance(data.get("question"), str):
        yield "`question` must be a text"
    expected = data.get("expected")
    if not isinstance(expected, list) or not expected or not all(isinstance(each, str | dict) for each in expected):
        yield '`expected` must be a list of IDs or keys, such as ["tea/1"]'


def _read_previous(path: Path) -> dict[str, Any]:
    """Return the result of an earlier run. Exit if the file has none."""
    import orjson

    try:
        result = orjson.loads(read_text(path))
    except (OSError, ValueError):
        result = None
    if not isinstance(result, dict) or not {"recall", "results"} <= result.keys():
        exit_with_problems([f"{path} is not the output of `memql evaluate --format json`"], ExitCode.USAGE)
    return result
