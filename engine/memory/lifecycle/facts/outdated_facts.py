"""The step of consolidation that finds the facts which a new message may have outdated, although it doesn't end them.

A sentence tells of a change or denies something, and is about the same subject and the same thing.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import filterfalse, islice

from engine.database.projections.texts.terms import tokenize
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.insights.groups import GroupKey, group_versions
from engine.memory.lifecycle.proposals.outdated_links import link_possibly_outdated
from engine.memory.lifecycle.store_reads import read_earlier_events
from engine.model.instruction_scope import holds_elsewhere
from engine.model.messages import is_transcript_only
from engine.model.state import ItemState
from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedText
from engine.text.english import read_pattern, read_table, read_words
from engine.text.english.changes import DOSE, ELLIPSIS, OTHER_SUBJECT
from engine.text.english.grammar import BEFORE_SUBJECT, FIRST_PERSON, PHRASE_END
from engine.text.event_text import clean_content
from engine.text.fact_extractor import ExtractedFact
from engine.text.facts.changes import is_background
from engine.text.facts.scope import OPENERS, has_doubt
from engine.text.facts.vocabulary import OCCUPATIONS, TRAITS
from engine.text.sentences import find_sentences
from engine.text.speakers import find_speaker, is_from_person
from memql.types.values import FOREVER

_MAX_COMPARED_FACTS = 1_000
"""The newest facts of an owner, with which a sentence is compared."""
_MAX_CHARACTERS = 8_000
"""A longer text is a document rather than news."""
_MAX_LINKS = 3
"""Facts that one clause can put in doubt."""
_MAX_PLAIN_WORDS = 9
"""A longer clause tells a story, in which "now" and "it" may be about anything."""
_STATES = ("attribute", "preference", "relationship", "procedure")
_ENDINGS, _DENIALS, _NEWS = (read_pattern(f"verbs.changes.{name}") for name in ("endings", "denials", "news"))
_OUTDATING = {name: read_pattern(f"verbs.outdating.{name}") for name in read_table("verbs")["outdating"]}
_INTENTIONS = read_pattern("verbs.changes.intentions")
_CUMULATIVE = ("likes", "dislikes", "has", "is", "values", "allergic_to", "rule", "uses")
"""Predicates of which a new object says nothing about the others."""
_CUES = (DOSE, _ENDINGS, _DENIALS, _NEWS, *_OUTDATING.values())
_FEELINGS = frozenset(tokenize(" ".join(sorted(read_words("words.outdated_facts.feelings")))))
_EMPTY_TERMS = frozenset(tokenize(" ".join([*STOP_WORDS, "mg daily day lot"])))


@dataclass(frozen=True, slots=True)
class _Clause:
    """A clause with a word of change. `span` are the characters of its sentence, and `facts` what that tells."""

    event: ItemState
    text: str
    terms: frozenset[str]
    span: tuple[int, int]
    facts: Sequence[ExtractedFact]
    is_retraction: bool = False


def link_outdated_facts(context: StepContext, batch: Batch) -> None:
    """Link the facts that are still valid to the new sentences that may have outdated them. A language model that
    finds the facts decides this itself."""
    groups: dict[GroupKey, list[_Clause]] = defaultdict(list)
    for event in () if context.extractor.is_slow else filter(is_from_person, batch.events_with_memories):
        for clause in _find_clauses(event, batch.facts.get(event.id, ()), batch.messages[event.id]):
            groups[GroupKey(event.owner, event.domain)].append(clause)  # type: ignore[arg-type]
    for key, clauses in groups.items():
        with context.read_view() as view:
            links = list(_find_links(view, key, clauses))
        for fact, clause in links:
            link_possibly_outdated(context, fact, clause.event, *clause.span)


def _find_clauses(event: ItemState, facts: Sequence[ExtractedFact], message: AnnotatedText) -> Iterator[_Clause]:
    content = clean_content(event)
    text = content.text.replace("’", "'")
    if len(text) > _MAX_CHARACTERS:
        return
    for first in (sentence for sentence in message.sentences[:1] if sentence.retracts_last_turn):
        yield _Clause(event, first.text, frozenset(), content.locate(first.start, first.end), (), is_retraction=True)
    if not any(cue.search(text) for cue in _CUES):
        return

    text = message.sincere_words.replace("’", "'")
    for start, end in find_sentences(text):
        span = content.locate(start, end)
        for clause in BEFORE_SUBJECT.split(text[start:end]):
            if (
                any(cue.search(clause) for cue in _CUES)
                and "?" not in clause
                and not _INTENTIONS.search(clause)
                and not has_doubt(clause.lower().split())
                and not has_doubt(text[start:end].lower().split()[:1])
            ):
                told = [fact for fact in facts if fact.start < span[1] and span[0] < fact.end]
                yield _Clause(event, clause, _find_terms(clause), span, told)


def _find_links(view: ReadView, key: GroupKey, clauses: Sequence[_Clause]) -> Iterator[tuple[ItemState, _Clause]]:
    newest = view.items(group_versions(view, key, "Fact")[-_MAX_COMPARED_FACTS:][::-1].tolist())
    facts = [each for each in newest if each.valid_to == FOREVER and each.properties.get("category") in _STATES]
    objects = [_find_terms(str(fact.properties.get("object", ""))) for fact in facts]
    for clause in clauses:
        if clause.is_retraction:
            yield from ((fact, clause) for fact in _find_retracted(view, clause.event) if fact in facts)
            continue
        related = [fact for fact, terms in zip(facts, objects, strict=True) if _is_same_thing(clause, fact, terms)]
        if _is_ellipsis(clause.text):
            earlier = [fact for fact in facts if fact.valid_from <= clause.event.valid_from]
            related += (fact for fact in earlier[:1] if _was_just_told(view, fact, clause.event))
        linked = (
            each for each in related if _is_earlier(view, each, clause.event) and _has_subject(view, each, clause)
        )
        yield from ((fact, clause) for fact, _ in zip(linked, range(_MAX_LINKS), strict=False))


def _find_retracted(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return the last facts of the speaker's previous message, if at most one reply stands between them."""
    turns = islice(filterfalse(is_transcript_only, read_earlier_events(view, event, backwards=True)), 2)
    own = [turn for turn in turns if is_from_person(turn) and find_speaker(turn) == find_speaker(event)]
    return read_open_facts(view, own[:1])[-_MAX_LINKS:]


def _find_terms(text: str) -> frozenset[str]:
    return frozenset(term for term in tokenize(text) if not term[0].isdigit()) - _EMPTY_TERMS


def _is_same_thing(clause: _Clause, fact: ItemState, object_terms: frozenset[str]) -> bool:
    predicate, is_negated = str(fact.properties.get("predicate")), bool(fact.properties.get("negated"))
    is_ending, is_denial, is_news = (bool(cue.search(clause.text)) for cue in (_ENDINGS, _DENIALS, _NEWS))
    has_object = len(object_terms & clause.terms) * 2 > len(object_terms) - (predicate in ("rule", "has"))
    is_job = predicate == "is" and str(fact.properties.get("object")).rpartition(" ")[2] in OCCUPATIONS - TRAITS
    if (cue := _OUTDATING.get("works_as" if is_job else predicate)) and cue.search(clause.text):
        is_other_sense = is_background(clause.text) or any(each.predicate == "uses" for each in clause.facts)
        return not (is_negated or is_denial or is_other_sense) and (not has_object or predicate == "partner")
    rivals = [each for each in clause.facts if (each.predicate, each.negated) == (predicate, is_negated)]
    if rivals and (is_news or DOSE.search(clause.text)) and not (is_denial or is_ending):
        is_same_topic = any(each.qualifier == fact.properties.get("qualifier") for each in rivals)
        is_instead = (
            len(clause.text.split()) <= _MAX_PLAIN_WORDS and is_news and is_same_topic and predicate not in _CUMULATIVE
        )
        is_other_amount = bool(DOSE.search(str(fact.properties.get("object")))) and object_terms <= clause.terms
        return "also" not in clause.text and (
            is_instead or is_other_amount or (is_news and has_object and predicate == "rule")
        )
    if fact.properties.get("object") and not has_object:
        return False
    verb_terms = _find_terms(predicate.replace("_", " ")) - {"rule"}
    has_verb = verb_terms <= clause.terms and bool(verb_terms or object_terms)
    if not object_terms and len(clause.text.split()) > _MAX_PLAIN_WORDS:
        return False
    if is_negated:
        return has_verb and is_news and not is_denial
    if predicate in ("allergic_to", "likes", "dislikes"):  # Who has stopped eating nuts is still allergic to them.
        return not _FEELINGS.isdisjoint(_find_terms_beside(clause.text, (_ENDINGS, _DENIALS)))
    cues = (_ENDINGS, _DENIALS) if has_verb and (object_terms <= clause.terms or predicate == "rule") else (_ENDINGS,)
    return not (object_terms or verb_terms).isdisjoint(_find_terms_beside(clause.text, cues))


def _find_terms_beside(text: str, cues: Sequence[re.Pattern[str]]) -> frozenset[str]:
    """Return the terms that some words of change can be about: "my bike was stolen", "sold my old bike"."""
    words: list[str] = []
    for match in (match for cue in cues for match in cue.finditer(text)):
        words += [*text[: match.start()].split()[-2:], match[0], *PHRASE_END.split(text[match.end() :])[0].split()[:4]]
    return _find_terms(" ".join(words))


def _is_ellipsis(text: str) -> bool:
    """Return whether a clause changes something without naming it: "I hate it now"."""
    is_change = _NEWS.search(text) or _ENDINGS.search(text)
    return bool(is_change and ELLIPSIS.search(text)) and len(OPENERS.sub("", text).split()) <= _MAX_PLAIN_WORDS


def _read_sources(view: ReadView, fact: ItemState) -> list[ItemState]:
    return view.last_known_items(view.expand([fact.root], "out", ["DERIVED_FROM"]).ends.tolist())


def _is_earlier(view: ReadView, fact: ItemState, event: ItemState) -> bool:
    """Return whether a fact was only told before an event, and in its scope."""
    sources = _read_sources(view, fact) or [fact]
    is_earlier = all((each.valid_from, each.root) < (event.valid_from, event.root) for each in sources)
    return is_earlier and not holds_elsewhere(fact.properties.get("predicate"), sources, [event])


def _was_just_told(view: ReadView, fact: ItemState, event: ItemState) -> bool:
    """Return whether at most one reply stands between a source of the fact and an event."""
    columns = view.scope.columns
    versions = columns.by_stream.find([event.stream], view.scope.count)
    events = versions[(columns.column("kind")[versions] == columns.codes["Event"]) & (versions < event.root)]
    return not {each.root for each in _read_sources(view, fact)}.isdisjoint(sorted(events.tolist())[-2:])


def _has_subject(view: ReadView, fact: ItemState, clause: _Clause) -> bool:
    subject = view.index.item(str(fact.properties.get("subject")))
    aliases = subject.properties.get("aliases") if subject else None
    names = [
        str(each)
        for each in (subject and subject.properties.get("name"), *(aliases if isinstance(aliases, list) else ()))
    ]
    speaker = find_speaker(clause.event)
    if speaker not in names:
        words = (name.removeprefix(f"{speaker}'s ") for name in names)
        return any(terms and terms <= clause.terms for terms in map(_find_terms, words))
    own, other = FIRST_PERSON.search(clause.text), OTHER_SUBJECT.search(clause.text)
    is_its_object = other is not None and str(fact.properties.get("object")) in other[0]  # "My dog died"
    is_about_other = other is not None and not is_its_object and (own is None or other.start() <= own.start())
    is_without_subject = any(cue.match(OPENERS.sub("", clause.text).lstrip(" ,")) for cue in _CUES)  # "Quit smoking."
    return fact.properties.get("predicate") == "rule" or (
        not is_about_other and (own is not None or is_without_subject)
    )


def read_open_facts(view: ReadView, events: Sequence[ItemState]) -> list[ItemState]:
    steps = view.expand(sorted({event.root for event in events}), "in", ["DERIVED_FROM"])
    columns = view.scope.columns
    roots = steps.ends[columns.column("kind")[steps.ends] == columns.codes.get("Fact", -1)]
    return [fact for fact in view.last_known_items(sorted(set(roots.tolist()))) if is_open(fact)]


def is_open(fact: ItemState) -> bool:
    """Return whether a fact is affirmed, has no end, and may be replaced."""
    is_replaceable = not fact.properties.get("negated") and fact.properties.get("exclusivity") != "none"
    return is_replaceable and fact.valid_to == FOREVER and not (fact.retired or fact.erased)
