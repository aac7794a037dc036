"""Runs of consolidation, which say by which method memories and facts were made.

A run is an item. It covers all that consolidation writes from its record on, up to the record of the next run, so that
nothing has to refer to it. A new one starts when the method, the embedder or the steps have changed, or by hand.

Only administrators see runs: their counts include the events of everyone.
"""

from collections.abc import Mapping

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.model.commands import AddItem, StateInput
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from engine.text.annotation import Reader
from memql.catalog.kinds import RUN_KIND
from memql.types.values import Value

STEPS_VERSION, STEPS_WITHOUT_READER = 6, 5
"""The versions of the steps. Increase them when they make other memories or facts of the same events."""
VERSIONS_WITH_READER = (4, STEPS_VERSION)
ANNOTATED_STATE = "annotated_through"


def start_run(context: StepContext, batch: Batch) -> None:
    """Start a run if there is something to write, and if the last run had other settings."""
    last_run, settings = context.state.last_run, _settings(context)
    if batch.plans and (last_run is None or any(last_run.properties.get(name) != settings[name] for name in settings)):
        write_run(context)


def write_run(context: StepContext) -> None:
    """Record a new run with the current settings."""
    command = AddItem(kind=RUN_KIND, domain="agent", properties=_settings(context))
    receipt = unwrap(context.tenant.write_sync(command, WORKER))
    with context.tenant.read_view(WORKER) as view:
        context.state.last_run = view.item(receipt.ids[0])


def read_run(view: ReadView, item: ItemState) -> Mapping[str, Value]:
    """Return the settings with which consolidation has created an item; none if it is older than all runs."""
    columns = view.scope.columns
    versions = columns.find_versions("owner", WORKER.id, item.root)
    runs = versions[columns.column("kind")[versions] == columns.codes.get(RUN_KIND, -1)]
    return view.items([runs.max()])[0].properties if len(runs) else {}


def read_annotated_through(view: ReadView) -> int:
    """Return the last event up to which the reader has gone through the messages of earlier runs."""
    return int(max([*view.scope.columns.state.get(ANNOTATED_STATE, {}).values()], default=0))


def find_steps_version(reader: Reader | None) -> int:
    return STEPS_VERSION if reader else min(STEPS_VERSION, STEPS_WITHOUT_READER)


def _settings(context: StepContext) -> dict[str, Value]:
    return {
        "method": context.extractor.method,
        "embedder": context.embedder.model if context.embedder else "none",
        "steps_version": find_steps_version(context.tenant.reader),
    }


def count_results(context: StepContext, batch: Batch, *, event_count: int, memory_count: int) -> tuple[StateInput, ...]:
    """Return the update that adds the results of a batch to the counts of the current run."""
    if context.state.last_run is None:
        return ()
    counts = {
        "run_events": event_count,
        "run_memories": memory_count,
        "run_facts": sum(batch.fact_counts[event.id] for event in batch.events),
        "run_model_calls": batch.usage.calls,
        "run_input_tokens": batch.usage.input_tokens,
        "run_output_tokens": batch.usage.output_tokens,
    } | {f"run_rejected_{reason}": count for reason, count in batch.rejections.items()}
    return (StateInput(id=context.state.last_run.id, add={name: count for name, count in counts.items() if count}),)
