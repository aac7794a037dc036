"""Find the nodes that every context has, since their type says `@context(always: true)`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.memory.context.records.lookup import MAX_LISTED, Lookup, OwnNodes, RecordList
from engine.memory.context.records.own_nodes import list_own_nodes, may_be_own, select_latest
from engine.memory.reads.user_fields import ValueSuppliers
from memql.catalog.access_rules import AccessRule
from memql.catalog.prompt_rules import NodeDisplay, ShownRelation


def find_always_shown(lookup: Lookup, requested: Sequence[RecordList]) -> tuple[list[RecordList], list[RecordList]]:
    """Return a list for each type with `always`, and those of the requested lists that haven't become a part of one.
    The lists that the request is about come first."""
    lists = []
    remaining = list(requested)
    for own in (own for display in lookup.displays if display.is_always for own in _list_nodes(lookup, display)):
        parts = [records for records in remaining if _is_part(records, own)]
        remaining = [records for records in remaining if not any(records is part for part in parts)]

        matches = [dense for records in parts for dense in _list_matches(records)]
        lists.append(replace(select_latest(lookup, own, matches), is_requested=bool(parts)))
    return sorted(lists, key=lambda records: (not records.matches, not records.is_requested)), remaining


def would_always_show(lookup: Lookup, display: NodeDisplay, version: int) -> bool:
    """Return whether `always` on a type would bring this node. It doesn't suit a catalog, whose list would be cut."""
    return any(
        version in select_latest(lookup, own).versions
        for own in _list_nodes(lookup, display)
        if may_be_own(lookup, display) or len(own.versions) <= MAX_LISTED
    )


def _is_part(records: RecordList, own: OwnNodes) -> bool:
    """A search among many nodes stays a list of its own, since its heading says what it has counted."""
    if records.display.label != own.display.label or not np.isin(records.versions, own.versions).all():
        return False
    return records.is_named or records.own is not None or len(own.versions) <= MAX_LISTED


def _list_matches(records: RecordList) -> Sequence[int]:
    """A list of all the user's nodes says which of them are meant. In any other, all are."""
    return records.matches if records.own and not records.is_linked else records.versions


def _list_nodes(lookup: Lookup, display: NodeDisplay) -> Iterator[OwnNodes]:
    """Yield the reader's nodes, or of a type that has none, all of them. Nobody has asked for them, so a user who could
    write a part of their lines would reach the prompts of all others."""
    if may_be_own(lookup, display):
        for own in list_own_nodes(lookup, display):
            yield replace(own, display=_remove_words_of_others(lookup, display))
        return

    type_ = lookup.view.catalog.types.by_label[display.label]
    names = (field for field in type_.properties if field.name == display.caption)
    if _is_open_to_users(type_.access) or any(_is_open_to_users(field.access) for field in names):
        return

    # Otherwise the callers of a mutation with `writeAs` could push the organization's nodes out of the list.
    column = lookup.view.scope.columns.column
    versions = lookup.view.scope.list_versions(lookup.find_nodes(display))
    roots = column("root")[versions]
    positions = column("born")[roots]
    versions = versions[~np.isin(positions, ValueSuppliers(lookup.view).select_calls(display.label, positions))]
    if len(versions):
        yield OwnNodes(_remove_words_of_others(lookup, display), versions, "that every user gets")


def _remove_words_of_others(lookup: Lookup, display: NodeDisplay) -> NodeDisplay:
    """Return a display without the properties and the neighbours that other users may write."""
    types = lookup.view.catalog.types.by_label
    is_own = lookup.is_by_users(display) or bool(display.user_property)
    open_names = {field.name for field in types[display.label].properties if _is_open_to_users(field.access)}

    def is_by_others(label: str) -> bool:
        return types[label].has_authors or (types[label].is_private and not is_own)

    def remove_open_order(field: ShownRelation) -> ShownRelation:
        """Whoever may change the values of an order chooses the neighbours that are shown."""
        order = field.order
        neighbour = types[field.label]
        if order is None or order.source != "neighbour" or neighbour.is_private:
            return field
        is_open = any(each.name == order.name and _is_open_to_users(each.access) for each in neighbour.properties)
        return replace(field, order=None) if is_open else field

    return replace(
        display,
        omits_other_users=not display.is_private,
        properties=tuple(field for field in display.properties if display.is_private or field.name not in open_names),
        relations=tuple(remove_open_order(field) for field in display.relations if not is_by_others(field.label)),
    )


def _is_open_to_users(rule: AccessRule) -> bool:
    return not {"user", "owner"}.isdisjoint((*rule.create, *rule.update))
