"""The step of consolidation that has a language model read events for claims.

`CLAIMS_STATE` says for which types an event was read. So no text is paid for twice, whatever derives from it again.

Documents are read in rounds. All prompts of a round show the same graph, and its replies are recorded in the order of
the texts, so it doesn't matter which comes first. A document that needed the nodes of an earlier one in its round is
read again.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial

import structlog

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext, write_state
from engine.memory.lifecycle.claims.dates import find_date
from engine.memory.lifecycle.claims.known_nodes import find_known_nodes
from engine.memory.lifecycle.claims.recording import record_claims
from engine.memory.lifecycle.claims.round_things import RoundThings
from engine.memory.lifecycle.claims.texts import TextSelector
from engine.memory.lifecycle.ignored_sentences import locate_spans
from engine.memory.lifecycle.proposals.proposal_writer import write_planned
from engine.memory.llm.claims.extractor import ClaimExtractor, ClaimReading
from engine.memory.llm.claims.passages import Passage, Sentence, Text, split_streams
from engine.memory.llm.claims.prompt import KnownNode
from engine.memory.llm.claims.reply_reader import FoundClaim
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.reads.stored_claims import list_derived_claims
from engine.model.commands import IGNORED_REASON, SETTINGS_STATEMENT, Curate, RetireItem, StateInput
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.label_matching import overlaps
from memql.catalog.extraction_rules import ExtractedType, find_audience, select_types
from memql.catalog.kinds import CLAIM_KIND, CLAIMS_STATE

log = structlog.get_logger(__name__)

_FILLING_SECONDS = 10


def reads_claims(context: StepContext) -> bool:
    """Return whether the tenant has a language model, and types that texts fill."""
    rules = context.tenant.prompt_rules.extraction
    return isinstance(context.extractor, ModelFactExtractor) and any(type_.may_update for type_ in rules.values())


def read_claims(context: StepContext, dense_ids: Sequence[int], parallel_calls: int = 1) -> Batch:
    """Read those events that the present types haven't been filled from: a segment, or sections of one owner. Return a
    batch with only the counts. Raise `RefusedError` if they have to wait for the model."""
    results = Batch(())
    extractor = context.extractor
    if not (reads_claims(context) and isinstance(extractor, ModelFactExtractor)):
        return results

    with context.read_view() as view:
        by_audience = defaultdict(list)
        for event in view.items(dense_ids):
            by_audience[find_audience(event.owner, event.domain)].append(event)
    for audience, events in by_audience.items():
        if types := select_types(context.tenant.prompt_rules.extraction, audience):
            _AudienceReader(context, extractor, types, audience, events, results).read(parallel_calls)
    return results


class _AudienceReader:
    def __init__(
        self,
        context: StepContext,
        extractor: ModelFactExtractor,
        types: Sequence[ExtractedType],
        audience: str,
        events: Sequence[ItemState],
        results: Batch,
    ) -> None:
        self._context = context
        self._types = types
        self._audience = audience
        self._results = results

        with context.read_view() as view:
            selector = TextSelector(view, types, audience)
            documents = dict.fromkeys(event.stream for event in events if is_section(event))
            events = [*events, *(section for root in documents for section in selector.list_orphaned_sections(root))]
            self._digests = selector.select_unread(events)
            self._texts = selector.read_texts([event for event in events if event.id in self._digests])

        self._has_messages = not all(map(is_section, events))
        self._extractor = ClaimExtractor(extractor, types, audience, self._texts, self._find_known)
        self._claims: defaultdict[Text, list[FoundClaim]] = defaultdict(list)
        """Those of texts that go on in the next call."""
        self._failed: set[Text] = set()
        self._dates: dict[int, datetime] = {}

    def read(self, parallel_calls: int) -> None:
        size = 1 if self._has_messages else parallel_calls  # A message may correct the one before it.
        groups = self._extractor.groups
        for start in range(0, len(groups), size):
            self._read_round(groups[start : start + size])
        self._mark([text for text in self._texts if text.is_read and not text.sentences])

    def _read_round(self, groups: Sequence[Sequence[Sentence]]) -> None:
        self._wait_for_nodes()
        with ThreadPoolExecutor(len(groups), "claims") as pool:
            futures = [pool.submit(self._extractor.read, group) for group in groups]

        things = RoundThings(self._types)
        refusal: RefusedError | None = None
        interrupted: set[int] = set()
        for group, future in zip(groups, futures, strict=True):
            parts = split_streams(group)
            try:
                reading = self._count(future.result())
                # What is paid for is recorded, unless an earlier part of its document has to wait.
                while parts:
                    if parts[0][0].stream not in interrupted:
                        self._record(parts[0], reading, things)
                    parts.pop(0)
            except RefusedError as error:
                refusal = refusal or error
                interrupted.update(part[0].stream for part in parts)
        if refusal:
            raise refusal

    def _record(self, sentences: Sequence[Sentence], reading: ClaimReading, things: RoundThings) -> None:
        """Record what a reading has of the sentences of one conversation or document."""
        claims = [claim for claim in reading.claims if claim.sentence.stream == sentences[0].stream]
        if things.may_change(claims):
            self._wait_for_nodes()
            reading = self._count(self._extractor.read(sentences))
            claims = reading.claims
        things.add(claims)

        self._failed |= reading.failed
        self._dates = reading.dates | self._dates
        for claim in claims:
            self._claims[claim.sentence.parent].append(claim)

        finished = [each.parent for each in sentences if each == each.parent.sentences[-1]]
        for text in finished:
            date = find_date(text.event, self._dates.get(text.event.stream))
            own = self._claims.pop(text, [])
            is_complete = text not in self._failed
            self._results.claim_count += record_claims(self._context, text.event, own, date, is_complete=is_complete)
        self._mark([text for text in finished if text not in self._failed])

    def _count(self, reading: ClaimReading) -> ClaimReading:
        self._results.usage += reading.usage
        self._results.rejections.update(rejection.reason for rejection in reading.rejections)
        for message in dict.fromkeys(rejection.message for rejection in reading.rejections):
            log.warning("claim not recorded", id=reading.first_event, problem=message)
        return reading

    def _mark(self, texts: Sequence[Text]) -> None:
        marks = [StateInput(id=text.event.id, set={CLAIMS_STATE: self._digests[text.event.id]}) for text in texts]
        write_state(self._context.tenant, marks)

    def _wait_for_nodes(self) -> None:
        """The nodes of earlier claims may take a moment."""
        self._context.tenant.wait_for_filling(_FILLING_SECONDS)

    def _find_known(self, passage: Passage) -> Sequence[KnownNode]:
        with self._context.read_view() as view:
            return find_known_nodes(view, self._types, self._audience, passage)


def withdraw_ignored_claims(context: StepContext, batch: Batch) -> None:
    """Retire the claims from sentences that have become ignored or fiction. If that changes, they are read again."""
    if not batch.ignored or CLAIM_KIND not in context.tenant.columns.codes:
        return
    events = [event for event in batch.events if event.id in batch.ignored]
    withdrawn: set[str] = set()
    write_planned(context, partial(_plan_withdrawals, batch, events, withdrawn))
    write_state(context.tenant, [StateInput(id=id_, set={CLAIMS_STATE: 0}) for id_ in sorted(withdrawn)])


def _plan_withdrawals(
    batch: Batch, events: Sequence[ItemState], withdrawn: set[str], view: ReadView
) -> Iterator[Curate]:
    """Yield a command for each event with such claims, and add the events that state them to `withdrawn`."""
    for event in events:
        spans = locate_spans(event, batch.ignored[event.id])
        claims = {item.root: item for item in list_derived_claims(view, event.root) if not item.retired}
        links = view.relations(view.expand(list(claims), "out", ["DERIVED_FROM"]).rows)
        roots = {
            link.source
            for link in links
            if link.target == event.root and overlaps(link.properties.get("start"), link.properties.get("end"), spans)
        }
        if roots:
            sources = view.last_known_items({link.target for link in links if link.source in roots})
            withdrawn.update(source.id for source in sources)
            steps = tuple(RetireItem(id=claims[root].id, echoes=False, reason=IGNORED_REASON) for root in sorted(roots))
            yield Curate(statement=SETTINGS_STATEMENT, read_at=view.position, read=(), steps=steps)
