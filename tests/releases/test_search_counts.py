"""The file with the counts of searches: each of its formats is read, and a newer one is refused and left alone.

`searches-1.db.xz` is never written anew. It has three searches of ann and one of bob, on 1 March 2026.
"""

import lzma

import pytest

from engine.database.read.search_counts import FILE_FORMAT, FILE_NAME
from tests.releases.release_files import FOLDER, check_newer_format_error, execute_sql, unpack

SEARCHES = '{ analytics(to: "2026-03-02") { totals { searches emptySearches } users { principal searches } } }'
LIMITS = {"search_count_days": 36_500}


@pytest.fixture
def path(data):
    unpack(FOLDER / "0.1.0" / "data.tar.xz", data, lambda name: "default/journal." in name)
    path = data / "tenants" / "default" / FILE_NAME
    path.write_bytes(lzma.decompress((FOLDER / "searches-1.db.xz").read_bytes()))
    return path


@pytest.mark.usefixtures("path")
async def test_first_format_is_read(open_server):
    async with open_server(limits=LIMITS) as caller:
        result = (await caller.ask(SEARCHES))["analytics"]
    assert result["totals"] == {"searches": 4, "emptySearches": 1}
    assert {each["principal"]: each["searches"] for each in result["users"] if each["searches"]} == {"ann": 3, "bob": 1}


async def test_newer_format_is_left_alone_until_a_user_is_erased(path, open_server):
    execute_sql(path, f"PRAGMA user_version = {FILE_FORMAT + 1}")
    before = path.read_bytes()
    async with open_server(limits=LIMITS) as caller:
        (error,) = await caller.errors(SEARCHES)
        check_newer_format_error(str(error), "SEARCH_COUNTS_NEWER")
        assert path.read_bytes() == before
        await caller.ask('mutation { erase(input: {selection: {owner: "ann"}}) { ... on Error { message } } }')
        assert not path.exists()
