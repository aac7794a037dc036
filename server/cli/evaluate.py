"""The command `memql evaluate`: how well searches, contexts and a model's answers serve your own questions."""

from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli import evaluation_contexts as contexts
from server.cli.data_directory import show_progress
from server.cli.evaluation_questions import Question, read_questions
from server.cli.expected_hits import find_expected_hits
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import CSV_FORMATS, FormatOption, print_json, print_note, print_rows, replace_control_characters
from server.cli.search import MinRelevance, Weights, parse_weights
from server.text_files import read_text

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

RECALL_RANKS = (1, 3, 5, 10, 20)
"""For each of these numbers of hits, the command prints how many of the expected memories are among them."""
COLUMNS = ("rank", "question", "expected", "reason")
CONTEXT_COLUMNS = ("budget", "question", "expected", "reason", "step")


def evaluate(
    connection: ConnectionOptions,
    file: Annotated[str, typer.Argument(metavar="FILE", help="Questions as JSONL; - is standard input.")],
    first: Annotated[
        int, typer.Option(min=1, metavar="N", help="List the memories that are not among the first N hits.")
    ] = 10,
    max_tokens: Annotated[
        list[int] | None, typer.Option(min=1, metavar="N", help="Also score contexts of this budget. Can be repeated.")
    ] = None,
    answers: Annotated[
        bool, typer.Option("--answers", help="Let the `language_model` answer from each context, and judge that.")
    ] = False,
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
    """Measure how well searches and contexts find what answers your own questions.

    Each line has a question, and the memories to find: their IDs, or the external keys of their events.

      {"question": "what does Ada drink?", "expected": ["tea/1"]}

    It can also have `where`, `kinds`, `near`, `validAt` and `asOf`, as in GraphQL's [bold]search[/bold], and instead of
    a key an object such as {"key": "tea/1", "owner": "ann"}.

    The recall is the share of these memories that are among the first hits. Below it are those that are missing, with
    the reason. Compare the results before and after you change a weight or the embedding model.

    For contexts, a line can have `records` (keys by type), `sections` (of documents), `evidence` (words that the text
    must have), `now` and `recentTurns`; for --answers, the right `answer`. `user` says who asks. The budget is 1,000
    tokens unless you give one. Each miss has the step that left it out, and what to write to get it.

      {"question": "it broke", "user": "ann", "records": {"Order": ["1001"]}, "sections": ["policy#Returns"]}

    Exit codes: 0 done · 1 refused, or the file has errors · 2 wrong usage.

    [bold]memql evaluate questions.jsonl --format json > before.json[/bold]

    [bold]memql evaluate questions.jsonl --weight text=0.5 --compare before.json[/bold]
    """
    questions = read_questions(file)
    search_input: dict[str, Any] = {"weights": parse_weights(weights)} if weights else {}
    if min_relevance is not None:
        search_input["minRelevance"] = min_relevance
    previous = _read_previous(before) if before else None
    model = contexts.create_model(connection.settings, questions) if answers else None
    if model:
        connection = contexts.remove_model_option(connection)
    needs_contexts = answers or any(
        each.evidence or each.records or each.sections or not each.expected for each in questions
    )
    budgets = sorted(set(max_tokens or ([contexts.DEFAULT_TOKENS] if needs_contexts else [])))
    results, trials = connection.run("evaluate", lambda client: _evaluate(client, questions, search_input, budgets))
    problems = contexts.add_answers(model, trials) if model else []
    scores = {
        str(budget): contexts.score_trials([each for each in trials if each.max_tokens == budget]) for budget in budgets
    }
    if output_format == "json":
        searches = {"memories": len(results), "recall": _measure_recall(results), "results": results}
        print_json(searches | ({"contexts": scores} if scores else {}))
    elif scores and output_format in CSV_FORMATS:
        print_rows(list(contexts.list_failures(scores)), output_format, CONTEXT_COLUMNS)
    else:
        if results:
            _print_searches(results, previous if previous and previous["recall"] else None, first, output_format)
        if scores:
            _print_contexts(scores, (previous or {}).get("contexts", {}), output_format)
        if output_format not in CSV_FORMATS:
            print_note(_count_needs(questions))
    if problems:
        exit_with_problems([*problems, "the later questions were not answered"])


def _count_needs(questions: Sequence[Question]) -> str:
    counts = {
        "questions": len(questions),
        "expected memories": sum(len(each.expected) for each in questions),
        "records": sum(len(each.records) for each in questions),
        "sections": sum(len(each.sections) for each in questions),
    }
    return ", ".join(f"{count:,} {name}" for name, count in counts.items() if count)


def _print_contexts(scores: Mapping[str, Any], previous: Mapping[str, Any], output_format: FormatOption) -> None:
    rows = []
    for budget, score in scores.items():
        row = {"budget": int(budget), "tokens": score["tokens"]}
        for name in ("evidence", "records", "sections", "complete", "correct"):
            if score[name] is not None:
                before = previous.get(budget, {}).get(name)
                row[name] = _percent(score[name]) + ("" if before is None else f" (before: {_percent(before)})")
        rows.append(row)
    typer.echo()
    print_rows(rows, output_format)
    known_failures = list(contexts.list_failures(previous))
    if failures := [row for row in contexts.list_failures(scores) if row not in known_failures]:
        _print_failures(failures)


def _print_failures(failures: Sequence[Mapping[str, Any]]) -> None:
    """A table would have no room for the advice."""
    for (budget, question), rows in groupby(failures, key=itemgetter("budget", "question")):
        lines = [f"{question} ({budget:,} tokens)"]
        for row in rows:
            lines += [f"  {row['expected']}: {row['step'] or 'missing'}", f"    {row['reason']}"]
        typer.echo(replace_control_characters("\n".join(["", *lines])))

    if steps := Counter(row["step"] for row in failures if row["step"]):
        typer.echo()
        print_rows([{"step": step, "misses": count} for step, count in steps.most_common()], "table")


def _print_searches(
    results: Sequence[dict[str, Any]], previous: Mapping[str, Any] | None, first: int, output_format: FormatOption
) -> None:
    recall = _measure_recall(results)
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
        if ranks
    }


async def _evaluate(
    client: Client, questions: Sequence[Question], search_input: Mapping[str, Any], budgets: Sequence[int]
) -> tuple[list[dict[str, Any]], list[contexts.Trial]] | Refusal:
    """Search for each question. Return a row for each expected memory, and the contexts at these budgets."""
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
            with client.act_for(question.user):
                hits = await find_expected_hits(client, complete_input, question.expected) if question.expected else []
            if not isinstance(hits, list):
                problems = [f"{question.location}: {problem}" for problem in hits.problems]
                exit_with_problems(problems)
            rows += [{"rank": hit["rank"], "question": question.text, **hit} for hit in hits]
            on_progress(number, len(questions))
    return rows, await contexts.read_contexts(client, questions, search_input, budgets) if budgets else []


def _read_previous(path: Path) -> dict[str, Any]:
    """Return the result of an earlier run. Exit if the file has none."""
    import orjson

    try:
        result = orjson.loads(read_text(path))
    except OSError, ValueError:
        result = None
    if not isinstance(result, dict) or not {"recall", "results"} <= result.keys():
        exit_with_problems([f"{path} is not the output of `memql evaluate --format json`"], ExitCode.USAGE)
    return result
