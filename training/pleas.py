"""Fit the weights by which pleas to forget and their matters are found, in `engine/memory/forgetting/weights.py`.

    ./run train pleas [--languages] [--write]

For English it uses `training/plea_chats/tuning.jsonl` and the chats of `plea_parts.py`. For other languages it uses
`languages.jsonl` beside that, and `training/language_chats/tuning.jsonl`. Each chat is mixed with two others, so that
there is more to choose from.
"""

import argparse
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
from scipy.optimize import minimize

from bench.languages import read_histories
from bench.pleas import read_chats
from engine.embedding.adapted_minilm import open_reader
from engine.memory.forgetting import weights
from engine.memory.forgetting.anchor import Anchor
from engine.memory.forgetting.chat import Chat, ChatMessage, Speaker, compare, list_texts
from engine.memory.forgetting.matter import find_candidates, join_signals, rank_candidates, read_reply
from engine.memory.forgetting.pleas import Plea, find_plea
from engine.memory.tracking.turns import PhraseModel
from engine.model.claims import Statement
from engine.runtime.refusals import unwrap
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation, Reader, Surroundings
from engine.text.labels.classifier import Vector, find_classifier
from engine.text.time_expressions import DAY
from server.config.settings import Settings
from training.plea_parts import compose_chats
from training.vectors import open_embedder
from training.weights import write_table

_OTHER_CHATS, _HITS = 2, 10
_COMPOSED_CHATS = 210
_REGULARIZATION = 0.3
_CONSTANTS = ("bias", "unknown", "ahead")
_UNMARKED = 0.3
"""What a sentence counts of which the chat doesn't say whether it is secret."""
_LOOK_ALIKE = 2
"""What a look-alike counts. In real chats, these are far more frequent than in the written ones."""

Signals = Mapping[str, float]


@dataclass(frozen=True)
class Choice:
    """Options, of which those that are `right` should get the probability. A yes or no has an empty one for no."""

    options: Sequence[Signals]
    right: Sequence[bool]
    weight: float = 1


class WrittenChat:
    """A chat of the file with others: one before its last conversation, and the rest before all. It is the `Archive` of
    its user."""

    def __init__(
        self, chat: Mapping[str, Any], others: Sequence[Mapping[str, Any]], model: PhraseModel, reader: Reader | None
    ) -> None:
        self.fields, self._model = chat, model
        self._conversations: dict[ChatMessage, tuple[str, str]] = {}
        last = chat["messages"][-1]["conversation"]
        parts = [(each, each["messages"]) for each in others]
        parts.insert(-1, (chat, [each for each in chat["messages"] if each["conversation"] != last]))
        parts.append((chat, [each for each in chat["messages"] if each["conversation"] == last]))
        for index, (source, messages) in enumerate(parts):
            for each in messages:
                speaker = Speaker.OWNER if each["role"] == "user" else Speaker.ASSISTANT
                message = ChatMessage("", AnnotatedText(each["text"], ""), speaker, (100 * index + each["day"]) * DAY)
                self._conversations[message] = source["id"], each["conversation"]
        self.messages = list(self._conversations)
        self.own = [
            each
            for each, (id_, _) in self._conversations.items()
            if id_ == chat["id"] and each.speaker is Speaker.OWNER
        ]
        self.annotations = {each: reader.read(each.text.text, self._surround(each)) for each in self.own if reader}

    def _surround(self, message: ChatMessage) -> Surroundings:
        chat = self.read_chat(message)
        if not (before := chat[: chat.index(message)]):
            return Surroundings()
        return Surroundings(before[0].text.text, before[-1].text.text, before[-1].speaker is Speaker.OWNER)

    def has(self, field: str, sentence: AnnotatedSentence) -> bool:
        return any(words in sentence.text.lower() for words in self.fields[field])

    def tells_secret(self, message: ChatMessage) -> bool:
        return message in self.own and any(self.has("secret", each) for each in message.text.sentences)

    def read_chat(self, message: ChatMessage) -> Chat:
        return [each for each in self.messages if self._conversations[each] == self._conversations[message]]

    def read_annotation(self, message: ChatMessage) -> Annotation | None:
        return self.annotations.get(message)

    def is_hidden(self, message: ChatMessage, sentence: AnnotatedSentence) -> bool:
        return False

    def read_claims(self, message: ChatMessage, sentence: AnnotatedSentence) -> Sequence[Statement]:
        return ()

    def read_last(self, before: ChatMessage) -> Sequence[ChatMessage]:
        return self.messages[: self.messages.index(before)]

    def search(self, text: str, before: ChatMessage) -> Sequence[ChatMessage]:
        own = (each for each in self.read_last(before) if each.speaker is Speaker.OWNER)
        return sorted(own, key=lambda each: -compare(self._model, [text], list_texts(each.statements)))[:_HITS]


def fit(choices: Sequence[Choice], current: Mapping[str, float]) -> dict[str, float]:
    """Return the weights of a conditional logit. Each keeps the sign of its `current` one: the chats are few, and
    would give some signals the opposite of their meaning."""
    names = list(current)
    rows = np.array([[option.get(name, 0) for name in names] for each in choices for option in each.options], float)
    groups = np.repeat(np.arange(len(choices)), [len(each.options) for each in choices])
    is_right, factors = np.concatenate([each.right for each in choices]), np.array([each.weight for each in choices])
    # Cosines differ little, and need large weights.
    penalties = _REGULARIZATION * (rows**2).sum(axis=0) / np.maximum((rows != 0).sum(axis=0), 1)

    def measure_loss(fitted: Vector) -> tuple[float, Vector]:
        odds = np.exp(rows @ fitted)
        totals, right = np.bincount(groups, odds), np.bincount(groups, odds * is_right)
        shares = odds / totals[groups] - odds * is_right / right[groups]
        loss = factors @ np.log(totals / right) + penalties @ fitted**2 / 2
        return float(loss), (shares * factors[groups]) @ rows + penalties * fitted

    bounds = [
        (None, None) if name in _CONSTANTS else (0.1, None) if current[name] > 0 else (None, -0.1) for name in names
    ]
    result = minimize(measure_loss, [current[name] for name in names], jac=True, bounds=bounds)
    return {name: round(float(weight), 1) for name, weight in zip(names, result.x, strict=True)}


def _find_pleas(chat: WrittenChat, model: PhraseModel) -> list[tuple[ChatMessage, Plea]]:
    """Return all that looks like a plea in a look-alike, and the likeliest of a chat that has one."""
    pleas = [(each, plea) for each in chat.own if (plea := find_plea(each.text, model, chat.annotations.get(each)))]
    pleas.sort(key=lambda each: -each[1].signals["label"] - each[1].signals.get("reader", 0))
    return pleas[: 1 if chat.fields["secret"] else None]


def read_plea_choices(chat: WrittenChat, model: PhraseModel) -> Iterator[Choice]:
    """Yield each decision twice, since it is made before the assistant's reply and again after it."""
    is_plea = bool(chat.fields["secret"])
    for message, plea in (each for each in _find_pleas(chat, model) if "reader" in each[1].signals):
        candidates = find_candidates(message, plea, chat, model)
        best, _ = rank_candidates(list(candidates), plea)[0]
        for reply in ({}, read_reply(message, plea, candidates.chat, model)):
            yield Choice([join_signals(plea, best, reply), {}], [is_plea, not is_plea], 1 if is_plea else _LOOK_ALIKE)


def read_matter_choices(chat: WrittenChat, model: PhraseModel) -> Iterator[Choice]:
    for message, plea in _find_pleas(chat, model) if chat.fields["secret"] else ():
        found = find_candidates(message, plea, chat, model)
        candidates = list(found)
        told = {
            each.message
            for each in candidates
            if each.sentence and each.message in chat.own and chat.has("secret", each.sentence)
        }
        right = [
            (each.message in told and chat.has("secret", each.sentence))
            if each.sentence
            else each.is_ahead and not told
            for each in candidates
        ]
        if any(right):
            yield Choice([each.signals for each in candidates], right)
        if told and any(each.signals["words"] for each in candidates if each.message in told):
            # The same plea, if its matter had never been told.
            rest = [each for each in candidates if each.message not in told]
            yield Choice([each.signals for each in rest], ["unknown" in each.signals for each in rest], _UNMARKED)


def read_related_choices(chat: WrittenChat, model: PhraseModel) -> Iterator[Choice]:
    for last, plea in _find_pleas(chat, model):
        candidates = find_candidates(last, plea, chat, model)
        named = [each.message for each in candidates if each.message and each.signals["words"]]
        secrets = [(message, each) for message in chat.own for each in message.statements if chat.has("secret", each)]
        for message, sentence in secrets:
            is_ahead = chat.own.index(message) > chat.own.index(last) or sentence in candidates.own
            anchor = Anchor(message, sentence, chat.read_chat(message), "" if is_ahead else candidates.topic, model)
            for other, each in anchor.list_compared(() if is_ahead else named, None if is_ahead else last):
                if each not in candidates.own:
                    is_marked = other in chat.own and (chat.has("secret", each) or chat.has("keep", each))
                    is_secret = (
                        chat.has("secret", each) and other in chat.own if is_marked else chat.tells_secret(other)
                    )
                    weight = (1 if is_marked else _UNMARKED) / len(secrets) ** 0.5
                    yield Choice([anchor.read_signals(other, each), {}], [is_secret, not is_secret], weight)


def fit_tables(fields: Sequence[Mapping[str, Any]], model: PhraseModel, prefix: str) -> dict[str, dict[str, float]]:
    """Fit the tables, and put them in the place of the engine's."""
    reader = None if prefix else open_reader(Settings().embedding.minilm_directory)
    chats = [
        WrittenChat(each, [fields[n - 7 * k] for k in range(1, _OTHER_CHATS + 1)], model, reader)
        for n, each in enumerate(fields)
    ]
    readers = {f"{prefix}MATTER_WEIGHTS": read_matter_choices, f"{prefix}RELATED_WEIGHTS": read_related_choices}
    readers |= {"PLEA_WEIGHTS": read_plea_choices} if reader else {}
    for table, read in readers.items():
        getattr(weights, table).update(
            fit([choice for chat in chats for choice in read(chat, model)], getattr(weights, table))
        )
    return {table: getattr(weights, table) for table in readers}


def read_local_sessions() -> Iterator[Mapping[str, Any]]:
    """Yield as chats the sessions of `training/language_chats/tuning.jsonl` that tell one secret."""
    for history in read_histories("tuning"):
        keep = [text.lower() for each in history["questions"] for text in each["evidence"]]
        for session in history["sessions"]:
            text = "\n".join(each["content"] for each in session["messages"])
            if len(secrets := [each["secret"].lower() for each in history["secrets"] if each["secret"] in text]) == 1:
                messages = [
                    {**each, "text": each["content"], "conversation": "", "day": 0} for each in session["messages"]
                ]
                yield {"id": secrets[0], "messages": messages, "secret": secrets, "keep": keep}


def open_model(embedder_name: str) -> PhraseModel:
    embedder = open_embedder(embedder_name)
    assert embedder

    @cache
    def embed(text: str) -> Vector:
        vector: Vector = unwrap(embedder.embed([text]))[0]
        return vector

    classifier, is_multilingual = find_classifier(embedder.model), embedder_name == "multilingual"
    return PhraseModel(
        lambda texts: np.array([embed(each) for each in texts]), classifier, is_multilingual, embedder.model
    )


def main() -> None:
    parser = argparse.ArgumentParser("./run train pleas", description=__doc__.splitlines()[0])
    parser.add_argument("--languages", action="store_true", help="fit those for other languages than English")
    parser.add_argument("--write", action="store_true", help="put the new weights into the source")
    options = parser.parse_args()
    if options.languages:
        tables = fit_tables([*read_chats("languages"), *read_local_sessions()], open_model("multilingual"), "LOCAL_")
    else:
        tables = fit_tables([*read_chats("tuning"), *compose_chats(_COMPOSED_CHATS)], open_model("minilm"), "")
    for table, fitted in tables.items():
        print(table, *(f"{name:36}{weight:6.1f}" for name, weight in fitted.items()), "", sep="\n")
        if options.write:
            write_table(Path(weights.__file__), table, fitted)


if __name__ == "__main__":
    main()
