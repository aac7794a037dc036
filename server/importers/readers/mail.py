"""Read .eml and mbox files: each thread is a stream, and each mail an event of its sender."""

import codecs
import re
from collections.abc import Iterator, Sequence
from typing import BinaryIO

from engine.model.documents import DOCUMENT_ROLE
from engine.model.item_names import digest_texts
from engine.runtime.clock import SystemClock
from server.importers.conversations import MAX_KEY_CHARACTERS, Conversation
from server.importers.documents.document import Mail
from server.importers.documents.reader_processes import convert_mail, create_time_problem
from server.importers.lines import (
    Location,
    Notice,
    Record,
    RefusedInputError,
    Skipped,
    create_limit_problem,
)
from server.importers.sources import ReadOptions, Source
from server.text_files import open_as_utf8

_ENVELOPE = re.compile(rb"From .{0,300} \w{3} +\d\d? \d\d:\d\d.{0,20}\d{4}.{0,10}\s*$|From (?:\S+@\S+|-)?\s*$")
"""The line before each mail of an mbox. Python's `mailbox` needs a path, and takes any "From " for one, which not all
programs escape in a mail's text."""
_LINE = re.compile(rb"[^\r]*+\r\n?|[^\r]+")
"""Old Macs end lines with CR alone."""
_ESCAPED_FROM = re.compile(rb">+From ")
_UNWANTED_LABELS = frozenset({"Spam", "Trash", "Draft", "Drafts"})


def read_mail(sources: Sequence[Source], options: ReadOptions) -> Iterator[Record]:
    """Yield the mails of all files. A thread is identified by the first mail that its replies refer to."""
    threads: dict[str, Conversation] = {}
    clock = SystemClock()
    deadline = clock.monotonic() + options.import_limits.reader_seconds
    for source in sources:
        try:
            is_utf16 = source.read_head().startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
            with source.open() as file:
                for line, data in _split_mailbox(open_as_utf8(file) if is_utf16 else file, options):
                    if options.is_upload and clock.monotonic() > deadline:
                        raise RefusedInputError(create_time_problem(options.import_limits), line=line)
                    yield from _read_message(data, source.locate(line), threads, options)
        except RefusedInputError as error:
            yield from error.to_lines(source.locate())


def _split_mailbox(file: BinaryIO, options: ReadOptions) -> Iterator[tuple[int, bytes]]:
    """Yield the first line and the bytes of each mail. Only one is in memory at a time."""
    maximum = options.import_limits.document_bytes
    start, data, is_mailbox = 1, bytearray(), False
    chunks = iter(lambda: file.readline(maximum + 1), b"")
    for number, match in enumerate((each for chunk in chunks for each in _LINE.finditer(chunk)), 1):
        line = match[0].removeprefix(codecs.BOM_UTF8)
        if line.startswith(b"From ") and (not data or (is_mailbox and _ENVELOPE.match(line))):
            if data:
                yield start, bytes(data)
            start, data, is_mailbox = number, bytearray(), True
        elif data or line.strip():
            data += line[1:] if is_mailbox and _ESCAPED_FROM.match(line) else line
        if len(data) > maximum:
            message = f"the mail has more than {maximum:,} bytes, and the file was not read further"
            raise RefusedInputError(create_limit_problem(message, "imports.document_bytes", "remove it"), line=start)
    yield start, bytes(data)


def _read_message(
    data: bytes, location: Location, threads: dict[str, Conversation], options: ReadOptions
) -> Iterator[Record]:
    if not data:
        yield Skipped("empty mails", location=location)
        return
    try:
        mail = convert_mail(data, options)
    except RefusedInputError as error:
        if error.problems[0].code == "PACKAGE_MISSING":
            raise  # once for the file
        yield from error.to_lines(location)
        return
    if _UNWANTED_LABELS & set(mail.metadata["labels"].split(",")):
        yield Skipped("spam, drafts and deleted mails", location=location, text=mail.subject)
        return
    yield from (Skipped(reason, location=location, text=text) for reason, text in mail.omissions)
    yield from map(Notice, mail.notices)
    yield from _create_events(mail, location, threads, options)


def _create_events(
    mail: Mail, location: Location, threads: dict[str, Conversation], options: ReadOptions
) -> Iterator[Record]:
    key = _to_key(mail.id or digest_texts(mail.author, mail.time or "", mail.key_text, mail.forwarded_text))
    stream = options.stream or (_to_key(mail.references[0]) if mail.references else key)
    thread = threads.setdefault(stream, Conversation(stream, options.stream or mail.subject))
    if mail.text or not mail.forwarded_text:
        reply_to = _to_key(mail.references[-1]) if mail.references else ""
        yield thread.create_event(
            location, mail.text, id_=key, author=mail.author, role="user", time=mail.time, reply_to=reply_to,
            metadata=mail.metadata,
        )  # fmt: skip
    if text := mail.forwarded_text:  # Its "I" is not the sender.
        metadata = {"title": mail.metadata["subject"], "headings": [], "source": f"forwarded by {mail.author}"}
        yield thread.create_event(
            location, text, id_=f"{key}:forwarded", role=DOCUMENT_ROLE, time=mail.time, metadata=metadata
        )


def _to_key(message_id: str) -> str:
    is_usable = len(message_id) < MAX_KEY_CHARACTERS - 20 and message_id.isprintable()
    return f"mail:{message_id if is_usable else digest_texts(message_id)}"
