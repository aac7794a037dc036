"""Read a conversation that was saved or copied as text or Markdown. Each turn is an event of its speaker:

    **User:** Slate or tin?          [2026-05-14 09:05] <ben> Tin.          Ben Okafor  0:03
    ## Assistant                     Ben (00:01:12): Tin.                   Tin.

As a note, every "I" in it would be the importing user.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from server.importers.conversations import Conversation
from server.importers.documents.front_matter import FRONT_MATTER
from server.importers.lines import Notice, Record
from server.importers.readers.speakers import UNNAMED_SPEAKER, read_speaker, to_author
from server.importers.sources import ReadOptions, Source
from server.importers.times import (
    NUMERIC_DATE,
    choose_date_order,
    create_implausible_date_error,
    create_time_error,
    format_written_time,
    has_unclear_year,
    parse_written_time,
)

MAX_PREAMBLE_LINES = 8
"""Lines before the first turn, such as a title and the participants. A text with more may only quote a conversation."""

_HEADER_CHARACTERS = 160
_DATE = rf"(?:{NUMERIC_DATE}|\d\d?\.?[ -][^\W\d]{{3,10}}\.?[ -]\d{{2,4}}|[^\W\d]{{3,10}}\.? \d\d?,? \d{{4}})"
_CLOCK = r"\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?: ?[AaPp]\.?[Mm]\b\.?)?(?:Z| UTC|[+-]\d\d:?\d\d)?"
_TIME = rf"[\[(]?(?P<time>(?:{_DATE}(?:,? (?:at )?|T))?{_CLOCK}(?:, {_DATE})?|{_DATE})[\])]?"
_NAME = r"(?P<name>[^\s:*#>`|\[-][^:：*\t]{0,70}?)"
_COLON = r"\*{0,2} ?(?::\*{0,2}(?:\s|$)|：\*{0,2})"
_HEADERS = [
    re.compile(r"(?:#{1,6} |[>-] )?\*{0,2}" + pattern)
    for pattern in (
        rf"{_TIME} <[@+ ]?(?P<name>[^<> ]+)> ",
        rf"{_TIME}\s+From +{_NAME}(?: to [^:]+)?{_COLON}",
        rf"{_TIME}(?: [-–]|[:,])?\s+\*{{0,2}}{_NAME}(?:{_COLON}|\t)",
        rf"{_NAME}\*{{0,2}}(?:,| [-–—])?\s+{_TIME}(?:{_COLON}|\*{{0,2}}\s*$)",
        rf"(?=\[){_TIME} {_NAME}\s*$",
        rf"{_NAME}(?: said)?{_COLON}",
    )
]
_HEADING = re.compile(r"(?:#{1,6} |_?\*\*)\W{0,6}(?P<name>\w+)[*_\s]*$")
_USERS = ("user", "you", "me", "human")
_ASSISTANTS = ("assistant", "ai", "bot", "chatbot", "chatgpt", "gpt", "claude", "gemini", "copilot", "cursor", "grok")
_LABELS = frozenset(
    """q a f question answer frage antwort note notes tip hint warning caution important example examples problem
    solution cause fix symptom issue step title date time subject from to cc re name author status summary
    description email phone address location attendees participants agenda topic action decision todo goal
    result reason input output usage source link tags type version pros cons before after good bad do don't yes
    no why what how when where who info debug warn error trace fatal notice added changed fixed removed update
    updated created exported option default returns myth fact breakfast lunch dinner morning afternoon evening
    today yesterday tomorrow mood work home health diet allergies family monday tuesday wednesday thursday
    friday saturday sunday day week chapter section rule given then ps""".split()
)
"""First words of what stands before a colon in notes, forms, logs and lists of questions."""
_SPEECH = re.compile(r"(?i)[?？¿我私]|\b(?:I|my|me|hi|hello|thanks|ich|je|yo|eu|я)\b")


@dataclass(slots=True)
class _Turn:
    """A line that names a speaker, and those after it. `time` is as written, and may lack a date."""

    line: int
    speaker: str
    time: str = ""
    lines: list[str] = field(default_factory=list)

    @property
    def role(self) -> str:
        name = self.speaker.lower()
        return "user" if name in _USERS else "assistant" if name in _ASSISTANTS else "system" * (name == "system")

    @property
    def has_date(self) -> bool:
        return re.search(_DATE, self.time) is not None


def is_transcript(head: str) -> bool:
    """Return whether a text consists of turns. Glossaries and forms have such lines too, but nobody speaks in them."""
    if front_matter := FRONT_MATTER.match(head):
        head = head[front_matter.end() :]
    preamble, *turns = _split_turns(head[:16_384])
    speakers = Counter(turn.speaker for turn in turns)
    if len(speakers) < 2 or _count_lines([preamble]) > max(MAX_PREAMBLE_LINES, len(turns)):
        return False
    if _is_with_assistant(turns):
        return sum(line.startswith("#") for line in preamble.lines) <= max(1, len(turns) // 2)
    if _count_lines(turns) > 6 * len(turns):
        return False
    if all(turn.has_date and ":" in turn.time for turn in turns):
        return True
    if 3 * sum(line.startswith("#") for turn in turns for line in turn.lines) >= len(turns) - len(speakers) > 0:
        return False  # the same fields under each heading
    spoken = sum(bool(_SPEECH.search(" ".join(turn.lines))) for turn in turns)
    is_short_exchange = _count_lines(turns) == len(turns) <= 3 and _count_lines([preamble]) <= 1
    return 4 * spoken >= len(turns) and (4 * len(speakers) <= 3 * len(turns) or is_short_exchange)


def read_transcript(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the turns of a conversation. What stands before the first is its title, or an event of nobody."""
    text, notices = source.read_text(options)
    yield from notices
    yield Notice("read as the turns of speakers; if it is a note, use --from notes")
    preamble, *turns = _split_turns(text)
    order = choose_date_order(((turn.line, turn.time) for turn in turns if turn.has_date), options)
    title = re.fullmatch(r"# (.+)", "\n".join(preamble.lines).strip()) if turns and not options.stream else None
    conversation = Conversation(options.stream or source.path_key, title[1] if title else "")
    for turn in turns if title or not _count_lines([preamble]) else [preamble, *turns]:
        moment = parse_written_time(turn.time, order) if turn.has_date else None
        if turn.has_date and not moment:
            yield from create_time_error(turn.time, "").to_lines(source.locate(turn.line))
            continue
        if has_unclear_year(turn.time, order):
            yield from create_implausible_date_error(turn.time).to_lines(source.locate(turn.line))
            continue
        yield conversation.create_event(
            source.locate(turn.line),
            "\n".join(turn.lines).strip().removesuffix("\n---"),
            identity=turn.time,
            author="" if turn.role == "user" or turn.speaker.lower() == turn.role else to_author(turn.speaker),
            role=turn.role,
            time=format_written_time(moment) if moment else None,
            metadata={"time": None if moment else turn.time},
            consolidate=False if turn.role == "system" else None,
        )


def _split_turns(text: str) -> list[_Turn]:
    """Return what stands before the first turn, and then the turns."""
    lines = text.replace("\ufeff", "").split("\n")
    first_line = match[0].count("\n") if (match := FRONT_MATTER.match(text)) else 0
    starts, is_code = list[_Turn](), False
    for number, line in enumerate(lines[first_line:], first_line + 1):
        is_code ^= line.count("```") % 2 == 1 or line.startswith("~~~")
        if (not is_code or "```" in line) and (turn := _read_header(number, line)):
            starts.append(turn)
    # A message may have lines such as "Tin: lighter", but one file marks its turns in one way.
    if _is_with_assistant(starts):
        starts = [turn for turn in starts if turn.role]
    elif 2 * len(timed := [turn for turn in starts if turn.time]) > len(starts):
        starts = timed
    turns = [_Turn(0, UNNAMED_SPEAKER), *starts]
    for turn, end in zip(turns, [*(each.line - 1 for each in starts), len(lines)], strict=True):
        turn.lines += lines[turn.line : end]
    return turns


def _read_header(number: int, line: str) -> _Turn | None:
    start = line[:_HEADER_CHARACTERS].replace("\u202f", " ").replace("\u00a0", " ")
    if (heading := _HEADING.match(start)) and (turn := _Turn(number, heading["name"])).role:
        return turn
    if not (":" in start or "：" in start) or not (
        header := next(filter(None, (p.match(start) for p in _HEADERS)), None)
    ):
        return None
    label, time = header["name"].strip(), header.groupdict().get("time", "")
    is_handle = re.fullmatch(r"[\w-]+", label) and (time or _Turn(number, label).role)
    name = label if is_handle else read_speaker(label)
    if not name or name.split()[0].lower().rstrip("0123456789") in _LABELS:
        return None
    # WhatsApp Web copies the date behind the hour.
    time = re.sub(rf"\A({_CLOCK}), (.+)", r"\2 \1", time)
    turn = _Turn(number, name, time, [line[header.end() :]])
    return None if turn.role and line.startswith("- ") else turn  # a list that explains the roles


def _is_with_assistant(turns: Sequence[_Turn]) -> bool:
    return {turn.role for turn in turns} >= {"user", "assistant"}


def _count_lines(turns: Sequence[_Turn]) -> int:
    return sum(bool(line.strip()) for turn in turns for line in turn.lines)
