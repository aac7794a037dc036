"""The data that a decision may read (`DecisionView`), and the resulting `Decision`."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal, Protocol

from engine.limits import Limits
from engine.model.events import Event, ItemRecorded, Vector
from engine.model.grant import GrantResponse
from engine.model.item_names import NameQuery
from engine.model.permissions import may_name_owner
from engine.model.principal import Principal
from engine.model.record_format import Record, SkippedEvent
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.retained_items import Retention
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from engine.text.annotation import keep_annotation
from memql.catalog.access_rules import TEAM_NAME_RULE, is_team_owner, to_team_name
from memql.catalog.catalog import Catalog
from memql.errors import Refusal, not_found


class DecisionView(Protocol):
    """The tenant's state when the next record is decided, including earlier commands of the same group."""

    recorded_at: int
    """The time at which the decided events are recorded, in microseconds."""
    catalog: Catalog
    limits: Limits
    next_dense: int
    next_row: int

    def generate_id(self, prefix: str) -> str:
        """Return a new public id that starts with `prefix`."""
        ...

    def item(self, id_: str) -> ItemState | None: ...

    def item_by_root(self, root: int) -> ItemState: ...

    def relation(self, id_: str) -> RelationState | None: ...

    def root_by_key(self, scope: str, key: str) -> int:
        """Return the root of the item with that external key in `scope`, or 0."""
        ...

    def items_named(self, query: NameQuery) -> list[ItemState]:
        """Return the items that have or had that name, in their newest versions."""
        ...

    def vector(self, item: ItemState) -> Vector | None: ...

    def content_positions(self, root: int) -> tuple[int, ...]:
        """Return the positions of the records that hold content of the item."""
        ...

    def recorded_versions(self, root: int) -> list[ItemState]:
        """Return the versions of an item that earlier records hold, oldest first."""
        ...

    def versions(self, dense_ids: Sequence[int]) -> Mapping[int, ItemState]:
        """Return versions that earlier records hold, by their dense ids."""
        ...

    def records_after(self, position: int) -> Iterator[Record]:
        """Yield the records after a position, in their order."""
        ...

    def are_current(self, versions: Sequence[int]) -> bool:
        """Return whether no record has ended or erased one of these committed versions."""
        ...

    def record(self, position: int) -> Record: ...

    def stream_items(self, stream: int, last: int = 0) -> list[int]:
        """Return the roots of the events and answers of the stream with that root, also of retired ones. With
        `last`, those before that many versions may be left out."""
        ...

    def ended_events(self, stream: int) -> list[int]:
        """Return the roots of the events of a stream that committed records have retired or erased."""
        ...

    def state_values(self, name: str) -> Mapping[int, float]:
        """Return the committed state values with a name, by root."""
        ...

    def current_neighbours(
        self, kind: str, root: int, direction: Literal["out", "in"] = "out"
    ) -> list[tuple[int, int]]:
        """Return the current relations of that kind from an item, or to it, each by its row and the root of its other
        end."""
        ...

    def relations_at(self, root: int) -> list[RelationState]:
        """Return the current relations that start or end at an item."""
        ...

    def is_granted(self, version: ItemState, principal: Principal) -> bool:
        """Return whether a committed grant lets the principal read this version of another owner."""
        ...

    def is_withheld(self, answer: ItemState, principal: Principal) -> bool:
        """Return whether an answer was given an item that the principal may no longer read."""
        ...

    def find_responses(self, response: GrantResponse) -> set[int]:
        """Return the roots of the items with this response. Some may have been changed or retired since."""
        ...

    def count_grants(self, owner: str) -> int:
        """Return the number of an owner's committed grants that are in force."""
        ...


def neighbours(view: DecisionView, kind: str, root: int, direction: Literal["out", "in"] = "out") -> list[int]:
    """Return the roots at the other ends of the current relations of that kind from an item, or to it."""
    return [end for _, end in view.current_neighbours(kind, root, direction)]


@dataclass(frozen=True, slots=True)
class Decision:
    """The events to record and the ids to return to the caller. Without events, the command changes nothing."""

    events: tuple[Event, ...]
    ids: tuple[str, ...] = ()
    skipped_events: tuple[SkippedEvent, ...] = ()
    byte_size: int = 0
    """What the events count towards the budget of their request, once the committer has measured them."""
    retained: Mapping[int, Retention] | None = None
    """What an erasure leaves, by root."""


def create_version(view: DecisionView, item: ItemState, vector: Vector | None, **changes: Any) -> ItemRecorded:
    """Return the next version of an item, with the vector of its text. It differs from the current one in `changes`,
    which are fields of `ItemRecorded`."""
    fields: dict[str, Any] = {
        "dense": view.next_dense, "valid_from": item.valid_from, "valid_to": item.valid_to, "labels": item.labels,
        "properties": item.properties, **changes,
    }  # fmt: skip
    fields["properties"] = keep_annotation(item.properties, fields["properties"])
    return ItemRecorded(
        id=item.id, root=item.root, version=item.version + 1, previous=item.dense, kind=item.kind, owner=item.owner,
        domain=item.domain, stream=item.stream, vector=vector, **fields,
    )  # fmt: skip


def find_owner(owner: str | None, principal: Principal, place: str) -> str:
    """Return the owner of a new item: the requested one, for whom the principal must act, or the principal."""
    if owner is None or may_name_owner(principal, owner):
        return owner or principal.id
    if is_team_owner(owner):
        hint = f"only services and administrators write for any team; {TEAM_NAME_RULE}"
        raise RefusedError(not_found("team", to_team_name(owner), place, hint))
    hint = "only an administrator may name any owner; use such a key, or make the request as this owner"
    raise RefusedError(not_found("owner", owner, place, hint))


def require_item(
    view: DecisionView, reference: ItemReference, principal: Principal, context: ReferenceContext, noun: str = "item"
) -> ItemState:
    """Return the item that a reference names. Raise `RefusedError` if the principal sees none."""
    if (item := resolve_reference(view, reference, principal, context)) is None:
        raise RefusedError(not_found(noun, reference.text, context.place))
    return item


def may_read(view: DecisionView, version: ItemState, principal: Principal) -> bool:
    return principal.can_read(version) or view.is_granted(version, principal)


def with_step_number(refusal: Refusal, number: int) -> Refusal:
    """Return the refusal of a step with its number in the place of each problem."""
    problems = (replace(problem, place=f"steps[{number}].{problem.place}".rstrip(".")) for problem in refusal.problems)
    return replace(refusal, problems=tuple(problems))
