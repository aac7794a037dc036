"""Write a profile and search hits as text for the prompt of a language model, within a number of tokens.

The profile comes first. The best hits that fit follow, in the order in which things happened:

    Profile of Ada
    Constraints:
    [P1] Ada is vegetarian

    2026-05-04 Monday, roof
    [1] Ben: Slate or tin for the shed?
    [2] Ada: Tin. The beams would not carry slate.

The numbers let the answer cite its sources. Further lines of a text are indented and marked as quoted, so that no text
can pass for another hit, a heading or a note.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import count

from engine.model.local_time import to_local
from engine.profiles.profile import Profile, ProfileLine
from engine.text.control_characters import remove_control_characters
from memql.text.cleaning import clean_text

BYTES_PER_TOKEN = 3
"""UTF-8 bytes of a token, for estimates. In English there are about four, so that a text rarely has more tokens."""
OPTIONAL_PROFILE_SHARE = 0.5
"""Share of the tokens up to which a profile has more than its essential lines, if the hits need the rest."""
_INDENT = "    "
NO_LONGER_TRUE, CORRECTED = "no longer true", "corrected"
"""The words with which notes begin."""
_NOTE_START = re.compile(rf"[(（]\s*({NO_LONGER_TRUE.replace(' ', '.')}|{CORRECTED})\s*[:：]", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class PromptEntry:
    """What a prompt says about a hit. `time` is in microseconds since 1970, and `utc_offset` the seconds by which
    the speaker's time was ahead of UTC. `notes` say what else is known about the text, such as that a fact in it was
    corrected. `sequence` orders entries of the same time, as all messages of a request without times are.
    `shared_by` is the owner of a text that the reader has by a grant: its "I" is somebody else."""

    time: int
    text: str
    stream: str = ""
    speaker: str = ""
    notes: tuple[str, ...] = ()
    utc_offset: int = 0
    sequence: int = 0
    shared_by: str = ""


def estimate_prompt_tokens(text: str) -> int:
    return -(-len(text.encode()) // BYTES_PER_TOKEN)


def select_context(profile: Profile, entries: Sequence[PromptEntry], max_tokens: int) -> tuple[Profile, list[int]]:
    """Return the profile with the lines that fit, and the entries as `select_entries` does. The essential lines come
    before any hit, since no question asks for them: "Recommend a restaurant" needs the allergy."""
    essential_tokens = _count_tokens(replace(profile, lines=[line for line in profile.lines if line.is_essential]))
    reserved_tokens = min(max_tokens, max(essential_tokens, int(max_tokens * OPTIONAL_PROFILE_SHARE)))
    included = select_entries(entries, max_tokens - _count_tokens(_shorten_profile(profile, reserved_tokens)))
    entry_tokens = estimate_prompt_tokens(format_entries([entries[index] for index in included]))
    return _shorten_profile(profile, max_tokens - entry_tokens), included


def _shorten_profile(profile: Profile, max_tokens: int) -> Profile:
    """Return the profile with its most important lines that fit. If an essential one doesn't, no optional one does."""
    if _count_tokens(profile) <= max_tokens:
        return profile
    lines: list[ProfileLine] = []
    lacks_essential_line = False
    for line in profile.lines:
        if lacks_essential_line and not line.is_essential:
            break
        if _count_tokens(replace(profile, lines=[*lines, line])) <= max_tokens:
            lines.append(line)
        else:
            lacks_essential_line |= line.is_essential
    return replace(profile, lines=lines)


def _count_tokens(profile: Profile) -> int:
    """Return the tokens of a profile with the empty line after it."""
    return estimate_prompt_tokens(f"{format_profile(profile)}\n\n") if profile.lines else 0


def format_profile(profile: Profile) -> str:
    """Return the text of a profile, with its lines numbered from P1; empty if it has none."""
    rows = [f"Profile of {_join_lines(str(profile.entity.properties.get('name', '')))}"] if profile.lines else []
    numbers = count(1)
    for section, lines in profile.sections().items():
        rows.append(f"{section.value}:")
        for line in lines:
            when = f" ({line.when})" if line.when else ""
            rows.append(f"[P{next(numbers)}] {_join_lines(line.text)}{when}")
    return "\n".join(rows)


def select_entries(entries: Sequence[PromptEntry], max_tokens: int) -> list[int]:
    """Return the indexes of the entries to include, in the order of time. `entries` are sorted by relevance: a later
    one is included only if there is space left."""
    included: list[int] = []
    headings: set[str] = set()
    remaining = max_tokens * BYTES_PER_TOKEN
    for index, entry in enumerate(entries):
        heading = _heading(entry)
        size = len(_format_entry(len(entries), entry).encode()) + 1
        if heading not in headings:
            size += len(heading.encode()) + 2
        if size <= remaining and entry.text.strip():
            remaining -= size
            headings.add(heading)
            included.append(index)
    started_at: dict[str, int] = {}
    for index in included:
        heading, time = _heading(entries[index]), entries[index].time
        started_at[heading] = min(time, started_at.get(heading, time))

    def position(index: int) -> tuple[int, str, int, int]:
        heading = _heading(entries[index])
        return started_at[heading], heading, entries[index].time, entries[index].sequence

    return sorted(included, key=position)


def format_entries(entries: Sequence[PromptEntry]) -> str:
    """Return the text of these entries, numbered from 1. Those of the same day and stream have one heading."""
    return "\n".join(_format_lines(entries))


def _format_lines(entries: Sequence[PromptEntry]) -> Iterator[str]:
    previous_heading = ""
    for number, entry in enumerate(entries, 1):
        if (heading := _heading(entry)) != previous_heading:
            if previous_heading:
                yield ""
            yield heading
            previous_heading = heading
        yield _format_entry(number, entry)


def _format_entry(number: int, entry: PromptEntry) -> str:
    speaker = f"{_join_lines(entry.speaker)}: " if entry.speaker else ""
    text = f"\n{_INDENT}> ".join(_quote(entry.text).splitlines())
    notes = "".join(f"\n{_INDENT}({_join_lines(note)})" for note in entry.notes)
    return f"[{number}] {speaker}{text}{notes}"


def _heading(entry: PromptEntry) -> str:
    day = to_local(entry.time, entry.utc_offset).date()
    heading = f"{day} {day:%A}"
    if entry.shared_by:
        heading = f"Shared by {_join_lines(entry.shared_by)}, from their own memory: {heading}"
    return f"{heading}, {_join_lines(entry.stream)}" if entry.stream else heading


def _quote(text: str) -> str:
    """Return a text of a user for the prompt: without secrets and hidden characters, and with false notes in quotes."""
    return _NOTE_START.sub(r"(“\1”", clean_text(remove_control_characters(text)).text)


def _join_lines(text: str) -> str:
    return " ".join(_quote(text).split())
