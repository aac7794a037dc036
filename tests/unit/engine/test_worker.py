"""The thread of a background worker."""

import threading

import pytest

from engine.runtime.worker import Worker
from tests.harness.waiting import MAX_SECONDS


class OneStep(Worker):
    """A worker that notes that it runs, and ends."""

    def __init__(self) -> None:
        super().__init__("one-step")
        self.has_run = threading.Event()

    def _run(self) -> None:
        self.has_run.set()


def test_thread_that_can_not_start_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:
    """As when the process has too many threads. Committing and closing don't fail for it."""

    def fail(thread: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    worker = OneStep()
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", fail)
        worker.wake()
    worker.wake()
    assert worker.has_run.wait(MAX_SECONDS)
    worker.close()
