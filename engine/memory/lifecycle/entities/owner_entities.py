"""The steps of consolidation that keep one entity for an owner whose name changes.

The entity linker renames that entity. An owner can still have several: release 0.2.0 created one for each name, and a
message may have mentioned the new name before.
"""

from collections.abc import Iterator

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_proposal
from engine.memory.profiles.own_names import choose_own_entities, find_authored_events, find_own_names
from engine.memory.reads.overrides import find_overrides
from engine.model.commands import Propose, ReviseItem, SupersedeItem
from engine.model.state import ItemState
from engine.text.speakers import is_from_other, is_from_owner, is_unnamed_speaker


def read_own_names(context: StepContext, batch: Batch) -> None:
    """Find the names of the owners who speak in the batch, or whose group does."""
    owners = {event.owner for event in batch.events_with_memories if is_from_owner(event) or is_from_other(event)}
    if owners:
        with context.read_view() as view:
            batch.own_names = {owner: find_own_names(view, find_authored_events(view, owner)) for owner in owners}


def merge_own_entities(context: StepContext, batch: Batch) -> None:
    """Merge an owner's entities, so that new facts end earlier ones. A merge that was undone is not repeated."""
    for owner, domain in _find_speaking_owners(batch):
        lexicon, _ = context.state.gazetteer.lexicons(owner, domain)
        entities = choose_own_entities(batch.own_names[owner], lexicon.get_all)
        for earlier in entities[1:]:
            proposal = Propose(
                # Without the names, which would stay here after the messages that have them were erased.
                text="Two entities stand for the same user",
                command=SupersedeItem.__name__,
                input={"id": earlier.id, "by": entities[0].id, "reason": "another name of the same user"},
                category="alias",
                owner=owner,
                domain=domain,  # type: ignore[arg-type]
                external_key=f"{earlier.id}/{entities[0].id}",
            )
            write_proposal(context, proposal, accept=True)
            with context.read_view() as view:
                context.state.update_entities(view)


def _find_speaking_owners(batch: Batch) -> list[tuple[str, str]]:
    """Return the owners who speak in the batch, each with the domain."""
    return sorted({(event.owner, event.domain) for event in batch.events_with_memories if is_from_owner(event)})


def plan_unnaming(view: ReadView, fact: ItemState, reason: str) -> Iterator[ReviseItem]:
    """Take back the name that "My name is Kael" has given to a user who had none."""
    user = view.item(str(fact.properties.get("subject"))) if fact.properties.get("predicate") == "named" else None
    if user is None or not isinstance(aliases := user.properties.get("aliases"), list):
        return
    names = [str(each) for each in (user.properties.get("name"), *aliases) if each != fact.properties.get("object")]
    if any(map(is_unnamed_speaker, names)) and not find_overrides(view, user) & {"name", "aliases"}:
        name, *others = sorted(names, key=is_unnamed_speaker)
        yield ReviseItem(id=user.id, set={"name": name, "aliases": [*others] or None}, reason=reason)
