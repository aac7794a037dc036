"""The part of one conversation that is about a matter: where it begins, and which sentences belong to it."""

from collections.abc import Sequence, Set
from itertools import islice

from engine.memory.tracking.threads.wording import find_words, read_wording
from engine.memory.tracking.turns import Source, Turn
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import threads as english
from engine.text.english.cues import NUMBER
from engine.text.labels.labels import Act, Ask, Subject

MAX_GAP = 2
"""Messages about something else, after which a conversation has left a matter."""
_MAX_SENTENCES = 12
"""What is read of one message."""
_MAX_RETURN_CHARACTERS = 400
"""A longer message brings its own matter, and shares rare words with many others by chance."""
_MAX_LEAD = 12
"""Messages from the first about a matter to the one by which it is found again."""
_POSSIBLE, _LIKELY, _CERTAIN = 0.15, 0.5, 0.8
_MIN_SHARED_TERMS, _FIRST_WORDS, _SHORT_WORDS = 2, 2, 9
_LOG_TERMS = 6
"""An expense or a note on the day with so many terms says more than that."""
_LONG_TERMS = 8
"""A sentence with so many terms is a detail, even if it reads like a to-do or an event."""
_OTHER_ACTS = Act.TO_DO, Act.DONE, Act.TASTE, Act.HEALTH, Act.EVENT, Act.GOAL, Act.SMALLTALK, Act.FORGET
_RETURNS = Act.DECISION, Act.CHANGE, Act.CORRECTION, Ask.DRAFT, Subject.TRAVEL
_NO_OPENINGS = Ask.GENERAL, Act.EVENT, Act.TASTE


def list_sentences(turn: Turn) -> list[AnnotatedSentence]:
    """Return the sentences in which the person may say something about a matter."""
    sentences = turn.text.sentences[:_MAX_SENTENCES]
    return [each for each in sentences if each.is_prose and each.is_in_own_words and not each.retraction]


def read_words(turn: Turn) -> dict[str, str]:
    return {term: word for each in list_sentences(turn) for term, word in read_wording(each).words.items()}


def read_reference(turn: Turn) -> dict[str, str]:
    """Return the words with which a message may name a matter: its first ones, and phrases such as "the letter"."""
    phrases = " ".join(phrase for each in list_sentences(turn) for phrase in read_wording(each).references)
    return dict(islice(read_words(turn).items(), _FIRST_WORDS)) | find_words(phrases)


def list_terms(sources: Sequence[Source]) -> set[str]:
    return {term for sentence in list_cited(sources) for term in read_wording(sentence).words}


def list_cited(sources: Sequence[Source]) -> list[AnnotatedSentence]:
    sentences = ((source, each) for source in sources for each in source.turn.text.sentences[:_MAX_SENTENCES])
    return [each for source, each in sentences if source.start <= each.start < source.end]


def is_aside(sentence: AnnotatedSentence) -> bool:
    """Return whether a sentence is small talk or a question, and so adds to no matter."""
    wording, labels = read_wording(sentence), sentence.labels
    asks = sentence.is_question or english.QUESTION.match(wording.text) is not None
    if wording.is_edit and wording.words and (Ask.DRAFT in labels or not asks):
        return labels[Act.SMALLTALK] >= _CERTAIN and not wording.quotations and len(wording.terms) < _MIN_SHARED_TERMS
    is_chat = labels[Act.SMALLTALK] >= (_LIKELY if len(wording.terms) < _LONG_TERMS else _CERTAIN)
    is_general = labels.find_max((Ask.GENERAL, Ask.ADVICE)) >= _LIKELY and Ask.DRAFT not in labels
    return not wording.terms or is_chat or asks or is_general


def may_return(turn: Turn) -> bool:
    """Return whether a message may take up a matter: an edit, a decision, or a short remark of no other kind."""
    if len(turn.text.text) > _MAX_RETURN_CHARACTERS:
        return False
    return any(read_wording(each).may_return or _is_remark(each) for each in list_sentences(turn))


def _is_remark(sentence: AnnotatedSentence) -> bool:
    labels, wording = sentence.labels, read_wording(sentence)
    is_plain = (
        labels.find_max((*_OTHER_ACTS, Act.AMOUNT, Act.ABOUT)) < _LIKELY and 0 < wording.text.count(" ") < _SHORT_WORDS
    )
    is_telling = is_plain or labels.find_max(_RETURNS) >= _POSSIBLE
    return is_telling and not (is_aside(sentence) or wording.has(english.OWN_LIST))


def cite_contribution(turn: Turn, terms: Set[str], *, is_adjacent: bool) -> Source | None:
    """Return what a message adds to the matter with these terms. `is_adjacent`: the one before it was about that."""
    cited = [each for each in list_sentences(turn) if _contributes(each, terms, is_adjacent=is_adjacent)]
    return Source(turn, cited[0].start, cited[-1].end) if cited else None


def _contributes(sentence: AnnotatedSentence, terms: Set[str], *, is_adjacent: bool) -> bool:
    wording, labels = read_wording(sentence), sentence.labels
    if is_aside(sentence) or wording.has(english.OWN_LIST):
        return False
    is_linked = len(wording.terms & terms) >= _MIN_SHARED_TERMS or wording.has(english.KNOWN_MATTER)
    is_log = labels.find_max((Act.EVENT, Act.DONE, Act.TASTE)) >= _CERTAIN
    if wording.is_edit or (len(wording.terms) >= _LONG_TERMS and (is_linked or (is_adjacent and not is_log))):
        return True
    if wording.has(english.TODAY) or (Act.AMOUNT in labels and Act.EVENT in labels):
        return is_adjacent and len(wording.terms) >= _LOG_TERMS
    is_definite = english.DEFINITE.match(wording.text) is not None and Act.TASTE not in labels
    is_detail = is_definite or (is_adjacent and labels.find_max(_OTHER_ACTS) < _LIKELY)
    return is_linked or (is_detail and (len(wording.terms) > 1 or wording.has(NUMBER)))


def cite_message(turn: Turn) -> Source:
    """Return a message that names a matter, without the asides around that."""
    sentences = list_sentences(turn) or turn.text.sentences
    cited = [each for each in sentences if not is_aside(each) or _is_exclaimed(each)] or sentences
    return Source(turn, cited[0].start, cited[-1].end)


def _is_exclaimed(sentence: AnnotatedSentence) -> bool:
    """Return whether a sentence may be news such as "so it's Lisbon!", which reads like small talk."""
    return sentence.text.endswith("!") and bool(read_wording(sentence).terms)


def follow_matter(first: Turn, later: Sequence[Turn]) -> list[Source]:
    """Return a message that names a matter, and what the next ones add until the conversation leaves it."""
    sources, gap = [cite_message(first)], 0
    terms = list_terms(sources)
    for turn in later:
        if gap >= MAX_GAP or (len(sources) > 1 and opens_other_matter(turn, terms)):
            break
        source = cite_contribution(turn, terms, is_adjacent=not gap)
        gap = 0 if source else gap + 1
        if source:
            sources.append(source)
            terms |= list_terms([source])
    return sources


def opens_other_matter(turn: Turn, terms: Set[str]) -> bool:
    """Return whether a message begins a matter that has nothing to do with these terms. A long sentence only lists a
    report or a meeting among its details."""
    wordings = [read_wording(each) for each in list_sentences(turn)]
    fresh = [each for each in wordings if each.is_opening and not each.is_edit and len(each.terms) < _LONG_TERMS]
    is_new = any(each.quotations or each.has(english.WRITING) or each.has(english.ANOTHER) for each in fresh)
    return is_new and sum(len(each.terms & terms) for each in wordings) < _MIN_SHARED_TERMS


def opens_matter(turn: Turn, *, as_new: bool = False) -> bool:
    """Return whether a message speaks of a piece of work, or of a journey to come."""
    sentences = [each for each in list_sentences(turn) if each.labels.find_max(_NO_OPENINGS) < _LIKELY]
    wordings = [each for each in map(read_wording, sentences) if not each.has(english.OWN_LIST)]
    if as_new:
        is_changed = any(each.is_change for each in wordings)
        return any(each.is_opening for each in wordings[: 1 if is_changed else None])
    is_travel = any(Subject.TRAVEL in each.labels for each in sentences)
    cues = [english.NEW_MATTER, english.KNOWN_MATTER, english.WRITING, *([english.PLANNING] if is_travel else [])]
    return any(each.has(cue) for each in wordings for cue in cues)


def find_opening(conversation: Sequence[Turn], hit: Turn, *, as_new: bool = False) -> list[Source]:
    """Return the passage of a conversation that begins a matter and has this message; nothing if there is none."""
    ids = [turn.id for turn in conversation]
    place = ids.index(hit.id) if hit.id in ids else -1
    for number in range(max(0, place - _MAX_LEAD), place + 1):
        if opens_matter(first := conversation[number], as_new=as_new):
            sources = follow_matter(first, conversation[number + 1 :])
            if any(source.turn.id == hit.id for source in sources):
                return sources
    return []
