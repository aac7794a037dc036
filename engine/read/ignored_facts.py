"""Tell the facts that were withdrawn because of settings or a new reading from those that somebody has forgotten."""

import numpy as np

from engine.journal.provenance import read_endings
from engine.model.commands import IGNORED_REASON, MODEL_READING_REASON
from engine.projections.columns.visibility import Mask, Numbers
from engine.read.read_view import ReadView

IGNORED_STATE = "ignored_sentences"
"""Of an event, the digest of the sentences that were left out. If they change, it is read for facts again."""
_WITHDRAWALS = IGNORED_REASON, MODEL_READING_REASON


def tell_unignored_facts(view: ReadView, roots: Numbers) -> Mask:
    """Return which of the roots are facts, also retired ones. One that was withdrawn because its sentence was ignored
    or fiction, or read by a language model, counts as never derived, so that it can return."""
    columns = view.scope.columns
    is_fact: Mask = columns.column("kind")[roots] == columns.codes.get("Fact", -1)
    facts = view.last_known_items(np.unique(roots[is_fact & (columns.column("died")[roots] <= view.position)]))
    if retired := [fact for fact in facts if fact.retired]:
        endings = read_endings(view.index.db, retired)
        is_fact &= ~np.isin(roots, [fact.root for fact in retired if endings[fact.dense].reason in _WITHDRAWALS])
    return is_fact
