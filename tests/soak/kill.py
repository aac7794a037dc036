"""Kill a process that writes to a tenant, repeatedly, and check that no acknowledged write was lost.

    python -m tests.soak.kill --trials 200

Each trial starts a child process with eight writers while rebuilds, seals and group commits run, kills it with SIGKILL
at a random moment, and opens its directory. This process records every acknowledgement. Afterwards, no acknowledged
write may be lost or duplicated, the hash chain must be intact, and every store must return the same results as after a
rebuild from the journal.
"""

import argparse
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Generator, Sequence
from pathlib import Path

import orjson
import structlog

from engine.database.journal.recovery import verify_journal
from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareRelationKind, PropertyInput
from engine.model.command_parsing import COMMANDS, parse_command
from engine.model.commands import (
    Command,
    Curate,
    Embedding,
    EraseItem,
    EventInput,
    FoldState,
    Link,
    MeetEntity,
    NameEntity,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
    StateInput,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record, decode_record
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.servers.forked_process import ForkedProcess, shared_fork_server
from tests.harness.store_searches import search_text

WRITERS = 8
LIMITS = Limits(
    seal_records=40,
    text_commit_ms=20,
    graph_gather_ms=5,
    text_commit_documents=50,
    apply_records=64,
    small_tenant_items=0,
)
"""Small limits, so that seals, checkpoints and commits of the stores happen within a trial."""

WORDS = "tea coffee river stone paper lamp winter garden letter train music bread".split()


def principal(writer: int) -> Principal:
    return Principal(f"usr_{writer}")


def generate_commands(writer: int, rng: random.Random) -> Generator[Command, Sequence[str]]:
    """Generate an endless mix of commands. Pass the ids that each one created to `send`."""
    known_ids: list[str] = []
    number = 0
    while True:
        number += 1
        text = " ".join(rng.choices(WORDS, k=6))
        vector = Embedding(model="toy", vector=tuple(rng.gauss(0, 1) for _ in range(8)))
        draw = rng.random()
        target = rng.choice(known_ids) if known_ids else None
        if draw < 0.35 or target is None:
            events = tuple(EventInput(content=f"{text} {n}", role="user") for n in range(rng.randint(1, 4)))
            command: Command = RecordEvents(stream=f"s{writer}", events=events)
        elif draw < 0.60:
            command = Remember(text=text, embedding=vector, links=(Link(kind="DERIVED_FROM", target=target),))
        elif draw < 0.72:
            command = ReviseItem(id=target, set={"text": f"{text} again"}, embedding=vector)
        elif draw < 0.82:
            command = Relate(source=rng.choice(known_ids), kind=rng.choice(["ABOUT", "SAME_AS"]), target=target)
        elif draw < 0.86:
            steps = (
                Remember(text=text, embedding=vector, reason=text),
                MeetEntity(entity=NameEntity(name=rng.choice(WORDS), owner=principal(writer).id)),
                Relate(source="@0", kind="ABOUT", target="@1"),
                ReviseItem(id="@0", set={"importance": 0.5}),
                SupersedeItem(id=target, by="@0"),
            )
            command = Curate(statement=f"{text} {number}", read_at=0, read=(), steps=steps)
        elif draw < 0.88:
            command = SetGoal(title=text, priority=number)
        elif draw < 0.93:
            command = FoldState(items=(StateInput(id=target, add={"access_count": 1}),))
        elif draw < 0.96:
            command = RetireItem(id=target)
        elif draw < 0.98:
            command = EraseItem(id=target)
        else:
            properties = (PropertyInput(name="n", type="integer"),)
            command = DeclareRelationKind(name=f"KIND{writer}_{number}", properties=properties)
        ids = yield command
        known_ids = [*known_ids, *ids][-40:]


def run_child(directory: Path, seed: int) -> None:
    """Write until the process is killed. Each acknowledgement is a line on standard output, which must contain nothing
    else."""
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(sys.stderr))
    tenant = Tenant.open("trial", directory, Environment(SystemClock(), LIMITS))
    assert isinstance(tenant, Tenant), tenant
    out = threading.Lock()

    def write(writer: int) -> None:
        generator = generate_commands(writer, random.Random(seed * 100 + writer))
        command = next(generator)
        for number in range(1_000_000):
            key = f"{seed}-{writer}-{number}"
            result = tenant.write_sync(command, principal(writer), key)
            ids = result.ids if isinstance(result, Receipt) else ()
            if isinstance(result, Receipt):
                body = command.model_dump(mode="json")
                line = orjson.dumps([writer, key, result.position, result.ids, type(command).__name__, body])
                with out:
                    sys.stdout.buffer.write(line + b"\n")
                    sys.stdout.buffer.flush()
            command = generator.send(ids)

    for writer in range(WRITERS):
        threading.Thread(target=write, args=(writer,), daemon=True).start()
    rng = random.Random(seed)
    while True:
        time.sleep(rng.uniform(0.05, 0.4))
        tenant.rebuild([rng.choice(["graph", "vectors", "texts"])])


def read_acknowledgements(process: ForkedProcess, acknowledgements: list[list[object]]) -> None:
    for line in process.stdout:
        if line.endswith(b"\n"):
            acknowledgements.append(orjson.loads(line))


def read_stores(tenant: Tenant) -> dict[str, object]:
    """Return the content of the stores and the results of some searches."""
    assert tenant.wait_for_stores(60), tenant.statuses()
    admin = Principal("root", admin=True)
    contents: dict[str, object] = {
        "graph": tenant.stores.graph.dump(),
        "vectors": tenant.stores.vectors.dump(),
        "texts": tenant.stores.texts.dump(),
    }
    for word in WORDS[:4]:
        hits = tenant.read_sync(
            lambda view, word=word: search_text(view, word, limit=20),  # type: ignore[misc]
            admin,
            ReadOptions(stores=["texts"]),
        )
        assert isinstance(hits, list), hits
        contents[word] = [(hit.item.dense, round(hit.score, 4)) for hit in hits]
    return contents


def restore_command(name: str, body: object) -> Command | Refusal:
    """Return an acknowledged command again. A statement is identified by its text, so its steps can be omitted."""
    if name == "Curate":
        assert isinstance(body, dict)
        return Curate(statement=body["statement"], read_at=0, read=(), steps=())
    assert name in COMMANDS
    return parse_command(name, body)


def find_problem(directory: Path, acknowledgements: list[list[object]]) -> str:
    """Return what is wrong after a kill, or an empty string."""
    verification = verify_journal(directory)
    if not verification.is_intact:
        return f"the journal is damaged: {verification}"
    tenant = Tenant.open("trial", directory, Environment(SystemClock(), LIMITS))
    if not isinstance(tenant, Tenant):
        return f"the tenant can't be opened: {tenant}"
    try:
        for writer, key, position, ids, name, body in acknowledgements:
            assert isinstance(writer, int)
            assert isinstance(key, str)
            command = restore_command(str(name), body)
            result = tenant.write_sync(command, principal(writer), key)  # type: ignore[arg-type]
            if not isinstance(result, Receipt) or not result.repeated:
                return f"lost: {key} at {position}: {result}"
            if [result.position, list(result.ids)] != [position, ids]:
                return f"changed: {key} at {position}: {result}"
        keys: Counter[bytes] = Counter()
        for stored_record in tenant.journal.read_records(0, 10_000_000):
            record = decode_record(stored_record)
            assert isinstance(record, Record)
            keys[record.key] += 1
        if duplicates := [key for key, count in keys.items() if key and count > 1]:
            return f"duplicated: {len(duplicates)} keys"
        live_contents = read_stores(tenant)
        tenant.rebuild()
        rebuilt_contents = read_stores(tenant)
        if differences := [name for name in live_contents if live_contents[name] != rebuilt_contents[name]]:
            return f"the stores differ from rebuilt ones: {differences}"
    finally:
        tenant.close()
    return ""


def run_trials(
    trials: int, seed: int, *, trials_per_directory: int = 8, max_seconds: float = 2.5
) -> tuple[int, Counter[str]]:
    """Run the trials, `trials_per_directory` of them in the same directory. Return the number of acknowledgements and
    the problems."""
    rng = random.Random(seed)
    problems: Counter[str] = Counter()
    total = 0
    for first in range(0, trials, trials_per_directory):
        directory = Path(tempfile.mkdtemp(prefix="kill-"))
        acknowledgements: list[list[object]] = []
        for trial in range(first, min(first + trials_per_directory, trials)):
            process = shared_fork_server().start(
                "tests.soak.kill", "--child", str(directory), "--seed", str(seed + trial),
                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=False,
            )  # fmt: skip
            reader_thread = threading.Thread(target=read_acknowledgements, args=(process, acknowledgements))
            previous_count = len(acknowledgements)
            reader_thread.start()
            deadline = time.monotonic() + 30
            while len(acknowledgements) == previous_count and time.monotonic() < deadline:
                time.sleep(0.01)
            time.sleep(rng.uniform(0, max_seconds))
            process.send_signal(signal.SIGKILL)
            process.wait()
            reader_thread.join()
            process.stdout.close()
            problem = find_problem(directory, acknowledgements)
            if problem:
                problems[problem] += 1
                print_line(f"trial {trial}, seed {seed + trial}: {problem}\n  see {directory}")
            print_line(f"trial {trial + 1}/{trials}: {len(acknowledgements) - previous_count} acknowledged")
            if problem:
                break
        total += len(acknowledgements)
        if not problems:
            shutil.rmtree(directory)
    return total, problems


def print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--trials", type=int, default=200)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(10**6))
    parser.add_argument("--child", type=Path, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.child:
        run_child(arguments.child, arguments.seed)
    print_line(f"seed {arguments.seed}")
    total, problems = run_trials(arguments.trials, arguments.seed)
    print_line(f"{arguments.trials} trials, {total:,} acknowledged, problems: {dict(problems) or 'none'}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
