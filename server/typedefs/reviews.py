"""Review all statements of a file, and say what follows for applying it or for a split: refusals and warnings."""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from engine.database.write.decide.validation import MAX_PROBLEMS
from memql import ir
from memql.catalog.catalog import Catalog
from memql.compiler import compile_query
from memql.errors import Problem, Reason, Refusal
from memql.types.plain_nodes import PlainNames
from server.typedefs.computed import COMPUTED_FIELD, build_query
from server.typedefs.definitions import ComputedField, OwnField, TypeDefinitions
from server.typedefs.parser import parse_typedefs
from server.typedefs.partition_review import PartitionReview
from server.typedefs.statement_review import Finding, StatementReview
from server.typedefs.tool_review import list_tool_warnings


class Review(NamedTuple):
    """`broken` has the operations that stop working, each with the reason."""

    warnings: list[str]
    broken: list[str]


class _Statement(NamedTuple):
    name: str
    field: ComputedField
    query: ir.Query


def assume_catalog(catalog: Catalog, types: TypeDefinitions) -> Catalog:
    """Return the catalog that the tenant would have if the types were applied."""
    constraints = types.build_constraints()
    names = (catalog.plain_names or PlainNames()).union(constraints.names)
    kinds = catalog.with_types(types.text, constraints).kinds
    return replace(catalog, kinds=kinds, types=constraints, plain_names=names)


def review_change(catalog: Catalog, old: TypeDefinitions | None, new: TypeDefinitions) -> Review | Refusal:
    """Return a refusal for near misses of declared names. A file that the tenant has already stays valid."""
    findings = list(_list_findings(catalog, new))
    errors = [
        Problem(COMPUTED_FIELD, f"`{statement.name}`: {finding.message}", "", finding.hint, statement.field.span)
        for statement, finding in findings
        if finding.severity == "error"
    ]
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

    review.warnings.extend(list_tool_warnings(new))
    return review


def review_split(catalog: Catalog) -> Review:
    """Return what partitions would do to the mutations of a tenant."""
    review = Review([], [])
    types = parse_typedefs(catalog.typedefs)
    if isinstance(types, Refusal):
        return review

    for statement in _compile_all(catalog, types):
        if isinstance(statement.field, OwnField) and statement.query.writes:
            partitions = PartitionReview(types, catalog, statement.field, statement.query)
            review.warnings.extend(_format(statement, finding) for finding in partitions.list_weakened_rules())
            if failure := partitions.find_failure():
                review.broken.append(_format(statement, failure))
    return review


def _list_findings(catalog: Catalog, types: TypeDefinitions) -> Iterator[tuple[_Statement, Finding]]:
    for statement in _compile_all(catalog, types):
        findings = StatementReview(types, catalog, statement.field, statement.query).list_findings()
        if catalog.partitions and isinstance(statement.field, OwnField):
            partitions = PartitionReview(types, catalog, statement.field, statement.query)
            findings += filter(None, (partitions.find_failure(), *partitions.list_weakened_rules()))
        yield from ((statement, finding) for finding in findings)


def _compile_all(catalog: Catalog, types: TypeDefinitions) -> Iterator[_Statement]:
    """Yield the statements that compile. `ComputedFieldChecker` reports the others."""
    catalog = assume_catalog(catalog, types)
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
