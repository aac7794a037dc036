"""Find the claims in some texts, call by call. If a call fails because of its sentences, they are read in halves."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from engine.memory.llm.claims.passages import Passage, PassageBuilder, Sentence, Text, count_characters
from engine.memory.llm.claims.prompt import ClaimsReply, KnownNode, create_prompt
from engine.memory.llm.claims.reply_reader import FoundClaim, Rejection, ReplyReader
from engine.memory.llm.language_model import Prompt
from engine.memory.llm.model_extractor import MIN_SPLIT_CHARACTERS, STALL_CODES, ModelFactExtractor
from engine.memory.llm.usage import UsageBudget
from engine.openai_api.failure import Failure
from engine.runtime.refusals import RefusedError
from engine.text.fact_extractor import ModelUsage
from memql.catalog.extraction_rules import ExtractedType

_REQUEST_SHARE = 0.5
"""Of `llm.request_characters`. A text about records has many more values than a chat has facts."""


@dataclass(slots=True)
class ClaimReading:
    """What the model has found in some sentences. `failed` are the texts of which it couldn't read all, and `dates`
    those that documents give themselves, by their streams."""

    first_event: str
    claims: list[FoundClaim] = field(default_factory=list)
    rejections: list[Rejection] = field(default_factory=list)
    failed: set[Text] = field(default_factory=set)
    dates: dict[int, datetime] = field(default_factory=dict)
    usage: ModelUsage = field(default_factory=ModelUsage)


class ClaimExtractor:
    """Reads some texts of one audience. Several threads may do so. `find_known` returns the nodes that a passage may
    mean."""

    def __init__(
        self,
        extractor: ModelFactExtractor,
        types: Sequence[ExtractedType],
        audience: str,
        texts: Sequence[Text],
        find_known: Callable[[Passage], Sequence[KnownNode]] = lambda _: (),
    ) -> None:
        self._extractor = extractor
        self._types = types
        self._audience = audience
        self._find_known = find_known

        options = extractor.model.options
        self._passages = PassageBuilder(texts, options.context_characters)
        self.groups = self._passages.group(measure_call(extractor))
        """The sentences of each call, if none fails."""

    def list_prompts(self) -> Iterator[Prompt[ClaimsReply]]:
        """Yield the prompts of these calls, without known nodes."""
        for group in self.groups:
            yield create_prompt(self._types, self._audience, self._passages.build(group), ())

    def read(self, group: Sequence[Sentence]) -> ClaimReading:
        """Read one of the groups. Raise `RefusedError` if it has to wait for the model."""
        reading = ClaimReading(group[0].parent.event.id)
        budget = self._extractor.create_budget()
        queue = deque([group])
        while queue:
            sentences = queue.popleft()
            failure = self._read_sentences(sentences, budget, reading)
            if failure is None:
                continue

            if failure.is_text_fault and _can_split(sentences) and failure.problem.code != "LLM_LIMIT":
                middle = len(sentences) // 2
                queue.extendleft((sentences[middle:], sentences[:middle]))
            elif failure.is_text_fault and failure.problem.code not in STALL_CODES:
                reading.failed.update(sentence.parent for sentence in sentences)
                reading.rejections.append(Rejection("unread", str(failure.problem)))
            else:
                raise RefusedError(failure.refusal)
        reading.usage = budget.usage
        return reading

    def _read_sentences(self, new: Sequence[Sentence], budget: UsageBudget, reading: ClaimReading) -> Failure | None:
        passage = self._passages.build(new)
        known = self._find_known(passage)
        prompt = replace(create_prompt(self._types, self._audience, passage, known), can_be_split=_can_split(new))
        reply = self._extractor.model.complete(prompt, budget)
        if not isinstance(reply, ClaimsReply):
            return reply

        reader = ReplyReader(self._types, self._audience, passage, known)
        reading.claims += reader.read(reply)
        reading.rejections += reader.rejections
        reading.dates |= reader.dates
        return None


def measure_call(extractor: ModelFactExtractor) -> int:
    """Return how many characters one call reads."""
    return int(extractor.model.options.request_characters * _REQUEST_SHARE)


def _can_split(sentences: Sequence[Sentence]) -> bool:
    """One text never costs the claims of another."""
    is_long = len(sentences) > 1 and count_characters(sentences) > MIN_SPLIT_CHARACTERS
    return is_long or sentences[0].parent is not sentences[-1].parent
