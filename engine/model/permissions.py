"""Whether a principal may create, change, delete or erase an item. Every door comes down to these functions."""

from collections.abc import Collection, Iterable

from engine.model.principal import ORGANIZATION_ID, Principal, is_principal_name
from engine.model.state import ItemState
from memql.catalog.access_rules import (
    NO_RULE,
    AccessRule,
    Operation,
    is_team_name,
    is_team_owner,
    to_team_name,
    to_team_owner,
)
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import WORK_KINDS
from memql.catalog.prompt_rules import PromptRules
from memql.catalog.type_constraints import NodeConstraint


def find_types(catalog: Catalog, kind: str, labels: Iterable[str]) -> list[NodeConstraint]:
    """Return the types of a node with this kind and these labels."""
    by_label = catalog.types.by_label
    if not by_label or not catalog.is_own_kind(kind):
        return []
    return [by_label[label] for label in (kind, *labels) if label in by_label]


def is_permitted(principal: Principal, item: ItemState, rule: AccessRule, operation: Operation) -> bool:
    """Return whether one rule permits an operation. If it is silent, the item's owner and domain decide."""
    if principal.writes_as_staff:
        return True
    if principal.admin:  # A partition's copier is one, and changes nothing of the organization.
        return principal.can_change(item.owner, item.domain)
    if not principal.can_read(item):
        return False

    audiences = rule.get_audiences(operation)
    if not audiences:
        return is_permitted_without_rule(principal, item.owner, item.domain)
    if principal.is_staff or ("team" in audiences and to_team_owner(rule.team) in principal.reach.team_owners):
        return True
    if principal.owns(item.owner):
        return "owner" in audiences or "user" in audiences
    # Nobody creates a node in another's name, or restores one.
    return "user" in audiences and operation != "create"


def is_permitted_without_rule(principal: Principal, owner: str, domain: str) -> bool:
    """Return whether a principal may change the items of this owner and domain that it reads."""
    # The staff may do what others may, and without a rule the members of a team only read.
    return principal.can_change(owner, domain) or (principal.is_staff and not is_team_owner(owner))


def may_delete(catalog: Catalog, principal: Principal, item: ItemState) -> bool:
    rules = [type_.access for type_ in find_types(catalog, item.kind, item.labels)] or [NO_RULE]
    return all(is_permitted(principal, item, rule, "delete") for rule in rules)


def may_erase(catalog: Catalog, principal: Principal, item: ItemState) -> bool:
    """An erasure is permanent, so the right to delete suffices only for one's own items."""
    return principal.has_erasure_right(item.owner) and may_delete(catalog, principal, item)


def find_default_owner(catalog: Catalog, principal: Principal, kind: str, labels: Iterable[str]) -> str:
    """Return the owner of a new node that names none."""
    teams = (type_.team for type_ in find_types(catalog, kind, labels) if type_.team)
    return next(map(to_team_owner, teams), principal.id)


def belongs_to_organization(catalog: Catalog, rules: PromptRules, kind: str, labels: Collection[str]) -> bool:
    """Return whether a shared node is nobody's own: no rule gives its author a right, and it stands for no user."""
    if not catalog.is_own_kind(kind):
        return kind in WORK_KINDS
    if any(type_.has_authors or type_.team for type_ in find_types(catalog, kind, labels)):
        return False
    return not any(node.user_property and node.name in (kind, *labels) for node in rules.summary.nodes)


def may_name_owner(principal: Principal, owner: str, kind: str = "", labels: Iterable[str] = ()) -> bool:
    """Return whether a principal would see a new item of this owner. The rules then say whether it may create it."""
    if is_team_owner(owner):
        return is_team_name(to_team_name(owner)) and principal.can_see(owner, "user")
    if principal.admin or principal.owns(owner) or (owner == ORGANIZATION_ID and principal.writes_as_staff):
        return True
    return is_principal_name(owner) and principal.reach.has_node(kind, labels)
