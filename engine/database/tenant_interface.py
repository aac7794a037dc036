"""What queries, live queries and consolidation need of a tenant."""

from collections.abc import Iterable, Sequence, Set
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Protocol

from engine.database.journal.journal import Journal
from engine.database.projections.analysis_file import AnalysisFile
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.rights import Rights
from engine.database.projections.columns.statistics import StatisticsCollector
from engine.database.projections.columns.version_columns import Columns
from engine.database.read.read_options import LATEST, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.search_counts import SearchCounts
from engine.database.read.slow_queries import SlowQueryLog
from engine.database.write.contention import Contention
from engine.database.write.decide.decision import Decision
from engine.database.write.erasure.plan import ErasurePlan
from engine.embedding.contract import Embedder
from engine.limits import Limits
from engine.model.commands import Command, EraseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record
from engine.model.state import ItemState
from engine.model.write_budget import WriteBudget
from engine.runtime.clock import Clock
from engine.runtime.key_locks import KeyLocks
from engine.runtime.priorities import Priorities
from engine.text.annotation import Reader
from engine.text.fact_extractor import FactExtractor
from engine.text.parsing.parser import Parser
from memql.catalog.catalog import Catalog
from memql.catalog.prompt_rules import PromptRules
from memql.compiler import Store
from memql.errors import Refusal


class TenantInterface(Protocol):
    """The blocking methods of `Tenant`, which documents them, and the data that they read."""

    name: str
    directory: Path
    clock: Clock
    limits: Limits
    embedder: Embedder | None
    extractor: FactExtractor
    parser: Parser | None
    reader: Reader | None
    priorities: Priorities
    journal: Journal
    columns: Columns
    adjacency: Adjacency
    grants: Grants
    rights: Rights
    statistics: StatisticsCollector
    slow_queries: SlowQueryLog
    search_counts: SearchCounts
    analysis_file: AnalysisFile
    contention: Contention
    model_locks: KeyLocks
    """Held during work with a language model, so that a request and a worker don't do the same at once."""

    @property
    def position(self) -> int: ...

    @property
    def catalog(self) -> Catalog: ...

    @property
    def prompt_rules(self) -> PromptRules: ...

    def catalog_for(self, principal: Principal) -> Catalog: ...

    def is_rule_outdated(self, id_: str, query: str) -> bool: ...

    def position_at(self, time: int) -> int: ...

    def request_flush(self, store: Store) -> None: ...

    def wait_for_store(self, store: Store, position: int, seconds: float, owners: Set[str]) -> None: ...

    def wait_for_filling(self, seconds: float) -> None: ...

    def read_view(self, principal: Principal, options: ReadOptions = LATEST) -> AbstractContextManager[ReadView]: ...

    def count_use(self, ids: Iterable[str]) -> None: ...

    def link_hits(self, principal: Principal, hits: Iterable[ItemState]) -> None: ...

    def count_search(self, principal: str, *, is_empty: bool) -> None: ...

    def preview(self, command: Command, principal: Principal, forgotten: Set[int] = ...) -> Decision | Refusal: ...

    def plan_erasure(self, command: EraseItem, principal: Principal, erased: Set[int] = ...) -> ErasurePlan: ...

    def find_previous(self, command: Command, principal: Principal, key: str) -> Record | Refusal | None: ...

    def record(self, position: int) -> Record | None: ...

    def write_sync(
        self, command: Command, principal: Principal, key: str | None = None, budget: WriteBudget | None = None
    ) -> Receipt | Refusal: ...

    def write_batch(
        self, commands: Sequence[tuple[Command, str | None]], principal: Principal
    ) -> list[Receipt | Refusal]: ...
