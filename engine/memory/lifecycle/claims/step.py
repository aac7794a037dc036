"""The step of consolidation that has a language model read events for claims, and records these.

`CLAIMS_STATE` says for which types an event was read. So no text is paid for twice, whatever derives from it again.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import partial

import structlog

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext, write_state
from engine.memory.lifecycle.claims.known_nodes import find_known_nodes
from engine.memory.lifecycle.claims.texts import TextSelector
from engine.memory.lifecycle.ignored_sentences import locate_spans
from engine.memory.lifecycle.proposals.proposal_writer import write_once, write_planned
from engine.memory.llm.claims.extractor import ClaimExtractor
from engine.memory.llm.claims.passages import Passage, Text
from engine.memory.llm.claims.prompt import KnownNode
from engine.memory.llm.claims.reply_reader import FoundClaim
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.reads.overrides import is_forgotten
from engine.memory.reads.stored_claims import list_derived_claims, list_own_claims
from engine.model.claims import read_claim
from engine.model.commands import (
    IGNORED_REASON,
    MODEL_READING_REASON,
    REREAD_STATEMENT,
    SETTINGS_STATEMENT,
    AddItem,
    Command,
    Curate,
    RetireItem,
    StateInput,
)
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.text.label_matching import overlaps
from memql.catalog.catalog import CLAIM_KIND, CLAIMS_STATE
from memql.catalog.extraction_rules import ExtractedType, find_audience, select_types
from memql.types.values import instant

log = structlog.get_logger(__name__)

CLAIMS_STATEMENT = "recordClaims"
_FILLING_SECONDS = 10


def read_claims(context: StepContext, dense_ids: Sequence[int]) -> Batch:
    """Read those of a segment's events that the present types haven't been filled from. Return a batch with only the
    counts. Raise `RefusedError` if they have to wait for the model."""
    results = Batch(())
    extractor = context.extractor
    rules = context.tenant.prompt_rules.extraction
    if not isinstance(extractor, ModelFactExtractor) or not any(type_.may_update for type_ in rules.values()):
        return results

    with context.read_view() as view:
        by_audience = defaultdict(list)
        for event in view.items(dense_ids):
            by_audience[find_audience(event.owner, event.domain)].append(event)
    for audience, events in by_audience.items():
        if types := select_types(rules, audience):
            _AudienceReader(context, types, audience, results).read(extractor, events)
    return results


class _AudienceReader:
    def __init__(self, context: StepContext, types: Sequence[ExtractedType], audience: str, results: Batch) -> None:
        self._context = context
        self._types = types
        self._audience = audience
        self._results = results

    def read(self, extractor: ModelFactExtractor, events: list[ItemState]) -> None:
        with self._context.read_view() as view:
            selector = TextSelector(view, self._types, self._audience)
            if is_section(events[0]):
                events = events + selector.list_orphaned_sections(events[0].stream)
            digests = selector.select_unread(events)
            texts = selector.read_texts([event for event in events if event.id in digests])

        claim_extractor = ClaimExtractor(extractor, self._types, self._audience, texts, self._find_known)
        claims: defaultdict[Text, list[FoundClaim]] = defaultdict(list)
        failed: set[Text] = set()
        groups = claim_extractor.groups
        for number, group in enumerate(groups):
            reading = claim_extractor.read(group)
            self._results.usage += reading.usage
            self._results.rejections.update(rejection.reason for rejection in reading.rejections)
            for rejection in dict.fromkeys(reading.rejections):
                log.warning("claim not recorded", id=group[0].parent.event.id, problem=rejection.message)

            failed |= reading.failed
            for claim in reading.claims:
                claims[claim.sentence.parent].append(claim)

            # What is paid for is recorded at once. A long text goes on in the next group.
            unfinished = groups[number + 1][0].parent if number + 1 < len(groups) else None
            finished = [text for text in dict.fromkeys(each.parent for each in group) if text is not unfinished]
            for text in finished:
                self._record(text.event, claims.pop(text, []), is_complete=text not in failed)
            self._mark({text.event.id: digests[text.event.id] for text in finished if text not in failed})

        self._mark({text.event.id: digests[text.event.id] for text in texts if text.is_read and not text.sentences})

    def _mark(self, digests: Mapping[str, int]) -> None:
        write_state(
            self._context.tenant, [StateInput(id=id_, set={CLAIMS_STATE: each}) for id_, each in digests.items()]
        )

    def _find_known(self, passage: Passage) -> Sequence[KnownNode]:
        """The nodes of earlier claims may take a moment."""
        self._context.tenant.wait_for_filling(_FILLING_SECONDS)
        with self._context.read_view() as view:
            return find_known_nodes(view, self._types, self._audience, passage)

    def _record(self, event: ItemState, found: Sequence[FoundClaim], *, is_complete: bool) -> None:
        """Make these the claims of an event. Those that a person has forgotten stay away."""
        with self._context.read_view() as view:
            stored = [item for item in list_own_claims(view, event.root) if not item.erased]
            kept = {_identify_stored(item): item for item in stored if not item.retired or is_forgotten(view, item)}
            position = view.position

        wanted = {(claim.statement, claim.sentence.text): claim for claim in found}
        additions = [_create_claim(event, claim) for key, claim in wanted.items() if key not in kept]
        outdated = [item for key, item in kept.items() if is_complete and key not in wanted and not item.retired]
        retirements = [RetireItem(id=item.id, echoes=False, reason=MODEL_READING_REASON) for item in outdated]

        def write(*steps: Command) -> bool:
            statement = REREAD_STATEMENT if retirements else CLAIMS_STATEMENT
            return bool(write_once(self._context, Curate(statement=statement, read_at=position, read=(), steps=steps)))

        if not (additions or retirements) or write(*additions, *retirements):
            self._results.claim_count += len(additions)
            return

        # A sentence was forgotten during the call, which must not cost the claims of the others.
        self._results.claim_count += sum(map(write, additions))
        for retirement in retirements:
            write(retirement)


def _identify_stored(item: ItemState) -> tuple[object, str]:
    return read_claim(item).statement, str(item.properties.get("sentence"))


def _create_claim(event: ItemState, claim: FoundClaim) -> AddItem:
    valid_from = instant(min(event.valid_from, event.recorded_at))
    return AddItem(
        kind=CLAIM_KIND,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=valid_from,
        properties={**claim.statement.to_properties(), "sentence": claim.sentence.text},
        links=tuple(sentence.source.create_link(valid_from) for sentence in (claim.sentence, *claim.other_sentences)),
    )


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
