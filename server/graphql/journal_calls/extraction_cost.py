"""Say what new types with `@extract` will cost, in all journals of a tenant."""

import asyncio

from engine.database.read.read_options import ANY_TIME
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.claims.estimate import ClaimEstimate, add_estimates, describe_sync_cost, estimate_claims
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.extraction_rules import ExtractionRules
from memql.catalog.partitions import HOME
from server.graphql.context import Context
from server.graphql.journal_calls.calls import JournalCalls, gather
from server.typedefs.extraction import build_extraction_rules
from server.typedefs.parser import parse_typedefs

_UNCOUNTED = "a partition has given no estimate for its users' earlier texts: limit the cost by `--max-model-calls`"


async def describe_extraction_cost(context: Context, tenant: Tenant, typedefs: str) -> list[str]:
    """Return the notices for valid type definitions; none if no model fills them."""
    rules = await asyncio.to_thread(_read_rules, typedefs)
    if not (isinstance(tenant.extractor, ModelFactExtractor) and any(type_.may_update for type_ in rules.values())):
        return []

    calls = JournalCalls(context)
    estimates = [await estimate_claims_here(tenant, typedefs)]
    notices = describe_sync_cost(rules, tenant.extractor)
    if tenant.catalog.partitions:
        others = [partition for partition in calls.partitions.partitions if partition != HOME]
        try:
            estimates += await gather(lambda each: calls.call(each, "estimate_claims", typedefs), others)
        except RefusedError:  # It is away. The types are applied all the same.
            notices.append(_UNCOUNTED)

    total = add_estimates(estimates)
    return [total.describe(), *notices] if total.calls else notices


async def estimate_claims_here(tenant: Tenant, typedefs: str) -> list[int]:
    return list(await asyncio.to_thread(_estimate, tenant, typedefs))


def _estimate(tenant: Tenant, typedefs: str) -> ClaimEstimate:
    if not isinstance(tenant.extractor, ModelFactExtractor):
        return ClaimEstimate()

    def find_actor(position: int) -> str:
        record = tenant.record(position)
        return record.actor if record else ""

    with tenant.read_view(WORKER, ANY_TIME) as view:
        return estimate_claims(view, _read_rules(typedefs), tenant.extractor, find_actor)


def _read_rules(typedefs: str) -> ExtractionRules:
    return build_extraction_rules(unwrap(parse_typedefs(typedefs)))
