"""Give the webhooks of a tenant to the journals into which it is split."""

from dataclasses import replace

from engine.database.journal.feed import RECORD_END
from engine.database.journal.journal import read_last_record
from engine.runtime.durable_files import replace_file
from engine.tenant.partitions.journals import read_index
from engine.tenant.partitions.split.tenant_split import TenantSplit
from server.webhooks.store import WEBHOOKS_FILE
from server.webhooks.webhook import decode_webhooks, encode_webhooks


def divide_webhooks(split: TenantSplit) -> None:
    """Let each webhook continue in every new journal, before the first record that it hasn't got completely."""
    files = [directory / WEBHOOKS_FILE for directory in split.old_journals.values()]
    stored = [decode_webhooks(file.read_bytes()) if file.exists() else {} for file in files]
    with read_index(split.new_journals[0]) as index:
        end = read_last_record(index.db)[0]
    webhooks = {}
    for id_, webhook in stored[0].items():
        position = webhook.position
        if split.joined_sources:
            sources = zip(split.joined_sources, stored, strict=True)
            position = min((it.find_next_position(own[id_].position) or end) for it, own in sources if id_ in own) - 1
        webhooks[id_] = replace(webhook, offset=(position, RECORD_END), batch_end=None)
    for directory in split.new_journals if webhooks else ():
        with replace_file(directory / WEBHOOKS_FILE) as file:
            file.write(encode_webhooks(webhooks))
