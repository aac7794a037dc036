"""Write the proposals of consolidation. Each has an external key, so that it is made only once."""

import structlog

from engine.lifecycle.batch import GONE_SOURCE_CODES, WORKER, StepContext
from engine.model.commands import AcceptProposal, Propose
from engine.model.record_format import Receipt
from engine.refusals import RefusedError, describe_for_log

log = structlog.get_logger(__name__)

_REPEATED_CODES = ("EXTERNAL_KEY_TAKEN", "RETIRED", "NOT_FOUND", *GONE_SOURCE_CODES)
"""Refusals of a proposal that was made before, perhaps rejected since, or that is no longer possible."""


def write_proposal(context: StepContext, proposal: Propose, *, accept: bool = False) -> None:
    """Record a proposal unless it was made before, and with `accept` carry it out. Raise `RefusedError` if that may
    succeed later."""
    result = context.tenant.write_sync(proposal, WORKER)
    if isinstance(result, Receipt) and accept:
        result = context.tenant.write_sync(AcceptProposal(id=result.ids[0]), WORKER)
    if isinstance(result, Receipt):
        context.state.memory_position = max(context.state.memory_position, result.position)
    elif result.problems[0].code not in _REPEATED_CODES:
        if result.is_temporary:
            raise RefusedError(result)
        log.warning("proposal not recorded", category=proposal.category, problem=describe_for_log(result))
