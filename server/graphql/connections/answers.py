"""Load the fields of answers, and the answers of items."""

from collections.abc import Collection, Sequence
from typing import Any

import numpy as np

from engine.database.query.answers.changes import find_changed_queries
from engine.database.read.answers import find_uses, read_sources
from engine.model.answer_query import read_answer_query
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from server.graphql.connections.pages import Paging
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.answers import AnswerList, AnswerSource
from server.graphql.types.nodes import DEFAULT_ANSWERS, Item
from server.graphql.types.scalars import ChangeAction


def load_given_items(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    sources = read_sources(builder.view, sorted({state.root for state in parents}))
    if field.arguments.get("relied_on_only"):
        sources = {root: [each for each in own if each.is_relied_on] for root, own in sources.items()}
    all_sources = [source for own in sources.values() for source in own]
    given = _load_versions(builder, [each.given for each in all_sources], nested_fields(field.inner, "item"))
    current = _load_versions(builder, [each.current for each in all_sources], nested_fields(field.inner, "current"))
    return lambda state: [
        AnswerSource(
            label=label if isinstance(label := source.relation.properties.get("label"), str) else None,
            cited=source.is_cited,
            relied_on=source.is_relied_on,
            implied=bool(source.relation.properties.get("implied")),
            item=given[source.given.dense],
            current=current[source.current.dense],
            change=ChangeAction(change) if (change := source.change) else None,
        )
        for source in sources[state.root]
    ]


def _load_versions(
    builder: ResponseBuilder, states: Sequence[ItemState], fields: Sequence[RequestedField]
) -> dict[int, Item]:
    distinct = {state.dense: state for state in states}
    return dict(zip(distinct, builder.items(list(distinct.values()), fields), strict=True))


def load_outdated(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    sources = read_sources(builder.view, sorted({state.root for state in parents}))
    outdated = find_changed_queries(builder.view, parents)
    outdated.update(root for root, own in sources.items() for source in own if source.is_relied_on and source.change)
    return lambda state: state.root in outdated


def load_cites_nothing(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    sources = read_sources(builder.view, sorted({state.root for state in parents}))
    return lambda state: (
        not read_answer_query(state.properties)
        and all(source.is_relied_on and not source.is_cited for source in sources[state.root])
    )


def load_answers(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the answers that relied on each item."""
    roots = np.unique([state.root for state in parents])
    steps = find_uses(
        builder.view,
        roots,
        includes_uncited=bool(field.arguments.get("include_uncited")),
        is_cited=field.arguments.get("cited"),
    )
    answers: dict[int, set[int]] = {root: set() for root in roots.tolist()}
    for root, answer in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
        answers[root].add(answer)
    lists = list_answers(builder, list(answers.values()), field.arguments.get("first", DEFAULT_ANSWERS), field.inner)
    lists_by_root = dict(zip(answers, lists, strict=True))
    return lambda state: lists_by_root[state.root]


def list_answers(
    builder: ResponseBuilder, groups: Sequence[Collection[int]], first: int, fields: Sequence[RequestedField]
) -> list[AnswerList]:
    """Return a list with the newest answers of each group, which has their roots. `fields` are those of the lists."""
    unwrap(Paging(first).validate(DEFAULT_ANSWERS, builder.view.limits.read_rows, 0))
    newest = [sorted(roots, reverse=True)[:first] for roots in groups]
    answers: dict[int, Any] = builder.items_by_root(
        (root for roots in newest for root in roots), nested_fields(fields, "nodes")
    )
    return [
        AnswerList(nodes=[answers[root] for root in shown], total_count=len(roots))
        for shown, roots in zip(newest, groups, strict=True)
    ]
