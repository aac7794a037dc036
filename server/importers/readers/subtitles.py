"""Read WebVTT and SRT, the transcripts of meetings and videos. Cues that belong to one sentence become one event."""

import html
import re
from collections.abc import Iterator
from dataclasses import dataclass

from memql.errors import Problem
from server.importers.conversations import Conversation
from server.importers.fields import clean_name
from server.importers.lines import Notice, Record, RefusedLine, Skipped
from server.importers.readers.speakers import UNNAMED_SPEAKER, read_speaker, to_author
from server.importers.sources import ReadOptions, Source

MAX_SENTENCE_CHARACTERS = 500
"""Length from which no further cue is added to an event. Automatic captions have no punctuation."""

_TIME = r"(?:(\d{1,4}):)?(\d{1,2}):(\d{1,2})[.,](\d{1,3})"
_TIMING = re.compile(rf"[ \t]*{_TIME}[ \t]*-->[ \t]*{_TIME}")
_VOICE = re.compile(r"<v(?:\.[^ <>]*)? ([^<>]+)>")
_SPEAKER = re.compile(r"(?:>> |- )?\[?(\w[\w.'’()-]{0,30}(?: [\w.'’()-]{1,30}){0,3})\]?: ")
_LABEL = re.compile(r"(?:>> |- )?([^:：]{1,80})(?::(?:\s|$)|：)")
"""What may be a name with additions, such as `Roth, Mia (she/her)`."""
_TAG = re.compile(r"</?[A-Za-z0-9][^<>\n]*>|\{\\[^{}\n]*\}")
_WORD_TIME = re.compile(r"<\d\d:\d\d:\d\d\.\d{3}><c")
_SENTENCE_END = re.compile(r"[.!?。！？…♪\])][\"'”’»]?\Z")


@dataclass(slots=True)
class _Turn:
    """What one speaker says. `start` and `end` are seconds from the beginning of the recording."""

    line: int
    start: float
    end: float
    speaker: str
    text: str


def is_subtitles(head: str) -> bool:
    lines = head.lstrip().split("\n", 2)
    return lines[0].startswith("WEBVTT") or any(_TIMING.match(line) for line in lines[:2])


def read_subtitles(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the sentences of a transcript. It has no date, so their offsets are in the metadata."""
    text, notices = source.read_text(options)
    yield from notices
    turns: list[_Turn] = []
    is_rolling, previous_line = bool(_WORD_TIME.search(text)), ""
    for number, lines in _split_blocks(text):
        index = next((index for index, line in enumerate(lines[:2]) if _TIMING.match(line)), None)
        if index is None and lines[0].startswith(("WEBVTT", "NOTE", "STYLE", "REGION")):
            if lines[0].startswith("NOTE"):
                yield Skipped("comments", 1, source.locate(number), lines[0])
        elif index is None:
            hint = "its first or second line is like 00:00:01.000 --> 00:00:04.000"
            yield RefusedLine(source.locate(number), Problem("INVALID_CUE", "this cue has no valid times", "", hint))
        else:
            spoken = [(speaker, words) for speaker, words in _read_speakers(lines[index + 1 :]) if words]
            if is_rolling and spoken and spoken[0][1] == previous_line:  # YouTube shows each line in several cues.
                spoken.pop(0)
            if not spoken:
                yield Skipped("cues without new text", location=source.locate(number))
            for speaker, previous_line in spoken:
                _add_turn(turns, _Turn(number, *_read_timing(lines[index]), speaker, previous_line))
    conversation = Conversation(options.stream or source.path_key)
    has_speakers = any(turn.speaker for turn in turns)
    if turns and not has_speakers:
        yield Notice('it names no speakers, so "I" in it is taken for the owner of the import')
    for turn in turns:
        author = to_author(turn.speaker) or (UNNAMED_SPEAKER if has_speakers else "")
        # Stored keys have the speaker as the file names them, not the author.
        key = conversation.create_key(turn.text, clean_name(turn.speaker), "", str(turn.start))
        offsets = {"start": turn.start, "end": turn.end}
        yield conversation.create_event(source.locate(turn.line), turn.text, id_=key, author=author, metadata=offsets)


def _split_blocks(text: str) -> Iterator[tuple[int, list[str]]]:
    """Yield the groups of lines between empty ones, each with the number of its first line. Times begin a new group
    also if the empty line is missing."""
    block: list[str] = []
    start, has_timing = 0, False
    for number, line in enumerate([*text.split("\n"), ""], 1):
        is_timing = _TIMING.match(line) is not None
        if block and (not line or (is_timing and (has_timing or len(block) > 1))):
            next_block = [block.pop()] if is_timing and block[-1].strip().isdigit() else []
            yield start, block
            block, start, has_timing = next_block, number - 1, False
        if line.strip():
            start, has_timing = start if block else number, has_timing or is_timing
            block.append(line)


def _read_timing(line: str) -> tuple[float, float]:
    match = _TIMING.match(line)
    assert match
    start, end = (
        round(int(hours or 0) * 3_600 + int(minutes) * 60 + float(f"{seconds}.{fraction}"), 3)
        for hours, minutes, seconds, fraction in (match.groups()[:4], match.groups()[4:])
    )
    return start, end


def _read_speakers(lines: list[str]) -> Iterator[tuple[str, str]]:
    """Yield the lines of a cue without markup, each with its speaker: `<v Ben>` in WebVTT, or a name and a colon."""
    speaker = ""
    for line in lines:
        words = html.unescape(re.sub(r"&#\d{8,}", "", _TAG.sub("", line))).strip()
        if voice := _VOICE.search(line):
            speaker = html.unescape(voice[1][:200])
        elif (name := _SPEAKER.match(words)) and _is_name(name[1]):
            speaker, words = name[1], words[name.end() :]
        elif (label := _LABEL.match(words)) and (other_name := read_speaker(label[1]) or _read_handle(label[1])):
            speaker, words = other_name, words[label.end() :]
        yield speaker, words


def _read_handle(label: str) -> str | None:
    """Return a name that is an account or a telephone number, such as `mia.roth` or `+49 170 1234567`."""
    return label if re.fullmatch(r"\w+(?:[.@_]\w+)+|\+?\d[\d *-]{6,}", label) else None


def _is_name(text: str) -> bool:
    """Tell "Ada Brandt: …" from "The plan is: …"."""
    words = text.split()
    return not words[0][0].isdigit() and not words[0][0].islower() and not words[-1][0].islower()


def _add_turn(turns: list[_Turn], turn: _Turn) -> None:
    last = turns[-1] if turns else None
    if last and last.speaker == turn.speaker and len(last.text) < MAX_SENTENCE_CHARACTERS:
        is_same_cue = last.end == turn.end and not turn.text.startswith("-")
        if is_same_cue or not _SENTENCE_END.search(last.text[-2:]):
            last.text, last.end = f"{last.text} {turn.text}", turn.end
            return
    turns.append(turn)
