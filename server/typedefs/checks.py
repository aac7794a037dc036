"""Check type definitions against the limits and the catalog of a tenant, before its data is checked."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

import numpy as np

from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.database.write.decide.validation import MAX_PROBLEMS
from engine.limits import Limits
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import CALL_KIND, Kind
from memql.errors import Problem, Reason, Refusal, over_limit
from server.config.request_limits import RequestLimits
from server.typedefs.computed import compute_values
from server.typedefs.definitions import NodeType, TypeDefinitions
from server.typedefs.parser import parse_typedefs
from server.typedefs.source_reader import INVALID_TYPEDEFS, UNSUPPORTED_DIRECTIVE, find_span
from server.typedefs.statement_checks import ComputedFieldChecker, to_property_type

_SAMPLE_NODES = 100
"""Nodes for which each computed field is tried: the types of some values are known only when a query runs."""


def read_typedefs(text: str, limits: Limits, requests: RequestLimits) -> TypeDefinitions | Refusal:
    """Return the types of a file that is valid by itself and within the limits, or its problems."""
    if len(text) > (maximum := requests.document_characters):
        message = f"the file is longer than `requests.document_characters` allows ({maximum:,})"
        problem = Problem("LIMIT_EXCEEDED", message, "", "shorten it, or raise the limit", find_span(text, maximum))
        return Refusal(Reason.LIMIT, (problem,))
    types = parse_typedefs(text)
    if isinstance(types, Refusal):
        return types
    on_relations = list(types.relation_properties.values())
    maps = [*types.results.values(), *types.inputs.values()]
    lists = [
        ("kinds", [*types.nodes.values(), *on_relations, *types.enums.values(), *maps]),
        ("properties_per_kind", types.own_fields),
        *(("properties_per_kind", type_.fields) for type_ in maps),
        *(("properties_per_kind", each.fields) for each in types.nodes.values()),
        *(("properties_per_kind", each.properties) for each in on_relations),
    ]
    for limit, definitions in lists:
        if len(definitions) > (maximum := getattr(limits, limit)):
            refusal = over_limit(limit, maximum, len(definitions), "")
            problem = replace(refusal.problems[0], span=definitions[maximum].span)
            return replace(refusal, problems=(problem,))
    return types


def check_labels(types: TypeDefinitions) -> Refusal | None:
    """Return a refusal for the labels that `@neo4j/graphql` takes from a token or a request. The parser accepts them,
    since stored definitions may have them."""
    hint = "it would separate nothing: give a fixed label, and keep customers apart by tenants or by the domain USER"
    problems = [
        Problem(UNSUPPORTED_DIRECTIVE, f"the dynamic label `{node.label[:80]}` is not supported", "", hint, node.span)
        for node in types.nodes.values()
        if node.label.startswith("$")
    ]
    return Refusal(Reason.INVALID, tuple(problems[:MAX_PROBLEMS])) if problems else None


def check_in_tenant(view: ReadView, types: TypeDefinitions) -> Refusal | None:
    """Return a refusal if the types contradict the kinds of a tenant, or a computed field is wrong. The view is that of
    an administrator."""
    view = assume_types(view, types)
    problems = [problem for node in types.nodes.values() for problem in _check_kind(view, node)]
    problems = problems or list(islice(_check_computed(view, types), MAX_PROBLEMS))
    return Refusal(Reason.INVALID, tuple(problems[:MAX_PROBLEMS])) if problems else None


def assume_types(view: ReadView, types: TypeDefinitions) -> ReadView:
    """Return the view with the catalog that it would have if the types were applied."""
    return replace(view, catalog=types.assume_in(view.own_catalog))


def _has_calls(view: ReadView) -> bool:
    scope = view.scope
    return bool(scope.columns.column("stream")[: scope.count][scope.visible_of_kinds(CALL_KIND)].any())


def _check_kind(view: ReadView, node: NodeType) -> Iterator[Problem]:
    catalog = view.catalog
    kind: Kind | None = catalog.kinds.get(node.label)
    # A type with the label of calls has taken the place of their kind, and would take the calls for its nodes.
    is_built_in = not kind.is_declared if kind else node.label == CALL_KIND and _has_calls(view)
    if is_built_in:
        hint = f'keep the name of the type, and give its nodes another label: `@node(labels: ["My{node.label}"])`'
        yield Problem(INVALID_TYPEDEFS, f"`{node.label}` is a built-in kind", "", hint, node.span)
        return
    for field in node.properties if kind else ():
        declared = kind.properties.get(field.property) if kind else None
        expected = to_property_type(field.type.name, is_list=field.type.is_list)
        if declared is None and field.property != "id" and not catalog.open:
            message = f"the kind `{node.label}` has no property `{field.property}`"
            yield Problem(INVALID_TYPEDEFS, message, "", "add it with `declareProperty`, or use `@alias`", field.span)
        elif declared and declared.type != expected and "any" not in (declared.type, expected):
            message = f"the kind `{node.label}` declares `{field.property}` as {declared.type}"
            yield Problem(INVALID_TYPEDEFS, message, "", "give the field that type", field.span)


def _check_computed(view: ReadView, types: TypeDefinitions) -> Iterator[Problem]:
    checker = ComputedFieldChecker(types, view.catalog)
    for own_field in types.own_fields:
        view.check_deadline()
        yield from checker.check_own(own_field)
    for node in (each for each in types.nodes.values() if each.computed):
        sample = view.items(
            np.flatnonzero(TypedNodes(LazyGraph(view, view.now), node.label).find_all())[:_SAMPLE_NODES]
        )
        for field in node.computed:
            view.check_deadline()
            yield from (problems := checker.check(node, field))
            if problems or any(each.type.is_required and each.default is None for each in field.arguments):
                continue
            try:
                compute_values(view, types, node, field, sample, {it.name: it.default for it in field.arguments})
            except RefusedError as error:
                yield from (replace(each, span=field.span) for each in error.refusal.problems)
