"""Measure themes: how many keep their identity when a tenth of the memories is added, and what an update costs.

    python -m bench.themes LOCOMO_JSON [--show] [--first N] [--memories 6000]

Each conversation becomes a tenant. Its themes are derived from the first ten elevenths of the messages, then from all
of them. A theme keeps its identity if the same insight still has at least half of its memories. The exit code is 1 if
less than 90 % of the themes keep it.

The data set has the license CC BY-NC 4.0 and may only be used for measurements: provide your own copy.
"""

import argparse
import resource
import sys
import time
from collections.abc import Sequence
from pathlib import Path

from bench.harness.measure import print_line, temporary_directory
from bench.locomo import Conversation, Message, create_embedder, read_conversations
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.commands import Embedding, EventInput, Principal, RecordEvents, Remember
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant

MIN_RETAINED = 0.9
ADMIN = Principal("root", admin=True)
WAIT_MS = 600_000
MIN_TEXT_LENGTH, MAX_EMBEDDED = 40, 500
"""Messages of which the memories for the cost are made."""


def open_tenant(directory: Path, embedder: Embedder | None, *, consolidate: bool) -> Tenant:
    limits = Limits(theme_quiet_ms=WAIT_MS)  # Themes are only updated by this program.
    tenant = Tenant.open("bench", directory, Environment(SystemClock(), limits, "kuzu", embedder, consolidate))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def record_messages(tenant: Tenant, messages: Sequence[Message]) -> None:
    for session in sorted({message.session for message in messages}):
        events = tuple(
            EventInput(content=message.text or ".", author=message.speaker, occurred_at=message.occurred_at)
            for message in messages
            if message.session == session
        )
        unwrap(tenant.write_sync(RecordEvents(stream=f"session-{session}", events=events), ADMIN))


def update_themes(tenant: Tenant) -> dict[str, tuple[ItemState, set[int]]]:
    """Update the themes. Return each with its memories, by the id of the insight."""
    with tenant.read_view(ADMIN, ReadOptions(wait_for_memories=True, wait_ms=WAIT_MS)):
        pass
    updater = InsightUpdater(tenant, tenant.embedder, WAIT_MS)
    for key in updater.find_groups():
        updater.update(key)

    def read(view: ReadView) -> dict[str, tuple[ItemState, set[int]]]:
        themes = unwrap(view.page(["Insight"], limit=1_000))
        communities = view.scope.columns.state.get("community", {})
        members = {
            theme.root: {root for root, each in communities.items() if each == communities[theme.root]}
            for theme in themes
        }
        return {theme.id: (theme, members[theme.root] - {theme.root}) for theme in themes}

    return unwrap(tenant.read_sync(read, ADMIN))


def count_retained_themes(
    directory: Path, conversation: Conversation, embedder: Embedder | None, *, show: bool
) -> tuple[int, int]:
    """Return how many themes keep their identity when the last eleventh of the messages is added, and how many there
    were."""
    tenant = open_tenant(directory, embedder, consolidate=True)
    first_count = round(len(conversation.messages) / 1.1)
    record_messages(tenant, conversation.messages[:first_count])
    before = update_themes(tenant)
    record_messages(tenant, conversation.messages[first_count:])
    after = update_themes(tenant)
    tenant.close()
    if show:
        for theme, members in after.values():
            print_line(f"\n{len(members)} memories, {theme.properties['trend']}: {theme.properties['title']}")
            print_line(str(theme.properties["text"]))
    retained_ids = [
        id_ for id_, (_, members) in before.items() if id_ in after and 2 * len(members & after[id_][1]) >= len(members)
    ]
    return len(retained_ids), len(before)


def measure_cost(directory: Path, memories: Sequence[Remember], embedder: Embedder | None) -> None:
    """Print what the first update of these memories costs, and one after it."""
    tenant = open_tenant(directory, embedder, consolidate=False)
    for result in tenant.write_batch([(memory, None) for memory in memories], ADMIN):
        unwrap(result)
    updater = InsightUpdater(tenant, embedder, WAIT_MS)
    (key,) = updater.find_groups()
    tenant.wait_for_stores(WAIT_MS / 1000)
    for label in ("first update", "update without changes"):
        memory = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        wall, cpu = time.perf_counter(), time.process_time()
        changes = updater.update(key)
        wall, cpu = time.perf_counter() - wall, time.process_time() - cpu
        memory = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - memory
        print_line(
            f"{label} of {len(memories):,} memories: {cpu:.1f} s CPU, {wall:.1f} s wall, {memory / 1024:.0f} MB more, "
            f"{len(changes)} themes written"
        )
    tenant.close()


def combine_messages(messages: Sequence[Message], count: int, embedder: Embedder | None) -> list[Remember]:
    """Return that many different memories, each made of two messages, with the mean of their vectors."""
    texts = [message.text for message in messages if len(message.text) > MIN_TEXT_LENGTH][:MAX_EMBEDDED]
    vectors = unwrap(embedder.embed(texts)) if embedder else None
    memories = []
    for number in range(count):
        one = number % len(texts)
        other = (one + 1 + number // len(texts)) % len(texts)
        embedding = None
        if embedder and vectors is not None:
            vector = (vectors[one] + vectors[other]).astype("<f4")
            embedding = Embedding(model=embedder.model, vector=vector.tobytes())
        memories.append(Remember(text=f"{texts[one]} {texts[other]}", embedding=embedding))
    return memories


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("data", type=Path)
    parser.add_argument("--show", action="store_true", help="print the themes")
    parser.add_argument("--first", type=int, default=1_000, help="maximum number of conversations")
    parser.add_argument("--memories", type=int, default=6_000, help="number of memories for the cost")
    options = parser.parse_args()
    conversations, embedder = list(read_conversations(options.data))[: options.first], create_embedder()
    retained_count = total_count = 0
    with temporary_directory() as directory:
        for conversation in conversations:
            retained, total = count_retained_themes(
                directory / conversation.tenant, conversation, embedder, show=options.show
            )
            print_line(f"{conversation.tenant}: {retained} of {total} themes kept")
            retained_count, total_count = retained_count + retained, total_count + total
        share = retained_count / total_count
        print_line(f"identities kept after adding 10 % new memories: {retained_count} of {total_count} ({share:.3f})")
        messages = [message for conversation in conversations for message in conversation.messages]
        measure_cost(directory / "cost", combine_messages(messages, options.memories, embedder), embedder)
    return 0 if share >= MIN_RETAINED else 1


if __name__ == "__main__":
    sys.exit(main())
