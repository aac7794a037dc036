"""Run blocking code of several processes in one thread, in virtual time.

Each task is a greenlet: it runs until it sleeps or waits for a reply, then the event with the next time runs. The same
program with the same random numbers therefore does the same at each run.
"""

import itertools
from collections.abc import Callable
from heapq import heappop, heappush
from typing import Any

from greenlet import GreenletExit, getcurrent, greenlet


class Process:
    """Tasks and events that can be paused or killed together."""

    def __init__(self) -> None:
        self.tasks: list[Task] = []
        self.paused_until = 0.0
        self.is_killed = False


class Task(greenlet):  # type: ignore[misc]
    """Blocking code that runs in a process."""

    process: Process


class Scheduler:
    """The events of a simulation, in the order of their time in seconds."""

    def __init__(self) -> None:
        self.time = 0.0
        self._events: list[tuple[float, int, Callable[[], object], Process | None]] = []
        self._numbers = itertools.count()
        self._hub = getcurrent()
        self._switch_to_hub = self._hub.switch
        self.step_count = 0

    def call_after(self, seconds: float, action: Callable[[], object], process: Process | None = None) -> None:
        """Run an action later. That of a process waits while the process is paused, and is dropped if it is killed."""
        heappush(self._events, (self.time + seconds, next(self._numbers), action, process))

    def run(self, until: float) -> None:
        """Run all events up to a time. Raises what a task raises."""
        events = self._events
        while events and events[0][0] <= until:
            self.time, _, action, process = heappop(events)
            self.step_count += 1
            if process is None:
                action()
            elif self.time < process.paused_until:
                self.call_after(process.paused_until - self.time, action, process)
            elif not process.is_killed:
                action()
        self.time = until

    # Tasks

    def spawn(self, process: Process, function: Callable[[], object]) -> None:
        task = Task(function, self._hub)
        task.process = process
        process.tasks.append(task)
        self.call_after(0, task.switch, process)

    @property
    def current_process(self) -> Process:
        process: Process = getcurrent().process
        return process

    def sleep(self, seconds: float) -> None:
        task = getcurrent()
        heappush(self._events, (self.time + seconds, next(self._numbers), task.switch, task.process))
        if not task.process.is_killed:
            self._switch_to_hub()

    def suspend(self, continuation: Callable[[], object], seconds: float | None) -> None:
        """Suspend the current task until an event switches to it. `continuation` is called after some seconds."""
        process = getcurrent().process
        if seconds is not None:
            heappush(self._events, (self.time + seconds, next(self._numbers), continuation, process))
        if not process.is_killed:
            self._switch_to_hub()

    def kill(self, process: Process) -> None:
        """End all tasks of a process where they are. Only events may call this."""
        process.is_killed = True
        for task in process.tasks:
            if not task.dead:
                task.throw(GreenletExit)


class Reply:
    """A value for which one task waits."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        self._task: Any = None
        self.value: Any = None
        self.is_set = False

    def set(self, value: object = None) -> None:
        """Set the value, unless there is one already. Any task or event may call this."""
        if not self.is_set:
            self.is_set, self.value = True, value
            if self._task:
                self._scheduler.call_after(0, self._wake, self._task.process)

    def receive(self, value: object) -> None:
        """Set the value, and continue the task at once. Only events may call this."""
        if not self.is_set:
            self.is_set, self.value = True, value
            self._wake()

    def wait(self, seconds: float | None = None) -> bool:
        """Wait for the value. Return False if there is none after that time."""
        if not self.is_set:
            self._task = getcurrent()
            self._scheduler.suspend(self._wake, seconds)
        return self.is_set

    def _wake(self) -> None:
        task, self._task = self._task, None
        if task is not None:
            task.switch()
