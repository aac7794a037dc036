"""Write memories to a log without a server, and without the stores."""

from itertools import cycle, islice
from pathlib import Path

import numpy as np

from bench.harness.measure import ME, random_text
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.record_log import RecordLog
from engine.database.journal.recovery import JournalDamage
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.database.write.commit_thread import CommitThread
from engine.database.write.committer import Committer
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import CommandRequest, Embedding, Remember
from engine.model.record_format import Receipt
from memql.errors import Refusal
from tests.harness.manual_node import ManualNode

DISTINCT_MEMORIES = 1_000
"""They are created in advance, which takes a tenth as long as writing them."""


def _create_command(rng: np.random.Generator) -> CommandRequest:
    embedding = Embedding(model="random", vector=rng.normal(size=384).astype("<f4").tobytes())
    return CommandRequest(Remember(text=random_text(rng, 20), embedding=embedding), ME)


class Writer:
    """Writes memories with vectors to one log."""

    def __init__(self, log: RecordLog, index: ItemIndex, environment: Environment) -> None:
        self.log = log
        columns = Columns(index, log.journal.position)
        adjacency = Adjacency(index, columns, log.journal.position)
        self._committer = Committer(log, index, columns, adjacency, environment, lambda records: None)
        self._commit_thread = CommitThread(self._committer, "bench")
        rng = np.random.default_rng(7)
        self._commands = cycle([_create_command(rng) for _ in range(DISTINCT_MEMORIES)])

    @classmethod
    def open(cls, node: ManualNode, tenant: str, directory: Path) -> Writer:
        """Open the log of a tenant that this node owns."""
        directory.mkdir(parents=True)
        log = node.tenants.open_log(tenant, directory, node.tenants.clock)
        assert not isinstance(log, JournalDamage | Refusal), log
        return cls(*log, Environment(node.tenants.clock, Limits()))

    def write(self, count: int) -> None:
        """Write so many memories together."""
        results = self._committer.write_batch(list(islice(self._commands, count)))
        assert all(isinstance(result, Receipt) for result in results), results[0]

    async def write_async(self) -> None:
        """Write one memory as the server does for a request."""
        result = await self._commit_thread.write(next(self._commands))
        assert isinstance(result, Receipt), result

    def close(self) -> None:
        self._commit_thread.close()
        self.log.close()
