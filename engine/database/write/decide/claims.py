"""Refuse claims from anybody but consolidation, which applies them to typed nodes with its own rights."""

from collections.abc import Sequence

from engine.database.write.decide.decision import DecisionView
from engine.model.claim_values import fits, parse_value
from engine.model.claims import OBJECT, SUBJECT, Statement, is_claim, read_claim
from engine.model.events import Event, ItemRecorded, RelationRecorded
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import CLAIM_KIND
from memql.catalog.type_constraints import PropertyConstraint, TypeConstraints
from memql.errors import conflict, forbidden

_LINK_KINDS = (SUBJECT, OBJECT, "DERIVED_FROM")


def check_claims(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Raise `RefusedError` if the events write a claim or one of its links. People may only forget or confirm them."""
    if principal.id == CONSOLIDATION_ID:
        return
    for event in events:
        if type(event) is ItemRecorded:
            is_claim_version = event.kind == CLAIM_KIND and view.catalog.is_built_in(event.kind, event.id)
            is_forged = is_claim_version and not _confirms(view, event)
            if is_claim_version and not is_forged:
                _check_values(view.catalog.types, read_claim(view.item_by_root(event.root)).statement)
        elif type(event) is RelationRecorded and event.kind in _LINK_KINDS and event.source < view.next_dense:
            is_forged = is_claim(view.item_by_root(event.source))
        else:
            continue
        if is_forged:
            message = f"only a language model's reading of a text writes a `{CLAIM_KIND}`"
            raise RefusedError(forbidden("FORBIDDEN", message, "", "correct the node, or forget the claim"))


def _check_values(types: TypeConstraints, statement: Statement) -> None:
    """Refuse to confirm a claim whose value doesn't fit its field: it would leave Review, and fill nothing."""
    misfits: list[PropertyConstraint] = []
    if statement.category == "relation":
        texts = statement.read_details()
        labels = {statement.subject.label, statement.other.label if statement.other else ""}
        relations = (
            it for it in types.by_relation_type.get(statement.property, ()) if {it.source, it.target} == labels
        )
        fields = (field for relation in relations for field in relation.properties if field.name in texts)
        misfits += (field for field in fields if parse_value(field, texts[field.name]) is None)
    elif statement.value is not None and (type_ := types.by_label.get(statement.subject.label)):
        fields = (field for field in type_.properties if field.name == statement.property)
        misfits += (field for field in fields if not fits(field, statement.value))

    if misfits:
        message = f"the value of this claim doesn't fit `{misfits[0].field}`"
        hint = "change the type and accept it again, or reject it and correct the node"
        raise RefusedError(conflict("TYPE_VIOLATION", message, misfits[0].field, hint))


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
