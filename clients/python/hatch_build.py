"""Add the client's files from the repository. A source distribution has them already."""

from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

FILES = (
    "memql/__init__.py",
    "memql/py.typed",
    "memql/client",
    "memql/adapters",
    "memql/text",
    "memql/directory_users.py",
)


class ClientBuildHook(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        root = Path(self.root)
        if not (root / "memql").is_dir():
            build_data["force_include"] |= {str(root.parents[1] / name): name for name in FILES}
