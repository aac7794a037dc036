"""Read the data of a tenant in groups: those of one owner and domain. Insights never combine several groups, so that
nobody sees in an insight what somebody else wrote for himself."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

import numpy as np

from engine.database.projections.columns.version_columns import Columns, Mask
from engine.database.projections.columns.visibility import Scope
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.themes.memory_graph import Numbers, Vectors
from engine.memory.lifecycle.themes.theme import GroupMemory, MemoryGroup
from engine.memory.reads.fiction import tell_fiction
from engine.model.local_time import utc_offset
from engine.model.references import DOMAINS, Domain
from engine.model.state import ItemState
from engine.text.roles import read_role
from engine.text.time_expressions import DAY
from memql.catalog.kinds import WORK_KINDS
from memql.text.cleaning import clean_message
from memql.types.values import FOREVER, micros

_MAX_WHOLE_SECTIONS = 3_000
"""Sections of a group, about 1.5 MB, up to which themes are found in all of them."""
_PARTICIPANT_SHARE, _MIN_PARTICIPANT_MENTIONS = 0.05, 12
"""Share and number of a group's memories that mention an entity which takes part in all of its themes."""


@dataclass(frozen=True, slots=True, order=True)
class GroupKey:
    """The owner and domain of a group."""

    owner: str
    domain: Domain


def number_groups(columns: Columns, versions: Numbers) -> Numbers:
    """Return for each version a number that identifies its group."""
    owners = columns.column("owner")[versions].astype(np.int64)
    numbers: Numbers = owners * len(DOMAINS) + columns.column("domain")[versions]
    return numbers


def find_groups(view: ReadView) -> list[GroupKey]:
    """Return the groups that have memories or facts, in a fixed order."""
    return _count_by_group(view, np.flatnonzero(view.scope.visible_of_kinds("Memory", "Fact")), 1)


def find_outdated_groups(view: ReadView, keys: Iterable[GroupKey], changed_roots: Collection[int]) -> list[GroupKey]:
    """Return those of the groups that have enough new memories, which have no rank yet, or one of `changed_roots`."""
    changed_groups = set(find_groups_of(view, changed_roots))

    def is_outdated(key: GroupKey) -> bool:
        memories = group_versions(view, key, "Memory")
        if key in changed_groups:
            return bool(len(memories) or len(group_versions(view, key, "Fact")))
        return len(_select_unranked(view, _select_analyzed(view, memories))) >= view.limits.theme_new_memories

    return list(filter(is_outdated, keys))


def find_unranked_groups(view: ReadView) -> list[GroupKey]:
    """Return all groups that have enough new memories."""
    memories = _select_unranked(view, np.flatnonzero(view.scope.visible_of_kinds("Memory")))
    keys = _count_by_group(view, remove_temporary(view, memories), view.limits.theme_new_memories)
    return find_outdated_groups(view, keys, ())  # Of a large group, only some memories get a rank.


def _select_unranked(view: ReadView, versions: Numbers) -> Numbers:
    ranks, roots = view.scope.columns.state.get("rank", {}), view.scope.columns.column("root")[versions]
    return versions[~np.fromiter(map(ranks.__contains__, roots.tolist()), np.bool_, len(roots))]


def find_recent_groups(view: ReadView, since: int) -> list[GroupKey]:
    """Return the groups in which a memory or fact was written or retired after a time in microseconds."""
    column, position = view.scope.columns.column, view.position_at(since)
    versions = np.flatnonzero(view.scope.of_kinds(view.scope.accessible_mask, "Memory", "Fact"))
    born, died = column("born")[versions], column("died")[versions]
    return _count_by_group(view, versions[(born > position) | ((died > position) & (died <= view.position))], 1)


def find_groups_of(view: ReadView, roots: Collection[int]) -> list[GroupKey]:
    """Return the groups to which these identities belong."""
    newest = view.scope.columns.newest_versions(np.array(sorted(roots), np.int64), view.position)
    return _count_by_group(view, newest[newest > 0], 1)


def _count_by_group(view: ReadView, versions: Numbers, min_count: int) -> list[GroupKey]:
    columns = view.scope.columns
    versions = columns.remove_copies(versions)
    numbers = number_groups(columns, versions)
    numbers, counts = np.unique(numbers, return_counts=True)
    pairs = (divmod(number, len(DOMAINS)) for number in numbers[counts >= min_count].tolist())
    return sorted(GroupKey(columns.names[owner], DOMAINS[domain]) for owner, domain in pairs)


def find_themes(scope: Scope) -> Mask:
    """Return the mask of the insights that are themes: they have a community, like the memories that they quote."""
    mask = scope.of_kinds(scope.accessible_mask, "Insight")
    versions, communities = scope.list_versions(mask), scope.columns.state.get("community", {})
    mask[versions] = [root in communities for root in scope.columns.column("root")[versions].tolist()]
    return mask


def find_repeating_items(scope: Scope) -> Mask:
    """Return the mask of the derived items that only repeat memories: themes, and what has a stream, which are the
    insights of episodes and all tracked items."""
    mask, column = scope.of_kinds(scope.accessible_mask, "Insight", *WORK_KINDS), scope.columns.column
    versions, communities = scope.list_versions(mask), scope.columns.state.get("community", {})
    versions = versions[column("stream")[versions] == 0]
    mask[versions] = [root in communities for root in column("root")[versions].tolist()]
    return mask


def group_versions(view: ReadView, key: GroupKey, kind: str, *, includes_ended: bool = False) -> Numbers:
    """Return the visible versions of that kind in a group; with `includes_ended` also those that are no longer
    valid. Those that end with their events are left out: an insight would quote them afterwards. So is fiction."""
    scope, columns = view.scope.for_owner(key.owner), view.scope.columns
    versions = scope.list_versions(scope.of_kinds(scope.current_mask if includes_ended else scope.visible_mask, kind))
    is_in_group = columns.column("owner")[versions] == columns.codes.get(key.owner, -1)
    is_in_group &= columns.column("domain")[versions] == DOMAINS.index(key.domain)
    return remove_temporary(view, versions[is_in_group & ~tell_fiction(view, versions)])


def remove_temporary(view: ReadView, versions: Numbers) -> Numbers:
    """Return the versions without events that have an end, and without what was derived only from such events."""
    columns = view.scope.columns
    roots, kinds, valid_to = (columns.column(name) for name in ("root", "kind", "valid_to"))
    if (valid_to[versions] == FOREVER).all():
        return versions

    def is_temporary_event(items: Numbers) -> Mask:
        mask: Mask = (kinds[items] == columns.codes.get("Event", -1)) & (valid_to[items] != FOREVER)
        return mask

    has_end = valid_to[versions] != FOREVER
    steps = view.expand(np.unique(roots[versions[has_end]]), "out", ["DERIVED_FROM"])
    is_temporary = is_temporary_event(steps.ends)
    is_lasting = ~is_temporary & (view.scope.visible_versions(steps.ends) > 0)
    derived = np.setdiff1d(steps.origins[is_temporary], steps.origins[is_lasting])
    lasting: Numbers = versions[~is_temporary_event(roots[versions]) & ~np.isin(roots[versions], derived)]
    return lasting


def _select_analyzed(view: ReadView, memories: Numbers) -> Numbers:
    """Return the newest memories of a group, up to `limits.theme_group_memories`. In a large knowledge base, the first
    sections stand for their document: the others would cost many times as much, and hide the older documents."""
    columns = view.scope.columns
    sections = memories[columns.are_put_sections(memories)] if len(memories) > _MAX_WHOLE_SECTIONS else memories[:0]
    if len(sections) > _MAX_WHOLE_SECTIONS:
        sections = sections[np.lexsort((columns.column("root")[sections], columns.column("stream")[sections]))]
        streams = columns.column("stream")[sections]
        places = np.arange(len(sections)) - np.searchsorted(streams, streams)
        first_count = max(_MAX_WHOLE_SECTIONS // len(np.unique(streams)), 1)
        memories = np.setdiff1d(memories, sections[places >= first_count])
    return memories[-view.limits.theme_group_memories :]


def read_group(view: ReadView, key: GroupKey) -> MemoryGroup:
    """Return the memories of a group in which themes are found."""
    versions = _select_analyzed(view, group_versions(view, key, "Memory"))
    items = view.items(versions.tolist())
    entities, by_programs = _read_mentions(view, items), _find_memories_by_programs(view, items)
    communities = view.scope.columns.state.get("community", {})
    memories = [
        GroupMemory(
            item.root, item.id, clean_message(_text(item, "text")).text, _text(item, "author"), item.valid_from,
            _find_day(item), entities[item.root], int(communities.get(item.root, 0)), item.root not in by_programs,
        )
        for item in items
    ]  # fmt: skip
    themes = view.scope.columns.column("root")[group_versions(view, key, "Insight")].tolist()
    known_themes = {int(communities[root]) for root in themes if root in communities}
    vectors, participants = _read_vectors(view, versions), _find_participants(view, memories)
    return MemoryGroup(memories, vectors, participants, known_themes)


def _find_day(memory: ItemState) -> int:
    """Return the day of which a memory tells: that on which something happened if it names one, else that on which it
    was said. It is a day of the speaker's time zone."""
    start, end = (memory.properties.get(name) for name in ("happened_from", "happened_to"))
    offset = utc_offset(memory) * 1_000_000
    if isinstance(start, datetime) and isinstance(end, datetime) and micros(end) - micros(start) <= DAY:
        return (micros(start) + offset) // DAY
    return (memory.valid_from + offset) // DAY


def _text(item: ItemState, name: str) -> str:
    value = item.properties.get(name)
    return value if isinstance(value, str) else ""


def _read_mentions(view: ReadView, items: Sequence[ItemState]) -> defaultdict[int, list[int]]:
    steps = view.expand([item.root for item in items], "out", ["MENTIONS"])
    entities: defaultdict[int, list[int]] = defaultdict(list)
    for origin, end in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
        entities[origin].append(end)
    return entities


def _find_memories_by_programs(view: ReadView, items: Sequence[ItemState]) -> set[int]:
    """Return the memories that quote an assistant, a tool or a system prompt. Older ones lack their event's role."""
    steps = view.expand([item.root for item in items if item.stream], "out", ["DERIVED_FROM"])
    sources = view.last_known_items(np.unique(steps.ends).tolist())
    by_programs = [source.root for source in sources if read_role(source.properties.get("role")) != "user"]
    by_own_role = {item.root for item in items if item.stream and read_role(item.properties.get("role")) != "user"}
    return by_own_role | set(steps.origins[np.isin(steps.ends, by_programs)].tolist())


def _read_vectors(view: ReadView, versions: Numbers) -> Vectors:
    """Return the vectors of the model with which texts are embedded now; without an embedder, a column of zeros."""
    if view.embedder is None:
        return np.zeros((len(versions), 1), np.float32)
    return view.stores.vectors.unit_vectors(view.embedder.model, view.embedder.width, versions)


def _find_participants(view: ReadView, memories: Sequence[GroupMemory]) -> list[str]:
    mentions = [entity for memory in memories for entity in set(memory.entities)]
    roots, counts = np.unique(np.array(mentions, np.int64), return_counts=True)
    frequent = roots[counts >= max(_MIN_PARTICIPANT_MENTIONS, _PARTICIPANT_SHARE * len(memories))]
    return [name for entity in view.last_known_items(frequent.tolist()) for name in _names(entity)]


def _names(entity: ItemState) -> Iterator[str]:
    aliases = entity.properties.get("aliases")
    yield _text(entity, "name")
    yield from (alias for alias in (aliases if isinstance(aliases, list) else ()) if isinstance(alias, str))
