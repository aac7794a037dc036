"""Run statements on a tenant as one of a few principals."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Refusal

ADMIN, ANN, BOB = Principal("admin", admin=True), Principal("ann"), Principal("bob")


def open_tenant(directory: Path, **limits: Any) -> Tenant:
    return unwrap(Tenant.open("t", directory, Environment(SystemClock(), Limits(read_ms=600_000, **limits))))


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    opened = open_tenant(tmp_path / "t")
    yield opened
    opened.close()


def execute(tenant: Tenant, text: str, principal: Principal = ADMIN) -> QueryResult:
    return unwrap(run(tenant, text, {}, principal))


def refuse(tenant: Tenant, text: str, principal: Principal = ADMIN) -> Problem:
    """Return the first problem of a statement that must be refused, and must write nothing."""
    position, outcome = tenant.position, run(tenant, text, {}, principal)
    assert isinstance(outcome, Refusal), outcome
    assert tenant.position == position
    return outcome.problems[0]
