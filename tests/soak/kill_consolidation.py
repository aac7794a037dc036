"""Kill a process that records a conversation and consolidates it into memories, repeatedly until it has finished.

    python -m tests.soak.kill_consolidation --trials 50

In the end there must be the same memories, facts and tracked items as after an uninterrupted run, once each: the same
texts, authors and times, the same predecessor in the stream, the same sources, entities and similar memories, and the
same vectors, no matter how the events were divided into batches. Each trial uses another batch size. Uses MiniLM if it
is installed, else the embedder of the tests, and with --parser the parser instead of rules.
"""

import argparse
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import structlog
from platformdirs import user_data_path

from engine.database.journal.recovery import verify_journal
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.embedding.minilm import MiniLM, check_files
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState, RelationState
from engine.model.tracked_items import TRACKED_KINDS, is_tracked
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.parsing.parser import Parser
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.parser_model import load_parser
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.worlds.conversation import generate_conversation, tell_errands, tell_life

ADMIN = Principal("root", admin=True)
TIMEOUT_SECONDS = 120
"""Longest time for one child process to finish all its work."""


def open_embedder() -> Embedder:
    directory = user_data_path("memql", appauthor=False) / "models" / "all-minilm-l6-v2"
    return HashEmbedder() if check_files(directory) else MiniLM(directory)


def open_tenant(
    directory: Path, batch: int, model: Embedder | None, *, consolidate: bool, parser: Parser | None = None
) -> Tenant:
    limits = Limits(
        consolidation_events=batch, consolidation_gather_ms=batch % 7, wait_ms=TIMEOUT_SECONDS * 1000,
        seal_records=60, text_commit_ms=20, graph_gather_ms=5, small_tenant_items=0,
    )  # fmt: skip
    environment = Environment(SystemClock(), limits, embedder=model, consolidate=consolidate)
    if parser:
        environment = replace(environment, parser=parser, extractor=ParserFactExtractor(parser))
    tenant = Tenant.open("trial", directory, environment)
    assert isinstance(tenant, Tenant), tenant
    return tenant


def list_commands(event_count: int) -> list[tuple[Command, Principal]]:
    return [*tell_life(), *tell_errands(), *generate_conversation(event_count)]


def consolidate_conversation(
    directory: Path, event_count: int, batch: int, model: Embedder, parser: Parser | None = None
) -> None:
    """Record the events that the tenant doesn't have yet, and wait until all are consolidated."""
    tenant = open_tenant(directory, batch, model, consolidate=True, parser=parser)
    for number, (command, principal) in enumerate(list_commands(event_count)):
        result = tenant.write_sync(command, principal, f"conversation {number}")
        assert isinstance(result, Receipt), result
    position = tenant.read_sync(lambda view: view.position, ADMIN, ReadOptions(wait_for_memories=True))
    assert isinstance(position, int), position
    tenant.close()


def read_contents(directory: Path) -> dict[str, Any]:
    """Return the final content of a tenant in a form without ids."""
    verification = verify_journal(directory)
    assert verification.is_intact, verification
    assert verification.is_index_valid
    tenant = open_tenant(directory, 1, None, consolidate=False)
    try:
        assert tenant.wait_for_stores(TIMEOUT_SECONDS), tenant.statuses()
        contents = tenant.read_sync(_describe_contents, ADMIN, ReadOptions(valid_at=None))
        assert isinstance(contents, dict), contents
        return contents
    finally:
        tenant.close()


def _describe_contents(view: ReadView) -> dict[str, Any]:
    events, memories, entities = (_read_items(view, kind) for kind in ("Event", "Memory", "Entity"))
    streams = {state.root: state.properties["name"] for state in _read_items(view, "Stream")}
    names: dict[int, object] = {state.root: (state.properties["external_key"]) for state in events}
    names |= {state.root: f"memory of {_source_event_key(view, state)}" for state in memories}
    names |= {state.root: f"{state.domain}: {state.properties['name']}" for state in entities}
    names |= {state.root: (state.properties["text"], state.valid_from) for state in _read_items(view, "Fact")}
    vectors = {dense: (model, data) for dense, model, data in view.stores.vectors.dump()}
    state = view.scope.columns.state
    return {
        "events": Counter((streams[item.stream], item.properties["external_key"]) for item in events),
        "memories": sorted(
            (
                names[item.root], streams[item.stream], item.owner, item.domain, item.valid_from, item.version,
                {name: value for name, value in item.properties.items() if name != "external_key"},
                _describe_relations(view, item, names), vectors.get(item.dense),
            )
            for item in memories
        ),
        "entities": sorted(
            (item.owner, item.domain, item.valid_from if "external_key" in item.properties else 0,
             sorted(map(str, item.properties.items())), _describe_relations(view, item, names))
            for item in entities
        ),
        "facts": sorted(
            (item.owner, item.domain, item.valid_from, item.valid_to, str(item.properties["text"]),
             sorted((relation.kind, str(names[relation.target]), sorted(relation.properties.items()))
                    for relation in _read_relations(view, item)))
            for item in _read_items(view, "Fact")
        ),
        "tracked": sorted(
            _describe_tracked(view, item, names)
            for kind in TRACKED_KINDS for item in _read_items(view, kind) if is_tracked(item)
        ),
        "proposals": sorted(str(item.properties["text"]) for item in _read_items(view, "Proposal")),
        "noise": {names[root]: flag for root, flag in state.get("noise", {}).items()},
        "consolidated": {streams[root]: names[int(dense)] for root, dense in state.get("consolidated", {}).items()},
        "relations": Counter(view.scope.columns.names[kind] for kind in _list_untracked_relation_kinds(view)),
    }  # fmt: skip


def _describe_tracked(view: ReadView, item: ItemState, names: dict[int, object]) -> tuple[Any, ...]:
    properties = sorted(str(each) for each in item.properties.items() if each[0] != "external_key")
    links = ((it.kind, str(names[it.target]), sorted(it.properties.items())) for it in _read_relations(view, item))
    return item.owner, item.valid_from, properties, sorted(links)


def _list_untracked_relation_kinds(view: ReadView) -> list[int]:
    """Tracked items have more or fewer earlier links, by how many of their messages a batch had."""
    columns, adjacency = view.scope.columns, view.adjacency
    codes = [columns.codes.get(kind, -1) for kind in TRACKED_KINDS]
    is_tracked_source = np.isin(columns.column("kind")[adjacency.column("source")[1:]], codes)
    return adjacency.column("kind")[1:][~is_tracked_source].tolist()


def _read_items(view: ReadView, kind: str) -> list[ItemState]:
    items = view.page([kind], limit=1_000)
    assert isinstance(items, list), items
    return items


def _source_event_key(view: ReadView, memory: ItemState) -> object:
    event = view.index.item(str(memory.properties["external_key"]))
    assert event
    return event.properties["external_key"]


def _read_relations(view: ReadView, item: ItemState) -> list[RelationState]:
    steps = view.expand([item.root], "out")
    return view.relations(steps.rows.tolist())


def _describe_relations(view: ReadView, item: ItemState, names: dict[int, object]) -> list[tuple[str, str, float]]:
    relations = _read_relations(view, item)
    for relation in relations:
        # An entity is also derived from the later events that complete it, from the time of each.
        is_completion = (item.kind, relation.kind) == ("Entity", "DERIVED_FROM")
        (origin,) = view.last_known_items([relation.target]) if is_completion else (item,)
        assert relation.valid_from == origin.valid_from
    return sorted((relation.kind, str(names[relation.target]), round(relation.weight, 4)) for relation in relations)


def run_trial(
    directory: Path, event_count: int, rng: random.Random, max_seconds: float, max_kills: int, options: list[str]
) -> int:
    """Process one conversation, and kill the process up to `max_kills` times before it finishes. Return the number of
    kills."""
    kills, batch = 0, rng.choice((1, 3, 8, 20, 64))
    while True:
        process = shared_fork_server().start(
            "tests.soak.kill_consolidation",
            "--child", str(directory), "--events", str(event_count), "--batch", str(batch), *options,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        )  # fmt: skip
        process.stdout.readline()
        try:
            process.wait(rng.uniform(0, max_seconds) if kills < max_kills else TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGKILL)
            kills += 1
        process.wait()
        problems = process.stderr.read()
        process.stdout.close()
        process.stderr.close()
        if process.returncode == 0:
            return kills
        assert process.returncode == -signal.SIGKILL, problems


def run_trials(
    trials: int,
    seed: int,
    *,
    event_count: int = 300,
    max_seconds: float = 5.0,
    max_kills: int = 20,
    has_parser: bool = False,
) -> tuple[int, dict[str, Any], list[str]]:
    """Run the trials. Return the number of kills, the content after an uninterrupted run, and the problems."""
    rng = random.Random(seed)
    problems: list[str] = []
    kills = 0
    with tempfile.TemporaryDirectory(prefix="kill-") as folder:
        consolidate_conversation(Path(folder), event_count, 128, open_embedder(), load_parser() if has_parser else None)
        expected = read_contents(Path(folder))
    for number in range(trials):
        directory = Path(tempfile.mkdtemp(prefix="kill-"))
        trial_kills = run_trial(directory, event_count, rng, max_seconds, max_kills, ["--parser"] if has_parser else [])
        kills += trial_kills
        contents = read_contents(directory)
        differences = [name for name in expected if contents[name] != expected[name]]
        print_line(f"trial {number + 1}/{trials}: killed {trial_kills} times, {len(contents['memories'])} memories"
            + (f", DIFFERENT: {', '.join(differences)}; see {directory}" if differences else ""))  # fmt: skip
        if differences:
            problems.append(f"trial {number + 1}: {differences}, in {directory}")
        else:
            shutil.rmtree(directory)
    return kills, expected, problems


def print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--trials", type=int, default=50)
    parser.add_argument("--events", type=int, default=300)
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(10**6))
    parser.add_argument("--parser", action="store_true", help="find facts with the parser")
    parser.add_argument("--child", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--batch", type=int, default=64, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    structlog.configure(
        logger_factory=structlog.PrintLoggerFactory(sys.stderr),
        wrapper_class=structlog.make_filtering_bound_logger(40),
    )
    if arguments.child:
        text_parser = load_parser() if arguments.parser else None
        print_line("started")
        consolidate_conversation(arguments.child, arguments.events, arguments.batch, open_embedder(), text_parser)
        return 0
    print_line(f"seed {arguments.seed}, embedder {open_embedder().model}")
    kills, expected, problems = run_trials(
        arguments.trials, arguments.seed, event_count=arguments.events, has_parser=arguments.parser
    )
    print_line(
        f"{arguments.trials} trials, {kills:,} kills, {len(expected['memories'])} memories, {expected['relations']!r}"
    )
    print_line(f"problems: {problems or 'none'}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
