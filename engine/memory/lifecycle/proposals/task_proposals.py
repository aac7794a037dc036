"""The step of consolidation that proposes tasks: what the author of an event will do by some time."""

from collections.abc import Iterator

from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_proposal
from engine.model.commands import AddTask, Propose
from engine.model.documents import is_section
from engine.model.local_time import known_until, local_time
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedText
from engine.text.commitments import find_commitments
from engine.text.event_text import clean_content
from engine.text.time_expressions import to_datetime

WORK_CATEGORY = "commitment"


def propose_tasks(context: StepContext, batch: Batch) -> None:
    """Propose a task for each commitment. It is written before the memory of its event, so that none is lost, and has a
    key, so that none is proposed twice."""
    for pending in batch.pending:
        for command in _plan_proposals(pending.event, batch.messages[pending.event.id], context.tenant.clock.now()):
            write_proposal(context, command)


def _plan_proposals(event: ItemState, message: AnnotatedText, now: int) -> Iterator[Propose]:
    """Yield the proposals for an event. What was due before `now`, as in an old conversation, is left out."""
    if event.valid_to <= now or is_section(event):
        return
    author = event.properties.get("author")
    name = author if isinstance(author, str) else ""
    for commitment in find_commitments(message, local_time(event)):
        if commitment.due_at <= now:
            continue
        start, end = clean_content(event).locate(commitment.start, commitment.end)
        span = {"start": start, "end": end}
        task = {
            "title": commitment.title,
            "description": message.text[commitment.start : commitment.end],
            "due_at": to_datetime(commitment.due_at).isoformat(),
            "domain": event.domain,
            "links": [{"kind": "DERIVED_FROM", "target": event.id, "properties": span}],
        } | ({"assignee": name} if name else {})
        yield Propose.model_validate(
            {
                "text": commitment.title,
                "command": AddTask.__name__,
                "input": task,
                "category": WORK_CATEGORY,
                "owner": event.owner,
                "domain": event.domain,
                "valid_to": known_until(event),
                "external_key": f"{event.id}/{start}",
                "links": ({"kind": "DERIVED_FROM", "target": event.id, "properties": span},),
            }
        )
