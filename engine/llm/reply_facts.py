"""Turn the facts of a model's reply into those to be recorded, or say why not.

A fact belongs to the event that has its quotation. That sentence must be a person's statement, and the fact must be in
the words of its owner's events. Its times and what it ends are then decided as for rules and the parser.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time
from functools import cached_property

from engine.llm.excerpts import Excerpt, find_sentence
from engine.llm.fact_prompt import FactReply
from engine.llm.grounding import SourceWords
from engine.model.local_time import local_time
from engine.model.state import ItemState
from engine.text.event_text import read_content
from engine.text.fact_conversion import convert_fact
from engine.text.fact_extractor import ExtractedFact
from engine.text.facts import Fact, Mention
from engine.text.facts.changes import adjust_changes, find_endings
from engine.text.facts.predicates import PHRASES
from engine.text.facts.sincerity import is_joke, is_sincere
from engine.text.facts.tenses import add_validity
from engine.text.facts.vocabulary import ROLE_PREDICATES
from engine.text.own_words import keep_own_words
from engine.text.questions import question_share
from engine.text.speakers import THE_USER, find_speaker, is_from_person
from engine.text.time_expressions import DAY, TimeExpression, TimeSpan, find_time_expressions
from memql.catalog.predicates import FACT_CATEGORIES, Predicate
from memql.errors import Problem
from memql.types.values import micros

MAX_NAME_CHARACTERS, MAX_TEXT_CHARACTERS = 200, 500
REJECTED_FACT_CODES = {
    "LLM_CITATION": "quotation",
    "LLM_FACT": "invalid",
    "LLM_UNSTATED": "unstated",
    "LLM_WORDS": "invented",
    "LLM_PAST": "past",
}
"""The codes of problems that cost one fact, each with its reason in `REJECTION_REASONS`."""

_EXPLICIT, _IMPLIED = 0.9, 0.7
"""The confidence in a fact that a sentence states, and in one that follows from it."""
_MOMENTARY = frozenset({"event", "plan", "decision"})
"""Categories of facts that tell of something that happens, unlike those that are true for a while."""
_PHRASES = {row.name: row for row in reversed(PHRASES)}
_WITHOUT_OBJECT = frozenset(row.name for row in PHRASES if row.object_kind in ("none", "end"))
_OPEN_PREDICATE = re.compile(r"[a-z]{2,20}(?:_[a-z]{1,20}){0,3}")
_SPEAKER = re.compile(r"(?:i|me|we|(?:the )?(?:user|speaker))\Z|(?:my|our|(?:the )?user['’]s)(?= )", re.IGNORECASE)
_ASSISTANT = re.compile(r"you|(?:the )?(?:assistant|ai)", re.IGNORECASE)
_UNREAL = re.compile(r"\b(?:would|could|might|will)\b|['’](?:d|ll)\b", re.IGNORECASE)
_CONDITION = re.compile(r"\b(?:(?<!even )if|unless|suppose|supposing|imagine|i wish)\b", re.IGNORECASE)
_STATEMENT_FIRST = re.compile(r"(?:i|we|my|our)\b[^?]*?(?=[,;:—])", re.IGNORECASE)
"""The statement before a question: "I live in Porto, where can I swim?"."""


@dataclass(frozen=True)
class _Source:
    """An excerpt that facts may quote, and the excerpts that the model got with it."""

    excerpt: Excerpt
    context: Sequence[Excerpt]

    @cached_property
    def text(self) -> str:
        return self.excerpt.text

    @cached_property
    def speaker(self) -> str:
        return find_speaker(self.excerpt.event) or ""

    @cached_property
    def own_text(self) -> str:
        """The text, blank where it isn't meant or isn't the speaker's own."""
        # The words that present a pasted text may be in another excerpt.
        whole = Excerpt(self.excerpt.event, 0, len(read_content(self.excerpt.event))).text
        return "" if is_joke(self.text) else keep_own_words(whole, self.speaker)[self.excerpt.start : self.excerpt.end]

    @cached_property
    def words(self) -> SourceWords:
        """The words of the excerpts with this owner and domain, and the names of their speakers."""
        event = self.excerpt.event
        own = [each for each in self.context if (each.event.owner, each.event.domain) == (event.owner, event.domain)]
        return SourceWords(text for each in own for text in (each.text, find_speaker(each.event) or ""))


class ReplyReader:
    """Reads the reply about `excerpts`. `earlier` are those that the model got as context."""

    def __init__(
        self,
        excerpts: Sequence[Excerpt],
        earlier: Sequence[Excerpt],
        predicates: Mapping[str, Predicate],
        entity_types: Collection[str],
    ) -> None:
        context = [*earlier, *excerpts]
        self._sources = [_Source(excerpt, context) for excerpt in excerpts]
        self._predicates, self._entity_types = predicates, entity_types

    def read(self, replies: Sequence[FactReply]) -> Iterator[ExtractedFact | Problem]:
        """Yield the valid facts in the order of their sentences, and a problem for each other one."""
        sentences: defaultdict[tuple[int, int, int], list[Fact]] = defaultdict(list)
        for reply in dict.fromkeys(replies):
            place = self._find_quotation(reply)
            if place is None:
                event = self._sources[reply.event - 1 if 0 < reply.event <= len(self._sources) else 0].excerpt.event
                hint = "if this happens often, choose another `llm.model`"
                yield Problem("LLM_CITATION", "a fact quotes a sentence that isn't in its event", event.id, hint)
                continue
            number, start, end = place
            fact = self._read_fact(reply, self._sources[number], start, end)
            if isinstance(fact, Problem):
                yield fact
            elif fact not in sentences[place]:  # Small models repeat themselves.
                sentences[place].append(fact)
        for (number, start, end), facts in sorted(sentences.items()):
            yield from _convert_sentence(self._sources[number], start, end, facts)

    def _find_quotation(self, reply: FactReply) -> tuple[int, int, int] | None:
        """Return the index of the excerpt with a fact's quotation, and the characters of the sentence. Models miscount,
        so the fact's number only decides between several that have it."""
        hinted = reply.event - 1
        if 0 <= hinted < len(self._sources) and (sentence := find_sentence(self._sources[hinted].text, reply.quote)):
            return hinted, *sentence
        places = [
            (number, *sentence)
            for number, source in enumerate(self._sources)
            if (sentence := find_sentence(source.text, reply.quote))
        ]
        return places[0] if len({self._sources[place[0]].speaker for place in places}) == 1 else None

    def _read_fact(self, reply: FactReply, source: _Source, start: int, end: int) -> Fact | Problem:
        event, predicate = source.excerpt.event, self._find_predicate(reply)
        if predicate is None:
            return Problem("LLM_FACT", "a fact has an invalid predicate or category", event.id)
        subject, object_ = (_replace_speaker(name, source.speaker) for name in (reply.subject, reply.object))
        qualifier = (reply.qualifier or "").strip()
        needs_object = predicate.name not in _WITHOUT_OBJECT and not (
            predicate.category == "event" and predicate.name not in self._predicates
        )
        if not subject or (needs_object and not object_):
            return Problem("LLM_FACT", "a fact lacks its subject or its object", event.id)
        if max(map(len, (subject, qualifier, object_ if reply.object_type else ""))) > MAX_NAME_CHARACTERS:
            return Problem("LLM_FACT", "a fact has a very long name", event.id)
        if reply.from_date and reply.to_date and reply.from_date > reply.to_date:
            return Problem("LLM_FACT", "a fact ends before it begins", event.id)
        if reason := _explain_unstated(source, start, end, predicate, subject, object_):
            return Problem("LLM_UNSTATED", f"a fact {reason}", event.id)
        if not all(source.words.covers(_remove_role(words)) for words in (subject, object_, qualifier)):
            return Problem("LLM_WORDS", "a fact has words that aren't in the events", event.id)
        subject_type = self._find_type(reply.subject_type)
        if subject == source.speaker:
            subject_type = "person" if is_from_person(event) else "agent"
        value = _locate(source, object_, start, end) if object_ else None
        is_start = reply.is_new and predicate.category not in _MOMENTARY and reply.tense != "future"
        phrases = _PHRASES.get(predicate.name) if reply.tense == "past" and not reply.negated else None
        fact = Fact(
            _name_entity(_locate(source, subject, start, end), subject_type, source.speaker), predicate, value,
            qualifier=qualifier or None, is_negated=reply.negated, tense="present" if is_start else reply.tense,
            confidence=_EXPLICIT if reply.is_explicit else _IMPLIED, is_hedged=not reply.is_explicit, is_start=is_start,
            ends=find_endings(phrases, object_) if phrases else (),
            text=_check_text(reply, source.text[start:end], subject, object_),
        )  # fmt: skip
        if value and reply.object_type and predicate.name != "named" and _is_particular(object_, source.text):
            entity = _name_entity(value, self._find_type(reply.object_type), source.speaker)
            fact = replace(fact, object_entity=entity)
        return _add_times(fact, reply, event, source.text[start:end])

    def _find_predicate(self, reply: FactReply) -> Predicate | None:
        name = "_".join(reply.predicate.split())
        # As an open predicate, `is_allergic_to` would neither end nor contradict the catalog's `allergic_to`.
        for variant in (name, name.lower(), name.lower().removeprefix("is_"), f"{name.lower()}s"):
            if variant in self._predicates:
                return self._predicates[variant]
        is_valid = reply.category in FACT_CATEGORIES and _OPEN_PREDICATE.fullmatch(name.lower())
        return Predicate(name.lower(), reply.category) if is_valid else None

    def _find_type(self, name: str) -> str:
        return name.lower() if name.lower() in self._entity_types else "thing"


def _explain_unstated(source: _Source, start: int, end: int, predicate: Predicate, subject: str, object_: str) -> str:
    """Return why the sentence at these characters doesn't state a fact; empty if it may."""
    sentence = source.text[start:end]
    if not source.speaker or (not is_from_person(source.excerpt.event) and predicate.name != "how_to"):
        return "is told by an assistant or a tool"
    if _ASSISTANT.fullmatch(subject) and predicate.category != "procedure":
        return "is about the assistant"
    if question_share(sentence) == 1:
        statement = _STATEMENT_FIRST.match(sentence)
        if not (statement and SourceWords([statement[0]]).covers(object_)):
            return "quotes a question"
    # An instruction has its condition: "If a deploy fails, page Ada."
    if predicate.category != "procedure" and (condition := _CONDITION.search(sentence)):
        before = sentence[: condition.start()]
        if _UNREAL.search(before) or not (object_ and SourceWords([before]).covers(object_)):
            return "quotes a condition or a wish"
    if not source.own_text[start:end].strip() or not is_sincere(source.text, start, end):
        return "quotes a joke, fiction or the words of somebody else"
    return ""


def _replace_speaker(name: str, speaker: str) -> str:
    """Return a name with that of the speaker for "I" and "my"."""
    name = " ".join(name.split())
    match = None if name.startswith(f"{THE_USER} (") else _SPEAKER.match(name)
    if match is None:
        return name
    return f"{speaker}'s{name[match.end() :]}" if match.end() < len(name) else speaker


def _remove_role(words: str) -> str:
    """Return words without a role such as "sister", which is in English whatever the language of the message."""
    holder, _, role = words.rpartition("'s ")
    return holder if role in ROLE_PREDICATES else words


def _locate(source: _Source, words: str, start: int, end: int) -> Mention:
    """Return words with their characters in a sentence; those of the whole sentence if they aren't there."""
    position = source.text.find(words, start, end)
    return Mention(words, start, end) if position < 0 else Mention(words, position, position + len(words))


def _name_entity(mention: Mention, category: str, speaker: str) -> Mention:
    """Return an entity under the name that the parser gives it: "billing service", without its article."""
    has_article = category == "thing" and mention.text[:4].lower() == "the " and not mention.text.startswith(speaker)
    return replace(mention, text=mention.text[4:] if has_article else mention.text, category=category)


def _is_particular(name: str, text: str) -> bool:
    """Return whether a name is one of a particular thing. Models give a type to "coffee" too."""
    return not name.islower() or "'s " in name or f"the {name.removeprefix('the ')}" in text.lower()


def _check_text(reply: FactReply, sentence: str, subject: str, object_: str) -> str | None:
    """Return the text of a fact, or None if it is to be made from its parts: the model's has other words than the fact
    and its sentence, or doesn't say whom it is about."""
    text = " ".join(reply.text.split())
    words = SourceWords([sentence, subject, object_, reply.predicate, reply.qualifier or ""])
    is_valid = len(text) <= MAX_TEXT_CHARACTERS and words.covers(text) and SourceWords([text]).covers(subject)
    return text if text and is_valid else None


def _add_times(fact: Fact, reply: FactReply, event: ItemState, sentence: str) -> Fact:
    """Add the time of a fact. Models miscalculate dates, so theirs count only if the sentence doesn't have exactly one
    time that the rules can read."""
    # Some models write the last possible date for "until now".
    first, last = reply.from_date, None if reply.to_date == date.max else reply.to_date
    if first is None and last is None:
        return fact
    if len(times := find_time_expressions(sentence, local_time(event))) == 1:
        return add_validity(fact, times)
    start, end = _midnight(first, event) if first else None, _midnight(last, event) + DAY if last else None
    if start is not None and (fact.is_start or fact.predicate.category in _MOMENTARY):
        span = TimeSpan(start, start + DAY if end is None or fact.is_start else end)
        return replace(fact, time=TimeExpression(0, len(sentence), span, "during", "day"))
    return replace(fact, valid_from=start, valid_to=end)


def _midnight(day: date, event: ItemState) -> int:
    """Return the start of a day for the speaker of an event; for the first day of the calendar, in UTC."""
    return micros(datetime.combine(day, time.min, UTC if day == date.min else local_time(event).tzinfo))


def _convert_sentence(
    source: _Source, start: int, end: int, facts: Sequence[Fact]
) -> Iterator[ExtractedFact | Problem]:
    """Yield the facts of one sentence with their times and endings, and a problem for each that is left out."""
    event, offset = source.excerpt.event, source.excerpt.start
    past = Problem("LLM_PAST", "a fact was true only at an unknown time in the past", event.id)
    adjusted = adjust_changes(source.text, start, end, facts)
    yield from [past] * (len(facts) - len(adjusted))
    for fact in adjusted:
        yield convert_fact(event, replace(fact, start=offset + start, end=offset + end)) or past
