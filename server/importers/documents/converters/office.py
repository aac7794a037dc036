"""Open the .zip that a DOCX or XLSX file is."""

import io
from zipfile import ZipFile

from memql.errors import Problem
from server.importers.documents.file_types import OLD_OFFICE_SIGNATURE
from server.importers.lines import RefusedInputError


def open_package(data: bytes, suffix: str) -> ZipFile:
    """Return the parts of a file. Raise `RefusedInputError` if it has a password, or an old format under a new name."""
    if not data.startswith(OLD_OFFICE_SIGNATURE):
        return ZipFile(io.BytesIO(data))
    if "EncryptedPackage".encode("utf-16-le") in data:
        raise RefusedInputError(Problem("PASSWORD_PROTECTED", "the file has a password", "", "save a copy without it"))
    message = "the file has the format of Office 97–2003, whatever its name says"
    raise RefusedInputError(Problem("UNSUPPORTED_FORMAT", message, "", f"open it, and save it as {suffix}"))
