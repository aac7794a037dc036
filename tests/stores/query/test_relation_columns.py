"""The properties of loaded relations are read into columns block by block."""

from contextlib import closing
from unittest.mock import patch

import numpy as np
import pytest

from engine.database.journal import relation_blocks
from engine.database.query.columns.relation_properties import read_own_property
from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from tests.harness.worlds.commands import ADMIN

LOAD = "UNWIND $fees AS fee MATCH (p:Port {code: 1}) CREATE (p)-[:SERVES {fee: fee}]->(p)"


@pytest.mark.slow
def test_scattered_reads_decode_each_block_once(tmp_path):
    """Also if a block has no properties, or reaches into the next page. Some relations are in no block."""
    fees = [None] * 70 + list(range(1_030))
    with closing(Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))) as tenant:
        unwrap(run(tenant, "CREATE (:Port {code: 1})", {}, ADMIN))
        for part in (fees[:550], fees[550:]):
            unwrap(run(tenant, LOAD, {"fees": part}, ADMIN))

        counting = patch.object(relation_blocks, "_decode_block", wraps=relation_blocks._decode_block)
        with tenant.read_view(ADMIN) as view, counting as decode:
            for rows in ([1_020], *(range(first, len(fees) + 1, 7) for first in range(1, 8))):
                values = read_own_property(view, np.array(rows), "fee")
                assert values.as_list() == [fees[row - 1] for row in rows]
            assert decode.call_count * relation_blocks.BLOCK_SIZE == relation_blocks.count_block_rows(view.index.db) > 0
