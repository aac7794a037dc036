"""Search the files of a running tenant or server, which may replace and delete some of them meanwhile."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

_ULID = re.compile(rb"_[0-9A-HJKMNP-TV-Z]{26}")


def read_files(directory: Path) -> Iterator[tuple[Path, bytes]]:
    """Iterate over the files below a directory with their contents. Files that disappear meanwhile are left out."""
    for folder, _, names in os.walk(directory):
        for path in (Path(folder, name) for name in names):
            content = None
            with suppress(FileNotFoundError):
                content = path.read_bytes() if path.is_file() else None
            if content is not None:
                yield path, content


def find_in_files(directory: Path, text: str) -> list[Path]:
    """Return the files below a directory that contain a text, in capital or small letters. The random part of an ID
    may spell a short word by chance, and doesn't count."""
    word = text.lower().encode()
    is_word = text.isalpha()
    return [
        path
        for path, content in read_files(directory)
        if word in content.lower() and (not is_word or word in _ULID.sub(b"_", content).lower())
    ]
