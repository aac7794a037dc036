"""Model-written sentences with model-labelled times and facts, and how many of these the engine finds. They are in
tests/cases/texts, where each file explains its notation."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta, tzinfo
from pathlib import Path
from zoneinfo import ZoneInfo

from engine.text.annotated_text import AnnotatedText
from engine.text.facts import Antecedents, Fact, Speech, extract_facts, find_antecedents
from engine.text.time_expressions import TimeSpan, find_time_expressions

TEXTS = Path(__file__).parent.parent / "cases" / "texts"
FACT_FILES = ("facts.txt", "facts_traps.txt", "facts_everyday.txt", "facts_held_out.txt")


@dataclass
class Scores:
    """How many expected results were found, what else was found, and what was missed."""

    right: int = 0
    wrong: list[str] = field(default_factory=list)
    missed: list[str] = field(default_factory=list)

    @property
    def precision(self) -> float:
        return self.right / max(1, self.right + len(self.wrong))

    @property
    def recall(self) -> float:
        return self.right / max(1, self.right + len(self.missed))

    def __str__(self) -> str:
        lines = [f"precision {self.precision:.3f}, recall {self.recall:.3f}, {self.right} right"]
        return "\n".join([*lines, *(f"wrong: {line}" for line in self.wrong), *(f"missed: {x}" for x in self.missed)])

    def add(self, text: str, expected: list[str], results: list[str]) -> None:
        missing = list(expected)
        for result in results:
            if result in missing:
                missing.remove(result)
                self.right += 1
            else:
                self.wrong.append(f"{text} = {result}")
        self.missed += [f"{text} = {result}" for result in missing]


# Time expressions

Time = tuple[str, str, TimeSpan]
"""The characters of an expression, its relation and its time."""


@dataclass(frozen=True)
class TimeCase:
    """A sentence, when it was said, and the times in it."""

    text: str
    moment: datetime
    times: list[Time]

    def find_times(self) -> list[Time]:
        return [
            (self.text[each.start : each.end], each.relation, each.time_span)
            for each in find_time_expressions(self.text, self.moment)
        ]


def read_time_cases() -> Iterator[TimeCase]:
    moment = datetime.min
    for line in (TEXTS / "time_expressions.txt").read_text("utf-8").splitlines():
        if heading := re.match(r"@ (\S+) ([\w/]+)", line):
            moment = datetime.fromisoformat(heading[1]).replace(tzinfo=ZoneInfo(heading[2]))
        elif moment.tzinfo and line and not line.startswith("#"):
            marked, _, notation = line.partition(" => ")
            phrases = re.findall(r"\[(.+?)\]", marked)
            times = [_parse_time(time, moment.tzinfo) for time in notation.split(", ") if time]
            text = marked.replace("[", "").replace("]", "")
            yield TimeCase(text, moment, [(phrase, *time) for phrase, time in zip(phrases, times, strict=True)])


def _parse_time(notation: str, zone: tzinfo) -> tuple[str, TimeSpan]:
    """Parse `from 2023-08`, which is a whole month, or `2023-08-01/2023-08-15`, which excludes the last day."""
    relation, _, period = notation.rpartition(" ")
    first, _, last = period.partition("/")
    start, end = _parse_period(first)
    if last:
        end, _ = _parse_period(last)
    edges = [edge.replace(tzinfo=zone) - datetime(1970, 1, 1, tzinfo=UTC) for edge in (start, end)]
    return relation or "during", TimeSpan(*(edge // timedelta(microseconds=1) for edge in edges))


def _parse_period(text: str) -> tuple[datetime, datetime]:
    """Return the start and the end of a year, a month, a day, an hour or a minute."""
    match len(text):
        case 4:
            return datetime(int(text), 1, 1), datetime(int(text) + 1, 1, 1)
        case 7:
            start = datetime.fromisoformat(f"{text}-01")
            return start, (start + timedelta(days=32)).replace(day=1)
        case length:
            start = datetime.fromisoformat(text)
            return start, start + {10: timedelta(days=1), 13: timedelta(hours=1), 16: timedelta(minutes=1)}[length]


# Facts


@dataclass(frozen=True)
class Message:
    """A message, and its facts in the notation of the file."""

    speech: Speech
    facts: list[str] = field(default_factory=list)


def score_facts(file_name: str) -> Scores:
    """Extract the facts of all conversations in a file, and compare them with the expected ones."""
    scores = Scores()
    for messages in read_conversations(TEXTS / file_name):
        _score_conversation(messages, scores)
    return scores


def read_conversations(path: Path) -> Iterator[list[Message]]:
    for block in re.split(r"^@ ", path.read_text("utf-8"), flags=re.MULTILINE)[1:]:
        heading, *lines = block.splitlines()
        moment = datetime.fromisoformat(heading.split()[0]).replace(tzinfo=UTC)
        people = list(dict.fromkeys(line.partition(": ")[0] for line in lines if line and line[0] != "="))
        messages: list[Message] = []
        for line in filter(None, lines):
            if line.startswith("= "):
                messages[-1].facts.append(line[2:])
            else:
                author, _, text = line.partition(": ")
                addressee = next((person for person in people if person != author), None)
                text = text.replace("\\n", "\n")
                messages.append(Message(Speech(AnnotatedText(text, author), author, moment, addressee, people)))
        yield messages


def _score_conversation(messages: list[Message], scores: Scores) -> None:
    """Add the results of a conversation. The people whom it introduces are known from then on."""
    names, antecedents = set(messages[0].speech.names), Antecedents()
    for message in messages:
        speech = replace(message.speech, names=names, antecedents=antecedents)
        facts, antecedents = extract_facts(speech), find_antecedents(speech)
        people = [fact.object.text for fact in facts if fact.object and fact.predicate.category == "relationship"]
        people += [fact.subject.text for fact in facts if fact.subject.text not in message.speech.names]
        names.update(people)
        scores.add(f"{message.speech.author}: {message.speech.text}", message.facts, list(map(describe_fact, facts)))


def describe_fact(fact: Fact) -> str:
    """Return a fact in the notation of the file."""
    is_event = fact.predicate.category in ("event", "decision")
    tense = {"future": "will ", "past": "" if is_event else "was "}.get(fact.tense, "")
    qualifier = f":{fact.qualifier}" if fact.qualifier else ""
    predicate = f"{'not ' if fact.is_negated else ''}{tense}{fact.predicate.name}{qualifier}"
    if fact.ends:
        predicate += f"; ends {', '.join(fact.ends)}"
    return f"{fact.subject.text} | {predicate} | {fact.object.text if fact.object else '-'}"
