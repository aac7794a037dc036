"""The actions of procedure calls, and of the statements about constraints and indexes."""

from dataclasses import replace

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.actions.rule import (
    ACTIONS,
    Role,
    RuleResult,
    action,
    has_token,
    role_value,
    syntax_error,
    where_condition,
)

ACTIONS["procedure_name"] = lambda parts, span: Role("name", ".".join(part.name for part in parts))
ACTIONS["procedure_arguments"] = lambda parts, span: Role("arguments", parts[0] if parts else ())
ACTIONS["yield"] = lambda parts, span: Role("yield", (tuple(parts), where_condition(parts)))


@action()
def yielded(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.YieldItem(parts[0], parts[1] if len(parts) > 1 else None, span=span)


@action()
def procedure(parts: list[RuleResult], span: Span) -> RuleResult:
    yielded_parts, condition = role_value(parts, "yield") or ((), None)
    columns = tuple(part for part in yielded_parts if isinstance(part, ast.YieldItem))
    star = any(isinstance(part, Role) and part.role == "star" for part in yielded_parts)
    return ast.ProcedureCall(
        role_value(parts, "name"), role_value(parts, "arguments"), columns, star, condition, span=span
    )


@action()
def show(parts: list[RuleResult], span: Span) -> RuleResult:
    name = "db.constraints" if has_token(parts, "CONSTRAINT") or has_token(parts, "CONSTRAINTS") else "db.indexes"
    call = replace(procedure(parts, span), name=name, is_show=True)
    return replace(call, star=True, where=condition) if (condition := where_condition(parts)) else call


ACTIONS["schema_query"] = lambda parts, span: ast.Query((ast.Part(tuple(parts), span=span),), span=span)
ACTIONS["index_name"] = lambda parts, span: Role("name", parts[0].name)
ACTIONS["if_exists"] = ACTIONS["if_not_exists"] = lambda parts, span: Role("if", True)
ACTIONS["indexed_node"] = lambda parts, span: Role("node", tuple(part.name for part in parts))
ACTIONS["key"] = lambda parts, span: Role("key", tuple(parts))


@action()
def create_index(parts: list[RuleResult], span: Span) -> RuleResult:
    variable, label = role_value(parts, "node")
    keys: list[str] = []
    for subject, key in (part.value for part in parts if isinstance(part, Role) and part.role == "key"):
        if subject.name != variable:
            raise syntax_error(
                "Q104", f"unknown variable `{subject.name}`", f"did you mean `{variable}`?", subject.span
            )
        keys.append(key.name)
    return ast.CreateIndex(
        "unique" if has_token(parts, "CONSTRAINT") else "text" if has_token(parts, "TEXT") else "range",
        label, tuple(keys), role_value(parts, "name"), bool(role_value(parts, "if")), variable, span=span,
    )  # fmt: skip


@action()
def create_label_index(parts: list[RuleResult], span: Span) -> RuleResult:
    # Scripts with this older form have no IF NOT EXISTS, and expect that they can be repeated.
    label, *keys = (part.name for part in parts)
    return ast.CreateIndex("range", label, tuple(keys), if_not_exists=True, span=span)


@action()
def drop_index(parts: list[RuleResult], span: Span) -> RuleResult:
    name, if_exists = role_value(parts, "name"), bool(role_value(parts, "if"))
    return ast.DropIndex(name, has_token(parts, "CONSTRAINT"), if_exists, span=span)


@action()
def drop_defined_index(parts: list[RuleResult], span: Span) -> RuleResult:
    definition = replace(create_index(parts, span), if_not_exists=False)
    return ast.DropIndex("", definition.type == "unique", bool(role_value(parts, "if")), definition, span=span)


@action()
def drop_label_index(parts: list[RuleResult], span: Span) -> RuleResult:
    label, *keys = (part.name for part in parts if isinstance(part, ast.Name))
    definition = ast.CreateIndex("range", label, tuple(keys), span=span)
    return ast.DropIndex("", False, bool(role_value(parts, "if")), definition, span=span)
