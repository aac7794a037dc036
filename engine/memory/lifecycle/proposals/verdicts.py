"""Record a language model's verdict, and carry it out.

A verdict is a proposal whose text is the reason, and whose sources are the quotation and the items that it is about. It
is accepted in the record that creates it, so a kill leaves all of it or nothing, and one undo takes it back. Its key
stays taken then, so it isn't given again. The reason is nowhere else, and is erased with any of the sources.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.database.read.read_view import ReadView
from engine.database.write.decide.dependents import VERDICT_CATEGORY
from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.proposals.proposal_writer import to_input, write_once
from engine.memory.llm.findings import ModelFact, Source
from engine.memory.llm.grounding import find_numbers
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.model.commands import AcceptProposal, Command, Curate, Propose, SupersedeItem
from engine.model.item_names import normalize_name
from engine.model.local_time import known_until
from engine.model.state import NEVER, ItemState
from engine.text.speakers import is_unnamed_speaker

_REASON = "a verdict of the language model"


@dataclass(frozen=True, slots=True)
class Verdict:
    """A change of `old`, as it was at `read_at`, because of `event`. With a `doubt` it is only proposed."""

    command: Command
    old: ItemState
    new: ItemState | None
    event: ItemState
    reason: str
    sources: Sequence[Source]
    read_at: int
    doubt: str = ""


def verdict_key(old: ItemState, new: ItemState | None, event: ItemState) -> str:
    """Return the external key of the only verdict on a fact and an event, or on two entities."""
    return "/".join([VERDICT_CATEGORY, *sorted([old.id, new.id if new and new.kind == "Entity" else event.id])])


def is_applied(context: StepContext, verdict: Verdict) -> bool:
    """Return whether a verdict takes effect without a person. One from an event with an end would outlast it."""
    assert isinstance(context.extractor, ModelFactExtractor)
    return context.extractor.model.options.verdicts == "apply" and not verdict.doubt and verdict.event.valid_to == NEVER


def create_proposal(verdict: Verdict) -> Propose:
    items = [each for each in (verdict.old, verdict.new, verdict.event) if each]
    assert len({(each.owner, each.domain) for each in items}) == 1, "a verdict is about one owner and domain"
    sources = {each.id: Source(each.id) for each in items} | {each.id: each for each in verdict.sources}
    return Propose(
        text=f"{verdict.reason} (This verdict {verdict.doubt}.)" if verdict.doubt else verdict.reason,
        command=type(verdict.command).__name__,
        input=to_input(verdict.command),
        category=VERDICT_CATEGORY,
        owner=verdict.old.owner,
        domain=verdict.old.domain,  # type: ignore[arg-type]
        valid_to=known_until(verdict.event),
        external_key=verdict_key(verdict.old, verdict.new, verdict.event),
        links=tuple(source.create_link() for source in sources.values()),
    )


def write_verdict(context: StepContext, verdict: Verdict, other_steps: Sequence[Command] = ()) -> None:
    """Record a verdict together with `other_steps`, unless it was given before, or its items have changed since."""
    acceptance = [AcceptProposal(id="@0", reason=verdict.reason)] if is_applied(context, verdict) else []
    steps = (create_proposal(verdict), *other_steps, *acceptance)
    ids = tuple(each.id for each in (verdict.old, verdict.new) if each)
    write_once(context, Curate(statement=f"// {_REASON}", read_at=verdict.read_at, read=ids, steps=steps))


def plan_ending(view: ReadView, old: ItemState, new: ItemState | None, event: ItemState) -> SupersedeItem | None:
    """Return the command that ends a fact; None if a later event tells it again. Without a new fact, the event's
    memory supersedes it, so that it continues if that is forgotten or erased."""
    if is_told_after(view, old, event):
        return None
    if new is None or new.valid_from < old.valid_from:
        new = find_memory(view, event)
    return SupersedeItem(id=old.id, by=new.id, reason=_REASON) if new else None


def plan_merge(view: ReadView, old: ItemState, new: ItemState) -> tuple[SupersedeItem, str]:
    """Return the command that merges `new` into `old`, and why a person should decide that, if so."""
    if _is_speaker(view, new):  # Later messages come under that name.
        old, new = new, old
    command = SupersedeItem(id=new.id, by=old.id, is_duplicate=True, reason=_REASON)
    if old.kind == "Fact":
        are_alike = _describe_claim(old) == _describe_claim(new)
        return command, "" if are_alike else "joins facts that differ in subject, number, time or negation"
    columns = view.scope.columns
    if (columns.column("owner")[view.expand([new.root], "any").ends] != columns.codes[new.owner]).any():
        return command, "would change items of other owners"
    if _is_speaker(view, new):
        return command, "joins two authors"
    categories = {str(each.properties.get("category") or "thing") for each in (old, new)} - {"thing"}
    return command, "joins entities of two categories" if len(categories) > 1 else ""


def find_fact(view: ReadView, fact: str | ModelFact | None, event: ItemState) -> ItemState | None:
    """Return a fact as it is recorded, if it is open. A new one may have become a further source of a known one."""
    if not isinstance(fact, ModelFact):
        item = view.item(fact) if fact else None
        return item if item and is_open(view, item) else None
    roots = view.expand([view.root_of(fact.event)], "in", ["DERIVED_FROM"]).ends
    facts = [
        each
        for each in view.last_known_items(roots.tolist())
        if (each.kind, each.owner, each.domain) == ("Fact", event.owner, event.domain)
        and (each.properties.get("predicate"), bool(each.properties.get("negated"))) == (fact.predicate, fact.negated)
    ]
    matches = [each for each in facts if each.properties.get("text") == fact.text] or [
        each for each in facts if normalize_name(str(each.properties.get("object"))) == normalize_name(fact.object)
    ]
    return matches[0] if len(matches) == 1 and is_open(view, matches[0]) and not fact.doubt else None


def find_memory(view: ReadView, event: ItemState) -> ItemState | None:
    """Return the memory that quotes an event, even if it was forgotten or erased."""
    root = view.index.memory_root(event)
    return next(iter(view.index.items([view.index.newest_version(root)]).values())) if root else None


def is_open(view: ReadView, item: ItemState) -> bool:
    """Return whether an item has neither ended nor been forgotten."""
    return not (item.retired or item.erased) and item.valid_to > view.now


def is_told_after(view: ReadView, item: ItemState, event: ItemState) -> bool:
    """Return whether an item quotes a later event."""
    links = view.relations(view.expand([item.root], "out", ["DERIVED_FROM"]).rows)
    sources = view.last_known_items(link.target for link in links if "start" in link.properties)
    return any(it.kind == "Event" and (it.valid_from, it.root) > (event.valid_from, event.root) for it in sources)


def _is_speaker(view: ReadView, item: ItemState) -> bool:
    """Return whether an item is the entity of somebody who writes its owner's events."""
    columns, name = view.scope.columns, str(item.properties.get("name"))
    is_author = columns.codes.get(name, -1) in columns.column("author")[columns.find_versions("owner", item.owner)]
    return item.kind == "Entity" and (is_author or is_unnamed_speaker(name))


def _describe_claim(fact: ItemState) -> tuple[object, ...]:
    values = (fact.properties.get(name) for name in ("subject", "negated", "happened_from"))
    return *values, fact.valid_to, set(find_numbers(str(fact.properties.get("text"))))
