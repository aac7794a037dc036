"""Titles of themes that a language model writes. Such a title stays as long as the text from which it was written."""

from dataclasses import replace

from engine.memory.lifecycle.insights.insight import DerivedInsight
from engine.memory.lifecycle.insights.reconciliation import InsightChange, Reconciler
from engine.model.commands import ReviseItem
from engine.model.state import ItemState


def keep_written_title(insight: DerivedInsight, stored: ItemState | None) -> DerivedInsight:
    """Return a theme with the title that a model wrote for its text, if there is one."""
    if stored is None or not _has_written_title(stored):
        return insight
    if stored.properties.get("text") == insight.text:
        return replace(insight, properties={**insight.properties, "title": stored.properties.get("title")})
    return replace(insight, properties={**insight.properties, "metadata": None})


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
    metadata = theme.properties.get("metadata")
    return isinstance(metadata, dict) and "title_model" in metadata
