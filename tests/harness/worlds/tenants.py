"""Small random tenants in which every type of value occurs: missing, empty, negative and very large values, strings in
any script, times, lists and maps. The items have labels, versions, owners and validity periods."""

import random
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any

from engine.environment import Environment
from engine.graph_engines import GraphEngine
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel, DeclareRelationKind, PropertyInput
from engine.model.commands import (
    AddItem,
    Command,
    EraseItem,
    Relate,
    Remember,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
    SupersedeItem,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.other_engine import ENGINE
from tests.harness.stored_kinds import DeclareKind, write_any
from tests.harness.worlds.commands import ADMIN, DOMAINS, PEOPLE

KINDS = ("Thing", "Other", "Memory")
RELATIONS = ("LINKS", "ABOUT", "DERIVED_FROM")
LABELS = ("Red", "Blue")
PROPERTIES = {
    "n": "integer", "x": "float", "s": "string", "b": "boolean", "d": "date", "t": "datetime", "ns": "integer[]",
    "ss": "string[]", "m": "map", "v": "any",
}  # fmt: skip
PRINCIPALS = (*PEOPLE, ADMIN)

_DAY = date(2026, 3, 14)
VALUES: dict[str, tuple[Any, ...]] = {
    "integer": (0, 1, -1, 2, 3, 7, 2**31, 2**53 + 1, 2**63 - 1, -(2**63)),
    "float": (0.0, -0.0, 0.5, 1.0, -2.5, 3.0, 1e300, 5e-324),
    "string": ("", "tea", "Tea", "ä", "it's", "日本", "a b", "%", "1", "true", "🫖", "e\u0301", "'; RETURN 1"),
    "boolean": (True, False),
    "date": (_DAY, date(1, 1, 1), date(9999, 12, 31), date(1969, 12, 31)),
    "datetime": (datetime(2026, 3, 14, 9, 26, 53, 589_793, tzinfo=UTC), datetime(1970, 1, 1, tzinfo=UTC)),
    "integer[]": ([], [1], [1, 2, 3], [3, 1], [2**63 - 1, 0]),
    "string[]": ([], ["tea"], ["tea", "ä", ""], ["b", "a"]),
    "map": ({}, {"a": 1}, {"a": None, "b": "x"}, {"a": {"b": [1]}}),
    "any": (1, 1.0, "tea", True, [], [1, "a", None], {"a": 1}, _DAY),
}


@contextmanager
def open_tenant(directory: Path, engine: GraphEngine = ENGINE) -> Iterator[Tenant]:
    # Laws run many queries in one read view. On a busy machine its deadline would refuse some of them.
    tenant = Tenant.open(
        "t", directory, Environment(SystemClock(), Limits(read_ms=600_000, small_tenant_items=0), engine=engine)
    )
    assert isinstance(tenant, Tenant), tenant
    try:
        yield tenant
    finally:
        tenant.close()


def fill(tenant: Tenant, rng: random.Random, size: int = 7, *, with_erasures: bool = True) -> None:
    """Declare the kinds, and write up to `size` random items with relations and changes."""
    for command in _declarations():
        assert isinstance(write_any(tenant, command, ADMIN), Receipt)
    grow(tenant, rng, size, with_erasures=with_erasures)


def grow(tenant: Tenant, rng: random.Random, size: int = 7, *, with_erasures: bool = True) -> None:
    """Write up to `size` more items with relations and changes. Commands that are refused, such as a change to a
    retired item, have no effect."""
    items: list[str] = []
    relations: list[str] = []
    for _ in range(rng.randrange(1, size + 1)):
        items += _write(tenant, _random_item(rng), rng.choice(PRINCIPALS))
    for _ in range(rng.randrange(4 * size)):
        known_ids = relations if rng.random() < 0.6 else items
        command = _random_change(rng, items, relations)
        if isinstance(command, EraseItem) and not with_erasures:
            continue
        for id_ in _write(tenant, command, ADMIN):
            if id_ not in known_ids and id_.startswith("rel_"):
                relations.append(id_)


def _declarations() -> list[Command]:
    first_properties = dict(list(PROPERTIES.items())[:4])
    link_properties = tuple(PropertyInput(name=name, type=PROPERTIES[name]) for name in ("n", "s", "d"))
    return [
        DeclareKind(name="Thing", properties=PROPERTIES), DeclareKind(name="Other", properties=first_properties),
        DeclareRelationKind(name="LINKS", properties=link_properties), *(DeclareLabel(label=label) for label in LABELS),
    ]  # fmt: skip


def _write(tenant: Tenant, command: Command, principal: Principal) -> list[str]:
    """Write a command, and return the ids of its receipt, or none if it was refused."""
    receipt = tenant.write_sync(command, principal)
    return list(receipt.ids) if isinstance(receipt, Receipt) else []


def _random_item(rng: random.Random) -> Command:
    domain, labels = (
        rng.choice((*DOMAINS, "organization", "organization")),
        rng.sample(LABELS, rng.choice((0, 0, 1, 2))),
    )
    common_fields: dict[str, Any] = {"domain": domain, "labels": tuple(labels), **_random_validity(rng)}
    match rng.choice(KINDS):
        case "Memory":
            return Remember(
                text=rng.choice(("tea", "the tea is cold", "日本 tea")),
                importance=rng.choice((None, 0.5, 1.0)),
                **common_fields,
            )
        case "Other":
            return AddItem(kind="Other", properties=_random_properties(rng, list(PROPERTIES)[:4]), **common_fields)
    return AddItem(kind="Thing", properties=_random_properties(rng, list(PROPERTIES)), **common_fields)


def _random_properties(rng: random.Random, names: list[str]) -> dict[str, Any]:
    return {name: rng.choice(VALUES[PROPERTIES[name]]) for name in names if rng.random() < 0.6}


def _random_validity(rng: random.Random) -> dict[str, Any]:
    """Return a random validity period: mostly the default, else one that starts or ends in the past, or starts in the
    future."""
    now = datetime.now(UTC)
    past, future = now - timedelta(days=rng.randrange(1, 9)), now + timedelta(days=rng.randrange(1, 9))
    return rng.choice(
        (
            {},
            {},
            {},
            {},
            {"valid_from": past},
            {"valid_to": past, "valid_from": past - timedelta(days=3)},
            {"valid_from": future},
        )
    )


def _random_change(rng: random.Random, items: list[str], relations: list[str]) -> Command:
    item, other_item = rng.choice(items), rng.choice(items)
    roll = rng.random()
    if roll < 0.7 or not relations:
        kind = rng.choice(RELATIONS)
        properties = _random_properties(rng, ["n", "s", "d"]) if kind == "LINKS" else {}
        weight = rng.choice((0.0, 0.5, 1.0))
        return Relate(
            source=item, kind=kind, target=other_item, weight=weight, properties=properties, **_random_validity(rng)
        )
    if roll < 0.8:
        return ReviseItem(
            id=item,
            labels=tuple(rng.sample(LABELS, 1)),
            set={"s": rng.choice(VALUES["string"])} if rng.random() < 0.5 else {},
        )
    if roll < 0.86:
        return RetireItem(id=item)
    if roll < 0.9:
        return SupersedeItem(id=item, by=other_item)
    if roll < 0.94:
        return ReviseRelation(id=rng.choice(relations), weight=rng.choice((0.25, 0.75)))
    return RetireRelation(id=rng.choice(relations)) if roll < 0.98 else EraseItem(id=item)
