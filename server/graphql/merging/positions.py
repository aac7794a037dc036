"""Refuse a position that may be that of another journal than the one which would read it."""

import asyncio
import re
from collections.abc import Sequence

from engine.database.journal.item_index import ItemIndex
from engine.model.home_records import create_copy_key
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.traversal import walk_syntax
from server.auth.identity import Scope
from server.graphql.merging.root_field import RootField, require_partition
from server.graphql.subscriptions.operation_stream import APP_PATH

_UNDONE_POSITIONS = "position", "input.position"
_POSITIONS = "input.asOf.position", "from.position", "to.position", *_UNDONE_POSITIONS
"""Where the fields of `/graphql` take one, besides `asOf`. In the typed API, these are names of the application."""
_AS_OF = re.compile(r"\bOF\b", re.IGNORECASE)
"""Spares most statements a second parse."""


async def check_positions(field: RootField) -> None:
    """Raise `RefusedError` if the field names a position that the caller may have from another journal."""
    context = field.context
    if not (field.spans_partitions or await _may_write_at_home(field)):
        return
    is_typed = field.operation["path"] == APP_PATH
    arguments = map(field.read, ("asOf.position", *(() if is_typed else _POSITIONS)))
    positions = [each for each in arguments if each is not None] + ([] if is_typed else await _read_as_of(field))
    if not positions:
        return
    is_undo = any(field.read(each) is not None for each in _UNDONE_POSITIONS)
    # The audit log shows the home's records of others too, and a range may have records of both journals.
    has_others = context.identity.has_scope(Scope.AUDIT) or field.read("through") or field.read("input.through")
    is_ambiguous = field.spans_partitions or (is_undo and has_others)
    if is_ambiguous or await context.run_on_tenant(
        lambda tenant: _may_be_of_home(tenant, context.principal.id, positions, is_undo=is_undo)
    ):
        message = "each journal of a partitioned tenant has its own positions, so name the journal of this one"
        raise require_partition(message, "give a time. A response has its journal in `extensions.partition`")


async def _may_write_at_home(field: RootField) -> bool:
    """An end user does so only by a rule, as for a review."""
    context = field.context
    if not context.identity.has_scope(Scope.PROPOSE):
        return False
    return not context.principal.is_end_user or unwrap(await context.get_tenant()).catalog.types.has_rules


def _may_be_of_home(partition: Tenant, actor: str, positions: Sequence[int], *, is_undo: bool) -> bool:
    """Return whether a member has written at one of these positions at home: their reads never run there. An undo of
    a copy would be repeated at home, with a position that means another record there."""
    with partition.journal.read_connection() as db:
        copies = [ItemIndex(db).find_request(create_copy_key(position)) for position in positions]
    originals = (partition.record(copy[1]) for copy in copies if copy)
    own_records = (partition.record(it) for it in positions if is_undo and 0 < it <= partition.position)
    return any(it and it.actor == actor for it in originals) or any(it and it.is_copy for it in own_records)


async def _read_as_of(field: RootField) -> list[int]:
    """Return the positions after AS OF in the field's statement."""
    text, parameters = field.read("query") or field.read("input.statement"), field.read("params")
    if not (text and _AS_OF.search(text)):
        return []
    parameters, positions = parameters or field.read("input.params"), []
    statement = await asyncio.to_thread(parse_statement, text)
    for node in walk_syntax(statement) if isinstance(statement, ast.Statement) else ():
        match node.as_of if isinstance(node, ast.ReadTimes) else None:
            case ast.Literal(value=int() as position):
                positions.append(position)
            case ast.Parameter(name=name) if isinstance(parameters, dict) and isinstance(parameters.get(name), int):
                positions.append(parameters[name])
    return positions
