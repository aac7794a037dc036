"""The texts of one call, against which its reply is checked: where its quotations, names and numbers are from."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cached_property

from engine.llm.background import Background
from engine.llm.doubts import annotate_message, explain_doubt
from engine.llm.excerpts import Excerpt, find_sentence
from engine.llm.findings import Source
from engine.llm.grounding import SourceWords, find_details, may_be_english
from engine.model.local_time import local_time, to_local, utc_offset
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedText
from engine.text.english.grammar import SPEAKER
from engine.text.event_text import clean_content, read_content
from engine.text.speakers import find_speaker, is_from_person
from engine.text.time_expressions import find_time_expressions
from memql.errors import Problem


@dataclass(frozen=True)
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
    def whole(self) -> AnnotatedText:
        """The event's text. The words that present a paste, or take something back, may be in another excerpt."""
        event = self.excerpt.event
        return annotate_message(Excerpt(event, 0, len(read_content(event))).text, self.speaker)

    @property
    def own_text(self) -> str:
        return self.whole.own_words[self.excerpt.start : self.excerpt.end]

    def explain_doubt(self, start: int, end: int, detail: str, wording: str) -> str:
        """Return why these characters of the excerpt may not state something, as `doubts.explain_doubt` does."""
        return explain_doubt(self.whole, self.excerpt.start + start, self.excerpt.start + end, detail, wording)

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

    def explain_doubt(self, detail: str, wording: str = "") -> str:
        """Return why no person may have stated it, as `doubts.explain_doubt` does."""
        if not is_from_person(self.event):
            return "quotes an assistant"
        return self.message.explain_doubt(self.start, self.end, detail, wording)


class Evidence:
    """What the model got: `excerpts` to read, the `earlier` ones, and the background."""

    def __init__(self, excerpts: Sequence[Excerpt], earlier: Sequence[Excerpt], background: Background) -> None:
        self.background, self.excerpts = background, excerpts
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

    def read_surroundings(self, quotation: Quotation) -> str:
        """Return the message of a quotation with the one before it, which it may answer."""
        number = quotation.message.number
        return " ".join(each.text for each in self._messages[max(0, number - 1) : number + 1])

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


def spell_dates(text: str, quotations: Sequence[Quotation], days: Iterable[date | None] = ()) -> str:
    """Return the words of the dates that a text may have for "today" or "next Friday": those of which the quotations
    speak, and `days`. The numbers of a date count only if the text has its month or year."""
    dates, words = set(filter(None, days)), []
    for quotation in quotations:
        moment, offset = local_time(quotation.event), utc_offset(quotation.event)
        spans = [time.time_span for time in find_time_expressions(quotation.text, moment)]
        dates |= {moment.date(), *(to_local(time, offset).date() for it in spans for time in (it.start, it.end - 1))}
        years = [str(moment.year + difference) for difference in (-1, 0, 1)]
        words += years
        if not may_be_english(quotation.text):  # Rules can't read its times, so any date in these years counts.
            words += re.findall(rf"(?:\d\d?\W+\w+\W+)?(?:{'|'.join(years)})(?:\D\d\d?){{0,2}}", text)
    for day in dates:
        is_named = re.search(rf"{day.year}|{day:%b}|{day.month}月", text)
        words.append(f"{day:%A %B %b} {day.year} {day.month} {day.day}" if is_named else f"{day:%A}")
    return " ".join(words)


def _find_all(messages: Iterable[Message], quote: str) -> Iterator[Quotation]:
    return (Quotation(each, *sentence) for each in messages if (sentence := find_sentence(each.text, quote)))
