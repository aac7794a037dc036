"""What a context has whatever the request: the user's name, health and diet, and standing instructions. The other lines
of a profile have to be relevant."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from engine.context.corpus import Corpus
from engine.context.history import History
from engine.context.messages import NEGATIONS, Message, Sentence, find_terms
from engine.context.own_sentences import find_own_sentences, says_no_more
from engine.context.request import Request
from engine.context.text import format_dated_line
from engine.model.key_scopes import item_scope
from engine.model.time_zones import shown_offset
from engine.profiles.profile import Profile, ProfileLine
from engine.profiles.sections import Section, has_health_predicate, is_health_fact
from engine.search.weights import SELECTION_WEIGHTS
from engine.text.annotation import Duration
from engine.text.english.statements import DECISION
from engine.text.event_attachments import TRANSCRIPTION, read_reading_category
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Act, Ask, Style, Subject

STANDING = Act.HEALTH, Act.INSTRUCTION
_SUBJECTS = {"lives_in": Subject.HOME, "works_at": Subject.WORK, "works_as": Subject.WORK}
"""Those of the facts whose objects are mostly names, which the classifier doesn't know."""
_POSSIBLE_DECISION, _CLEAR_DECISION = 0.01, 0.7
_SURELY_LASTING = 0.95
_MIN_CHANGE, _NARROW_SUBJECTS = 0.15, (Subject.FOOD, Subject.DRINK)
_OPPOSITES = (
    (Style.SHORT, Style.LONG), (Style.FORMAL, Style.CASUAL), (Style.LISTS, Style.PROSE), (Style.EMOJI, Style.PLAIN),
    (Style.METRIC, Style.IMPERIAL), (Style.LANGUAGE, Style.LANGUAGE), (Style.ADDRESS, Style.ADDRESS),
)  # fmt: skip
_OPPOSITE = {**dict(_OPPOSITES), **{other: one for one, other in _OPPOSITES}}


@dataclass(frozen=True, slots=True, eq=False)
class ProfileStatement:
    """A line of a profile with its text in a context. `sentence` told it; if none can be read, it is the fact's own."""

    line: ProfileLine
    text: str
    terms: frozenset[str]
    sentence: Sentence
    is_always: bool


def find_profile_statements(corpus: Corpus, request: Request | None, profile: Profile) -> list[ProfileStatement]:
    """Return the lines that hold for any request, and those that this one needs and no sentence would bring; without a
    request, all."""
    statements, name_terms = [], find_terms(str(profile.entity.properties.get("name")))
    for line in profile.lines:
        terms = find_terms(line.text)
        is_always = _may_hold_always(line)
        has_own_words = line.source is None or line.fact.version > 1
        is_basic = line.is_essential and line.section is Section.ABOUT
        is_possible = has_own_words or is_basic
        if is_always or not request or (is_possible and _is_relevant(line, terms - name_terms, request)):
            sentence = _find_sentence(corpus, line, terms)
            is_always = is_always and (has_own_words or _is_confirmed(line, sentence))
            text = format_dated_line(line, shown_offset(sentence.message.item, corpus.zone))
            if read_reading_category(sentence.message.item) == TRANSCRIPTION:
                text += " (from a recording, transcribed by a model)"
            if is_always or not request or is_possible:
                statements.append(ProfileStatement(line, text, terms, sentence, is_always))
    return statements


def _may_hold_always(line: ProfileLine) -> bool:
    """Return whether any request needs a line. Who avoids crowds has only a preference."""
    if line.section is Section.CONSTRAINTS:
        return is_health_fact(line.fact)
    return line.is_essential and line.fact.properties.get("predicate") in ("named", "rule")


def _is_confirmed(line: ProfileLine, sentence: Sentence) -> bool:
    """Return whether the sentence that told a constraint is about health too."""
    if line.section is not Section.CONSTRAINTS or has_health_predicate(line.fact):
        return True
    return sentence.annotation[Act.HEALTH] >= SELECTION_WEIGHTS["standing health"]


def _is_relevant(line: ProfileLine, terms: frozenset[str], request: Request) -> bool:
    if subject := _SUBJECTS.get(str(line.fact.properties.get("predicate"))):
        is_open_advice = Ask.ADVICE in request.labels and not request.labels.select(Subject)  # "Plan my day"
        return bool(terms & request.terms) or subject in request.labels or is_open_advice
    return bool(terms & request.terms) or load_word_classifier().classify(line.text).shares_subject(request.labels)


def _find_sentence(corpus: Corpus, line: ProfileLine, terms: frozenset[str]) -> Sentence:
    view = corpus.view
    for event in view.last_known_items([line.source.target] if line.source else []):
        is_transcription = read_reading_category(event) == TRANSCRIPTION
        root = event.root if is_transcription else view.index.root_by_key(item_scope("Memory", event.owner), event.id)
        versions = view.scope.visible_versions(np.array([root if root < view.scope.count else 0]))
        for message in corpus.messages.read(versions[versions > 0].tolist()):
            if message.sentences:
                return max(message.sentences, key=lambda sentence: len(sentence.terms & terms))
    return Sentence(Message(line.fact, "", line.text), 0, 0, len(line.text), line.text)


def find_standing_lines(
    history: History, profile: Profile | None, statements: Sequence[ProfileStatement]
) -> list[ProfileStatement | Sentence]:
    """Return these lines of the profile, and the user's statements of health and diet and instructions that none of
    them has: the parser can't read every sentence, and doesn't read what `remember` stores. Instructions that aren't
    meant to last are left out, and so are those that a newer one contradicts."""
    health = find_own_sentences(history, profile, Act.HEALTH, SELECTION_WEIGHTS["standing health"])
    possible = find_own_sentences(history, profile, Act.INSTRUCTION)
    clear = [each for each in possible if each.annotation[Act.INSTRUCTION] >= SELECTION_WEIGHTS["standing instruction"]]
    certain = [each for each in clear if _is_lasting(each) or _is_repetition(each, clear)]
    instructions = [*filter(None, map(_read_instruction, statements)), *certain]
    certain += [each for each in possible if any(_revises(each, earlier) for earlier in instructions)]
    lines: list[ProfileStatement | Sentence] = [*statements]
    known_terms = frozenset(term for each in statements for term in each.terms)
    for act, sentences in ((Act.HEALTH, health), (Act.INSTRUCTION, certain)):
        for sentence in sentences:
            own_terms = frozenset(term for each in statements if each.sentence is sentence for term in each.terms)
            if not (sentence in lines or sentence.terms <= known_terms or says_no_more(sentence, own_terms, act)):
                lines.append(sentence)
    return [line for line in lines if not _is_replaced(_read_instruction(line), [*instructions, *certain])]


def find_decisions(history: History, profile: Profile | None) -> list[Sentence]:
    """Return the sentences in which the user decides something, the newest first. The classifier hardly tells a terse
    decision about code from a single command, so the usual wordings count too, and otherwise only a clear label."""
    sentences = find_own_sentences(history, profile, Act.DECISION, _POSSIBLE_DECISION)
    decisions = [each for each in sentences if each.has(DECISION) or each.annotation[Act.DECISION] >= _CLEAR_DECISION]
    return sorted(decisions, key=lambda each: each.message.order, reverse=True)


def may_reverse(later: Sentence, earlier: Sentence) -> bool:
    """Return whether a later sentence tells of a change in the matter of a standing one. It would be in every prompt
    too, so it isn't enough that both are about a child, or about anything medical."""
    if later.labels[Act.CHANGE] < _MIN_CHANGE or _are_other_people(later.message.author, earlier.message.author):
        return False
    if any(min(later.labels[act], earlier.labels[act]) >= SELECTION_WEIGHTS[f"standing {act}"] for act in STANDING):
        return True
    shares_subject = any(subject in later.labels and subject in earlier.labels for subject in _NARROW_SUBJECTS)
    return shares_subject or not (later.terms - later.names - NEGATIONS).isdisjoint(earlier.terms)


def _are_other_people(author: str, other: str) -> bool:
    """A user whose name changes usually keeps a part of it."""
    words, other_words = (set(re.findall(r"[^\W\d_]+", name.casefold())) for name in (author, other))
    return bool(words and other_words) and words.isdisjoint(other_words)


def _read_instruction(line: ProfileStatement | Sentence) -> Sentence | None:
    """Return the sentence of a line that is an instruction."""
    if isinstance(line, ProfileStatement):
        return line.sentence if line.line.section is Section.INSTRUCTIONS else None
    return line if line.annotation[Act.INSTRUCTION] > line.annotation[Act.HEALTH] else None


def _is_lasting(instruction: Sentence) -> bool:
    """Return whether an instruction is meant to last. The reader and the linear classifier err on different sentences,
    so they must agree unless the reader is sure."""
    is_confirmed = Act.INSTRUCTION in instruction.labels or instruction.annotation[Duration.LASTING] >= _SURELY_LASTING
    return instruction.annotation.is_lasting_instruction and is_confirmed


def _is_repetition(instruction: Sentence, instructions: Sequence[Sentence]) -> bool:
    """Return whether an instruction is the last of several that ask for the same, in different conversations."""
    styles = _read_styles(instruction) - {Style.LANGUAGE, Style.ADDRESS}  # Only the words say which language it is.
    same = [
        each
        for each in instructions
        if (styles and styles == _read_styles(each)) or (each.terms and each.terms <= instruction.terms)
        or (instruction.terms and instruction.terms <= each.terms)
    ]  # fmt: skip
    is_last = all(each.message.order <= instruction.message.order for each in same)
    return is_last and len({each.message.item.stream for each in same}) > 1


def _revises(later: Sentence, instruction: Sentence) -> bool:
    """Return whether a sentence takes the place of a lasting instruction, even if it is less clear by itself. In
    another conversation, a wish for the opposite may be an exception."""
    is_same_conversation = later.message.item.stream == instruction.message.item.stream
    may_last = is_same_conversation or later.annotation.is_lasting_instruction
    return may_last and _is_replaced(instruction, [later])


def _is_replaced(instruction: Sentence | None, instructions: Sequence[Sentence]) -> bool:
    """Return whether later instructions ask for the opposite of each style of one."""
    if instruction is None or not (styles := _read_styles(instruction)):
        return False
    later = (each for each in instructions if each.message.order > instruction.message.order)
    return styles <= {_OPPOSITE[style] for each in later for style in _read_styles(each)}


def _read_styles(instruction: Sentence) -> set[Style]:
    """Return the styles that an instruction asks for. One that names both opposites wants the likelier."""
    labels = instruction.labels
    return {style for style in Style if labels[style] >= max(SELECTION_WEIGHTS["style"], labels[_OPPOSITE[style]])}
