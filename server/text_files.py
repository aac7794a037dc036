"""Read the text files that users give, however their editor or shell has saved them.

Editors on Windows may begin a file with a byte order mark, and `>` in Windows PowerShell writes UTF-16. The functions
here accept UTF-8, UTF-16 and UTF-32, with or without the mark, and lines that end in LF, CRLF or CR. Legacy encodings
such as Windows-1252 can't be told apart, so they are errors and are not guessed.
"""

import codecs
import io
import json
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

_CHUNK_BYTES = 65_536
_INVALID_UTF8 = b"\xff"


def decode_text(data: bytes) -> str:
    """Return the text in `data`, without a byte order mark and with LF at the ends of lines. Raise
    `UnicodeDecodeError` if it is not Unicode."""
    return io.TextIOWrapper(io.BytesIO(data), json.detect_encoding(data)).read()


def read_text(path: Path | str) -> str:
    """Return the text of a file, as `decode_text` does. Raise `OSError` or `UnicodeDecodeError`."""
    return decode_text(Path(path).read_bytes())


def describe_read_error(error: OSError | UnicodeDecodeError) -> str:
    """Return why `read_text` failed, as the end of a sentence."""
    if isinstance(error, OSError):
        return (error.strerror or "the disk failed").lower()
    line = error.object[: error.start].count(b"\n") + 1
    return f"line {line:,} is not {error.encoding.upper()}; save the file as UTF-8"


def open_as_utf8(source: BinaryIO) -> io.BufferedReader:
    """Return a stream of the text in `source` as UTF-8, converted as by `decode_text` while it is read. What is not
    Unicode arrives as invalid UTF-8, so that the reader can report its place and continue."""
    return io.BufferedReader(_Utf8Stream(source), _CHUNK_BYTES)


class _Utf8Stream(io.RawIOBase):
    """Converts another stream to UTF-8. Closing it leaves that stream open."""

    def __init__(self, source: BinaryIO) -> None:
        # `read` would wait for a whole chunk, also if a pipe has complete lines.
        self._read = getattr(source, "read1", source.read)
        self._decoder: io.IncrementalNewlineDecoder | None = None
        self._errors = "surrogateescape"
        self._pending = b""
        self._is_at_end = False

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        while not self._pending and not self._is_at_end:
            self._pending = self._convert_chunk()
        target = memoryview(buffer)
        size = min(len(target), len(self._pending))
        target[:size], self._pending = self._pending[:size], self._pending[size:]
        return size

    def _convert_chunk(self) -> bytes:
        chunk: bytes = self._read(_CHUNK_BYTES)
        self._is_at_end = not chunk
        if self._decoder is None:
            while len(chunk) < len(codecs.BOM_UTF32) and b"\n" not in chunk and (more := self._read(_CHUNK_BYTES)):
                chunk += more
            encoding = json.detect_encoding(chunk)
            if not encoding.startswith("utf-8"):
                self._errors = "surrogatepass"
            decoder = codecs.getincrementaldecoder(encoding)(self._errors)
            self._decoder = io.IncrementalNewlineDecoder(decoder, translate=True)
        try:
            return self._decoder.decode(chunk, final=self._is_at_end).encode("utf-8", self._errors)
        except UnicodeDecodeError:  # UTF-16 or UTF-32 that ends inside a character, or is no text at all
            self._is_at_end = True
            return _INVALID_UTF8
