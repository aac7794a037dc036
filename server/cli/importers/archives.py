"""Find the files with conversations in a .zip of ChatGPT, and in the .zip files that it contains.

The export of OpenAI's privacy portal is a .zip around the usual one. Archives within an archive are opened only if it
has no conversations itself, since the usual export also contains the files that the user has uploaded.
"""

import lzma
import re
import tempfile
import zlib
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import IO, BinaryIO, cast
from zipfile import BadZipFile, ZipFile, ZipInfo

from engine.limits import Limits
from memql.errors import Problem
from server.cli.importers.jsonl import Location, RefusedLine

SIGNATURES = (b"PK\x03\x04", b"PK\x05\x06")
"""The first bytes of a .zip with files, and of an empty one."""

_CONVERSATION_FILE = re.compile(r"conversations(?:-\d+)?\.json", re.IGNORECASE)
_CHUNK_BYTES = 1_048_576
_DAMAGE_ERRORS = (BadZipFile, EOFError, OSError, ValueError, zlib.error, lzma.LZMAError)
_INCOMPLETE = Problem("CUT_SHORT", "the .zip is incomplete", "", "download it again; nothing was read from it")
_DAMAGED = Problem("DAMAGED_ZIP", "the .zip is damaged here", "", "download it again; nothing was read from this file")
_UNSUPPORTED = Problem(
    "UNSUPPORTED_ZIP", "this file is encrypted, or compressed by an unknown method", "", "unpack it, and import it then"
)


@dataclass(frozen=True, slots=True)
class Member:
    """A file with conversations, open for reading until the next one is requested. `size` is its unpacked length."""

    name: str
    file: BinaryIO
    size: int


class ArchiveReader:
    """Reads one .zip, within the limits `import_zip_depth` and `import_zip_bytes`."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._unpacked_bytes = 0

    def open_members(self, source: IO[bytes], name: str, depth: int = 1) -> Iterator[Member | RefusedLine]:
        """Yield the files with conversations in the order of their names, or why one can't be read."""
        archive = _open_archive(source)
        if isinstance(archive, Problem):
            yield RefusedLine(Location(name), archive)
            return
        with archive:
            infos = sorted(archive.infolist(), key=lambda info: info.filename)
            conversations = [info for info in infos if _CONVERSATION_FILE.fullmatch(_base_name(info))]
            for info in conversations:
                yield from self._open_conversations(archive, info, f"{name}/{info.filename}")
            for info in () if conversations else _select_archives(infos):
                yield from self._open_inner_archive(archive, info, f"{name}/{info.filename}", depth + 1)

    def _open_conversations(self, archive: ZipFile, info: ZipInfo, name: str) -> Iterator[Member | RefusedLine]:
        # The checksum is known only at the end of a file: by then, damaged texts would have been recorded.
        if problem := self._unpack(archive, info, None):
            yield RefusedLine(Location(name), problem)
            return
        with archive.open(info) as file:
            yield Member(name, cast("BinaryIO", file), info.file_size)

    def _open_inner_archive(
        self, archive: ZipFile, info: ZipInfo, name: str, depth: int
    ) -> Iterator[Member | RefusedLine]:
        if depth > self._limits.import_zip_depth:
            message = f"at most {self._limits.import_zip_depth} .zip files may be inside each other"
            yield RefusedLine(Location(name), _limit_problem(message, "import_zip_depth"))
            return
        with ExitStack() as stack:
            try:
                # Reading a .zip needs to seek, which in a compressed file starts from its beginning each time.
                copy = stack.enter_context(tempfile.TemporaryFile(buffering=0))
                problem = self._unpack(archive, info, copy)
            except OSError as error:
                message = f"it can't be unpacked to a temporary file: {(error.strerror or 'the disk failed').lower()}"
                problem = Problem(
                    "NOT_WRITTEN", message, "", f"set TMPDIR to a folder with {info.file_size:,} bytes free"
                )
            if problem:
                yield RefusedLine(Location(name), problem)
            else:
                yield from self.open_members(copy, name, depth)

    def _unpack(self, archive: ZipFile, info: ZipInfo, target: IO[bytes] | None) -> Problem | None:
        """Verify a file of an archive, and copy it to `target` if there is one. Raise `OSError` if writing fails."""
        # The library never returns more bytes than the archive declares.
        if self._unpacked_bytes + info.file_size > self._limits.import_zip_bytes:
            message = f"at most {self._limits.import_zip_bytes:,} bytes are unpacked from one .zip"
            return _limit_problem(message, "import_zip_bytes")
        self._unpacked_bytes += info.file_size
        for chunk in _read_chunks(archive, info):
            if isinstance(chunk, Problem):
                return chunk
            if target:
                target.write(chunk)
        return None


def _open_archive(source: IO[bytes]) -> ZipFile | Problem:
    source.seek(0)
    begins_with_file = source.read(4) == SIGNATURES[0]
    try:
        archive = ZipFile(source)
    except NotImplementedError:
        return _UNSUPPORTED
    except _DAMAGE_ERRORS:
        return _INCOMPLETE
    # The directory of a .zip is at its end. If that is missing, the library may find that of a .zip inside.
    if begins_with_file and all(info.header_offset for info in archive.infolist()):
        archive.close()
        return _INCOMPLETE
    return archive


def _read_chunks(archive: ZipFile, info: ZipInfo) -> Iterator[bytes | Problem]:
    """Yield the content of a file. A problem is the last value."""
    try:
        with archive.open(info) as file:
            while chunk := file.read(_CHUNK_BYTES):
                yield chunk
    except RuntimeError:  # also `NotImplementedError`
        yield _UNSUPPORTED
    except _DAMAGE_ERRORS:
        yield _DAMAGED


def _select_archives(infos: list[ZipInfo]) -> list[ZipInfo]:
    """Return the archives that may contain conversations. The portal names them so, and puts uploads into others."""
    # macOS adds a hidden file with the attributes of each file, under nearly the same name.
    archives = [info for info in infos if re.fullmatch(r"[^.].*\.zip", _base_name(info), re.IGNORECASE)]
    return [info for info in archives if _base_name(info).lower().startswith("conversations")] or archives


def _base_name(info: ZipInfo) -> str:
    return PurePosixPath(info.filename.replace("\\", "/")).name


def _limit_problem(message: str, limit: str) -> Problem:
    return Problem("LIMIT_EXCEEDED", f"{message} (`{limit}`)", "", f"unpack it yourself, or raise `limits.{limit}`")
