"""The lines that a context has whatever the request: the user's pinned facts, statements and notes, and the pins
of the organization and of teams."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.search.passages import NO_PASSAGE_QUERY
from engine.memory.context.conditions import (
    MAY_BE_VITAL,
    SURELY_PASSING,
    VITAL,
    Condition,
    classify_condition,
)
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence
from engine.memory.context.passages import Passages
from engine.memory.context.profile_facts import ProfileStatement, find_profile_statements
from engine.memory.context.request import Request
from engine.memory.context.statements.instructions import asks_the_opposite, is_plain_style, read_styles
from engine.memory.context.statements.own_statements import OwnStatement, OwnStatements
from engine.memory.profiles.own_profile import read_own_profile
from engine.memory.profiles.sections import Section, is_health_claim
from engine.memory.reads.always_items import find_shared_pins
from engine.memory.reads.fiction import tell_fiction
from engine.memory.reads.overrides import find_overrides
from engine.memory.reads.profile_items import Trait, find_profile_items, read_pin
from engine.model.instruction_scope import RequestedScope, is_in_scope, read_scope
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.text.assertions import is_plain_message, measure_certainty
from engine.text.english.statements import HEALTH
from engine.text.labels.labels import Act
from engine.text.time_expressions import DAY
from memql.catalog.kinds import PINNED

_NO_CONDITION = Condition()
_MIN_HEALTH_CERTAINTY = 0.65
_PASSING_DAYS = 60
"""For so long after its last mention, a passing ailment stays pinned."""


@dataclass(frozen=True, slots=True, eq=False)
class PinnedLine:
    """A context shows the `fact` of a profile, or else quotes the `sentences`. `is_chosen`: a person has pinned it."""

    item: ItemState
    sentences: Sequence[Sentence]
    fact: ProfileStatement | None = None
    is_instruction: bool = False
    is_chosen: bool = False
    condition: Condition = _NO_CONDITION

    def holds_at(self, now: int) -> bool:
        is_passing = self.condition.passing >= SURELY_PASSING and self.condition.vital < MAY_BE_VITAL
        is_recent = now - self.sentences[0].message.item.valid_from <= _PASSING_DAYS * DAY
        return self.is_chosen or is_recent or not is_passing


def list_pinned_items(view: ReadView) -> list[ItemState]:
    """Return the principal's own pinned facts, statements and memories. The view needs the texts and the vectors."""
    corpus, profile = Corpus(view, view.scope.visible_of_kinds("Memory"), NO_PASSAGE_QUERY), read_own_profile(view)
    facts = find_profile_statements(corpus, None, profile) if profile else []
    lines = find_pinned_lines(OwnStatements(corpus, profile), facts, {})
    return list({each.item.root: each.item for each in lines if each.holds_at(view.now)}.values())


def list_pinned_fiction(view: ReadView) -> list[ItemState]:
    """Return what the principal has pinned in conversations that are fiction. Only their own contexts have it."""
    versions = find_profile_items(view, view.scope.principal.id).select(Trait.PINNED)
    return view.items(versions[tell_fiction(view, versions)])


def list_shared_pins(view: ReadView) -> list[ItemState]:
    """Return what people have pinned for the organization and for the principal's teams, the newest first."""
    return [item for item in find_shared_pins(view) if is_chosen_for(view, item, {})]


def find_shared_lines(corpus: Corpus, request: Request) -> list[PinnedLine]:
    """Return the lines of those pins that hold in the request's scope. Like the user's own, they are outside of the
    filter if the request wants a profile."""
    view = corpus.view
    pins = [item.dense for item in find_shared_pins(view) if is_chosen_for(view, item, request.scope)]
    if not pins:
        return []

    corpus = corpus.with_mask(view.scope.visible_mask) if request.wants_nodes else corpus
    messages = corpus.messages.read(corpus.select(np.array(pins)).tolist())
    return [PinnedLine(each.item, each.sentences, is_chosen=True) for each in messages if each.sentences]


def find_pinned_lines(own: OwnStatements, facts: Sequence[ProfileStatement], scope: RequestedScope) -> list[PinnedLine]:
    """Return those that hold in a scope: first what a person has pinned, and instructions last."""
    lines = [describe_fact(own.corpus, each) for each in facts if each.is_always]
    for statement in own.read_pinned():
        is_whole_note = statement.item.kind == "Memory" and read_pin(own.corpus.view, statement.item)
        if not is_whole_note and is_in_scope(statement.sentence.message.item, scope):
            lines.append(_describe_statement(own.corpus, statement))
    known_terms = frozenset(term for each in facts if each.is_always for term in each.terms)
    lines += _find_chosen(own, {each.item.root for each in lines}, scope)
    styles = [it for it in lines if it.is_instruction and read_styles(it.sentences[0])][
        : own.corpus.view.limits.pinned_lines
    ]
    lines = [
        line
        for line in lines
        if line.fact or line.is_chosen or line.is_instruction or not line.sentences[0].terms <= known_terms
        if not _is_doubtful_health(line)
        if not (line in styles and any(_overrides(each, line, scope) for each in styles))
    ]
    return sorted(lines, key=lambda line: (not line.is_chosen, line.is_instruction))


def _is_doubtful_health(line: PinnedLine) -> bool:
    """Only an allergy or a medicine is worth a line that may be about a pet, a colleague or one bad day."""
    sentence = line.sentences[0]
    if line.is_chosen or line.fact or line.condition is _NO_CONDITION or line.condition.vital >= MAY_BE_VITAL:
        return False
    is_plain = is_plain_message(sentence.message) or sentence.has(HEALTH)
    return not is_plain and measure_certainty(sentence, Act.HEALTH) < _MIN_HEALTH_CERTAINTY


def explain_line(line: PinnedLine) -> list[Sentence]:
    """Return the sentences of a line. A rule such as "manual review, every time" gets the statements of its passage,
    which say what it is about. A style concerns every answer."""
    rule = line.sentences[0]
    is_style = is_plain_style(rule) or (bool(read_styles(rule)) and not rule.message.is_short)
    if not line.is_instruction or line.is_chosen or is_style:
        return list(line.sentences)

    others = (each for each in Passages().find(rule).sentences if each is not rule)
    return [rule, *(each for each in others if each.is_own and not (each.is_question or each.is_small_talk))]


def describe_fact(corpus: Corpus, fact: ProfileStatement) -> PinnedLine:
    item, is_instruction = fact.line.fact, fact.line.section is Section.INSTRUCTIONS
    condition = classify_condition(corpus, fact.sentence) if is_health_claim(item.properties) else _NO_CONDITION
    condition = VITAL if item.properties.get("predicate") == "allergic_to" else condition
    is_chosen = PINNED in find_overrides(corpus.view, item)
    return PinnedLine(item, [fact.sentence], fact, is_instruction, is_chosen, condition)


def _describe_statement(corpus: Corpus, statement: OwnStatement) -> PinnedLine:
    item, sentences = statement.item, quote_statement(corpus, statement)
    is_chosen = item.kind == "Insight" and PINNED in find_overrides(corpus.view, item)
    condition = classify_condition(corpus, sentences[0]) if statement.kind is Act.HEALTH else _NO_CONDITION
    return PinnedLine(item, sentences, None, statement.kind is Act.INSTRUCTION, is_chosen, condition)


def quote_statement(corpus: Corpus, statement: OwnStatement) -> list[Sentence]:
    """Return its sentence, or the words that a person has put in its place."""
    sentences = corpus.messages.read([statement.item.dense])[0].sentences if statement.is_corrected else []
    return sentences or [statement.sentence]


def _find_chosen(own: OwnStatements, known: set[int], scope: RequestedScope) -> Iterator[PinnedLine]:
    """Yield the other items that a person has pinned, whole. The filter of a search doesn't apply to them."""
    view = own.corpus.view
    versions = own.items.select(Trait.PINNED)[::-1]
    versions = own.corpus.with_mask(view.scope.visible_mask).select(versions)
    for item in view.items(versions[~np.isin(view.scope.columns.column("root")[versions], list(known))]):
        if is_chosen_for(view, item, scope) and (sentences := own.corpus.messages.read([item.dense])[0].sentences):
            yield PinnedLine(item, sentences, is_chosen=True)


def is_chosen_for(view: ReadView, item: ItemState, scope: RequestedScope) -> bool:
    """Return whether a pinned item holds in a scope, and has its pin from a person and not from consolidation."""
    sources = view.sources([item.root]).get(item.root, ()) if item.kind == "Fact" else ()
    is_proposed = (sources or read_sort(item)) and PINNED not in find_overrides(view, item)
    return not is_proposed and any(is_in_scope(each, scope) for each in sources or [item])


def _overrides(line: PinnedLine, other: PinnedLine, scope: RequestedScope) -> bool:
    """Return whether an instruction takes the place of its opposite, although consolidation hasn't ended that: it was
    given for this scope and the other is general, or one of the two is a note."""
    one, old = line.sentences[0].message, other.sentences[0].message
    if other.is_chosen or not asks_the_opposite(line.sentences[0], other.sentences[0]):
        return False
    if read_scope(one.item) == read_scope(old.item):
        return one.order > old.order
    return not read_scope(old.item) and not scope.keys().isdisjoint(read_scope(one.item))
