"""Put the Python and TypeScript clients of this tree into a folder, where a program finds them as if installed."""

import shutil
import subprocess
from pathlib import Path

from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT

PACKAGE = ROOT / "clients" / "typescript"
_TSC = PACKAGE / "node_modules" / "typescript" / "bin" / "tsc"


def install_python_client(folder: Path) -> None:
    for name in ("client", "text"):
        shutil.copytree(ROOT / "memql" / name, folder / "memql" / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("__init__.py", "directory_users.py"):
        shutil.copy(ROOT / "memql" / name, folder / "memql")


def install_typescript_client(folder: Path) -> None:
    node, target = find_node(PACKAGE, "the TypeScript client is not recorded"), folder / "node_modules" / "memql-client"
    subprocess.run([node, "prepare.mjs"], cwd=PACKAGE, check=True)
    subprocess.run([node, _TSC, "--outDir", target / "dist"], cwd=PACKAGE, check=True)
    shutil.copy(PACKAGE / "package.json", target)


def compile_applications(folder: Path, *sources: Path) -> None:
    """Check the types of programs in `folder` against its client, and write their JavaScript beside them."""
    options = "--strict --skipLibCheck --module nodenext --target es2022 --types node --typeRoots".split()
    command = ["node", _TSC, *options, PACKAGE / "node_modules" / "@types", *sources]
    subprocess.run(command, cwd=folder, check=True)
