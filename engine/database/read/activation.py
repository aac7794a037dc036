"""The activation of an item: it grows with each use, and halves in the tenant's half-life, or else the server's.

The state values `activation` and `activated_at` hold it as of its last change, so that decay needs no writes.
"""

from engine.database.read.read_view import ReadView
from engine.text.time_expressions import DAY

FOUND, CITED, HELPFUL, WRONG = 0.1, 1.0, 1.0, -1.0
"""What it gains when a search returns the item, when an answer cites it, and by feedback on that answer."""


def read_activation(view: ReadView, root: int) -> float:
    """Return the activation of an item now; 0 if it was never used."""
    state = view.scope.columns.state
    activation = state.get("activation", {}).get(root)
    if not activation:
        return 0.0
    age = max(0.0, view.now - state.get("activated_at", {}).get(root, view.now))
    half_life_days = view.catalog.settings.activation_half_life_days or view.limits.activation_half_life_days
    return float(activation * 0.5 ** (age / (half_life_days * DAY)))
