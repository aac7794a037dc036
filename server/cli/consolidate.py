"""The command `memql consolidate`: find the facts in events that were consolidated before."""

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.data_directory import show_progress
from server.cli.options import ConnectionOptions, exit_with_problems
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

SELECTION = """... on ConsolidatePayload {
  eventCount remainingCount lastEvent modelCalls claimCount toolCallCount
  facts { text quote event } rejectedFacts { reason description count }
}"""
COLUMNS = ("fact", "quote", "event")
DEFAULT_MODEL_CALLS = 1_000


@dataclass(slots=True)
class _Progress:
    """What a run has found so far. `refusal` says why it could not read all events."""

    last_event: str | None
    facts: list[dict[str, Any]] = field(default_factory=list)
    event_count: int = 0
    remaining_count: int = 0
    model_calls: int = 0
    claim_count: int = 0
    tool_call_count: int = 0
    rejections: Counter[str] = field(default_factory=Counter)
    refusal: Refusal | None = None


def consolidate(
    connection: ConnectionOptions,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Print the facts without recording them.")] = False,
    only_types: Annotated[
        bool, typer.Option("--types", help="Look for no facts, and only fill the types that have @extract.")
    ] = False,
    max_model_calls: Annotated[
        int, typer.Option(min=0, help="Stop before reading the events takes more calls of a language model.")
    ] = DEFAULT_MODEL_CALLS,
    after: Annotated[
        str | None, typer.Option(metavar="EVENT", help="Continue after this event, where an earlier run has stopped.")
    ] = None,
    output_format: FormatOption = "table",
) -> None:
    """Find facts in events that were consolidated before.

    New events are consolidated by the server, and this command waits for them. Then it reads all events again, by the
    method that the server uses now, and records the facts that are missing. This is useful after another method was
    chosen, or after an update. It can be interrupted and repeated.

    If the tenant reads calls of tools, those in earlier events are recorded too, unless you give --dry-run or --types.

    Corrected and forgotten facts are not recorded again.

    [bold]memql consolidate --dry-run[/bold]
    """
    progress = connection.run(
        "consolidate",
        lambda client: _consolidate(client, after, max_model_calls, dry_run=dry_run, only_types=only_types),
    )
    if not only_types:
        print_rows([{"fact": fact["text"], **fact} for fact in progress.facts], output_format, COLUMNS)
    action = "missing; nothing was written" if dry_run else "recorded"
    calls = f", {progress.model_calls:,} calls of the language model" if progress.model_calls else ""
    counts = [] if only_types else [f"{len(progress.facts):,} facts"]
    counts += [f"{progress.claim_count:,} claims"] if only_types or progress.claim_count else []
    counts += [f"{progress.tool_call_count:,} calls of tools"] if progress.tool_call_count else []
    print_note(f"{progress.event_count:,} events read, {' and '.join(counts)} {action}{calls}")
    for reason, count in progress.rejections.most_common():
        print_note(f"{count:,} rejected as {reason}")
    if progress.remaining_count:
        print_note(f"{progress.remaining_count:,} events remain")
    if progress.refusal:
        start = f" --after {progress.last_event}" if progress.last_event else ""
        problems = [str(problem) for problem in progress.refusal.problems]
        if progress.refusal.problems[0].place.endswith("maxModelCalls"):
            problems = [f"the next events could take more than {max_model_calls:,} calls of the language model"]
            start += f" --max-model-calls {max_model_calls or DEFAULT_MODEL_CALLS}"
        flags = " --dry-run" * dry_run + " --types" * only_types
        exit_with_problems([*problems, f"to continue: memql consolidate{start}{flags}"])


async def _consolidate(
    client: Client, after: str | None, max_model_calls: int, *, dry_run: bool, only_types: bool
) -> _Progress | Refusal:
    """Read all events after the one with the id `after`, or as many as can be read now."""
    from server.importers.recorder import wait_for_memories

    response = await client.execute("{ position }")
    if not isinstance(response, dict):
        return response
    if refusal := await wait_for_memories(client, response["position"]):
        return refusal
    client.wait_without_limit()
    progress = _Progress(after)
    with show_progress("reading events") as on_progress:
        while True:
            remaining_calls = max(max_model_calls - progress.model_calls, 0)
            input_ = {"after": progress.last_event, "dryRun": dry_run, "maxModelCalls": remaining_calls}
            input_["onlyTypes"] = only_types
            payload = await client.mutate("consolidate", SELECTION, input_)
            if not isinstance(payload, dict):
                progress.refusal = payload
                return progress
            progress.facts += payload["facts"]
            progress.event_count += payload["eventCount"]
            progress.remaining_count = payload["remainingCount"]
            progress.model_calls += payload["modelCalls"]
            progress.claim_count += payload["claimCount"]
            progress.tool_call_count += payload["toolCallCount"]
            progress.rejections.update(
                {f"{each['reason']}: {each['description']}": each["count"] for each in payload["rejectedFacts"]}
            )
            progress.last_event = payload["lastEvent"] or progress.last_event
            on_progress(progress.event_count, progress.event_count + payload["remainingCount"])
            if not payload["remainingCount"]:
                return progress
