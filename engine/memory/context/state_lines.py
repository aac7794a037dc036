"""Computed lines, and their text.

To-dos that the user hasn't said are done, from messages of 3 to 27 June 2026 (2 recognized)
[S1] Book the jabs (said 2026-06-03)
[S2] Send the form (due 2026-07-02, said 2026-06-27)
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from engine.memory.context.text import INDENT, join_lines
from engine.model.state import ItemState


@dataclass(frozen=True, slots=True)
class StateLine:
    """`rows` are its first line and its details. It is computed from `items`, and `query` does the same in MemQL.
    Adjacent lines with the same `heading` have it once. If it `is_of_node`, the items are a typed node and then its
    neighbours."""

    rows: Sequence[str]
    items: Sequence[ItemState]
    query: str
    heading: str = ""
    is_of_node: bool = False
    origin: int = 0
    """The root of the item whose line names the node, unless the request does."""
    is_always: bool = False
    """Whether it would be there for any request."""
    title: str = ""
    """What stands above the headings of calls. It says that they are data, so no other line may follow them."""

    @property
    def text(self) -> str:
        return f"\n{INDENT}".join(map(join_lines, self.rows))


def format_state(lines: Sequence[StateLine]) -> str:
    rows = []
    title = heading = ""
    for number, line in enumerate(lines, 1):
        rows += [line.title] if line.title and line.title != title else []
        rows += [join_lines(line.heading)] if line.heading and line.heading != heading else []
        rows.append(f"[S{number}] {line.text}")
        title = line.title
        heading = line.heading
    return "\n".join(rows)


def format_days(first: date, last: date) -> str:
    """Return a span of days such as "3 to 27 June 2026"."""
    end = f"{last.day} {last:%B %Y}"
    if first == last:
        return end
    month = "" if (first.year, first.month) == (last.year, last.month) else f" {first:%B}"
    return f"{first.day}{month}{'' if first.year == last.year else f' {first.year}'} to {end}"
