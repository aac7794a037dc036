"""Link a fact to a later sentence that may have outdated it. The fact stays valid, and is shown with that sentence."""

import numpy as np

from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.write.decide.fact_validity import read_assertion
from engine.memory.lifecycle.batch import WORKER, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_once
from engine.memory.reads.overrides import has_recorded_link
from engine.model.commands import Relate
from engine.model.local_time import known_from
from engine.model.state import ItemState
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.types.values import instant


def link_possibly_outdated(context: StepContext, fact: ItemState, event: ItemState, start: int, end: int) -> None:
    """Record that the characters of `event` from `start` to `end` may have outdated `fact`.

    Write nothing if the two differ in owner or domain, if they are or ever were linked, or if the fact was asserted
    after the event. Raise `RefusedError` if the write may succeed later.
    """
    tenant = context.tenant
    if (fact.owner, fact.domain) != (event.owner, event.domain) or tenant.catalog.is_declared(POSSIBLY_OUTDATED_BY):
        return
    with tenant.read_view(WORKER, ANY_TIME) as view:
        if _is_settled(view, fact, event):
            return
    link = Relate(
        source=fact.id,
        kind=POSSIBLY_OUTDATED_BY,
        target=event.id,
        valid_from=instant(known_from(event)),
        properties={"start": start, "end": end},
    )
    write_once(context, link)


def _is_settled(view: ReadView, fact: ItemState, event: ItemState) -> bool:
    """Return whether the link exists or was retired, or a source that is later than the event asserts the fact."""
    for relation in view.relations(view.adjacency.rows_at(np.array([fact.root]))):
        if (
            relation.kind == POSSIBLY_OUTDATED_BY
            and relation.target == event.root
            and has_recorded_link(view, [relation])
        ):
            return True
        is_source = relation.kind == "DERIVED_FROM" and relation.source == fact.root and not relation.retired
        asserted_at = read_assertion(relation.properties) if is_source else None
        if asserted_at is not None and asserted_at > known_from(event):
            return True
    return False
