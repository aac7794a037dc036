"""What a context has whatever the request: the user's name, health and diet, and standing instructions. The other lines
of a profile have to be relevant."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import takewhile

import numpy as np

from engine.context import cues
from engine.context.corpus import Corpus
from engine.context.messages import Message, Sentence, find_terms
from engine.context.request import Request
from engine.context.text import format_dated_line
from engine.context.topics import find_topics
from engine.model.key_scopes import item_scope
from engine.model.local_time import utc_offset
from engine.profiles.profile import Profile, ProfileLine
from engine.profiles.sections import CONSTRAINT_WORDS, Section
from engine.projections.texts.terms import tokenize
from engine.refusals import unwrap
from engine.text.announcements import can_instruct
from engine.text.gazetteer import ORGANIZATION
from engine.text.speakers import is_from_person

_MAX_READ_MESSAGES = 200
"""The newest messages with the words of a lasting statement that are read."""
_MAX_QUOTED_CHARACTERS = 240
_HEALTH_TERMS = frozenset(tokenize(f"{cues.HEALTH_WORDS} eat drink mg"))
_INSTRUCTION_TERMS = frozenset(tokenize(cues.INSTRUCTION_WORDS))
_DECISION_TERMS = frozenset(tokenize(cues.DECISION_WORDS))
_STANDING_PREDICATES = ("allergic_to", "diagnosed_with", "is", "eats", "drinks")
_CLAUSE_END = re.compile(r"[;:]| (?:i|we|my|but|so|because|which|by|btw|can|could|what|must|need|avoid|cannot|only)\b")
_CONDITIONS = frozenset("disease sensitivity meat pork alcohol nuts peanuts shellfish caffeine sugar".split())
"""Further last words of a constraint that is about health or diet."""


@dataclass(frozen=True, slots=True, eq=False)
class ProfileStatement:
    """A line of a profile with its text in a context. `sentence` told it; if none can be read, it is the fact's own."""

    line: ProfileLine
    text: str
    terms: frozenset[str]
    sentence: Sentence
    is_always: bool


def find_profile_statements(
    corpus: Corpus, request: Request, profile: Profile, *, is_whole: bool
) -> list[ProfileStatement]:
    """Return the lines that hold for any request, and those that this one needs and no sentence would bring."""
    statements, name_terms = [], find_terms(str(profile.entity.properties.get("name")))
    for line in profile.lines:
        terms = find_terms(line.text)
        is_always = _holds_always(line)
        is_relevant = bool((terms - name_terms) & request.terms or find_topics(terms) & request.topics)
        has_own_words = line.source is None or line.fact.version > 1
        is_basic = line.is_essential and line.section is Section.ABOUT
        if is_always or is_whole or (is_relevant and (has_own_words or is_basic)):
            sentence = _find_sentence(corpus, line, terms)
            text = format_dated_line(line, utc_offset(sentence.message.item))
            statements.append(ProfileStatement(line, text, terms, sentence, is_always))
    return statements


def _holds_always(line: ProfileLine) -> bool:
    """Return whether any request needs a line. Who avoids crowds, or buys vegan soap, has only a preference."""
    predicate, object_ = (str(line.fact.properties.get(name) or "") for name in ("predicate", "object"))
    if line.section is not Section.CONSTRAINTS:
        return line.is_essential and predicate in ("named", "rule")
    head = re.split(r" (?:in|for|to|with|due|because|that|and|of|since|from) ", object_)[0]
    return predicate in _STANDING_PREDICATES or any(
        CONSTRAINT_WORDS.match(word) or word in _CONDITIONS
        for word in re.findall(r"\w+", head.lower().removesuffix("-free"))[-1:]
    )


def _find_sentence(corpus: Corpus, line: ProfileLine, terms: frozenset[str]) -> Sentence:
    view = corpus.view
    for event in view.last_known_items([line.source.target] if line.source else []):
        root = view.index.root_by_key(item_scope("Memory", event.owner), event.id)
        versions = view.scope.visible_versions(np.array([root if root < view.scope.count else 0]))
        for message in corpus.messages.read(versions[versions > 0].tolist()):
            if message.sentences:
                return max(message.sentences, key=lambda sentence: len(sentence.terms & terms))
    return Sentence(Message(line.fact, "", line.text), 0, 0, len(line.text), line.text)


def find_lasting_sentences(
    corpus: Corpus, profile: Profile | None, lines: Sequence[ProfileStatement]
) -> list[Sentence]:
    """Return the user's statements of health and diet, and instructions, that none of these lines has: the parser can't
    read every sentence, and doesn't read what `remember` stores."""
    health = _find_own_sentences(corpus, profile, _HEALTH_TERMS, cues.HEALTH)
    instructions = _find_own_sentences(corpus, profile, _INSTRUCTION_TERMS, cues.INSTRUCTION)
    known_terms = {term for line in lines for term in line.terms}
    sentences = [*health, *(each for each in instructions if can_instruct(each.message.text, each.start))]
    return [
        sentence
        for sentence in sentences
        if not _find_key_terms(sentence) <= known_terms and not _is_withdrawn(corpus, sentence)
    ]


def find_decisions(corpus: Corpus, profile: Profile | None) -> list[Sentence]:
    """Return the sentences in which the user decides something, the newest first."""
    decisions = _find_own_sentences(corpus, profile, _DECISION_TERMS, cues.DECISION)
    return [sentence for sentence in decisions if not _is_withdrawn(corpus, sentence)]


def _find_own_sentences(
    corpus: Corpus, profile: Profile | None, terms: frozenset[str], cue: re.Pattern[str]
) -> Iterator[Sentence]:
    dense_ids = corpus.select_memories(corpus.find_any(terms), corpus.view.scope.principal.id)
    entity = profile.entity.properties if profile else {}
    aliases = entity.get("aliases")
    names = [None, entity.get("name"), *(aliases if isinstance(aliases, list) else ())]
    items = [
        item
        for item in corpus.view.items(dense_ids[-_MAX_READ_MESSAGES:].tolist())
        if is_from_person(item) and item.domain != ORGANIZATION and item.properties.get("author") in names
    ]
    for message in sorted(
        corpus.messages.read([item.dense for item in items]), key=lambda each: each.order, reverse=True
    ):
        for sentence in takewhile(lambda each: not each.may_open_fiction, message.sentences):
            if sentence.has(cue) and len(sentence.text) <= _MAX_QUOTED_CHARACTERS and _is_stated(sentence, cue):
                yield sentence


def _is_stated(sentence: Sentence, cue: re.Pattern[str]) -> bool:
    """Return whether the cue is in the speaker's own, sincere words, outside of quotation marks and conditions."""
    message = sentence.message
    words = message.sincere_words[sentence.start : sentence.end].lower().replace("’", "'")
    if not message.is_by_person or not (match := cue.search(words)):
        return False
    is_quoted = message.is_in_quotes(sentence.start + match.end() - 1)
    if cue is cues.HEALTH and sentence.number and message.item.stream and not sentence.is_about_speaker:
        return False  # "Vegan" in a list may be anybody.
    is_asked = sentence.is_question and "," not in words[match.end() :]
    return not (is_quoted or is_asked or re.search(r"\b(?:if|whether)\b", words[: match.start()]))


def _is_withdrawn(corpus: Corpus, sentence: Sentence) -> bool:
    """Return whether a sentence gave a fact that has ended, or was corrected or forgotten."""
    view, columns = corpus.view, corpus.view.scope.columns
    events = unwrap(view.expand([sentence.message.item.root], "out", ["DERIVED_FROM"])).ends
    roots = unwrap(view.expand(events, "in", ["DERIVED_FROM"], include_retired_sources=True)).ends
    roots = roots[columns.column("kind")[roots] == columns.codes.get("Fact", -1)]
    facts = view.items(roots[view.scope.visible_versions(roots) != roots].tolist())
    key_terms = _find_key_terms(sentence)
    return any(2 * len(key_terms & find_terms(str(fact.properties.get("text")))) > len(key_terms) for fact in facts)


def _find_key_terms(sentence: Sentence) -> frozenset[str]:
    """Return the terms from the last word of a sentence's cue to the end of its clause: "allergic to nuts and eggs"."""
    cue = next(filter(None, (each.search(sentence.lower) for each in (cues.HEALTH, cues.INSTRUCTION, cues.DECISION))))
    return find_terms(_CLAUSE_END.split(sentence.lower[sentence.lower.rfind(" ", 0, cue.end()) + 1 :])[0])
