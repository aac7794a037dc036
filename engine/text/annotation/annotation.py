"""The labels of a message's sentences as they are meant in their conversation.

`training/corpus/work/README.md` defines the labels that are added here to those of `engine.text.labels`.
"""

from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum, auto

from engine.text.annotation.spans import MarkedSpan
from engine.text.labels.labels import LASTING, MIN_PROBABILITY, TASKS, Act

LIKELY, SURELY_MATERIAL = 0.5, 0.9
FROM_MODEL = "model"
"""The label of a sentence that a language model has read. Its facts then tell all that it states."""
_MIN_LASTING = 0.7
"""It is above `LIKELY`, since a wrong instruction would be in every prompt."""
_MIN_PERSONAL = 0.3
"""It is below `LIKELY`, since whatever is derived from a sentence needs further evidence, such as a parsed fact."""


class Attribution(StrEnum):
    """What a sentence is to its writer. Most are none of these, but a question, a request or a general remark."""

    SELF = auto()
    OTHER = auto()
    """It is about another real person."""
    MATERIAL = auto()
    """It is a text to work on, such as a paste or an exercise."""
    FICTION = auto()


_OWN_LABELS = (Attribution.SELF, Act.TO_DO, Act.APPOINTMENT, Act.AMOUNT)
"""By their definitions, these acts are the writer's own."""


class Duration(StrEnum):
    """What a sentence means for later messages."""

    LASTING = auto()
    """It is an instruction that holds in other conversations too."""
    ROLE_PLAY = "roleplay"
    ROLE_PLAY_END = "roleplay_end"


_TELLING_LABELS = (*LASTING, *TASKS, Act.AMOUNT, Act.FORGET, Duration.LASTING)
_MIN_CONCEIVABLY_PERSONAL = 0.1


def follow_role_play(state: Duration | None, *, begins: bool, ends: bool) -> Duration | None:
    """Return whether a role play goes on or has ended after a sentence; None if there has been none."""
    if begins and (not ends or state is not Duration.ROLE_PLAY):
        return Duration.ROLE_PLAY
    return Duration.ROLE_PLAY_END if ends else state


@dataclass(frozen=True, slots=True)
class SentenceAnnotation:
    """The probabilities of the labels for the characters from `start` to `end`. A label that is missing has 0.
    `spans` is None if nothing has looked for any."""

    start: int
    end: int
    probabilities: Mapping[str, float]
    spans: Sequence[MarkedSpan] | None = None

    def __getitem__(self, label: str) -> float:
        return self.probabilities.get(label, 0)

    def find_max(self, labels: Iterable[str]) -> float:
        """Return the probability of the likeliest of these labels."""
        return max(map(self.__getitem__, labels))

    @property
    def is_from_model(self) -> bool:
        return FROM_MODEL in self.probabilities

    @property
    def is_asserted(self) -> bool:
        """Whether these are the writer's own words, meant as said: neither material nor fiction."""
        return self[Attribution.MATERIAL] + self[Attribution.FICTION] < LIKELY

    @property
    def is_personal(self) -> bool:
        """Whether it sincerely tells something about the writer, or about somebody in their life."""
        is_likely = self[Attribution.SELF] + self[Attribution.OTHER] >= _MIN_PERSONAL
        return self.is_about_writer or (self.is_asserted and is_likely)

    @property
    def may_tell(self) -> bool:
        """Whether it may tell something about a person's life. If not, slower models needn't read it."""
        may_be_personal = self[Attribution.SELF] + self[Attribution.OTHER] >= _MIN_CONCEIVABLY_PERSONAL
        return may_be_personal or self.find_max(_TELLING_LABELS) >= MIN_PROBABILITY

    @property
    def is_about_writer(self) -> bool:
        return self.is_asserted and self.find_max(_OWN_LABELS) >= _MIN_PERSONAL

    @property
    def is_lasting_instruction(self) -> bool:
        return self.is_asserted and self[Duration.LASTING] >= _MIN_LASTING

    @property
    def source(self) -> Attribution | None:
        """Whether it is material or fiction; None if it is asserted."""
        return None if self.is_asserted else max(Attribution.MATERIAL, Attribution.FICTION, key=self.__getitem__)


@dataclass(frozen=True, slots=True)
class Annotation:
    """The sentences of a message, in order. `producer` is the name and version of what has read them.
    `role_play` says whether one goes on after the message, or has ended."""

    producer: str
    sentences: Sequence[SentenceAnnotation]
    role_play: Duration | None = None

    @property
    def has_spans(self) -> bool:
        """Whether its producer has looked for spans."""
        return all(each.spans is not None for each in self.sentences)

    def find(self, character: int) -> SentenceAnnotation | None:
        """Return the annotation that covers a character; None if there is none, as for a corrected sentence."""
        number = bisect_right(self.sentences, character, key=lambda sentence: sentence.end)
        return next((each for each in self.sentences[number : number + 1] if each.start <= character), None)
