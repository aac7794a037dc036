"""Give the webhooks of a tenant to the restored one that replaces it. No backup has them."""

from dataclasses import replace
from pathlib import Path

from engine.database.journal.feed import RECORD_END
from engine.database.journal.journal import JOURNAL_READ_ERRORS, read_last_record
from engine.runtime.durable_files import replace_file
from engine.runtime.refusals import RefusedError
from engine.tenant.partitions.journals import find_journals, parse_journal_name, read_index
from engine.tenant.partitions.restore import list_draft
from memql.errors import Refusal, conflict
from server.webhooks.store import WEBHOOKS_FILE, read_webhooks
from server.webhooks.webhook import Webhook, encode_webhooks


def keep_webhooks(home: Path, source: str, draft: Path) -> Refusal | None:
    """Copy the webhooks of the tenant in `home` to a draft, which was restored from the tenant `source`."""
    journals = find_journals(home.parent, home.name)
    old_directories = {parse_journal_name(name)[1]: directory for name, directory in journals.items()}
    try:
        stored = {partition: read_webhooks(directory) for partition, directory in old_directories.items()}
    except RefusedError as error:
        return error.refusal
    if not any(stored.values()):
        return None

    _, new_directories = list_draft(draft)
    if new_directories.keys() != old_directories.keys():
        message = f"the webhooks of `{home.name}` can't continue, since the restored tenant has other partitions"
        hint = f"delete them, or the files {WEBHOOKS_FILE} of the tenant, and create them again after the restore"
        return conflict("WEBHOOKS_EXIST", message, "name", hint)

    for partition, directory in new_directories.items():
        try:
            is_same_history = _read_first_time(old_directories[partition]) == _read_first_time(directory)
        except JOURNAL_READ_ERRORS:  # Damage is the usual reason for a replacement.
            is_same_history = source == home.name
        _write_webhooks(stored[partition], directory, is_same_history=is_same_history)
    return None


def _read_first_time(directory: Path) -> int | None:
    """Return the time of a journal's first record, which its backups share and other journals don't."""
    with read_index(directory) as index:
        row = index.db.execute("SELECT at FROM records ORDER BY position LIMIT 1").fetchone()
    return int(row[0]) if row else None


def _write_webhooks(webhooks: dict[str, Webhook], directory: Path, *, is_same_history: bool) -> None:
    with read_index(directory) as index:
        end = (read_last_record(index.db)[0], RECORD_END)

    continued = {}
    for id_, webhook in webhooks.items():
        # The past of another journal is no news: a receiver would act on it, such as by paying a refund again.
        offset = min(webhook.offset, end) if is_same_history else end
        continued[id_] = replace(webhook, offset=offset, batch_end=None)

    with replace_file(directory / WEBHOOKS_FILE) as file:
        file.write(encode_webhooks(continued))
