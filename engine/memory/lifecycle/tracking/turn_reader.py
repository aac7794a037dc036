"""Read the memories of one owner and domain as the turns that the trackers take."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from functools import partial

import numpy as np
from cachetools import LRUCache

from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.edited_messages import sort_memories
from engine.database.read.read_view import ReadView
from engine.database.read.time_zones import read_time_zone
from engine.embedding.contract import Embedder
from engine.memory.context.messages import Message, MessageReader, read_sentence_vectors
from engine.memory.lifecycle.annotation_step import read_surroundings
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal
from engine.memory.lifecycle.runs import find_steps_version, read_annotated_through, read_run
from engine.memory.lifecycle.tracking.earlier_readings import list_item_links, recall_reading
from engine.memory.lifecycle.tracking.progress import list_lasting_memories
from engine.memory.lifecycle.tracking.stored_readings import find_reading
from engine.memory.reads.fiction import tell_fiction
from engine.memory.tracking.readings import Reading
from engine.memory.tracking.turns import MAX_MESSAGE_LENGTH, PhraseModel, Turn, Vectors
from engine.model.local_time import local_time
from engine.model.pleas import create_plea_key
from engine.model.state import ItemState
from engine.model.time_zones import prefer_zone
from engine.model.tracked_items import quotes_event
from engine.runtime.refusals import unwrap
from engine.text.annotation import Annotation, Reader, Surroundings, read_annotation
from engine.text.labels.classifier import Vector, find_classifier
from engine.text.roles import read_message_role
from engine.text.speakers import Authorship, find_author_name, is_from_person, judge_authorship
from memql.errors import Reason, Refusal

_CACHED_CHARACTERS, _TURN_CHARACTERS = 400_000, 100
"""Characters of the turns that a tenant keeps, and what each counts beside its text. Each takes about 50 bytes."""
_CACHED_PHRASES, _CACHED_ANNOTATIONS = 4_000, 1_000
_CONVERSATION_REACH = 40
"""Messages of the person before and after one that count as its conversation."""


class TurnReader:
    """Reads turns through the view of `use`. It keeps them and the vectors of phrases between updates, since
    each update reads the sources of the open items again. Used by one thread."""

    def __init__(self, embedder: Embedder | None, reader: Reader | None) -> None:
        self._embedder, self._reader = embedder, reader
        self._turns: LRUCache[int, Turn] = LRUCache(_CACHED_CHARACTERS, _measure_turn)
        self._phrases: LRUCache[str, Vector] = LRUCache(_CACHED_PHRASES)
        self._annotations: LRUCache[int, Annotation | None] = LRUCache(_CACHED_ANNOTATIONS)
        """By version. They have no words, so they outlast `clear`."""
        classifier = find_classifier(embedder.model) if embedder else None
        is_multilingual = bool(classifier and embedder and embedder.reads_all_scripts)
        self.model = PhraseModel(self._embed, classifier, is_multilingual, embedder.model if embedder else "")

    @contextmanager
    def use(
        self, view: ReadView, key: GroupKey, wait_for_texts: Callable[[str, int], None] | None = None
    ) -> Iterator[None]:
        """Read the memories of a group through this view, during the block. `search` needs `wait_for_texts`, which it
        calls with the owner and a position."""
        self._wait_for_texts = wait_for_texts
        self._view, self._messages, self._memories = view, MessageReader(view), list_lasting_memories(view, key)
        self._memories = self._memories[~tell_fiction(view, self._memories)]
        self._zone = read_time_zone(view, key.owner)
        self._conversations: dict[int, Numbers] = {}
        """For each stream that was read, its versions in order."""
        # By version. The tracker of threads reads a conversation again for each message that may return to it.
        self._speakers: dict[int, str] = {}
        self._readings: dict[int, Reading] = {}
        try:
            yield
        finally:
            del self._view, self._messages, self._conversations, self._speakers, self._readings

    def clear(self) -> None:
        """Drop all texts. What was read from one turn may depend on another that has changed."""
        self._turns.clear()
        self._phrases.clear()

    def read(self, versions: Numbers) -> list[Turn]:
        """Return the turns of those versions in which a person speaks and that are still tracked, in this order."""
        return self._create_turns(self._select_spoken(versions))

    def _select_spoken(self, versions: Numbers) -> list[ItemState]:
        items = self._view.items(versions[isin_sorted(versions, self._memories)].tolist())
        return [item for item in items if is_from_person(item) and quotes_event(item)]

    def read_roots(self, roots: Iterable[int]) -> list[Turn]:
        return self.read(self._view.scope.visible_versions(np.fromiter(roots, np.int64)))

    def read_memory(self, turn: Turn) -> ItemState:
        assert isinstance(turn.text, Message)
        return turn.text.item

    def find_speaker(self, turn: Turn) -> str:
        """Return the name of the person who speaks; nothing for the owner, whose name may change."""
        memory = self.read_memory(turn)
        if memory.dense not in self._speakers:
            self._speakers[memory.dense] = self._read_speaker(memory)
        return self._speakers[memory.dense]

    def _read_speaker(self, memory: ItemState) -> str:
        event = self._view.index.item(str(memory.properties["external_key"])) if "author" in memory.properties else None
        # Without the user's names, which may change: whoever reads the items compares these.
        return "" if judge_authorship(event or memory) is Authorship.OWN else find_author_name(event or memory) or ""

    def search(self, words: str, before: Turn, limit: int) -> list[Turn]:
        """See `Archive.search`."""
        column, memory = self._view.scope.columns.column, self.read_memory(before)
        versions = self._memories[column("author")[self._memories] == column("author")[memory.dense]]
        times = column("valid_from")[versions]
        simultaneous = sort_memories(self._view, versions[times == memory.valid_from])
        mask = np.zeros(self._view.scope.count, np.bool_)
        mask[versions[times < memory.valid_from]] = True
        mask[simultaneous[np.cumsum(simultaneous == memory.dense) == 0]] = True
        assert self._wait_for_texts
        searched_versions = versions[mask[versions]]
        self._wait_for_texts(memory.owner, int(column("born")[searched_versions].max(initial=0)))
        # Without names, the columns don't tell the person's messages from the assistant's.
        hits, _ = self._view.stores.texts.query(words, frozenset([memory.owner])).search(mask=mask, limit=3 * limit)
        return self._create_turns(self._select_spoken(hits)[:limit])

    def read_conversation(self, turn: Turn) -> list[Turn]:
        """See `Archive.read_conversation`."""
        versions, index = self._list_conversation(self.read_memory(turn))
        reach, speaker = 2 * _CONVERSATION_REACH, self.find_speaker(turn)
        turns = self.read(versions[max(0, index - reach) : index + reach])
        return [each for each in turns if each.text.author == turn.text.author or self.find_speaker(each) == speaker]

    def _list_conversation(self, memory: ItemState) -> tuple[Numbers, int]:
        """Return the versions of a memory's stream in order, and how many of them come before it."""
        if memory.stream not in self._conversations:
            versions = self._memories[self._view.scope.columns.column("stream")[self._memories] == memory.stream]
            self._conversations[memory.stream] = sort_memories(self._view, versions)
        versions = self._conversations[memory.stream]
        # A turn that was kept may have a memory that has changed since.
        ordered = versions if memory.dense in versions else sort_memories(self._view, np.append(memory.dense, versions))
        return versions, int((ordered == memory.dense).argmax())

    def _create_turns(self, items: Sequence[ItemState]) -> list[Turn]:
        readings = {item.dense: self._find_reading(item) for item in items}
        turns = {
            dense: turn for dense in readings if (turn := self._turns.get(dense)) and turn.reading == readings[dense]
        }
        for message in self._messages.read([item.dense for item in items if item.dense not in turns]):
            item = message.item
            time = self._read_time(item)
            turns[item.dense] = turn = Turn(
                item.id, message, time, item.root, item.stream, message.is_by_person,
                partial(self._read_previous, item), partial(self._read_vectors, message), readings[item.dense],
                partial(self._read_reply, item), int(message.order[1]), self._is_undone_plea(item),
                self._annotate(message),
            )  # fmt: skip
            if _measure_turn(turn) <= _CACHED_CHARACTERS:
                self._turns[item.dense] = turn
        return [turns[item.dense] for item in items]

    def _read_time(self, memory: ItemState) -> datetime:
        return prefer_zone(local_time(memory), self._zone)

    def _find_reading(self, memory: ItemState) -> Reading:
        if memory.dense not in self._readings:
            self._readings[memory.dense] = self._read_entries(memory)
        return self._readings[memory.dense]

    def _read_entries(self, memory: ItemState) -> Reading:
        """Return the entries of a language model, and in its other parts those that earlier steps have tracked."""
        view, reading = self._view, find_reading(self._view, memory)
        if not self._is_from_other_steps(memory) or not is_from_person(memory):
            return reading
        if (annotation := read_annotation(memory.properties)) and annotation.has_spans:
            return reading
        earlier = recall_reading(view, memory, annotation, self._read_time(memory).tzinfo)
        is_unread = view.root_of(str(memory.properties.get("external_key"))) > read_annotated_through(view)
        if self._reader and is_unread and not annotation and read_run(view, memory):
            # It gives nothing new until it is read again: a wrong guess would be recalled for ever.
            earlier = Reading(amounts=earlier.amounts or (), plans=earlier.plans or ())
        return earlier.model_copy(update={name: part for name, part in reading if part is not None})

    def _is_from_other_steps(self, memory: ItemState) -> bool:
        return read_run(self._view, memory).get("steps_version") != find_steps_version(self._reader)

    def _annotate(self, message: Message) -> Annotation | None:
        """Read a message that has no stored spans for its present text, as after a correction."""
        stored, memory = message.annotation, message.item
        is_covered = stored and stored.has_spans and all(stored.find(each.start) for each in message.sentences)
        if is_covered or not (self._reader and message.is_by_person) or len(message.text) > MAX_MESSAGE_LENGTH:
            return None
        is_older = not stored and memory.version == 1 and self._is_from_other_steps(memory)
        if is_older and not list_item_links(self._view, memory):
            # It has no spans, or else rereading would have stored them.
            return Annotation("", [replace(each.annotation, spans=()) for each in message.sentences])
        if memory.dense not in self._annotations:
            event = self._view.index.item(str(memory.properties.get("external_key")))
            surroundings = read_surroundings(self._view, event) if event else Surroundings()
            self._annotations[memory.dense] = self._reader.read(message.text, surroundings)
        return self._annotations[memory.dense]

    def _is_undone_plea(self, memory: ItemState) -> bool:
        key = create_plea_key(str(memory.properties.get("external_key")))
        proposal = find_proposal(self._view, memory.owner, key) if memory.version > 1 else None
        return proposal is not None and proposal.retired

    def _read_previous(self, memory: ItemState) -> Turn | None:
        versions, index = self._list_conversation(memory)
        return self._create_turns(self._view.items([versions[index - 1]]))[0] if index else None

    def _read_reply(self, memory: ItemState) -> Turn | None:
        versions, index = self._list_conversation(memory)
        following = self._view.items(versions[index + 1 : index + 2].tolist())
        # What a tool returns may be anybody's text.
        replies = [each for each in following if read_message_role(each.properties) == "assistant"]
        return next(iter(self._create_turns(replies)), None)

    def _read_vectors(self, message: Message) -> Vectors:
        starts = np.array([message.offset + sentence.start for sentence in message.sentences], np.int64)
        dense_ids, embedder = np.full(len(starts), message.item.dense), self._embedder
        if embedder is None:
            return np.zeros((len(starts), 0), np.float32)
        return read_sentence_vectors(self._view, embedder.model, embedder.width, dense_ids, starts)

    def _embed(self, phrases: Sequence[str]) -> Vectors:
        """A phrase that the embedder rejects gets zeros. Raise `RefusedError` if the embedder isn't available."""
        if self._embedder is None:
            return np.zeros((len(phrases), 0), np.float32)
        vectors = {phrase: self._phrases[phrase] for phrase in phrases if phrase in self._phrases}
        if missing := [phrase for phrase in dict.fromkeys(phrases) if phrase not in vectors]:
            result = self._embedder.embed(missing)
            is_rejected = isinstance(result, Refusal) and result.reason is Reason.INVALID
            rows = np.zeros((len(missing), self._embedder.width), np.float32) if is_rejected else unwrap(result)
            vectors.update(zip(missing, rows, strict=True))
            self._phrases.update(zip(missing, rows, strict=True))
        return np.array([vectors[phrase] for phrase in phrases], np.float32).reshape(-1, self._embedder.width)


def _measure_turn(turn: Turn) -> int:
    return _TURN_CHARACTERS + len(turn.text.text)
