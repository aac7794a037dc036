"""Themes as insights. A theme is named after the memory by which its community is numbered.

A title that a language model has written stays as long as the text from which it was written.
"""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.reconciliation import DerivedInsight, InsightChange, Reconciler
from engine.memory.lifecycle.themes.theme import GroupAnalysis, Theme, analyze_group
from engine.memory.reads.overrides import is_forgotten
from engine.model.commands import ReviseItem
from engine.model.documents import read_metadata
from engine.model.key_scopes import item_scope
from engine.model.references import DOMAINS
from engine.model.state import ItemState


def plan_themes(group: GroupData) -> tuple[GroupAnalysis, list[InsightChange]]:
    """Return the analysis of a group's memories, and the changes after which its themes are the stored ones."""
    view, limits = group.view, group.view.limits
    reserved = _find_ended_communities(view, group.key)
    analysis = analyze_group(group.memories, limits.theme_memories, limits.theme_evidence, reserved)
    reconciler = Reconciler(view, group.key, group.actor_of)
    stored, derived = reconciler.read_stored("theme"), (_describe_theme(view, theme) for theme in analysis.themes)
    insights = (_keep_written_title(insight, stored.get(insight.key)) for insight in derived)
    return analysis, list(reconciler.plan_changes("theme", insights, "too few memories support it"))


def _describe_theme(view: ReadView, theme: Theme) -> DerivedInsight:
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


def _keep_written_title(insight: DerivedInsight, stored: ItemState | None) -> DerivedInsight:
    """Return a theme with the title that a model wrote for its text, if there is one."""
    if stored is None or not _has_written_title(stored):
        return insight
    if stored.properties.get("text") == insight.text:
        return replace(insight, properties={**insight.properties, "title": stored.properties.get("title")})
    return replace(insight, properties={**insight.properties, "metadata": None})


def _find_ended_communities(view: ReadView, key: GroupKey) -> set[int]:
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
        root = view.index.root_by_key(item_scope("Insight", key.owner), f"theme:{_describe_theme(view, theme).key}")
        communities |= {item.id: theme.community for item in view.last_known_items([root] if root else [])}
    return communities


def find_untitled_themes(reconciler: Reconciler) -> list[ItemState]:
    """Return the themes with an extractive title that no person has corrected."""
    return [
        theme
        for theme in reconciler.read_stored("theme").values()
        if "title" in theme.properties and not _has_written_title(theme) and reconciler.has_derived_text(theme)
    ]


def plan_title(theme: ItemState, title: str, model: str) -> InsightChange:
    """Return the change that gives a theme the title of a model, unless the theme has changed since it was read."""
    changes = {"title": title, "metadata": {"title_model": model}}
    tags, memory_count = theme.properties.get("tags"), theme.properties.get("memory_count")
    return InsightChange(
        "revised", "theme", theme.id, str(theme.properties["text"]),
        [str(tag) for tag in tags] if isinstance(tags, list) else [],
        memory_count if isinstance(memory_count, int) else 0,
        ReviseItem(id=theme.id, set=changes, if_version=theme.version), title,
    )  # fmt: skip


def _has_written_title(theme: ItemState) -> bool:
    return "title_model" in read_metadata(theme)
