"""Read the retention rules of a tenant. Each forgets the items that its query returns.

Forgotten items keep their history, and `undo` brings them back, until a rule with a period of grace erases them. A rule
reads and forgets what its owner may see; one with `all_owners`, which only administrators can write, everything.
"""

from dataclasses import dataclass, replace

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.retention.templates import CAN_AGE
from engine.model.principal import RETENTION_ID, Principal
from engine.model.state import ItemState
from memql.catalog.kinds import RULE_KIND
from memql.catalog.tenant_settings import TenantSettings
from memql.types.values import iso

_NOTICE = "to be erased by"


@dataclass(frozen=True, slots=True)
class RetentionRule:
    id: str
    name: str
    query: str
    principal: Principal
    erase_after_days: int = 0
    """The period of grace between forgetting an item and erasing it; 0 if the rule only forgets."""

    @property
    def erasure_notice(self) -> str:
        """The end of the reason that the rule gives for forgetting an item."""
        return f" ({_NOTICE} {self.id})" if self.erase_after_days else ""

    @property
    def reason(self) -> str:
        """Why it forgets an item. Its name can't imitate a notice, or another rule would erase the item."""
        return f"retention rule: {self.name.replace(f'({_NOTICE}', f'[{_NOTICE}')}{self.erasure_notice}"


def read_rules(view: ReadView) -> list[RetentionRule]:
    """Return the rules that the principal of the view may see, the oldest first. For administrators, the default time
    to live is the last one."""
    rules = [_parse_rule(item) for item in view.items(view.scope.visible_of_kinds(RULE_KIND).nonzero()[0].tolist())]
    if view.catalog.settings.default_ttl_days and view.scope.principal.admin:
        rules.append(_create_ttl_rule(view.catalog.settings))
    return rules


def _create_ttl_rule(settings: TenantSettings) -> RetentionRule:
    """Return the time to live as a rule. A `validTo` on each write would not do: no insight is derived from events with
    an end. The memories of events follow those."""
    query = (
        f"MATCH (m:Event|Memory) WHERE m.recorded_at >= datetime('{iso(settings.ttl_since)}') "
        f"AND m.recorded_at < datetime() - duration({{days: {settings.default_ttl_days}}}) AND m.valid_to IS NULL "
        f"AND {CAN_AGE} AND (m:Event OR m.stream IS NULL) RETURN m"
    )
    return RetentionRule("default_ttl", "default time to live", query, rule_principal(RETENTION_ID, all_owners=True))


def rule_principal(owner: str, *, all_owners: bool) -> Principal:
    """Return the principal that applies a rule of this owner."""
    return Principal(RETENTION_ID, frozenset({owner}), admin=all_owners, receives_grants=False)


def _parse_rule(item: ItemState) -> RetentionRule:
    principal = rule_principal(item.owner, all_owners=bool(item.properties.get("all_owners")))
    name = item.properties.get("name") or item.id
    days = item.properties.get("erase_after_days")
    days = days if type(days) is int and days > 0 else 0
    # Whoever wrote a rule that erases had that scope.
    principal = replace(principal, has_erase_scope=bool(days))
    return RetentionRule(item.id, str(name), str(item.properties.get("query", "")), principal, days)
