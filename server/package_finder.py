"""Let a program import MemQL's `engine` and `server`, unless it has modules or folders of these names itself.

An entry of `sys.path` can't do that: a package anywhere on the path hides a folder without `__init__.py`. This file is
installed as `_memql_finder.py`, and `memql.pth` imports it at each start of Python, so it imports nothing slow.
"""

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec

_NAMES = ("engine", "server")


class InstalledPackageFinder:
    """Finds the packages of a wheel. It is asked after Python's own finders."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name not in _NAMES:
            return None
        from importlib.machinery import PathFinder
        from pathlib import Path

        # An editable installation of the program may have added its finder later.
        for finder in sys.meta_path[sys.meta_path.index(self) + 1 :]:
            if spec := finder.find_spec(name, None):
                return spec
        return PathFinder.find_spec(name, [str(Path(__file__).parent / "memql" / "_packages")])


class OwnFolderFinder:
    """Finds a program's folder that is before a clone on the path. It is asked before Python's own finders."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if name not in _NAMES:
            return None
        from importlib.machinery import PathFinder
        from itertools import takewhile
        from pathlib import Path

        clone = Path(__file__).resolve().parents[1]  # `./run` installs this file as a link.
        spec = PathFinder.find_spec(name, list(takewhile(lambda entry: Path(entry).resolve() != clone, sys.path)))
        return spec if spec and spec.origin is None else None
