"""Tell the facts that were withdrawn because of a tenant's settings from those that somebody has forgotten."""

import numpy as np

from engine.journal.provenance import read_endings
from engine.model.commands import IGNORED_REASON
from engine.projections.columns.visibility import Mask, Numbers
from engine.read.read_view import ReadView

IGNORED_STATE = "ignored_sentences"
"""Of an event, the digest of the sentences that were left out. If they change, it is read for facts again."""


def tell_unignored_facts(view: ReadView, roots: Numbers) -> Mask:
    """Return which of the roots are facts, also retired ones. One that was withdrawn because its sentence was ignored
    or fiction counts as never derived, so that it can return."""
    columns = view.scope.columns
    is_fact: Mask = columns.column("kind")[roots] == columns.codes.get("Fact", -1)
    facts = view.last_known_items(np.unique(roots[is_fact])) if columns.state.get(IGNORED_STATE) else ()
    if retired := [fact for fact in facts if fact.retired]:
        endings = read_endings(view.index.db, retired)
        is_fact &= ~np.isin(roots, [fact.root for fact in retired if endings[fact.dense].reason == IGNORED_REASON])
    return is_fact
