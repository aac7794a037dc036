"""Receipts of erasures stay valid, and a server's secret gives the same key in later releases."""

from contextlib import closing
from pathlib import Path

import pytest

from engine.runtime.clock import SystemClock
from server.auth import erasure_receipts
from server.auth.credential_database import SECRET_BYTES, SECRET_FILE, CredentialDatabase
from server.auth.erasure_receipts import ReceiptKey, verify_receipt

VERSION_1 = Path(__file__).with_name("receipt-1.jwt").read_text().strip()


@pytest.fixture
def key(tmp_path):
    (tmp_path / SECRET_FILE).write_bytes(bytes(SECRET_BYTES))
    with closing(CredentialDatabase(tmp_path, SystemClock())) as credentials:
        return ReceiptKey.derive(credentials).public_pem


def test_version_1_is_verified(key):
    assert verify_receipt(VERSION_1, key).items() >= {"owner": "ann", "purged": True, "complete": True}.items()


def test_newer_version_is_refused(key, monkeypatch):
    monkeypatch.setattr(erasure_receipts, "FORMAT", 0)
    assert verify_receipt(VERSION_1, key).problems[0].code == "RECEIPT_NEWER"


def test_other_texts_and_keys_are_refused(key):
    other_key = ReceiptKey(bytes(SECRET_BYTES)).public_pem
    for receipt, pem in ((VERSION_1, other_key), (VERSION_1, "ä"), (VERSION_1[:90], key), ("ä.ö.ü", key)):
        assert verify_receipt(receipt, pem).problems[0].code == "RECEIPT_INVALID"
