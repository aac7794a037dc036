"""Decide the commands that declare and drop indexes and constraints. `write/uniqueness.py` checks the data."""

from itertools import count

from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.validation import Validator
from engine.model.catalog_commands import DeclareIndex, DropIndex
from engine.model.commands import Principal
from engine.model.events import IndexDeclared, IndexDropped
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, forbidden, invalid, suggest_name
from memql.types.plain_nodes import rename_hint


def declare_index(view: DecisionView, command: DeclareIndex, principal: Principal) -> Decision:
    _check_permission(principal)
    for index in view.catalog.indexes:
        is_equivalent = (index.type, index.label, set(index.keys)) == (command.type, command.label, set(command.keys))
        if is_equivalent or index.name == command.name:
            # An index of the same name must not pass for the constraint that was asked for.
            if command.if_not_exists and index.is_constraint == (command.type == "unique"):
                return Decision(())
            hint = "add IF NOT EXISTS" if is_equivalent else "choose another name, or drop it first"
            raise RefusedError(conflict("INDEX_EXISTS", f"{index} exists already", "name", hint))
    _check_definition(view, command)
    name = command.name or _generate_name(view, command)
    return Decision((IndexDeclared(name, command.type, command.label, command.keys),))


def drop_index(view: DecisionView, command: DropIndex, principal: Principal) -> Decision:
    _check_permission(principal)
    names = [each.name for each in view.catalog.indexes if each.is_constraint == command.is_constraint]
    if command.name in names:
        return Decision((IndexDropped(command.name),))
    if command.if_exists:
        return Decision(())
    noun, plural = ("constraint", "CONSTRAINTS") if command.is_constraint else ("index", "INDEXES")
    hint = suggest_name(command.name, names) or f"SHOW {plural} lists the names"
    raise RefusedError(invalid("UNKNOWN_INDEX", f"there is no {noun} `{command.name[:80]}`", "name", hint))


def _check_permission(principal: Principal) -> None:
    # Unlike other declarations, these arrive as statements, for which the scope `write` is enough.
    if not principal.admin:
        message = "only administrators can create and drop constraints and indexes"
        raise RefusedError(forbidden("FORBIDDEN", message, "", "leave the statement out: MERGE needs neither"))


def _check_definition(view: DecisionView, command: DeclareIndex) -> None:
    validator = Validator(view.catalog, view.limits)
    for name in (command.name, command.label, *command.keys):
        validator.check_name(name, "name")
    validator.check_limit("kinds", len(view.catalog.indexes) + 1, "name")
    validator.check_limit("properties_per_kind", len(command.keys), "keys")
    if len(set(command.keys)) < len(command.keys):
        validator.add_problem("GIVEN_TWICE", "a property is given twice", "keys")
    kind = view.catalog.kinds.get(command.label)
    if command.type == "unique" and kind and not kind.is_declared:
        # Consolidation writes such items, and would stop at the first duplicate.
        message = f"the built-in kind `{kind.name}` cannot have a constraint"
        validator.add_problem("RESERVED_NAME", message, "label", rename_hint(kind.name))
    validator.raise_problems()


def _generate_name(view: DecisionView, command: DeclareIndex) -> str:
    """Return a free name such as `Movie_title_unique`."""
    stem = "_".join((command.label, *command.keys, command.type))[: view.limits.name_characters // 2]
    used_names = {each.name for each in view.catalog.indexes}
    names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
    return next(name for name in names if name not in used_names)
