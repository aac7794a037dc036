"""Find facts in events with the parser. The result for an event depends on it and on the few events before it, however
many are read at once: a short answer such as "Architect" or "Yes" is completed by its question."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from engine.model.documents import is_section, read_metadata
from engine.model.local_time import local_time
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.runtime.turns import finish
from engine.text.annotated_text import AnnotatedText
from engine.text.english.answers import (
    FRAGMENT,
    NO_ANSWERS,
    NO_LASTING_TOPIC,
    QUESTION_FORMS,
    YES_OR_NO,
    YES_OR_NO_QUESTION,
)
from engine.text.english.grammar import HE_OR_SHE
from engine.text.event_text import read_content
from engine.text.fact_conversion import convert_fact, create_message, create_speech
from engine.text.fact_extractor import (
    CONTEXT_EVENTS,
    NO_MESSAGES,
    EntityDescription,
    ExtractedFact,
    Extraction,
    Messages,
)
from engine.text.facts import Antecedents, Fact, Speech, extract_procedures
from engine.text.facts.fact import Mention
from engine.text.noise_filter import UNINFORMATIVE_WORDS
from engine.text.parsing.names import find_names, find_section_category
from engine.text.parsing.parser import MAX_PARSED_CHARACTERS, Parser
from engine.text.parsing.text_facts import TextReader
from engine.text.speakers import find_speaker, is_from_person
from memql.catalog.predicates import OPPOSITES, PREDICATES, Predicate
from memql.errors import Problem, Refusal

_NOBODY = "\0"
"""The speaker of a document. No clean text has this character."""


@dataclass(frozen=True, slots=True)
class _Completion:
    """A whole sentence that says what the characters from `start` to `end` mean."""

    sentence: str
    start: int
    end: int


class ParserFactExtractor:
    """Implements `FactExtractor` with a dependency parser for English. Safe to use from any thread."""

    is_slow = False

    def __init__(self, parser: Parser) -> None:
        self.parser = parser

    @property
    def method(self) -> str:
        return ", ".join(filter(None, ["parser 2", self.parser.untested_model]))

    def extract(
        self,
        events: Sequence[ItemState],
        new_events: Collection[str],
        names: Collection[str],
        predicates: Mapping[str, Predicate] = PREDICATES,
        messages: Messages = NO_MESSAGES,
    ) -> Extraction | Refusal:
        """Return the facts in the new events, or a refusal if the parser's model can't be loaded."""
        facts: list[ExtractedFact] = []
        rejections: list[Problem] = []
        try:
            for number, event in enumerate(events):
                if event.id not in new_events:
                    continue
                message = messages.get(event.id) or create_message(event)
                if is_section(event):
                    title = str(read_metadata(event).get("title") or "")
                    facts += self._read_section(
                        event, Speech(message, _NOBODY, local_time(event), None, names, title=title)
                    )
                    continue
                context = events[max(0, number - CONTEXT_EVENTS) : number]
                speech = create_speech(event, context, names, message)
                told = self._read_event(event, speech, context) if speech else ()
                facts += filter(None, (convert_fact(event, fact) for fact in told))
                if is_from_person(event) and len(message.text) > MAX_PARSED_CHARACTERS:
                    problem = f"only the first {MAX_PARSED_CHARACTERS:,} characters were read for facts"
                    rejections.append(Problem("TEXT_TOO_LONG", problem, event.id, "record it as several events"))
        except RefusedError as error:
            return error.refusal
        return Extraction(tuple(facts), rejections=tuple(rejections))

    def limit_calls(self, max_calls: int) -> ParserFactExtractor:
        """Return this extractor, which calls no language model."""
        return self

    def _read_event(self, event: ItemState, speech: Speech, context: Sequence[ItemState]) -> Iterator[Fact]:
        if not is_from_person(event):
            # An assistant knows how things are done, but has no life, and invents or repeats those of others.
            yield from (fact for fact in extract_procedures(speech) if fact.predicate.name == "how_to")
            return
        if context and is_from_person(context[-1]) and HE_OR_SHE.search(speech.text):
            speech = replace(speech, antecedents=self._find_antecedents(context[-1], speech))
        yield from self._create_reader(speech).read()
        question = read_content(context[-1]) if context and find_speaker(context[-1]) != speech.author else ""
        if completion := _complete_answer(question, speech.text):
            yield from self._read_completion(completion, speech)

    def _read_section(self, event: ItemState, speech: Speech) -> Iterator[ExtractedFact]:
        """Yield what a document says about things and people by name. Its "I" and its commands are nobody's, and it
        ends nothing that somebody has said: it may be old, or a story. "The team" is another one in each document."""
        if speech.message.parse and not speech.message.parse.sentences:
            return
        for fact in self._create_reader(speech).read():
            is_impersonal = _NOBODY not in f"{fact.subject.text} {fact.text} {fact.object and fact.object.text}"
            if (
                is_impersonal
                and not _is_bare_noun(fact.subject)
                and not fact.is_negated
                and fact.predicate.name not in OPPOSITES
                and (converted := convert_fact(event, fact))
            ):
                entity = None if fact.object_entity and _is_bare_noun(fact.object_entity) else converted.object_entity
                subject = _correct_category(converted.subject_entity, speech.message)
                yield replace(converted, ends=(), exclusivity="none", subject_entity=subject, object_entity=entity)

    def _create_reader(self, speech: Speech) -> TextReader:
        finish(self.parser.parse_messages([message := speech.message]))
        assert message.parse
        return TextReader(replace(speech, message=message.shorten(MAX_PARSED_CHARACTERS)), message.parse)

    def _find_antecedents(self, previous: ItemState, speech: Speech) -> Antecedents:
        """Return whom "he" and "she" mean after an event. Those who take part in the conversation are "I" and "you"."""
        earlier = create_speech(previous, (), speech.names)
        assert earlier, "a person always is somebody"
        reader = self._create_reader(earlier)
        reader.read()
        return reader.antecedents.without(speech.author, speech.addressee)

    def _read_completion(self, completion: _Completion, speech: Speech) -> Iterator[Fact]:
        """Yield what a completed sentence says with a predicate of the catalog. Its source is the incomplete one."""
        reader = self._create_reader(replace(speech, message=AnnotatedText(completion.sentence, speech.author)))
        for fact in reader.read():
            if fact.predicate.name in PREDICATES:
                yield replace(fact, start=completion.start, end=completion.end)


def _correct_category(subject: EntityDescription | None, section: AnnotatedText) -> EntityDescription | None:
    """Return the subject of a fact as an organization if its section calls it one: firms own and hire as people do."""
    if subject is None or subject.category != "person" or section.parse is None:
        return subject

    categories = (
        find_section_category(sentence, name)
        for sentence in section.parse.sentences
        for name in find_names(sentence)
        if name.text == subject.name
    )
    return replace(subject, category="organization") if "organization" in categories else subject


def _is_bare_noun(mention: Mention) -> bool:
    return mention.text.isalpha() and mention.text.islower()


def _complete_answer(question: str, answer: str) -> _Completion | None:
    """Return what a few words say in reply to a question about the person who is asked."""
    question, answer = question[-300:].replace("’", "'"), answer[:300].replace("’", "'")
    if (asked := YES_OR_NO_QUESTION.search(question)) and (reply := YES_OR_NO.match(answer)):
        if NO_LASTING_TOPIC.search(asked["rest"]):
            return None
        verb = {"are": ("am not ", "am "), "do": ("don't ", "")}[asked["verb"].lower()][bool(reply["yes"])]
        return _Completion(f"I {verb}{asked['rest']}.", 0, reply.end())
    fragment = FRAGMENT.match(answer)
    if fragment is None or NO_ANSWERS.search(fragment["words"]) or fragment["words"].lower() in UNINFORMATIVE_WORDS:
        return None
    for pattern, form in QUESTION_FORMS:
        if match := pattern.search(question):
            words = fragment["words"]
            if "work as" in form or "allergic" in form:
                words = words[0].lower() + words[1:]
            sentence = form.replace(" a {", " an {") if words[0] in "aeiou" else form
            return _Completion(sentence.format(words, **match.groupdict()), fragment.start("words"), fragment.end())
    return None
