"""Give each panel of a web page's tabs its label, which the page has elsewhere: in a row of buttons above all."""

from collections.abc import Mapping, Sequence

from bs4 import Tag

TAB_LABEL = "TabLabel"
"""The attribute that gets the label. No page can have it, since the parser lowers the case of names."""

_PANELS = "[role=tabpanel], .tab-pane, .tabbed-block, .sd-tab-content, .tab-content, .tabbed-content"
"""ARIA, Bootstrap, MkDocs Material, sphinx-design, sphinx-inline-tabs, and Material's earlier form."""
_TABS = "[role=tab], [data-toggle=tab], [data-bs-toggle=tab], .tabbed-labels > label"
_MAX_LEVELS = 3
"""How far above its panels the row of tabs is looked for."""


def label_tab_panels(page: Tag) -> None:
    """Set `TAB_LABEL` of the panels, and remove the tabs whose words they have got."""
    groups: dict[int, list[Tag]] = {}
    for panel in page.select(_PANELS):
        groups.setdefault(id(panel.parent), []).append(panel)
    if not groups:
        return

    all_tabs = _index_tabs(page.select(_TABS))
    used_tabs = []
    for panels in groups.values():
        row = _find_tabs_by_position(panels)
        own_tabs = _index_tabs([tab for tab in row if tab])
        for panel, nearby_tab in zip(panels, row, strict=True):
            # Generators repeat their IDs in each group, so the nearest row counts first.
            tab = _find_named_tab(panel, own_tabs) or nearby_tab or _find_named_tab(panel, all_tabs)
            label = (tab.get_text(" ") if tab else "").strip() or panel.get("aria-label") or panel.get("data-title")
            if label and not (tab and any(parent is panel for parent in [tab, *tab.parents])):
                panel[TAB_LABEL] = " ".join(str(label).split())
                used_tabs += [tab] if tab and not tab.select_one(_PANELS) else []

    for tab in used_tabs:
        tab.extract()


def _index_tabs(tabs: Sequence[Tag]) -> dict[str, Tag]:
    """Return tabs by their own IDs, and by those of their panels."""
    names = ("id", "aria-controls", "data-bs-target", "data-target", "href")
    return {id_: tab for tab in tabs for name in names if (id_ := str(tab.get(name, "")).lstrip("#"))}


def _find_named_tab(panel: Tag, tabs: Mapping[str, Tag]) -> Tag | None:
    return tabs.get(str(panel.get("aria-labelledby", ""))) or tabs.get(str(panel.get("id", "")))


def _find_tabs_by_position(panels: Sequence[Tag]) -> Sequence[Tag | None]:
    """Return the label before each panel, or the tabs of the nearest row before them all if it has as many."""
    previous = [panel.find_previous_sibling(True) for panel in panels]
    is_wrapper = panels[0].select_one(":scope > .tabbed-block, :scope > .tab-pane, :scope > [role=tabpanel]")
    if is_wrapper and not (previous[0] and previous[0].name == "label"):
        return [None] * len(panels)
    if all(each and (each.name == "label" or each.get("role") == "tab") for each in previous):
        return previous

    for element in [panels[0], *panels[0].parents][:_MAX_LEVELS]:
        row = element.find_previous_sibling(True)
        if row and (tabs := row.select(_TABS)):
            return tabs if len(tabs) == len(panels) else [None] * len(panels)
    return [None] * len(panels)
