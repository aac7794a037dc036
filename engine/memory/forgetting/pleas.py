"""Find out whether a message may ask the assistant to forget something, or not to keep it, and how far that reaches.

The reader says which sentences do, and marks what they are about. Where it hasn't read, a request needs a plain form or
a clear label of the linear classifier, to which "don't forget that" and "she deleted it" look like requests too.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import pairwise
from typing import NamedTuple

from engine.memory.forgetting.chat import read_terms
from engine.memory.forgetting.corrections import CERTAIN_CORRECTION, POSSIBLE_CORRECTION, measure_correction
from engine.memory.tracking.turns import PhraseModel
from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation, Attribution, SentenceAnnotation, SpanKind
from engine.text.assertions import MIN_CERTAINTIES, is_plain_message, measure_certainty
from engine.text.english import pleas as words
from engine.text.labels.features import MAX_CHARACTERS
from engine.text.labels.labels import Act, Ask
from engine.text.languages.cues import has_cue, split_local_clauses
from engine.text.languages.detection import OTHER, find_language

MAX_MESSAGE_CHARACTERS = 8_000
"""A longer message is a paste, whatever it says."""
_POSSIBLE, _LIKELY, _CERTAIN = 0.03, 0.5, 0.9
"""Probabilities of the label: for a closer look, for a plea without its verbs, and for one against its wording."""
_UNASSERTED, _SURELY_UNASSERTED = (Attribution.MATERIAL, Attribution.FICTION), 0.95
"""A line of a story or a paste asks for nothing. The threshold is high, since a missed request keeps a secret."""
_POSSIBLE_LOCAL, _CERTAIN_LOCAL = 0.1, 0.9
"""In other languages: for a look at each clause, and from which the label alone shows that memory is meant."""
_MIN_WORDS_IN_CHAT, _MIN_WORDS_IN_WORK = 0.01, 0.05
"""The probability by its words that a sentence needs beside the reader's label: in a short message, and in a longer."""
_AGREEING = 0.85
"""The reader's probability from which it needs no clear label of the words."""
_MIN_PROBABILITY, _MAX_CLAUSES = 0.01, 8
_SHORT_WORDS, _SHORT_CHARACTERS = 6, 200


@dataclass(frozen=True, slots=True)
class Plea:
    """The sentences of a message that may be a plea. `clauses` are their parts that ask for it, as the patterns read
    them, and `leads` what comes before these. `targets` are the words that the reader has marked as to be forgotten.
    `signals` are those of `PLEA_WEIGHTS`, or of `UNREAD_PLEA_WEIGHTS`. `language` is None for English.
    `probability` is that of the reader's label; None if it has given none.
    `may_be_correction`: each of its sentences may only withdraw a wrong value."""

    sentences: Sequence[AnnotatedSentence]
    leads: Sequence[str]
    clauses: Sequence[str]
    targets: Sequence[str]
    signals: Mapping[str, float]
    language: str | None = None
    probability: float | None = None
    may_be_correction: bool = False


class _Clause(NamedTuple):
    sentence: AnnotatedSentence
    lead: str
    text: str
    signals: Mapping[str, float]
    targets: Sequence[str] = ()


def normalize(text: str) -> str:
    return " ".join(text.lower().replace("’", "").replace("'", "").split())


def find_plea(message: AnnotatedText, model: PhraseModel, annotation: Annotation | None) -> Plea | None:
    """Return what may be a plea in a person's own words. Most messages are ruled out without a vector."""
    sentences = message.sentences if len(message.text) <= MAX_MESSAGE_CHARACTERS else ()
    language = _find_language(message.text) if model.is_multilingual else None
    clauses: list[_Clause] = []
    for sentence in (each for each in sentences if len(each.text) <= MAX_CHARACTERS):
        if language:
            clauses += _read_local_sentence(sentence, model, language)
        else:
            clauses += _read_sentence(sentence, model, annotation.find(sentence.start) if annotation else None)

    corrections = {clause.sentence: measure_correction(clause.sentence, model) for clause in clauses}
    clauses = [clause for clause in clauses if corrections[clause.sentence] < CERTAIN_CORRECTION]
    if not clauses:
        return None

    text, last = normalize(message.own_words), clauses[-1]
    rest = normalize(message.text[last.sentence.start :]).partition(last.text)[2]
    if words.REVOKING.search(rest):
        return None
    own = list(dict.fromkeys(each.sentence for each in clauses))
    following = message.sentences[last.sentence.number + 1 :]
    signals = {
        name: max(each.signals.get(name, -math.inf) for each in clauses) for it in clauses for name in it.signals
    }
    signals |= {
        "bias": 1,
        "label": _to_logit(max(model.classify(each.text)[Act.FORGET] for each in own)),
        "earlier words": bool(words.SAYING.search(text)),
        "regret": bool(words.REGRET.search(text)),
        "replacement": bool(words.REPLACING.search(text)),
        "may be pasted": _may_be_pasted(message, clauses[0].sentence),
        "alone": len(own) == len(message.sentences) and len(text.split()) <= _SHORT_WORDS and "no verb" not in signals,
        "question": all(each.text.endswith("?") and not each.signals.get("plain form") for each in clauses),
        "goes on": any(each.is_question or each.labels.select(Ask) for each in following),
        "change": max(model.classify(each.text).find_max((Act.CHANGE, Act.DECISION, Ask.DRAFT)) for each in own),
    }
    targets = list(dict.fromkeys(target for each in clauses for target in each.targets))
    read = [annotation.find(each.start) for each in own] if annotation and not language else []
    probability = max((each[Act.FORGET] for each in read if each and each.is_asserted), default=None)
    leads, texts = [each.lead for each in clauses], [each.text for each in clauses]
    may_be_correction = min(corrections.values()) >= POSSIBLE_CORRECTION
    return Plea(own, leads, texts, targets, signals, language, probability, may_be_correction)


def _find_language(text: str) -> str | None:
    """Return None for English. Many words without a frequent English one are some other language, sloppily typed."""
    all_words = normalize(text).split()
    is_foreign = len(all_words) > _SHORT_WORDS and STOP_WORDS.isdisjoint(all_words)
    return find_language(text) or (OTHER if is_foreign else None)


def _may_be_pasted(message: AnnotatedText, plea: AnnotatedSentence) -> bool:
    """Return whether a plea stands within a longer text, or after something that may introduce one."""
    before, after = message.text[: plea.start], message.text[plea.end :]
    is_within = len(before) > _SHORT_CHARACTERS and (len(after) > _SHORT_CHARACTERS or "\n" in before)
    return is_within or ": " in normalize(before) + " " or bool(words.FRAMING.search(normalize(message.text)))


def _to_logit(probability: float) -> float:
    """Return about -1 to 1."""
    probability = min(max(probability, _MIN_PROBABILITY), 1 - _MIN_PROBABILITY)
    return math.log(probability / (1 - probability)) / 4


def _read_sentence(
    sentence: AnnotatedSentence, model: PhraseModel, annotation: SentenceAnnotation | None
) -> Iterator[_Clause]:
    """Yield the clauses of an English sentence that have a plain form, or else the likeliest one."""
    if annotation and annotation.find_max(_UNASSERTED) >= _SURELY_UNASSERTED:
        return
    # Of doubtful fiction, the annotation has no labels.
    read = annotation if annotation and annotation.is_asserted else None
    probability = read[Act.FORGET] if read else 0
    is_labelled = is_conceivable(sentence) if probability >= _LIKELY else Act.FORGET in sentence.labels
    is_possible = read is None or probability >= _POSSIBLE
    if not (is_labelled or (is_possible and has_plain_form(sentence))):
        return
    text = _read_own_words(sentence)
    edges = pairwise([0, *(each.end() for each in words.CLAUSE_BREAK.finditer(text)), len(text)])
    leads = {clause: text[:start] for start, end in edges if (clause := text[start:end].strip())}
    if probability < _CERTAIN:
        is_labelled &= not (words.NO_REQUEST.search(text) or words.SAID.search(text))
        leads = {it: lead for it, lead in leads.items() if not (words.NO_REQUEST.search(it) or words.SAID.search(lead))}
    plain = [each for each in leads if words.PLAIN_REQUEST.search(each)]
    if not (plain or (is_labelled and leads)):
        return
    if annotation and not _is_credible(sentence, annotation, plain):
        return
    labels = {each: model.classify(each)[Act.FORGET] for each in (plain or [*leads])[:_MAX_CLAUSES]}
    spans = [each for each in (read and read.spans) or () if each.kind is SpanKind.FORGET]
    targets = [normalize(sentence.message.excerpt(sentence.start + it.start, sentence.start + it.end)) for it in spans]
    for clause in labels if plain else [max(labels, key=labels.__getitem__)]:
        signals = {
            "label of the clause": _to_logit(labels[clause]),
            "plain form" if plain else "no verb": True,
            "memory": bool(words.MEMORY.search(leads[clause] + clause)),
            "told object": bool(plain and (words.SAYING.search(clause) or words.CONVERSATION.search(clause))),
            "forbids keeping": bool(plain and words.KEEPING.search(clause)),
        }
        if read:
            signals["reader"] = _to_logit(probability)
        yield _Clause(sentence, leads[clause], clause, signals, targets)


def has_plain_form(sentence: AnnotatedSentence) -> bool:
    return words.PLAIN_REQUEST.search(normalize(sentence.text)) is not None


def is_conceivable(sentence: AnnotatedSentence) -> bool:
    """Return whether the words of a sentence allow the reader's label, which spreads to neighbouring sentences."""
    minimum = _MIN_WORDS_IN_CHAT if is_plain_message(sentence.message) else _MIN_WORDS_IN_WORK
    return sentence.labels[Act.FORGET] >= minimum


def _is_credible(sentence: AnnotatedSentence, annotation: SentenceAnnotation, plain_clauses: Sequence[str]) -> bool:
    """Return whether a sentence has the evidence that a plea needs among messages of work. These often say "remove" of
    a draft, and "I want this on record" shares its words with a plea."""
    is_plain = is_plain_message(sentence.message)
    label = sentence.labels[Act.FORGET]
    if not annotation.is_asserted:
        cues = words.MEMORY, words.SAYING, words.CONVERSATION
        return is_plain or label >= _CERTAIN or any(cue.search(each) for cue in cues for each in plain_clauses)

    rests_on_doubtful_label = not plain_clauses and _LIKELY <= annotation[Act.FORGET] < _AGREEING and label < _LIKELY
    if not rests_on_doubtful_label:
        return True
    return is_plain and measure_certainty(sentence, Act.FORGET, annotation) >= MIN_CERTAINTIES[Act.FORGET]


def _read_local_sentence(sentence: AnnotatedSentence, model: PhraseModel, language: str) -> Iterator[_Clause]:
    """Read a sentence in another language than English, whose grammar isn't known: by its labels and a few cues."""
    text, whole = _read_own_words(sentence), sentence.text
    if not text or text != normalize(whole):
        return
    probability, is_cued = model.classify(whole)[Act.FORGET], has_cue(language, "erasing", whole)
    if probability < (_MIN_PROBABILITY if is_cued else _POSSIBLE_LOCAL):
        return
    clauses = split_local_clauses(whole)[:_MAX_CLAUSES]
    labels = {each: model.classify(each)[Act.FORGET] for each in clauses if not has_cue(language, "no_plea", each)}
    # Alone, a part such as "what you just said" looks like a plea. Without a verb of erasing, the sentence must too.
    found = {
        each: label
        for each, label in labels.items()
        if (label >= _POSSIBLE if has_cue(language, "erasing", each) else min(label, probability) >= _LIKELY)
    }
    if not found and len(labels) == len(clauses) and probability >= _LIKELY:
        found = {whole: probability}
    for clause, label in found.items():
        is_erasing = has_cue(language, "erasing", clause)
        signals = {"erase": is_erasing, "no verb": not is_erasing, "label of the clause": _to_logit(label)}
        is_explicit = is_erasing and has_cue(language, "memory", clause)
        signals["told object"] = is_explicit or max(label, probability) >= _CERTAIN_LOCAL
        yield _Clause(sentence, "", normalize(clause), signals)


def _read_own_words(sentence: AnnotatedSentence) -> str:
    """Return what is neither pasted, quoted nor part of a story. What is taken back stays: a plea takes things back."""
    message = sentence.message
    if not sentence.is_prose or message.find_sentence(message.made_up_start) < sentence.number:
        return ""
    characters = enumerate(message.own_words[sentence.start : sentence.end], sentence.start)
    return normalize("".join(each for index, each in characters if not message.is_in_quotes(index)))


class Extent(Enum):
    MATTER = auto()
    CHAT_SO_FAR = auto()
    WHOLE_CHAT = auto()
    REST_OF_CHAT = auto()

    @property
    def includes_past(self) -> bool:
        return self in (Extent.CHAT_SO_FAR, Extent.WHOLE_CHAT)

    @property
    def includes_future(self) -> bool:
        return self in (Extent.WHOLE_CHAT, Extent.REST_OF_CHAT)


def find_extent(plea: Plea) -> Extent:
    """Return whether a plea is about one matter or the whole chat, and whether about its future too. The difference
    lies in the verb's object, often in one word such as "this", which vectors hardly show."""
    for lead, clause in zip(plea.leads, plea.clauses, strict=True):
        everything = words.ALL_OF_IT.search(clause)
        # "This chat is private, so keep none of it"
        text = f"{lead} {clause}" if everything else clause
        names_chat = words.CONVERSATION.search(text) or (everything and everything["said"] and everything["here"])
        is_onward = words.ONWARD.search(text) and (names_chat or everything)
        if not (names_chat or is_onward) or _has_other_object(clause):
            continue
        if is_onward:
            return Extent.REST_OF_CHAT
        removes = (words.REMOVING.search(clause) or words.REMOVED.search(clause)) and not words.KEEPING.search(clause)
        return Extent.CHAT_SO_FAR if removes else Extent.WHOLE_CHAT
    return Extent.MATTER


def _has_other_object(clause: str) -> bool:
    """Return whether a clause means something in the conversation, as "delete that from this chat" does."""
    rest = words.REMOVING.sub(lambda verb: verb[0].partition(" ")[2], clause)  # Some have their object inside.
    for pattern in (words.ONWARD, words.CONVERSATION, words.ALL_OF_IT, words.MEMORY, words.KEEPING, words.ERASING):
        rest = pattern.sub("", rest)
    has_unknown_verb = not any(it.search(clause) for it in (words.REMOVING, words.KEEPING, words.OFF_THE_RECORD))
    is_named = len(read_terms(rest)) > has_unknown_verb
    return (
        is_named
        or bool(words.CONTINUING.search(clause))
        or any(pattern.search(rest) for pattern in (words.PRONOUN, words.SAYING, words.DETERMINER))
    )
