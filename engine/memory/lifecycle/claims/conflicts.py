"""Bring claims to Review: those that no check has confirmed, and those against what people have loaded or set."""

from collections.abc import Iterator, Mapping, Sequence

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.proposals.proposal_writer import find_proposal, to_input
from engine.memory.llm.findings import Source
from engine.memory.reads.stored_claims import ClaimLink
from engine.model.claims import Claim, Statement, has_ended, is_member
from engine.model.commands import Command, Propose, RetireItem, ReviseItem
from engine.model.state import ItemState
from memql.types.values import Value, to_plain_json

CONFLICT_CATEGORY = "claim"
DOUBTS: Mapping[str, str] = {
    "value": "the text doesn't confirm it",
    "name": "the text doesn't have that name",
    "ambiguous": "the name may mean an existing node, and this would create another",
    "taken": "another node has that name, which is unique, so rename that one first",
    "misfit": "the field doesn't allow that value, so change the type first, or correct the node",
}


def propose_change(
    view: ReadView, claim: Claim, command: Command, others: Sequence[Claim] = (), key: str = "", text: str = ""
) -> Iterator[Propose]:
    """Yield the proposal of a claim, unless it was made before. It goes with `others` too, whose values it has."""
    key = f"{claim.item.id}/{key}"
    if find_proposal(view, claim.item.owner, key) is None:
        yield Propose(
            text=text or f"A text disagrees about {_describe(claim.statement)}: “{claim.item.properties['sentence']}”",
            command=type(command).__name__,
            input=to_input(command),
            category=CONFLICT_CATEGORY,
            owner=claim.item.owner,
            domain=claim.item.domain,  # type: ignore[arg-type]
            external_key=key,
            links=tuple(Source(id_).create_link() for id_ in dict.fromkeys(each.item.id for each in (claim, *others))),
        )


def _describe(statement: Statement) -> str:
    subject = f"{statement.subject.label} {statement.subject.name}".strip()
    if statement.category == "relation":
        return f"a relation {statement.property} of {subject}"
    return f"the {statement.property} of {subject}" if statement.property else subject


def propose_confirmation(view: ReadView, claim: Claim) -> Iterator[Propose]:
    """Yield the proposal that a doubtful claim counts. It then follows its text like any other."""
    statement = claim.statement
    properties = claim.item.properties
    value = " ".join(
        str(to_plain_json(each)) for each in (statement.value, statement.details) if each not in (None, "")
    )

    if statement.category == "name":
        matter = f"a new {statement.subject.label} {value}"
    else:
        ends = statement.negated or statement.category == "end"
        matter = f"{'the end of ' * ends}{value and f'{value} as '}{_describe(statement)}"
    text = f"The model has read {matter}, but {DOUBTS[str(properties['doubt'])]}: “{properties['sentence']}”"

    confirmation = ReviseItem(id=claim.item.id, set={"subject_key": properties["pending_key"]})
    return propose_change(view, claim, confirmation, key="doubt", text=text)


def propose_values(view: ReadView, node: ItemState, links: Sequence[ClaimLink]) -> Iterator[Propose]:
    """Yield the proposals for a node that exists. A person who has corrected a claim isn't asked about it again."""
    links = [link for link in links if not link.claim.item.retired]
    claims = [link.claim for link in links]
    if has_ended(claims):
        end = next(claim for claim in reversed(claims) if claim.statement.category == "end")
        yield from propose_change(view, end, RetireItem(id=node.id))

    overruled = [link for link in links if not link.is_applied and link.claim.statement.category in ("value", "member")]
    latest = {_name_slot(link.claim.statement): link for link in overruled}
    for claim in (link.claim for link in latest.values() if link.relation.version == 1):
        statement = claim.statement
        stored = node.properties.get(statement.property)
        if (value := _apply(statement, stored)) == stored:
            continue

        # A list is replaced whole, so it must not have changed by then.
        version = node.version if is_member(statement) else None
        others = [each for each in claims if is_member(statement) and each.statement.property == statement.property]
        change = ReviseItem(id=node.id, set={statement.property: value}, if_version=version)
        yield from propose_change(view, claim, change, others)


def _name_slot(statement: Statement) -> str:
    return repr((statement.property, statement.value if is_member(statement) else None))


def _apply(statement: Statement, stored: Value) -> Value:
    """Return the value of a property if the statement were accepted."""
    if not is_member(statement):
        if statement.negated:
            return None if statement.value in (None, stored) else stored
        is_same = isinstance(stored, str) and stored.casefold() == str(statement.value).casefold()
        return stored if is_same else statement.value

    members = stored if isinstance(stored, list) else []
    if statement.negated:
        return [member for member in members if member != statement.value] if statement.value in members else stored
    return stored if statement.value in members else [*members, statement.value]
