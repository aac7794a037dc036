"""The mutation `consolidate`: find facts in events that were consolidated before."""

from typing import Any

import strawberry

from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.text.event_text import clean_content
from memql.errors import Refusal, invalid
from server.graphql.context import ResolverInfo
from server.graphql.mutations.field import create_mutation
from server.graphql.types.fields import field, optional_field
from server.graphql.types.nodes import RejectedFacts, list_rejected_facts

DEFAULT_MODEL_CALLS = 1_000


@strawberry.input(description="The events to read again.")
class ConsolidateInput:
    after: strawberry.ID | None = optional_field(
        "The `lastEvent` of the previous call. Default: starts with the first event, and a new run of consolidation."
    )
    dry_run: bool = strawberry.field(description="Whether to return the facts without recording them.", default=False)
    only_types: bool = strawberry.field(
        description="Whether to look for no facts, and only fill the types with `@extract`. Events that were read for "
        "the present types cost nothing.",
        default=False,
    )
    max_model_calls: int = strawberry.field(
        description="How often a language model may be called, if it finds the facts. If that is too few, fewer events "
        "are read; the call is refused if none can be. For all calls together, subtract the `modelCalls` of the "
        "previous ones.",
        default=DEFAULT_MODEL_CALLS,
    )


@strawberry.type(description="A fact that was missing.")
class MissingFact:
    text: str = field("The fact as a sentence.")
    quote: str = field("The sentence of the event that tells it.")
    event: strawberry.ID = field("ID of the event.")


@strawberry.type(description="The events that were read, and the facts that were missing.")
class ConsolidatePayload:
    event_count: int = field("Number of events that were read.")
    remaining_count: int = field("Number of events after them.")
    last_event: strawberry.ID | None = field("ID of the last event that was read; null if there was none left.")
    facts: list[MissingFact] = field("The facts that were recorded or, with `dryRun`, would be.")
    model_calls: int = field("How often a language model was called for these events, also shortly before.")
    claim_count: int = field("Number of the claims for types with `@extract` that were recorded.")
    tool_call_count: int = field("Number of the calls of tools that were recorded, or got their result.")
    rejected_facts: list[RejectedFacts] = field("The facts and claims in these events that were left out, by reason.")


async def _consolidate(info: ResolverInfo, input_: ConsolidateInput) -> Any:
    if input_.only_types and input_.dry_run:
        hint = "`applyTypedefs` estimates the cost, and `memql model try --types` shows what a text gives"
        return invalid("INVALID_VALUE", "types are not filled in a dry run", "input.dryRun", hint)

    result = await info.context.run_on_tenant(
        lambda tenant: backfill_facts(
            tenant,
            input_.after,
            max_model_calls=input_.max_model_calls,
            dry_run=input_.dry_run,
            only_types=input_.only_types,
        ),
        for_write=not input_.dry_run,
    )
    if isinstance(result, Refusal):
        return result
    facts = []
    for event, command in result.facts:
        place = command.links[0].properties
        quote = clean_content(event).excerpt(place["start"], place["end"])
        facts.append(MissingFact(text=command.text or "", quote=quote, event=strawberry.ID(event.id)))
    return ConsolidatePayload(
        event_count=result.event_count,
        remaining_count=result.remaining_count,
        last_event=strawberry.ID(result.last_event) if result.last_event else None,
        facts=facts,
        model_calls=result.model_calls,
        claim_count=result.claim_count,
        tool_call_count=result.tool_call_count,
        rejected_facts=list_rejected_facts(result.rejections),
    )


CONSOLIDATE = create_mutation("consolidate", ConsolidateInput, ConsolidatePayload, _consolidate)
