"""Let an erasure reach the files in which the hook for coding agents keeps commands on this machine.

`memql.adapters.failure_cache` and `call_spool` write them. They share no code with this module, because the hook runs
after each shell command, and can't wait for the client to be imported.
"""

import json
import os
from collections.abc import Container
from contextlib import suppress
from pathlib import Path


def delete_hook_files(erased_ids: Container[str]) -> None:
    """Delete the files that repeat one of these events."""
    with suppress(OSError, RuntimeError):  # There are none, or there is no home directory.
        cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
        for path in (cache / "memql" / "unsent-calls").glob("*.json"):
            with suppress(OSError, ValueError, TypeError, KeyError):  # The hook may have sent it meanwhile.
                if json.loads(path.read_bytes())["question_id"] in erased_ids:
                    path.unlink()

        for path in (cache / "memql" / "failed-commands").iterdir():
            with suppress(OSError, ValueError, TypeError, KeyError):  # The hook may be writing or deleting it.
                if any(failure["event_id"] in erased_ids for failure in json.loads(path.read_bytes())):
                    path.unlink()
