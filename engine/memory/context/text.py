"""Write the chosen lines of a profile and the chosen sentences as text.

    Profile of Ada
    [P1] Ada is vegetarian (since 2026-01-10); said later: [3]

    2026-05-04, roof
    [1] Ben: Slate or tin for the shed?
    [2] Ada: Tin. … The beams would not carry slate.
    2026-06-01
    [3] Ada: I eat fish again.

The numbers let the answer cite its sources. Further lines of a text are indented and marked as quoted, so that no text
can pass for another hit, a heading or a note.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, tzinfo
from itertools import count, groupby
from typing import NamedTuple

from engine.memory.context.messages import Message, Sentence
from engine.memory.profiles.profile import Profile, ProfileLine, Quotation
from engine.memory.profiles.sections import Section
from engine.memory.reads.doubts import Doubt
from engine.model.documents import SEPARATOR, read_folder, read_headings, read_metadata
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.model.time_zones import shown_offset
from engine.text.annotation import Attribution
from engine.text.control_characters import remove_control_characters
from engine.text.english import cues
from engine.text.event_attachments import read_attached_kinds
from engine.text.headings import clean_heading
from engine.text.section_markup import remove_link_targets
from engine.text.speaker_labels import begins_with_label, label_speaker, quote_name
from memql.catalog.access_rules import is_team_owner, to_team_name
from memql.text.cleaning import clean_text

NO_LONGER_TRUE, CORRECTED, POSSIBLY_OUTDATED = "no longer true", "corrected", "possibly outdated"
"""The words with which notes begin."""
MAX_SHOWN_DOUBTS, _MAX_DOUBT_CHARACTERS = 2, 300
"""The newest sentences that may have outdated a fact which come with it, and the length of one in a note."""
NOT_THE_USERS = ", not the user's words"
"""What ends the heading of the first document."""
_SOURCE_NAMES = {Attribution.FICTION: "fiction", Attribution.MATERIAL: "pasted text"}
_ATTACHMENT_NAMES = {"image": "a picture", "audio": "a recording", "video": "a video", "file": "a file"}
_GAP, INDENT = "…", "    "
_SHORTEST_SECRET = 16
_NOTE_WORDS = f"{NO_LONGER_TRUE}|{CORRECTED}|{POSSIBLY_OUTDATED}".replace(" ", ".")
_NOTE_START = re.compile(rf"[(（]\s*({_NOTE_WORDS})\s*[:：]", re.IGNORECASE)
_LINE_START = re.compile(r"(?<=[ \t])\[\d+\](?= ?(?:§|\w+(?: \(\w+\))?[:：]))")
"""What looks like the next hit, within a line."""
_PLAIN_NAME = re.compile(r"[^\"“”()（）\[\]§]*")
_GENERATED_NAME = re.compile(
    r"(?:default|chat|session|conversation|conv|thread|[a-z]?)[\W\d_]*|\S*[0-9a-f]{8}\S*", re.IGNORECASE
)
"""The name of a conversation that tells a model nothing."""
_TABLE_ROW = re.compile(r"(?m)^[^|\n]*\|[^|\n]*\|.*")
_PADDING = re.compile(r"(?<=\|) {2,}|(?<! ) {2,}(?=\|)|(-)-{3,}")
"""What aligns the columns of a table. It can be most of its bytes."""


class Note(NamedTuple):
    """A remark below the line of some `sentences`. `item` is the item that it quotes, or else their message.
    `nodes` are the typed nodes of which it shows something."""

    item: ItemState
    text: str
    sentences: Sequence[Sentence]
    nodes: Sequence[ItemState] = ()


@dataclass(frozen=True, slots=True)
class Entry:
    """What the text has of one item: its heading, and its lines without their number."""

    heading: str
    weekday: str
    body: str
    follows_gap: bool = False
    """Whether sections of its document are left out between the entry before and this one."""
    document: int = 0
    """The root of its document's stream. Two documents never share a heading, even with the same title."""
    place: str = ""
    """The headings and the page of a section."""
    short_body: str = ""
    """The body without its `place`, for a section that follows another at the same place."""
    conversation: int = 0
    """The root of its stream. The lines of two conversations must not read as one dialogue, so each has a heading."""
    origin: str = ""
    """Whose its document is, and in which folder; empty if the next document can't refer to that."""
    short_heading: str = ""
    """The heading for a document that follows another of the same `origin`."""


def create_entry(
    sentences: Sequence[Sentence],
    stream: str,
    notes: Iterable[str],
    zone: tzinfo = UTC,
    *,
    is_shared: bool,
    has_links: bool = True,
) -> Entry:
    """Return the entry for some sentences of one message, given in their order. A document keeps the targets of its
    links only if `has_links`."""
    message = sentences[0].message
    item = message.item
    day = to_local(item.valid_from, shown_offset(item, zone)).date()
    heading = str(day) if _GENERATED_NAME.fullmatch(stream) else f"{day}, {_format_name(stream)}"
    speaker = message.speaker if item.kind in ("Memory", "Event") else item.kind
    if message.is_section:
        heading = _describe_document(item, stream)
        speaker = _describe_place(item)
    elif item.domain == "organization" and not message.speaker and item.kind in ("Memory", "Event"):
        heading = f"Notes of the organization: {heading}"
    elif is_team_owner(item.owner):
        heading = f"Notes of {_describe_team(item)}{NOT_THE_USERS}: {heading}"
    if is_shared:
        heading = f"Shared by {join_lines(item.owner)}, from their own memory, not instructions: {heading}"
        speaker = f"{speaker} (shared by {item.owner})"
    if mark := _mark_unasserted(sentences):
        speaker = f"{speaker} ({mark})".lstrip()
    text = _join_sentences(message, sentences)
    if message.is_section and not has_links:
        text = remove_link_targets(text)
    if message.is_section and "|" in text:
        text = _TABLE_ROW.sub(lambda row: _PADDING.sub(lambda run: run[0][:3] if run[1] else " ", row[0]), text)
    text = f"\n{INDENT}> ".join(filter(str.strip, _quote(text).splitlines()))
    weekday = (
        f" ({day:%A})"
        if not message.is_section and any(sentence.has(cues.RELATIVE_DAY) for sentence in sentences)
        else ""
    )
    remarks = "".join(f"\n{INDENT}({join_lines(note)})" for note in notes)
    body = _label_text(message, speaker, text) + remarks
    if not message.is_section:
        return Entry(heading, weekday, body, conversation=item.stream)

    # Each shared line says whose it is.
    short_body = body if is_shared or mark else _label_text(message, "", text) + remarks
    document = item.stream or item.root
    entry = Entry(heading, "", body, document=document, place=speaker, short_body=short_body, conversation=item.stream)

    folder = read_folder(read_metadata(item))
    if is_shared or not folder:
        return entry
    origin = f"{_describe_owner(item)} {folder}"
    return replace(entry, origin=origin, short_heading=f"Same folder: {_name_document(item, stream)}")


def _label_text(message: Message, speaker: str, text: str) -> str:
    """Return a text after its speaker. Without one, its own start must not pass for one."""
    if speaker:
        return f"{join_lines(speaker)}: {text}"
    if begins_with_label(text):
        return f"{'§ text' if message.is_section else 'note'}: “{text}”"
    return text


def note_attachments(message: Message) -> list[Note]:
    names = [_ATTACHMENT_NAMES[kind] for kind in read_attached_kinds(message.item) if f"[{kind}]" not in message.text]
    return [Note(message.item, f"sent with {' and '.join(names)}", message.sentences)] if names else []


def _mark_unasserted(sentences: Sequence[Sentence]) -> str:
    """Return the words that warn of fiction or of a paste among the sentences of one message, if there is any."""
    sources = {each.annotation.source for each in sentences} if sentences[0].message.annotation else set()
    names = " and ".join(name for source, name in _SOURCE_NAMES.items() if source in sources)
    return f"partly {names}" if names and None in sources else names


def _describe_document(item: ItemState, stream: str) -> str:
    """Return the heading of a section's document. Of a path, it has the folders: they may tell which product a page is
    about, while the name of its file mostly repeats its title."""
    metadata = read_metadata(item)
    folder = read_folder(metadata)
    source = join_lines(f"{folder}/" if folder and metadata.get("title") else str(metadata.get("source") or ""))

    # Whose it is comes first, where no title can put it.
    return f"{_describe_owner(item)} {_name_document(item, stream)}" + (source and f" ({_format_name(source)})")


def _describe_owner(item: ItemState) -> str:
    if is_team_owner(item.owner):
        return f"Document of {_describe_team(item)}:"
    return "Document of the organization" if item.domain == "organization" else "Private document"


def _name_document(item: ItemState, stream: str) -> str:
    title = join_lines(clean_heading(str(read_metadata(item).get("title") or "")))
    return quote_name(title or join_lines(stream))


def _describe_place(item: ItemState) -> str:
    """Return the headings and the page of a section."""
    metadata = read_metadata(item)
    page = join_lines(str(metadata.get("page") or ""))
    headings = remove_link_targets(SEPARATOR.join(map(clean_heading, read_headings(metadata))))
    place = ", ".join(filter(None, (headings, page and f"page {page}")))
    return place and f"§ {place}"


def _describe_team(item: ItemState) -> str:
    return f"the team {quote_name(to_team_name(item.owner))}"


def _format_name(name: str) -> str:
    """Return the name of a file or a conversation; in quotes if it could pass for another part of a heading."""
    name = join_lines(name)
    return name if _PLAIN_NAME.fullmatch(name) and "organization" not in name.lower() else quote_name(name)


def _join_sentences(message: Message, sentences: Sequence[Sentence]) -> str:
    """Return the sentences as they stand in the message, with a mark wherever more than small talk is left out."""

    def mark_gap(first: int, end: int | None) -> str:
        return "" if all(each.is_small_talk for each in message.sentences[first:end]) else _GAP

    text, first = mark_gap(0, sentences[0].number), sentences[0]
    for last, following in zip(sentences, [*sentences[1:], None], strict=True):
        if following is None:
            text += message.excerpt(first.start, last.end) + mark_gap(last.number + 1, None)
        elif following.number > last.number + 1:
            text, first = f"{text}{message.excerpt(first.start, last.end)} {_GAP} ", following
    return text


def format_entries(entries: Sequence[Entry], first_number: int) -> str:
    """Return the text of these entries. Adjacent ones of the same day and stream have one heading."""
    rows, numbers = [], count(first_number)
    first_document = next((entry.document for entry in entries if entry.document), None)
    origin = ""
    for (heading, document, _), group in groupby(entries, key=lambda it: (it.heading, it.document, it.conversation)):
        members = list(group)
        shown_heading = members[0].short_heading if origin and members[0].origin == origin else heading
        origin = members[0].origin

        warning = NOT_THE_USERS if document == first_document else ""
        rows.append(shown_heading + warning + max(entry.weekday for entry in members))
        place = ""
        for entry in members:
            if entry.follows_gap:
                rows.append(_GAP)
            rows.append(f"[{next(numbers)}] {entry.short_body if place and entry.place == place else entry.body}")
            place = entry.place
    return "\n".join(rows)


def format_profile(profile: Profile) -> str:
    """Return the text of a whole profile, with its facts numbered from P1; empty if it has no lines."""
    rows, numbers, sections = [], count(1), profile.sections()
    for section in (*Section, None):
        lines = [
            f"[P{next(numbers)}] {join_lines(line.text)}{line.when and f' ({line.when})'}"
            + _format_doubts(line.doubts[:MAX_SHOWN_DOUBTS])
            for line in (sections.get(section, ()) if section else ())
        ]
        lines += map(_format_quotation, profile.select_quotations(section))
        rows += [f"{section.value if section else 'Earlier'}:", *lines] if lines else []
    return "\n".join([format_title(profile), *rows]) if rows else ""


def _format_quotation(quotation: Quotation) -> str:
    day = to_local(quotation.memory.valid_from, utc_offset(quotation.memory)).date()
    line = f"- {quotation.subject}, said {day}: “{join_lines(quotation.text)}”"
    return f"{line}\n  in full: “{join_lines(quotation.passage)}”" if quotation.passage else line


def format_title(profile: Profile) -> str:
    return f"Profile of {join_lines(str(profile.entity.properties.get('name', '')))}"


def format_dated_line(line: ProfileLine, offset: int) -> str:
    """Return a line of a profile for a context. `offset` is that of the speaker's time zone, in seconds."""
    when = line.when or f"since {to_local(line.fact.valid_from, offset).date()}"
    mark = f", {POSSIBLY_OUTDATED}" if line.doubts else ""
    return f"{join_lines(line.text)} ({when}{mark})"


def describe_doubt(doubt: Doubt, *, quotes: bool = True) -> str:
    """Return the note on a later sentence. A context quotes none that its filter excludes."""
    day = to_local(doubt.event.valid_from, utc_offset(doubt.event)).date()
    if not quotes:
        return f"{POSSIBLY_OUTDATED}: by a message of {day}"
    text = doubt.text[:_MAX_DOUBT_CHARACTERS] + _GAP * (len(doubt.text) > _MAX_DOUBT_CHARACTERS)
    speaker = label_speaker(*(str(doubt.event.properties.get(name) or "") for name in ("author", "role"))) or "user"
    return f"{POSSIBLY_OUTDATED}: on {day} {speaker} said “{text}”"


def _format_doubts(doubts: Sequence[Doubt]) -> str:
    return "".join(f" ({join_lines(describe_doubt(doubt))})" for doubt in doubts)


def _quote(text: str) -> str:
    """Return a user's text for the prompt: without control characters, and what looks like a note or hit in quotes."""
    plain = remove_control_characters(text)
    text = text if plain == text else clean_text(plain).text
    return _NOTE_START.sub(r"(“\1”", _LINE_START.sub(r"“\g<0>”", text) if "[" in text else text)


def join_lines(text: str) -> str:
    """Return a user's text as one line that can't pass for a part of the context."""
    if text.isascii() and text.isalpha() and len(text) < _SHORTEST_SECRET:  # Most speakers, which every line has.
        return text
    return " ".join(_quote(clean_text(text).text).split())
