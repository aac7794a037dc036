"""The steps of consolidation that find the names which a text introduces.

Only people and documents introduce names, and not in fiction. What an assistant writes mentions the entities that
exist, and a tool adds addresses and tickets.
"""

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from functools import partial
from itertools import groupby

from engine.memory.lifecycle.batch import Batch, StepContext
from engine.model.documents import is_section, read_body
from engine.model.state import ItemState
from engine.runtime.turns import InTurns
from engine.text.analyzer import compose
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Attribution
from engine.text.control_characters import remove_control_characters
from engine.text.document_names import (
    blank_addresses,
    blank_link_targets,
    count_lower_case,
    is_in_capitalized_run,
    is_sentence_opening,
)
from engine.text.entity_patterns import (
    EntityMention,
    find_capitalized_names,
    find_marked_names,
    sort_mentions,
)
from engine.text.event_text import read_content, read_prose
from engine.text.gazetteer import Lexicon
from engine.text.label_matching import blank_spans
from engine.text.machine_text import blank_machine_text
from engine.text.model_inputs import find_parsed_runs
from engine.text.parse_tree import ParsedText, Sentence
from engine.text.parsing.names import Name, find_names, find_section_category
from engine.text.parsing.parser import Parser
from engine.text.passages import Span
from engine.text.roles import read_role
from engine.text.section_sentences import find_parsed_sentences, is_manual, may_introduce_name
from engine.text.speakers import is_from_person
from engine.text.spellings import find_abbreviations

_SAMPLED_SECTIONS = 64


def parse_events(context: StepContext, batch: Batch) -> InTurns[None]:
    """Parse what people and documents say in the events that have or get a memory, if there is a parser."""
    parser = context.tenant.parser
    if parser is None:
        return
    events = batch.events_with_memories
    for (owner, domain), turns in groupby(filter(is_from_person, events), lambda it: (it.owner, it.domain)):
        lexicons = context.state.gazetteer.lexicons(owner, domain)
        has_new_name = partial(may_introduce_name, lexicons=lexicons, dictionary=parser.is_common_word)
        find_turn_runs = partial(find_parsed_runs, has_new_name=has_new_name)
        yield from parser.parse_messages([batch.messages[event.id] for event in turns], find_turn_runs)

    sections = list(filter(is_section, events))
    manuals = _find_manuals(context, {section.stream for section in sections})
    for (owner, domain, is_in_manual), group in groupby(
        sections, lambda it: (it.owner, it.domain, it.stream in manuals)
    ):
        lexicons = context.state.gazetteer.lexicons(owner, domain)
        find_runs = partial(_find_parsed_sentences, lexicons, parser, is_in_manual=is_in_manual)
        yield from parser.parse_messages([batch.messages[event.id] for event in group], find_runs)


def _find_manuals(context: StepContext, streams: Set[int]) -> set[int]:
    """Return those of the documents that are manuals, by their first sections."""
    if not streams:
        return set()
    with context.read_view() as view:
        samples = {root: view.scope.visible_in_stream(root, "Event")[:_SAMPLED_SECTIONS].tolist() for root in streams}
        return {root for root, sample in samples.items() if is_manual([*map(read_body, view.items(sample))])}


def _find_parsed_sentences(
    lexicons: Sequence[Lexicon], parser: Parser, section: AnnotatedText, *, is_in_manual: bool
) -> list[Span]:
    return find_parsed_sentences(section.text, lexicons, parser.is_common_word, is_in_manual=is_in_manual)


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
    prose = blank_machine_text(compose(remove_control_characters(blank_spans(read_prose(event), fiction))))
    prose = blank_link_targets(prose) if is_section(event) else prose
    marked_names, rest = find_marked_names(prose)
    names = find_capitalized_names(rest) if message.parse is None else _locate_names(event, message.parse, rest)
    mentions = sort_mentions([*marked_names, *names])
    defined = {
        name.casefold(): EntityMention(name, None, start, abbreviation)
        for start, name, abbreviation in find_abbreviations(rest)
    }
    for mention in (each for each in mentions if each.name.casefold() in defined):
        key = mention.name.casefold()
        defined[key] = replace(mention, abbreviation=defined[key].abbreviation)
    return sort_mentions([*defined.values(), *(each for each in mentions if each.name.casefold() not in defined)])


def _locate_names(event: ItemState, parsed: ParsedText, rest: str) -> Iterator[EntityMention]:
    """Yield the names of a parsed text that are still in `rest`, the text without code and marked names."""
    text = blank_addresses(read_content(event)) if is_section(event) else None
    names = [
        (name.text, name.category if text is None else find_section_category(sentence, name))
        for sentence in parsed.sentences
        for name in find_names(sentence)
        if text is None or not _is_common_word(sentence, name, text)
    ]
    for start, end in parsed.foreign:
        paragraph = find_marked_names(compose(read_prose(event)[start:end]))[1]
        names += [(mention.name, "thing") for mention in find_capitalized_names(paragraph)]
    if text is not None:
        names = _unify_categories(names)

    rest = rest.replace("’", "'")
    for name, category in dict.fromkeys(names):
        if (start := rest.find(compose(name))) >= 0:
            yield EntityMention(compose(name), category, start)


def _unify_categories(names: Sequence[tuple[str, str]]) -> list[tuple[str, str]]:
    """Give each name of a section its surest category. A firm acts like a person in most sentences."""
    categories: dict[str, str] = {}
    for name, category in names:
        if categories.get(name, "thing") == "thing" or category == "organization":
            categories[name] = category
    return list(categories.items())


def _is_common_word(sentence: Sentence, name: Name, text: str) -> bool:
    """Return whether what seems a name in a document is a word with a capital, as in "the Project" or "Best Film"."""
    token = sentence.tokens[name.first]
    if name.first != name.last or not token.is_common or not token.text.istitle() or name.category != "thing":
        return False
    follows_article = token.index > 0 and sentence.tokens[token.index - 1].pos == "DET"
    if is_sentence_opening(text, token.start) or is_in_capitalized_run(text, token.start, token.end):
        return True
    # One sign isn't enough: "the Senate" is a name, and the model misses many.
    return sum((not token.entity_type, follows_article, count_lower_case(text, token.text) > 0)) > 1
