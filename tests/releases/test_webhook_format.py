"""Stored webhooks continue in later releases, with the secrets that their receivers have."""

from contextlib import closing
from pathlib import Path

import pytest

from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from server.auth.credential_database import SECRET_BYTES, SECRET_FILE, CredentialDatabase
from server.webhooks.outbox import derive_webhook_key
from server.webhooks.sender import format_secret
from server.webhooks.webhook import decode_webhooks, encode_webhooks

VERSION_1 = Path(__file__).with_name("webhooks-1.json").read_bytes()
VERSION_2 = Path(__file__).with_name("webhooks-2.json").read_bytes()


def test_version_1_is_read(tmp_path):
    (webhook,) = decode_webhooks(VERSION_1).values()
    assert (webhook.kinds, webhook.offset, webhook.batch_end, webhook.position) == (("Fact",), (7, 2), (9, 2**31), 6)
    (tmp_path / SECRET_FILE).write_bytes(bytes(SECRET_BYTES))
    with closing(CredentialDatabase(tmp_path, SystemClock())) as credentials:
        secret = format_secret(derive_webhook_key(credentials, webhook))
    assert secret == "whsec_ZOpHPtG7Gh4NjGL3yniCD0N5XgfjZE/Snwzz9Rwg3Nw="


def test_version_2_is_read_and_written():
    webhooks = decode_webhooks(VERSION_2)
    assert [webhook.types for webhook in webhooks.values()] == [(), ("Refund",)]
    assert decode_webhooks(encode_webhooks(webhooks)) == webhooks


@pytest.mark.parametrize(("content", "text"), [(b'{"format":3}', "newer version"), (VERSION_1[:50], "damaged")])
def test_newer_or_damaged_file_is_refused(content, text):
    with pytest.raises(RefusedError, match=text):
        decode_webhooks(content)
