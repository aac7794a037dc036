"""Find the conversations that are marked as fiction."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from memql.catalog.kinds import FICTION, FICTION_STATE


def may_have_fiction(view: ReadView) -> bool:
    """Return whether a conversation of the tenant has ever been marked."""
    return bool(view.scope.columns.state.get(FICTION_STATE))


def tell_fiction(view: ReadView, versions: Numbers) -> Mask:
    """Return which of the versions are in a stream that is fiction at the view's position."""
    if not may_have_fiction(view):
        return np.zeros(len(versions), np.bool_)
    columns = view.scope.columns
    streams = columns.column("stream")[versions]
    marked = np.array([root for root in np.unique(streams).tolist() if root in columns.state[FICTION_STATE]], np.int64)
    newest = view.items(columns.newest_versions(marked, view.position))
    return np.isin(streams, [stream.root for stream in newest if stream.properties.get(FICTION) is True])
