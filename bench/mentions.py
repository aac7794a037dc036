"""Measure whether people's messages are linked to the nodes that they name, in a catalog of films.

    python -m bench.mentions FILE

`python -m bench.inputs mentions` builds the file. Precision is the share of the links that are right, and recall the
share of the names that get a right link. A link to a film that a message only allows, such as the first of a series,
counts for neither. The baseline links each title that only one film has, wherever a message spells it exactly.
"""

import argparse
import re
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path

import memql
from bench.inputs.files import Entry, read_entries

BATCH = 1_000
TIMEOUT_SECONDS = 600
_TYPES = """type Film @node(domain: ORGANIZATION) @context(fields: ["year", "genres"]) {
  id: Int! @unique
  title: String! @name
  year: Int
  genres: [String!]
}"""
_WAIT = "{ position(waitForMemories: true) }"
_LINKS = """MATCH (e:Event)<-[:DERIVED_FROM]-(:Memory)-[:MENTIONS]->(f:Film)
RETURN e.owner AS chat, e.content AS text, f.id AS film"""


def link_with_memql(films: Sequence[Entry], messages: Sequence[Entry]) -> list[set[int]]:
    """Return the IDs of the linked films for each message."""
    links = defaultdict(set)

    # Vectors for all films would take most of the time.
    with memql.open(embedder="none", timeout=TIMEOUT_SECONDS) as db:
        db.apply_typedefs(_TYPES)
        for start in range(0, len(films), BATCH):
            db.execute("UNWIND $rows AS row CREATE (f:Film) SET f = row", rows=films[start : start + BATCH])

        for chat, turns in groupby(messages, itemgetter("chat")):
            db.user(chat).conversation().append([{"role": turn["role"], "content": turn["text"]} for turn in turns])
            db.graphql(_WAIT)

        for row in db.query(_LINKS):
            links[row["chat"], row["text"]].add(row["film"])
    return [links[message["chat"], message["text"]] for message in messages]


def link_exact_titles(films: Sequence[Entry], messages: Sequence[Entry]) -> list[set[int]]:
    """Return the same by the baseline. The longest title wins, so "Toy Story 2" isn't also "Toy Story"."""
    counts = Counter(film["title"] for film in films)
    ids = {film["title"]: film["id"] for film in films if counts[film["title"]] == 1}
    titles = "|".join(map(re.escape, sorted(counts, key=len, reverse=True)))
    pattern = re.compile(rf"(?<!\w)(?:{titles})(?!\w)")
    return [{ids[title] for title in pattern.findall(message["text"]) if title in ids} for message in messages]


def score_links(messages: Sequence[Entry], links: Sequence[set[int]]) -> dict[str, list[bool]]:
    """Return the results of precision and recall, and those of recall by how a title was written."""
    results: dict[str, list[bool]] = defaultdict(list, precision=[], recall=[])
    for message, linked in zip(messages, links, strict=True):
        named = {film for name in message["names"] for film in name["films"]}
        results["precision"] += [film in named for film in linked - set(message["allowed"])]

        for name in message["names"]:
            is_linked = not linked.isdisjoint(name["films"])
            results["recall"].append(is_linked)
            results[f"recall, {name['kind']}"].append(is_linked)
    return results


def report(name: str, results: Mapping[str, Sequence[bool]]) -> None:
    print(name)
    for figure, values in sorted(results.items()):
        print(f"  {figure:26}{sum(values) / max(len(values), 1):.2f}  {sum(values)} of {len(values)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    [entry] = read_entries(parser.parse_args().file)

    for name, link in (("MemQL", link_with_memql), ("exact titles", link_exact_titles)):
        links = link(entry["films"], entry["messages"])
        report(name, score_links(entry["messages"], links))


if __name__ == "__main__":
    main()
