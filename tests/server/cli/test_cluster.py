"""The commands `memql cluster` where there is no cluster. `tests/cluster/test_nodes.py` runs them on one."""

import subprocess
import sys
import time
from pathlib import Path

import pytest
from typer.testing import CliRunner

from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.repository import ROOT


def test_missing_etcd_is_reported_with_instructions(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    result = CliRunner().invoke(app, ["cluster", "start", "--data", str(tmp_path)])
    assert result.exit_code == ExitCode.FAILED
    for instruction in ("apt-get install etcd-server", "https://etcd.io/docs/latest/install/"):
        assert instruction in result.stderr


@pytest.mark.slow
def test_processes_end_with_the_command_that_started_them(tmp_path: Path) -> None:
    """Also if that is killed."""
    program = """if True:
        import time
        from server.cli.local_cluster import LocalProcess
        LocalProcess("child", ["sh", "-c", "echo $$ > pid; exec sleep 60"]).start()
        time.sleep(60)
    """
    environment = {"PYTHONPATH": str(ROOT), "PYTHONPYCACHEPREFIX": sys.pycache_prefix or ""}
    command = subprocess.Popen([sys.executable, "-c", program], cwd=tmp_path, env=environment)
    file = tmp_path / "pid"
    while not file.exists() or not file.read_text():
        time.sleep(0.01)
    command.kill()
    command.wait()
    process = Path("/proc", file.read_text().strip())
    for _ in range(500):
        if not process.exists():
            return
        time.sleep(0.01)
    raise AssertionError("it still runs")


def test_single_server_has_no_cluster(tmp_path: Path) -> None:
    """The exit code is not one of those that `cluster status` has for a cluster that works."""
    result = CliRunner().invoke(app, ["cluster", "status", "--data", str(tmp_path)])
    assert result.exit_code == ExitCode.USAGE
    assert "does not belong to a cluster" in result.stderr
    result = CliRunner().invoke(app, ["cluster", "drain", "node-1", "--data", str(tmp_path)])
    assert result.exit_code == ExitCode.FAILED
    assert "NO_CLUSTER" in result.stderr
