"""Tell the insights that the server has derived from documents.

Such an insight repeats a document's words without its title, and has the day of its derivation. In a prompt it would
pass for something that was found out today, so a context quotes the section instead.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState

_MAX_STEPS = 2
"""From an insight to a fact, and from there to its section."""


def select_document_insights(view: ReadView, versions: Numbers) -> Numbers:
    """Return those of the versions that are such insights. One that somebody has recorded is their own word."""
    insights = view.items(versions[view.scope.columns.are_of_kinds(versions, ["Insight"])].tolist())
    derived = filter(_is_derived, insights)
    return np.array([each.dense for each in derived if _rests_on_section(view, each.root)], np.int64)


def _is_derived(insight: ItemState) -> bool:
    """The server begins the key of each insight with its category."""
    return str(insight.properties.get("external_key")).startswith(f"{insight.properties.get('category')}:")


def _rests_on_section(view: ReadView, root: int) -> bool:
    roots = np.array([root], np.int64)
    for _ in range(_MAX_STEPS):
        roots = np.unique(view.expand(roots, "out", ["DERIVED_FROM"], include_retired_sources=True).ends)
        if view.stores.texts.traits.are_sections(view.scope.last_known_versions(roots)).any():
            return True
    return False
