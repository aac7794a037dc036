"""Take the sentences that tell a forgotten item out of their memories, in the same record.

Finding them needs an embedder, so they come with the request: see engine/memory/forgetting/item_sentences.py.
"""

from collections.abc import Sequence

from engine.database.write.decide import items
from engine.database.write.decide.decision import Decision, DecisionView, create_version, neighbours
from engine.database.write.decide.dependents import find_quoted_event
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import RetireItem, ReviseItem, SentenceRemoval
from engine.model.events import FOLLOWED_SOURCE, SAME_STATEMENT, Event, ItemRecorded, ItemRetired
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.corrections import find_quoted_sentences, has_phrase, remove_sentences
from memql.errors import invalid
from memql.types.values import instant


def remove_statements(
    view: DecisionView, events: Sequence[Event], removals: Sequence[SentenceRemoval], principal: Principal
) -> tuple[list[Event], list[int], set[int]]:
    """Return the changes of memories that follow the events of a command, the roots of these memories, and those of the
    facts that stay although they lose their sentence: "I have gout and live in Ghent" tells two things."""
    if not removals:
        return [], [], set()
    after, memories, kept_facts = StagedView(view, events), [], set[int]()
    forgotten = [after.item_by_root(event.root) for event in events if isinstance(event, ItemRetired)]
    objects = {str(item.properties.get("object") or "") for item in forgotten if item.kind == "Fact"}
    for removal in removals:
        memory = after.item(removal.memory)
        if memory is None or memory.retired or not principal.can_change(memory.owner, memory.domain):
            continue
        if rest := remove_sentences(str(memory.properties["text"]), removal.sentences):
            # Another write may have changed the text since its vector was computed.
            embedding = removal.embedding if rest == removal.rest else None
            revision = ReviseItem(
                id=memory.id, set={"text": rest}, embedding=embedding, reason=SAME_STATEMENT,
                valid_from=instant(memory.valid_from),  # With a time, a superseded memory can be changed too.
            )  # fmt: skip
            after.add_events(items.revise_item(after, revision, principal).events)
        else:
            after.add_events([ItemRetired(memory.id, memory.root, memory.dense, 0, SAME_STATEMENT)])
        memories.append(memory.root)
        for fact in _read_facts(after, memory) if objects else ():
            if not any(has_phrase(str(fact.properties.get("text")), each) for each in objects):
                kept_facts.add(fact.root)
    return after.events[len(events) :], memories, kept_facts


def _read_facts(view: DecisionView, memory: ItemState) -> list[ItemState]:
    event = find_quoted_event(view, memory)
    derived = map(view.item_by_root, neighbours(view, "DERIVED_FROM", event.root, "in") if event else ())
    return [item for item in derived if item.kind == "Fact"]


def check_sentence(view: DecisionView, command: RetireItem, principal: Principal) -> Decision:
    """Refuse to forget one sentence unless it is clear which. The request's removals then take it out."""
    item = items.find_changed_item(view, command, principal, command.if_version, is_timed=True)
    items.check_reason(view, command.reason)
    if item.kind != "Memory" or command.id != item.id or command.keep_derived:
        hint = "give the ID of a stored memory, without `keep_derived`"
        raise RefusedError(invalid("INVALID_VALUE", "this item can't lose one sentence", "sentence", hint))
    if (count := len(set(find_quoted_sentences(str(item.properties["text"]), command.sentence or "")))) != 1:
        message = f"{count} sentences of `{item.id}` have these words"
        raise RefusedError(invalid("INVALID_VALUE", message, "sentence", "quote one sentence as the memory has it"))
    # A version without a change records the reason, since the next one has that by which removals are known.
    versions = (create_version(view, item, view.vector(item), reason=command.reason),) if command.reason else ()
    return Decision(versions, (item.id,))


def went_with_statement(view: DecisionView, command: RetireItem, principal: Principal) -> bool:
    """Return whether an item was forgotten along with another one's sentence. To forget it is then no error: programs
    list a fact and its memory, and forget one after the other."""
    item = view.item(command.id) if command.id else None
    if not (item and item.retired and item.died and principal.can_change(item.owner, item.domain)) or item.erased:
        return False
    reasons = {it.root: it.reason for it in view.record(item.died).events if isinstance(it, ItemRetired | ItemRecorded)}
    return SAME_STATEMENT in reasons.values() and reasons.get(item.root) in (SAME_STATEMENT, FOLLOWED_SOURCE)
