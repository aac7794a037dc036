"""Search signals: what a search looks for, and how it compares."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Numbers
from engine.database.search.graph_proximity import DEFAULT_MAX_DISTANCE

Vector = NDArray[np.float32]
SIGNAL_NAMES: Mapping[str, str] = {
    "words": "text", "meaning": "vector", "meaning around": "vector_context", "stream": "stream", "graph": "graph",
    "speaker": "author", "said then": "time", "about then": "mentioned_time", "when": "any_time",
    "question": "question", "answer": "answer", "names": "names", "length": "length",
    "importance": "importance", "recency": "recency", "use": "use", "own": "own",
    "origin": "origin", "hop": "hop", "section": "section", "identifier": "identifier",
}  # fmt: skip
"""The names of signals and boosts in MemQL and GraphQL."""
CALLERS_SIGNALS = ("graph", "importance", "recency", "use")
"""Those that count only if the caller asks for them."""
_ORDER = {"words": 0, "meaning": 1, "graph": 2}


@dataclass(frozen=True, slots=True, eq=False)
class SearchSignal:
    """One signal of a search. `words` takes a text, `meaning` a text or a vector of the tenant's model, `graph` roots
    to be near to. A query of None finds nothing. `properties`: those whose words are searched; None for the text of
    each kind."""

    method: Literal["words", "meaning", "graph"]
    query: str | Vector | Numbers | None
    weight: float = 1.0
    properties: tuple[str, ...] | None = None
    max_distance: int = DEFAULT_MAX_DISTANCE


@dataclass(frozen=True, slots=True, eq=False)
class Background:
    """What a question leaves unsaid, such as the subject of its conversation. The weight of each of the `terms` is
    relative to a word of the question, and `vector` is added to the question's unit vector."""

    terms: Mapping[str, float]
    vector: Vector | None = None


def question_signals(text: str) -> tuple[SearchSignal, ...]:
    """Return the signals for a plain question: its words and its embedding."""
    return SearchSignal("words", text), SearchSignal("meaning", text)


def sort_signals(signals: Sequence[SearchSignal]) -> list[SearchSignal]:
    """Sort signals into a fixed order, so that sums are the same to the last bit however the search was written."""
    return sorted(signals, key=lambda signal: _ORDER[signal.method])
