"""Themes as insights. A theme is named after the memory by which its community is numbered."""

from collections.abc import Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.insight import DerivedInsight
from engine.memory.lifecycle.themes.theme import Theme
from engine.memory.reads.overrides import is_forgotten
from engine.model.key_scopes import item_scope
from engine.model.references import DOMAINS


def describe_theme(view: ReadView, theme: Theme) -> DerivedInsight:
    """Return the insight of a theme."""
    (founder,) = view.last_known_items([theme.community])
    months = dict(theme.monthly_counts)
    properties = {"memory_count": theme.memory_count, "monthly_counts": months, "trend": theme.trend}
    # Before insights had titles, a tenant could declare a property of that name with another type.
    if view.catalog.kinds["Insight"].properties["title"].type in ("string", "any"):
        properties["title"] = theme.title
    return DerivedInsight(
        founder.id, theme.text, theme.confidence, theme.sources, theme.evidence, theme.tags, properties
    )


def find_ended_communities(view: ReadView, key: GroupKey) -> set[int]:
    """Return the numbers of a group's communities whose themes ended because they had too few memories, or lost one
    that they quoted. If they grow again, they are other themes."""
    scope, columns = view.scope.for_owner(key.owner), view.scope.columns
    state = columns.state.get("community", {})
    versions = np.flatnonzero(scope.of_kinds(scope.accessible_mask, "Insight"))
    is_included = columns.column("domain")[versions] == DOMAINS.index(key.domain)
    is_included &= columns.column("owner")[versions] == columns.codes.get(key.owner, -1)
    roots = [root for root in np.unique(columns.column("root")[versions[is_included]]).tolist() if root in state]
    newest = columns.newest_versions(np.array(roots, np.int64), view.position)
    ended = view.items(newest[columns.column("died")[newest] <= view.position].tolist())
    return {int(state[item.root]) for item in ended if not (item.erased or is_forgotten(view, item))}


def find_communities_of_insights(view: ReadView, key: GroupKey, themes: Sequence[Theme]) -> dict[str, int]:
    """Return the community of each stored insight of these themes, by its id."""
    communities: dict[str, int] = {}
    for theme in themes:
        root = view.index.root_by_key(item_scope("Insight", key.owner), f"theme:{describe_theme(view, theme).key}")
        communities |= {item.id: theme.community for item in view.last_known_items([root] if root else [])}
    return communities
