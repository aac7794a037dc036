"""The mutation `applyRetentionRules`: forget what the retention rules select now, or show what that would be."""

from collections.abc import Sequence

import strawberry

from engine.memory.lifecycle.retention.rules import RetentionRule, read_rules
from engine.memory.lifecycle.retention.run import RetentionStep
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field, optional_field
from server.graphql.types.scalars import Position


@strawberry.input(description="Which retention rules to apply.")
class ApplyRetentionRulesInput:
    rules: list[strawberry.ID] | None = optional_field("IDs of the rules. Default: all that you may see.")
    dry_run: bool = strawberry.field(default=False, description="Whether to return the items without forgetting them.")


@strawberry.type(description="What a retention rule has forgotten.")
class RetentionResult:
    id: strawberry.ID = field("ID of the rule.")
    name: str = field("Name of the rule.")
    item_count: int = field("Number of items that it forgot, with what was derived from them alone.")
    items: list[strawberry.ID] = field("In a dry run: the IDs of these items.")
    erased_count: int = field(
        "Number of items that it erased after their period of grace, with what was derived from them alone and the "
        "answers that were given them."
    )
    erased_items: list[strawberry.ID] = field("In a dry run: the IDs of the items that it would erase.")
    problem: str | None = field("Why the rule could not be applied to all of its items; null if it was.")


@strawberry.type(description="The results of the rules.")
class ApplyRetentionRulesPayload:
    results: list[RetentionResult] = field("What each rule has forgotten.")
    is_done: bool = field(
        "False if the time did not suffice for all items. Repeat the request within a minute to continue this run "
        "or dry run, and add up the results."
    )
    position: Position = field("Journal position after the request.")


async def _apply_rules(info: ResolverInfo, input_: ApplyRetentionRulesInput) -> ApplyRetentionRulesPayload | Refusal:
    def work(tenant: Tenant) -> ApplyRetentionRulesPayload:
        with tenant.read_view(info.context.principal) as view:
            rules = [rule for rule in read_rules(view) if input_.rules is None or rule.id in input_.rules]
        steps, is_done = tenant.retention_runs.advance(info.context.principal.id, rules, is_dry=input_.dry_run)
        results = [_sum_steps(rule, [each for each in steps if each.rule == rule], input_.dry_run) for rule in rules]
        return ApplyRetentionRulesPayload(results=results, is_done=is_done, position=Position(tenant.position))

    payload = await info.context.run_on_tenant(work, for_write=True)
    if isinstance(payload, ApplyRetentionRulesPayload):
        info.context.show_position(payload.position)
    return payload


def _sum_steps(rule: RetentionRule, steps: Sequence[RetentionStep], dry_run: bool) -> RetentionResult:
    forgotten = [strawberry.ID(id_) for step in steps for id_ in step.forgotten]
    erased = [strawberry.ID(id_) for step in steps for id_ in step.erased]
    return RetentionResult(
        id=strawberry.ID(rule.id),
        name=rule.name,
        item_count=len(forgotten),
        items=forgotten if dry_run else [],
        erased_count=len(erased),
        erased_items=erased if dry_run else [],
        problem=next((str(step.problem) for step in steps if step.problem), None),
    )


APPLY_RETENTION_RULES = create_mutation(
    "applyRetentionRules", ApplyRetentionRulesInput, ApplyRetentionRulesPayload, _apply_rules
)
