"""Grants: what a user shares, and what others share with them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any


@dataclass(frozen=True, slots=True)
class Grant:
    """Lets somebody read some memories and facts of its owner."""

    id: str
    owner: str
    recipient: str | None
    """None for the whole organization."""
    name: str | None
    item_count: int
    """Memories and facts that it shares now."""
    expires_at: datetime | None = field(repr=False)
    includes_sources: bool = field(repr=False)
    pending: bool = field(default=False, repr=False)
    """Whether it shares nothing with this user until they accept it."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Grant:
        return cls(
            node["id"], node["owner"], node["recipient"], node["name"], node["sharedItems"]["totalCount"],
            node["validTo"] and datetime.fromisoformat(node["validTo"]), node["includesSources"],
            node["awaitsAcceptance"],
        )  # fmt: skip
