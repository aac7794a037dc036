"""The mutation `updateInsights`: derive the insights now, or show what would change."""

from dataclasses import replace
from enum import Enum
from functools import cache

import strawberry

from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.reconciliation import InsightChange
from engine.memory.lifecycle.insights.updater import InsightUpdater, Progress
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field
from server.graphql.types.scalars import Position, member

_MAX_SECONDS = 5.0
"""Time after which a request updates no further group. The next request continues."""


@strawberry.input(description="An update of the insights that the server derives by itself.")
class UpdateInsightsInput:
    dry_run: bool = strawberry.field(default=False, description="Whether to return the changes without writing them.")
    skip: int = strawberry.field(
        default=0, description="Number of groups to skip: `updatedGroups` of the previous request, or 0."
    )
    resume: bool = strawberry.field(
        default=False,
        description="Whether the first group only needs its remaining texts, which saves finding its themes again. "
        "Pass true if `pendingTexts` of the previous request was above 0.",
    )


@strawberry.enum(description="What an update does with an insight.")
class InsightAction(Enum):
    CREATED = member("created", "It is new.")
    REVISED = member("revised", "It gets a new version, or other evidence.")
    RETIRED = member("retired", "It is forgotten, because it no longer follows from the data.")


@strawberry.type(description="A change of an insight.")
class InsightUpdate:
    action: InsightAction = field("What was done, or would be done in a dry run.")
    category: str = field("Its category, such as `theme`, `change` or `conversation`.")
    id: strawberry.ID | None = field("ID of the insight; null if it is new.")
    title: str | None = field("For a theme, its title; else null.")
    text: str = field("The insight after the change.")
    tags: list[str] = field("Its tags.")
    memory_count: int = field("Number of memories that belong to it.")


@strawberry.type(description="The changes of an update. Repeat it until `updatedGroups` is equal to `totalGroups`.")
class UpdateInsightsPayload:
    changes: list[InsightUpdate] = field("The changes in the groups of this request.")
    updated_groups: int = field("Number of groups that are done. A group is the data of one owner and domain.")
    total_groups: int = field("Number of groups with memories or facts.")
    pending_texts: int = field("Titles, summaries and procedures of the group with which the next request continues.")
    skipped_texts: int = field("Those that this request has left to a later update, in groups that count as done.")
    problem: str | None = field(
        "Why texts were skipped, such as a failure of the language model; null if time ran out."
    )
    position: Position = field("Journal position after the update.")


async def _update_insights(info: ResolverInfo, input_: UpdateInsightsInput) -> UpdateInsightsPayload | Refusal:
    def work(tenant: Tenant) -> UpdateInsightsPayload:
        updater = InsightUpdater(tenant, tenant.embedder, tenant.limits.memory_wait_ms)
        update = updater.preview if input_.dry_run else updater.update
        groups, changes = updater.find_groups(), list[InsightChange]()
        updated_groups, deadline = min(max(input_.skip, 0), len(groups)), tenant.clock.monotonic() + _MAX_SECONDS
        pending_texts, skipped_texts, problem = 0, 0, None
        while updated_groups < len(groups) and not pending_texts and tenant.clock.monotonic() < deadline:
            if not (input_.resume and updated_groups == input_.skip):
                changes += update(groups[updated_groups])
            progress = _write_texts(updater, groups[updated_groups], is_dry_run=input_.dry_run)
            changes += progress.changes
            # A group is repeated only while that achieves something, so that a client's loop ends.
            if progress.remaining_count and progress.changes and not input_.dry_run:
                pending_texts = progress.remaining_count
            else:
                skipped_texts += progress.remaining_count
                problem = str(progress.problem.problems[0]) if progress.problem else problem
                updated_groups += 1
        updates = [
            InsightUpdate(
                action=InsightAction(change.action), category=change.category,
                id=strawberry.ID(change.id) if change.id else None, text=change.text, tags=list(change.tags),
                memory_count=change.memory_count, title=change.title,
            )
            for change in changes
        ]  # fmt: skip
        return UpdateInsightsPayload(
            changes=updates,
            updated_groups=updated_groups,
            total_groups=len(groups),
            pending_texts=pending_texts,
            skipped_texts=skipped_texts,
            problem=problem,
            position=Position(tenant.position),
        )

    payload = await info.context.run_on_tenant(work)
    if isinstance(payload, UpdateInsightsPayload):
        info.context.show_position(payload.position)
    return payload


def _write_texts(updater: InsightUpdater, key: GroupKey, *, is_dry_run: bool) -> Progress:
    """Write summaries, procedures and titles. They have their own time, since the themes may have taken all."""
    clock = updater.tenant.clock
    deadline = clock.monotonic() + _MAX_SECONDS
    quoted = updater.compress(key, lambda: clock.monotonic() > deadline, is_dry_run=is_dry_run)
    if is_dry_run or quoted.remaining_count:
        return quoted
    # The model's time begins with its first call, which may have to wait for the update in the background.
    started_at = cache(clock.monotonic)
    written = updater.update_by_model(key, lambda: started_at() + _MAX_SECONDS < clock.monotonic())
    return replace(written, changes=quoted.changes + written.changes)


UPDATE_INSIGHTS = create_mutation("updateInsights", UpdateInsightsInput, UpdateInsightsPayload, _update_insights)
