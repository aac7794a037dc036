"""Make an entity of what the title of a document names. The document is ABOUT it, and its first section mentions it."""

from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.documents.relations import plan_relations, select_derived, write_commands
from engine.memory.lifecycle.planning.entity_linker import BatchNames, EntityLinker
from engine.model.commands import Command, RetireRelation, Values
from engine.model.documents import is_section, read_body, read_document_details, read_metadata
from engine.model.state import ItemState
from engine.text.analyzer import compose
from engine.text.document_names import find_document_names
from engine.text.entity_patterns import EntityMention
from engine.text.gazetteer import Lexicon, to_entity_ref
from engine.text.spellings import find_abbreviations
from engine.text.titles import find_subject
from memql.catalog.kinds import FICTION
from memql.text.cleaning import clean_message

_OPENING_SECTIONS = 12
"""Sections in which the use of a title's words is looked at."""


def name_subjects(context: StepContext, batch: Batch) -> None:
    """Create the subjects of a batch's documents before its sections are read for names, so that those find them."""
    firsts = {each.stream: each for each in reversed(batch.events_with_memories) if is_section(each)}
    if not firsts:
        return
    commands: list[Command] = []
    with context.read_view() as view:
        context.state.update_entities(view)
        names = BatchNames(context.state.gazetteer, context.dictionary)
        for stream in view.last_known_items(sorted(firsts)):
            linker = EntityLinker(event := firsts[stream.root], names, view.limits)
            _link_subject(context, view, stream, linker, batch.mentions[event.id])
            commands += linker.commands
    write_commands(context, commands)
    with context.read_view() as view:
        context.state.update_entities(view)


def plan_subject(
    context: StepContext, view: ReadView, stream: ItemState, sections: Sequence[ItemState]
) -> tuple[list[Command], list[Command]]:
    """Return the commands for the subject of a document with these memories, and those for its relations. The latter
    are complete only if there are none of the former."""
    events = view.items(view.scope.visible_in_stream(stream.root, "Event")[:1].tolist())
    if not events:
        return [], []
    linker = EntityLinker(events[0], BatchNames(context.state.gazetteer, context.dictionary), view.limits)
    id_ = _link_subject(context, view, stream, linker, ())
    targets: dict[str, Values] = {id_: {}} if id_ else {}
    relations = [
        *plan_relations(view, stream, "ABOUT", targets, is_complete=True),
        *(plan_relations(view, sections[0], "MENTIONS", targets) if sections else ()),
        *_plan_outdated_mentions(context, view, stream, sections, id_),
    ]
    return linker.commands, relations


def _link_subject(
    context: StepContext, view: ReadView, stream: ItemState, linker: EntityLinker, mentions: Sequence[EntityMention]
) -> str | None:
    """Return the ID of a document's subject; None if there is none, or if the linker has yet to create it."""
    events = view.items(view.scope.visible_in_stream(stream.root, "Event")[:_OPENING_SECTIONS].tolist())
    title = stream.properties.get("name")
    if not (events and isinstance(title, str)) or stream.properties.get(FICTION) is True:
        return None
    # An import can put many files into one stream, whose name is then the title of none.
    if not read_document_details(stream) and read_metadata(events[0]).get("title") != title:
        return None
    title, text = clean_message(title).text, "\n\n".join(map(read_body, events))
    if (name := find_subject(title, text, context.tenant.parser)) is None:
        return None
    category = next((each.category for each in mentions if each.name == name), None)
    abbreviation = next((short for _, long, short in find_abbreviations(title) if long == name), None)
    entity = linker.link_name(EntityMention(name, category, 0, abbreviation))
    return entity.id if entity else None


def _plan_outdated_mentions(
    context: StepContext, view: ReadView, stream: ItemState, sections: Sequence[ItemState], subject_id: str | None
) -> Iterator[RetireRelation]:
    """End the mentions that a section had only as the first one, or only by an earlier title."""
    column, rows = view.adjacency.column, view.adjacency.rows_at(np.array([stream.root]))
    subjects = view.last_known_items(set(column("target")[rows[view.adjacency.are_of_kinds(rows, ["ABOUT"])]].tolist()))
    by_root = {each.root: each for each in sections}
    steps = view.expand(list(by_root) if subjects else [], "out", ["MENTIONS"])
    for subject in map(to_entity_ref, subjects):
        names = Lexicon()
        for name in (subject.name, *subject.aliases):
            names.add(name, subject)
        for relation in view.relations(steps.rows[steps.ends == view.root_of(subject.id or "")]):
            section = by_root[relation.source]
            text = compose(read_body(section))
            has_surname = subject.category == "person" and subject.name.rpartition(" ")[2] in text
            is_named = has_surname or any(find_document_names(text, [names], context.dictionary))
            if not is_named and (section is not sections[0] or subject.id != subject_id):
                yield from (RetireRelation(id=each.id) for each in select_derived(view, [relation]))
