"""Let the language model settle the pairs that consolidation left in doubt, in batches of one owner and domain.

These are possibly outdated facts, and its open proposals to replace a fact or to merge two entities.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np
import structlog

from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal, read_input, write_once
from engine.memory.lifecycle.proposals.verdicts import (
    Verdict,
    find_memory,
    is_applied,
    is_open,
    plan_ending,
    plan_merge,
    verdict_key,
    write_verdict,
)
from engine.memory.lifecycle.reading_progress import find_lock_keys, is_read
from engine.memory.lifecycle.runs import count_results
from engine.memory.llm.arbiter import Pair, PairVerdict, describe_item, judge_pairs
from engine.memory.llm.background import Background, KnownFact
from engine.memory.llm.evidence import Evidence
from engine.memory.llm.excerpts import Excerpt
from engine.memory.llm.model_extractor import ModelFactExtractor
from engine.memory.llm.reply_reader import clean_reason
from engine.model.commands import Command, FoldState, RetireItem, RetireRelation, SupersedeItem
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import NEVER, ItemState, RelationState
from engine.openai_api.failure import Failure
from engine.runtime.refusals import RefusedError, unwrap
from engine.text.event_text import clean_content
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY
from memql.errors import Problem

log = structlog.get_logger(__name__)

MAX_PAIRS = 16
"""Pairs in one call."""
_CHARACTERS_BEFORE, _MAX_CHARACTERS = 300, 1_000
"""The part of a long message that is shown: what precedes the sentence, and all of it."""
_NO_REASON = "The model's reason is left out, since it names what isn't in these texts."
_KINDS = {"contradiction": "Fact", "alias": "Entity"}
"""What the proposals of each category are about."""


@dataclass(frozen=True, slots=True)
class DoubtfulPair:
    """`event` may end the fact `old`, perhaps with `new`; or the entity `new` may be `old`. `start` is where the
    sentence begins. `link` and `proposal` are the ids of what records the doubt."""

    old: ItemState
    new: ItemState | None
    event: ItemState
    start: int
    link: str | None = None
    proposal: str | None = None

    @property
    def key(self) -> str:
        return verdict_key(self.old, self.new, self.event)


class Arbitration:
    """The pairs of one tenant that wait for a verdict. One that gets no valid verdict stays as it is, and is asked
    about again when the tenant is next opened. A pair waits until the model has read its message, which ends
    most doubts."""

    def __init__(self, context: StepContext) -> None:
        self._context = context
        self._position = 0
        """The pairs up to this position were asked about."""
        self._finished_keys: set[str] = set()
        self._max_pairs = MAX_PAIRS
        self._deferred: dict[int, int] = {}
        """For the roots of events that the model has yet to read, the position after which their pairs are."""

    def settle_batch(self) -> bool:
        """Settle the next pairs, and return whether there were any. Raise `RefusedError` if they have to wait."""
        context, extractor = self._context, self._context.extractor
        if context.state.is_closing or not isinstance(extractor, ModelFactExtractor):
            return False
        pairs = self._read_batch()
        if not pairs:
            return False
        with context.tenant.model_locks.hold(find_lock_keys(context.tenant.columns, [pairs[0].event.root])):
            # A reading that held the lock may have settled them.
            pairs = [pair for pair in self._read_batch() if _find_scope(pair) == _find_scope(pairs[0])]
            if pairs and not context.state.is_closing:
                self._settle(extractor, pairs)
        return True

    def _settle(self, extractor: ModelFactExtractor, pairs: list[DoubtfulPair]) -> None:
        context = self._context
        budget = extractor.create_budget()
        replies = judge_pairs(extractor.model, list(map(_describe_pair, pairs)), budget)
        if isinstance(replies, Failure) and not replies.is_text_fault:
            raise RefusedError(replies.refusal)
        if counts := count_results(context, Batch((), usage=budget.usage), event_count=0, memory_count=0):
            unwrap(context.tenant.write_sync(FoldState(items=counts), WORKER))
        if isinstance(replies, Failure) and len(pairs) > 1:  # One text may be the cause.
            self._max_pairs = len(pairs) // 2
            return
        for pair, reply in zip(pairs, [None] if isinstance(replies, Failure) else replies, strict=True):
            if not (reply and _settle_pair(context, pair, reply)):
                log.warning("pair not settled", id=pair.old.id, message_id=pair.event.id)
            self._finished_keys.add(pair.key)

    def _read_batch(self) -> list[DoubtfulPair]:
        """Return the oldest pairs of one owner and domain that have no verdict."""
        context, columns = self._context, self._context.tenant.columns
        for event in [event for event in self._deferred if is_read(columns, event)]:
            self._position = min(self._position, self._deferred.pop(event))
        with context.read_view() as view:
            context.state.update_run(view)
            pairs = read_doubtful_pairs(context.tenant, view, self._position)
            pairs = [each for each in pairs if each.key not in self._finished_keys and _is_quotable(view, each.event)]
            judged_keys = {pair.key for pair in pairs if find_proposal(view, pair.old.owner, pair.key)}
            position = view.position
        for pair in pairs:
            if pair.proposal and pair.key in judged_keys:  # Nobody should have to decide it twice.
                write_once(context, RetireItem(id=pair.proposal))
            if not is_read(columns, pair.event.root):
                self._deferred.setdefault(pair.event.root, self._position)
        pairs = [pair for pair in pairs if pair.key not in judged_keys and pair.event.root not in self._deferred]
        if not pairs:
            self._position, self._max_pairs = position, MAX_PAIRS
            if not self._deferred:  # Otherwise the position goes back, to pairs that were asked about too.
                self._finished_keys.clear()
            return []
        return [pair for pair in pairs if _find_scope(pair) == _find_scope(pairs[0])][: self._max_pairs]


def _find_scope(pair: DoubtfulPair) -> tuple[str, str]:
    return pair.old.owner, pair.old.domain


def _is_quotable(view: ReadView, event: ItemState) -> bool:
    """Return whether the memory of an event is as it was made: neither corrected, forgotten nor erased."""
    memory = find_memory(view, event)
    return memory is not None and is_open(view, memory) and _read_text(memory) == clean_content(event).text


def _settle_pair(context: StepContext, pair: DoubtfulPair, reply: PairVerdict) -> bool:
    """Record a verdict and close its doubt. Return False if it is invalid, or the pair has changed meanwhile."""
    with context.read_view() as view:
        verdict = _plan_verdict(view, pair, reply) if _is_unchanged(view, pair) else None
    if verdict is None:
        return False
    steps: list[Command] = [RetireItem(id=pair.proposal, if_version=1)] if pair.proposal else []
    if pair.link and is_applied(context, verdict):
        steps.append(RetireRelation(id=pair.link))
    write_verdict(context, verdict, [step for step in steps if step != verdict.command])
    return True


def _is_unchanged(view: ReadView, pair: DoubtfulPair) -> bool:
    versions = [each.dense for each in (pair.old, pair.new, pair.event) if each]
    return bool(view.scope.visible_mask[versions].all()) and _is_quotable(view, pair.event)


def _plan_verdict(view: ReadView, pair: DoubtfulPair, reply: PairVerdict) -> Verdict | None:
    known = [KnownFact(each.id, _read_text(each), "", None) for each in (pair.old, pair.new) if each]
    evidence = Evidence([_find_excerpt(pair)], (), Background(known_facts=known))
    quotation, reason = evidence.find_quotation(reply.quote, 1), clean_reason(reply.reason)
    if isinstance(quotation, Problem) or not reason:
        return None
    command: Command | None = None
    doubt = ""
    if reply.verdict == "both_hold" or (reply.verdict == "same_as" and pair.new is None):
        command = RetireRelation(id=pair.link) if pair.link else RetireItem(id=pair.proposal, if_version=1)
    elif pair.new and (reply.verdict == "same_as" or (reply.verdict, pair.new.kind) == ("unsure", "Entity")):
        command, doubt = plan_merge(view, pair.old, pair.new)
    elif pair.old.kind == "Fact":
        command, doubt = plan_ending(view, pair.old, pair.new, pair.event), evidence.explain_doubt(quotation)
    if command is None:
        return None
    # A name from another pair would stay here after that one was erased.
    reason = reason if evidence.covers(reason, quotation) else _NO_REASON
    doubt = "is unsure" if reply.verdict == "unsure" else doubt
    return Verdict(command, pair.old, pair.new, pair.event, reason, [quotation.source], view.position, doubt)


def _describe_pair(pair: DoubtfulPair) -> Pair:
    old = describe_item(pair.old, _read_text(pair.old)[:_MAX_CHARACTERS])
    new = _read_text(pair.new)[:_MAX_CHARACTERS] if pair.new else None
    return Pair(pair.old.kind.lower(), old, new, describe_item(pair.event, _find_excerpt(pair).text))


def _find_excerpt(pair: DoubtfulPair) -> Excerpt:
    content = clean_content(pair.event)
    start = max(0, content.move(pair.start, pair.start + 1)[0] - _CHARACTERS_BEFORE)
    return Excerpt(pair.event, start, min(len(content.text), start + _MAX_CHARACTERS))


def _read_text(item: ItemState) -> str:
    return str(item.properties.get("text") or item.properties.get("name"))


def read_doubtful_pairs(tenant: TenantInterface, view: ReadView, after: int) -> list[DoubtfulPair]:
    """Return the pairs that were recorded after a position, in the order of their events. What a person has written or
    changed is left to people: the model's verdicts are carried out with the rights of consolidation."""
    pairs: dict[str, DoubtfulPair] = {}
    for position, pair in (*_read_links(view, after), *_read_proposals(view, after)):
        items = [each for each in (pair.old, pair.new, pair.event) if each]
        if len({(each.owner, each.domain) for each in items}) > 1 or not all(is_open(view, each) for each in items):
            continue
        record = tenant.record(position)
        if record and record.actor == CONSOLIDATION_ID and not record.is_copy:
            pairs[pair.key] = replace(pair, link=pair.link or pairs.get(pair.key, pair).link)
    return sorted(pairs.values(), key=lambda pair: (pair.event.valid_from, pair.event.root))


def _read_links(view: ReadView, after: int) -> Iterator[tuple[int, DoubtfulPair]]:
    column = view.adjacency.column
    rows = np.flatnonzero(column("kind") == view.scope.columns.codes.get(POSSIBLY_OUTDATED_BY, -1))
    born = column("born")[rows]
    for link in view.relations(rows[(after < born) & (born <= view.position) & (column("died")[rows] == NEVER)]):
        ends = view.last_known_items([link.source, link.target])
        if [end.kind for end in ends] == ["Fact", "Event"]:
            yield link.born, DoubtfulPair(ends[0], None, ends[1], _read_start(link), link=link.id)


def _read_proposals(view: ReadView, after: int) -> Iterator[tuple[int, DoubtfulPair]]:
    column = view.scope.columns.column
    versions = np.flatnonzero(view.scope.visible_of_kinds("Proposal"))
    for proposal in view.items(versions[(column("born")[versions] > after) & (column("version")[versions] == 1)]):
        kind = _KINDS.get(str(proposal.properties.get("category")))
        if kind is None or proposal.properties.get("command") != SupersedeItem.__name__:
            continue
        item, successor = (view.item(str(read_input(proposal).get(name))) for name in ("id", "by"))
        if not (item and successor and item.kind == successor.kind == kind):
            continue
        old, new = (item, successor) if kind == "Fact" else (successor, item)
        steps = view.expand([(new if kind == "Fact" else proposal).root], "out", ["DERIVED_FROM"])
        for link in view.relations(np.sort(steps.rows)):
            if events := [each for each in view.last_known_items([link.target]) if each.kind == "Event"]:
                yield proposal.born, DoubtfulPair(old, new, events[0], _read_start(link), proposal=proposal.id)
                break


def _read_start(link: RelationState) -> int:
    start = link.properties.get("start")
    return start if isinstance(start, int) else 0
