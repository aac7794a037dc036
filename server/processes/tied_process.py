"""Run a command that ends with its parent, even if that is killed (on Linux).

    python tied_process.py PARENT COMMAND…

PARENT is the process id of the parent. On other systems, a command that runs for long checks `is_orphaned` itself.
"""

import ctypes
import os
import signal
import sys

_PR_SET_PDEATHSIG = 1
_PARENT_VARIABLE = "TIED_PARENT_PID"


def tie_to_parent(parent: int) -> bool:
    """Let Linux kill this process when its parent ends. Return False if the parent has ended already."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
    return os.getppid() == parent


def is_orphaned() -> bool:
    """Return whether this process was started by this module, and its parent has ended."""
    return os.environ.get(_PARENT_VARIABLE) not in (None, str(os.getppid()))


if __name__ == "__main__":
    parent, *command = sys.argv[1:]
    if tie_to_parent(int(parent)):
        os.environ[_PARENT_VARIABLE] = parent
        os.execvp(command[0], command)
