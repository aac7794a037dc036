"""Give each expected item its line in a context, or the first step that has left it out."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from engine.memory.context.context import WrittenContext
from engine.memory.context.request import Request
from engine.memory.context.steps import ContextSteps, Step
from engine.model.calls import is_call, read_call
from engine.model.state import ItemState
from memql.catalog.prompt_rules import NodeDisplay
from memql.catalog.type_constraints import NodeConstraint
from server.graphql.context import Context
from server.graphql.queries.search.context_search import ContextSearch
from server.graphql.queries.search.context_types import ContextLine, ContextOmission, ExpectedLine
from server.graphql.queries.search.expected import advice
from server.graphql.queries.search.expected.targets import Target, find_target, find_type
from server.graphql.queries.search.expected_hits import AbsenceReason, SearchLookup, find_searched_item
from server.graphql.queries.search.hits import find_searched_items
from server.graphql.queries.search.inputs import DEFAULT_KINDS, SearchInput
from server.graphql.queries.search.node_hits import NodeHits
from server.graphql.queries.search.prompt_views import PromptViews
from server.graphql.types.references import ItemReferenceInput, read_reference

_STEP_ORDER = {step: number for number, step in enumerate(Step)}
_CALL_REASONS: Mapping[Step, tuple[ContextOmission | None, AbsenceReason | None]] = {
    Step.NO_SPACE: (ContextOmission.NO_SPACE, None),
    Step.CALL_GATE: (ContextOmission.IRRELEVANT, None),
    Step.NOT_REQUESTED: (ContextOmission.IRRELEVANT, None),
    Step.OUTRANKED: (None, AbsenceReason.OUTRANKED),
    Step.FILTER: (None, AbsenceReason.FILTER),
    Step.KIND: (None, AbsenceReason.KIND),
    Step.CALL_NOT_READ: (None, AbsenceReason.KIND),
}


@dataclass(frozen=True, slots=True)
class ContextRun:
    """What the stages of one context have left behind. `excluded` are the versions that an arbitration took out."""

    input: SearchInput
    views: PromptViews
    node_hits: NodeHits
    search: ContextSearch
    excluded: Collection[int]
    request: Request
    written: WrittenContext
    lines: Sequence[ContextLine]


class _Gap(NamedTuple):
    """An item without a line."""

    item: ItemState
    step: Step
    advice: str


def explain_expected(context: Context, run: ContextRun, references: Sequence[ItemReferenceInput]) -> list[ExpectedLine]:
    """Return a line for each reference. Raise `RefusedError` if one is invalid, or names several items."""
    explainer = _Explainer(context, run)
    places = (f"expected[{index}]" for index in range(len(references)))
    return [
        explainer.explain(find_target(run.views.whole, read_reference(reference, place), place))
        for reference, place in zip(references, places, strict=True)
    ]


class _Explainer:
    def __init__(self, context: Context, run: ContextRun) -> None:
        self._context = context
        self._run = run
        self._view = run.views.screened
        self._builder = context.response_builder(self._view)
        self._whole_builder = context.response_builder(run.views.whole)
        self._steps = ContextSteps(run.request, run.search.sections, run.written)

        # Of a node's line, the other items are neighbours. Of any other line, they are what it says or sums up.
        node_labels = {line.label for line in run.written.state_lines if line.computed and line.computed.is_of_node}
        self._labels = {str(line.id): line.label for line in run.lines}
        self._neighbour_labels: dict[str, str] = {}
        for line in run.lines:
            labels = self._neighbour_labels if line.label in node_labels else self._labels
            for id_ in line.item_ids:
                labels.setdefault(id_, line.label)

    def explain(self, target: Target) -> ExpectedLine:
        """Of several sections, the first with a line gives the label, and the one that got furthest the step."""
        if not target.items:
            return ExpectedLine(
                label=None, omission=None, absence=AbsenceReason.NOT_FOUND, step=Step.NOT_FOUND, advice=advice.NOT_FOUND
            )

        items = [self._find_searched(item) for item in target.items]
        label = next((self._labels[item.id] for item in items if item.id in self._labels), None)
        gaps = [self._find_gap(item) for item in items if item.id not in self._labels]
        if not gaps:
            return ExpectedLine(label=label, omission=None, absence=None, step=None, advice=None)

        gap = max(gaps, key=lambda each: _STEP_ORDER[each.step])
        if label:
            share = f"The context has {len(items) - len(gaps):,} of its {len(items):,} sections."
            text = f"{share} Another was left out. {gap.advice}"
            return ExpectedLine(label=label, omission=None, absence=None, step=gap.step, advice=text)

        omission, absence = self._find_reason(gap.item if target.document else target.items[0])
        return ExpectedLine(label=None, omission=omission, absence=absence, step=gap.step, advice=gap.advice)

    def _find_searched(self, item: ItemState) -> ItemState:
        """Return the version that a context would quote: for an event or a fact without a line, its memory."""
        whole = self._run.views.whole
        if item.id not in self._labels:
            item = find_searched_item(self._whole_builder, item, self._run.input)
        return _find_version(whole, item) or item

    def _find_gap(self, item: ItemState) -> _Gap:
        self._view.check_deadline()
        if node_type := find_type(self._view, item):
            return self._find_node_gap(item, node_type)
        if is_call(item):
            step = self._find_call_step(item)
            return _Gap(item, step, advice.advise_on_call(self._view, step, item))
        if self._steps.is_omitted_pin(item):
            return _Gap(item, Step.NO_SPACE, advice.advise_on_pin(self._view))

        step = self._find_text_step(item)
        failed_filters = self._lookup.find(item, None).failed_filters if step is Step.FILTER else ()
        text = advice.advise_on_text(self._view, step, item, failed_filters)
        if label := self._steps.find_restating_label(item):
            text = f"It isn't quoted, but line [{label}] of the profile comes from it. {text}"
        return _Gap(item, step, text)

    def _find_node_gap(self, node: ItemState, node_type: NodeConstraint) -> _Gap:
        # If no type has `@context`, none has a display.
        undescribed = NodeDisplay(node_type.label, node_type.label, is_private=node_type.is_private)
        display = self._view.prompt_rules.displays.get(node_type.label, undescribed)
        step = self._find_node_step(node, display)

        neighbour_label = self._neighbour_labels.get(node.id)
        partial_list = self._steps.find_partial_list(display)
        would_always_help = self._steps.would_always_help(node, display)
        missing = advice.MissingNode(node, node_type, neighbour_label, partial_list, would_always_help)
        return _Gap(node, Step.NEIGHBOR if neighbour_label else step, advice.advise_on_node(self._view, step, missing))

    def _find_node_step(self, node: ItemState, display: NodeDisplay) -> Step:
        if step := self._find_view_step(node):
            return step
        if self._run.node_hits.lacks_room_for(node):
            return Step.NO_SPACE
        return self._steps.find_for_node(node, display) if display.is_described else Step.TYPE_WITHOUT_CONTEXT

    def _find_call_step(self, call: ItemState) -> Step:
        run = self._run
        if step := self._find_view_step(call):
            return step
        is_own = call.owner == self._view.scope.principal.id
        if not (is_own and self._view.catalog.settings.reads_tool(read_call(call).tool)):
            return Step.CALL_NOT_READ
        if run.input.kinds and call.kind not in run.input.kinds:
            return Step.KIND
        if run.request.is_overview and not run.input.kinds:
            return Step.NOT_REQUESTED
        if not (run.search.calls and run.search.calls.mask[call.dense]):
            return Step.FILTER
        return self._steps.find_for_call(call)

    def _find_view_step(self, item: ItemState) -> Step | None:
        """Return the step that has taken an item out of the context's view, if one has."""
        steps = Step.NOT_CURRENT, Step.TYPE_WITHOUT_CONTEXT, Step.NO_MEMORY, Step.FICTION, Step.WITHHELD
        # A request that names a time also finds what isn't true any more.
        if self._run.search.mask[item.dense]:
            return None
        return next((step for view, step in zip(self._run.views, steps, strict=True) if not _has(view, item)), None)

    def _find_text_step(self, item: ItemState) -> Step:
        run, kinds = self._run, self._run.input.kinds or DEFAULT_KINDS
        if step := self._find_view_step(item):
            return step
        if item.kind == "Event" and item.kind not in kinds:
            return Step.NO_MEMORY if _is_consolidated(self._view, item) else Step.NOT_CONSOLIDATED
        if item.dense in run.excluded:
            return Step.ARBITRATION
        if not run.search.mask[item.dense]:
            return Step.FILTER if item.kind in kinds and self._unfiltered_mask[item.dense] else Step.KIND

        step = self._steps.find_for_text(item)
        # The sentence that the developer expects may be the one that was blanked.
        is_redacted = self._view.items([item.dense])[0].properties.get("text") != item.properties.get("text")
        return Step.WITHHELD if is_redacted and step in (Step.OUTRANKED, Step.RELEVANCE) else step

    def _find_reason(self, item: ItemState) -> tuple[ContextOmission | None, AbsenceReason | None]:
        """Return the coarser reason that the fields `omission` and `absence` have."""
        if is_call(item):
            return _CALL_REASONS.get(self._find_call_step(item), (None, AbsenceReason.NOT_FOUND))

        known = next(iter(self._view.last_known_items([item.root])), None)
        known = known and find_searched_item(self._builder, known, self._run.input)
        if known and (omission := self._run.written.omissions.get(known.dense)):
            return ContextOmission(omission.value), None
        return None, self._lookup.find(known, None).reason or AbsenceReason.OUTRANKED

    @cached_property
    def _unfiltered_mask(self) -> Mask:
        input_ = self._run.input
        kinds = [kind for kind in input_.kinds or DEFAULT_KINDS if kind in self._view.catalog.kind_names]
        return find_searched_items(self._view, input_, kinds, self._run.search.session)

    @cached_property
    def _lookup(self) -> SearchLookup:
        return SearchLookup(self._builder, self._context, self._run.node_hits.rest)


def _is_consolidated(view: ReadView, event: ItemState) -> bool:
    if event.root > view.scope.columns.state.get("consolidated", {}).get(event.stream, 0):
        return False

    # That progress is the latest, so what it has derived may be after the position of the view.
    adjacency = view.adjacency
    rows = adjacency.rows_at(np.array([event.root]))
    rows = rows[(adjacency.column("target")[rows] == event.root) & adjacency.are_of_kinds(rows, ["DERIVED_FROM"])]
    return not len(rows) or bool(adjacency.column("born")[rows].min() <= view.position)


def _find_version(view: ReadView, item: ItemState) -> ItemState | None:
    (dense,) = view.scope.visible_versions(np.array([item.root])).tolist()
    return view.items([dense])[0] if dense else None


def _has(view: ReadView, item: ItemState) -> bool:
    return bool(view.scope.visible_versions(np.array([item.root]))[0])
