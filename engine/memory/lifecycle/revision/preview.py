"""Find what other labels in the settings would change, without writing anything."""

from dataclasses import dataclass, field, replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.read.screening_cache import Screening, Verdict
from engine.database.read.tracked_items import read_sentence_links, select_sources
from engine.memory.context.messages import MessageReader
from engine.memory.lifecycle.batch import Batch
from engine.memory.lifecycle.facts.comparison import Comparison, find_new_pin
from engine.memory.lifecycle.ignored_sentences import IGNORED_STATE, digest_spans, find_ignored
from engine.memory.reads.overrides import find_overrides
from engine.memory.withholding.prompt_view import WithheldVersions
from engine.model.state import ItemState
from engine.model.tracked_items import TRACKED_KINDS, read_sort
from engine.text.label_matching import is_ignored_item, read_labels
from memql.catalog.tenant_settings import TenantSettings


@dataclass(slots=True)
class LabelEffects:
    """Current versions, by what would happen to them. `read_again` are events, whose items may return. `withheld` has
    all that would be, wholly or partly, even if it is now. Unless it `is_complete`, a limit has ended the search."""

    withdrawn: list[int] = field(default_factory=list)
    read_again: list[int] = field(default_factory=list)
    pinned: list[int] = field(default_factory=list)
    unpinned: list[int] = field(default_factory=list)
    withheld: list[int] = field(default_factory=list)
    is_complete: bool = True


def preview_labels(view: ReadView, settings: TenantSettings) -> LabelEffects:
    """Return the effects of the settings, in a view of all valid times."""
    old, view = view.catalog.settings, replace(view, catalog=view.catalog.with_settings(settings))
    view.screening_cache.wait_for_vectors(view.position)
    effects = LabelEffects()
    if (old.ignored_labels, old.pinned_labels) != (settings.ignored_labels, settings.pinned_labels):
        marked = [root for root, mark in dict(view.scope.columns.state.get(IGNORED_STATE, {})).items() if mark]
        events = view.scope.visible_versions(np.array([root for root in marked if root < view.scope.count], np.int64))
        versions = np.union1d(np.flatnonzero(view.scope.visible_of_kinds("Fact", *TRACKED_KINDS)), events[events > 0])
        effects.is_complete = len(versions) <= view.limits.previewed_items
        for item in view.items(versions[::-1][: view.limits.previewed_items]):
            view.check_deadline()
            _add_effect(view, item, effects)
    if settings.withheld_labels:
        withheld = WithheldVersions(view, settings.withheld_labels, screening := Screening())
        versions = np.intersect1d(withheld.find(keeps_rest=False), withheld.screened)
        is_listed = view.scope.visible_mask[versions] & (screening.verdicts[versions] != Verdict.UNSCREENED)
        effects.withheld = versions[is_listed][::-1].tolist()
        effects.is_complete &= withheld.is_complete
    return effects


def _add_effect(view: ReadView, item: ItemState, effects: LabelEffects) -> None:
    if item.kind == "Event":
        if digest_spans(find_ignored(view, [item], {}).get(item.id, ())) != view.state_values(item.root)[IGNORED_STATE]:
            effects.read_again.append(item.dense)
    elif Comparison(view, Batch(())).find_withdrawal(item) if item.kind == "Fact" else _is_untracked(view, item):
        effects.withdrawn.append(item.dense)
    elif (item.kind == "Fact" or read_sort(item) == "statement") and (pin := find_new_pin(view, item)) is not None:
        (effects.pinned if pin else effects.unpinned).append(item.dense)


def _is_untracked(view: ReadView, item: ItemState) -> bool:
    """Return whether an item is tracked, and would no longer be."""
    labels, sort = read_labels(view.catalog.settings.ignored_labels), read_sort(item)
    if not (labels and sort) or find_overrides(view, item):
        return False
    return any(
        is_ignored_item(sort, item.properties, message, (link.start, link.end), labels)
        for link in select_sources(read_sentence_links(view, [item]).get(item.root, ()))[:1]
        for message in MessageReader(view).analyze([(each, 0) for each in view.last_known_items([link.memory])])
    )
