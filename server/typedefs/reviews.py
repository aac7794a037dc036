"""Review a file of types, and say what follows for applying it or for a split: refusals and warnings."""

from collections.abc import Iterator
from typing import NamedTuple

from engine.database.write.decide.validation import MAX_PROBLEMS
from memql import ir
from memql.catalog.catalog import Catalog
from memql.compiler import compile_query
from memql.errors import Problem, Reason, Refusal
from server.typedefs.computed import COMPUTED_FIELD, build_query
from server.typedefs.condition_review import ConditionReview, list_wide_requirements
from server.typedefs.definitions import ComputedField, OwnField, TypeDefinitions
from server.typedefs.parser import parse_typedefs
from server.typedefs.partition_review import PartitionReview
from server.typedefs.statement_review import Finding, StatementReview
from server.typedefs.switch_review import list_unprotected_types
from server.typedefs.tool_review import list_tool_warnings


class Review(NamedTuple):
    """`broken` has the operations that stop working, each with the reason."""

    warnings: list[str]
    broken: list[str]


class _Statement(NamedTuple):
    name: str
    field: ComputedField
    query: ir.Query


def review_change(catalog: Catalog, old: TypeDefinitions | None, new: TypeDefinitions) -> Review | Refusal:
    """Return a refusal for the errors of statements and types. A file that the tenant has already stays valid."""
    findings = list(_list_findings(catalog, new))
    errors = [
        Problem(COMPUTED_FIELD, f"`{statement.name}`: {finding.message}", "", finding.hint, statement.field.span)
        for statement, finding in findings
        if finding.severity == "error"
    ]
    errors += list_unprotected_types(new)
    if errors and new.text != catalog.typedefs:
        return Refusal(Reason.INVALID, tuple(errors[:MAX_PROBLEMS]))

    old_names = {name for name, _, _ in _list_texts(old)} if old else set()
    old_findings = _list_findings(catalog, old) if old and findings else ()
    old_messages = {(statement.name, finding.message) for statement, finding in old_findings}

    review = Review([], [])
    for statement, finding in findings:
        is_caused = statement.name in old_names and (statement.name, finding.message) not in old_messages
        if is_caused:
            review.broken.append(f"{statement.name}: {finding.message}")
        if is_caused or finding.severity != "remark":
            review.warnings.append(_format(statement, finding))

    review.warnings.extend(_describe_unprotected_types(new))
    review.warnings.extend(list_tool_warnings(new))
    return review


def review_split(catalog: Catalog) -> list[str]:
    """Return the mutations of a tenant that partitions would break, each with the reason."""
    types = parse_typedefs(catalog.typedefs)
    if isinstance(types, Refusal):
        return []

    return [
        _format(statement, finding)
        for statement in _compile_all(catalog, types)
        if isinstance(statement.field, OwnField) and statement.field.is_mutation
        for finding in PartitionReview(types, catalog, statement.field, statement.query).list_findings()
    ]


def list_stored_errors(catalog: Catalog) -> list[str]:
    """Return what a tenant's types would be refused for if they were new. They keep their meaning until they change."""
    types = parse_typedefs(catalog.typedefs)
    if isinstance(types, Refusal):
        return []

    findings = _list_findings(catalog, types)
    errors = [_format(statement, finding) for statement, finding in findings if finding.severity == "error"]
    return errors + _describe_unprotected_types(types)


def _describe_unprotected_types(types: TypeDefinitions) -> list[str]:
    return [f"{problem.message} ({problem.hint})" for problem in list_unprotected_types(types)]


def _list_findings(catalog: Catalog, types: TypeDefinitions) -> Iterator[tuple[_Statement, Finding]]:
    for statement in _compile_all(catalog, types):
        findings = StatementReview(types, catalog, statement.field, statement.query).list_findings()
        if isinstance(statement.field, OwnField) and statement.field.is_mutation:
            findings += ConditionReview(types, catalog, statement.field, statement.query).list_findings()
        elif list_wide_requirements(statement.query):
            findings.append(Finding("error", "it checks a condition ACROSS USERS", "only a mutation may"))
        if catalog.partitions and isinstance(statement.field, OwnField):
            findings += PartitionReview(types, catalog, statement.field, statement.query).list_findings()
        yield from ((statement, finding) for finding in findings)


def _compile_all(catalog: Catalog, types: TypeDefinitions) -> Iterator[_Statement]:
    """Yield the statements that compile. `ComputedFieldChecker` reports the others."""
    catalog = types.assume_in(catalog)
    for name, field, text in _list_texts(types):
        compiled = compile_query(text, catalog)
        if not isinstance(compiled, Refusal):
            yield _Statement(name, field, compiled.query)


def _list_texts(types: TypeDefinitions) -> Iterator[tuple[str, ComputedField, str]]:
    for own_field in types.own_fields:
        yield own_field.full_name, own_field, own_field.statement
    for node in types.nodes.values():
        for field in node.computed:
            yield f"{node.name}.{field.name}", field, build_query(node, field)


def _format(statement: _Statement, finding: Finding) -> str:
    return f"`{statement.name}`: {finding.message} ({finding.hint})"
