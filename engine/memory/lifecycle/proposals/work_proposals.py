"""Propose goals and tasks: what the author of an event promises by some time, and what a language model finds in talk.

They are never written without a person, since agents act on them. A change of what is still proposed goes into that
proposal.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from datetime import datetime

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal, read_input, write_once, write_proposal
from engine.memory.lifecycle.proposals.verdicts import is_open, is_told_after
from engine.memory.llm.background import KnownWork
from engine.memory.llm.findings import Source, Work
from engine.model.commands import AddTask, Command, Curate, Propose, Relate, ReviseItem, ReviseRelation, SetGoal, Values
from engine.model.documents import is_section
from engine.model.local_time import known_until, local_time
from engine.model.state import ItemState
from engine.model.tracked_items import is_tracked
from engine.text.annotated_text import AnnotatedText
from engine.text.commitments import find_commitments
from engine.text.event_text import clean_content
from engine.text.time_expressions import to_datetime
from memql.catalog.kinds import FINISHED_STATUSES, WORK_KINDS
from memql.types.values import iso, micros

_MAX_CANDIDATES, _MAX_TITLE_CHARACTERS = 1_000, 200
"""The newest goals, tasks and proposals of an owner and domain that are read, and what is shown of each."""
_STATEMENT = "// what an event says about a proposed goal or task"
WORK_CATEGORY = "commitment"


def read_open_work(view: ReadView, key: GroupKey, *, tracks_plans: bool) -> list[KnownWork]:
    """Return the unfinished goals and tasks of an owner and domain, also those only proposed, the newest first.
    With `tracks_plans`, the commitments that rules have proposed are left out, since they are tracked too."""
    versions = [it for kind in (*WORK_KINDS, "Proposal") for it in group_versions(view, key, kind)[-_MAX_CANDIDATES:]]
    work = []
    for item in view.items(sorted(versions, reverse=True)):
        if is_open(view, item) and not is_tracked(item) and (item.kind in WORK_KINDS or _is_proposed_work(item)):
            values = _read_values(item)
            is_by_rules = item.kind == "Proposal" and not any(
                "essential" in it.get("properties", ()) for it in values.get("links", ())
            )
            if values.get("status") not in FINISHED_STATUSES and not (tracks_plans and is_by_rules):
                title = str(values.get("title"))[:_MAX_TITLE_CHARACTERS]
                work.append(KnownWork(item.id, _is_goal(item), title, values.get("assignee"), values.get("due_at")))
    return work


def propose_work(context: StepContext, batch: Batch) -> None:
    """Write the proposals for the model's findings. Each has a key, so that none is made twice."""
    events = {event.id: event for event in batch.events}
    keys: dict[Work, str] = {}
    counts = Counter[str]()
    for work in batch.findings.work:
        source = work.sources[0]
        assert source.span
        # The first task of a sentence has the key that rules give it.
        key = f"{source.id}/{source.span[0]}{'/change' if work.changes else '/goal' if work.is_goal else ''}"
        keys[work] = f"{key}/{counts[key]}" if counts[key] else key
        counts[key] += 1
        with context.read_view() as view:
            command = _plan_command(view, work, events[source.id], keys)
        if command:
            write_once(context, command)


def _plan_command(view: ReadView, work: Work, event: ItemState, keys: Mapping[Work, str]) -> Command | None:
    item, goal = (_find_item(view, each, event, keys) for each in (work.changes or work, work.goal))
    is_goal = _is_goal(item) if item else work.is_goal
    values = {"assignee": None if is_goal else work.assignee, "due_at": work.due_at, "status": work.status}
    if goal and _is_goal(goal) and goal != item:
        values["part_of"] = goal.id
    current = _read_values(item) if item else {}
    changes = {name: value for name, value in values.items() if value and value != current.get(name)}
    if item is None:
        links = [source.create_link().model_dump(exclude_defaults=True) for source in work.sources]
        fields = {"title": work.title, "description": work.sentence, "domain": event.domain, "links": links, **changes}
        return None if work.changes else _propose(work, event, keys[work], SetGoal if is_goal else AddTask, fields)
    if item.kind == "Proposal":
        return _revise_proposal(view, item, work, event, changes)
    changes.pop("part_of", None)
    if not (changes and work.changes) or is_told_after(view, item, event):
        return None
    return _propose(work, event, keys[work], ReviseItem, {"id": item.id, "set": changes})


def _propose(work: Work, event: ItemState, key: str, command: type[Command], fields: Values) -> Propose:
    changed = [Source(fields["id"])] if work.changes else []
    return Propose(
        text=f"{work.title}: “{work.sentence}”" if work.changes else work.title,
        command=command.__name__,
        input=fields,
        category=WORK_CATEGORY,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_to=known_until(event),
        external_key=key,
        links=tuple(source.create_link() for source in dict.fromkeys((*work.sources, *changed))),
    )


def _revise_proposal(
    view: ReadView, proposal: ItemState, work: Work, event: ItemState, changes: Values
) -> Curate | None:
    """Return the command that puts changes into an open proposal. An event that is its source already only fills in
    what it lacks, so that reading it again takes back no correction."""
    fields = read_input(proposal)
    roots = view.expand([proposal.root], "out", ["DERIVED_FROM"]).ends.tolist()
    if event.root in roots or is_told_after(view, proposal, event):
        changes = {name: value for name, value in changes.items() if name not in fields}
    if not changes:
        return None
    links = [each.create_link() for each in work.sources if view.root_of(each.id) not in (proposal.root, *roots)]
    # The sentence that a proposal of rules quotes was its only source so far.
    old_links = [
        {**it, "properties": {**it.get("properties", {}), "essential": True}} for it in fields.get("links", ())
    ]
    all_links = [*old_links, *(link.model_dump(exclude_defaults=True) for link in links)]
    steps = (
        ReviseItem(id=proposal.id, set={"input": {**fields, **changes, "links": all_links}}),
        *(Relate(source=proposal.id, kind=it.kind, target=it.target, properties=it.properties) for it in links),
        *(
            ReviseRelation(id=relation.id, set={"essential": True})
            for relation in view.relations(view.expand([proposal.root], "out", ["DERIVED_FROM"]).rows)
        ),
    )
    return Curate(statement=_STATEMENT, read_at=view.position, read=(proposal.id, event.id), steps=steps)


def _find_item(view: ReadView, work: str | Work | None, event: ItemState, keys: Mapping[Work, str]) -> ItemState | None:
    """Return a goal or task of the event's owner and domain, or its proposal while that is open."""
    item = find_proposal(view, event.owner, keys[work]) if isinstance(work, Work) else view.item(work or "")
    if item and item.kind == "Proposal" and not _is_proposed_work(item):
        results = item.properties.get("results")
        item = view.item(str(results[0])) if isinstance(results, list) and results else None
    return item if item and is_open(view, item) and (item.owner, item.domain) == (event.owner, event.domain) else None


def _is_proposed_work(proposal: ItemState) -> bool:
    category, command, decision = map(proposal.properties.get, ("category", "command", "decision"))
    return category == WORK_CATEGORY and command in (SetGoal.__name__, AddTask.__name__) and not decision


def _is_goal(item: ItemState) -> bool:
    return item.kind == "Goal" or item.properties.get("command") == SetGoal.__name__


def _read_values(item: ItemState) -> Values:
    values = read_input(item) if item.kind == "Proposal" else item.properties
    return {name: iso(micros(value)) if isinstance(value, datetime) else value for name, value in values.items()}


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
