"""Refuse a position that may be that of another journal than the one which would read it."""

import asyncio
import re

from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.traversal import walk_syntax
from server.auth.identity import Scope
from server.graphql.partitions.root_field import RootField, require_partition
from server.graphql.subscriptions.operation_stream import APP_PATH

_POSITIONS = "input.asOf.position", "from.position", "to.position", "position", "input.position"
"""Where the fields of `/graphql` take one, besides `asOf`. In the typed API, these are names of the application."""
_AS_OF = re.compile(r"\bOF\b", re.IGNORECASE)
"""Spares most statements a second parse."""


async def check_positions(field: RootField) -> None:
    """Raise `RefusedError` if the field names a position, and the caller sees or writes more than one journal."""
    context = field.context
    may_write_at_home = context.identity.has_scope(Scope.PROPOSE) and not context.principal.is_end_user
    if not (field.spans_partitions or may_write_at_home):
        return
    is_typed = field.operation["path"] == APP_PATH
    has_position = any(field.read(each) is not None for each in ("asOf.position", *(() if is_typed else _POSITIONS)))
    if has_position or (not is_typed and await _reads_as_of_position(field)):
        message = "each journal of a partitioned tenant has its own positions, so name the journal of this one"
        raise require_partition(message, "give a time. A response has its journal in `extensions.partition`")


async def _reads_as_of_position(field: RootField) -> bool:
    text, parameters = field.read("query") or field.read("input.statement"), field.read("params")
    if not (text and _AS_OF.search(text)):
        return False
    parameters = parameters or field.read("input.params")
    statement = await asyncio.to_thread(parse_statement, text)
    for node in walk_syntax(statement) if isinstance(statement, ast.Statement) else ():
        match node.as_of if isinstance(node, ast.ReadTimes) else None:
            case ast.Literal(value=int()):
                return True
            case ast.Parameter(name=name) if isinstance(parameters, dict) and isinstance(parameters.get(name), int):
                return True
    return False
