"""Where backups are stored: a directory, or a bucket of an object store.

Files are created completely or not at all, and never changed. Creating a file that exists with other content fails, by
which two backups to the same bucket notice each other.
"""

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

from engine.database.backup.aws_profile import ProfileError, read_profile_options
from engine.database.backup.store_errors import CHECK_PROFILE, MISSING_BUCKET, describe_failure, find_invalid_variable
from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from engine.runtime.durable_files import create_directory, sync_directory, sync_handle
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, invalid, unavailable

if TYPE_CHECKING:
    from obstore.store import ObjectStore

_LARGE_FILE_BYTES, _UPLOAD_TIMEOUT = 250_000, "600s"
"""obstore allows 30 s for a whole request. A full segment needs this long on a quarter of a line of 1 Mbit/s."""
_VARIABLE_PREFIXES = {"S3Store": "AWS", "GCSStore": "GOOGLE", "AzureStore": "AZURE"}
_CONNECTION_OPTIONS = (
    "allow_http", "allow_invalid_certificates", "connect_timeout", "default_content_type", "http1_only", "http2_only",
    "proxy_url", "proxy_ca_certificate", "proxy_excludes", "timeout", "user_agent",
)  # fmt: skip


class StorageError(RefusedError):
    """The place for backups can't be used."""


class BackupStorage(Protocol):
    """A place for the files of backups. Names have the form `folder/file`. All methods may raise `StorageError`."""

    def list_files(self, folder: str) -> list[str]:
        """Return the names of the files in a folder, in order; none if there is no such folder."""
        ...

    def list_folders(self, folder: str) -> list[str]:
        """Return the last part of the name of each folder in a folder that exists."""
        ...

    def read(self, name: str) -> bytes | None:
        """Return the content of a file, or None if it does not exist."""
        ...

    def create(self, name: str, data: bytes) -> bool:
        """Create a file, and return when it is durable. Return False if it exists already with other content."""
        ...

    def delete(self, name: str) -> None:
        """Delete a file if it exists, and return when that is durable."""
        ...

    def lock(self) -> AbstractContextManager[None]:
        """Keep other backups from writing to this place during the block."""
        ...


def find_local_path(location: str) -> Path | None:
    """Return the directory that a location names; None if it is the URL of an object store."""
    is_local = location.startswith("file://") or "://" not in location
    return Path(location.removeprefix("file://")).expanduser() if is_local else None


def open_storage(location: str) -> BackupStorage:
    """Return the storage at a path, or at a URL such as `s3://bucket/folder`. Credentials and the address of an object
    store come from its usual environment variables, or for S3 from a profile in `~/.aws`."""
    if path := find_local_path(location):
        return DirectoryStorage(path.absolute())
    is_s3 = location.startswith(("s3://", "s3a://"))
    if is_s3 and (variable := find_invalid_variable(os.environ)):
        raise StorageError(invalid("BACKUP_LOCATION", f"the value of {variable[0]} is not valid", *variable))
    from obstore.exceptions import BaseError
    from obstore.store import from_url

    try:
        # Some S3 servers lack the request that deletes many files, and they are deleted one by one anyway.
        options: dict[str, Any] = {**read_profile_options(), "disable_bulk_delete": True} if is_s3 else {}
        store = from_url(location, **options)
        if (prefix := _VARIABLE_PREFIXES.get(type(store).__name__)) is None:
            return ObjectStorage(store, location)
        options["client_options"] = {"timeout": _UPLOAD_TIMEOUT, **_read_connection_options(prefix)}
        return ObjectStorage(store, location, from_url(location, **options))
    except ProfileError as error:
        message = f"the AWS profile for {location} can't be used ({error})"
        raise StorageError(unavailable("BACKUP_UNUSABLE", message, CHECK_PROFILE)) from None
    except BaseError, ValueError:
        hint = "use a directory, or a URL such as s3://bucket/folder, gs://bucket/folder or az://container/folder"
        if location.startswith("az://"):
            hint = "write az://container/folder, and name the account in AZURE_STORAGE_ACCOUNT_NAME"
        raise StorageError(invalid("BACKUP_LOCATION", f"backups can't be stored at `{location}`", "", hint)) from None


def _read_connection_options(prefix: str) -> dict[str, str]:
    """Return the options in variables such as AWS_ALLOW_HTTP. obstore ignores these if it gets `client_options`."""
    return {name: value for name in _CONNECTION_OPTIONS if (value := os.environ.get(f"{prefix}_{name.upper()}"))}


class DirectoryStorage:
    """Stores backups in a directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def __str__(self) -> str:
        return str(self._directory)

    def list_files(self, folder: str) -> list[str]:
        with self._translate_errors():
            try:
                return [f"{folder}/{path.name}" for path in sorted((self._directory / folder).iterdir())]
            except FileNotFoundError:
                return []

    def list_folders(self, folder: str) -> list[str]:
        with self._translate_errors():
            return [path.name for path in (self._directory / folder).iterdir() if path.is_dir()]

    def read(self, name: str) -> bytes | None:
        with self._translate_errors():
            try:
                return (self._directory / name).read_bytes()
            except FileNotFoundError:
                return None

    def create(self, name: str, data: bytes) -> bool:
        path = self._directory / name
        draft = path.with_name(f"{path.name}.draft")
        with self._translate_errors():
            if path.exists():
                return path.read_bytes() == data
            create_directory(path.parent)
            # Backups have the content of all tenants: only their owner may read them.
            with os.fdopen(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
                file.write(data)
                file.flush()
                sync_handle(file.fileno())
            draft.replace(path)
            sync_directory(path.parent)
        return True

    def delete(self, name: str) -> None:
        path = self._directory / name
        with self._translate_errors(), suppress(FileNotFoundError):
            path.unlink()
            sync_directory(path.parent)

    @contextmanager
    def lock(self) -> Iterator[None]:
        with self._translate_errors():
            lock = DirectoryLock.acquire(self._directory, "memql backup")
        if isinstance(lock, DirectoryInUse):
            message = f"process {lock.pid} is writing a backup to {self}"
            raise StorageError(conflict("BACKUP_RUNNING", message, "", "wait until it ends"))
        with closing(lock):
            yield

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            reason = os.strerror(error.errno or 0).lower()
            hint = "check its permissions and the disk, or choose another place"
            raise StorageError(unavailable("BACKUP_UNUSABLE", f"{self} can't be used: {reason}", hint)) from None


class ObjectStorage:
    """Stores backups in a bucket. Each file is complete or does not exist."""

    def __init__(self, store: ObjectStore, url: str, upload_store: ObjectStore | None = None) -> None:
        """`upload_store` is the same bucket with more time. Other requests should notice soon that it hangs."""
        self._store = store
        self._upload_store = upload_store or store
        self._url = url

    def __str__(self) -> str:
        return self._url

    def list_files(self, folder: str) -> list[str]:
        import obstore

        with self._translate_errors():
            return sorted(each["path"] for each in obstore.list_with_delimiter(self._store, folder)["objects"])

    def list_folders(self, folder: str) -> list[str]:
        import obstore

        with self._translate_errors():
            prefixes = obstore.list_with_delimiter(self._store, folder)["common_prefixes"]
        return [prefix.rpartition("/")[2] for prefix in prefixes]

    def read(self, name: str) -> bytes | None:
        import obstore

        with self._translate_errors(), _ignore_missing_file():
            return bytes(obstore.get(self._store, name).bytes())
        return None

    def create(self, name: str, data: bytes) -> bool:
        import obstore
        from obstore.exceptions import AlreadyExistsError

        store = self._upload_store if len(data) > _LARGE_FILE_BYTES else self._store
        with self._translate_errors():
            try:
                obstore.put(store, name, data, mode="create")
            except AlreadyExistsError:
                # A request is repeated after an error, and the first one may have stored the file all the same.
                return self.read(name) == data
        return True

    def delete(self, name: str) -> None:
        import obstore

        with self._translate_errors(), _ignore_missing_file():
            obstore.delete(self._store, name)

    def lock(self) -> AbstractContextManager[None]:
        return nullcontext()  # A second backup notices the first when it creates the file with the same number.

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        from obstore.exceptions import BaseError

        try:
            yield
        except (BaseError, OSError) as error:
            cause, hint = describe_failure(error)
            raise StorageError(unavailable("BACKUP_UNUSABLE", f"{self} can't be used: {cause}", hint)) from None


@contextmanager
def _ignore_missing_file() -> Iterator[None]:
    """Suppress the error for a missing file. obstore has the same one for a missing bucket."""
    try:
        yield
    except FileNotFoundError as error:
        if MISSING_BUCKET.search(str(error)):
            raise
