"""Choose the records that a request is about: by their keys, as the user's own, by their names, or by a search."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.memory.context.records.catalog_search import search_catalog
from engine.memory.context.records.intent import LIKELY, MIN_OWN_INTENT
from engine.memory.context.records.keys import find_by_keys
from engine.memory.context.records.lookup import Lookup, RecordList, is_prose
from engine.memory.context.records.node_lines import NodeWriter, format_name
from engine.memory.context.records.own_records import find_linked_records, find_own_records
from engine.memory.reads.named_nodes import NodeFinder, NodeMention

_MOST_WORDS = 0.6
_MIN_CATALOG = 0.35
_SURE_NAME = 0.9
_MAX_NAMES = 4
_ANSWERING_PROSE = 0.55


def find_requested(lookup: Lookup, finder: NodeFinder | None, writer: NodeWriter) -> list[RecordList]:
    lists = _choose_lists(lookup, finder, writer)

    # A request that names a product may be about the user's orders of it. The line of an own node has its neighbours
    # already, so their type has to be asked for.
    listed_labels = {records.display.label for records in lists}
    named = [records for records in lists if records.is_named]
    shared = [records for records in named if not lookup.is_by_users(records.display)]
    linked = (
        find_linked_records(lookup, named if display in lookup.named_types else shared, display)
        for display in lookup.displays
        if display.label not in listed_labels
    )
    return [*lists, *filter(None, linked)]


def _choose_lists(lookup: Lookup, finder: NodeFinder | None, writer: NodeWriter) -> list[RecordList]:
    intent = lookup.intent
    keyed = [replace(records, is_named=records.count == 1) for records in find_by_keys(lookup)]
    mentions = _find_mentions(lookup, finder, writer) if finder else []
    named = [records for mention in mentions for records in _list_candidates(lookup, mention)]
    certain = [records for records in named if records.is_named]
    if keyed:
        return [*keyed, *certain]

    found = find_own_records(lookup)
    own = [each.records for each in found]
    neighbours = found[0].neighbours if found else []
    is_about_own = intent.own >= (LIKELY if neighbours else max(intent.lookup, MIN_OWN_INTENT))
    if own and (is_about_own or intent.lookup < MIN_OWN_INTENT):
        asked = [
            RecordList(neighbour.display, [neighbour.version], 1, "", is_named=True)
            for neighbour in neighbours
            if writer.asks_beyond(neighbour.display, [own[0].display])
        ]
        return [*own, *certain, *asked]

    # Whoever asks the catalog for a thing that they have may mean theirs, so those follow.
    others = _choose_from_catalog(lookup, writer, mentions, named)
    if others:
        return [*others, *(each.records for each in found if each.neighbours)]
    return own or list(_find_prose(lookup))


def _choose_from_catalog(
    lookup: Lookup, writer: NodeWriter, mentions: Sequence[NodeMention], named: list[RecordList]
) -> list[RecordList]:
    intent = lookup.intent
    certain = [records for records in named if records.is_named]
    decided = [mention for mention in mentions if mention.is_whole or mention.count == 1]
    is_covered = _measure_coverage(lookup, decided) >= _MOST_WORDS
    if named and is_covered and intent.several < LIKELY:
        return named

    searched = search_catalog(lookup)
    if not searched or any(searched.count == 1 and searched.versions == records.versions for records in certain):
        return named

    # The search also finds the neighbours of a named node, though the request may ask for a field of the node itself.
    of_other_types = [records for records in certain if records.display is not searched.display]
    asked = [records for records in of_other_types if writer.asks_beyond(records.display, [searched.display])]

    # Another name is rather one of the search words, as the brand is in "Korvo headphones".
    is_meant = is_covered and all(mention.is_whole and mention.probability >= _SURE_NAME for mention in decided)
    meant = [records for records in certain if is_meant and records not in asked]
    if searched.display in lookup.named_types:  # Then the name only selects among those of that type.
        meant = [records for records in meant if records not in of_other_types]
    return [*asked, searched, *meant]


def _find_mentions(lookup: Lookup, finder: NodeFinder, writer: NodeWriter) -> list[NodeMention]:
    scope = lookup.view.scope
    others = scope.principal.owners | scope.principal.reach.team_owners | scope.shared.owners
    owners = [scope.principal.id, *sorted(others - {scope.principal.id})]
    displays = lookup.view.prompt_rules.displays

    mentions = finder.find_mentions(lookup.text, owners, earlier=lookup.request.recent_turns)
    are_subject = _measure_coverage(lookup, mentions) >= _MOST_WORDS

    def is_meant(mention: NodeMention) -> bool:
        """A doubtful name counts if it is what the request asks about: "Is tofu in stock?". In a request about
        something else, even a likely one is mostly a namesake."""
        display = displays[mention.nodes[0].label]
        is_asked = lookup.intent.catalog >= _MIN_CATALOG or writer.asks_about(display)
        is_subject = are_subject and _measure_coverage(lookup, [mention]) > 0
        if mention.probability >= LIKELY:
            return mention.probability >= _SURE_NAME or is_asked or is_subject or display.is_private
        return is_asked and is_subject

    return list(filter(is_meant, mentions))[:_MAX_NAMES]


def _measure_coverage(lookup: Lookup, mentions: Sequence[NodeMention]) -> float:
    """Return the share of the search words that are in these names. A number beside a name only narrows it."""
    if not mentions:
        return 0
    words = [word for word in lookup.search_words if not word.text.isdigit()]
    covered = [word for word in words if any(mention.start <= word.start < mention.end for mention in mentions)]
    return sum(word.weight for word in covered) / sum(word.weight for word in words) if words else 1


def _list_candidates(lookup: Lookup, mention: NodeMention) -> Iterator[RecordList]:
    name = format_name(lookup.text[mention.start : mention.end])
    named_labels = {source.label for source in lookup.view.catalog.types.name_properties}
    for display in lookup.displays:
        if versions := [node.dense for node in mention.nodes if node.label == display.label]:
            count = mention.count if len(named_labels) == 1 else len(versions)
            is_counted = mention.count in (count, len(mention.nodes))
            selection = f"that {name} may mean"
            yield RecordList(display, versions, count, selection, is_counted, is_named=mention.count == 1)


def _find_prose(lookup: Lookup) -> Iterator[RecordList]:
    """Yield a node whose text answers a request of any kind, as a team's article may."""
    for display in (display for display in lookup.displays if display.has_texts):
        versions = [dense for dense, meaning in lookup.word_hits.items() if meaning >= _ANSWERING_PROSE]
        for node in lookup.view.items(dense for dense in versions if lookup.find_nodes(display)[dense]):
            if any(is_prose(node.properties.get(field.name)) for field in display.properties):
                yield RecordList(display, [node.dense], 1, "", is_named=True)
