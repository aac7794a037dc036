"""Read what one sentence states about its speaker, if they mean it as said and it can be understood alone."""

import re
from collections.abc import Iterator
from itertools import takewhile

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.messages import Sentence, find_terms
from engine.memory.context.statements import instructions, tastes
from engine.memory.context.statements.statement import KINDS, OTHER_TOPIC, FindNeighbour, Statement
from engine.text.announcements import can_instruct
from engine.text.assertions import is_sure
from engine.text.english import circumstances as english
from engine.text.english import cues
from engine.text.english.sincerity import CONDITION
from engine.text.english.statements import CHOICE, DECISION, HEALTH
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import MIN_PROBABILITY, Act, Subject
from engine.text.languages.detection import find_language
from engine.text.time_expressions import DAY

_MAX_QUOTED_CHARACTERS = 300
_MIN_ANNOUNCEMENT, _ANNOUNCEMENT_REACH = 0.7, 8
"""The probability from which a sentence introduces the words of others, and the sentences after it that it covers."""
_LIKELY, _CLEAR, _CLEAR_DESCRIPTION = 0.5, 0.85, 0.92
_CLEAR_IN_CHAT = 0.75
_AGREEMENT = 0.6
"""The probability that suffices if the reader and the linear classifier both give it."""
_MAX_BARE_TERMS, _OCCASION_REACH = 5, 8
"""Words with a meaning up to which a budget doesn't say what it is for, and the messages before it that may."""
_TOPICS: dict[str, tuple[re.Pattern[str], tuple[Subject, ...]]] = {
    "work": (english.WORK, (Subject.WORK, Subject.STUDY)),
    "home": (english.HOME, (Subject.HOME,)),
    "household": (english.HOUSEHOLD, (Subject.PARTNER, Subject.CHILDREN, Subject.PETS)),
}
CIRCUMSTANCES = tuple(_TOPICS)


def may_matter(sentence: Sentence) -> bool:
    """Return whether a sentence may be a statement or replace one. This is a quick test."""
    acts = *KINDS, Act.CHANGE
    probability = max(sentence.annotation.find_max(acts), sentence.labels.find_max(acts))
    return sentence.annotation.is_asserted and (
        probability >= MIN_PROBABILITY or tastes.may_tell_taste(sentence) or _chooses_by_name(sentence)
    )


def read_statement(sentence: Sentence, find_neighbour: FindNeighbour) -> Statement | None:
    """Return the statement of a person's sentence, by the first of `KINDS` that it is."""
    annotation, subjects = sentence.annotation, list(sentence.labels.select(Subject))
    is_instruction = instructions.is_lasting(sentence) and is_stated(sentence, Act.INSTRUCTION)
    is_instruction = is_instruction and is_sure(sentence, Act.INSTRUCTION)
    is_health = annotation[Act.HEALTH] >= SELECTION_WEIGHTS["standing health"] and is_stated(sentence, Act.HEALTH)
    # The plain wordings of an allergy count wherever they stand.
    is_health = is_health and (sentence.has(HEALTH) or is_sure(sentence, Act.HEALTH))
    if is_health and not (is_instruction and sentence.labels[Act.INSTRUCTION] > sentence.labels[Act.HEALTH]):
        return Statement(sentence, Act.HEALTH, "health", subjects)
    if is_instruction:
        return instructions.create_instruction(sentence)
    if is_decision(sentence):
        return Statement(sentence, Act.DECISION, "decision", subjects)
    is_about = _describes_speaker(sentence, Act.ABOUT) and is_stated(sentence, Act.ABOUT)
    may_be_taste = not (is_about and annotation[Act.ABOUT] > annotation[Act.TASTE]) and is_stated(sentence, None)
    if may_be_taste and (taste := tastes.read_taste(sentence, find_neighbour)):
        return taste
    if is_about:
        return Statement(sentence, Act.ABOUT, _find_topic(sentence), subjects)
    if _describes_speaker(sentence, Act.GOAL) and is_stated(sentence, Act.GOAL):
        is_bare = subjects == [Subject.MONEY] and sentence.has(cues.NUMBER) and len(sentence.terms) <= _MAX_BARE_TERMS
        occasion = _find_occasion(sentence, find_neighbour) if is_bare else None
        return Statement(sentence, Act.GOAL, OTHER_TOPIC, subjects, occasion=occasion)
    return None


def is_stated(sentence: Sentence, act: Act | None) -> bool:
    """Return whether the speaker means a sentence, and it is short enough to be quoted each time. With an `act`, that
    label must not come from a quotation in it."""
    message = sentence.message
    if len(sentence.text) > _MAX_QUOTED_CHARACTERS or not (sentence.is_sincere and sentence.is_prose):
        return False
    if act not in (Act.INSTRUCTION, Act.DECISION) and not sentence.annotation.is_personal:
        return False
    is_partly_own = sentence.sincere_words != message.text[sentence.start : sentence.end]
    if is_partly_own and act and act not in load_word_classifier().classify(sentence.sincere_words):
        return False
    if (cue := HEALTH.search(sentence.lower)) and CONDITION.search(sentence.lower, 0, cue.start()):
        return False
    before = message.sentences[: sentence.number]
    if any(each.may_open_fiction for each in before):
        return False
    # What announces a block of code announces nothing after it.
    nearest = takewhile(lambda each: each.is_prose, reversed(before[-_ANNOUNCEMENT_REACH:]))
    if any(each.labels[Act.ANNOUNCEMENT] >= _MIN_ANNOUNCEMENT for each in nearest):
        return False
    return act is not Act.INSTRUCTION or can_instruct(message.text, sentence.start)


def is_decision(sentence: Sentence) -> bool:
    """Most of what a developer decides is a step of one task. Only what is clear by two signs outlasts that."""
    read, labelled = sentence.annotation[Act.DECISION], sentence.labels[Act.DECISION]
    is_clear = min(read, labelled) >= _LIKELY and max(read, labelled) >= _CLEAR
    is_clear |= sentence.has(DECISION) and max(read, labelled) >= (
        _CLEAR if sentence.message.annotation else MIN_PROBABILITY
    )
    is_clear |= _chooses_by_name(sentence)
    return is_clear and not (sentence.is_question or sentence.has(cues.REFERENCE)) and is_stated(sentence, Act.DECISION)


def _chooses_by_name(sentence: Sentence) -> bool:
    """Both classifiers take the terse choice of a named tool for a single command."""
    choice = CHOICE.search(sentence.lower) if sentence.names else None
    return choice is not None and not sentence.names.isdisjoint(
        find_terms("".join(sentence.lower[choice.end() :].split()[:1]))
    )


def _describes_speaker(sentence: Sentence, act: Act) -> bool:
    annotation = sentence.annotation
    if annotation[act] < MIN_PROBABILITY or sentence.has(cues.REFERENCE) or not sentence.terms:
        return False
    has_cue = act is Act.ABOUT and any(sentence.has(cue) for cue, _ in _TOPICS.values())
    if has_cue and annotation[act] >= _LIKELY and not sentence.is_question:
        return True
    # Without "I", it is more often a line of a text to work on.
    is_own = sentence.is_about_speaker or sentence.message.is_note or find_language(sentence.text) is not None
    is_agreed = min(annotation[act], sentence.labels[act]) >= _AGREEMENT
    if sentence.message.is_short:  # It has no room for a text to work on.
        is_agreed |= annotation[act] >= _CLEAR_IN_CHAT or min(annotation[act], sentence.labels[act]) >= _LIKELY
    return is_own and (annotation[act] >= _CLEAR_DESCRIPTION or (is_agreed and not sentence.asks))


def _find_topic(sentence: Sentence) -> str:
    scores = {
        name: sentence.has(cue) + max(sentence.annotation.find_max(subjects), sentence.labels.find_max(subjects))
        for name, (cue, subjects) in _TOPICS.items()
    }
    return max(scores, key=scores.__getitem__) if max(scores.values()) >= _LIKELY else OTHER_TOPIC


def _find_occasion(sentence: Sentence, find_neighbour: FindNeighbour) -> Sentence | None:
    """Return the speaker's last request on another subject than money, or else what they began with."""
    earlier = [
        each
        for each in _read_backwards(sentence, find_neighbour)
        if len(each.terms) > 1 and not each.is_small_talk and not each.has(cues.REFERENCE)
        if each.is_sincere and len(each.text) <= _MAX_QUOTED_CHARACTERS
    ]
    requests = (it for it in earlier if it.asks and it.labels.select(Subject) and Subject.MONEY not in it.labels)
    return next(requests, earlier[-1] if earlier else None)


def _read_backwards(sentence: Sentence, find_neighbour: FindNeighbour) -> Iterator[Sentence]:
    own = message = sentence.message
    yield from reversed(own.sentences[: sentence.number])
    for _ in range(_OCCASION_REACH):
        previous = find_neighbour(message, False)
        if previous is None or own.item.valid_from - previous.item.valid_from > DAY // 24:
            return
        message = previous
        yield from reversed(message.sentences) if message.is_by_person and message.author == own.author else ()
