"""Benchmark what a thousand grants add to a search.

    python -m bench.grants

A hundred owners have ten conversations of ten memories each, of random words, and the reader has a thousand memories.
The times are the CPU time of a search in the engine, by words alone: an embedder's constant cost would hide the rest.
"""

import gc
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path

import numpy as np

from bench.harness.measure import median_cpu_ms, random_text, report_ratio, temporary_directory
from bench.users import open_tenant, search_as, user, wait_for_memories
from engine.model.commands import CreateGrant, EventInput, Principal, RecordEvents
from engine.model.references import ItemReference
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

OWNERS, STREAMS, MESSAGES, OWN_MESSAGES = 100, 10, 10, 1_000
ROUNDS, SEARCHES = 7, 40
AIM = 1.1


def record_messages(tenant: Tenant, principal: Principal, stream: int, count: int, rng: np.random.Generator) -> None:
    events = tuple(EventInput(content=random_text(rng, int(rng.integers(6, 30)))) for _ in range(count))
    unwrap(tenant.write_sync(RecordEvents(stream=f"chat {stream}", events=events), principal))


def create_tenant(path: Path, readers: Sequence[Principal]) -> None:
    tenant, rng = open_tenant(path), np.random.default_rng(7)
    for principal in readers:
        record_messages(tenant, principal, 0, OWN_MESSAGES, rng)
    for number in range(OWNERS * STREAMS):
        record_messages(tenant, user(number // STREAMS), number % STREAMS, MESSAGES, rng)
    wait_for_memories(tenant)
    tenant.close()


def share_streams(tenant: Tenant, recipient: Principal) -> None:
    for owner in map(user, range(OWNERS)):
        grants = [CreateGrant(recipient=recipient.id, stream=ItemReference(key=f"chat {n}")) for n in range(STREAMS)]
        for receipt in tenant.write_batch([(grant, None) for grant in grants], owner):
            unwrap(receipt)


def measure_searches(cases: Sequence[tuple[Tenant, Principal]]) -> list[float]:
    """Return the milliseconds of a search in each case. They take turns, with the same questions."""

    def create_search(tenant: Tenant, principal: Principal, seed: int) -> Callable[[], None]:
        rng = np.random.default_rng(seed)

        def search_once() -> None:
            assert not isinstance(search_as(tenant, principal, random_text(rng, 6)), Refusal)

        return search_once

    rounds = [[median_cpu_ms(create_search(*case, seed), SEARCHES) for case in cases] for seed in range(ROUNDS)]
    return [float(each) for each in np.median(rounds, axis=0)]


def main() -> None:
    gc.set_threshold(200_000, 50, 100)  # as in the server
    reader, bystander = Principal("reader"), Principal("bystander")
    agent = Principal(reader.id, frozenset(user(number).id for number in range(OWNERS)))
    with temporary_directory() as path:
        create_tenant(path / "without", (reader, bystander))
        shutil.copytree(path / "without", path / "with")
        without, with_grants = tenants = open_tenant(path / "without"), open_tenant(path / "with")
        share_streams(with_grants, reader)
        assert all(tenant.wait_for_stores(600) for tenant in tenants)
        cases = [
            (with_grants, bystander),
            (without, bystander),
            (with_grants, reader),
            (without, agent),
            (without, reader),
        ]
        other_ms, alone_ms, granted_ms, owned_ms, own_ms = measure_searches(cases)
        report_ratio("a user who has none of the grants", other_ms, alone_ms, AIM, "ms")
        report_ratio("their recipient, against an agent that acts for the owners", granted_ms, owned_ms, AIM, "ms")
        report_ratio("their recipient, against itself with an eleventh of the memories", granted_ms, own_ms, AIM, "ms")
        for tenant in tenants:
            tenant.close()


if __name__ == "__main__":
    main()
