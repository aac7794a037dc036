"""Measure whether a name with very many mentions slows a search whose second hop passes it.

    python -m bench.common_names [--mentions 10000]

The same search is timed before and after the other sections get their relations to the name, and without the hop.
"""

import argparse
import time
from statistics import median

import memql
from bench.harness.measure import temporary_directory
from memql.client.database_sync import Database

PAGES = {
    "Billing service": "The billing service sends an invoice each month. It is owned by the Payments team.",
    "Payments team": "Mira Holt has been in charge since March.",
}
QUESTION = "Who leads the team that owns the billing service?"
LINK = """MATCH (e:Entity {name: 'Payments team'}) UNWIND $ids AS id
MATCH (m:Memory) WHERE m.id = id CREATE (m)-[:MENTIONS]->(e)"""
SECTIONS_PER_DOCUMENT, SEARCHES = 500, 200


def time_search(db: Database, hop: float) -> float:
    """Return the median time of a search in milliseconds."""
    user, times = db.user("ann"), []
    for _ in range(SEARCHES):
        start = time.perf_counter()
        hits = user.search(QUESTION, weights={"hop": hop})
        times.append(1000 * (time.perf_counter() - start))
    assert any("Mira Holt" in each.text for each in hits)
    return median(times)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mentions", type=int, default=10_000)
    count, settings = parser.parse_args().mentions, {"fact_extractor": "rules", "limits.memory_wait_ms": 3_600_000}
    with temporary_directory() as directory, memql.open(directory, settings=settings, timeout=3_600) as db:
        for title, text in PAGES.items():
            db.put_document(title, text, title=title, domain="organization")
        for first in range(0, count, SECTIONS_PER_DOCUMENT):
            numbers = range(first, min(first + SECTIONS_PER_DOCUMENT, count))
            text = "\n\n".join(f"# {number}\n\nshelf {number} is full." for number in numbers)
            db.put_document(f"stock-{first}", text, title="stock", domain="organization")
        db.graphql("{ position(waitForMemories: true) }")
        without_hop, rare = time_search(db, 0), time_search(db, 1)
        ids = [row["id"] for row in db.query("MATCH (m:Memory) WHERE m.text CONTAINS 'shelf' RETURN m.id AS id")]
        for first in range(0, len(ids), SECTIONS_PER_DOCUMENT):
            db.execute(LINK, ids=ids[first : first + SECTIONS_PER_DOCUMENT])
        db.graphql("{ position(waitForMemories: true) }")
        common = time_search(db, 1)
    print(f"without the hop: {without_hop:.1f} ms\nwith 2 mentions: {rare:.1f} ms, {rare / without_hop:.2f} times that")
    print(f"with {len(ids):,} more: {common:.1f} ms, {common / rare:.2f} times that")


if __name__ == "__main__":
    main()
