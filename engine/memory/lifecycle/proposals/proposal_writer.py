"""Write the proposals of consolidation. Each has an external key, so that it is made only once."""

from collections.abc import Callable, Iterable, Sequence

import structlog

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import GONE_SOURCE_CODES, WORKER, StepContext, is_temporary
from engine.model.commands import AcceptProposal, Command, Propose, Values
from engine.model.key_scopes import item_scope
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, describe_for_log
from memql.compiler import Store
from memql.errors import Refusal

log = structlog.get_logger(__name__)

_MAX_PLANS = 3
_REPEATED_CODES = ("EXTERNAL_KEY_TAKEN", "RETIRED", "NOT_FOUND", *GONE_SOURCE_CODES)
"""Refusals of a proposal that was made before, perhaps rejected since, or that is no longer possible."""


def write_proposal(context: StepContext, proposal: Propose, *, accept: bool = False) -> None:
    """Record a proposal unless it was made before, and with `accept` carry it out. Raise `RefusedError` if that may
    succeed later."""
    receipt = write_once(context, proposal)
    if receipt and accept:
        write_once(context, AcceptProposal(id=receipt.ids[0]))


def write_once(context: StepContext, command: Command) -> Receipt | None:
    """Write a command; return None if it was written before, or is no longer possible. Raise `RefusedError` if it may
    succeed later."""
    return check_result(context, context.tenant.write_sync(command, WORKER))


def write_planned(
    context: StepContext,
    plan: Callable[[ReadView], Iterable[Command]],
    principal: Principal = WORKER,
    stores: Sequence[Store] = (),
) -> None:
    """Write the commands of a plan as `write_once` does. Plan again if one is refused, as after a person's change."""
    for _ in range(_MAX_PLANS):
        with context.tenant.read_view(WORKER, ReadOptions(valid_at=None, stores=stores)) as view:
            commands = list(plan(view))
        receipts = [check_result(context, context.tenant.write_sync(each, principal)) for each in commands]
        if all(receipts):
            return


def check_result(context: StepContext, result: Receipt | Refusal) -> Receipt | None:
    """Treat the result of a write as `write_once` does."""
    if isinstance(result, Receipt):
        context.state.memory_position = max(context.state.memory_position, result.position)
        return result
    if result.problems[0].code not in _REPEATED_CODES:
        if is_temporary(result):
            raise RefusedError(result)
        log.warning("proposal or link not recorded", problem=describe_for_log(result))
    return None


def find_proposal(view: ReadView, owner: str, key: str) -> ItemState | None:
    """Return the proposal with an external key, even if it was decided or forgotten."""
    root = view.index.root_by_key(item_scope("Proposal", owner), key)
    return next(iter(view.index.items([view.index.newest_version(root)]).values())) if root else None


def read_input(proposal: ItemState) -> Values:
    """Return the fields of a proposal's command."""
    fields = proposal.properties.get("input")
    return fields if isinstance(fields, dict) else {}


def to_input(command: Command) -> Values:
    """Return a command as the input of a proposal."""
    return command.model_dump(mode="json", exclude_defaults=True)
