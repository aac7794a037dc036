"""What applying type definitions changes."""

import logging
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class TypeAccess:
    """Who can read the nodes of a type, and what their prompts can get."""

    name: str
    domain: str
    """That of new nodes."""
    readers: str
    """Those who read a new node, in words."""
    public_node_count: int
    """The existing nodes that every user can read, whatever the domain is."""
    prompt_fields: tuple[str, ...]
    """The fields that a context can show. A relation has what it brings in parentheses."""
    is_screened: bool
    """Whether withheld labels keep such nodes out of prompts."""

    @classmethod
    def parse(cls, result: Mapping[str, Any]) -> TypeAccess:
        fields = tuple(result["promptFields"])
        return cls(
            result["name"],
            result["domain"].lower(),
            result["readers"],
            result["publicNodeCount"],
            fields,
            result["isScreened"],
        )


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
    access: tuple[TypeAccess, ...] = ()
    notices: tuple[str, ...] = ()
    """Warnings, such as of a statement that doesn't fit the types."""

    @classmethod
    def parse(cls, result: Mapping[str, Any]) -> TypedefsChange:
        return cls(
            position=result["position"],
            is_changed=result["isChanged"],
            additions=tuple(result["additions"]),
            breaking_changes=tuple(result["breakingChanges"]),
            broken_operations=tuple(result["brokenOperations"]),
            access=tuple(map(TypeAccess.parse, result["access"])),
            notices=tuple(result["notices"]),
        )

    def log_notices(self) -> None:
        """Log each of the `notices` as a warning: few programs look at this result."""
        for notice in self.notices:
            logging.getLogger("memql").warning("MemQL: %s", notice)
