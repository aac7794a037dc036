# Generated from context.py by tests/client/test_sync_modules.py. Do not edit.
"""Synchronous use of a context for a language model: its text, and the record of what the model has answered."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Unpack

from . import operations
from .answers import AnswerOptions, to_answer_input
from .connection_sync import Connection
from .context_lines import ContextLine, ExpectedLine, OmittedAlways
from .results import Hit, Profile


@dataclass(frozen=True, slots=True)
class Context:
    """What a language model should know for its next answer. `str(context)` is the text for its prompt; it is false
    if nothing is known."""

    text: str
    tokens: int
    """An estimate, which is usually more than a language model counts."""
    hits: tuple[Hit, ...] = field(repr=False)
    """The first has the number `[1]` in the text."""
    profile: Profile = field(repr=False)
    omitted_count: int = field(repr=False)
    """Number of hits for which there was no space."""
    notices: tuple[str, ...] = field(repr=False)
    """Notes of the server, such as why there are no hits."""
    question: str = field(repr=False)
    _given_items: list[Mapping[str, Any]] = field(repr=False, compare=False)
    _connection: Connection = field(repr=False, compare=False)
    lines: tuple[ContextLine, ...] = field(default=(), repr=False)
    """The numbered lines, each with why it is there. Only `explain` and `expected` load them."""
    expected: tuple[ExpectedLine, ...] = field(default=(), repr=False)
    """What became of the `expected` items, in their order."""
    state_text: str = field(default="", repr=False)
    """The part of the text that is computed: lists and sums, in lines such as `[S1]`. Only `explain` and `expected`
    load it."""
    omitted_always: tuple[OmittedAlways, ...] = field(default=(), repr=False)
    """The documents, pins and nodes that should be in every context, and didn't fit into this one whole."""

    @classmethod
    def parse(cls, context: Mapping[str, Any], question: str, connection: Connection) -> Context:
        hits, profile = tuple(map(Hit.parse, context["hits"])), Profile.parse(context["profile"])
        return cls(
            context["text"], context["tokens"], hits, profile, context["omittedCount"], tuple(context["notices"]),
            question, context["givenItems"], connection, tuple(map(ContextLine.parse, context.get("lines", ()))),
            tuple(map(ExpectedLine.parse, context.get("expected", ()))), context.get("stateText", ""),
            tuple(map(OmittedAlways.parse, context["omittedAlways"])),
        )  # fmt: skip

    @property
    def has_computed_lines(self) -> bool:
        """Whether the text has a list or a sum, in lines such as `[S1]`. It may then have no hits."""
        return any((item["label"] or "").startswith("S") for item in self._given_items)

    def answered(self, text: str, **options: Unpack[AnswerOptions]) -> str:
        """Record the `text` that the model has answered from this context, and return the ID of the answer. Citations
        such as `[2]` are read from the text.

        >>> context.answered("Try the risotto [2].", conversation="c1")

        The `options` are the key of its `conversation`, the agent as `author`, the name of its `model`, the
        `input_tokens` and `output_tokens` of the call, and your own `metadata`. This adds no message. Raise
        `ConflictError` if an item of the context was erased meanwhile.
        """
        fields = to_answer_input(text, self.question, self._given_items, options)
        receipt = (self._connection.execute(operations.RECORD_ANSWER, {"input": fields}))["result"]
        return str(receipt["ids"][0])

    def __str__(self) -> str:
        return self.text

    def __bool__(self) -> bool:
        return bool(self.text)
