"""Read the pairs that consolidation left in doubt: possibly outdated facts, and its open proposals to replace a fact
or to merge two entities."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.proposals.proposal_writer import read_input
from engine.memory.lifecycle.proposals.verdicts import is_open, verdict_key
from engine.model.commands import CONSOLIDATION_ID, SupersedeItem
from engine.model.state import NEVER, ItemState, RelationState
from memql.catalog.catalog import POSSIBLY_OUTDATED_BY

_KINDS = {"contradiction": "Fact", "alias": "Entity"}
"""What the proposals of each category are about."""


@dataclass(frozen=True, slots=True)
class DoubtfulPair:
    """`event` may end the fact `old`, perhaps with `new`; or the entity `new` may be `old`. `start` is where the
    sentence begins. `link` and `proposal` are the ids of what records the doubt."""

    old: ItemState
    new: ItemState | None
    event: ItemState
    start: int
    link: str | None = None
    proposal: str | None = None

    @property
    def key(self) -> str:
        return verdict_key(self.old, self.new, self.event)


def read_doubtful_pairs(tenant: TenantInterface, view: ReadView, after: int) -> list[DoubtfulPair]:
    """Return the pairs that were recorded after a position, in the order of their events. What a person has written or
    changed is left to people: the model's verdicts are carried out with the rights of consolidation."""
    pairs: dict[str, DoubtfulPair] = {}
    for position, pair in (*_read_links(view, after), *_read_proposals(view, after)):
        items = [each for each in (pair.old, pair.new, pair.event) if each]
        if len({(each.owner, each.domain) for each in items}) > 1 or not all(is_open(view, each) for each in items):
            continue
        record = tenant.record(position)
        if record and record.actor == CONSOLIDATION_ID:
            pairs[pair.key] = replace(pair, link=pair.link or pairs.get(pair.key, pair).link)
    return sorted(pairs.values(), key=lambda pair: (pair.event.valid_from, pair.event.root))


def _read_links(view: ReadView, after: int) -> Iterator[tuple[int, DoubtfulPair]]:
    column = view.adjacency.column
    rows = np.flatnonzero(column("kind") == view.scope.columns.codes.get(POSSIBLY_OUTDATED_BY, -1))
    born = column("born")[rows]
    for link in view.relations(rows[(after < born) & (born <= view.position) & (column("died")[rows] == NEVER)]):
        ends = view.last_known_items([link.source, link.target])
        if [end.kind for end in ends] == ["Fact", "Event"]:
            yield link.born, DoubtfulPair(ends[0], None, ends[1], _read_start(link), link=link.id)


def _read_proposals(view: ReadView, after: int) -> Iterator[tuple[int, DoubtfulPair]]:
    column = view.scope.columns.column
    versions = np.flatnonzero(view.scope.visible_of_kinds("Proposal"))
    for proposal in view.items(versions[(column("born")[versions] > after) & (column("version")[versions] == 1)]):
        kind = _KINDS.get(str(proposal.properties.get("category")))
        if kind is None or proposal.properties.get("command") != SupersedeItem.__name__:
            continue
        item, successor = (view.item(str(read_input(proposal).get(name))) for name in ("id", "by"))
        if not (item and successor and item.kind == successor.kind == kind):
            continue
        old, new = (item, successor) if kind == "Fact" else (successor, item)
        steps = view.expand([(new if kind == "Fact" else proposal).root], "out", ["DERIVED_FROM"])
        for link in view.relations(np.sort(steps.rows)):
            if events := [each for each in view.last_known_items([link.target]) if each.kind == "Event"]:
                yield proposal.born, DoubtfulPair(old, new, events[0], _read_start(link), proposal=proposal.id)
                break


def _read_start(link: RelationState) -> int:
    start = link.properties.get("start")
    return start if isinstance(start, int) else 0
