"""The field `documentProgress`: how far the work is that follows a large sync."""

import math
from dataclasses import replace

import numpy as np
import strawberry

from engine.database.read.read_options import ANY_TIME
from engine.memory.lifecycle.state import find_pending_events
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.context import ResolverInfo
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field


@strawberry.type(
    description="The work on the documents that you may see. Their sections are found by their words at once. Vectors "
    "follow, and then entities, facts and links."
)
class DocumentProgress:
    sections: int = field("Number of sections in the current versions.")
    sections_without_vectors: int = field("Number of sections that wait for their vectors; 0 without an embedder.")
    unread_sections: int = field(
        "Number of sections that wait for their entities, facts and links; 0 if consolidation is off."
    )
    seconds_left: int | None = field(
        "Estimated seconds of work for these sections, at the recent pace: 0 if none waits, null during a `problem`."
    )
    problem: str | None = field("What the work waits for, such as an embedding API that is down; null if it runs.")


async def read_document_progress(info: ResolverInfo) -> DocumentProgress:
    context = info.context

    def measure(tenant: Tenant) -> DocumentProgress:
        deferred = tenant.deferred_sections
        consolidation = next((each for each in tenant.statuses() if each.name == "consolidation"), None)
        # After a start, only the store knows which vectors are missing, until the vector worker has looked there.
        is_scanned = deferred.is_scanned
        options = ANY_TIME if is_scanned else replace(ANY_TIME, at_least=tenant.position, stores=("vectors",))
        with tenant.read_view(context.principal, options) as view:
            columns = view.scope.columns
            memories = columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Memory")))
            sections = memories[columns.are_put_sections(memories)]
            unread = int(columns.are_put_sections(find_pending_events(view.scope)).sum()) if consolidation else 0
            if is_scanned or view.embedder is None:
                unembedded = int(np.isin(deferred.list_unembedded(), sections).sum())
            else:
                unembedded = len(view.stores.vectors.find_missing(view.embedder.model, sections))

        problem = deferred.embedding_problem if unembedded else ""
        problem = problem or (consolidation.problem if consolidation and unread else "")
        seconds = unembedded * deferred.embedding_pace.seconds_per_section
        seconds += unread * deferred.reading_pace.seconds_per_section
        return DocumentProgress(
            sections=len(sections),
            sections_without_vectors=unembedded,
            unread_sections=unread,
            seconds_left=None if problem else math.ceil(seconds),
            problem=problem or None,
        )

    result = await context.run_on_tenant(measure)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result
