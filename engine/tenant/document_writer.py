"""Write a version of a document, with vectors for only those sections that need new ones."""

from engine.embedding.passage_embedding import embed_sections
from engine.model.commands import Principal
from engine.model.document_commands import PutDocument
from engine.model.events import ItemRecorded
from engine.model.record_format import Receipt
from engine.model.write_budget import WriteBudget
from engine.runtime.refusals import unwrap
from engine.runtime.turns import finish
from engine.tenant.tenant import Tenant
from memql.errors import Refusal


def estimate_bytes(command: PutDocument, budget: WriteBudget) -> int:
    """Return a document's size before anything is copied. The event and the memory of a section repeat its place."""
    return 2 * budget.measure(
        [(each.text, each.headings, command.source, *(it.target for it in each.links)) for each in command.sections]
    )


def write_document(
    tenant: Tenant,
    command: PutDocument,
    principal: Principal,
    key: str | None = None,
    budget: WriteBudget | None = None,
) -> Receipt:
    """Raise `RefusedError` if the command is refused. Blocks the calling thread.

    If another version is written meanwhile, sections may lack their vectors until the vector worker adds them."""
    if budget:
        budget.check(estimate_bytes(command, budget))
    if tenant.embedder and not command.defers:
        events = unwrap(tenant.preview(command, principal)).events
        memories = (each for each in events if isinstance(each, ItemRecorded) and each.kind == "Memory")
        texts = list(dict.fromkeys(str(each.properties["text"]) for each in memories if each.vector is None))
        if sum(map(len, texts)) > tenant.limits.foreground_characters:
            return unwrap(tenant.write_sync(command.model_copy(update={"defers": True}), principal, key, budget))
        results = unwrap(finish(embed_sections(tenant.embedder, texts))) if texts else ()
        embeddings = {text: each for text, each in zip(texts, results, strict=True) if not isinstance(each, Refusal)}
        command = command.model_copy(update={"embeddings": embeddings})
    return unwrap(tenant.write_sync(command, principal, key, budget))
