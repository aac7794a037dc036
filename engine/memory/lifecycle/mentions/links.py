"""Compare the typed nodes that memories name with their MENTIONS relations, and plan the commands that are missing."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.node_names import NameTable
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.documents.relations import find_settled, select_derived
from engine.memory.reads.fiction import tell_fiction
from engine.memory.reads.named_nodes import EARLIER_TURNS, NodeFinder
from engine.model.commands import Command, Relate, RetireRelation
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
    finder = NodeFinder(view, table, replace(view.scope, valid_at=view.now))
    links = read_links(view, roots, "MENTIONS")
    for memory, is_fiction in zip(view.items(versions), tell_fiction(view, versions).tolist(), strict=True):
        if memory.erased:
            continue
        text = "" if is_fiction else _read_text(view, memory)
        nodes = finder.find(text, [memory.owner], memory.root, _list_earlier(view, memory))
        named = [node.root for node in nodes if node.is_certain][: view.limits.mentions_per_memory]
        yield from plan_differences(view, memory, "MENTIONS", links[memory.root], named)


def plan_differences(
    view: ReadView, source: ItemState, kind: str, links: Sequence[RelationState], nodes: Sequence[int]
) -> Iterator[Command]:
    """Yield the commands that turn the links of an item into those to the roots `nodes`, except for people's."""
    # The links of a deleted or ended node stay out of sight, and return with it.
    stale = [link for link in links if not link.retired and link.target not in nodes and _is_current(view, link.target)]
    for link in select_derived(view, stale):
        yield RetireRelation(id=link.id, reason=_UNLINK_REASON)

    settled = find_settled(view, links, nodes)
    if missing := [root for root in nodes if root not in settled]:
        for node in view.items(view.scope.visible_versions(np.array(missing))):
            yield Relate(source=source.id, kind=kind, target=node.id, valid_from=instant(source.valid_from))


def _list_earlier(view: ReadView, memory: ItemState) -> Iterator[str]:
    """Yield the texts before a memory in its conversation, the latest last. They are read only if needed."""
    roots = [memory.root]
    for _ in range(EARLIER_TURNS):
        rows = view.adjacency.find_current(np.array(roots[:1]), "out", "FOLLOWS", view.position)
        if not len(rows):
            break
        roots.insert(0, int(view.adjacency.column("target")[rows[0]]))
    versions = view.scope.visible_versions(np.array(roots[:-1], np.int64))
    for item in view.items(versions[versions > 0]):
        if (item.owner, item.domain) == (memory.owner, memory.domain) and not item.erased:
            yield _read_text(view, item)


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


def read_links(view: ReadView, roots: Numbers, kind: str) -> defaultdict[int, list[RelationState]]:
    """Return the last version of each link to the tenant's own nodes, even if it is retired, by its source."""
    adjacency, links = view.adjacency, defaultdict[int, list[RelationState]](list)
    rows = adjacency.rows_at(roots)
    rows = rows[adjacency.are_of_kinds(rows, [kind]) & (adjacency.column("born")[rows] <= view.position)]
    rows = rows[view.scope.columns.are_of_kinds(adjacency.column("target")[rows], view.catalog.list_own_kinds())]
    for link in {each.root: each for each in view.relations(rows)}.values():
        links[link.source].append(link)
    return links


def _is_current(view: ReadView, root: int) -> bool:
    (dense,) = view.scope.visible_versions(np.array([root])).tolist()
    return bool(dense and view.scope.columns.column("valid_to")[dense] > view.now)
