"""Measure how many facts of labelled messages an extractor finds. `labelled_messages.txt` explains its notation."""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from importlib.resources import files

from engine.model.state import ItemState
from engine.text.fact_conversion import create_event
from engine.text.fact_extractor import CONTEXT_EVENTS, ExtractedFact, FactExtractor, ModelUsage
from engine.text.speakers import find_author_name, find_speaker
from memql.errors import Problem, Refusal

_MOMENT = 1_777_885_200_000_000
"""When the messages are said: Monday, 4 May 2026, 9:00 UTC."""


@dataclass(frozen=True, slots=True)
class Label:
    """An expected fact. Its predicate contains one of `predicates`. An optional one is right, but isn't missed."""

    subject: str
    predicates: Sequence[str]
    object: str
    is_negated: bool
    is_optional: bool

    def matches(self, fact: ExtractedFact) -> bool:
        """Return whether a fact says this. Its subject and object may have more words, but no other owner."""
        subject, predicate = fact.subject.casefold(), f"{fact.predicate} {fact.qualifier or ''}".casefold()
        return (
            subject.endswith(self.subject.casefold())
            and any(re.search(rf"(?<![a-z]){name}", predicate) for name in self.predicates)
            and self.object.casefold() in fact.object.casefold()
            and fact.negated == self.is_negated
        )


@dataclass(frozen=True, slots=True)
class LabelledMessage:
    """An event, those before it in its conversation, and its facts."""

    event: ItemState
    earlier: Sequence[ItemState]
    labels: list[Label] = field(default_factory=list)


@dataclass(slots=True)
class Measurement:
    """`found` of the `expected` facts were found. `right` of all `facts` have a label, and the others are in
    `unlabelled`, each with its message."""

    messages: int = 0
    expected: int = 0
    found: int = 0
    facts: int = 0
    right: int = 0
    unlabelled: list[tuple[ItemState, ExtractedFact]] = field(default_factory=list)
    rejections: list[Problem] = field(default_factory=list)
    usage: ModelUsage = field(default_factory=ModelUsage)


def read_labelled_messages() -> Iterator[LabelledMessage]:
    """Iterate over the messages that come with MemQL."""
    text = files("engine.memory.llm").joinpath("labelled_messages.txt").read_text("utf-8")
    for conversation, block in enumerate(text.split("\n@\n")[1:]):
        messages: list[LabelledMessage] = []
        for line in block.strip().splitlines():
            if line[0] in "=~":
                subject, predicates, object_ = (part.strip() for part in line[1:].split("|"))
                names = predicates.removeprefix("not ").split()
                messages[-1].labels.append(Label(subject, names, object_, predicates[:4] == "not ", line[0] == "~"))
            else:
                author, _, content = line.partition(": ")
                event = replace(create_event(content, author, _MOMENT), id=f"{conversation}.{len(messages)}")
                messages.append(LabelledMessage(event, [each.event for each in messages[-CONTEXT_EVENTS:]]))
        yield from messages


def measure_extractor(
    extractor: FactExtractor, messages: Sequence[LabelledMessage], on_progress: Callable[[int, int], None]
) -> Measurement | Refusal:
    """Read the messages one by one, as in a live conversation, and compare their facts with the labels."""
    result = Measurement()
    for message in messages:
        result.messages += 1
        if find_speaker(message.event) is None:  # Consolidation doesn't read it either.
            continue
        events = [*message.earlier, message.event]
        extraction = extractor.extract(events, {message.event.id}, set(filter(None, map(find_author_name, events))))
        if isinstance(extraction, Refusal):
            return extraction
        expected = [label for label in message.labels if not label.is_optional]
        unlabelled = [fact for fact in extraction.facts if not any(label.matches(fact) for label in message.labels)]
        result.expected += len(expected)
        result.found += sum(any(map(label.matches, extraction.facts)) for label in expected)
        result.facts += len(extraction.facts)
        result.right += len(extraction.facts) - len(unlabelled)
        result.unlabelled += [(message.event, fact) for fact in unlabelled]
        result.rejections += extraction.rejections
        result.usage += extraction.usage
        on_progress(result.messages, len(messages))
    return result
