"""Choose the records that a request is about: by their keys, as the user's own, by their names, or by a search."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.memory.context.records.catalog_search import CatalogSearch
from engine.memory.context.records.intent import LIKELY
from engine.memory.context.records.keys import find_by_keys
from engine.memory.context.records.lookup import Lookup, RecordList
from engine.memory.context.records.node_lines import NodeWriter, format_name
from engine.memory.context.records.own_records import find_own_records
from engine.memory.reads.named_nodes import NodeFinder, NodeMention

_MIN_LOOKUP = 0.35
_MOST_WORDS = 0.6
_MAX_NAMES = 4
_PROSE_HITS = 3
_PROSE_WORDS = 10
"""A shorter text is a name, which resembles many a request by chance."""
_ANSWERING_PROSE = 0.55


def find_requested(lookup: Lookup, finder: NodeFinder | None, writer: NodeWriter) -> list[RecordList]:
    intent = lookup.intent
    keyed = [replace(records, is_named=records.count == 1) for records in find_by_keys(lookup)]
    mentions = _find_mentions(lookup, finder, writer) if finder else []
    named = [records for mention in mentions for records in _list_candidates(lookup, mention)]
    certain = [records for records in named if records.is_named]
    if keyed:
        return [*keyed, *certain]

    own = list(find_own_records(lookup))
    if own and intent.own >= intent.lookup:
        return [*own, *certain]
    if intent.lookup < _MIN_LOOKUP:
        return named or list(_find_prose(lookup))

    decided = [mention for mention in mentions if mention.is_whole or mention.count == 1]
    if _measure_coverage(lookup, decided) >= _MOST_WORDS and intent.several < LIKELY:
        return named
    searched = CatalogSearch(lookup).find()
    if not searched:
        return named or own
    # The name of a listed type is rather one of the words, as "Tent" is in "tent pegs".
    is_covered = _measure_coverage(lookup, decided) >= _MOST_WORDS
    return [searched, *(records for records in certain if is_covered and records.display is searched.display)]


def _find_mentions(lookup: Lookup, finder: NodeFinder, writer: NodeWriter) -> list[NodeMention]:
    scope = lookup.view.scope
    others = scope.principal.owners | scope.principal.reach.team_owners | scope.shared.owners
    owners = [scope.principal.id, *sorted(others - {scope.principal.id})]
    displays = lookup.view.prompt_rules.displays

    def is_meant(mention: NodeMention) -> bool:
        """A doubtful name counts if it is what the request asks about: "Is tofu in stock?"."""
        if mention.probability >= LIKELY:
            return True
        is_asked = lookup.intent.catalog >= LIKELY or writer.asks_about(displays[mention.nodes[0].label])
        return is_asked and _measure_coverage(lookup, [mention]) >= _MOST_WORDS

    mentions = finder.find_mentions(lookup.text, owners, earlier=lookup.request.recent_turns)
    return list(filter(is_meant, mentions))[:_MAX_NAMES]


def _measure_coverage(lookup: Lookup, mentions: Sequence[NodeMention]) -> float:
    """Return the share of the search words that are in these names. A number beside a name only narrows it."""
    words = [word for word in lookup.search_words if not word.text.isdigit()]
    are_covered = [any(mention.start <= word.start < mention.end for mention in mentions) for word in words]
    return sum(are_covered) / len(words) if words else float(bool(mentions))


def _list_candidates(lookup: Lookup, mention: NodeMention) -> Iterator[RecordList]:
    name = format_name(lookup.text[mention.start : mention.end])
    for display in lookup.displays:
        if versions := [node.dense for node in mention.nodes if node.label == display.label]:
            is_counted = len(mention.nodes) == mention.count
            selection = f"that {name} may mean"
            yield RecordList(display, versions, len(versions), selection, is_counted, is_named=mention.count == 1)


def _find_prose(lookup: Lookup) -> Iterator[RecordList]:
    """Yield a node whose text answers a request of any kind, as a team's article may."""
    view = lookup.view
    displays = [display for display in lookup.displays if display.has_texts and not lookup.is_by_users(display)]
    if not displays or lookup.corpus.query.vector is None:
        return
    mask = np.logical_or.reduce(list(map(lookup.find_nodes, displays)))
    hits, _ = lookup.corpus.words.search(mask=mask, limit=_PROSE_HITS)
    for node in view.items(hits[lookup.measure_meaning(hits, lookup.corpus.query.vector) >= _ANSWERING_PROSE]):
        display = next(display for display in displays if lookup.find_nodes(display)[node.dense])
        if any(str(node.properties.get(field.name)).count(" ") >= _PROSE_WORDS for field in display.properties):
            yield RecordList(display, [node.dense], 1, "", is_named=True)
