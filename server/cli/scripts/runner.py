"""Run a prepared script. Results go to standard output; progress, where it stopped and how to undo it to stderr."""

import shlex
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import typer

from memql.errors import Reason, Refusal
from memql.ir.write_steps import SUMMARY_COLUMNS
from server.cli.output import OutputFormat, print_note, replace_control_characters
from server.cli.scripts.batches import Failure, send_batches
from server.cli.scripts.load_csv import CsvLoad
from server.cli.scripts.preparation import Script, ScriptStatement
from server.cli.scripts.requests import NO_CHANGE_ENDINGS, RequestSender
from server.cli.statement_results import print_result

PROGRESS_SECONDS = 3.0
"""Time between two lines about a file that is being loaded."""
TITLE_CHARACTERS = 100


@dataclass(slots=True)
class ScriptRun:
    """One run of a script. `connection_arguments` make another command use the same server, tenant and user."""

    script: Script
    sender: RequestSender
    output_format: OutputFormat
    connection_arguments: Sequence[str]
    wait_for_memories: bool = True
    _summaries: list[dict[str, Any]] = field(default_factory=list)
    _has_output: bool = False

    async def execute(self) -> bool:
        """Run the statements until one fails. Return whether all succeeded."""
        for warning in self.script.warnings:
            print_message(f"warning: {warning}")
        try:
            for statement in self.script.statements:
                if failure := await self._run_statement(statement):
                    self._report_failure(statement, failure)
                    return False
            if self._summaries and not self._has_output:
                print_result(_combine_results(self._summaries, adds_rows=True), self.output_format)
            return True
        finally:  # Also after a second Ctrl-C, or if the output was closed.
            self._report_writes()

    async def _run_statement(self, statement: ScriptStatement) -> Failure | None:
        results: list[dict[str, Any]] = []
        label = f"[{statement.number}/{self.script.statements[-1].number}] {statement.place}"
        failure = None
        if statement.load:
            failure, progress = await self._load_rows(statement, statement.load, results, label)
            label = f"{label}: {progress}"
        else:
            text = statement.source.text
            result = await self.sender.send(text, statement.params, wait_for_memories=self.wait_for_memories)
            if isinstance(result, Refusal):
                return Failure(result)
            results.append(result)
        if results:
            self._report_results(statement, results, label)
        return failure

    async def _load_rows(
        self, statement: ScriptStatement, load: CsvLoad, results: list[dict[str, Any]], label: str
    ) -> tuple[Failure | None, str]:
        """Add the result of each batch to `results`. Return the failure, if any, and how many rows were sent."""
        indexes = range(max(load.row_indexes.start, self._first_row(statement) - 1), load.row_indexes.stop)
        clock = self.sender.clock
        sent_rows, reported_at = 0, clock.monotonic()

        def describe_progress() -> str:
            batches = f" in {len(results):,} batches" if len(results) > 1 else ""
            return f"{sent_rows:,} of {load.file.row_count:,} rows of {load.file.path}{batches}"

        def add_result(result: dict[str, Any], row_count: int) -> None:
            nonlocal sent_rows, reported_at
            results.append(result)
            sent_rows += row_count
            if clock.monotonic() - reported_at >= PROGRESS_SECONDS and sent_rows < len(indexes):
                reported_at = clock.monotonic()
                print_note(f"{label}: {describe_progress()} …")

        rows = load.file.read_rows(indexes)
        failure = await send_batches(self.sender, statement, rows, add_result, wait_for_memories=self.wait_for_memories)
        return failure, describe_progress()

    def _first_row(self, statement: ScriptStatement) -> int:
        return self.script.start.row if statement.number == self.script.start.statement else 1

    def _report_results(self, statement: ScriptStatement, results: list[dict[str, Any]], label: str) -> None:
        columns = tuple(column["name"] for column in results[0]["columns"])
        is_summary = columns == SUMMARY_COLUMNS and not results[0]["plan"]
        result = _combine_results(
            results, adds_rows=is_summary or bool(statement.load and statement.load.returns_counts)
        )
        if is_summary:
            self._summaries.append(result)
            print_note(f"{label}: {_describe_counts(result)}")
        else:
            print_note(label if statement.load else f"{label}: done")
            if columns or result["plan"]:
                self._has_output = True
                print_result(result, self.output_format)
        for notice, count in Counter(notice for each in results for notice in each["notices"]).items():
            is_partial = notice.endswith(NO_CHANGE_ENDINGS) and count < len(results)
            batches = f"in {count:,} of {len(results):,} batches, " if is_partial else ""
            print_note(f"note: {batches}{statement.source.translate_places(notice)}")

    def _report_failure(self, statement: ScriptStatement, failure: Failure) -> None:
        refusal, load = failure.refusal, statement.load
        for problem in refusal.problems:
            is_in_statement = refusal.reason is not Reason.UNAVAILABLE
            print_message(statement.source.render(problem) if is_in_statement else f"memql: {problem}")
        if load and load.indivisible_because and refusal.reason is Reason.LIMIT:
            print_message(f"the rows can't be sent in batches: {load.indivisible_because}")
        title = statement.title[:TITLE_CHARACTERS]
        total = self.script.statements[-1].number
        print_message(f"stopped at statement {statement.number} of {total} ({statement.place}): {title}")
        row_number = failure.row.number if failure.row else self._first_row(statement)
        if load and failure.row:
            print_message(f"  at row {row_number} ({load.file.path}:{failure.row.line})")
        if self.sender.is_in_doubt:
            print_message("the last request was not confirmed, and may be written too: check that before you go on")
        start = f"{statement.number}:{row_number}" if row_number > 1 else str(statement.number)
        if start != "1":
            print_message(f"all before that is done; to go on, run it with `memql query` and --start-at {start}")
        if not self.sender.positions and not self.sender.is_in_doubt:
            print_message("this run changed no node or relation")

    def _report_writes(self) -> None:
        if not self.sender.positions:
            return
        first, last = self.sender.positions[0], self.sender.positions[-1]
        print_message(f"written at positions {first} to {last}" if first < last else f"written at position {first}")
        through = ["--through", str(last)] if first < last else []
        command = shlex.join(["memql", "undo", str(first), *through, *self.connection_arguments])
        print_message(f"to take this run back: {command}")


def print_message(text: str) -> None:
    """Print to stderr what, unlike a note, must not be overlooked."""
    typer.echo(replace_control_characters(text), err=True)


def _combine_results(results: Sequence[Mapping[str, Any]], *, adds_rows: bool) -> dict[str, Any]:
    """Return one result with the rows of all, or with their sum. Receipts and notices are reported separately."""
    rows = [row for result in results for row in result["rows"]]
    if adds_rows and len(results) > 1:
        rows = [[sum(column) for column in zip(*rows, strict=True)]]
    captions = {id_: caption for result in results for id_, caption in result.get("captions", {}).items()}
    return {**results[-1], "rows": rows, "captions": captions, "receipt": None, "notices": []}


def _describe_counts(summary: Mapping[str, Any]) -> str:
    counts = (
        f"{count:,} {name}"
        for row in summary["rows"]
        for name, count in zip(SUMMARY_COLUMNS, row, strict=True)
        if count
    )
    return ", ".join(counts) or "done"
