"""Boosts that don't depend on the query: how important an item is, how recent, and how much it is used."""

from functools import partial

import numpy as np

from engine.database.read.activation import read_activation
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Boost, DenseIds, Fusion, ScaledScores
from engine.text.time_expressions import DAY

DEFAULT_IMPORTANCE = 0.5
"""That of an item without one, so that it ranks above those that are known to be unimportant."""


def create_item_boosts(view: ReadView, fusion: Fusion) -> list[Boost]:
    """Return the boosts that have a weight."""
    boosts = (
        Boost("importance", fusion.importance, partial(_match_importance, view)),
        Boost("recency", fusion.recency, partial(_match_recency, view)),
        Boost("use", fusion.use, partial(_match_use, view)),
    )
    return [boost for boost in boosts if boost.weight]


def _match_importance(view: ReadView, dense_ids: DenseIds) -> list[float]:
    values = (item.properties.get("importance") for item in view.items(dense_ids.tolist()))
    return [min(max(value, 0), 1) if isinstance(value, int | float) else DEFAULT_IMPORTANCE for value in values]


def _match_recency(view: ReadView, dense_ids: DenseIds) -> ScaledScores:
    """Return 1 for the newest candidate, and half as much for each half-life before it. Ages from now would all be
    near 0 in a memory that has rested for a while."""
    moments = view.scope.columns.column("valid_from")[dense_ids]
    ages = (moments.max() if len(moments) else 0) - moments
    recencies: ScaledScores = np.exp2(-ages / (view.limits.recency_half_life_days * DAY))
    return recencies


def _match_use(view: ReadView, dense_ids: DenseIds) -> list[float]:
    """Return a half for the activation of one citation, and never 1."""
    activations = (read_activation(view, root) for root in view.scope.columns.column("root")[dense_ids].tolist())
    return [activation / (activation + 1) for activation in activations]
