"""The commands that hide the matter of a plea, or propose that.

Only memories change, and what was derived from them follows. Events stay until somebody erases them: they are the
transcript, from which an agent may be reading the conversation that is going on.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import TypeAlias

from engine.forgetting.chat import ChatMessage, read_terms
from engine.forgetting.chat_reader import ChatReader
from engine.model.commands import Command, Curate, EraseItem, Link, Propose, RetireItem, ReviseItem, Values
from engine.model.pleas import PLEA_CATEGORY, create_plea_key, read_erased_ids, to_erasure_input
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText

Sentences: TypeAlias = Mapping[ChatMessage, Sequence[AnnotatedSentence]]

_REASON = "the user asked to forget it"
_MAX_GUESSES = 6


def plan_hiding(
    reader: ChatReader, plea: ItemState, sentences: Sentences, proposal: ItemState | None, position: int
) -> Curate | None:
    """Return one command that takes the sentences out of their memories, and adds their messages to the `proposal` of
    the plea, or makes that."""
    earlier_ids = read_erased_ids(proposal) if proposal else ()
    new = {message: each for message, each in sentences.items() if message.id not in earlier_ids}
    if not new:
        return None
    steps = [step for message, each in new.items() if (step := _plan_removal(reader, message, each))]
    ids = sorted({*earlier_ids, *(message.id for message in new)})
    text = f"Erase {len(ids)} message{'s' * (len(ids) > 1)} with what the user asked to forget"
    change: Command = (
        ReviseItem(id=proposal.id, set={"text": text, "input": to_erasure_input(ids)})
        if proposal
        else _propose(plea, create_plea_key(plea.id), text, EraseItem, to_erasure_input(ids))
    )
    read = tuple(str(step.id) for step in steps)
    return Curate(statement=f"// {_REASON}, in {plea.id}", read_at=position, read=read, steps=(*steps, change))


def plan_guesses(reader: ChatReader, plea: ItemState, sentences: Sentences) -> Iterator[Propose]:
    """Yield a proposal for each message that a plea may be about."""
    steps = [step for message, each in sentences.items() if (step := _plan_removal(reader, message, each))]
    for step in steps[:_MAX_GUESSES]:
        fields = step.model_dump(mode="json", exclude_defaults=True)
        yield _propose(
            plea, f"{create_plea_key(plea.id)}/{step.id}", "The user may want this forgotten", type(step), fields
        )


def plan_forgetting_all(plea: ItemState, stream: str) -> Propose:
    """Return the proposal for a plea to forget everything. To erase a user is too grave for a proposal."""
    text = "The user asked to forget everything about them. This forgets one conversation; erase the user for the rest"
    return _propose(plea, f"{create_plea_key(plea.id)}/{stream}", text, RetireItem, {"id": stream, "reason": _REASON})


def _propose(plea: ItemState, key: str, text: str, command: type[Command], fields: Values) -> Propose:
    return Propose(
        text=text, command=command.__name__, input=fields, category=PLEA_CATEGORY, owner=plea.owner,
        domain=plea.domain, external_key=key, links=(Link(kind="DERIVED_FROM", target=plea.id),),  # type: ignore[arg-type]
    )  # fmt: skip


def _plan_removal(
    reader: ChatReader, message: ChatMessage, sentences: Sequence[AnnotatedSentence]
) -> RetireItem | ReviseItem | None:
    """Return the command after which the memory of a message lacks these sentences; None if it does already."""
    if (memory := reader.find_memory(message)) is None:
        return None
    hidden, text = {each.text for each in sentences}, str(memory.properties.get("text") or "")
    if all(each.text in hidden for each in message.statements):
        return RetireItem(id=memory.id, reason=_REASON)
    rest = text
    for sentence in reversed(AnnotatedText(text, "").sentences):
        if sentence.text in hidden:
            rest = rest[: sentence.start] + rest[sentence.end :].lstrip(" ")
    if not read_terms(rest):
        return RetireItem(id=memory.id, reason=_REASON)
    return ReviseItem(id=memory.id, set={"text": rest.strip()}, reason=_REASON) if rest != text else None
