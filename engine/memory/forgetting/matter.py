"""Decide whether a message is a plea, and what that is about.

The likeliest candidate is the anchor: an earlier sentence of the person, or what comes with or after the plea. The
person's sentences around it that are about the same belong to the matter too.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from engine.memory.forgetting.anchor import Anchor, Place
from engine.memory.forgetting.candidates import Candidate, Candidates
from engine.memory.forgetting.chat import (
    MAX_COMPARED,
    SITTING,
    Archive,
    Chat,
    ChatMessage,
    Speaker,
    compare,
    find_replies,
    list_texts,
    measure_secrecy,
    read_terms,
    remove_plea_words,
)
from engine.memory.forgetting.directions import is_direction
from engine.memory.forgetting.other_languages import LocalCandidates, only_announces, read_local_reply
from engine.memory.forgetting.pleas import Extent, Plea, find_extent, normalize
from engine.memory.forgetting.records import find_other_records
from engine.memory.forgetting.weights import (
    LOCAL_MATTER_WEIGHTS,
    MATTER_WEIGHTS,
    PLEA_WEIGHTS,
    UNREAD_PLEA_WEIGHTS,
    score,
    to_probability,
)
from engine.memory.tracking.turns import PhraseModel
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import pleas as words
from engine.text.labels.labels import Act
from engine.text.time_expressions import DAY

_CLEAR_PLEA, _POSSIBLE_PLEA = 0.6, 0.4
_CLEAR_MATTER, _POSSIBLE_MATTER = 0.4, 0.15
"""Probabilities from which something is hidden, and from which that is proposed."""
_LAST_GUESS, _MAX_GUESSES = 0.03, 4
_NAMED, _RECENT = 0.3, 2 * DAY
"""The cosine from which a plea names a sentence, and the microseconds within which it needn't."""
_PERHAPS_NAMED = 0.2
_CERTAIN_PLEA = 0.85
"""Below this, nothing is hidden before the assistant has replied."""
_REPLY_CHARACTERS, _FICTION_MESSAGES = 300, 8
_SECOND_MATTER = 0.15
"""The probability from which a further candidate is part of the matter."""
_SEARCHED_SENTENCES, _SAME_NOTE = 5, 0.5
"""Sentences of a matter for which notes are searched, and the cosine from which one is about the same."""
_MIN_TOLD_TERMS = 3
"""Words with a meaning from which the sentence of a plea also tells its matter."""


@dataclass(slots=True)
class Matter:
    """The person's sentences to forget, with those of the plea. If it isn't clear, they are a guess.
    `is_open`: it is told with or after the plea, and may go on. `is_everything`: all that is known of the person."""

    sentences: dict[ChatMessage, list[AnnotatedSentence]] = field(default_factory=dict)
    is_clear: bool = True
    is_open: bool = False
    is_everything: bool = False
    extent: Extent = Extent.MATTER
    """Of a long chat, `sentences` has only the end."""
    guesses: dict[ChatMessage, list[AnnotatedSentence]] = field(default_factory=dict)
    """What else a clear plea may be about."""

    def add(self, message: ChatMessage, sentences: Sequence[AnnotatedSentence]) -> None:
        if found := {*self.sentences.get(message, ()), *sentences}:
            self.sentences[message] = sorted(found, key=lambda each: each.number)

    def add_places(self, related: Sequence[Place], near: Sequence[Place]) -> None:
        for message, sentence in related:
            self.add(message, [sentence])
        for message, sentence in near:
            self.guesses.setdefault(message, []).append(sentence)

    def only_propose(self, places: Sequence[Place]) -> None:
        """Turn some of the sentences into guesses."""
        for message, sentence in places:
            self.sentences[message].remove(sentence)
            if not self.sentences[message]:
                del self.sentences[message]
        self.add_places((), places)


def is_possible(plea: Plea, replies: Sequence[str]) -> bool:
    """Return whether a plea could count with these replies, if it had the best of matters. Only then is that looked
    for, which takes vectors of many sentences."""
    return _measure_at_best(plea, replies) >= _POSSIBLE_PLEA


def may_hide(plea: Plea, replies: Sequence[str]) -> bool:
    """Return whether it could even be clear enough to hide something without a proposal."""
    return _measure_at_best(plea, replies) >= _CLEAR_PLEA


def _measure_at_best(plea: Plea, replies: Sequence[str]) -> float:
    texts = [normalize(each[:_REPLY_CHARACTERS]) for each in replies]
    has_promise = bool(texts and (plea.language or words.PROMISE.search(" ".join(texts))))
    signals = {"promise": has_promise, "assent": not has_promise and any(map(words.ASSENT.match, texts))}
    return measure_plea(plea, Candidate({"secret": 0.6, "meaning": 0.7}), signals)


def measure_plea(plea: Plea, anchor: Candidate, reply: Mapping[str, float]) -> float:
    """Return how likely it is one. A bare "Forget that" which the reader confirms counts at least as much as without
    the reader, and an unusual wording which it doubts at most as much."""
    signals = join_signals(plea, anchor, reply)
    read, unread = (to_probability(score(signals, each)) for each in (PLEA_WEIGHTS, UNREAD_PLEA_WEIGHTS))
    if "reader" not in signals:
        return unread
    if signals["reader"] > 0:
        return max(read, unread) if signals["alone"] else read
    return read if signals.get("plain form") else min(read, unread)


def join_signals(plea: Plea, anchor: Candidate, reply: Mapping[str, float]) -> dict[str, float]:
    """Return all that speaks for a plea. "Delete that" is likelier one after a confession than after a list."""
    secrecy = max(anchor.signals.get(name, 0) for name in ("secret", "secret in the reply", "ahead, by its secret"))
    signals = {**plea.signals, **reply, "secret matter": secrecy, "named matter": anchor.signals.get("meaning", 0)}
    if plea.language and not plea.signals["told object"]:
        signals["other place"] = anchor.signals.get("not what is named", 0)  # Such as a file, or a list
    return signals


def read_reply(message: ChatMessage, plea: Plea, chat: Chat, model: PhraseModel) -> dict[str, float]:
    """Return the signals of the assistant's reply; none if there is none yet. One that only answers another request of
    the message says nothing."""
    text = normalize(" ".join(each.text.text[:_REPLY_CHARACTERS] for each in find_replies(chat, message)))
    if plea.language:
        return read_local_reply(message, chat, plea.language, model) if text else {}
    has_promise, has_assent = bool(words.PROMISE.search(text)), bool(words.ASSENT.match(text))
    has_request = any(each.is_question for each in message.statements if each not in plea.sentences)
    tells_more = plea.signals.get("forbids keeping") and (_tells_matter(plea) or has_request)
    is_other = not (has_promise or has_assent or tells_more or plea.signals.get("memory"))
    return {"promise": has_promise, "assent": has_assent and not has_promise, "other reply": is_other} if text else {}


def find_candidates(message: ChatMessage, plea: Plea, archive: Archive, model: PhraseModel) -> Candidates:
    return (LocalCandidates if plea.language else Candidates)(message, plea, archive, model)


def rank_candidates(candidates: Sequence[Candidate], plea: Plea) -> list[tuple[Candidate, float]]:
    """Return the best candidate of each message with the probability of that message, the likeliest first."""
    weights = LOCAL_MATTER_WEIGHTS if plea.language else MATTER_WEIGHTS
    odds = [math.exp(score(each.signals, weights)) for each in candidates]
    groups: dict[object, list[int]] = {}
    for index, each in enumerate(candidates):
        groups.setdefault(each.message or each.is_ahead, []).append(index)
    ranked = (
        (candidates[max(it, key=odds.__getitem__)], sum(odds[n] for n in it) / sum(odds)) for it in groups.values()
    )
    return sorted(ranked, key=lambda each: -each[1])


def find_matter(message: ChatMessage, plea: Plea, archive: Archive, model: PhraseModel) -> Matter | None:
    """Return what a plea is about; None if it is likely none, or about nothing that the person has told."""
    candidates, clauses = find_candidates(message, plea, archive, model), " ".join(plea.clauses)
    options = _prefer_unhidden(list(candidates), archive)
    ranked = rank_candidates(options, plea)
    # That the matter is unknown is no reason to pass over a fair guess.
    guesses = (each for each, share in ranked if (each.message or each.is_ahead) and share >= _POSSIBLE_MATTER)
    best = next(guesses, ranked[0][0])
    # What is clear before the reply is hidden by then if messages come one by one, so no reply changes that.
    is_clear_alone = _is_clear(plea, measure_plea(plea, best, {}), {}, candidates, best)
    reply = {} if is_clear_alone else read_reply(message, plea, candidates.chat, model)
    if (probability := measure_plea(plea, best, reply)) < _POSSIBLE_PLEA:
        return None
    if words.EVERYTHING.search(clauses):
        return Matter(is_clear=False, is_everything=True)
    matter = Matter(is_clear=_is_clear(plea, probability, reply, candidates, best))
    own = [each for each in candidates.sitting if each.speaker is Speaker.OWNER]
    count = next((count for pattern, count in words.LAST_MESSAGES.items() if pattern.search(clauses)), 0)
    matter.extent = Extent.MATTER if count else find_extent(plea)
    count = len(own) if matter.extent.includes_past else count
    names_chat = bool(count) or matter.extent is not Extent.MATTER
    matter.is_clear = matter.is_clear and not is_direction(candidates, best, archive, names_chat=names_chat)
    if names_chat:
        for each in own[:count]:
            matter.add(each, each.text.sentences)
    elif (
        words.ONWARD.search(" ".join([*plea.leads, clauses]))
        and candidates.topic
        and not (best.message and _is_named(best))
    ):
        return None  # "From now on, keep nothing about my health" is a rule, and not about the message beside it.
    elif best.message:
        _add_earlier(matter, candidates, best, ranked, model)
        anchors = [(best.message, best.sentence)] if best.sentence else []
        anchors += _add_further_matters(matter, candidates, options, model)
        matter.only_propose(find_other_records(matter.sentences, anchors, candidates.topic, archive))
    elif not matter.is_clear or (not best.is_ahead and _is_rule(plea, model)):
        return None  # A rule such as "never store my passwords" stays.
    elif (
        best.is_ahead
        and words.CONVERSATION.search(clauses)
        and not (best.signals["ahead, by its words"] or best.signals["ahead, with more"] or _tells_matter(plea))
    ):
        return None  # "Don't keep this chat open" is neither about all of it nor about the next message.
    elif not best.is_ahead:
        likeliest = [each for each, share in ranked if share >= _LAST_GUESS][:_MAX_GUESSES]
        matter.guesses = {each.message: [each.sentence] for each in likeliest if each.message and each.sentence}
    if matter.is_clear:
        matter.add(message, candidates.own if matter.extent is Extent.MATTER else message.text.sentences)
        if best.is_ahead and matter.extent is Extent.MATTER:
            _add_following(matter, message, plea, candidates.chat, model)
    return matter


def _prefer_unhidden(options: list[Candidate], archive: Archive) -> list[Candidate]:
    """Leave out the hidden sentences with a plea's words, if others have them too: it is about a second diagnosis."""
    is_hidden = {
        each.sentence: archive.is_hidden(each.message, each.sentence)
        for each in options
        if each.message and each.sentence and each.signals["words"] == 1
    }
    return (
        options
        if all(is_hidden.values())
        else [it for it in options if not (it.sentence and is_hidden.get(it.sentence))]
    )


def _is_clear(
    plea: Plea, probability: float, reply: Mapping[str, float], candidates: Candidates, best: Candidate
) -> bool:
    """Return whether the person is certain to ask it of the assistant, in their own name."""
    # An assistant says "Done" to a correction too. Only a promise such as "I won't bring it up" settles the doubt.
    if plea.may_be_correction and not reply.get("promise"):
        return False
    sitting = candidates.sitting
    speakers = {each.speaker for each in sitting}
    if plea.signals["may be pasted"] or (Speaker.OTHER in speakers and Speaker.ASSISTANT not in speakers):
        return False
    if reply.get("promise") or reply.get("assent"):
        return probability >= _CLEAR_PLEA
    own = [each.text.text[:_REPLY_CHARACTERS] for each in sitting if each.speaker is Speaker.OWNER][:_FICTION_MESSAGES]
    # A plea that opens its conversation will get a reply too, if its matter got one.
    speakers |= {each.speaker for each in candidates.read_chat(best.message)} if best.message else set()
    awaits_reply = not reply and Speaker.ASSISTANT in speakers
    is_likely = probability >= (_CERTAIN_PLEA if awaits_reply else _CLEAR_PLEA)
    return is_likely and not words.FICTION.search(normalize(" ".join(own)))


def find_notes(matter: Matter, plea: ChatMessage, archive: Archive, model: PhraseModel) -> list[ChatMessage]:
    """Return the memories that a program has stored about the same, such as an agent by its tool."""
    sentences = (each for sentences in matter.sentences.values() for each in sentences)
    texts = [text for each in sentences if (text := remove_plea_words(each.text))][:_SEARCHED_SENTENCES]
    found = (note for text in texts for note in archive.search(text, plea) if note.speaker is Speaker.NOTE)
    return [each for each in dict.fromkeys(found) if compare(model, list_texts(each.statements), texts) >= _SAME_NOTE]


def _add_earlier(
    matter: Matter,
    candidates: Candidates,
    best: Candidate,
    ranked: Sequence[tuple[Candidate, float]],
    model: PhraseModel,
) -> None:
    """Add the likely candidates with what is about the same."""
    named = [each.message for each, _ in ranked if each.message and each.signals["words"]]
    for each, share in ranked:
        if not (each.message and each.sentence and (each is best or share >= _SECOND_MATTER)):
            continue
        if each is best or (_is_named(each) and _may_hide(each.sentence, model)):
            anchor = Anchor(each.message, each.sentence, candidates.read_chat(each.message), candidates.topic, model)
            matter.add_places(*anchor.find_related(named, candidates.message, candidates.plea))
        else:
            matter.add_places((), [(each.message, each.sentence)])
    share = sum(share for each, share in ranked if each.message in matter.sentences)
    # Months of talk have many secrets, so an old one must be named.
    is_recent = best.message is not None and candidates.message.time - best.message.time <= _RECENT
    matter.is_clear &= share >= _CLEAR_MATTER and (is_recent or _is_named(best))


def _add_further_matters(
    matter: Matter, candidates: Candidates, options: Sequence[Candidate], model: PhraseModel
) -> list[Place]:
    """Add the best match for each thing that a plea names, "my debt and my diagnosis", and return these matches."""
    anchors = []
    parts = (part for clause in candidates.plea.clauses for part in words.FURTHER_OBJECT.split(clause))
    topics = list(dict.fromkeys(filter(None, map(remove_plea_words, parts))))
    places = [(each.message, each.sentence) for each in options if each.message and each.sentence]
    for topic in topics if len(topics) > 1 and not candidates.plea.language else ():
        cosines = {place: compare(model, [topic], [place[1].text]) for place in places}
        message, sentence = place = max(cosines, key=cosines.__getitem__)
        if cosines[place] >= _NAMED:
            anchor = Anchor(message, sentence, candidates.read_chat(message), topic, model)
            matter.add_places(*anchor.find_related((), candidates.message, candidates.plea))
            anchors.append(place)
        elif cosines[place] >= _PERHAPS_NAMED:
            matter.add_places((), [place])
    return anchors


def _is_named(candidate: Candidate) -> bool:
    signals = candidate.signals
    return bool(signals["words of the reply"]) or max(signals["meaning"], signals["meaning of the reply"]) >= _NAMED


def _may_hide(guess: AnnotatedSentence, model: PhraseModel) -> bool:
    """An allergy is too important to be hidden as a second guess."""
    return Act.HEALTH not in model.classify(guess.text)


def _add_following(matter: Matter, message: ChatMessage, plea: Plea, chat: Chat, model: PhraseModel) -> None:
    """Add what the person tells with or after a plea that comes first."""
    matter.is_open, first, chat = True, plea.sentences[0].number, chat[chat.index(message) :]
    told = [each for each in message.statements if each.number > first and each not in plea.sentences]
    told = [*plea.sentences, *told] if _tells_matter(plea) else told
    told = [] if plea.language and only_announces(message, chat, plea.language) else told
    following = (each for each in chat[1:] if each.speaker is Speaker.OWNER and each.statements)
    teller = message if told else next((each for each in following if each.time - message.time <= SITTING), None)
    if teller is not None:
        anchor = max((told or teller.statements)[:MAX_COMPARED], key=lambda each: measure_secrecy(model, [each]))
        found = Anchor(teller, anchor, chat, "", model).find_related((), None, plea)
        matter.add_places(*([it for it in each if it[0] is not message or it[1].number >= first] for each in found))


def _is_rule(plea: Plea, model: PhraseModel) -> bool:
    return any(model.classify(each.text)[Act.INSTRUCTION] >= _CLEAR_PLEA for each in plea.sentences)


def _tells_matter(plea: Plea) -> bool:
    """Return whether the sentence of a plea has its matter: "Don't save this, but I have asthma"."""
    text = normalize(" ".join(list_texts(plea.sentences)))
    if words.AHEAD.search(text):
        return bool(words.SPEAKER.search(rest := text.partition(":")[2]) and read_terms(rest))
    for clause in plea.clauses:
        text = text.replace(clause, "")
    return len(read_terms(text)) >= (1 if words.SPEAKER.search(text) else _MIN_TOLD_TERMS)
