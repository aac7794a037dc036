"""Link sections to the entities that they name, in whatever order the documents arrive.

The memories of a document are written before its names are known. A name may also become known only from a later
document, so the text index is searched for the earlier sections that have it.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from dataclasses import replace
from functools import partial
from itertools import islice

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.documents.relations import plan_relations, write_commands, write_mentions
from engine.memory.lifecycle.planning.entity_linker import BatchNames, EntityLinker
from engine.memory.lifecycle.store_reads import read_when_ready, wait_for_texts
from engine.model.commands import Command
from engine.model.documents import is_section, is_versioned, read_body
from engine.model.state import ItemState
from engine.runtime.turns import InTurns
from engine.text.analyzer import compose
from engine.text.control_characters import remove_control_characters
from engine.text.document_names import find_document_names, split_blocks
from engine.text.entity_patterns import EntityMention
from engine.text.gazetteer import ORGANIZATION, Lexicon, fold_for_lookup, to_entity_ref

MAX_EARLIER_TEXTS = 2_000
"""Hits of the text index among which the earlier sections with a new name are searched. Each section is two."""
_SECTIONS_PER_TURN, _NAMES_PER_TURN = 64, 64
_VARYING = re.compile(r"[\W_seiy]+")
_VARYING_BYTES = bytes(code for code in range(128) if _VARYING.match(chr(code)))


def link_mentions(context: StepContext, batch: Batch) -> InTurns[None]:
    """Link the sections of a batch, and the earlier ones that have a name which it has introduced."""
    sections = [plan.event for plan in batch.plans if is_section(plan.event)]
    if not sections:
        return
    for start in range(0, len(sections), _SECTIONS_PER_TURN):
        _link_sections(context, [(each, batch.mentions[each.id]) for each in sections[start:][:_SECTIONS_PER_TURN]])
        yield
    with context.read_view() as view:
        derived = view.expand([each.root for each in sections], "in", ["DERIVED_FROM"]).ends
        entities = view.last_known_items(np.unique(derived[view.scope.columns.are_of_kinds(derived, ["Entity"])]))
    context.state.section_position = max(context.state.section_position, *(each.born for each in sections))
    yield from link_earlier_sections(context, entities, context.state.section_position)


def link_earlier_sections(context: StepContext, entities: Sequence[ItemState], position: int) -> InTurns[None]:
    """Link the consolidated sections up to a position that name one of these entities."""
    entities = [each for each in entities if each.properties.get("category") != "url"]
    candidates: set[int] = set()
    for start in range(0, len(entities), _NAMES_PER_TURN):
        search = partial(_search_events, context, entities[start : start + _NAMES_PER_TURN], position)
        candidates |= yield from read_when_ready(context.tenant, (), search)
    names, versions = Lexicon(), sorted(candidates)
    spellings = set()
    for entity in map(to_entity_ref, entities):
        for name in (entity.name, *entity.aliases):
            names.add(name, entity)
            spellings.add(_join_letters(name))
    for start in range(0, len(versions), _SECTIONS_PER_TURN):
        yield
        with context.read_view() as view:
            sections = filter(is_section, view.items(versions[start : start + _SECTIONS_PER_TURN]))
            likely = [it for it in sections if _has_spelling(str(it.properties["content"]), spellings)]
        _link_sections(context, [(each, None) for each in likely], partial(_select_blocks, context, names, spellings))


def _select_blocks(context: StepContext, names: Lexicon, spellings: Set[str], text: str) -> str:
    """Return the paragraphs, items and rows of a section that have one of the names. The others are linked already."""
    likely = (
        block for block in split_blocks(compose(remove_control_characters(text))) if _has_spelling(block, spellings)
    )
    return "\n\n".join(block for block in likely if any(find_document_names(block, [names], context.dictionary)))


def _has_spelling(text: str, spellings: Set[str]) -> bool:
    """Most texts that have the words of a name don't have them in a row, which is much quicker to tell."""
    letters = _join_letters(text)
    return any(spelling in letters for spelling in spellings)


def _join_letters(text: str) -> str:
    """Return the letters and digits of a text in one case, without those that a plural or a possessive may change."""
    if text.isascii():
        return text.encode().lower().translate(None, _VARYING_BYTES).decode()
    return _VARYING.sub("", fold_for_lookup(text))


def _search_events(context: StepContext, entities: Sequence[ItemState], position: int, view: ReadView) -> set[int]:
    """Return the consolidated events that have all words of a name. Private documents may name what the organization
    shares."""
    for owner in {each.owner for each in entities}:
        wait_for_texts(context.tenant, owner, position)
    columns, events = view.scope.columns, set[int]()
    progress, streams = columns.state.get("consolidated", {}), columns.column("stream")
    for entity in entities:
        audience, reference = None if entity.domain == ORGANIZATION else entity.owner, to_entity_ref(entity)
        for name in (reference.name, *reference.aliases):
            hits = view.stores.texts.find_all_words(name, audience, MAX_EARLIER_TEXTS)
            hits = columns.remove_copies(hits[hits < view.scope.count])
            hits = hits[columns.are_of_kinds(hits, ["Event"]) & (columns.column("died")[hits] > view.position)]
            events.update(dense for dense in hits.tolist() if dense <= progress.get(int(streams[dense]), 0))
    return events


def _link_sections(
    context: StepContext,
    sections: Sequence[tuple[ItemState, Sequence[EntityMention] | None]],
    select_text: Callable[[str], str] = str,
) -> None:
    """Write the missing relations of sections, each with the names that were found in it, or None if it wasn't read.
    `select_text` returns the parts of a section in which names are looked for."""
    for is_last_attempt in (False, True) if sections else ():
        with context.read_view() as view:
            context.state.update_entities(view)
            names = BatchNames(context.state.gazetteer, context.dictionary)
            entities: list[Command] = []
            relations: defaultdict[tuple[str, str], list[Command]] = defaultdict(list)
            for event, mentions in sections:
                if (memory := _find_memory(view, event)) is None:
                    continue
                # A name that was corrected or hidden in the memory isn't linked.
                if not (text := select_text(read_body(memory))):
                    continue
                current = replace(event, properties={**event.properties, "content": text})
                linker = EntityLinker(current, names, view.limits)
                mentioned = linker.link_mentions(list(_locate(mentions or (), text)))
                entities += linker.commands
                # A section that is read again loses what was wrongly stored as a name. The memory of an imported
                # note also mentions the entities of its facts, which aren't known here.
                is_complete = mentions is not None and is_versioned(event)
                ids = [each.id for each in mentioned if each.id]
                ids += _find_mentioned_subjects(view, memory) if is_complete else []
                commands = plan_relations(view, memory, "MENTIONS", {it: {} for it in ids}, is_complete=is_complete)
                if mentions is None:
                    commands = islice(commands, max(linker.max_mentions - _count_mentions(view, memory), 0))
                relations[memory.owner, memory.domain] += commands
        if is_last_attempt or not entities:
            for own_commands in relations.values():
                write_mentions(context, own_commands, view.position)
            return
        write_commands(context, entities)  # A private section gets its own entity for one of the organization.


def _find_memory(view: ReadView, event: ItemState) -> ItemState | None:
    memories = view.last_known_items([root] if (root := view.index.memory_root(event)) else [])
    return next((each for each in memories if not (each.retired or each.erased)), None)


def _count_mentions(view: ReadView, memory: ItemState) -> int:
    return len(view.adjacency.find_current(np.array([memory.root]), "out", "MENTIONS", view.position))


def _locate(mentions: Iterable[EntityMention], text: str) -> Iterator[EntityMention]:
    words = " ".join(text.replace("’", "'").casefold().split())
    return (each for each in mentions if each.name.replace("’", "'").casefold() in words)


def _find_mentioned_subjects(view: ReadView, memory: ItemState) -> list[str]:
    """Return the ID of a document's subject if a section mentions it, as the first one does without naming it."""
    mentioned = view.expand([memory.root], "out", ["MENTIONS"])
    if not len(mentioned.ends):
        return []
    subjects = view.expand([memory.stream], "out", ["ABOUT"])
    return [each.id for each in view.last_known_items(np.intersect1d(mentioned.ends, subjects.ends))]
