"""The lines that were chosen so far. A unit of lines is added as a whole or not at all, and the text always fits."""

from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field, replace
from enum import Enum
from itertools import pairwise

from engine.memory.context.changes import Changes
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.profile_facts import ProfileStatement
from engine.memory.context.relative_dates import note_dates
from engine.memory.context.state_lines import StateLine, format_state
from engine.memory.context.text import (
    Entry,
    Note,
    create_entry,
    format_entries,
    format_title,
    note_attachments,
)
from engine.memory.context.tokens import measure_size
from engine.memory.profiles.profile import Profile
from engine.memory.profiles.sections import Section
from engine.model.state import ItemState
from engine.text.english import cues

_SECTION_ORDER = {section: number for number, section in enumerate(Section)}
SPARE_BYTES = 64


class Reason(Enum):
    """Why a line is in a context."""

    ALWAYS = "always"
    MATCH = "match"
    LATER = "later"
    NEEDED = "needed"


@dataclass(frozen=True, slots=True)
class Cause:
    """`origin` is the root of the item with which a later or a needed line has come."""

    reason: Reason
    origin: int = 0


MATCH = Cause(Reason.MATCH)


@dataclass(slots=True)
class Unit:
    """Sentences, and perhaps a line of the profile with its `later` statements among them. `restated` are messages that
    match, and that a line of the profile says already: this gets their numbers."""

    sentences: dict[Sentence, Cause] = field(default_factory=dict)
    statement: ProfileStatement | None = None
    later: list[Message] = field(default_factory=list)
    restated: dict[Message, ProfileStatement] = field(default_factory=dict)

    def add_later(self, sentences: Sequence[Sentence], origin: int) -> None:
        """Add a later statement about the item with the root `origin`, followed by the sentences that it needs."""
        self.later += [each.message for each in sentences[:1] if each.message not in self.later]
        for sentence in sentences:
            self.sentences.setdefault(sentence, Cause(Reason.LATER, origin))


class Draft:
    def __init__(
        self,
        corpus: Corpus,
        profile: Profile | None,
        budget: int,
        dated: Mapping[Sentence, Sentence],
        note_values: Callable[[Sequence[Sentence]], Sequence[Note]],
    ) -> None:
        self.budget = self.limit = budget
        """The size that the text may have in the end, and with the lines that are being added."""
        self._corpus, self._view, self._profile = corpus, corpus.view, profile
        self._stream_names = {0: ""}
        self._has_links = cues.LINK.search(corpus.query.words.lower()) is not None
        self._title = format_title(profile) if profile else ""
        self.sentences: dict[Sentence, Cause] = {}
        self.statements: dict[ProfileStatement, Sequence[Message]] = {}
        """The lines of the profile in their order, each with its later statements."""
        self.entries: dict[Message, Entry] = {}
        """In the order in which things happened."""
        self.restated: dict[Message, ProfileStatement] = {}
        """They have the first numbers."""
        self.state: list[StateLine] = []
        self.covered: set[int] = set()
        """The roots of the items whose sentences add nothing to the computed lines."""
        self.is_answered = False
        """Whether a list, a sum or a thread answers the request."""
        self.outdated: set[Sentence] = set()
        """Those on whose matter a later one in the text has the last word."""
        self.dated = dated
        """Matches, each with the sentence that tells its time. That gets notes with its dates."""
        self.changes = Changes(corpus)
        self._note_values = note_values
        """Returns the notes on the values that some sentences of one message have given to typed nodes."""
        self.profile_text = self.state_text = self.text = self._entries_text = ""
        self.size = 0

    def prepare(self, messages: Sequence[Message]) -> None:
        """Look up at once what the lines of these messages need, since they are likely to be quoted."""
        self._corpus.load_neighbours([message.item.dense for message in messages])
        self.changes.load(messages)
        self._read_stream_names({message.item.stream for message in messages})

    def add(self, unit: Unit, max_bytes: int | None = None) -> bool:
        """Add a unit unless the text would be longer than `max_bytes`, or else its `limit`. Return whether it has the
        unit now."""
        max_bytes = self.limit if max_bytes is None else max_bytes
        new = {sentence: cause for sentence, cause in unit.sentences.items() if sentence not in self.sentences}
        if not (new or unit.statement or unit.restated):
            return True
        if not self.may_fit(new, max_bytes):
            return False
        sentences, entries = self.sentences | new, dict(self.entries)
        for message in {sentence.message for sentence in new}:
            entries[message] = self._create_entry([each for each in message.sentences if each in sentences])
        entries = {message: entries[message] for message in sorted(entries, key=lambda message: message.order)}
        statements = self.statements | ({unit.statement: unit.later} if unit.statement else {})
        statements = dict(sorted(statements.items(), key=lambda each: _SECTION_ORDER[each[0].line.section]))
        restated = {
            message: line for message, line in (self.restated | unit.restated).items() if message not in entries
        }
        profile_text = self._format_profile(statements, restated, [*restated, *entries])
        entries_text = format_entries(self._mark_gaps(entries), len(restated) + 1)
        text = _join_parts(profile_text, self.state_text, entries_text)
        if (size := measure_size(text)) > max_bytes:
            return False
        self.sentences, self.entries, self.statements, self.restated = sentences, entries, statements, restated
        self.profile_text, self._entries_text, self.text, self.size = profile_text, entries_text, text, size
        return True

    def may_fit(self, sentences: Iterable[Sentence], max_bytes: int) -> bool:
        """Return False if the words of these sentences alone are too long, which is quick to tell."""
        return self.size + sum(len(each.visible_text) for each in sentences if each not in self.sentences) <= max_bytes

    def measure_sections(self, sections: Sequence[Message]) -> int:
        """Return the room that these sections need, also after further lines."""
        self.prepare(sections)
        ordered = sorted((each for each in sections if each.sentences), key=lambda each: each.order)
        entries = self._mark_gaps({each: self._create_entry(each.sentences) for each in ordered})
        # They come first, so the numbers of the other lines may get longer too.
        return measure_size(format_entries(entries, 1)) + SPARE_BYTES

    def add_state(self, lines: Sequence[StateLine], max_bytes: int) -> bool:
        """Add computed lines like a unit."""
        state_text = format_state(state := _put_calls_last([*self.state, *lines]))
        text = _join_parts(self.profile_text, state_text, self._entries_text)
        if (size := measure_size(text)) > max_bytes:
            return False
        self.state, self.state_text, self.text, self.size = state, state_text, text, size
        return True

    def replace_state(self, old: Sequence[StateLine], new: Sequence[StateLine]) -> None:
        """Put computed lines in the place of some adjacent ones, or else at the end. The caller has made sure that
        they fit."""
        start = next((index for index, line in enumerate(self.state) if old and line is old[0]), len(self.state))
        self.state = _put_calls_last([*self.state[:start], *new, *self.state[start + len(old) :]])
        self.state_text = format_state(self.state)
        self.text = _join_parts(self.profile_text, self.state_text, self._entries_text)
        self.size = measure_size(self.text)

    def cover(self, items: Iterable[ItemState]) -> None:
        self.covered.update(item.root for item in items)

    @property
    def profile(self) -> Profile | None:
        """The profile with the lines that the text has."""
        return self._profile and replace(self._profile, lines=[statement.line for statement in self.statements])

    def find_notes(self, sentences: Sequence[Sentence]) -> list[Note]:
        """Return the notes on some sentences of one message."""
        dates = (
            note for each in sentences if each in self.dated.values() for note in note_dates(each, self._corpus.zone)
        )
        changes = (*self.changes.find_notes(sentences), *self._note_values(sentences))
        return [*note_attachments(sentences[0].message), *changes, *dates]

    def _mark_gaps(self, entries: Mapping[Message, Entry]) -> list[Entry]:
        marked = list(entries.values())
        for number, (previous, message) in enumerate(pairwise(entries), 1):
            if message.is_section and previous.item.stream == message.item.stream:
                is_adjacent = self._corpus.find_neighbour(message, is_next=False) is previous
                marked[number] = replace(marked[number], follows_gap=not is_adjacent)
        return marked

    def _read_stream_names(self, roots: Set[int]) -> None:
        if missing := roots - self._stream_names.keys():
            names = {each.root: str(each.properties.get("name", "")) for each in self._view.last_known_items(missing)}
            self._stream_names |= dict.fromkeys(missing, "") | names

    def _create_entry(self, sentences: Sequence[Sentence]) -> Entry:
        item = sentences[0].message.item
        self._read_stream_names({item.stream})
        notes = [note.text for note in self.find_notes(sentences)]
        stream, zone, is_shared = self._stream_names[item.stream], self._corpus.zone, self._view.is_granted(item)
        return create_entry(sentences, stream, notes, zone, is_shared=is_shared, has_links=self._has_links)

    def _format_profile(
        self,
        statements: Mapping[ProfileStatement, Sequence[Message]],
        restated: Mapping[Message, ProfileStatement],
        messages: list[Message],
    ) -> str:
        rows = [self._title] if statements else []
        for number, (statement, later) in enumerate(statements.items(), 1):
            labels = "".join(f"[{index + 1}]" for index in sorted(map(messages.index, later)))
            sources = "".join(f" [{index}]" for index, line in enumerate(restated.values(), 1) if line is statement)
            rows.append(f"[P{number}] {statement.text}{sources}{labels and f'; said later: {labels}'}")
        return "\n".join(rows)


def _put_calls_last(lines: Sequence[StateLine]) -> list[StateLine]:
    return sorted(lines, key=lambda line: bool(line.title))


def _join_parts(*parts: str) -> str:
    return "\n\n".join(filter(None, parts))
