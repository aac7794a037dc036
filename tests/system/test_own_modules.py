"""An application's `server` and `engine` work beside a clone. `./run test-install` checks the same for the wheel."""

import os
import subprocess
import sys

from tests.harness.repository import ROOT


def run_python(folder, program):
    options = {"cwd": folder, "env": os.environ | {"PYTHONPATH": "."}, "capture_output": True, "text": True}
    process = subprocess.run([sys.executable, "-c", program], check=False, **options)
    assert process.returncode == 0, process.stderr
    return process.stdout


def test_server_does_not_execute_the_files_of_an_application(tmp_path):
    for name in ("server", "engine", "limits"):
        (tmp_path / f"{name}.py").write_text(f"raise SystemExit('{name}.py was executed')")
    program = "import memql; db = memql.open(settings={'embedder': 'none'}); print(db.user('ann').remember('Rows'))"
    assert run_python(tmp_path, program) == "Rows\n"


def test_folder_without_an_init_file_is_imported(tmp_path):
    (tmp_path / "server").mkdir()
    (tmp_path / "server" / "routes.py").write_text("print('routes')")
    (tmp_path / "finder.py").symlink_to(ROOT / "server" / "package_finder.py")
    program = "import sys, finder; sys.meta_path.insert(0, finder.OwnFolderFinder()); import server.routes, engine"
    assert run_python(tmp_path, program) == "routes\n"
