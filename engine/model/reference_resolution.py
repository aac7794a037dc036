"""Find the item that a reference names. All commands and reads follow the same rules:

- A key without an owner names an item of the caller, or of the owner of the new item that contains the reference.
- An item of another principal needs its owner in the reference or, if the organization shares it, that domain.
- Entities are a common vocabulary: if the owner has none with that name, the organization's is used.
- If several items qualify, or only items of other owners, the reference is refused, with a list of them. But
  where a stream is expected, the organization's documents don't count unless the reference has that domain.
"""

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from engine.model.documents import read_document_details
from engine.model.item_names import NameQuery, normalize_name
from engine.model.key_scopes import holder_rank, scoped_key
from engine.model.principal import Principal
from engine.model.references import ItemReference
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, invalid

MAX_CHOICES = 5
"""Most items that a refusal lists."""
_ORGANIZATION = "organization"


class NamedItems(Protocol):
    """The items among which a reference is resolved."""

    @property
    def recorded_at(self) -> int:
        """The time of the reference: the names of entities that were replaced by then are free again."""
        ...

    def item(self, id_: str) -> ItemState | None: ...

    def items_named(self, query: NameQuery) -> list[ItemState]:
        """Return the items that match the query; there may be further ones."""
        ...


class ReferenceContext(NamedTuple):
    """What is known about an item from the field that names it: the kinds that it can have (empty: any), and the owner
    and the domain that are preferred if the reference has none.

    `place` is the field's path in the input. If `is_exact`, an entity is found only by its exact name. If `is_change`,
    the item will be changed, so one that the organization shares has to be named with its domain.
    """

    place: str
    kinds: tuple[str, ...] = ()
    owner: str = ""
    domain: str = ""
    is_exact: bool = False
    is_change: bool = False


def resolve_reference(
    items: NamedItems, reference: ItemReference, principal: Principal, context: ReferenceContext
) -> ItemState | None:
    """Return the item that a reference names, even if it is retired; None if there is none that the principal may see.

    Raise `RefusedError` if the reference does not determine one item.
    """
    if reference.key is None:
        item = items.item(reference.id or "")
        is_visible = item is not None and principal.can_read(item)
        return item if item and is_visible and item.kind in (context.kinds or (item.kind,)) else None
    if reference.kind and context.kinds and reference.kind not in context.kinds:
        message = f"{' or '.join(context.kinds)} is expected, not {reference.kind[:80]}"
        raise RefusedError(invalid("INVALID_VALUE", message, f"{context.place}.kind", "omit it"))
    kinds = (reference.kind,) if reference.kind else context.kinds
    owner = reference.owner or context.owner or principal.id

    def find(owners: frozenset[str] | None, *, includes_organization: bool) -> list[ItemState]:
        query = NameQuery(reference.key or "", kinds, owners, includes_organization)
        return [
            item for item in items.items_named(query)
            if principal.can_read(item) and item.domain == (reference.domain or item.domain)
            and _name_rank(item, query.name, context.is_exact) is not None
            and not (item.kind == "Entity" and (item.retired or item.valid_to <= items.recorded_at))
        ]  # fmt: skip

    matches = find(frozenset({owner}), includes_organization=False)
    if not matches and reference.owner is None:
        visible_owners = None if principal.admin else principal.owners | {principal.id}
        foreign_items = find(visible_owners, includes_organization=True)
        matches = [
            item for item in foreign_items
            if item.domain == _ORGANIZATION
            and (reference.domain == _ORGANIZATION or (item.kind == "Entity" and not context.is_change))
        ]  # fmt: skip
        # A page that somebody adds to the handbook must not take the name of everybody's next conversation.
        is_conversation = context.kinds == ("Stream",)
        foreign_items = [
            item for item in foreign_items if not (item.retired or (is_conversation and _is_shared_document(item)))
        ]
        if not matches and foreign_items:
            message = f"`{reference.text}` is not an item of `{owner}`, but of another owner"
            hint = _choice_hint("its owner, even if it is you", foreign_items)
            raise RefusedError(conflict("OTHER_OWNER", message, context.place, hint))
    matches = _best_matches(_without_former_holders(matches, reference.key), reference.key, context)
    if len(matches) > 1:
        message = f"`{reference.text}` is the name of several items"
        hint = _choice_hint("an owner, domain or kind", matches)
        raise RefusedError(conflict("AMBIGUOUS", message, context.place, hint))
    return matches[0] if matches else None


def _is_shared_document(stream: ItemState) -> bool:
    return stream.domain == _ORGANIZATION and bool(read_document_details(stream))


def _without_former_holders(items: Sequence[ItemState], key: str) -> list[ItemState]:
    """Return the items without those whose external key has passed to another one of them."""
    if len(items) < 2:
        return list(items)
    # Items whose owners are hidden may have different ones, so none takes the key of another.
    holders = {
        scoped_key(item) if item.owner and item.properties.get("external_key") == key else item.root: item
        for item in sorted(items, key=holder_rank)
    }
    return sorted(holders.values(), key=lambda item: item.root)


def _best_matches(items: Sequence[ItemState], name: str, context: ReferenceContext) -> list[ItemState]:
    """Return the items that the name fits best. Retired items only count if there are no current ones."""
    ranked = [
        ((item.retired, _name_rank(item, name, context.is_exact) or 0, item.domain != context.domain), item)
        for item in items
    ]
    best_rank = min((rank for rank, _ in ranked), default=None)
    return [item for rank, item in ranked if rank == best_rank]


def _name_rank(item: ItemState, name: str, is_exact: bool) -> int | None:
    """Return how well a name fits: 0 for an external key or the exact name, 1 for the name in another case, 2 for an
    alias; None if the item does not have it."""
    own_name = item.properties.get("name") if item.kind == "Entity" else None
    if own_name == name or (item.properties.get("external_key") == name and not is_exact):
        return 0
    if is_exact or not isinstance(own_name, str):
        return None
    aliases = item.properties.get("aliases")
    names = [own_name, *(aliases if isinstance(aliases, list) else ())]
    normalized_names = [normalize_name(each) for each in names if isinstance(each, str)]
    normalized_name = normalize_name(name)
    return None if normalized_name not in normalized_names else min(normalized_names.index(normalized_name) + 1, 2)


def _choice_hint(fields: str, items: Sequence[ItemState]) -> str:
    choices = [f"{it.id} ({it.kind} of {it.owner or 'somebody else'}, {it.domain})" for it in items[:MAX_CHOICES]]
    more = f" and {len(items) - MAX_CHOICES} more" if len(items) > MAX_CHOICES else ""
    return f"add {fields}, or use one of these ids: {', '.join(choices)}{more}"
