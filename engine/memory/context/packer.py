"""Fill the room of a draft with the offers that gain most for each token.

A source offers each text in several forms, such as a sentence, its passage and its whole message. The forms compete
like any other offers, so the best matches become whole before weak ones get a line.
"""

import heapq
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from itertools import count

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.corpus import Corpus
from engine.memory.context.draft import Draft

MAX_MISFITS = 8
"""Shortest forms that haven't fitted, after which the text counts as full."""
_MIN_LINE_BYTES = 12


@dataclass(frozen=True, slots=True)
class Offer:
    """One form of a text. `score` is the log odds that it is needed, and `cost` what its length takes from them.

    `add` puts it into the draft, and returns False if it doesn't fit. `find_penalty` returns what it has lost by the
    lines that the draft has now; that never falls. `is_shortest`: if it doesn't fit, the draft is nearly full.
    """

    score: float
    cost: float
    add: Callable[[], bool]
    is_shortest: bool = True
    find_penalty: Callable[[], float] = float


class Packer:
    """With `fills_gaps`, any offer may get the last bytes, however much better those were that didn't fit."""

    def __init__(self, corpus: Corpus, draft: Draft, *, fills_gaps: bool) -> None:
        self._view = corpus.view
        self._draft = draft
        self._fills_gaps = fills_gaps
        self._queue: list[tuple[float, int, Offer]] = []
        self._ties = count()

    def propose(self, offers: Iterable[Offer]) -> None:
        """Add offers, also while another one is being taken. Of equal ones, the first wins."""
        for offer in offers:
            heapq.heappush(self._queue, (offer.cost - offer.score, next(self._ties), offer))

    def fill(self, min_gain: float = -math.inf) -> None:
        """Take the best offers that fit into the draft's limit, down to a score less cost of `min_gain`."""
        draft = self._draft
        start_size = draft.size
        min_score = -math.inf
        misfits = 0
        while self._queue and misfits < MAX_MISFITS and draft.size + _MIN_LINE_BYTES < draft.limit:
            self._view.check_deadline()
            loss, _, offer = heapq.heappop(self._queue)
            if -loss < min_gain:
                return
            if offer.score < min_score:
                continue

            present_loss = offer.cost - offer.score + offer.find_penalty()
            if present_loss > loss:
                heapq.heappush(self._queue, (present_loss, next(self._ties), offer))
            elif not offer.add() and offer.is_shortest:
                misfits += 1
                # Being short is no reason to get the last bytes.
                if draft.size > start_size and not self._fills_gaps:
                    min_score = max(min_score, offer.score - SELECTION_WEIGHTS["leftover"])
