"""The facts of a profile as lines of a context, each with its sentence. Those that aren't pinned must be relevant."""

from dataclasses import dataclass, replace

import numpy as np

from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence, find_terms
from engine.memory.context.request import Request
from engine.memory.context.text import format_dated_line
from engine.memory.profiles.pins import PREDICATE_SUBJECTS, propose_pin
from engine.memory.profiles.profile import Profile, ProfileLine
from engine.memory.profiles.sections import Section
from engine.memory.reads.profile_items import read_pin
from engine.model.time_zones import shown_offset
from engine.text.event_attachments import TRANSCRIPTION, read_reading_category
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act, Ask, Subject


@dataclass(frozen=True, slots=True, eq=False)
class ProfileStatement:
    """A line of a profile with its text in a context. `sentence` told it; if none can be read, it is the fact's own."""

    line: ProfileLine
    text: str
    terms: frozenset[str]
    sentence: Sentence
    is_always: bool


def find_profile_statements(corpus: Corpus, request: Request | None, profile: Profile) -> list[ProfileStatement]:
    """Return the pinned lines, and those that a request needs and no sentence would bring; without one, all."""
    statements, name_terms = [], find_terms(str(profile.entity.properties.get("name")))
    view, labels = corpus.view, corpus.view.catalog.settings.pinned_labels
    for line in profile.lines:
        pin = read_pin(view, line.fact)
        is_about_entity = line.section is not Section.CONNECTIONS
        is_always = is_about_entity and propose_pin(line.fact.properties, labels) if pin is None else pin
        is_possible = line.has_own_words or (line.is_essential and line.section is Section.ABOUT)
        if (
            is_always
            or not request
            or (is_possible and _is_relevant(line, find_terms(line.text) - name_terms, request))
        ):
            statement = describe_line(corpus, line)
            if is_always and pin is None and not line.has_own_words:
                is_always = propose_pin(line.fact.properties, labels, statement.sentence.annotation[Act.HEALTH])
            if is_always or not request or is_possible:
                statements.append(replace(statement, is_always=is_always))
    return statements


def describe_line(corpus: Corpus, line: ProfileLine) -> ProfileStatement:
    terms = find_terms(line.text)
    sentence = _find_sentence(corpus, line, terms)
    text = format_dated_line(line, shown_offset(sentence.message.item, corpus.zone))
    if read_reading_category(sentence.message.item) == TRANSCRIPTION:
        text += " (from a recording, transcribed by a model)"
    return ProfileStatement(line, text, terms, sentence, is_always=False)


def _is_relevant(line: ProfileLine, terms: frozenset[str], request: Request) -> bool:
    if subject := PREDICATE_SUBJECTS.get(str(line.fact.properties.get("predicate"))):
        is_open_advice = Ask.ADVICE in request.labels and not request.labels.select(Subject)  # "Plan my day"
        return bool(terms & request.terms) or subject in request.labels or is_open_advice
    return bool(terms & request.terms) or load_word_classifier().classify(line.text).shares_subject(request.labels)


def _find_sentence(corpus: Corpus, line: ProfileLine, terms: frozenset[str]) -> Sentence:
    view = corpus.view
    for event in view.last_known_items([line.source.target] if line.source else []):
        is_transcription = read_reading_category(event) == TRANSCRIPTION
        root = event.root if is_transcription else view.index.memory_root(event)
        versions = view.scope.visible_versions(np.array([root if root < view.scope.count else 0]))
        for message in corpus.messages.read(versions[versions > 0].tolist()):
            if message.sentences:
                return max(message.sentences, key=lambda sentence: len(sentence.terms & terms))
    return Sentence(Message(line.fact, "", line.text), 0, 0, len(line.text), line.text)
