"""Check the vector that a caller gives to a search."""

from typing import Any

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.search.query_vectors import GivenVector
from engine.database.write.decide.validation import Validator
from engine.model.commands import Embedding
from memql.errors import Refusal, invalid


def read_query_embedding(view: ReadView, embedding: Any) -> GivenVector | Refusal:
    """Return the vector of an `EmbeddingInput` with length 1, or a refusal if no stored vector can be compared with it.
    A tenant without vectors accepts any model: an application may search before its first write."""
    validator, model = Validator(view.catalog, view.limits), embedding.model
    checked = validator.check_embedding(Embedding(model=model, vector=tuple(embedding.vector)), "query", "embedding")
    if refusal := validator.refusal():
        return refusal
    assert checked, "a vector is valid or has a problem"
    spaces = {*view.stores.vectors.spaces()}
    if view.embedder and view.embedder.width and (spaces or model == view.embedder.model):
        spaces.add((view.embedder.model, view.embedder.width))
    widths = sorted(width for name, width in spaces if name == model)
    if spaces and not widths:
        hint = f"use one of {', '.join(sorted({f'`{name}`' for name, _ in spaces}))}, or search by `text`"
        return invalid("UNKNOWN_MODEL", f"no item has a vector of the model `{model}`", "embedding.model", hint)
    if widths and checked.width not in widths:
        message = f"a vector of `{model}` has {' or '.join(map(str, widths))} numbers, this one {checked.width}"
        return invalid("BAD_VECTOR", message, "embedding.vector", "embed the text with that model")
    vector = np.frombuffer(checked.data, "<f4")
    return GivenVector(model, vector / np.linalg.norm(vector))
