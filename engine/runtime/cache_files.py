"""Files that shorten the start of a process, in `memql` under `$XDG_CACHE_HOME` or `~/.cache`.

They are derived from the installed models, never from a tenant's data. Any of them may be missing, torn or
unwritable: the caller then computes its content.
"""

import os
import zlib
from contextlib import suppress
from pathlib import Path

from engine.runtime.durable_files import replace_file

_CHECKSUM_BYTES = 4
_WRITABLE_BY_OTHERS = 0o022


def read_cache_file(name: str, version: str) -> bytes | None:
    """Return the content of a file, or None unless it is intact and was written with this `version`. The content is
    a model that will run, so a file that another account could have written is ignored."""
    with suppress(OSError, RuntimeError), _locate(name).open("rb") as file:
        status = os.fstat(file.fileno())
        if status.st_uid == os.geteuid() and not status.st_mode & _WRITABLE_BY_OTHERS:
            checksum, content = file.read(_CHECKSUM_BYTES), file.read()
            if checksum == _compute_checksum(version, content):
                return content
    return None


def write_cache_file(name: str, version: str, content: bytes) -> None:
    """Replace a file as a whole, if that is possible. Of several processes, the last one wins."""
    with suppress(OSError, RuntimeError):
        path = _locate(name)
        # Under `sudo -E`, this would leave folders in somebody's home that they can't write.
        if next(each for each in path.parents if each.exists()).stat().st_uid != os.geteuid():
            return
        path.parent.mkdir(0o700, parents=True, exist_ok=True)
        with replace_file(path) as file:
            os.fchmod(file.fileno(), 0o600)
            file.writelines((_compute_checksum(version, content), content))


def _locate(name: str) -> Path:
    """Return the path of a file. Raise `RuntimeError` if the account has no home directory."""
    configured = Path(os.environ.get("XDG_CACHE_HOME", ""))
    return (configured if configured.is_absolute() else Path.home() / ".cache") / "memql" / name


def _compute_checksum(version: str, content: bytes) -> bytes:
    return zlib.crc32(content, zlib.crc32(version.encode())).to_bytes(_CHECKSUM_BYTES)
