"""Commands that are decided on all committed data, and committed alone: erasures, undoing a record, and vectors that
are added later."""

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.erasure.decision import decide_erasure
from engine.database.write.erasure.stored_items import StoredItems
from engine.database.write.recorded_vectors import decide_vectors
from engine.database.write.undo import decide_undo
from engine.model.commands import CommandRequest, EraseItem, RecordVectors, Undo
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal

EXCLUSIVE_COMMANDS = (EraseItem, Undo, RecordVectors)


def decide_exclusive(
    view: DecisionView, data: StoredItems, request: CommandRequest, position: int
) -> Decision | Refusal:
    """Decide such a command, whose record will be at `position`."""
    match request.command:
        case EraseItem() as command:
            return decide_erasure(view, data, command, request)
        case Undo() as command:
            return decide_undo(view, data, command, request.principal)
        case RecordVectors() as command:
            try:
                return decide_vectors(view, data, command, position)
            except RefusedError as error:
                return error.refusal
    raise AssertionError(f"{type(request.command).__name__} is not exclusive")
