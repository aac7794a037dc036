"""Find which sentences of a memory name which of its entities. MENTIONS relations only say that the memory does."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.documents import is_section, read_body
from engine.model.state import ItemState
from engine.text.analyzer import compose
from engine.text.gazetteer import EntityRef, Lexicon, find_entities, to_entity_ref
from engine.text.sentences import find_sentences

SHORT_MESSAGE_CHARACTERS = 280
"""A message of at most this length counts as one sentence."""
_MEMORIES_PER_READ = 100
_MEMORY_CHARACTERS = 200
"""Characters that take as long to search as a memory takes to load."""


@dataclass(frozen=True, slots=True)
class NamedSentence:
    """A sentence, and the roots of the entities that it names. The subject of a document is among them, since it is
    named in the heading of each section."""

    text: str
    entities: frozenset[int]


def read_named_sentences(
    view: ReadView, memories: Numbers, max_characters: int
) -> Iterator[tuple[ItemState, list[NamedSentence]]]:
    """Yield these visible memories in their order, each with its sentences that name several entities. Stop after
    `max_characters` of text."""
    for start in range(0, len(memories), _MEMORIES_PER_READ):
        items = view.items(view.scope.visible_versions(memories[start : start + _MEMORIES_PER_READ]))
        mentioned = _read_entities(view, [item.root for item in items], "MENTIONS")
        subjects = _read_entities(view, sorted({item.stream for item in items if is_section(item)} - {0}), "ABOUT")
        for item in items:
            view.check_deadline()
            if max_characters <= 0:
                return
            max_characters -= _MEMORY_CHARACTERS + len(read_body(item))
            yield item, _split_memory(item, mentioned[item.root], subjects[item.stream] if is_section(item) else [])


def _split_memory(memory: ItemState, mentioned: list[ItemState], subjects: list[ItemState]) -> list[NamedSentence]:
    """Return the sentences of a memory that name several of these entities."""
    text = compose(read_body(memory))
    names = list(_locate_entities(text, [*subjects, *mentioned]))
    starts = [0]
    if is_section(memory) or len(text) > SHORT_MESSAGE_CHARACTERS:
        # A full stop within a name ends no sentence.
        inside = {offset for start, end, _ in names for offset in range(start + 1, end)}
        starts += (start for start, _ in find_sentences(text)[1:] if start not in inside)
    named = [{subject.root for subject in subjects} for _ in starts]
    for start, _, root in names:
        named[bisect_right(starts, start) - 1].add(root)
    return [
        NamedSentence(text[start:end].strip(), frozenset(roots))
        for (start, end), roots in zip(pairwise([*starts, len(text)]), named, strict=True)
        if len(roots) > 1
    ]


def _read_entities(view: ReadView, roots: Sequence[int], kind: str) -> defaultdict[int, list[ItemState]]:
    """Return, for each identity, the visible entities to which its relations of a kind lead."""
    steps = view.expand(roots, "out", [kind])
    steps = steps.take(view.scope.columns.are_of_kinds(steps.ends, ["Entity"]))
    states = {state.root: state for state in view.items(view.scope.visible_versions(np.unique(steps.ends)))}
    entities = defaultdict(list)
    for origin, end in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
        entities[origin].append(states[end])
    return entities


def _locate_entities(text: str, entities: Sequence[ItemState]) -> Iterator[tuple[int, int, int]]:
    """Yield the start, the end and the root of each name of these entities. A relation alone isn't enough: it outlasts
    a sentence that was hidden or corrected."""
    roots = {entity.id: entity.root for entity in entities}
    references = [to_entity_ref(entity) for entity in {each.id: each for each in entities}.values()]
    names = Lexicon()
    for reference in references:
        for name in (reference.name, *reference.aliases):
            names.add(name, reference)
    # Consolidation also links a person who is called by the surname, which is no alias.
    people = [(each.name.rpartition(" ")[2], each.id) for each in references if each.category == "person"]
    counts = Counter(surname for surname, _ in people)
    for surname, id_ in people:
        if counts[surname] == 1:
            names.add(surname, EntityRef("", id_))
    for start, end, entity in find_entities(text, [names]):
        if entity.id and (entity.name or text[start].isupper()):
            yield start, end, roots[entity.id]
