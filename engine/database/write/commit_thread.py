"""Commit the commands of async callers. They wait for a future, while one thread commits all that have arrived."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

from engine.database.write.committer import Committer
from engine.database.write.pending_command import PendingCommand
from engine.model.commands import CommandRequest
from engine.model.record_format import Receipt
from memql.errors import Refusal


class CommitThread:
    """Runs the committer of a tenant for any number of event loops. The thread starts with the first write."""

    def __init__(self, committer: Committer, tenant_name: str) -> None:
        self._committer = committer
        self._executor = ThreadPoolExecutor(1, thread_name_prefix=f"commit-{tenant_name}")
        self._is_committing = False
        self._lock = threading.Lock()

    async def write(self, request: CommandRequest) -> Receipt | Refusal:
        """Commit one command. Return or raise what `Committer.write` does. Cancelling the task does not cancel the
        command."""
        future: asyncio.Future[Receipt | Refusal] = asyncio.get_running_loop().create_future()
        pending = self._committer.enqueue(PendingCommand(request, future=future))
        if pending.result is not None:
            return pending.result
        with self._lock:
            if not self._is_committing:
                self._is_committing = True
                self._executor.submit(self._commit_pending)
        return await future

    def _commit_pending(self) -> None:
        """Commit groups until no command is pending."""
        while True:
            if self._committer.commit_group():
                continue
            with self._lock:
                if not self._committer.pending_count:
                    self._is_committing = False
                    return

    def close(self) -> None:
        """Wait until the pending commands are committed, and end the thread."""
        self._executor.shutdown()
