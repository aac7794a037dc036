"""Open the files in a .zip, within the limits `import_zip_depth` and `import_zip_bytes`."""

import lzma
import shutil
import tempfile
import zlib
from collections.abc import Iterator
from compression import zstd
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import PurePosixPath
from typing import IO, BinaryIO, cast
from zipfile import ZIP_DEFLATED, ZIP_STORED, BadZipFile, ZipFile, ZipInfo

from memql.errors import Problem
from server.importers.decompression import open_member
from server.importers.lines import RefusedInputError, create_limit_problem
from server.importers.sources import HEAD_BYTES, ReadOptions, Source

SIGNATURES = (b"PK\x03\x04", b"PK\x05\x06")
"""The first bytes of a .zip with files, and of an empty one."""

_UTF8_FLAG = 0x800
_CHUNK_BYTES = 1_048_576
_DAMAGE_ERRORS = (BadZipFile, EOFError, OSError, ValueError, zlib.error, lzma.LZMAError, zstd.ZstdError, OverflowError)
_INCOMPLETE = Problem("CUT_SHORT", "the .zip is incomplete", "", "download it again; nothing was read from it")
_DAMAGED = Problem("DAMAGED_ZIP", "the .zip is damaged here", "", "download it again; nothing was read from this file")
_UNSUPPORTED = Problem(
    "UNSUPPORTED_ZIP", "this file is encrypted, or compressed by an unknown method", "", "unpack it, and import it then"
)


class ArchiveReader:
    """Reads one .zip and those inside it. The limit on unpacked bytes applies to all of them together."""

    def __init__(self, options: ReadOptions) -> None:
        self._max_depth = options.limits.import_zip_depth
        self._max_bytes, self._setting = options.limits.import_zip_bytes, "limits.import_zip_bytes"
        if options.is_upload:
            self._max_bytes, self._setting = options.import_limits.upload_bytes, "imports.upload_bytes"
        self._is_upload = options.is_upload
        self._unpacked_bytes = self._head_bytes = 0
        self._depth = 0

    @contextmanager
    def open_members(self, source: Source) -> Iterator[list[Source]]:
        """Provide the files of a .zip in the order of their names. Raise `RefusedInputError`."""
        if self._depth >= self._max_depth:
            message = f"at most {self._max_depth} .zip files may be inside each other"
            raise RefusedInputError(create_limit_problem(message, "limits.import_zip_depth", "unpack it yourself"))
        with _copy(source) if self._depth else source.open() as file:
            archive = _open_archive(file)
            if isinstance(archive, Problem):
                raise RefusedInputError(archive)
            self._depth += 1
            try:
                with archive:
                    infos = sorted(archive.infolist(), key=lambda info: info.filename)
                    # The beginning of every file is unpacked to recognize it, which many small files can multiply.
                    self._head_bytes += sum(min(info.file_size, HEAD_BYTES) for info in infos)
                    self._check_bytes(self._head_bytes)
                    yield [self._to_source(archive, info, source.name) for info in infos if not _is_folder(info)]
            finally:
                self._depth -= 1

    def _to_source(self, archive: ZipFile, info: ZipInfo, archive_name: str) -> Source:
        path = PurePosixPath(_decode_name(info).replace("\\", "/").lstrip("/"))
        open_, read_head = partial(self._open_member, archive, info), partial(self._read_head, archive, info)
        return Source(f"{archive_name}/{path}", path, info.file_size, open_, read_head)

    def _read_head(self, archive: ZipFile, info: ZipInfo) -> bytes:
        self._check_method(info)
        head = next(_read_chunks(archive, info, HEAD_BYTES), b"")
        if isinstance(head, Problem):
            raise RefusedInputError(head)
        return head

    @contextmanager
    def _open_member(self, archive: ZipFile, info: ZipInfo) -> Iterator[BinaryIO]:
        self._check_method(info)
        self._count_bytes(info)
        # The checksum is known only at the end of a file: by then, damaged texts would have been recorded.
        for chunk in _read_chunks(archive, info, _CHUNK_BYTES):
            if isinstance(chunk, Problem):
                raise RefusedInputError(chunk)
        with open_member(archive, info) as file:
            yield cast("BinaryIO", file)

    def _check_method(self, info: ZipInfo) -> None:
        # With other methods, even the first bytes of each file cost a server much time or memory. No export has them.
        if self._is_upload and info.compress_type not in (ZIP_STORED, ZIP_DEFLATED):
            raise RefusedInputError(_UNSUPPORTED)

    def _count_bytes(self, info: ZipInfo) -> None:
        # `open_member` never returns more bytes than the archive declares.
        self._check_bytes(self._unpacked_bytes + info.file_size)
        self._unpacked_bytes += info.file_size

    def _check_bytes(self, count: int) -> None:
        if count > self._max_bytes:
            message = f"at most {self._max_bytes:,} bytes are unpacked from one .zip"
            raise RefusedInputError(create_limit_problem(message, self._setting, "unpack it yourself"))


@contextmanager
def _copy(source: Source) -> Iterator[IO[bytes]]:
    """Reading a .zip needs to seek, which in a compressed file starts from its beginning each time."""
    with ExitStack() as stack:
        try:
            copy = stack.enter_context(tempfile.TemporaryFile(buffering=0))
            with source.open() as file:
                shutil.copyfileobj(file, copy)
        except OSError as error:
            message = f"it can't be unpacked to a temporary file: {(error.strerror or 'the disk failed').lower()}"
            hint = f"set TMPDIR to a folder with {source.size:,} bytes free"
            raise RefusedInputError(Problem("NOT_WRITTEN", message, "", hint)) from None
        yield copy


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


def _read_chunks(archive: ZipFile, info: ZipInfo, size: int) -> Iterator[bytes | Problem]:
    """Yield the content of a file. A problem is the last value."""
    try:
        with open_member(archive, info) as file:
            while chunk := file.read(size):
                yield chunk
    except RuntimeError:  # also `NotImplementedError`
        yield _UNSUPPORTED
    except _DAMAGE_ERRORS:
        yield _DAMAGED


def _is_folder(info: ZipInfo) -> bool:
    return info.filename.endswith(("/", "\\"))


def _decode_name(info: ZipInfo) -> str:
    """Return the name of a file. macOS and Slack write UTF-8 without the flag that says so."""
    with suppress(UnicodeError):
        return info.filename if info.flag_bits & _UTF8_FLAG else info.filename.encode("cp437").decode()
    return info.filename
