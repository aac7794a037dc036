"""Notice when a framework drops a private name on which an adapter relies. Nothing would raise an error then: the
framework would no longer call the method, or set the value."""

import re
import warnings
from pathlib import Path
from types import ModuleType


class FrameworkChangedWarning(RuntimeWarning):
    """The installed version of a framework lacks something that its adapter needs."""


def check_private_names(package: ModuleType, files: str, *names: str, consequence: str) -> None:
    """Warn of each name that none of the package's `files`, a glob pattern, contains. Put the name of a key
    into single quotes, so that only a string counts."""
    path = Path(package.__file__ or "")
    if path.suffix != ".py" or not path.is_file():  # A frozen application has no sources.
        return
    source = b"\n".join(file.read_bytes() for file in path.parent.glob(files)).replace(b'"', b"'")
    for name in names:
        if not re.search(rf"(?<!\w){name}(?!\w)".encode(), source):
            message = (
                f"this version of `{package.__name__}` lacks `{name}`, so {consequence}: "
                "upgrade MemQL's client, or install a version that docs/guides/adapters.md names"
            )
            warnings.warn(message, FrameworkChangedWarning, stacklevel=2)
