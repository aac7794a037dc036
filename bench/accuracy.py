"""Measure whether what MemQL asserts about a user is true: its precision and recall through the client.

    python -m bench.accuracy [--chats FILE] [--embedder none] [--errors]

Each conversation is added for a user of its own. An item is right if its sentence has the label that it needs. The
chats are in the format of `training/corpus/work`, and nothing is trained on them.
"""

import argparse
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import groupby
from pathlib import Path

import memql
from memql.client import Database, User
from training.labelled_sentences import LabelledSentence, read_sentences

CHATS = Path(__file__).with_name("accuracy_chats.txt")
_TIME = datetime(2026, 6, 1, 12, tzinfo=UTC)
_UNRELATED_REQUEST = "How high is the Matterhorn?"
_FACTS = """
    MATCH (f:Fact)-[r:DERIVED_FROM]->(e:Event)
    RETURN f.id AS id, f.predicate AS predicate, substring(e.content, r.start, r.end - r.start) AS sentence
"""
_PINNED_QUOTATION = re.compile(r"^- (?:health|answers), said [\d-]+: “(.*)”$", re.MULTILINE)
_PINNED = frozenset({"health", "lasting"})
_TRUE = frozenset({"self", "other", "lasting"})
KINDS = {
    "lines in every prompt": (_PINNED, _PINNED),
    "tasks": ({"todo", "appointment"}, {"todo", "appointment"}),
    "amounts": ({"amount"}, {"amount"}),
    "facts": ({"about"}, _TRUE),
}
"""For each kind of item, the labels of the sentences that should give one, and of those that may."""


@dataclass
class Score:
    """Counts of sentences. `wrong` gave an item that they shouldn't give, and `missed` didn't give theirs."""

    found: int = 0
    right: int = 0
    wrong: list[str] = field(default_factory=list)
    missed: list[str] = field(default_factory=list)

    def add(self, text: str, is_source: bool, is_needed: bool, is_allowed: bool) -> None:
        self.found += is_source and is_needed
        self.right += is_source and is_allowed
        self.wrong += [text] * (is_source and not is_allowed)
        self.missed += [text] * (is_needed and not is_source)

    @property
    def precision(self) -> float:
        return self.right / max(1, self.right + len(self.wrong))

    @property
    def recall(self) -> float:
        return self.found / max(1, self.found + len(self.missed))


def measure(db: Database, path: Path = CHATS) -> dict[str, Score]:
    """Return the score for each of the `KINDS`."""
    scores = {kind: Score() for kind in KINDS}
    for number, (_, group) in enumerate(groupby(read_sentences(path), key=lambda each: each.conversation)):
        sentences, user = list(group), db.user(f"accuracy{number}", name="Sam")
        user.add(_join_messages(sentences), conversation="chat")
        for kind, sources in zip(KINDS, _read_sources(user), strict=True):
            for sentence in (each for each in sentences if each.speaker == "U"):
                is_source = any(each in sentence.text or sentence.text in each for each in sources)
                labels, (needed, allowed) = sentence.labels | sentence.context_labels, KINDS[kind]
                scores[kind].add(sentence.text, is_source, bool(labels & needed), bool(labels & allowed))
    return scores


def _join_messages(sentences: Sequence[LabelledSentence]) -> list[dict[str, str]]:
    messages = []
    for each in sentences:
        if each.mark == each.speaker:
            role = "assistant" if each.speaker == "A" else "user"
            messages.append({"role": role, "content": each.text, "time": _TIME.isoformat()})
        else:
            messages[-1]["content"] += ("\n" if each.mark == "/" else " ") + each.text
    return messages


def _read_sources(user: User) -> list[list[str]]:
    """Return the words from which the items of each of the `KINDS` come. A name belongs into every prompt, and has no
    label of its own, so it doesn't count there. Nor do the words that come with a quotation to explain it."""
    ids = {line.id for line in user.context(_UNRELATED_REQUEST, explain=True).lines if line.reason == "always"}
    facts = list(user.query(_FACTS))
    pinned = [each["sentence"] for each in facts if each["id"] in ids and each["predicate"] != "named"]
    pinned += _PINNED_QUOTATION.findall(user.profile().text)
    tracked = ([each.sentences[0].text for each in items] for items in (user.tasks(status=None), user.amounts()))
    return [pinned, *tracked, [each["sentence"] for each in facts]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--chats", type=Path, default=CHATS, metavar="FILE")
    parser.add_argument("--embedder", default="auto", help="with none, the reader is off too")
    parser.add_argument("--errors", action="store_true", help="print the sentences that are wrong or missed")
    options = parser.parse_args()
    with memql.open(embedder=options.embedder) as db:
        scores = measure(db, options.chats)
    print(f"{'':24} right wrong precision recall")
    for kind, score in scores.items():
        print(f"{kind:24} {score.right:5} {len(score.wrong):5} {score.precision:9.2f} {score.recall:6.2f}")
    for kind, score in scores.items() if options.errors else ():
        print(*(f"{kind}, wrong: {each}" for each in score.wrong), sep="\n")
        print(*(f"{kind}, missed: {each}" for each in score.missed), sep="\n")


if __name__ == "__main__":
    main()
