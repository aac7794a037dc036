"""Read a chat that WhatsApp has exported as text. Dates and times are written as the phone's language has them:

    [14/05/2026, 9:00:12 AM] Ben: Slate or tin?          iOS
    14.05.26, 09:00 - Ben: Slate or tin?                 Android

A line without such a beginning continues the message before it.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, time
from pathlib import PurePosixPath

from server.importers.conversations import Conversation, digest
from server.importers.fields import clean_name
from server.importers.lines import Record, Skipped
from server.importers.sources import DateOrder, ReadOptions, Source
from server.importers.times import NUMERIC_DATE, choose_date_order, create_time_error, parse_date

_MORNING = r"a\.? ?m\.?|vorm\.|ÖÖ|ص|上午|凌晨|清晨|早上|午前|오전"
_AFTERNOON = r"p\.? ?m\.?|nachm\.|ÖS|م|下午|中午|傍晚|晚上|午後|오후"
_HALF_DAY = f"{_MORNING}|{_AFTERNOON}"
_HEADER = re.compile(
    rf"(?P<bracket>\[)?(?P<date>{NUMERIC_DATE})[.,،]{{0,2}} (?:(?P<before>{_HALF_DAY}) ?|[^\W\d]{{1,4}}[.,]? )?"
    rf"(?P<hour>\d{{1,2}})[.:](?P<minute>\d\d)(?:[.:](?P<second>\d\d))?(?: ?(?P<after>{_HALF_DAY}))?"
    r"(?(bracket)\]:? |(?: [-–] |: ))",
    re.IGNORECASE,
)
_HEADER_CHARACTERS = 64
_SPACES = str.maketrans("\u00a0\u202f", "  ")
_DIRECTION_MARKS = str.maketrans("", "", "\u200e\u200f")
_AUTHOR = re.compile(r"([^:\n\"“„«]{1,100}):(?: |$|(?=\W))", re.MULTILINE)
"""The beginning of a person's message. A system line may have a colon too, in the quoted name of a group."""
_PLACEHOLDER = re.compile(
    r"\A(?:<[^<>:\n]{1,40}>|null|\u200e?[\w-]{1,80}\.\w{2,4} \([^()\n]{1,30}\))(?:\n|\Z)"
    r"|\u200e(?:<[^<>\n]{1,200}>|\w{1,20} omitted)\Z| <This message was edited>\Z"
)
"""What stands for a picture or a file, before its caption on Android and behind it on iOS. An export with media has
other words there than one without."""
_ENCRYPTION_NOTICE = re.compile(r"Messages (?:and calls|to this \w+)[^\n]{0,40} end-to-end encrypt")
_MARK = "\u200e"


@dataclass(slots=True)
class _Message:
    line: int
    header: re.Match[str]
    lines: list[str]


def is_whatsapp(head: str) -> bool:
    """Return whether a text begins like a chat. A log has such lines too, but no names with a colon."""
    messages, preamble = _split_messages(head[:8_192])
    return preamble <= 1 and any(_AUTHOR.match(message.lines[0]) for message in messages)


def read_whatsapp(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the messages of a chat. The file has no ids, and on iOS every chat is `_chat.txt`, so the stream is
    identified by its first message."""
    text, notices = source.read_text(options)
    yield from notices
    messages, preamble = _split_messages(text)
    if preamble:
        yield Skipped("lines before the first message", preamble)
    order = choose_date_order(
        ((each.line, f"{each.header['date']} {each.header['hour']}:{each.header['minute']}") for each in messages),
        options,
    )
    conversation = None
    for message in messages:
        location, body = source.locate(message.line), "\n".join(message.lines)
        if not (author := _AUTHOR.match(body)):
            yield Skipped("system messages")
            continue
        content = body[author.end() :].strip()
        # iOS begins with this mark what the program has written in somebody's name, such as "image omitted".
        is_generated = (content.startswith(_MARK) and message.header["bracket"]) or _ENCRYPTION_NOTICE.match(content)
        content = _PLACEHOLDER.sub("", content).strip()
        if is_generated or not content:
            yield Skipped("system messages and placeholders of media")
        elif not (moment := _read_time(message.header, order)):
            yield from create_time_error(message.header[0].strip("[]-: "), "").to_lines(location)
        else:
            name, minute = clean_name(author[1]).removeprefix("~").strip(), moment.isoformat(timespec="minutes")
            content = content.translate(_DIRECTION_MARKS)
            # Names are left out of keys: they are those of the address book, and change with it.
            conversation = conversation or Conversation(
                options.stream or f"whatsapp:{digest(minute, content)}", options.stream or _find_title(source)
            )
            key = conversation.create_key(minute, content)
            yield conversation.create_event(
                location, content, id_=key, author=name, role="user", time=moment.isoformat()
            )


def _split_messages(text: str) -> tuple[list[_Message], int]:
    """Return the messages, and the number of lines before the first that are not empty."""
    messages: list[_Message] = []
    preamble = 0
    for number, line in enumerate(text.split("\n"), 1):
        start = line[:_HEADER_CHARACTERS].translate(_SPACES)
        visible = start.translate(_DIRECTION_MARKS)
        header = _HEADER.match(visible)
        # A message may quote another chat, but one file has one style.
        if header and (not messages or header["bracket"] == messages[0].header["bracket"]):
            end = header.end()
            while len(start[:end].translate(_DIRECTION_MARKS)) < header.end():
                end += 1
            messages.append(_Message(number, header, [line[end:]]))
        elif messages:
            messages[-1].lines.append(line)
        elif line.strip():
            preamble += 1
    return messages, preamble


def _read_time(header: re.Match[str], order: DateOrder) -> datetime | None:
    day, hour = parse_date(header["date"], order), int(header["hour"])
    if (half_day := header["before"] or header["after"]) and hour <= 12:
        hour = hour % 12 + (12 if re.fullmatch(_AFTERNOON, half_day, re.IGNORECASE) else 0)
    try:
        return datetime.combine(day, time(hour, int(header["minute"]), int(header["second"] or 0))) if day else None
    except ValueError:
        return None


def _find_title(source: Source) -> str:
    name = source.folder_name if source.path.name == "_chat.txt" else source.path.name
    return PurePosixPath(name).stem or "WhatsApp"
