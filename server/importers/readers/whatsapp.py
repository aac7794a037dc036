"""Read a chat that WhatsApp has exported as text. Dates and times are written as the phone's language has them:

    [14/05/2026, 9:00:12 AM] Ben: Slate or tin?          iOS
    14.05.26, 09:00 - Ben: Slate or tin?                 Android

A line without such a beginning continues the message before it.
"""

import re
from collections.abc import Iterator, Set
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, time
from pathlib import PurePosixPath

from engine.model.item_names import digest_texts
from memql.errors import Problem
from server.importers.conversations import Conversation
from server.importers.fields import clean_name
from server.importers.lines import Notice, Record, RefusedInputError, Skipped
from server.importers.readers.day_periods import DAY_PERIOD, to_hour_of_day
from server.importers.readers.whatsapp_notices import MARK, is_notice
from server.importers.sources import DateOrder, ReadOptions, Source
from server.importers.times import (
    NUMERIC_DATE,
    choose_date_order,
    create_implausible_date_error,
    create_time_error,
    has_unclear_year,
    parse_date,
)

_UNKNOWN_WORDS = r"(?-i:(?![A-Z][a-z]|[A-Z]{3}))[^\d\s\[\]<:,–-][^\d\[\]<:–-]{0,20}?"
"""What may be a part of the day in another language, unlike a name or the level of a log."""
_HEADER = re.compile(
    rf"(?P<bracket>\[)?(?P<date>{NUMERIC_DATE})(?: г| р)?[.,،]{{0,2}} {{1,2}}"
    rf"(?:(?P<before>{DAY_PERIOD}) ?|[^\W\d]{{1,4}}[.,]? |a las? |(?P<unknown_before>{_UNKNOWN_WORDS}))?"
    r"(?P<hour>\d{1,2})(?:[.:]| h )(?P<minute>\d\d)(?:[.:](?P<second>\d\d))?(?: (?:Uhr|h|น\.|ч\.))?"
    rf"(?: ?(?P<after>{DAY_PERIOD})| (?P<unknown_after>{_UNKNOWN_WORDS})(?=(?:\]| [-–]) [^:]+:))?"
    r"(?(bracket)\]:? |(?: [-–] |: ))",
    re.IGNORECASE,
)
_HEADER_CHARACTERS = 128
_MAX_TITLE_LINES = 4
"""Lines that somebody may have written above an export."""
_SPACES = str.maketrans("\u00a0\u202f", "  ")
_DIRECTION_MARKS = str.maketrans("", "", "\u200e\u200f")
_HEADER_MARKS = str.maketrans("", "", "\u200e\u200f\ufeff\u200b\u202a\u202b\u202c")
"""What is invisible in a header. Exports that were joined have a byte order mark each."""
_AUTHOR = re.compile(r"([^:\n\"“„«]{1,100}):(?: |$|(?=\W))", re.MULTILINE)
"""The beginning of a person's message. A system line may have a colon too, in the quoted name of a group."""
_AUTHOR_WITH_NICKNAME = re.compile(
    r"((?:[^:\s\"“„«]{1,30} ){0,4}[\"“„«][^:\n\"“”„«»]{1,40}[\"“”»][^:\n\"“„«]{0,40}):(?: |$)", re.MULTILINE
)
_PLACEHOLDER = re.compile(
    r"\A(?:<[^<>:\n]{1,40}>|null|\u200e?[\w-]{1,80}\.\w{2,4} \([^()\n]{1,30}\))(?:\n|\Z)"
    r"|\u200e(?:<[^<>\n]{1,200}>|\w{1,20} omitted)\Z| <This message was edited>\Z"
)
"""What stands for a picture or a file, before its caption on Android and behind it on iOS. An export with media has
other words there than one without."""
_LOOKALIKE = re.compile(r"<[a-z]+>(?:\n|\Z)|[\w-]{1,80}\.\w{2,4} \((?P<remark>[^()\n]{1,30})\)(?:\n|\Z)")
"""What a person may have typed too: a word such as <sigh>, or a name with a remark that isn't WhatsApp's."""
_MEDIA_FILE = re.compile(r"[A-Z]{3}-\d{8}-WA\d+\.\w{2,4} \(([^()\n]{1,30})\)")
"""A file that WhatsApp has named. It shows the remark of the phone's language."""
_ATTACHED = (
    "file attached", "Datei angehängt", "archivo adjunto", "fichier joint", "arquivo anexado", "ficheiro anexado",
    "file allegato", "bestand bijgevoegd", "файл добавлен",
)  # fmt: skip
_THAI = re.compile("[\u0e01-\u0e3a]")
_BUDDHIST_YEAR = re.compile(r"(?<=/)(25)?([5-8]\d)\Z")
_BUDDHIST_2500 = 1957


@dataclass(slots=True)
class _Message:
    """A header and the lines behind it. `is_marked` says that a direction mark stands before the header."""

    line: int
    header: re.Match[str]
    date: str
    is_marked: bool
    lines: list[str]


@dataclass(frozen=True, slots=True)
class _Text:
    """What a person has written. It `is_plain` without a nickname in quotes and a direction mark, and if it has
    `key_content`, which is the text in its stored key."""

    line: int
    moment: datetime
    author: str
    content: str
    is_plain: bool
    key_content: str

    @property
    def identity(self) -> tuple[str, str]:
        """The values of the key. Names are left out: they are those of the address book, and change with it."""
        return self.moment.isoformat(timespec="minutes"), self.key_content or self.content


def is_whatsapp(head: str) -> bool:
    """Return whether a text begins like a chat. A log has such lines too, but no names with a colon."""
    messages, preamble = _split_messages(head[:8_192])
    authors = {match[1] for message in messages if (match := _match_author(message.lines[0]))}
    return bool(authors) if preamble <= 1 else len(authors) > 1 and preamble <= _MAX_TITLE_LINES


def read_whatsapp(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the messages of a chat. The file has no ids, and on iOS every chat is `_chat.txt`, so the stream is
    identified by its first message."""
    text, notices = source.read_text(options)
    yield from notices
    messages, preamble = _split_messages(text)
    if preamble:
        yield Skipped("lines before the first message", preamble, source.locate(1), text.lstrip().partition("\n")[0])
    if _convert_buddhist_years(messages, is_thai=bool(_THAI.search(text))):
        yield Notice("its years were read as those of the Buddhist calendar, in which 2569 is 2026")
    order = choose_date_order(
        ((each.line, f"{each.date} {each.header['hour']}:{each.header['minute']}") for each in messages),
        options,
    )
    texts, group = list[_Text](), _find_group_name(messages)
    remarks = {*_ATTACHED, *_MEDIA_FILE.findall(text)}
    for message in messages:
        try:
            result = _read_message(message, order, group, remarks)
        except RefusedInputError as error:
            yield from error.to_lines(source.locate(message.line))
            continue
        if isinstance(result, Skipped):
            yield replace(result, location=source.locate(message.line), text=message.lines[0].replace(MARK, ""))
        else:
            texts.append(result)
    if not texts:
        return
    # A chat may be stored with its plain messages alone. Its stream and events must keep their keys.
    first = next((each for each in texts if each.is_plain), texts[0])
    chat = Conversation(
        options.stream or f"whatsapp:{digest_texts(*first.identity)}", options.stream or _find_title(source)
    )
    keys = {each.line: chat.create_key(*each.identity) for each in sorted(texts, key=lambda each: not each.is_plain)}
    for each in texts:
        location, sent_at = source.locate(each.line), each.moment.isoformat()
        yield chat.create_event(
            location, each.content, id_=keys[each.line], author=each.author, role="user", time=sent_at
        )


def _read_message(message: _Message, order: DateOrder, group: str | None, remarks: Set[str]) -> _Text | Skipped:
    """`remarks` are the words that follow the name of an attached file."""
    body, is_ios = "\n".join(message.lines), bool(message.header["bracket"])
    if not (author := _match_author(body)):
        return Skipped("system messages")
    name, written = clean_name(author[1]).removeprefix("~").strip(), body[author.end() :].strip()
    content = key_content = _remove_placeholders(written)
    first_line, line_end, caption = written.partition("\n")
    tidy = first_line.translate(_SPACES).rstrip() + line_end + caption  # Editors and mail programs change spaces.
    if (typed := _LOOKALIKE.match(tidy)) and typed["remark"] not in remarks:
        content = (typed[0] + key_content).strip() if tidy == written else key_content
    elif _PLACEHOLDER.match(tidy):
        content = _remove_placeholders(tidy)
    if not content or author[1] == group or is_notice(written, name, is_ios=is_ios, is_line_marked=message.is_marked):
        return Skipped("system messages and placeholders of media")
    is_plain = bool(key_content) and author.re is _AUTHOR and not (is_ios and written.startswith(MARK))
    return _Text(message.line, _read_time(message, order), name, content, is_plain, key_content)


def _remove_placeholders(text: str) -> str:
    return _PLACEHOLDER.sub("", text).strip().translate(_DIRECTION_MARKS)


def _match_author(body: str) -> re.Match[str] | None:
    return _AUTHOR.match(body) or _AUTHOR_WITH_NICKNAME.match(body)


def _find_group_name(messages: list[_Message]) -> str | None:
    """Return the name under which iOS writes the notices of a group. The first is the one about encryption."""
    parts = [message.lines[0].partition(": ") for message in messages if message.header["bracket"]]
    writers = {name for name, _, text in parts if not text.startswith(MARK)}
    if len(writers) < 2:
        return None
    name, _, text = parts[0]
    return name if name not in writers and ("WhatsApp" in text or "end-to-end" in text) else None


def _convert_buddhist_years(messages: list[_Message], *, is_thai: bool) -> bool:
    """Give Gregorian years to the dates of a Thai phone, and return whether there were any."""
    for message in messages:
        if (year := _BUDDHIST_YEAR.search(message.date)) and (year[1] or is_thai):
            message.date = f"{message.date[: year.start()]}{_BUDDHIST_2500 + int(year[2])}"
    return any(message.date != message.header["date"] for message in messages)


def _split_messages(text: str) -> tuple[list[_Message], int]:
    """Return the messages, and the number of lines before the first that are not empty."""
    messages: list[_Message] = []
    preamble = 0
    for number, line in enumerate(text.split("\n"), 1):
        start = line[:_HEADER_CHARACTERS].translate(_SPACES)
        visible = start.translate(_HEADER_MARKS)
        header = _HEADER.match(visible)
        if header and header["unknown_before"] and not _match_author(visible[header.end() :]):
            header = None  # an appointment in a message, such as "15.05.26 around 9:00 - dentist"
        # A message may quote another chat, but one export has one style.
        if header and (not messages or line[0] == "\ufeff" or header["bracket"] == messages[-1].header["bracket"]):
            end = header.end()
            while len(start[:end].translate(_HEADER_MARKS)) < header.end():
                end += 1
            messages.append(_Message(number, header, header["date"], line.startswith(MARK), [line[end:]]))
        elif messages:
            messages[-1].lines.append(line)
        elif line.strip():
            preamble += 1
    return messages, preamble


def _read_time(message: _Message, order: DateOrder) -> datetime:
    header = message.header
    if words := header["unknown_before"] or header["unknown_after"]:
        hint = "set the phone to the 24-hour clock and export the chat again; if this is no chat, use --from notes"
        raise RefusedInputError(Problem("INVALID_VALUE", f"`{words.strip()}` is no known part of the day", "", hint))
    if has_unclear_year(message.date, order):
        raise create_implausible_date_error(message.date)
    day, hour = parse_date(message.date, order), int(header["hour"])
    if period := header["before"] or header["after"]:
        hour = to_hour_of_day(hour, period)
    if day:
        with suppress(ValueError):
            return datetime.combine(day, time(hour, int(header["minute"]), int(header["second"] or 0)))
    raise create_time_error(header[0].strip("[]-: "), "")


def _find_title(source: Source) -> str:
    name = source.folder_name if source.path.name == "_chat.txt" else source.path.name
    return PurePosixPath(name).stem or "WhatsApp"
