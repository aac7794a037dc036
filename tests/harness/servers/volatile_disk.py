"""A disk whose power can fail: a real file system in a file, which then loses everything that was not synced.

`kill -9` can't show a missing sync, since the kernel keeps what a process has written. `TEST_FILE_SYSTEM` selects the
file system. A sync of ext4 also writes all earlier changes of names; btrfs does not, and so shows more mistakes.
"""

import os
import shutil
import subprocess
from pathlib import Path

_BYTES = 512 * 2**20
_FILE_SYSTEM = os.environ.get("TEST_FILE_SYSTEM", "ext4")
_MOUNT_OPTIONS = {"ext4": "commit=300,noauto_da_alloc,noinit_itable", "btrfs": "commit=300"}[_FILE_SYSTEM]
"""The file system writes as little as possible by itself."""


class VolatileDisk:
    """An empty file system at `path`. Raises `PermissionError` if this process can't mount one: that needs root."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._image = path.with_suffix(".image")
        if os.geteuid() or not shutil.which(f"mkfs.{_FILE_SYSTEM}"):
            raise PermissionError(f"it needs root and mkfs.{_FILE_SYSTEM}")
        path.mkdir()
        with self._image.open("wb") as image:
            image.truncate(_BYTES)
        subprocess.run([f"mkfs.{_FILE_SYSTEM}", "-q", self._image], check=True, capture_output=True)
        if problem := self._mount():
            self._image.unlink()
            raise PermissionError(problem)

    def _mount(self) -> str:
        """Return why the disk was not mounted; an empty string if it was."""
        command = ["mount", "-o", f"loop,{_MOUNT_OPTIONS}", str(self._image), str(self.path)]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        return result.stderr.strip() if result.returncode else ""

    def lose_power(self) -> None:
        """Mount what has reached the disk so far. The processes that use it must have ended."""
        snapshot = self.path.with_suffix(".snapshot")
        subprocess.run(["cp", "--sparse=always", self._image, snapshot], check=True)
        subprocess.run(["umount", self.path], check=True)
        snapshot.replace(self._image)
        problem = self._mount()
        assert not problem, problem

    def close(self) -> None:
        subprocess.run(["umount", "--lazy", self.path], check=True)
        self._image.unlink()
