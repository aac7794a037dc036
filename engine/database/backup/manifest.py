"""The manifest of a backup: which files it consists of, with their digests.

The files of a tenant are in one folder and numbered. Each backup writes a manifest with the next number, and records in
files that begin with the same number; the newest manifest is valid. When it exists, the files that only older ones name
are deleted. An interrupted backup therefore leaves the previous one, and the next deletes its files.
"""

import hashlib
import re
from collections.abc import Collection, Iterable
from dataclasses import asdict, dataclass
from typing import Any

import orjson

from engine.database.backup.storage import BackupStorage
from engine.model.record_format import GENESIS
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal, conflict, unavailable

FORMAT = 1
"""Version of the files of a backup."""
SUFFIX, TENANTS_FOLDER = ".manifest", "tenants"
_NUMBERED_FILE = re.compile(r"/[0-9]+(\.[^/]*)?\Z")
"""Matches the files of a backup, and not those that other programs leave in its folders, such as `.DS_Store`."""


@dataclass(frozen=True, slots=True)
class Segment:
    """A file with consecutive records. `position` and `hash` are those of the last one, `size` is the number of their
    bytes, and `sha256` the digest of the file."""

    file: str
    position: int
    hash: str
    size: int
    sha256: str


@dataclass(frozen=True, slots=True)
class Manifest:
    """The backup of a tenant. At the time `as_of`, its journal had exactly the records in the segments."""

    number: int = 0
    as_of: int = 0
    segments: tuple[Segment, ...] = ()

    @property
    def position(self) -> int:
        return self.segments[-1].position if self.segments else 0

    @property
    def hash(self) -> bytes:
        """The hash of the last record."""
        return bytes.fromhex(self.segments[-1].hash) if self.segments else GENESIS


def tenant_folder(tenant: str) -> str:
    return f"{TENANTS_FOLDER}/{tenant}"


def read_manifest(storage: BackupStorage, tenant: str) -> Manifest | None:
    """Return the newest manifest of a tenant, or None if it has no backup here."""
    document = read_document(storage, tenant_folder(tenant))
    if document is None:
        return None
    number, body = document
    return Manifest(number, body["as_of"], tuple(Segment(**segment) for segment in body["segments"]))


def write_manifest(storage: BackupStorage, tenant: str, manifest: Manifest) -> None:
    body = {"as_of": manifest.as_of, "segments": [asdict(segment) for segment in manifest.segments]}
    write_document(
        storage, tenant_folder(tenant), manifest.number, body, [segment.file for segment in manifest.segments]
    )


def read_document(storage: BackupStorage, folder: str) -> tuple[int, dict[str, Any]] | None:
    """Return the newest numbered document in a folder with its number, or None if there is none."""
    while names := _select_documents(storage.list_files(folder)):
        if document := load_document(storage, names[-1]):  # else a newer one has just replaced it
            return _number_of(names[-1]), document
    return None


def load_document(storage: BackupStorage, name: str) -> dict[str, Any] | None:
    """Return the document in a file, or None if there is no such file."""
    content = storage.read(name)
    if content is None:
        return None
    digest, _, body = content.partition(b"\n")
    if hashlib.sha256(body).hexdigest().encode() != digest:
        raise RefusedError(unavailable("BACKUP_DAMAGED", f"{name} in {storage} is damaged", "use another backup"))
    document: dict[str, Any] = orjson.loads(body)
    if document["format"] > FORMAT:
        raise RefusedError(refuse_newer_backup(storage))
    return document


def refuse_newer_backup(storage: BackupStorage) -> Refusal:
    message = f"{storage} was written by a newer version of MemQL"
    return unavailable("BACKUP_NEWER", message, "install that version, or a later one")


def write_document(
    storage: BackupStorage, folder: str, number: int, body: dict[str, Any], files: Collection[str] = ()
) -> None:
    """Create the document with that number, then delete the files with lower ones, except `files`."""
    name = f"{folder}/{number:08}{SUFFIX}"
    names = storage.list_files(folder) if storage.create(name, encode_document(body)) else []
    # The name is free again if another backup has meanwhile written this document and the next.
    if _select_documents(names)[-1:] != [name]:
        message = f"another backup was written to {storage} at the same time"
        raise RefusedError(conflict("BACKUP_RUNNING", message, "", "repeat the command when the other has ended"))
    delete_replaced_files(storage, names, number, {name, *files})


def encode_document(body: dict[str, Any]) -> bytes:
    """Return the content of a file with this document, which begins with its digest."""
    content = orjson.dumps({"format": FORMAT, **body})
    return hashlib.sha256(content).hexdigest().encode() + b"\n" + content


def delete_replaced_files(storage: BackupStorage, names: Iterable[str], number: int, files: Collection[str]) -> None:
    """Delete those of `names` that were written for the document with that number or older ones, except `files`."""
    for name in names:
        if _NUMBERED_FILE.search(name) and _number_of(name) <= number and name not in files:
            storage.delete(name)


def _select_documents(names: Iterable[str]) -> list[str]:
    """Return the names by their numbers: a continuous backup can outgrow their eight digits."""
    return sorted((name for name in names if name.endswith(SUFFIX) and _NUMBERED_FILE.search(name)), key=_number_of)


def _number_of(name: str) -> int:
    return int(name.rpartition("/")[2].partition(".")[0])
