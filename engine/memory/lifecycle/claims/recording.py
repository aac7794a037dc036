"""Record the claims that a model has found in one event."""

from collections.abc import Sequence
from datetime import datetime

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.claims.erased_claims import remove_erased_claims
from engine.memory.lifecycle.proposals.proposal_writer import write_once
from engine.memory.llm.claims.reply_reader import FoundClaim
from engine.memory.reads.overrides import is_forgotten
from engine.memory.reads.stored_claims import list_own_claims, summarize_statement
from engine.model.claims import Claim, Statement, read_claim, sort_claims
from engine.model.commands import MODEL_READING_REASON, REREAD_STATEMENT, AddItem, Command, Curate, RetireItem
from engine.model.documents import is_section
from engine.model.state import ItemState
from memql.catalog.kinds import CLAIM_KIND, CLAIMS_STATE
from memql.types.values import Value, instant

CLAIMS_STATEMENT = "recordClaims"


def record_claims(
    context: StepContext, event: ItemState, found: Sequence[FoundClaim], date: datetime | None, *, is_complete: bool
) -> int:
    """Make these the claims of an event, and return how many are new. Those that a person has forgotten or erased stay
    away."""
    with context.read_view() as view:
        found = remove_erased_claims(view, event, found)
        stored = [read_claim(item) for item in list_own_claims(view, event.root) if not item.erased]
        forgotten = {_identify(claim) for claim in stored if claim.item.retired and is_forgotten(view, claim.item)}
        earlier = [*(_list_replaced_claims(view, event) if found else ()), *stored]
        position = view.position

    wanted = {(claim.statement, claim.sentence.text): claim for claim in found}
    current = [claim for claim in stored if not claim.item.retired]
    kept = [claim for claim in current if _is_up_to_date(claim, wanted.get(_identify(claim)), date)]
    settled = forgotten | set(map(_identify, kept))

    predecessors = {summarize_statement(claim.statement): claim for claim in sort_claims(earlier)}
    additions = [
        _create_claim(event, claim, date, predecessors.get(summarize_statement(claim.statement)))
        for key, claim in wanted.items()
        if key not in settled
    ]
    outdated = [claim for claim in current if claim not in kept and (is_complete or _identify(claim) in wanted)]
    retirements = [RetireItem(id=claim.item.id, echoes=False, reason=MODEL_READING_REASON) for claim in outdated]

    def write(*steps: Command) -> bool:
        statement = REREAD_STATEMENT if retirements else CLAIMS_STATEMENT
        return bool(write_once(context, Curate(statement=statement, read_at=position, read=(), steps=steps)))

    if not (additions or retirements) or write(*additions, *retirements):
        return len(additions)

    # A sentence was forgotten during the call, which must not cost the claims of the others.
    count = sum(map(write, additions))
    for retirement in retirements:
        write(retirement)
    return count


def _identify(claim: Claim) -> tuple[Statement, str]:
    return claim.statement, str(claim.item.properties.get("sentence"))


def _is_up_to_date(claim: Claim, found: FoundClaim | None, date: datetime | None) -> bool:
    is_confirmed_now = found is not None and claim.is_pending and not found.doubt
    return found is not None and claim.item.properties.get("dated") == date and not is_confirmed_now


def _list_replaced_claims(view: ReadView, event: ItemState) -> list[Claim]:
    """Return the claims of the sections in whose place a put has added this one. If these were replaced before they
    were read, return those of the sections before them too."""
    if not is_section(event):
        return []
    columns = view.scope.columns
    versions = columns.by_stream.find([event.stream], view.scope.count)
    events = versions[columns.are_of_kinds(versions, ["Event"])]
    born, died = (columns.column(name)[events] for name in ("born", "died"))

    claims: list[Claim] = []
    positions = {event.born}
    while positions:
        is_replaced = np.isin(died, list(positions))
        positions = set()
        for root, position in zip(
            columns.column("root")[events[is_replaced]].tolist(), born[is_replaced].tolist(), strict=True
        ):
            own = [item for item in list_own_claims(view, root) if not item.erased]
            claims += (read_claim(item) for item in own if item.died >= columns.column("died")[root])
            if not own and root not in columns.state.get(CLAIMS_STATE, {}):
                positions.add(position)
    return claims


def _create_claim(event: ItemState, found: FoundClaim, date: datetime | None, predecessor: Claim | None) -> AddItem:
    """A statement that survives an edit keeps its place among the others, and what a person has said about it."""
    told_at = instant(min(event.valid_from, event.recorded_at))
    properties: dict[str, Value] = {**found.statement.to_properties(), "sentence": found.sentence.text}
    if date:
        properties["dated"] = date
    if predecessor:
        properties["first_recorded_at"] = instant(predecessor.first_recorded_at)
    if found.doubt and (predecessor is None or predecessor.is_pending):
        properties["doubt"] = found.doubt
        properties["pending_key"] = properties.pop("subject_key")

    sources = [sentence.source for sentence in (found.sentence, *found.other_sentences)]
    return AddItem(
        kind=CLAIM_KIND,
        owner=event.owner,
        domain=event.domain,  # type: ignore[arg-type]
        valid_from=instant(predecessor.item.valid_from) if predecessor else told_at,
        properties=properties,
        links=tuple(source.create_link(told_at) for source in dict.fromkeys([*sources, *found.other_sources])),
    )
