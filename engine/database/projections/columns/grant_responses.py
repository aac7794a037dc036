"""The responses of recipients to grants: which grants they have accepted, and which owners they have blocked."""

from collections.abc import Set

from engine.model.grant import Grant, GrantResponse


class GrantResponses:
    """The current responses of a tenant. Not thread-safe.

    `readers` are a principal and those for whom it acts. Their responses count for a grant to the organization, and
    those of its recipient for any other.
    """

    def __init__(self, *, requires_acceptance: bool) -> None:
        self._requires_acceptance = requires_acceptance
        self._by_root: dict[int, GrantResponse] = {}
        self._roots: dict[GrantResponse, set[int]] = {}

    def __len__(self) -> int:
        return len(self._by_root)

    def put(self, root: int, response: GrantResponse) -> None:
        self.remove(root)
        self._by_root[root] = response
        self._roots.setdefault(response, set()).add(root)

    def remove(self, root: int) -> bool:
        """Remove the response of an item, and return whether it had one."""
        if response := self._by_root.pop(root, None):
            self._roots[response].remove(root)
            if not self._roots[response]:
                del self._roots[response]
        return response is not None

    def clear(self) -> None:
        self._by_root.clear()
        self._roots.clear()

    def find_roots(self, response: GrantResponse) -> set[int]:
        return set(self._roots.get(response, ()))

    def is_blocked(self, owner: str, recipient: str, readers: Set[str]) -> bool:
        names = [recipient] if recipient else readers
        return any(GrantResponse(name, blocked_owner=owner) in self._roots for name in names)

    def is_pending(self, grant: Grant, readers: Set[str]) -> bool:
        if not self._requires_acceptance:
            return False
        names = [grant.recipient] if grant.recipient else readers
        return not any(GrantResponse(name, accepted_grant=grant.id) in self._roots for name in names)
