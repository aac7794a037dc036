"""The lines that a context has whatever the request: the user's pinned facts, statements and notes."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from engine.context.corpus import Corpus
from engine.context.messages import NEGATIONS, Sentence
from engine.context.profile_facts import ProfileStatement, find_profile_statements
from engine.context.statements.instructions import asks_the_opposite, read_styles
from engine.context.statements.own_statements import OwnStatement, OwnStatements
from engine.model.instruction_scope import RequestedScope, is_in_scope, read_scope
from engine.model.state import ItemState
from engine.model.tracked_items import read_sort
from engine.profiles.own_profile import read_own_profile
from engine.profiles.sections import Section, is_health_claim
from engine.read.fiction import tell_fiction
from engine.read.overrides import find_overrides
from engine.read.profile_items import Trait, find_profile_items, read_pin
from engine.read.read_view import ReadView
from engine.search.passages import NO_PASSAGE_QUERY
from engine.search.weights import SELECTION_WEIGHTS
from engine.text.labels.labels import Act, Subject
from memql.catalog.catalog import PINNED

_MIN_CHANGE, _NARROW_SUBJECTS = 0.15, (Subject.FOOD, Subject.DRINK)


@dataclass(frozen=True, slots=True, eq=False)
class PinnedLine:
    """A context shows the `fact` of a profile, or else quotes the `sentences`. `is_chosen`: a person has pinned it."""

    item: ItemState
    sentences: Sequence[Sentence]
    fact: ProfileStatement | None = None
    is_instruction: bool = False
    is_chosen: bool = False


def list_pinned_items(view: ReadView) -> list[ItemState]:
    """Return the principal's own pinned facts, statements and memories. The view needs the texts and the vectors."""
    corpus, profile = Corpus(view, view.scope.visible_of_kinds("Memory"), NO_PASSAGE_QUERY), read_own_profile(view)
    facts = find_profile_statements(corpus, None, profile) if profile else []
    lines = find_pinned_lines(OwnStatements(corpus, profile), facts, {})
    return list({each.item.root: each.item for each in lines}.values())


def list_pinned_fiction(view: ReadView) -> list[ItemState]:
    """Return what the principal has pinned in conversations that are fiction. Only their own contexts have it."""
    versions = find_profile_items(view, view.scope.principal.id).select(Trait.PINNED)
    return view.items(versions[tell_fiction(view, versions)])


def find_pinned_lines(own: OwnStatements, facts: Sequence[ProfileStatement], scope: RequestedScope) -> list[PinnedLine]:
    """Return those that hold in a scope: first what a person has pinned, and instructions last."""
    lines = [describe_fact(own.corpus.view, each) for each in facts if each.is_always]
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
        if not (line in styles and any(_overrides(each, line, scope) for each in styles))
    ]
    return sorted(lines, key=lambda line: (not line.is_chosen, line.is_instruction))


def limit_lines(lines: Sequence[PinnedLine], limit: int) -> list[PinnedLine]:
    """Return those that a context may have. Facts of health come first and count apart: the server pins them whatever
    the limit, and neither they nor a person's pins may push the others out."""
    vital = [line for line in lines if line.fact and is_health_claim(line.item.properties)]
    return vital[:limit] + [line for line in lines if line not in vital][:limit]


def describe_fact(view: ReadView, fact: ProfileStatement) -> PinnedLine:
    item, is_instruction = fact.line.fact, fact.line.section is Section.INSTRUCTIONS
    return PinnedLine(item, [fact.sentence], fact, is_instruction, PINNED in find_overrides(view, item))


def _describe_statement(corpus: Corpus, statement: OwnStatement) -> PinnedLine:
    item, is_instruction = statement.item, statement.kind is Act.INSTRUCTION
    is_chosen = item.kind == "Insight" and PINNED in find_overrides(corpus.view, item)
    return PinnedLine(item, quote_statement(corpus, statement), None, is_instruction, is_chosen)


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
        sources = view.sources([item.root]).get(item.root, ()) if item.kind == "Fact" else ()
        is_proposed = (sources or read_sort(item)) and PINNED not in find_overrides(view, item)
        holds_here = any(is_in_scope(each, scope) for each in sources or [item])
        if holds_here and not is_proposed and (sentences := own.corpus.messages.read([item.dense])[0].sentences):
            yield PinnedLine(item, sentences, is_chosen=True)


def _overrides(line: PinnedLine, other: PinnedLine, scope: RequestedScope) -> bool:
    """Return whether an instruction takes the place of its opposite, although consolidation hasn't ended that: it was
    given for this scope and the other is general, or one of the two is a note."""
    one, old = line.sentences[0].message, other.sentences[0].message
    if other.is_chosen or not asks_the_opposite(line.sentences[0], other.sentences[0]):
        return False
    if read_scope(one.item) == read_scope(old.item):
        return one.order > old.order
    return not read_scope(old.item) and not scope.keys().isdisjoint(read_scope(one.item))


def may_reverse(later: Sentence, earlier: Sentence) -> bool:
    """Return whether a later sentence tells of a change in the matter of a standing one. It would be in every prompt
    too, so it isn't enough that both are about a child, or about anything medical."""
    if later.labels[Act.CHANGE] < _MIN_CHANGE or _are_other_people(later.message.author, earlier.message.author):
        return False
    is_rule = earlier.labels[Act.INSTRUCTION] > earlier.labels[Act.HEALTH]
    if is_rule and read_scope(earlier.message.item) != read_scope(later.message.item):
        return False
    acts = Act.HEALTH, Act.INSTRUCTION
    if any(min(later.labels[act], earlier.labels[act]) >= SELECTION_WEIGHTS[f"standing {act}"] for act in acts):
        return True
    shares_subject = any(subject in later.labels and subject in earlier.labels for subject in _NARROW_SUBJECTS)
    return shares_subject or not (later.terms - later.names - NEGATIONS).isdisjoint(earlier.terms)


def _are_other_people(author: str, other: str) -> bool:
    """A user whose name changes usually keeps a part of it."""
    words, other_words = (set(re.findall(r"[^\W\d_]+", name.casefold())) for name in (author, other))
    return bool(words and other_words) and words.isdisjoint(other_words)
