"""The program `memql` for the nodes of a fault run: `python -m tests.soak.cluster_faults.node serve …`.

Its archive is slow while there is a certain file. With a name in the environment variable `BROKEN_RULE`, it breaks a
rule of the protocol, which the run must notice.
"""

import os
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from unittest.mock import patch

from engine.database.backup.storage import DirectoryStorage

SLOW_ARCHIVE_FILE = "archive-is-slow"
BROKEN_RULE = "BROKEN_RULE"


def _slow_down(name: str) -> Any:
    """Return a patch that delays a method of the archive."""
    method: Callable[..., object] = getattr(DirectoryStorage, name)

    def delayed_method(storage: DirectoryStorage, *arguments: object) -> object:
        if (Path(str(storage)).parent / SLOW_ARCHIVE_FILE).exists():
            time.sleep(1)
        return method(storage, *arguments)

    return patch.object(DirectoryStorage, name, delayed_method)


def _ignore_other_owners() -> Sequence[Any]:
    """Append without a condition, so that a former owner overwrites the records of the present one."""
    from server.cluster.log.tail import LogTail

    return [patch.object(LogTail, "_append_conditions", lambda tail, batch: ())]


def _trust_old_leases() -> Sequence[Any]:
    """Answer from data that may be outdated."""
    from server.cluster.log.cluster_log import ClusterLog
    from server.cluster.membership import Lease

    return [
        patch.object(Lease, "is_valid", lambda lease: not lease.is_expired),
        patch.object(ClusterLog, "is_current", lambda log: not log.is_fenced),
    ]


RULES: dict[str, Callable[[], Sequence[Any]]] = {"fence": _ignore_other_owners, "guard": _trust_old_leases}

if __name__ == "__main__":
    from server.cli.main import main

    with ExitStack() as stack:
        for method_name in ("read", "create"):
            stack.enter_context(_slow_down(method_name))
        if rule := os.environ.get(BROKEN_RULE):
            for broken_rule in RULES[rule]():
                stack.enter_context(broken_rule)
        main()
