"""Mark the sentences that have given a typed node a value which it no longer has.

[1] Norvik has 40 employees. It is based in Tartu.
    (no longer true: “Norvik” now has employees 70)
"""

from collections.abc import Iterator, Sequence
from functools import cached_property

import numpy as np

from engine.database.read.lineage import find_source_spans
from engine.memory.context.corpus import Corpus
from engine.memory.context.derivations import Derivations
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.records.neighbours import follow_field
from engine.memory.context.records.node_lines import NodeWriter, format_name
from engine.memory.context.records.replaced_claims import LinkedClaim, Replacement, ReplacementFinder, link_claims
from engine.memory.context.text import CORRECTED, NO_LONGER_TRUE, Note
from engine.model.claims import Statement, is_member
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import CLAIM_KIND
from memql.catalog.prompt_rules import ModelUse, NodeDisplay, ShownProperty, ShownRelation


class ReplacedValues:
    """Writes the notes for one context. Unless it `shows_nodes`, they only repeat the words of their sentences."""

    def __init__(self, corpus: Corpus, *, shows_nodes: bool) -> None:
        self._view = corpus.view
        self._displays = corpus.view.prompt_rules.displays
        self._shows_nodes = shows_nodes
        self._has_claims = CLAIM_KIND in corpus.view.scope.columns.codes
        self._finder = ReplacementFinder(corpus.view)
        self._corpus = corpus
        self._notes: dict[Message, list[Note]] = {}

    def find_notes(self, sentences: Sequence[Sentence]) -> list[Note]:
        """Return the notes on some sentences of one message."""
        message = sentences[0].message
        # A fact has the event as its source too, but not its sentences.
        if not self._has_claims or message.item.kind not in ("Memory", "Event"):
            return []
        if message not in self._notes:
            self._notes[message] = list(self._write_notes(message))

        notes = (note for note in self._notes[message] if any(each in sentences for each in note.sentences))
        return list({note.text: note for note in notes}.values())

    def _write_notes(self, message: Message) -> Iterator[Note]:
        view = self._view
        for source, claims in self._read_claims(message):
            position = int(view.scope.columns.column("born")[source.target])
            replacements = list(self._finder.find(claims, position))
            passage = find_source_spans(view, [source])[0] if replacements else None
            if not (passage and (sentences := _locate_sentence(message, *passage))):
                continue

            for replacement in replacements:
                text, nodes = self._describe(replacement)
                if text:
                    start = CORRECTED if replacement.is_correction else NO_LONGER_TRUE
                    yield Note(message.item, f"{start}: {text}", sentences, nodes)

    def _read_claims(self, message: Message) -> list[tuple[RelationState, list[LinkedClaim]]]:
        """Return for each sentence a link to its characters in the event, and the claims that it states."""
        view = self._view
        derivations = Derivations(view, [message])
        roots = derivations.roots[derivations.is_visible]
        roots = np.unique(roots[view.scope.columns.are_of_kinds(roots, [CLAIM_KIND])])
        if not len(roots):
            return []

        # The further sources of a claim only supply its names.
        claims = {linked.claim.item.root: linked for linked in link_claims(view, roots.tolist())}
        rows = np.sort(view.adjacency.find_current(np.array([*claims], np.int64), "out", "DERIVED_FROM", view.position))
        _, first_places = np.unique(view.adjacency.column("source")[rows], return_index=True)

        by_sentence: dict[tuple[int, str], tuple[RelationState, list[LinkedClaim]]] = {}
        for source in view.relations(rows[first_places]):
            if source.target in derivations.messages:
                place = (source.target, str(source.properties.get("start")))
                by_sentence.setdefault(place, (source, []))[1].append(claims[source.source])
        return list(by_sentence.values())

    def _describe(self, replacement: Replacement) -> tuple[str, Sequence[ItemState]]:
        """Return what holds instead, and the nodes that this shows. The text is empty if the type hides the field."""
        statement = replacement.linked.statement
        display = self._displays.get(statement.subject.label)
        field = self._find_field(statement, display) if display and display.is_described else None
        if field is None and display and display.lists_fields:
            return "", ()

        if replacement.relation:
            if isinstance(field, ShownRelation) and self._shows_nodes:
                return self._describe_details(replacement, field)
            return "", ()
        if not (display and field and self._shows_nodes):
            return f"the {'end of' if statement.negated else 'value'} {format_name(statement.value)}", ()
        return self._describe_field(replacement.linked, display, field)

    def _find_field(self, statement: Statement, display: NodeDisplay) -> ShownProperty | ShownRelation | None:
        if statement.category == "relation" and statement.other:
            key = (statement.property, statement.direction, statement.other.label)
            return next((each for each in display.relations if (each.type, each.direction, each.label) == key), None)
        offered = self._view.prompt_rules.properties.get((display.label, ModelUse.CONTEXT), ())
        return next((each for each in offered if each.name == statement.property), None)

    def _describe_field(
        self, linked: LinkedClaim, display: NodeDisplay, field: ShownProperty | ShownRelation
    ) -> tuple[str, Sequence[ItemState]]:
        statement, node = linked.statement, linked.node
        name = self._writer.format_reference(node, display)
        told = f"{field.field} {format_name(statement.value)}"
        if statement.negated:
            return f"{name} has {told} again", [node]

        if isinstance(field, ShownProperty):
            if not is_member(statement) and (present := self._writer.format_property(node, display, field)):
                return f"{name} now has {present}", [node]
        elif not field.is_list:
            ends = follow_field(self._view, node, field).ends[:1]
            for other in self._view.items(self._view.scope.visible_versions(ends)):
                present = self._writer.format_reference(other, self._displays[field.label])
                return f"{name} now has {field.field} {present}", [node, other]
        return f"{name} no longer has {told}", [node]

    def _describe_details(self, replacement: Replacement, field: ShownRelation) -> tuple[str, Sequence[ItemState]]:
        linked, relation = replacement.linked, replacement.relation
        assert relation
        changed = (each for each in field.properties if each.name in replacement.details)
        values = [(each.field, relation.properties.get(each.name)) for each in changed]
        details = ", ".join(f"{name} {format_name(value)}" for name, value in values if value is not None)
        if not details:
            return "", ()

        name = self._writer.format_reference(linked.node, self._displays[linked.statement.subject.label])
        return f"{name} now has {field.field} {format_name(linked.statement.value)} with {details}", [linked.node]

    @cached_property
    def _writer(self) -> NodeWriter:
        return NodeWriter(self._corpus, frozenset(), frozenset())


def _locate_sentence(message: Message, content: str, start: int, end: int) -> list[Sentence]:
    """Return the sentences of a message for these characters of its event's content. Similar words won't do: the next
    sentence may differ only in its name or figure, and so may one that a person has corrected."""
    shift = message.offset if content.startswith(message.text, message.offset) else content.find(message.text)
    if shift >= 0:
        return message.select((start - shift + message.offset, end - shift + message.offset))

    # The memory lacks a secret or a hidden sentence, or was corrected. Equal sentences may be about different things.
    passage = content[start:end]
    if content.count(passage) != 1 or (place := message.text.find(passage)) < 0:
        return []
    return message.select((message.offset + place, message.offset + place + len(passage)))
