"""The identity that runs a command or a read, its rights, and the identities that the server itself uses."""

from dataclasses import dataclass

from engine.model.events import ItemRecorded
from engine.model.reach import NO_REACH, Reach
from engine.model.state import ItemState
from memql.catalog.access_rules import is_team_owner

RETENTION_ID = "memql:retention"
"""The id of the principal that applies the retention rules."""
EDITS_ID = "memql:edits"
"""The id of the principal that repeats for an edited message what people had set for its earlier version."""
CONSOLIDATION_ID = "memql:consolidation"
"""The id of the principal that writes what is derived from events."""
ORGANIZATION_ID = "memql:organization"
"""The owner of the shared nodes that mutations with `writeAs` create. They must not go with the first caller."""


@dataclass(frozen=True, slots=True)
class Principal:
    """The identity that runs a command or a read. It sees the organization's items, its own and those of `owners`, an
    administrator all. It may erase its own and those of `owners`; with `has_erase_scope`, all that it sees. An end
    user (`is_end_user`) changes nothing of the organization. It also reads what others have shared with it, unless
    `receives_grants` is false: for reads whose results are changed or exported."""

    id: str
    owners: frozenset[str] = frozenset()
    admin: bool = False
    has_erase_scope: bool = False
    is_end_user: bool = False
    receives_grants: bool = True
    reads_for_model: bool = False
    """Whether what it reads goes to a language model: see engine/memory/reads/model_view.py."""
    is_staff: bool = False
    """Whether it is a member, service, curator or administrator that acts as itself."""
    is_service: bool = False
    """Whether it is a service that acts as itself. That reads and writes for all teams."""
    claimed_teams: frozenset[str] = frozenset()
    """The teams that its token names."""
    reach: Reach = NO_REACH
    """The engine fills this in for each read and each decision, so that nobody keeps a right that has ended."""
    operation: str = ""
    """The mutation of the type definitions that it is running."""
    writes_as_staff: bool = False

    def owns(self, owner: str) -> bool:
        return owner == self.id or owner in self.owners

    def is_in_team(self, owner: str) -> bool:
        """Return whether an owner stands for a team whose items the principal reads."""
        return owner in self.reach.team_owners or self._serves(owner)

    def _serves(self, owner: str) -> bool:
        return self.is_service and is_team_owner(owner)

    def can_see(self, owner: str, domain: str) -> bool:
        """Return whether it reads all items of this owner in this domain."""
        return self.admin or domain == "organization" or self.owns(owner) or self.is_in_team(owner)

    def can_read(self, item: ItemState | ItemRecorded) -> bool:
        """Return whether it reads an item without a grant."""
        return self.can_see(item.owner, item.domain) or self.reach.has_node(item.kind, item.labels)

    def can_change(self, owner: str, domain: str) -> bool:
        """Return whether it may change such items if no rule applies: see engine/model/permissions.py."""
        if domain == "organization":
            return not self.is_end_user
        return self.admin or self.owns(owner) or self._serves(owner)

    def has_erasure_right(self, owner: str) -> bool:
        return self.admin or self.has_erase_scope or self.owns(owner) or self._serves(owner)

    def can_erase(self, owner: str, domain: str) -> bool:
        """Return whether the principal may erase such items. Changing them is not enough: erasure is permanent."""
        return self.can_change(owner, domain) and self.has_erasure_right(owner)


INTERNAL_PREFIX = "memql:"
MAX_NAME_CHARACTERS = 200
"""A longer name of a principal is a mistake of its provider."""


def is_principal_name(name: object) -> bool:
    """Return whether this can be the name of a principal. `INTERNAL_PREFIX` is reserved for workers and teams."""
    if not isinstance(name, str) or name.isspace() or name.startswith(INTERNAL_PREFIX):
        return False
    return 0 < len(name) <= MAX_NAME_CHARACTERS and name.isprintable()
