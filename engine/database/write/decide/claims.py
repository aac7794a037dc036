"""Refuse claims from anybody but consolidation, which applies them to typed nodes with its own rights."""

from collections.abc import Sequence

from engine.database.write.decide.decision import DecisionView
from engine.model.claims import OBJECT, SUBJECT, is_claim
from engine.model.events import Event, ItemRecorded, RelationRecorded
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import CLAIM_KIND
from memql.errors import forbidden

_LINK_KINDS = (SUBJECT, OBJECT, "DERIVED_FROM")


def check_claims(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Raise `RefusedError` if the events write a claim or one of its links. People may only forget or confirm them."""
    if principal.id == CONSOLIDATION_ID:
        return
    for event in events:
        if type(event) is ItemRecorded:
            is_claim_version = event.kind == CLAIM_KIND and view.catalog.is_built_in(event.kind, event.id)
            is_forged = is_claim_version and not _confirms(view, event)
        elif type(event) is RelationRecorded and event.kind in _LINK_KINDS and event.source < view.next_dense:
            is_forged = is_claim(view.item_by_root(event.source))
        else:
            continue
        if is_forged:
            message = f"only a language model's reading of a text writes a `{CLAIM_KIND}`"
            raise RefusedError(forbidden("FORBIDDEN", message, "", "correct the node, or forget the claim"))


def _confirms(view: DecisionView, version: ItemRecorded) -> bool:
    """Return whether a version gives a doubtful claim its key, and changes nothing else."""
    if version.root >= view.next_dense:
        return False
    claim = view.item_by_root(version.root)
    place = claim.owner, claim.domain, claim.valid_from, claim.valid_to
    if claim.retired or place != (version.owner, version.domain, version.valid_from, version.valid_to):
        return False
    key = claim.properties.get("pending_key")
    return key is not None and dict(version.properties) == {**claim.properties, "subject_key": key}
