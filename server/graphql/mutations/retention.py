"""The mutation `applyRetentionRules`: forget what the retention rules select now, or show what that would be."""

from collections.abc import Iterator

import strawberry

from engine.lifecycle.retention.erasure import erase_due_items, find_due_items
from engine.lifecycle.retention.rules import (
    RetentionRule,
    apply_rule,
    find_items,
    forget_batch,
    list_retired_ids,
    read_rules,
)
from engine.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Position

_MAX_SECONDS = 5.0
"""Time after which a request forgets nothing more. The next request continues."""


@strawberry.input(description="Which retention rules to apply.")
class ApplyRetentionRulesInput:
    rules: list[strawberry.ID] | None = optional_field("IDs of the rules. Default: all that you may see.")
    dry_run: bool = strawberry.field(default=False, description="Whether to return the items without forgetting them.")


@strawberry.type(description="What a retention rule has forgotten.")
class RetentionResult:
    id: strawberry.ID = field("ID of the rule.")
    name: str = field("Name of the rule.")
    item_count: int = field(
        "Number of items that it forgot, with what was derived from them alone. A dry run counts only the first "
        "`limits.retention_items` that the rule returns, and what was derived from them."
    )
    items: list[strawberry.ID] = field("In a dry run: the IDs of these items.")
    erased_count: int = field(
        "Number of items that it erased after their period of grace, with what was derived from them alone. A dry run "
        "counts those that are due."
    )
    problem: str | None = field("Why the rule could not be applied; null if it was.")


@strawberry.type(description="The results of the rules.")
class ApplyRetentionRulesPayload:
    results: list[RetentionResult] = field("What each rule has forgotten.")
    is_done: bool = field("False if the time did not suffice for all items: repeat the request.")
    position: Position = field("Journal position after the request.")


async def _apply_rules(info: ResolverInfo, input_: ApplyRetentionRulesInput) -> ApplyRetentionRulesPayload | Refusal:
    def work(tenant: Tenant) -> ApplyRetentionRulesPayload:
        with tenant.read_view(info.context.principal) as view:
            rules = [rule for rule in read_rules(view) if input_.rules is None or rule.id in input_.rules]
        deadline = tenant.clock.monotonic() + _MAX_SECONDS
        results = [_apply_rule(tenant, rule, input_.dry_run, deadline) for rule in rules]
        return ApplyRetentionRulesPayload(
            results=results, is_done=tenant.clock.monotonic() < deadline, position=Position(tenant.position)
        )

    payload = await info.context.run_on_tenant(work, for_write=True)
    if isinstance(payload, ApplyRetentionRulesPayload):
        info.context.show_position(payload.position)
    return payload


def _apply_rule(tenant: Tenant, rule: RetentionRule, dry_run: bool, deadline: float) -> RetentionResult:
    count, erased_count, ids, problem = 0, 0, list[strawberry.ID](), None
    try:
        if dry_run:
            items, position = find_items(tenant, rule)
            decision, _ = forget_batch(tenant.preview, rule, items, position)
            ids = list(map(strawberry.ID, list_retired_ids(decision.events)))
            count, erased_count = len(ids), len(find_due_items(tenant, rule))
        else:
            for forgotten in _run_until(tenant, apply_rule(tenant, rule), deadline):
                count += forgotten
            for erased in _run_until(tenant, erase_due_items(tenant, rule), deadline):
                erased_count += erased
    except RefusedError as error:
        problem = str(error)
    return RetentionResult(
        id=strawberry.ID(rule.id),
        name=rule.name,
        item_count=count,
        erased_count=erased_count,
        items=ids,
        problem=problem,
    )


def _run_until(tenant: Tenant, steps: Iterator[int], deadline: float) -> Iterator[int]:
    while tenant.clock.monotonic() < deadline and (count := next(steps, None)) is not None:
        yield count


APPLY_RETENTION_RULES = create_mutation(
    "applyRetentionRules", ApplyRetentionRulesInput, ApplyRetentionRulesPayload, _apply_rules
)
