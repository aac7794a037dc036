"""The vectors that a search compares: those of query texts, each embedded once, and those of stored items."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from engine.database.projections.texts.terms import tokenize_query
from engine.database.read.read_view import ReadView
from engine.database.search.signals import Vector
from engine.embedding.calibration import REFERENCE, Calibration
from engine.embedding.openai_compatible import calibrate_for_read, embed_for_read
from engine.embedding.recent_results import MAX_TEXTS, RecentResults
from engine.runtime.refusals import RefusedError
from engine.text.languages.detection import find_language
from memql.errors import Problem, Reason, Refusal

BATCH_TEXTS = 64
"""Texts that are embedded between two checks of the deadline: half a second for a local model."""
_OTHER_SCRIPT = re.compile(r"[^\W\d\u0000-\u02ff\u1e00-\u1eff]")
"""A letter that isn't Latin."""


class GivenVector(NamedTuple):
    """A vector of length 1 that the caller has computed with `model`. It stands for the text of the search."""

    model: str
    vector: Vector


class QueryVectors:
    """The vectors of the texts of a search. `model` is the model of the tenant's vectors, or "none", and `width` their
    number of dimensions, or 0 if unknown. `notices` say why texts have no vector."""

    def __init__(self, view: ReadView, given: GivenVector | None = None) -> None:
        if given and view.embedder and view.embedder.model != given.model:
            view = replace(view, embedder=None)  # Its vectors and its calibration don't fit the given one.
        self._view, self._given = view, given
        self._vectors: dict[str, Vector | None] = {}
        self._recent = RecentResults(view.scope.columns)
        spaces, embedder = view.stores.vectors.spaces(), view.embedder
        self.model = embedder.model if embedder else next((model for model, _ in spaces), "none")
        widths = [width for model, width in spaces if model == self.model]
        self.width = (
            embedder.width if embedder and (not widths or embedder.width in widths) else widths[0] if widths else 0
        )
        self.notices: dict[str, None] = {}
        if given:
            self.model, self.width = given.model, len(given.vector)
        elif embedder is None:
            self._add_notice("there is no embedder: found by words alone")
        elif spaces and not any(model == embedder.model for model, _ in spaces):
            other_models = ", ".join(sorted({model for model, _ in spaces}))
            self._add_notice(
                f"the stored vectors are from {other_models}, not from {embedder.model}: found by words alone"
            )
        self._is_disabled = bool(self.notices or given)
        self._sentence_count = 0
        self._outage: Refusal | None = None

    @cached_property
    def missing_count(self) -> int:
        """The number of items that have no vector of the model yet, and will get one. Of sections, only those count
        that the view shows."""
        view = self._view
        return view.missing_vector_count + view.count_unembedded(view.scope.visible_mask) if view.embedder else 0

    def _add_notice(self, notice: str) -> None:
        self.notices[notice] = None

    def _note_outage(self, refusal: Refusal) -> None:
        """Ask an unavailable embedder no more in this read: the waits would add up to its deadline."""
        if refusal.reason is Reason.UNAVAILABLE:
            self._outage = refusal

    def prepare(self, texts: Iterable[str]) -> None:
        """Embed the texts that have no vector yet, many in one call. Raise `RefusedError` at a limit."""
        embedder = self._view.embedder
        new_texts = [text for text in dict.fromkeys(texts) if text not in self._vectors]
        if embedder is None or self._is_disabled:
            return
        if len(self._vectors) + len(new_texts) > (max_texts := self._view.limits.search_texts):
            hint = "search for fewer rows, or raise `limits.search_texts`"
            message = f"a query can search for at most {max_texts:,} texts by meaning (`search_texts`)"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("Q404", message, "", hint),)))
        owner, uses_cache = self._view.scope.principal.id, embedder.is_symmetric and len(new_texts) <= MAX_TEXTS
        for text in new_texts if uses_cache else ():
            if cached := self._recent.find_vector(owner, text):
                self._vectors[text] = np.frombuffer(cached, "<f4")
        new_texts = [text for text in new_texts if text not in self._vectors]
        for start in range(0, len(new_texts), BATCH_TEXTS):
            self._view.check_deadline()
            batch = new_texts[start : start + BATCH_TEXTS]
            embedded = self._outage or embed_for_read(embedder, batch, are_queries=True)
            if isinstance(embedded, Refusal):
                self._add_notice(f"found by words alone: {embedded.problems[0].message}")
                self._vectors.update(dict.fromkeys(batch))
                self._note_outage(embedded)
                continue
            for text, vector in zip(batch, embedded, strict=True):
                self._vectors[text] = vector
                if uses_cache:
                    self._recent.add(owner, text, vector.astype("<f4").tobytes())

    def embed_sentences(self, sentences: Sequence[str]) -> Vector | None:
        """Return the vectors of parts of stored texts; None if there are none, or if they can't be embedded now. All
        searches of a read together embed at most `limits.search_texts` of them."""
        view = self._view
        self._sentence_count += len(sentences)
        if not sentences or view.embedder is None or self._sentence_count > view.limits.search_texts:
            return None
        if self._outage or view.is_overdue():
            return None
        vectors = embed_for_read(view.embedder, sentences, are_queries=False)
        if isinstance(vectors, Refusal):
            self._note_outage(vectors)
            return None
        return vectors

    def can_read(self, text: str) -> bool:
        """Return whether the model can read most words of a text. To MiniLM, all Korean texts look alike."""
        embedder = self._view.embedder
        if text.isascii() or embedder is None or embedder.reads_all_scripts:
            return True
        terms = tokenize_query(text)
        return not terms or 2 * sum(1 for term in terms if _OTHER_SCRIPT.search(term)) < len(terms)

    def is_foreign(self, text: str) -> bool:
        """Return whether the model knows only English, and a text is in another language."""
        embedder = self._view.embedder
        return embedder is not None and not embedder.reads_all_scripts and find_language(text) is not None

    @cached_property
    def calibration(self) -> Calibration:
        """What the cosines of the vectors of texts mean. If that can't be measured now, `notices` say so."""
        calibration = calibrate_for_read(self._view.embedder) if self._view.embedder else REFERENCE
        if isinstance(calibration, Refusal):
            self._add_notice(f"relevances are not calibrated for this model: {calibration.problems[0].message}")
            return REFERENCE
        return calibration

    def vector_of(self, text: str) -> Vector | None:
        """Return the vector of a prepared text, or None if it has none; `notices` say why."""
        return self._given.vector if self._given else self._vectors.get(text)

    def vector_of_version(self, dense: int) -> Vector | None:
        """Return the stored vector of a version, or None if it has none from the model of the tenant."""
        if not self.width:
            return None
        row: Vector = self._view.stores.vectors.unit_vectors(self.model, self.width, np.array([dense], np.int64))[0]
        return row if row.any() else None

    def find_mismatch(self, vector: Vector) -> str | None:
        """Return why a given vector can't be compared with the stored ones, or None if it can."""
        if self.width and len(vector) != self.width:
            return f"a vector of `{self.model}` has {self.width} numbers, this one {len(vector)}"
        precise = vector.astype(np.float64)
        length = float(np.sqrt(precise @ precise))
        return None if 0 < length < np.inf else "a vector must have finite numbers that are not all 0"
