"""An erasure while older records are still on their way to the archive."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from engine.database.backup.storage import DirectoryStorage, StorageError
from engine.model.commands import EraseItem, Remember
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from memql.errors import unavailable
from tests.harness.ledger import ME
from tests.harness.manual_node import ManualNode, find_in_files


@contextmanager
def delay_next_file(meanwhile: Callable[[], None]) -> Iterator[None]:
    """Let the first file of the block reach the archive after `meanwhile` has run. Its writer gets no response."""

    def create_late(storage: DirectoryStorage, name: str, data: bytes) -> bool:
        delay.stop()
        meanwhile()
        storage.create(name, data)
        raise StorageError(unavailable("ARCHIVE", "no response", ""))

    delay = patch.object(DirectoryStorage, "create", create_late)
    delay.start()
    try:
        with pytest.raises(StorageError):
            yield
    finally:
        delay.stop()


def remember_secret(tenant: Tenant) -> EraseItem:
    """Write a memory, and return the command that erases it."""
    receipt = tenant.write_sync(Remember(text="Zuzzle"), ME)
    assert isinstance(receipt, Receipt)
    return EraseItem(id=receipt.ids[0])


def test_erasure_waits_for_the_archiver_of_its_node(create_node: Callable[[str], ManualNode], tmp_path: Path) -> None:
    node = create_node("a")
    tenant = node.open()
    erasure = remember_secret(tenant)

    def erase() -> None:
        assert isinstance(tenant.write_sync(erasure, ME), Receipt)
        node.purger.run()
        assert tenant.log.wait_until_purged(0) == ("archive",)

    with delay_next_file(erase):
        node.archiver.run()
    assert find_in_files(tmp_path / "archive", "Zuzzle")
    node.purger.run()
    assert tenant.log.wait_until_purged(0) == ()
    assert find_in_files(tmp_path, "Zuzzle") == []
    node.registry.release("t")


def test_erasure_waits_for_the_archiver_of_a_former_owner(
    create_node: Callable[[str], ManualNode], tmp_path: Path
) -> None:
    """Also if that node is not known to have a replica, like one that archives a tenant without ever opening it."""
    first, second = create_node("a"), create_node("b")
    erasure = remember_secret(first.open())
    first.registry.release("t")
    first.tenants.forget_node("a")

    def take_over_and_erase() -> None:
        first.membership.leave()
        second.update()
        assert isinstance(second.open().write_sync(erasure, ME), Receipt)
        second.registry.release("t")
        first.update()
        for node in (second, first, second):
            node.purger.run()
        assert second.tenants.unpurged_places == {"t": ("a",)}

    with delay_next_file(take_over_and_erase):
        first.archiver.run()
    assert find_in_files(tmp_path / "archive", "Zuzzle")
    first.purger.run()
    second.purger.run()
    assert second.open().log.wait_until_purged(0) == ()
    assert find_in_files(tmp_path, "Zuzzle") == []
    second.registry.release("t")
