"""Measure a crowd: many users of one tenant chat at once, through the Python client.

    python -m bench.crowd FILE [--users 100] [--history 20] [--seconds 30] [--data DIRECTORY] [--set NAME=VALUE]

A turn is `context` for a message, then `add` of the message and its reply. Turns arrive at random, whether or not
earlier ones have ended, and nothing is retried. `bench/harness/histories.py` names the data sets; BEAM has long
replies. Each user first gets `--history` turns of it, and then the server starts again, so that no cache has them. A
`--data` directory is filled once, and each run uses a copy. The processor time is that of the server with all its
background work. Linux only.
"""

import argparse
import asyncio
import random
import shutil
import statistics
import time
from collections.abc import Awaitable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count, cycle, islice
from pathlib import Path

import memql
from bench.harness.histories import read_histories
from bench.harness.measure import print_line, temporary_directory
from bench.harness.turns import Turn, list_turns, read_server_cpu_seconds
from memql.client import AsyncDatabase, AsyncUser, ClientError, Retries

_TURNS_PER_CONVERSATION = 10
_IDLE_SHARE, _IDLE_SECONDS = 0.1, 1.0
"""The server is idle when it has used at most this share of a processor for this time."""
_COMPARED_USERS = 15
_CONCURRENT_USERS = 4
"""Users who chat without pause, to find the capacity."""
_PROMPT_SECONDS = 2.0
_IMPORTED_PER_SECOND = 15
"""Conversations that an importer sends without waiting, for each second of its phase."""


@dataclass(frozen=True)
class Phase:
    """`waits` has the seconds until each request for a context was answered or refused."""

    waits: Sequence[float]
    finished_count: int
    seconds: float
    cpu_seconds: float

    @property
    def rate(self) -> float:
        return self.finished_count / self.seconds

    @property
    def median_ms(self) -> float:
        return statistics.median(self.waits) * 1000

    def report(self, name: str) -> None:
        slow_ms = sorted(self.waits)[int(len(self.waits) * 0.95)] * 1000
        print_line(
            f"{name}: {self.finished_count} of {len(self.waits)} turns done; "
            f"context: median {self.median_ms:.0f} ms, 95th percentile {slow_ms:.0f} ms"
        )

    def report_cost(self) -> None:
        cpu_ms = self.cpu_seconds * 1000 / max(self.finished_count, 1)
        print_line(f"  {self.rate:.1f} turns a second, with {cpu_ms:.0f} ms of CPU each")


class Crowd:
    """The users of the server of `db`, who connect by `client`, and the turns that they haven't taken yet."""

    def __init__(self, db: AsyncDatabase, client: AsyncDatabase, user_count: int, turns: Iterator[Turn]) -> None:
        self.users = [client.user(f"user{number}") for number in range(user_count)]
        self._db, self._turns, self._random = db, turns, random.Random(1)
        self._client = client
        self._conversations = count()
        self._waits: list[float] = []
        self._finished_count = 0

    async def import_turns(self, user: AsyncUser, turn_count: int) -> None:
        """Add turns in conversations of their own, without waiting for their memories."""
        for first in range(0, turn_count, _TURNS_PER_CONVERSATION):
            turns = islice(self._turns, min(_TURNS_PER_CONVERSATION, turn_count - first))
            messages = [message for turn in turns for message in turn.messages]
            await user.add(messages, conversation=f"old{next(self._conversations)}")

    async def wait_until_idle(self) -> None:
        while True:
            start = read_server_cpu_seconds(self._db)
            await asyncio.sleep(_IDLE_SECONDS)
            if read_server_cpu_seconds(self._db) - start <= _IDLE_SHARE * _IDLE_SECONDS:
                return

    async def take_turn(self, user: AsyncUser, delay: float = 0) -> None:
        await asyncio.sleep(delay)
        messages, started_at = next(self._turns).messages, time.perf_counter()
        try:
            try:
                await user.context(messages[0]["content"], conversation="new")
            finally:
                self._waits.append(time.perf_counter() - started_at)
            await user.add(messages, conversation="new")
            self._finished_count += 1
        except ClientError:
            pass  # It counts as not done.

    async def compare_contexts(self) -> tuple[float, float]:
        """Return the median milliseconds of a user's first context, and of their next one for the same request."""
        pairs = []
        for user in self.users[1 : _COMPARED_USERS + 1]:
            request, times = next(self._turns).messages[0]["content"], [time.perf_counter()]
            for suffix in ("", " Thanks."):  # The models must not know the request either time.
                await user.context(request + suffix)
                times.append(time.perf_counter())
            pairs.append((times[1] - times[0], times[2] - times[1]))
        first, second = (statistics.median(seconds) * 1000 for seconds in zip(*pairs, strict=True))
        return first, second

    async def offer_turns(self, rate: float, seconds: float) -> None:
        delays = [self._random.uniform(0, seconds) for _ in range(int(rate * seconds))]
        turns = [self.take_turn(self._random.choice(self.users), delay) for delay in delays]
        await asyncio.gather(asyncio.sleep(seconds), *turns)

    async def chat_without_pause(self, seconds: float) -> None:
        async def chat(users: Sequence[AsyncUser]) -> None:
            end = time.perf_counter() + seconds
            while time.perf_counter() < end:
                await self.take_turn(self._random.choice(users))

        await asyncio.gather(*(chat(self.users[first::_CONCURRENT_USERS]) for first in range(_CONCURRENT_USERS)))

    async def offer_turns_during_import(self, rate: float, seconds: float, *, waits: bool) -> None:
        """If the importer `waits`, it does so for its memories after every ten conversations. Otherwise it sends a
        short one after the other, and leaves a backlog."""
        importer = self._db.user("importer") if waits else self._client.user("hasty importer")

        async def import_without_end() -> None:
            while True:
                await self.import_turns(importer, 10 * _TURNS_PER_CONVERSATION)
                await importer.memories(limit=1)

        async def import_at_once() -> None:
            for _ in range(int(_IMPORTED_PER_SECOND * seconds)):
                await self.import_turns(importer, 2)

        importing = asyncio.create_task(import_without_end() if waits else import_at_once())
        await self.offer_turns(rate, seconds)
        if not importing.cancel():
            importing.result()  # It has failed.

    async def measure(self, name: str, work: Awaitable[None]) -> Phase:
        """Do the work, wait until the server has done what follows from it, and print the result."""
        self._waits, self._finished_count = [], 0
        started_at, cpu_start = time.perf_counter(), read_server_cpu_seconds(self._db)
        await work
        await self.wait_until_idle()
        seconds, cpu = time.perf_counter() - started_at - _IDLE_SECONDS, read_server_cpu_seconds(self._db) - cpu_start
        phase = Phase(self._waits, self._finished_count, seconds, cpu)
        phase.report(name)
        return phase


async def load_histories(crowd: Crowd, turn_count: int) -> None:
    for user in crowd.users:
        await crowd.import_turns(user, turn_count)
        await user.memories(limit=1)


async def measure_crowd(crowd: Crowd, seconds: float) -> None:
    await crowd.take_turn(crowd.users[0])  # This loads the models.
    await crowd.wait_until_idle()
    first_ms, next_ms = await crowd.compare_contexts()
    print_line(f"a user's first context {first_ms:.0f} ms, the next {next_ms:.0f} ms: {first_ms / next_ms:.2f}x")
    calm = await crowd.measure("2 turns a second", crowd.offer_turns(2, seconds))
    calm.report_cost()
    full = await crowd.measure(f"{_CONCURRENT_USERS} users without pause", crowd.chat_without_pause(seconds))
    full.report_cost()
    overload = await crowd.measure("twice that rate", crowd.offer_turns(2 * full.rate, seconds))
    prompt_share = sum(wait <= _PROMPT_SECONDS for wait in overload.waits) / len(overload.waits)
    overload.report_cost()
    print_line(f"  turns done, against the capacity: {overload.rate / full.rate:.2f}x")
    print_line(f"  contexts answered or refused within {_PROMPT_SECONDS:.0f} s: {prompt_share:.0%}")
    for waits, name in ((True, "waits for its memories"), (False, "doesn't wait")):
        work = crowd.offer_turns_during_import(2, seconds, waits=waits)
        beside = await crowd.measure(f"2 turns a second beside an import that {name}", work)
        print_line(f"  median of a context, against that without the import: {beside.median_ms / calm.median_ms:.2f}x")


async def run(options: argparse.Namespace, scratch: Path) -> None:
    settings: Mapping[str, str] = dict(each.split("=", 1) for each in options.set)
    turns = list(list_turns(read_histories(options.file)))
    loaded = options.data or scratch / "loaded"
    if not (loaded / "tenants").exists():
        async with memql.open_async(loaded, settings=settings) as db:
            await load_histories(Crowd(db, db, options.users, cycle(turns)), options.history)
    random.Random(1).shuffle(turns)
    copy = shutil.copytree(loaded, scratch / "copy")
    async with memql.open_async(copy, settings=settings) as db:
        await db.user("first").context("This starts the server.")
        key = (copy / "admin.key").read_text().strip()
        async with memql.connect_async(db.url, key=key, retries=Retries(max_retries=0)) as client:
            await measure_crowd(Crowd(db, client, options.users, cycle(turns)), options.seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--users", type=int, default=100)
    parser.add_argument("--history", type=int, default=20, help="turns of each user before the measurement")
    parser.add_argument("--seconds", type=float, default=30, help="duration of each phase")
    parser.add_argument("--data", type=Path)
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the server")
    options = parser.parse_args()
    if options.users < _CONCURRENT_USERS or options.seconds < 1:
        parser.error(f"a crowd has at least {_CONCURRENT_USERS} users, and a phase at least one second")
    with temporary_directory() as scratch:
        asyncio.run(run(options, scratch))


if __name__ == "__main__":
    main()
