"""The stores that are derived from the journal of a tenant."""

from pathlib import Path
from typing import NamedTuple, Self, get_args

from engine.database.projections.graph.projection import GraphStore, IdLookup
from engine.database.projections.texts.projection import TextIndex, VersionReader
from engine.database.projections.vectors.projection import VectorIndex
from engine.environment import Environment
from memql.compiler import Store

STORES: tuple[Store, ...] = get_args(Store)
"""The names of all stores."""


class Stores(NamedTuple):
    """The stores of one tenant. Each applies the records of the journal in a thread of its own."""

    graph: GraphStore
    vectors: VectorIndex
    texts: TextIndex

    @classmethod
    def open(
        cls, directory: Path, tenant: str, environment: Environment, lookup_ids: IdLookup, read_versions: VersionReader
    ) -> Self:
        """Open or create the stores in the tenant's directory. `tenant` is the unique id of its journal."""
        limits = environment.limits
        return cls(
            GraphStore(directory, tenant=tenant, engine=environment.engine, limits=limits, lookup_ids=lookup_ids),
            VectorIndex(directory, tenant=tenant, limits=limits),
            TextIndex(directory, tenant=tenant, limits=limits, read_versions=read_versions),
        )
