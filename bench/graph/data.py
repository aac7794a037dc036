"""A generated forum as CSV files: people who follow each other, and their posts with tags, likes and replies.

A few people, posts and tags are far more popular than the rest, and most people follow those near them.
"""

import csv
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

_LANGUAGES = ("en", "de", "fr", "es", "ja")
_YEAR_MS = 365 * 86_400_000


class Table(NamedTuple):
    """The file of a label, or that of a type of relations between the labels `ends`."""

    name: str
    ends: tuple[str, ...]
    is_integer: Mapping[str, bool]
    """For each property."""
    row_count: int
    path: Path


def write_tables(folder: Path, node_count: int, follows: int) -> list[Table]:
    """Write about `node_count` nodes. Each person follows about `follows` others."""
    rng = np.random.default_rng(1)
    people = np.arange(node_count // 5)
    tags = np.arange(node_count // 50)
    posts = np.arange(node_count - len(people) - len(tags))

    def choose_popular(ids: NDArray[np.int64], count: int) -> NDArray[np.int64]:
        return rng.permutation(ids)[(rng.random(count) ** 2 * len(ids)).astype(np.int64)]

    def write(name: str, ends: tuple[str, ...], /, **columns: Any) -> Table:
        values = {column: np.asarray(members).tolist() for column, members in columns.items()}
        path = folder / f"{name}.csv"
        with path.open("w", newline="", encoding="utf-8") as file:
            csv.writer(file).writerow(values)
            csv.writer(file).writerows(zip(*values.values(), strict=True))
        properties = {column: isinstance(values[column][0], int) for column in list(values)[len(ends) :]}
        return Table(name, ends, properties, len(next(iter(values.values()))), path)

    def link(name: str, ends: tuple[str, str], sources: Any, targets: Any, *, has_stars: bool = False) -> Table:
        # Kùzu lets a match use one relation twice. Without loops and parallel relations, the results agree.
        sources, targets = np.divmod(np.unique((sources * node_count + targets)[sources != targets]), node_count)
        properties = {"stars": rng.integers(1, 6, len(sources))} if has_stars else {}
        return write(name, ends, source=sources, target=targets, **properties)

    followers = people.repeat(follows)
    neighbours = (followers + rng.integers(-100, 100, len(followers))) % len(people)
    followed = np.where(rng.random(len(followers)) < 0.7, neighbours, choose_popular(people, len(followers)))
    replies = posts[rng.random(len(posts)) < 0.3]
    like_count = 2 * len(posts)
    return [
        write("Person", (), id=people, name=[f"person {id_}" for id_ in people], age=rng.integers(16, 80, len(people))),
        write("Tag", (), id=tags, name=[f"tag {id_}" for id_ in tags]),
        write(
            "Post",
            (),
            id=posts,
            title=[f"note {number} on part {number % 997}" for number in rng.integers(10**6, size=len(posts))],
            language=rng.choice(_LANGUAGES, len(posts)),
            words=rng.integers(1, 500, len(posts)),
            written=rng.integers(50 * _YEAR_MS, 55 * _YEAR_MS, len(posts)),
        ),
        link("FOLLOWING", ("Person", "Person"), followers, followed),
        link("WROTE", ("Person", "Post"), choose_popular(people, len(posts)), posts),
        link("TAGGED", ("Post", "Tag"), posts.repeat(2), choose_popular(tags, 2 * len(posts))),
        link("REPLIES", ("Post", "Post"), replies, (rng.random(len(replies)) * replies).astype(np.int64)),
        link(
            "LIKES",
            ("Person", "Post"),
            rng.choice(people, like_count),
            choose_popular(posts, like_count),
            has_stars=True,
        ),
    ]


def list_memql_statements(tables: Sequence[Table]) -> Iterator[str]:
    for table in tables:
        rows = f"LOAD CSV WITH HEADERS FROM 'file:///{table.path.name}' AS row"
        values = ", ".join(
            f"{name}: toInteger(row.{name})" if is_integer else f"{name}: row.{name}"
            for name, is_integer in table.is_integer.items()
        )
        if table.ends:
            ends = (
                f"(a:{table.ends[0]} {{id: toInteger(row.source)}}), (b:{table.ends[1]} {{id: toInteger(row.target)}})"
            )
            yield f"{rows} MATCH {ends} CREATE (a)-[:{table.name} {{{values}}}]->(b)"
        else:
            yield f"CREATE CONSTRAINT FOR (n:{table.name}) REQUIRE n.id IS UNIQUE"
            yield f"{rows} CREATE (:{table.name} {{{values}, domain: 'organization'}})"


def list_kuzu_statements(tables: Sequence[Table]) -> Iterator[str]:
    for table in tables:
        columns = [f"{name} {'INT64' if is_integer else 'STRING'}" for name, is_integer in table.is_integer.items()]
        if table.ends:
            ends = f"FROM {table.ends[0]} TO {table.ends[1]}"
            yield f"CREATE REL TABLE {table.name}({', '.join([ends, *columns])})"
        else:
            yield f"CREATE NODE TABLE {table.name}({', '.join(columns)}, PRIMARY KEY(id))"
        yield f"COPY {table.name} FROM '{table.path}' (header=true)"
    yield "CHECKPOINT"
