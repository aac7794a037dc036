"""Link a fact to a later sentence that may have outdated it. The fact stays valid, and is shown with that sentence."""

import numpy as np
import structlog

from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.write.decide.fact_validity import read_assertion
from engine.memory.lifecycle.batch import GONE_SOURCE_CODES, WORKER, StepContext
from engine.memory.reads.overrides import has_recorded_link
from engine.model.commands import Relate
from engine.model.local_time import known_from
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, describe_for_log
from memql.catalog.catalog import POSSIBLY_OUTDATED_BY
from memql.types.values import instant

log = structlog.get_logger(__name__)

_GONE_CODES = ("RETIRED", "NOT_FOUND", *GONE_SOURCE_CODES)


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
    result = tenant.write_sync(link, WORKER)
    if isinstance(result, Receipt):
        context.state.memory_position = max(context.state.memory_position, result.position)
    elif result.is_temporary:
        raise RefusedError(result)
    elif result.problems[0].code not in _GONE_CODES:
        log.warning("fact not linked as possibly outdated", problem=describe_for_log(result))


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
