"""Keep a hidden sentence hidden when its message is recorded anew: edited, retried, or sent again with a history whose
beginning has changed. A new answer to that message repeats it too. What a person says again later is theirs to say."""

from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from functools import cached_property
from itertools import islice

import numpy as np

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.read.hidden_sentences import find_hidden_sentences, read_memory_versions
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions
from engine.memory.forgetting.chat import ChatMessage, Sentences, compare, list_texts
from engine.memory.forgetting.chat_reader import ChatReader
from engine.memory.forgetting.echoes import find_echoes
from engine.memory.lifecycle.forgetting.commands import plan_hiding, plan_hiding_alone
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import Command
from engine.model.events import SAME_STATEMENT
from engine.model.item_names import NameQuery
from engine.model.messages import read_predecessor
from engine.model.pleas import PLEA_REASON, read_erased_ids
from engine.model.state import NEVER, ItemState
from engine.text.annotated_text import AnnotatedSentence
from engine.text.event_text import read_content
from engine.text.speakers import is_from_person

_MAX_CHANGED = 2_000
"""The last forgotten or changed memories of a conversation with which new messages are compared."""
_MENDED, _REWORDED = 0.85, 0.5
"""The share of equal characters from which a sentence is the same after an edit, and the cosine from which it is still
about the matter of a plea. What was forgotten by hand may just have been wrong, and the edit right."""
_MAX_TURN_EVENTS = 200


def list_changed_memories(view: ReadView, stream: int) -> list[ItemState]:
    """Return the first versions of the memories that were changed apart from their events, in a conversation and in the
    cleared ones that had its key. Mostly there is none."""
    columns, (first,) = view.scope.columns, view.items([stream])
    key = str(first.properties.get("external_key"))
    lives = view.index.items_named(NameQuery(key, ("Stream",), frozenset([first.owner]), limit=None))
    roots = {stream, *(it.root for it in lives if it.retired and it.properties.get("external_key") == key)}
    versions = columns.by_stream.find(sorted(roots), view.scope.count)
    versions = versions[(columns.column("died")[versions] != NEVER) & ~columns.column("erased")[versions]]
    kinds, died = columns.column("kind")[versions], columns.column("died")[versions]
    is_changed = (kinds == columns.codes.get("Memory", -1)) & ~np.isin(died, died[kinds == columns.codes["Event"]])
    return view.items(np.unique(columns.column("root")[versions[is_changed]])[-_MAX_CHANGED:])


def plan_repeats(view: ReadView, event: ItemState, changed: Sequence[ItemState], model: PhraseModel) -> list[Command]:
    """Return the commands that hide what a new event repeats of hidden sentences. The plea for which the original was
    hidden then covers it too. `changed` is from `list_changed_memories`."""
    reader = ChatReader(view, event.owner, event.domain, model)
    repeats = _Repeats(view, reader, event, model)
    found = [(original, own) for original, own in (*repeats.find_copied(changed), *repeats.find_echoed()) if own]
    sentences: Sentences = {reader.read(event): [sentence for _, own in found for sentence in own]}
    if plea := next(filter(None, (repeats.find_plea(original) for original, _ in found)), None):
        return list(plan_hiding(view, reader, plea, sentences))
    return list(plan_hiding_alone(view, reader, sentences)) if found else []


class _Repeats:
    """Finds the sentences of one event that repeat hidden ones, each time with the event that had these."""

    def __init__(self, view: ReadView, reader: ChatReader, event: ItemState, model: PhraseModel) -> None:
        self._view, self._reader, self._event, self._model = view, reader, event, model
        self._message = reader.read(event)

    def find_copied(self, changed: Sequence[ItemState]) -> Iterator[tuple[ItemState, list[AnnotatedSentence]]]:
        view, message = self._view, self._message
        for edited in self._reader.list_earlier_versions(self._event):
            if hidden := find_hidden_sentences(edited, read_memory_versions(view, edited)):
                yield edited, [*message.select(hidden), *self._select_reworded(edited, hidden)]
        texts = list_texts(message.statements or message.text.sentences)
        for memory in (it for it in changed if any(text in str(it.properties.get("text")) for text in texts)):
            original = view.index.item(str(memory.properties.get("external_key")))
            if original and original.root < self._event.root and self._is_copy_of(original):
                yield original, message.select(self._read_removed(original))

    def _select_reworded(self, edited: ItemState, hidden: Sequence[str]) -> Iterator[AnnotatedSentence]:
        earlier = self._reader.read(edited)
        unchanged, was_hidden = self._message.select(list_texts(earlier.text.sentences)), earlier.select(hidden)
        kept = list_texts(each for each in earlier.text.sentences if each not in was_hidden)
        has_plea = self.find_plea(edited) is not None
        for sentence in (each for each in self._message.text.sentences if each not in unchanged):
            cosine, other = (compare(self._model, [sentence.text], each) for each in (hidden, kept))
            is_mended = any(_is_mended(sentence.text, each) for each in hidden)
            if is_mended or (has_plea and cosine >= max(_REWORDED, other)):
                yield sentence

    def _is_copy_of(self, original: ItemState) -> bool:
        if original.properties.get("role") != self._event.properties.get("role"):
            return False
        if original.retired and not (is_from_person(original) or self.find_plea(original)):
            return False  # A reply is hidden if its question still is.
        if original.born == self._event.born:
            return False
        # Frameworks shorten a history by a summary, or by clearing it and adding its end again.
        is_history = read_content(original) == read_content(self._event) and self._is_among_turns
        return is_history or (original.stream == self._event.stream and (original.retired or self._is_in_branch))

    @cached_property
    def _is_among_turns(self) -> bool:
        return sum(map(is_from_person, self._view.items(self._batch))) > 1

    @cached_property
    def _batch(self) -> list[int]:
        """The events of the conversation that were recorded together with this one."""
        events = self._reader.list_events(self._event.stream)
        batch: list[int] = events[self._view.scope.columns.column("born")[events] == self._event.born].tolist()
        return batch

    @cached_property
    def _is_in_branch(self) -> bool:
        """Whether they take the place of earlier ones: the first follows the same messages as another event."""
        events = self._reader.list_events(self._event.stream)
        *earlier, first = self._view.items(events[events <= self._batch[0]])
        predecessor = read_predecessor(first.properties.get("external_key"))
        return bool(predecessor) and any(
            read_predecessor(it.properties.get("external_key")) == predecessor for it in earlier
        )

    def find_echoed(self) -> Iterator[tuple[ItemState, list[AnnotatedSentence]]]:
        if is_from_person(self._event):
            return
        events = self._view.scope.visible_in_stream(self._event.stream, "Event")
        earlier = (self._view.items([each])[0] for each in events[events < self._event.dense][::-1][:_MAX_TURN_EVENTS])
        for question in islice(filter(is_from_person, earlier), 1):
            asked: ChatMessage = self._reader.read(question)
            if told := asked.select(self._read_removed(question)):
                yield question, find_echoes({asked: told}, [asked, self._message], self._model).get(self._message, [])

    def _read_removed(self, event: ItemState) -> list[str]:
        """Return the hidden sentences of an event, if they went as a statement. A memory that a rule or a program has
        forgotten by itself may be added again."""
        versions, db = read_memory_versions(self._view, event), self._view.index.db
        if not (hidden := find_hidden_sentences(event, versions)):
            return []
        changes = (*read_creations(db, versions).values(), *read_endings(db, versions[-1:]).values())
        return hidden if any(each.reason in (PLEA_REASON, SAME_STATEMENT) for each in changes) else []

    def find_plea(self, event: ItemState) -> ItemState | None:
        proposals = self._view.items(list_own_versions(self._view.scope, event.owner, "Proposal"))
        keys = (str(each.properties["external_key"]) for each in proposals if event.id in read_erased_ids(each))
        return next((self._view.index.item(key.partition("/")[0]) for key in keys), None)


def _is_mended(sentence: str, hidden: str) -> bool:
    """Return whether a sentence has nearly all of a hidden one, perhaps joined to another."""
    blocks = SequenceMatcher(None, sentence.casefold(), hidden.casefold(), autojunk=False).get_matching_blocks()
    return sum(each.size for each in blocks if each.size > 1) >= _MENDED * len(hidden.rstrip(".!?"))
