"""Measure how much consolidation learns from conversations, with rules and with the parser, and what that costs.

    python -m bench.facts FILE [--sample N] [--embed]

FILE is LoCoMo or BEAM, as `python -m bench.inputs` builds them. Each conversation becomes a tenant. LoCoMo has
observations about its speakers, each with the messages that are its evidence: the share whose evidence gives a fact is
an upper bound of the recall, since the fact may be another one. Whether facts and entities are right needs a reader:
--sample prints some of each, chosen at random. With --embed, the CPU time includes MiniLM, as in a server.
"""

import argparse
import random
import re
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from bench.harness.locomo import read_conversations
from bench.harness.measure import print_line, temporary_directory
from bench.inputs.files import read_entries
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EventInput, RecordEvents
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from server.config.embedder_choice import create_embedder, warm_up
from server.config.fact_extractor_choice import choose_fact_extractor, create_parser
from server.config.settings import Settings

OWNER = Principal("bench", admin=True)
ALL_TIMES = ReadOptions(valid_at=None, wait_for_memories=True)


@dataclass(frozen=True)
class Chat:
    streams: Mapping[str, Sequence[EventInput]]
    observations: Sequence[frozenset[str]] = ()
    """The evidence of each observation: the external keys of events."""


@dataclass
class Results:
    facts: list[str] = field(default_factory=list)
    """Each with its sentence."""
    entities: list[str] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)
    cpu_seconds: float = 0


def read_chats(path: Path) -> Iterator[Chat]:
    entries = read_entries(path)
    if "conversations" in entries[0]:
        yield from map(_read_beam_chat, entries)
        return
    for entry, conversation in zip(entries, read_conversations(path), strict=True):
        streams = defaultdict(list)
        for each in conversation.messages:
            event = EventInput(
                content=each.text, author=each.speaker, occurred_at=each.occurred_at, external_key=each.id
            )
            streams[f"session-{each.session}"].append(event)
        speakers = [rows for session in entry.get("observation", {}).values() for rows in session.values()]
        evidence = [frozenset(re.findall(r"D\d+:\d+", str(row[1]))) for rows in speakers for row in rows]
        yield Chat(streams, evidence)


def _read_beam_chat(entry: Mapping[str, Any]) -> Chat:
    streams = {}
    for number, messages in enumerate(entry["conversations"]):
        start = datetime.strptime(messages[0]["time_anchor"], "%B-%d-%Y").replace(tzinfo=UTC)
        streams[f"chat-{number}"] = [
            EventInput(content=message["content"], role=message["role"], occurred_at=start + timedelta(minutes=index))
            for index, message in enumerate(messages)
        ]
    return Chat(streams)


def consolidate(chat: Chat, environment: Environment, results: Results) -> None:
    """Record a chat in a new tenant, and add what it makes of it to the results."""
    with temporary_directory() as directory:
        tenant = unwrap(Tenant.open("bench", directory, environment))
        start = time.process_time()
        for stream, events in chat.streams.items():
            unwrap(tenant.write_sync(RecordEvents(stream=stream, events=tuple(events)), OWNER))
            results.counts["messages"] += len(events)
        unwrap(tenant.read_sync(lambda view: None, OWNER, ALL_TIMES))
        results.cpu_seconds += time.process_time() - start
        unwrap(tenant.read_sync(lambda view: _read_results(view, chat, results), OWNER, ALL_TIMES))
        tenant.close()


def _read_results(view: ReadView, chat: Chat, results: Results) -> None:
    facts, entities = (
        view.items(view.scope.visible_of_kinds(kind).nonzero()[0].tolist()) for kind in ("Fact", "Entity")
    )
    texts, telling_events = {fact.root: fact.properties["text"] for fact in facts}, set()
    for relation in view.relations(view.expand(list(texts), "out", ["DERIVED_FROM"]).rows):
        (event,) = view.last_known_items([relation.target])
        telling_events.add(event.properties.get("external_key"))
        sentence = event.properties["content"][relation.properties["start"] : relation.properties["end"]]
        if text := texts.pop(relation.source, None):
            results.facts.append(f"{text}\n      “{' '.join(sentence.split())}”")
    results.entities += [f"{each.properties['name']} ({each.properties.get('category')})" for each in entities]
    results.counts["links"] += len(view.expand([fact.root for fact in facts], "out", ["OBJECT"]).rows)
    results.counts["observations"] += len(chat.observations)
    results.counts["covered"] += sum(not evidence.isdisjoint(telling_events) for evidence in chat.observations)


def measure(chats: Sequence[Chat], settings: Settings) -> Results:
    clock, parser = SystemClock(), create_parser(settings)
    embedder = create_embedder(settings, clock)
    unwrap(warm_up(embedder) or (parser and parser.load()))
    limits = Limits(wait_ms=3_600_000, memory_wait_ms=3_600_000, read_ms=3_600_000)
    environment = Environment(
        clock, limits, embedder=embedder, consolidate=True,
        extractor=choose_fact_extractor(settings, clock, parser), parser=parser,
    )  # fmt: skip
    results = Results()
    for chat in chats:
        consolidate(chat, environment, results)
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file", type=Path)
    parser.add_argument("--sample", type=int, default=0, help="print this many facts and entities of the parser")
    parser.add_argument("--seed", type=int, default=0, help="of the sample")
    parser.add_argument("--embed", action="store_true", help="embed the messages too")
    options = parser.parse_args()
    chats, embedder = list(read_chats(options.file)), "minilm" if options.embed else "none"
    results = {name: measure(chats, Settings(fact_extractor=name, embedder=embedder)) for name in ("rules", "parser")}
    print_line("          facts  linking two  entities  observations  CPU ms a message  ratio")
    for name, each in results.items():
        counts, ratio = each.counts, each.cpu_seconds / results["rules"].cpu_seconds
        covered = f"{counts['covered'] / counts['observations']:.3f}" if counts["observations"] else "-"
        row = f"{len(each.facts):7}{counts['links']:13}{len(each.entities):10}{covered:>14}"
        print_line(f"{name:8}{row}{each.cpu_seconds / counts['messages'] * 1e3:18.1f}{ratio:7.2f}")
    for lines in (results["parser"].facts, results["parser"].entities):
        for number, line in enumerate(random.Random(options.seed).sample(lines, min(options.sample, len(lines))), 1):
            print_line(f"{number:4}  {line}")


if __name__ == "__main__":
    main()
