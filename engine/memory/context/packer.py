"""Fill the room of a draft with the offers of all sources that gain most for each token.

A source offers a text in several forms, such as a sentence, its passage and its whole message. The forms compete like
any other offers, so the best matches become whole before weak ones get a line. A source loses by the room that it has
taken, so neither a large handbook nor a long history crowds out the others.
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
"""Shortest forms that haven't fitted, after which a source counts as done."""
LEFTOVER = -100.0
"""The score of what gets only the room that nothing else wants."""
_MIN_LINE_BYTES = 12


@dataclass(frozen=True, slots=True)
class Offer:
    """One form of a text. `score` is the logarithm of its expected worth, which is 0 for a sentence that is surely
    needed. `cost` is what its length takes from that.

    `add` puts it into the draft, and returns False if it doesn't fit. `find_penalty` returns what it has lost by the
    lines that the draft has now; that never falls. `is_shortest`: if it doesn't fit, the draft is nearly full.
    `is_elastic`: it is a list of any length, and fills the room up to the draft's limit.
    """

    score: float
    add: Callable[[], bool | None]
    cost: float = 0
    is_shortest: bool = False
    is_elastic: bool = False
    find_penalty: Callable[[], float] = float


class Source:
    """The offers of one kind of line. `level` is added to all their scores, to put them on the common scale."""

    def __init__(self, offers: Iterable[Offer] = (), level: float = 0) -> None:
        self.level = level
        self.size = 0
        """The bytes that its lines have taken."""
        self._queue: list[tuple[float, int, Offer]] = []
        self._ties = count()
        self._misfits = 0
        self._min_score = -math.inf
        self.propose(offers)

    def propose(self, offers: Iterable[Offer]) -> None:
        """Add offers, also while another one is being taken. Of equal ones, the first wins."""
        for offer in offers:
            heapq.heappush(self._queue, (offer.cost - offer.score, next(self._ties), offer))

    def find_best_gain(self) -> float:
        """Return the score less the cost and penalty of the best offer; minus infinity if none is left."""
        while self._queue and self._misfits < MAX_MISFITS:
            loss, _, offer = self._queue[0]
            if offer.score < self._min_score:
                heapq.heappop(self._queue)
                continue

            present_loss = offer.cost - offer.score + offer.find_penalty()
            if present_loss <= loss:
                return self.level - loss
            heapq.heapreplace(self._queue, (present_loss, next(self._ties), offer))
        return -math.inf

    def pop_best(self) -> Offer:
        return heapq.heappop(self._queue)[-1]

    def count_misfit(self, offer: Offer, *, fills_gaps: bool) -> None:
        self._misfits += 1
        # Being short is no reason to get the last bytes.
        if self.size and not fills_gaps:
            self._min_score = max(self._min_score, offer.score - SELECTION_WEIGHTS["leftover"])


class Packer:
    """With `fills_gaps`, any offer may get the last bytes, however much better those were that didn't fit."""

    def __init__(self, corpus: Corpus, draft: Draft, sources: Iterable[Source], *, fills_gaps: bool) -> None:
        self._view = corpus.view
        self._draft = draft
        self._sources = list(sources)
        self._fills_gaps = fills_gaps

    def fill(self, min_gain: float = -math.inf) -> None:
        """Take the best offers that fit into the draft's budget, as long as they gain more than `min_gain`."""
        draft = self._draft
        while draft.size + _MIN_LINE_BYTES < draft.budget:
            self._view.check_deadline()
            gains = {source: self._find_gain(source) for source in self._sources}
            source = max(gains, key=gains.__getitem__)
            if gains[source] <= min_gain:
                break

            offer = source.pop_best()
            start_size = draft.size
            draft.limit = draft.budget
            if offer.is_elastic:
                draft.limit = draft.size + self._find_room(sorted(gains.values(), reverse=True))

            if not offer.add() and offer.is_shortest:
                source.count_misfit(offer, fills_gaps=self._fills_gaps)
            source.size += draft.size - start_size
        draft.limit = draft.budget

    @property
    def _loss_per_byte(self) -> float:
        return SELECTION_WEIGHTS["crowding"] / self._draft.budget

    def _find_gain(self, source: Source) -> float:
        return source.find_best_gain() - self._loss_per_byte * source.size

    def _find_room(self, gains: list[float]) -> int:
        """Return the bytes that the source with the first of these descending gains would get line by line. All sources
        that get any room end with the same gain."""
        room = self._draft.budget - self._draft.size
        total = -self._loss_per_byte * room
        last_gain = -math.inf
        for number, gain in enumerate(gains, 1):
            if gain <= last_gain:
                break
            total += gain
            last_gain = total / number
        return min(room, round((gains[0] - last_gain) / self._loss_per_byte))
