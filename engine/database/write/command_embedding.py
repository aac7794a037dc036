"""Add embeddings to commands that set the text of an item.

Events and entities are not embedded here: memories are made from events, and an entity is found by its name.
Loaded and changed plain nodes get their vectors in the background: that takes much longer than the write.
"""

import structlog

from engine.embedding.contract import Embedder
from engine.embedding.passage_embedding import embed_accepted_texts
from engine.limits import Limits
from engine.model.commands import AddItem, Command, Curate, NewItem, ReviseItem
from memql.catalog.catalog import Catalog
from memql.errors import Refusal
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import check_text

log = structlog.get_logger(__name__)

_NOT_EMBEDDED = ("Event", "Entity", "Stream")
_MAX_PLAIN_STEPS = 16
"""Steps of a statement up to which its new plain nodes are embedded at once."""


def embed_command(command: Command, catalog: Catalog, embedder: Embedder | None, limits: Limits) -> Command | Refusal:
    """Return the command with the vector of its text added, if it sets a text and has no vector; a refusal if the
    embedder is not available. The steps of a statement are embedded together. A text that the embedder
    rejects is written without a vector, and found by its words."""
    if embedder is None:
        return command
    steps = command.steps if isinstance(command, Curate) else (command,)
    texts_by_step = {
        index: text for index, step in enumerate(steps) if (text := _text_to_embed(step, len(steps), catalog, limits))
    }
    if not texts_by_step:
        return command
    embeddings = embed_accepted_texts(embedder, list(texts_by_step.values()))
    if isinstance(embeddings, Refusal):
        return embeddings
    embedded_steps = list(steps)
    for index, embedding in zip(texts_by_step, embeddings, strict=True):
        if isinstance(embedding, Refusal):
            log.warning("text not embedded", command=type(steps[index]).__name__, problem=str(embedding))
        else:
            embedded_steps[index] = steps[index].model_copy(update={"embedding": embedding})
    return (
        command.model_copy(update={"steps": tuple(embedded_steps)})
        if isinstance(command, Curate)
        else embedded_steps[0]
    )


def needs_embedding(command: Command, catalog: Catalog, limits: Limits) -> bool:
    """Return whether `embed_command` computes a vector for this command."""
    steps = command.steps if isinstance(command, Curate) else (command,)
    return any(_text_to_embed(step, len(steps), catalog, limits) for step in steps)


def _text_to_embed(command: Command, step_count: int, catalog: Catalog, limits: Limits) -> str:
    """Return the text to embed, or an empty string. An invalid text is not embedded; `decide` refuses it with the
    reason."""
    if not isinstance(command, NewItem | ReviseItem) or command.embedding is not None:
        return ""
    if step_count > _MAX_PLAIN_STEPS and isinstance(command, AddItem) and command.kind == PLAIN_KIND:
        return ""
    text = _searchable_text(command, catalog)
    return "" if not text.strip() or len(text) > limits.text_characters or check_text(text) else text


def _searchable_text(command: NewItem | ReviseItem, catalog: Catalog) -> str:
    """Return the text that the command sets and by which its item is searched, or an empty string."""
    if isinstance(command, ReviseItem):
        prefix = (command.id or "").partition("_")[0]
        kind = command.kind or next((name for name, kind in catalog.kinds.items() if kind.prefix == prefix), "")
        if kind == PLAIN_KIND or not (kind or catalog.open):
            return ""  # Its text also has the properties that stay.
        properties = dict(command.set)
    elif isinstance(command, AddItem) and command.kind == PLAIN_KIND:
        kind, properties = PLAIN_KIND, dict(command.properties)
    else:
        kind = command.kind if isinstance(command, AddItem) else command.kind_name
        properties = {name: getattr(command, name) for name in type(command).model_fields} | dict(command.properties)
    if kind in _NOT_EMBEDDED or not catalog.gets_vectors(kind, command.labels or ()):
        return ""
    return catalog.text_of(kind, properties)
