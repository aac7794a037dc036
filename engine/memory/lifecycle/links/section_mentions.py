"""The step of consolidation that links the sections of documents to the entities that they name. Their memories are
written with the document, before the names are known."""

from engine.memory.lifecycle.batch import WORKER, Batch, StepContext, is_temporary
from engine.model.commands import Command, Relate
from engine.model.documents import is_section
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal


def link_section_mentions(context: StepContext, batch: Batch) -> None:
    """Write the links that are missing. One that is refused for good has an end that was forgotten meanwhile."""
    plans = [plan for plan in batch.plans if plan.memory is None and plan.names and is_section(plan.event)]
    if not plans:
        return
    links: list[tuple[Command, None]] = []
    with context.read_view() as view:
        for plan in plans:
            for memory in view.last_known_items([view.index.memory_root(plan.event)]):
                if not len(view.expand([memory.root], "out", ["MENTIONS"]).ends):
                    entities = {each.identity: each for each in plan.names.values()}.values()
                    targets = (
                        each.reference.model_copy(update={} if each.id else {"owner": each.named_by})
                        for each in entities
                    )
                    links += ((Relate(source=memory.id, kind="MENTIONS", target=target), None) for target in targets)
    for result in context.tenant.write_batch(links, WORKER) if links else ():
        if not isinstance(result, Refusal):
            context.state.memory_position = max(context.state.memory_position, result.position)
        elif is_temporary(result):
            raise RefusedError(result)
