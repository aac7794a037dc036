"""A tenant that consolidates events, for tests of what consolidation makes of them."""

from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, EventInput, RecordEvents
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.model.references import Domain
from engine.model.state import ItemState
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from engine.text.fact_extractor import FactExtractor
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.parsing.parser import Parser
from engine.text.rule_extractor import RuleFactExtractor
from memql.errors import Refusal
from tests.harness.servers.deadlines import LONG_DEADLINES

ADA, BO, CLERK = Principal("usr_ada"), Principal("usr_bo"), Principal("agt_clerk", owners=frozenset({"usr_ada"}))
ADMIN = Principal("root", admin=True)
NOON = datetime(2026, 3, 14, 12, tzinfo=UTC)


class World:
    """A tenant that consolidates events, with functions that write to it and read the results."""

    def __init__(self, directory: Path, embedder: Embedder | None, parser: Parser | None = None, **limits: Any) -> None:
        settings = {"consolidation_gather_ms": 0, "text_commit_ms": 0, "graph_gather_ms": 0, **LONG_DEADLINES["limits"]}
        settings |= {"model_gather_ms": 0, **limits}
        self.directory, self.embedder, self.limits = directory, embedder, Limits(small_tenant_items=0, **settings)
        self.parser = parser
        self.extractor: FactExtractor = ParserFactExtractor(parser) if parser else RuleFactExtractor()
        self.tenant = self.open_tenant()

    def open_tenant(self, *, consolidate: bool = True) -> Tenant:
        environment = Environment(
            SystemClock(),
            self.limits,
            embedder=self.embedder,
            consolidate=consolidate,
            extractor=self.extractor,
            parser=self.parser,
        )
        tenant = Tenant.open("t", self.directory, environment)
        assert isinstance(tenant, Tenant), tenant
        return tenant

    def reopen(self, *, consolidate: bool = True) -> None:
        self.tenant.close()
        self.tenant = self.open_tenant(consolidate=consolidate)

    def write(self, command: Command, principal: Principal = ADA) -> str:
        """Write a command that must succeed, and return its first id."""
        result = self.tenant.write_sync(command, principal)
        assert isinstance(result, Receipt), result
        return result.ids[0]

    def record(
        self, *contents: str, principal: Principal = ADA, stream: str = "s", domain: Domain = "user"
    ) -> list[str]:
        events = tuple(EventInput(content=content) for content in contents)
        result = self.tenant.write_sync(RecordEvents(stream=stream, domain=domain, events=events), principal)
        assert isinstance(result, Receipt), result
        return list(result.ids)

    def read(self, query: Callable[[ReadView], Any], principal: Principal = ADMIN) -> Any:
        """Return the result of a query that waits until all events are consolidated."""
        result = self.tenant.read_sync(query, principal, ReadOptions(wait_for_memories=True))
        assert not isinstance(result, Refusal), result
        return result

    def items_of_kind(self, kind: str, principal: Principal = ADMIN) -> list[ItemState]:
        items = self.read(lambda view: view.page([kind], limit=1_000), principal)
        assert isinstance(items, list), items
        return items

    def memory_texts(self, principal: Principal = ADMIN) -> list[str]:
        return [str(memory.properties["text"]) for memory in self.items_of_kind("Memory", principal)]

    def links(self, kind: str, principal: Principal = ADMIN) -> list[tuple[str, str]]:
        """Return the ends of all relations of a kind, by text or name, in the order of their sources."""

        def query(view: ReadView) -> list[tuple[str, str]]:
            items = view.page(limit=1_000)
            assert isinstance(items, list)
            steps = view.expand([item.root for item in items], "out", [kind])
            names = {item.root: _display_text(item) for item in items}
            return [(names[a], names[b]) for a, b in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True)]

        ends: list[tuple[str, str]] = self.read(query, principal)
        return ends

    def noise_flags(self) -> dict[str, int]:
        """Return the events that were flagged as noise, by content."""
        events = {item.root: str(item.properties.get("content")) for item in self.items_of_kind("Event")}
        return {events[root]: int(flag) for root, flag in self.tenant.columns.state.get("noise", {}).items()}


def _display_text(item: ItemState) -> str:
    values = (item.properties.get(name) for name in ("text", "content", "name"))
    return next((value for value in values if isinstance(value, str)), item.kind)
