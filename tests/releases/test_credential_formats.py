"""Accounts, invitations and logins in format 2 of the keys file and of the cluster's log stay valid.

`credentials-2.tar.xz` has the files of a node, the values in etcd, and what the people knew. It is never written anew.
"""

from contextlib import closing

import pytest

from server.auth.accounts import AccountStore
from server.auth.credential_database import CredentialDatabase
from server.auth.identity import Role
from server.auth.logins import LoginStore, LoginTokens
from server.cluster.credentials import SharedCredentials
from server.cluster.etcd import Put
from server.config.auth_settings import Auth
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.fake_clock import ManualClock
from tests.harness.manual_node import KEYS
from tests.releases.release_files import FOLDER, read_json, unpack


@pytest.mark.parametrize("source", ["file", "etcd"])
async def test_accounts_of_format_2_open_whole(source, data):
    secrets, clock = read_json(unpack(FOLDER / "credentials-2.tar.xz", data) / "secrets.json"), ManualClock()
    clock.time, etcd = secrets["time"], EtcdTwin(clock.monotonic)
    etcd.transact(
        (), tuple(Put(key.encode(), bytes.fromhex(value)) for key, value in read_json(data / "etcd.json").items())
    )
    database = CredentialDatabase(data, clock) if source == "file" else SharedCredentials(data, clock, etcd, KEYS)
    with closing(database):
        logins = LoginStore(database, clock, Auth())
        accounts = AccountStore(database, logins, clock, Auth())
        ada, bob, cy = accounts.list_accounts("default")
        assert (ada.name, ada.is_disabled, bob.is_disabled) == ("Ada", False, True)
        assert await accounts.hasher.verify(secrets["password"], ada.password_hash) is True
        assert accounts.find_invited(secrets["invitation"]) == cy
        identity = logins.verify(secrets["access_token"])
        assert (identity.principal.id, identity.principal.owners, identity.role) == ("ada", {"team"}, Role.CURATOR)
        assert isinstance(logins.rotate(secrets["refresh_token"]), LoginTokens)
