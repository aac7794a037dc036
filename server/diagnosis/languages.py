"""Check whether the embedding model knows the languages of the tenants, by their newest messages."""

from collections.abc import Iterator
from contextlib import closing, suppress
from itertools import islice
from pathlib import Path

from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.model.events import ItemRecorded
from engine.model.record_format import Record, decode_record
from engine.text.languages.detection import are_often_foreign
from server.config.embedder_choice import FOREIGN_TEXTS, MULTILINGUAL_ADVICE, SAMPLED_MESSAGES
from server.config.settings import Settings
from server.diagnosis.finding import Finding
from server.diagnosis.partitions import list_journals

_MAX_RECORDS = 1_000
"""Records of a tenant among which its newest messages are looked for."""
_MAX_NAMED_TENANTS = 5


def check_languages(settings: Settings) -> Iterator[Finding]:
    if settings.embedder not in ("auto", "minilm"):
        return
    names = [
        name
        for name, journals in list_journals(settings).items()
        if are_often_foreign([text for directory in journals.values() for text in _read_sample(directory)])
    ]
    if names:
        named = ", ".join(f"`{name}`" for name in names[:_MAX_NAMED_TENANTS])
        others = " and others" if len(names) > _MAX_NAMED_TENANTS else ""
        yield Finding("warning", f"in {named}{others}, {FOREIGN_TEXTS}", MULTILINGUAL_ADVICE)


def _read_sample(directory: Path) -> list[str]:
    """Return the texts of the newest events. The check of the tenants reports a journal that can't be read."""
    with suppress(*JOURNAL_READ_ERRORS), closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        rows = db.execute(f"SELECT {RECORD_COLUMNS} FROM records ORDER BY position DESC LIMIT ?", (_MAX_RECORDS,))
        records = (decode_record(unpack_record(row)) for row in rows)
        events = (event for record in records if isinstance(record, Record) for event in reversed(record.events))
        messages = (event for event in events if isinstance(event, ItemRecorded) and event.kind == "Event")
        return [str(message.properties.get("content") or "") for message in islice(messages, SAMPLED_MESSAGES)]
    return []
