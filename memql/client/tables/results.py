"""What the sync of a table returns, and what it raises."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from memql.client.core.errors import ClientError, Problem

SHOWN_PROBLEMS = 20


@dataclass(frozen=True, slots=True, repr=False)
class TableChange:
    """What a sync has changed, or in a preview would change. The tuples have the keys of the rows. A key of several
    columns is a tuple: the owner, the two ends of a relation, and the fields of `key`, as far as the table has them."""

    created: tuple[Any, ...]
    updated: tuple[Any, ...]
    """Rows of which a property or a relation differed."""
    restored: tuple[Any, ...]
    """Rows whose nodes had been deleted."""
    deleted: tuple[Any, ...]
    missing: tuple[Any, ...]
    """Nodes or relations that the table lacks, and that stay."""
    unchanged_count: int
    notices: tuple[str, ...]
    """How the file was read, if that is worth checking."""
    outdated_answers: tuple[str, ...] = ()
    """The IDs of the answers that became outdated. A preview has those that relied on a node which it would change."""

    def __repr__(self) -> str:
        counts = [f"{len(getattr(self, name)):,} {name}" for name in ("created", "updated", "restored", "deleted")]
        counts.append(f"{self.unchanged_count:,} unchanged")
        if self.missing:
            counts.append(f"{len(self.missing):,} missing but kept")
        if self.outdated_answers:
            counts.append(f"outdated answers: {len(self.outdated_answers):,}")
        return "\n".join([", ".join(counts), *self.notices])


class TableError(ClientError):
    """A table can't be synced, and nothing was written. The `place` of a problem has its line and column."""

    def __init__(self, problems: Sequence[Problem]) -> None:
        lines = list(map(str, problems[:SHOWN_PROBLEMS]))
        if len(problems) > SHOWN_PROBLEMS:
            lines.append(f"and {len(problems) - SHOWN_PROBLEMS:,} more problems")
        super().__init__("\n".join([*lines, "nothing was written"]))
        self.problems = tuple(problems)


def refuse(code: str, message: str, place: str, hint: str) -> TableError:
    return TableError([Problem(code, message, place, hint)])
