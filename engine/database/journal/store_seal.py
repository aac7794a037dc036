"""Seals: a record of a store's files at a position, to detect damaged, mixed up or outdated files before they are read.

Kùzu, Lance and Tantivy open files with flipped bytes, or files of another tenant, without an error. Their own recovery
is therefore not trusted. A seal lists every file with its size and digest. When a store is opened and its files differ
from the seal, it is rebuilt from the journal; files created after the seal are deleted, and the records in them are
applied again. The files need no fsync, because a file that a power failure damages no longer matches its digest.
"""

import hashlib
import os
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import orjson


@dataclass(frozen=True, slots=True)
class SealState:
    """The content of a seal: the tenant, the format of the store's files, the position they show, and the files."""

    tenant: str
    file_format: str
    position: int
    files: Mapping[str, tuple[int, str]] = field(default_factory=dict)
    """Path relative to the base directory → size in bytes and SHA-256."""
    copies: Mapping[str, str] = field(default_factory=dict)
    """Full text of small files that the store changes in place, so that they can be restored."""


class StoreSeal:
    """The seal of one store, in a separate file beside it.

    `base` and `pattern` select the files of the store. `copied_files` names small files that the store changes in
    place; the seal keeps a copy of them. `file_format` is the format of the files; a seal with another format is not
    restored, unless that is one of `earlier_formats`, which the store still reads. `optional_files` names files that
    the store can compute again: one that differs is deleted alone.
    """

    def __init__(
        self, path: Path, *, tenant: str, file_format: str, base: Path, pattern: str, copied_files: Iterable[str] = (),
        optional_files: Iterable[str] = (), earlier_formats: Iterable[str] = (),
    ) -> None:  # fmt: skip
        self.path = path
        self.tenant = tenant
        self.file_format = file_format
        self.base = base
        self.pattern = pattern
        self.copied_files = frozenset(copied_files)
        self.optional_files = frozenset(optional_files)
        self._readable_formats = frozenset({file_format, *earlier_formats})
        self._digest_cache: dict[str, tuple[tuple[int, int, int], str]] = {}

    def files(self) -> dict[str, Path]:
        files = {str(p.relative_to(self.base)): p for p in self.base.glob(self.pattern) if p.is_file()}
        return dict(sorted(files.items()))

    def write(self, position: int) -> None:
        """Seal the current files. The store must not write to them meanwhile."""
        files: dict[str, tuple[int, str]] = {}
        copies: dict[str, str] = {}
        for name, path in self.files().items():
            if path.name in self.copied_files:
                copies[name] = path.read_text()
            else:
                files[name] = self._digest(name, path)
        body = orjson.dumps(
            {"tenant": self.tenant, "form": self.file_format, "position": position, "files": files, "copies": copies}
        )
        temporary_path = self.path.with_suffix(".staged")
        with temporary_path.open("wb") as out:
            out.write(hashlib.sha256(body).hexdigest().encode() + b"\n" + body)
            out.flush()
            os.fsync(out.fileno())
        temporary_path.replace(self.path)

    def restore(self) -> int | None:
        """Restore the files to the sealed state. Return its position, or None if that is not possible.

        Call this before the store is opened. After None, the store's files cannot be trusted and must be deleted.
        """
        seal_state = read_seal(self.path)
        if (
            seal_state is None
            or seal_state.tenant != self.tenant
            or seal_state.file_format not in self._readable_formats
        ):
            return None
        present = self.files()
        for name, (size, digest) in seal_state.files.items():
            path = present.get(name)
            if path is None or path.stat().st_size != size or self._digest(name, path)[1] != digest:
                if Path(name).name not in self.optional_files:
                    return None
                (self.base / name).unlink(missing_ok=True)
        for name, path in present.items():
            if name not in seal_state.files and name not in seal_state.copies:
                path.unlink()
        for name, text in seal_state.copies.items():
            (self.base / name).write_text(text)
        return seal_state.position

    def remove(self) -> None:
        self.path.unlink(missing_ok=True)
        self._digest_cache.clear()

    def _digest(self, name: str, path: Path) -> tuple[int, str]:
        """Return size and SHA-256 of a file. It is read again only if its size, modification time or inode has
        changed."""
        status = path.stat()
        stamp = (status.st_size, status.st_mtime_ns, status.st_ino)
        cached_digest = self._digest_cache.get(name)
        if cached_digest and cached_digest[0] == stamp:
            return status.st_size, cached_digest[1]
        with path.open("rb") as source:
            digest = hashlib.file_digest(source, "sha256").hexdigest()
        self._digest_cache[name] = (stamp, digest)
        return status.st_size, digest


def read_seal(path: Path) -> SealState | None:
    """Return the state in a seal file, or None if it is missing or damaged. The store's files are not checked."""
    try:
        stamp, body = path.read_bytes().split(b"\n", 1)
        if hashlib.sha256(body).hexdigest().encode() != stamp:
            return None
        data = orjson.loads(body)
        files = {name: (size, digest) for name, (size, digest) in data["files"].items()}
        return SealState(data["tenant"], data["form"], data["position"], files, data["copies"])
    except OSError, ValueError, KeyError, TypeError:
        return None
