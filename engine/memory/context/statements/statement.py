"""A statement as it is read from its sentence."""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from engine.memory.context.messages import Message, Sentence
from engine.text.labels.labels import Act, Subject

KINDS = Act.HEALTH, Act.INSTRUCTION, Act.DECISION, Act.TASTE, Act.ABOUT, Act.GOAL
SCOPED_KINDS = Act.INSTRUCTION, Act.DECISION
OTHER_TOPIC, GIVEN_UP = "other", "given_up"

type FindNeighbour = Callable[[Message, bool], Message | None]
"""Returns the message before one in its conversation, or with True the one after it."""


@dataclass(eq=False)
class Statement:
    """`kind` is one of `KINDS`, and `topic` a word such as `work` or `music`. `occasion` is the earlier request without
    which it can't be understood. `repeats` say the same."""

    sentence: Sentence
    kind: Act
    topic: str
    subjects: list[Subject]
    is_given_up: bool = False
    """Whether it only tells of the end of a taste."""
    occasion: Sentence | None = None
    repeats: list[Sentence] = field(default_factory=list)
    replaced_by: Sentence | None = None

    @property
    def tags(self) -> list[str]:
        return [self.kind.value, *(each.value for each in self.subjects), *[GIVEN_UP] * self.is_given_up]

    def has_any(self, labels: Collection[str]) -> bool:
        return any(tag in labels for tag in self.tags)
