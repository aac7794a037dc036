"""Write versions of documents. Each is decided once, and only the sections that need new vectors get them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from engine.database.write.decide.decision import Decision
from engine.database.write.decide.validation import Validator
from engine.database.write.prepared_decision import PreparedDecision
from engine.embedding.contract import Embedder
from engine.embedding.passage_embedding import embed_sections
from engine.model.commands import CommandRequest
from engine.model.document_commands import PutDocument
from engine.model.events import ItemRecorded
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.write_budget import WriteBudget
from engine.runtime.priorities import Priority, Turn
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.turns import finish
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

_MAX_YIELD_SECONDS = 0.5
"""Time for which the deferred puts of one request wait for contexts."""


@dataclass(slots=True)
class _Put:
    """A put that is decided, and not yet committed. Without `prepared`, the committer has to decide it."""

    request: CommandRequest
    prepared: PreparedDecision | None


def estimate_bytes(command: PutDocument, budget: WriteBudget) -> int:
    """Return a document's size before anything is copied. The event and the memory of a section repeat its place."""
    return 2 * budget.measure(
        [(each.text, each.headings, command.source, *(it.target for it in each.links)) for each in command.sections]
    )


def write_documents(
    tenant: Tenant,
    commands: Sequence[tuple[PutDocument, str | None]],
    principal: Principal,
    budget: WriteBudget | None = None,
) -> list[Receipt | Refusal]:
    """Write documents with their idempotency keys in one commit, each as a record of its own. Return the receipt or
    the refusal of each. Blocks the calling thread.

    If another version is written meanwhile, sections may lack their vectors until the vector worker adds them."""
    outcomes: list[_Put | Refusal] = []
    planned_bytes = 0
    foreground_characters = tenant.limits.foreground_characters

    # A large sync would take half of the interpreter from each context.
    is_deferred = any(command.defers for command, _ in commands)
    turn = Turn(tenant.priorities, Priority.IMPORT, _MAX_YIELD_SECONDS if is_deferred else 0.0)

    for command, key in commands:
        turn.give_way()
        try:
            if budget:
                budget.check(planned_bytes + estimate_bytes(command, budget))
            put = _Put(*tenant.prepare(CommandRequest(command, principal, key, budget)))
            # The budget counts only what is committed, which the documents before this one are not yet.
            if budget and put.prepared and isinstance(put.prepared.result, Decision):
                planned_bytes += put.prepared.result.byte_size
                budget.check(planned_bytes)

            if tenant.embedder and not command.defers:
                foreground_characters -= _add_vectors(tenant, tenant.embedder, put, foreground_characters)
            outcomes.append(put)
        except RefusedError as error:
            outcomes.append(error.refusal)

    turn.give_way()
    requests = [(put.request, put.prepared) for put in outcomes if isinstance(put, _Put)]
    results = iter(tenant.write_prepared(requests) if requests else ())
    return [next(results) if isinstance(outcome, _Put) else outcome for outcome in outcomes]


def _add_vectors(tenant: Tenant, embedder: Embedder, put: _Put, max_characters: int) -> int:
    """Embed the new texts of a put, unless they are too long. Return how many characters were embedded."""
    request = put.request
    decision = put.prepared.result if put.prepared else tenant.preview(request.command, request.principal)
    events = decision.events if isinstance(decision, Decision) else ()
    memories = [each for each in events if isinstance(each, ItemRecorded) and each.kind == "Memory" and not each.vector]
    texts = list(dict.fromkeys(str(memory.properties["text"]) for memory in memories))
    characters = sum(map(len, texts))
    if not 0 < characters <= max_characters:
        return 0

    results = unwrap(finish(embed_sections(embedder, texts)))
    embeddings = {text: each for text, each in zip(texts, results, strict=True) if not isinstance(each, Refusal)}

    validator = Validator(tenant.catalog, tenant.limits)
    for memory in memories:
        text = str(memory.properties["text"])
        memory.vector = validator.check_embedding(embeddings.get(text), text, "embedding")
    validator.raise_problems()

    # The command keeps them too, in case it has to be decided again.
    put.request = replace(request, command=request.command.model_copy(update={"embeddings": embeddings}))
    return characters
