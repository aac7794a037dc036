"""The commands that hide the matter of a plea, or propose that.

Only memories change, and what was derived from them follows. Events stay until somebody erases them: they are the
transcript, from which an agent may be reading the conversation that is going on.
"""

from collections.abc import Iterator, Sequence
from itertools import count, takewhile

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat import ChatMessage, Sentences, list_texts, read_terms
from engine.memory.forgetting.chat_reader import ChatReader
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal
from engine.model.calls import is_call
from engine.model.commands import Command, Curate, EraseItem, Link, Propose, RetireItem, ReviseItem, Values
from engine.model.events import SAME_STATEMENT
from engine.model.pleas import PLEA_CATEGORY, PLEA_REASON, create_plea_key, read_erased_ids, to_erasure_input
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence
from engine.text.corrections import remove_sentences
from memql.catalog.kinds import CALL_KIND

GUESS_TEXT = "The user may want this forgotten"
_MAX_GUESSES = 6
_PROPOSAL_SHARE = 4
"""A proposal has at most this fraction of `limits.erased_items`, since its messages take their copies along."""


def find_proposals(view: ReadView, plea: ItemState) -> list[ItemState]:
    """Return the proposals to erase what was hidden for a plea, even if they were undone."""
    parts = (find_proposal(view, plea.owner, create_plea_key(plea.id, part)) for part in count())
    return list(filter(None, takewhile(bool, parts)))


def plan_hiding(
    view: ReadView, reader: ChatReader, plea: ItemState, sentences: Sentences, other_ids: Sequence[str] = ()
) -> Iterator[Curate]:
    """Yield the commands that take the sentences out of their memories. Each adds their messages and the events
    `other_ids` to a proposal of the plea, or makes one. The latest messages come first."""
    proposals, size = find_proposals(view, plea), max(1, view.limits.erased_items // _PROPOSAL_SHARE)
    messages = {message.id: message for message in sentences}
    covered_ids = {id_ for each in proposals for id_ in read_erased_ids(each)}
    pending = sorted({*messages, *other_ids} - covered_ids, reverse=True)
    for part in range(len(proposals) + len(pending) // size + 1):
        proposal = proposals[part] if part < len(proposals) else None
        earlier_ids = read_erased_ids(proposal) if proposal else ()
        if proposal and proposal.retired:
            continue
        room = max(0, size - len(earlier_ids))
        new_ids, pending = pending[:room], pending[room:]
        ids = sorted([*earlier_ids, *new_ids])
        steps = _plan_removals(reader, {messages[id_]: sentences[messages[id_]] for id_ in ids if id_ in messages})
        steps += _plan_call_removals(view, ids)
        if not (new_ids or steps):
            continue
        text = f"Erase {len(ids)} message{'s' * (len(ids) > 1)} with what the user asked to forget"
        change: Command = (
            ReviseItem(id=proposal.id, set={"text": text, "input": to_erasure_input(ids)})
            if proposal
            else _propose(plea, create_plea_key(plea.id, part), text, EraseItem, to_erasure_input(ids))
        )
        yield Curate(
            statement=f"// {PLEA_REASON}, in {plea.id}", read_at=view.position, read=(), steps=(*steps, change)
        )


def plan_hiding_alone(view: ReadView, reader: ChatReader, sentences: Sentences) -> Iterator[Curate]:
    """Yield the command that takes the sentences out of their memories, where there is no proposal to add them to."""
    if steps := _plan_removals(reader, sentences, SAME_STATEMENT):
        yield Curate(statement=f"// {SAME_STATEMENT}", read_at=view.position, read=(), steps=tuple(steps))


def plan_guesses(reader: ChatReader, plea: ItemState, sentences: Sentences) -> Iterator[Propose]:
    """Yield a proposal for each message that a plea may be about."""
    for step in _plan_removals(reader, sentences)[:_MAX_GUESSES]:
        # The text of an earlier version may have a sentence that was hidden since.
        excluded = {"if_version"} if isinstance(step, RetireItem) else set()
        fields = step.model_dump(mode="json", exclude_defaults=True, exclude=excluded)
        yield _propose(plea, f"{create_plea_key(plea.id)}/{step.id}", GUESS_TEXT, type(step), fields)


def plan_forgetting_all(plea: ItemState, stream: str) -> Propose:
    """Return the proposal for a plea to forget everything. To erase a user is too grave for a proposal."""
    text = "The user asked to forget everything about them. This forgets one conversation; erase the user for the rest"
    return _propose(
        plea, f"{create_plea_key(plea.id)}/{stream}", text, RetireItem, {"id": stream, "reason": PLEA_REASON}
    )


def _propose(plea: ItemState, key: str, text: str, command: type[Command], fields: Values) -> Propose:
    return Propose(
        text=text, command=command.__name__, input=fields, category=PLEA_CATEGORY, owner=plea.owner,
        domain=plea.domain, external_key=key, links=(Link(kind="DERIVED_FROM", target=plea.id),),  # type: ignore[arg-type]
    )  # fmt: skip


def _plan_removals(
    reader: ChatReader, sentences: Sentences, reason: str = PLEA_REASON
) -> list[RetireItem | ReviseItem]:
    return [step for message, each in sentences.items() if (step := _plan_removal(reader, message, each, reason))]


def _plan_call_removals(view: ReadView, event_ids: Sequence[str]) -> list[RetireItem]:
    """Return the commands that forget the calls of these events, which may have no memory that a call could follow."""
    if CALL_KIND not in view.scope.columns.codes:
        return []
    roots = np.unique(view.expand([*view.roots_of(event_ids).values()], "in", ["DERIVED_FROM"]).ends)
    items = view.last_known_items(roots[view.scope.columns.are_of_kinds(roots, [CALL_KIND])])
    return [RetireItem(id=item.id, reason=PLEA_REASON) for item in items if is_call(item) and not item.retired]


def _plan_removal(
    reader: ChatReader, message: ChatMessage, sentences: Sequence[AnnotatedSentence], reason: str
) -> RetireItem | ReviseItem | None:
    """Return the command after which the memory of a message lacks these sentences; None if it does already."""
    if (memory := reader.find_memory(message)) is None:
        return None
    hidden, text = set(list_texts(sentences)), str(memory.properties.get("text") or "")
    rest = "" if hidden.issuperset(list_texts(message.statements)) else remove_sentences(text, hidden)
    if not read_terms(rest):
        return RetireItem(id=memory.id, if_version=memory.version, reason=reason)
    return (
        ReviseItem(id=memory.id, if_version=memory.version, set={"text": rest}, reason=reason) if rest != text else None
    )
