"""Compare the typed nodes that memories name with their MENTIONS relations, and plan the commands that are missing."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.database.journal.provenance import read_creations, read_endings
from engine.database.projections.columns.visibility import Numbers
from engine.database.read.node_names import NameTable
from engine.database.read.read_view import ReadView
from engine.memory.reads.fiction import tell_fiction
from engine.memory.reads.named_nodes import NodeFinder
from engine.model.commands import CONSOLIDATION_ID, Command, Relate, RetireRelation
from engine.model.state import ItemState, RelationState
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Attribution, read_annotation
from engine.text.label_matching import blank_spans, find_labelled, read_labels
from memql.types.values import instant

_MAX_CHARACTERS = 100_000
"""Of a longer memory, the rest isn't read for names."""
_UNLINK_REASON = "its text doesn't name the node any more"


def plan_links(view: ReadView, table: NameTable, roots: Numbers) -> Iterator[Command]:
    """Yield the commands after which these memories mention the nodes that they name. What people have linked or
    unlinked stays so. The view is that of all owners and valid times."""
    versions = view.scope.visible_versions(roots)
    versions = view.scope.columns.remove_copies(versions[versions > 0])
    finder, links = NodeFinder(view, table, replace(view.scope, valid_at=view.now)), _read_links(view, roots)
    for memory, is_fiction in zip(view.items(versions), tell_fiction(view, versions).tolist(), strict=True):
        if memory.erased:
            continue
        nodes = [] if is_fiction else finder.find(_read_text(view, memory), [memory.owner], memory.root)
        named = {
            each.root: each.dense for each in [it for it in nodes if it.is_certain][: view.limits.mentions_per_memory]
        }
        own = links[memory.root]
        # The links of a deleted or ended node stay out of sight, and return with it.
        stale = [it for it in own if not it.retired and it.target not in named and _is_current(view, it.target)]
        creations = read_creations(view.index.db, stale) if stale else {}
        for link in (each for each in stale if creations[each.row].actor == CONSOLIDATION_ID):
            yield RetireRelation(id=link.id, reason=_UNLINK_REASON)
        for node in view.items(dense for root, dense in named.items() if _may_link(view, own, root)):
            yield Relate(source=memory.id, kind="MENTIONS", target=node.id, valid_from=instant(memory.valid_from))


def _read_text(view: ReadView, memory: ItemState) -> str:
    """Return the text of a memory without the sentences from which nothing is derived."""
    text = view.catalog.text_of(memory.kind, memory.properties)[:_MAX_CHARACTERS]
    annotation = read_annotation(memory.properties)
    spans = [
        (it.start, it.end) for it in (annotation.sentences if annotation else ()) if it.source is Attribution.FICTION
    ]
    if labels := read_labels(view.catalog.settings.ignored_labels):
        spans += find_labelled(AnnotatedText(text, "", annotation=annotation), labels)
    return blank_spans(text, spans)


def _read_links(view: ReadView, roots: Numbers) -> defaultdict[int, list[RelationState]]:
    """Return the last version of each link to the tenant's own nodes, even if it is retired, by its memory."""
    adjacency, links = view.adjacency, defaultdict[int, list[RelationState]](list)
    rows = adjacency.rows_at(roots)
    rows = rows[adjacency.are_of_kinds(rows, ["MENTIONS"]) & (adjacency.column("born")[rows] <= view.position)]
    rows = rows[view.scope.columns.are_of_kinds(adjacency.column("target")[rows], view.catalog.list_own_kinds())]
    for link in {each.root: each for each in view.relations(rows)}.values():
        links[link.source].append(link)
    return links


def _is_current(view: ReadView, root: int) -> bool:
    (dense,) = view.scope.visible_versions(np.array([root])).tolist()
    return bool(dense and view.scope.columns.column("valid_to")[dense] > view.now)


def _may_link(view: ReadView, links: Sequence[RelationState], node: int) -> bool:
    """Return whether a memory has no link to a node, and nobody has deleted one."""
    earlier = [each for each in links if each.target == node]
    if not all(each.retired for each in earlier):
        return False
    return not earlier or all(it.actor == CONSOLIDATION_ID for it in read_endings(view.index.db, earlier).values())
