"""A partitioned tenant as it was first written, with records of version 8 in files of version 9. The archive is never
written anew: a difference means that existing tenants would change."""

import pytest

from tests.harness.partitions import Shop
from tests.releases.release_files import FOLDER, unpack

pytestmark = pytest.mark.slow


def test_users_are_found_in_their_partitions_and_the_copying_continues(data):
    unpack(FOLDER / "partitions-1.tar.xz", data / "tenants")
    shop = Shop(data, "default")
    shop.remember("Written later")
    assert shop.read_texts(["user3", "user4"]) == [
        [f"I like {drink}", "The desk opens at nine", "Written later"] for drink in ("tea", "cocoa")
    ]
    assert [row["verdict"] for row in shop.json("verify")] == ["sound"] * 3
