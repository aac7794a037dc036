"""Take the properties that have a withheld label out of relations, such as the note on a line of an order.

A relation has no vector and no annotation, and few have any text. So its texts are classified when they are first read.
"""

from collections.abc import Sequence
from dataclasses import replace

from engine.database.read.read_view import ReadView
from engine.database.read.screening_cache import Screening
from engine.memory.withholding.screener import MIN_WITHHELD, hash_terms, is_exempt, list_strings, name_audience
from engine.model.state import ItemState, RelationState
from engine.text.annotation import Surroundings
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Label
from engine.text.sentences import split_sentences
from memql.catalog.kinds import ANSWERED_FROM


class RelationScreener:
    """Screens the relations of one read. `view` is that read's view before anything is withheld."""

    def __init__(self, view: ReadView, labels: Sequence[Label], screening: Screening) -> None:
        self._view = view
        self._labels = labels
        self._screening = screening

    def redact(self, relation: RelationState) -> RelationState:
        """Return a relation without each property that has a withheld text in it."""
        texts = [(name, text) for name, value in relation.properties.items() for text in list_strings(value)]
        if not texts or relation.kind == ANSWERED_FROM:  # That has only the labels of lines, such as "S1".
            return relation
        ends = self._view.last_known_items([relation.source, relation.target])
        if len(ends) == 2 and all(is_exempt(self._view, end) for end in ends):
            return relation

        withheld = {name for name, text in texts if self._repeats(text, ends) or self._has_label(text)}
        properties = {name: value for name, value in relation.properties.items() if name not in withheld}
        return replace(relation, properties=properties)

    def _repeats(self, text: str, ends: Sequence[ItemState]) -> bool:
        """Return whether a text has a word that gives away what is withheld of the owner of an end."""
        tables = (self._screening.telling_terms.get((name_audience(end), False)) for end in ends)
        return any(term in table for table in tables if table for term in hash_terms(text))

    def _has_label(self, text: str) -> bool:
        screening = self._screening
        with screening.lock:
            has_label = screening.labelled_texts.get(hash(text))
        if has_label is None:
            has_label = any(map(self._classify, split_sentences(text)))
            with screening.lock:
                screening.labelled_texts[hash(text)] = has_label
        return has_label

    def _classify(self, sentence: str) -> bool:
        self._view.check_deadline()
        if load_word_classifier().classify(sentence).find_max(self._labels) >= MIN_WITHHELD:
            return True
        # Codes and dates are many, and would each cost a run of the model.
        is_code = " " not in sentence and any(map(str.isdigit, sentence))
        if is_code or self._view.reader is None:
            return False
        annotation = self._view.reader.read(sentence, Surroundings())
        parts = annotation.sentences if annotation else ()
        return any(part.find_max(self._labels) >= MIN_WITHHELD for part in parts)
