"""Recorded answers, and the input that records one."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, TypedDict

from .messages import replace_surrogates
from .results import Item
from .variables import without_none

Feedback = Literal["helpful", "wrong"]


class AnswerOptions(TypedDict, total=False):
    """What else is known about an answer. `author` names the agent, `model` its language model."""

    conversation: str | None
    author: str | None
    model: str | None
    input_tokens: int | None
    output_tokens: int | None
    metadata: Mapping[str, Any] | None


def to_answer_input(
    text: str, question: str | None, given_items: Sequence[Mapping[str, Any]], options: AnswerOptions
) -> dict[str, Any]:
    if unknown := sorted(options.keys() - AnswerOptions.__optional_keys__):
        raise TypeError(f"an answer has no option {unknown[0]!r}")
    conversation = options.get("conversation")
    return without_none(
        content=replace_surrogates(text),
        question=question or None,
        givenItems=given_items,
        stream=None if conversation is None else {"key": conversation},
        author=options.get("author"),
        model=options.get("model"),
        inputTokens=options.get("input_tokens"),
        outputTokens=options.get("output_tokens"),
        metadata=options.get("metadata"),
    )


@dataclass(frozen=True, slots=True)
class AnswerSource:
    """An item on which an answer relied, in the version that it was given."""

    label: str | None
    """`2` for `[2]`."""
    item: Item
    change: str | None
    """`corrected`, `superseded` or `forgotten`, if that has happened since."""
    cited: bool = False
    """False if the answer cites nothing, and was only given the item."""


@dataclass(frozen=True, slots=True)
class AnswerQuery:
    """The query that the language model of `ask` has written."""

    text: str
    label: str
    """How the answer cites its rows: `S1` for `[S1]`."""
    rows: list[dict[str, Any]]
    """As the model got them, by the names of the columns. Times are ISO 8601 texts."""
    truncated: bool
    """Whether there were more rows."""

    @classmethod
    def parse(cls, query: Mapping[str, Any]) -> AnswerQuery:
        rows = [dict(zip(query["columns"], row, strict=True)) for row in query["rows"]]
        return cls(query["text"], query["label"], rows, query["truncated"])


@dataclass(frozen=True, slots=True)
class Answer:
    """What an agent has answered. `str(answer)` is its text."""

    id: str
    text: str
    question: str | None
    answered_at: datetime = field(repr=False)
    conversation: str | None = field(repr=False)
    feedback: Feedback | None = field(repr=False)
    sources: tuple[AnswerSource, ...] = field(repr=False)
    """What it cites; all that it was given, if it cites nothing."""
    query: AnswerQuery | None = field(default=None, repr=False)
    """The query from whose rows it was written, if there was one."""
    _is_outdated: bool = field(default=False, repr=False)

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Answer:
        sources = tuple(
            AnswerSource(
                each["label"], Item.parse(each["item"]), each["change"] and each["change"].lower(), each["cited"]
            )
            for each in node["givenItems"]
        )
        return cls(
            node["id"], node["content"] or "", node["question"], datetime.fromisoformat(node["validFrom"]),
            (node["stream"] or {}).get("externalKey"), node["feedback"] and node["feedback"].lower(), sources,
            node["executedQuery"] and AnswerQuery.parse(node["executedQuery"]), node["outdated"],
        )  # fmt: skip

    @property
    def is_outdated(self) -> bool:
        return self._is_outdated or any(source.change for source in self.sources)

    @property
    def cites_nothing(self) -> bool:
        """Whether its `sources` were only given to it, so that it may or may not have used them."""
        return not self.query and not any(source.cited for source in self.sources)

    def __str__(self) -> str:
        return self.text
