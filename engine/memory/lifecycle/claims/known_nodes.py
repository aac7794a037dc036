"""Find the nodes that a passage may name, so that a model can recognize one under a shorter or mistyped name."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.claims.named_nodes import NodeLookup, load_names
from engine.memory.llm.claims.passages import Passage
from engine.memory.llm.claims.prompt import KnownNode
from engine.memory.llm.claims.reply_reader import create_name_key
from engine.memory.reads.named_nodes import NamedNode, NodeFinder
from engine.model.claims import Thing
from memql.catalog.extraction_rules import ORGANIZATION, ExtractedType, find_audience

_MAX_NODES = 60
_MAX_CANDIDATES = 4
"""Among more nodes with the same words, names alone don't let a model choose."""
_MAX_NAMES = 4


def find_known_nodes(
    view: ReadView, types: Sequence[ExtractedType], audience: str, passage: Passage
) -> list[KnownNode]:
    """Return the nodes of these types that the linker finds, of the audience or of the organization."""
    table = load_names(view)
    finder = NodeFinder(view, table, replace(view.scope, valid_at=view.now))
    headings = dict.fromkeys(sentence.parent.heading for sentence in passage.sentences)
    text = "\n".join([*headings, *(sentence.text for sentence in passage.sentences)])

    by_label = {type_.label: type_ for type_ in types}
    candidates: dict[int, NamedNode] = {}
    for mention in finder.find_mentions(text, [audience] if audience != ORGANIZATION else []):
        if mention.count <= _MAX_CANDIDATES:
            candidates |= {node.root: node for node in mention.nodes if node.label in by_label}

    lookup = NodeLookup(view, table)
    known = []
    for node, item in zip(candidates.values(), view.items(node.dense for node in candidates.values()), strict=True):
        own_audience = find_audience(item.owner, item.domain)
        if not by_label[node.label].belongs_to(own_audience):
            continue
        names = lookup.list_names(item, node.label)[:_MAX_NAMES]
        things = [Thing(node.label, name, create_name_key(own_audience, node.label, name)) for name in names]
        unique_keys = frozenset(thing.key for thing in things if len(lookup.find(thing).current) == 1)
        known.append(KnownNode(item.id, node.label, names, unique_keys))

    # Namesakes look the same in a prompt, so a model could only guess.
    counts = Counter((node.label, *node.names) for node in known)
    return [node for node in known if counts[node.label, *node.names] == 1][:_MAX_NODES]
