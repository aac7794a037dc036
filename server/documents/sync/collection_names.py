"""Name the collection of a folder. All readers of its documents see that name, so it has a digest of the folder's path
instead of the path. Up to 0.8.0 it was the path itself."""

import hashlib
import os
import re
from collections.abc import Collection
from pathlib import Path

from server.importers.inputs import decode_path

_DIGEST_CHARACTERS = 16
_FOLDER_NAME = re.compile(rf"[0-9a-f]{{{_DIGEST_CHARACTERS}}}/([^/]*)")


def name_folder(path: str | Path) -> str:
    """Return the collection for an absolute path. It ends as the path does, since `.wiki` decides how links are read.

    >>> name_folder("/srv/policies").endswith("/policies")
    True
    """
    text = decode_path(path)
    digest = hashlib.sha256(text.encode()).hexdigest()
    return f"{digest[:_DIGEST_CHARACTERS]}/{Path(text).name}"


def choose_collection(name: str, stored_names: Collection[str | None]) -> str:
    """Return the collection for a folder's path, or for a name that the user has chosen."""
    # A stored collection keeps its name: by that, forgotten and erased sections stay away when their file returns.
    if name in stored_names or not Path(name).is_absolute():
        return name
    return name_folder(name)


def is_file_of(collection: str | None, source: str | None, file: str) -> bool:
    """Return whether the document with this collection and source was put from the file with this absolute path."""
    folder = file.removesuffix(f"/{source}")
    return folder != file and collection in (folder, name_folder(folder))


def may_have_moved(collection: str, folder: Path) -> bool:
    """Return whether a collection is that of a folder which can't be found, seen from another `folder`."""
    if Path(collection).is_absolute():
        return not os.path.exists(collection)  # noqa: PTH110
    if not (match := _FOLDER_NAME.fullmatch(collection)):
        return False

    # A digest only confirms a path. Folders with the same files are mostly neighbors, such as `docs/en` and `docs/de`.
    candidates = (parent / match[1] for parent in folder.parents)
    return not any(name_folder(path) == collection and os.path.exists(path) for path in candidates)  # noqa: PTH110
