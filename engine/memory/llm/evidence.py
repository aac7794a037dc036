"""The texts of one call, against which its reply is checked: where its quotations, names and numbers are from."""

import calendar
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property

from engine.memory.llm.background import Background
from engine.memory.llm.excerpts import Excerpt, find_sentence
from engine.memory.llm.findings import Passage, Source
from engine.memory.llm.grounding import SourceWords, find_details, may_be_english
from engine.model.local_time import local_time, to_local, utc_offset
from engine.model.state import ItemState
from engine.text.english.grammar import SPEAKER
from engine.text.event_text import clean_content, read_content
from engine.text.languages.detection import find_language
from engine.text.own_words import keep_own_words
from engine.text.speakers import find_speaker, is_from_person
from engine.text.time_expressions import find_time_expressions
from memql.errors import Problem


@dataclass(frozen=True, eq=False)
class Message:
    """An excerpt of the call. `number` is its place in the call."""

    number: int
    excerpt: Excerpt

    @cached_property
    def text(self) -> str:
        return self.excerpt.text

    @cached_property
    def speaker(self) -> str:
        return find_speaker(self.excerpt.event) or ""

    @cached_property
    def own_text(self) -> str:
        """The text without what is pasted by its form. The words that present a paste may be in another excerpt."""
        return keep_own_words(read_content(self.excerpt.event), self.speaker)[self.excerpt.start : self.excerpt.end]

    @cached_property
    def words(self) -> SourceWords:
        return SourceWords([self.text])


@dataclass(frozen=True, slots=True)
class Quotation:
    """The sentences of a message that a reply quotes."""

    message: Message
    start: int
    end: int

    @property
    def event(self) -> ItemState:
        return self.message.excerpt.event

    @property
    def text(self) -> str:
        return self.message.text[self.start : self.end]

    @property
    def source(self) -> Source:
        offset = self.message.excerpt.start
        return Source(self.event.id, clean_content(self.event).locate(offset + self.start, offset + self.end))


class Evidence:
    """What the model got: `excerpts` to read, the `earlier` ones, and the background."""

    def __init__(self, excerpts: Sequence[Excerpt], earlier: Sequence[Excerpt], background: Background) -> None:
        self.background, self.excerpts = background, excerpts
        self.passages: Sequence[Passage] = ()
        """Those of the reply, once they are read."""
        self._entities = background.entities_by_id
        self._messages = [Message(number, excerpt) for number, excerpt in enumerate([*earlier, *excerpts])]
        self._new_messages = self._messages[len(earlier) :]
        self._speakers = SourceWords(message.speaker for message in self._messages)

    def find_quotation(self, quote: str, event_number: int, kind: str = "fact") -> Quotation | Problem:
        """Return the place of a quotation in the new events. Models miscount, so the number only decides between
        several that have it. `kind` says what quotes it."""
        hinted = self._new_messages[event_number - 1 : event_number] if event_number > 0 else []
        quotations = list(_find_all(hinted, quote)) or list(_find_all(self._new_messages, quote))
        if len({each.message.speaker for each in quotations}) == 1:
            return quotations[0]
        return report_misquotation((hinted or self._new_messages)[0].excerpt.event, kind)

    def find_statement(self, quote: str, event_number: int, kind: str) -> Quotation | Problem:
        """Return the place of a quotation that a person states and means."""
        quotation = self.find_quotation(quote, event_number, kind)
        if isinstance(quotation, Quotation) and (doubt := self.explain_doubt(quotation)):
            return Problem("LLM_UNSTATED", f"a {kind} {doubt}", quotation.event.id)
        return quotation

    def find_other_quotation(self, quote: str, first: Quotation) -> Quotation | None:
        """Return the place of a further quotation, which may be in an earlier event."""
        return next(_find_all(self._list_nearest(first), quote), None)

    def read_name(self, name: str, quotation: Quotation) -> str:
        """Return a name with that of the speaker for "I" and "my", and that of an entity for its id."""
        name, speaker = " ".join(name.split()), quotation.message.speaker
        if name in self._entities:
            return self._entities[name].name
        match = SPEAKER.match(name)
        if match is None:
            return name
        return f"{speaker}'s{name[match.end() :]}" if match.end() < len(name) else speaker

    def trace_details(
        self, details: Iterable[str], quotations: Sequence[Quotation], dates: str = ""
    ) -> tuple[Source, ...] | None:
        """Return the quotations, and the other items from which these names and numbers are; None if one is from
        nowhere. `dates` are words that need no source."""
        own_words = [self._speakers, SourceWords([dates]), *(each.message.words for each in quotations)]
        sources = {each.event.id: each.source for each in quotations[::-1]}
        sources = {quotations[0].event.id: quotations[0].source} | sources
        for detail in details:
            if not any(words.has_detail(detail) for words in own_words):
                others = self._list_other_texts(quotations[0])
                id_ = next((id_ for id_, words in others if words.has_detail(detail)), None)
                if id_ is None:
                    return None
                sources.setdefault(id_, Source(id_))
        return tuple(sources.values())

    def find_sources(self, text: str, quotation: Quotation) -> tuple[Source, ...]:
        """Return a quotation, and the other items from which a text about it has names or numbers."""
        dates = spell_dates(text, [quotation])
        traces = (self.trace_details([detail], [quotation], dates) or () for detail in find_details(text))
        return tuple(dict.fromkeys([quotation.source, *(source for trace in traces for source in trace)]))

    def covers(self, text: str, quotation: Quotation) -> bool:
        """Return whether all names and numbers of a text about a quotation are from the call."""
        return bool(self.trace_details(find_details(text, quotation.text), [quotation], spell_dates(text, [quotation])))

    def explain_doubt(self, quotation: Quotation) -> str:
        """Return why no person has stated a quotation, by the reply's own passages; empty if one has."""
        if not is_from_person(quotation.event):
            return "quotes an assistant"
        start, end = (quotation.message.excerpt.start + each for each in (quotation.start, quotation.end))
        passages = [it for it in self.passages if it.event == quotation.event.id and it.start < end and start < it.end]
        return f"quotes {passages[0].source}" if passages and all(each.source for each in passages) else ""

    def _list_nearest(self, quotation: Quotation) -> list[Message]:
        """Return the messages with the owner and domain of a quotation: backwards from it, then the later ones."""
        number, scope = quotation.message.number, (quotation.event.owner, quotation.event.domain)
        messages = (*self._messages[number::-1], *self._messages[number + 1 :])
        return [each for each in messages if (each.excerpt.event.owner, each.excerpt.event.domain) == scope]

    def _list_other_texts(self, quotation: Quotation) -> Iterator[tuple[str, SourceWords]]:
        yield from ((each.excerpt.event.id, each.words) for each in self._list_nearest(quotation))
        yield from self._known_texts

    @cached_property
    def _known_texts(self) -> list[tuple[str, SourceWords]]:
        background = self.background
        texts = [
            # Entities come first: a fact should not be forgotten with another one that only has the same name in it.
            *((it.id, " ".join([it.name, *it.aliases])) for it in background.known_entities),
            *((it.fact if isinstance(it.fact, str) else it.fact.event, it.text) for it in background.known_facts),
            *(
                (it.work if isinstance(it.work, str) else it.work.sources[0].id, f"{it.title} {it.assignee or ''}")
                for it in background.known_work
            ),
        ]
        return [(id_, SourceWords([text])) for id_, text in texts]


def report_misquotation(event: ItemState, kind: str = "fact") -> Problem:
    hint = "if this happens often, choose another `llm.model`"
    return Problem("LLM_CITATION", f"a {kind} quotes a sentence that isn't in its event", event.id, hint)


def spell_dates(text: str, quotations: Sequence[Quotation], days: Sequence[date | None] = ()) -> str:
    """Return the words of the dates that a text may have for "today" or "next Friday": those of which the quotations
    speak, and `days`. The numbers of a date count only if the text has its month or year."""
    dates, words = set(filter(None, days)), []
    for quotation in quotations:
        moment, offset = local_time(quotation.event), utc_offset(quotation.event)
        spans = [time.time_span for time in find_time_expressions(quotation.text, moment)]
        dates |= {moment.date(), *(to_local(time, offset).date() for it in spans for time in (it.start, it.end - 1))}
        years = [str(moment.year + difference) for difference in (-1, 0, 1)]
        words += [*years, *_spell_out(quotation.message.text)]
        if find_language(quotation.text) or not may_be_english(quotation.text):
            # Rules can't read its times, so any date in these years counts.
            words += (f"{day.day} {day.month} {day.year}" for day in days if day)
            words += re.findall(
                rf"(?:\d\d?\W+(?:[^\W\d]+\W+){{1,3}}|\d\d?\W\d\d?\W)?(?:{'|'.join(years)})(?:\D\d\d?){{0,2}}", text
            )
    for day in dates:
        is_named = re.search(rf"{day.year}|{day:%b}|{day.month}月", text)
        words.append(f"{day:%A %B %b} {day.year} {day.month} {day.day}" if is_named else f"{day:%A}")
    return " ".join(words)


def _spell_out(text: str) -> list[str]:
    """Return the months and weekdays that a text abbreviates: December for "dec 10"."""
    beginnings = tuple(set(re.findall(r"\b[a-z]{3,5}(?![a-z])", text.lower())))
    return [name for name in (*calendar.month_name, *calendar.day_name) if name.lower().startswith(beginnings)]


def _find_all(messages: Iterable[Message], quote: str) -> Iterator[Quotation]:
    return (Quotation(each, *sentence) for each in messages if (sentence := find_sentence(each.text, quote)))
