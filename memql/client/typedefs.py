"""What applying type definitions changes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class TypedefsChange:
    """What type definitions have changed, or in a preview would change."""

    position: int
    """The journal position of the change, by which it can be undone."""
    is_changed: bool
    additions: tuple[str, ...]
    """The new types, and the new fields of the others."""
    breaking_changes: tuple[str, ...]
    """The changes of the typed API that can break a client."""
    broken_operations: tuple[str, ...]
    """The operations that the server knows of and that fail with the new definitions, each with its error."""

    @classmethod
    def parse(cls, result: Mapping[str, Any]) -> TypedefsChange:
        lists = (tuple(result[name]) for name in ("additions", "breakingChanges", "brokenOperations"))
        return cls(result["position"], result["isChanged"], *lists)
