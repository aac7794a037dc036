"""The data of one owner and domain from which insights are derived. Each part is read when it is first needed."""

from dataclasses import dataclass
from functools import cached_property

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.groups import GroupKey, read_group
from engine.memory.lifecycle.insights.reconciliation import ActorLookup
from engine.memory.lifecycle.insights.replaced_facts import ReplacedFact, read_replaced_facts
from engine.memory.lifecycle.themes.theme import MemoryGroup


@dataclass(frozen=True)
class GroupData:
    """The data of the group `key` in `view`."""

    view: ReadView
    key: GroupKey
    actor_of: ActorLookup

    @cached_property
    def memories(self) -> MemoryGroup:
        """The memories in which themes are found."""
        return read_group(self.view, self.key)

    @cached_property
    def replaced_facts(self) -> list[ReplacedFact]:
        """The facts that others replaced."""
        return read_replaced_facts(self.view, self.key, self.actor_of)
