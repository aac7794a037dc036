"""The steps of consolidation that find the names which a text introduces, and link sections of documents to them.

Only people and documents introduce names, and not in fiction. What an assistant writes mentions the entities that
exist, and a tool adds addresses and tickets.
"""

from collections.abc import Iterator

from engine.memory.lifecycle.batch import WORKER, Batch, StepContext, is_temporary
from engine.model.commands import Command, Relate
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.runtime.turns import InTurns
from engine.text.analyzer import compose
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Attribution
from engine.text.control_characters import remove_control_characters
from engine.text.entity_patterns import (
    EntityMention,
    find_capitalized_names,
    find_marked_names,
    find_mentions,
    sort_mentions,
)
from engine.text.event_text import read_content
from engine.text.label_matching import blank_spans
from engine.text.machine_text import blank_machine_text
from engine.text.parse_tree import ParsedText
from engine.text.parsing.names import find_names
from engine.text.roles import read_role
from engine.text.speakers import is_from_person
from memql.errors import Refusal


def parse_events(context: StepContext, batch: Batch) -> InTurns[None]:
    """Parse what people say in the events that have or get a memory, if there is a parser."""
    if parser := context.tenant.parser:
        spoken = (event for event in batch.events_with_memories if is_from_person(event) or is_section(event))
        yield from parser.parse_messages([batch.messages[event.id] for event in spoken])


def find_new_names(context: StepContext, batch: Batch) -> None:
    """Find the names in the events that have or get a memory: with the parser if there is one, otherwise by their
    capitals."""
    batch.mentions = {each.id: _find_mentions(each, batch.messages[each.id]) for each in batch.events_with_memories}


def read_plain_text(event: ItemState) -> str:
    """Return the text of an event as names are looked up in it."""
    return compose(remove_control_characters(read_content(event)))


def _find_mentions(event: ItemState, message: AnnotatedText) -> list[EntityMention]:
    if read_role(event.properties.get("role")) == "tool":
        return sort_mentions(each for each in find_marked_names(read_plain_text(event))[0] if each.category != "work")
    if not (is_from_person(event) or is_section(event)):
        return []
    sentences = message.annotation.sentences if message.annotation else ()
    fiction = ((each.start, each.end) for each in sentences if each.source is Attribution.FICTION)
    prose = blank_machine_text(compose(remove_control_characters(blank_spans(read_content(event), fiction))))
    if message.parse is None:
        return find_mentions(prose)
    marked_names, rest = find_marked_names(prose)
    return sort_mentions([*marked_names, *_locate_names(event, message.parse, rest)])


def _locate_names(event: ItemState, parsed: ParsedText, rest: str) -> Iterator[EntityMention]:
    """Yield the names of a parsed text that are still in `rest`, the text without code and marked names."""
    names = [(name.text, name.category) for sentence in parsed.sentences for name in find_names(sentence)]
    for start, end in parsed.foreign:
        paragraph = find_marked_names(compose(read_content(event)[start:end]))[1]
        names += [(mention.name, "thing") for mention in find_capitalized_names(paragraph)]
    rest = rest.replace("’", "'")
    for name, category in dict.fromkeys(names):
        if (start := rest.find(compose(name))) >= 0:
            yield EntityMention(compose(name), category, start)


def link_section_mentions(context: StepContext, batch: Batch) -> None:
    """Write the links that sections lack: their memories are written with the document, before the names are known.
    A link that is refused for good has an end that was forgotten meanwhile."""
    plans = [plan for plan in batch.plans if plan.memory is None and plan.names and is_section(plan.event)]
    if not plans:
        return
    links: list[tuple[Command, None]] = []
    with context.read_view() as view:
        for plan in plans:
            for memory in view.last_known_items([view.index.memory_root(plan.event)]):
                mentioned = view.expand([memory.root], "out", ["MENTIONS"]).ends  # Typed nodes may be among them.
                if not view.scope.columns.are_of_kinds(mentioned, ["Entity"]).any():
                    entities = {each.identity: each for each in plan.names.values()}.values()
                    targets = (
                        each.reference.model_copy(update={} if each.id else {"owner": each.named_by})
                        for each in entities
                    )
                    links += ((Relate(source=memory.id, kind="MENTIONS", target=target), None) for target in targets)
    for result in context.tenant.write_batch(links, WORKER) if links else ():
        if not isinstance(result, Refusal):
            context.state.memory_position = max(context.state.memory_position, result.position)
        elif is_temporary(result):
            raise RefusedError(result)
