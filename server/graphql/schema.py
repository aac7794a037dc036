"""Assemble the GraphQL schema, and print it as `schema.graphql`."""

from collections.abc import Sequence
from functools import cache
from typing import Any

from strawberry.schema.config import StrawberryConfig
from strawberry.tools import merge_types
from strawberry.types import get_object_definition

from memql.errors import Problem, Refusal
from server.config.request_limits import RequestLimits
from server.graphql.app.administration import TypedefsQuery
from server.graphql.app.schemas import read_trusted_documents
from server.graphql.app.tools import ToolsQuery
from server.graphql.executable_schema import Schema
from server.graphql.execution.documents import DocumentRegistry, read_manifests
from server.graphql.mutations.root import Mutation
from server.graphql.policy.cost import declare_costs
from server.graphql.policy.cost_rates import CostRates
from server.graphql.policy.permissions import declare_scopes
from server.graphql.queries.root import Query
from server.graphql.schema_printer import format_schema
from server.graphql.subscriptions.root import Subscription
from server.graphql.types.directives import for_model, for_prompt
from server.graphql.types.items import ITEMS, CustomItem
from server.graphql.types.scalars import SCALARS


def make_schema(limits: RequestLimits) -> Schema:
    """Create the schema for these limits, and load the trusted documents."""
    schema = _create_types().configure(limits, CostRates(limits))
    schema.document_problems = _load_trusted_documents(schema.documents, limits)
    return schema


@cache
def _create_types() -> Schema:
    """Create the types of the schema, which takes half a second. They don't depend on the settings, so all schemas of a
    process share them."""
    query: Any = merge_types("Query", (Query, TypedefsQuery, ToolsQuery))
    get_object_definition(query, strict=True).description = get_object_definition(Query, strict=True).description
    for root in (query, Subscription):
        declare_scopes(root)
    types = [*ITEMS.values(), CustomItem]
    schema = Schema(
        query, Mutation, Subscription, [for_model, for_prompt], types, config=StrawberryConfig(scalar_map=SCALARS)
    )
    schema.directives = ()  # Strawberry would wrap each resolver to look for them.
    declare_costs(schema._schema)
    return schema


def _load_trusted_documents(documents: DocumentRegistry, limits: RequestLimits) -> Sequence[Problem]:
    """Load the trusted documents that the settings name, and return their problems."""
    if limits.documents is None:
        hint = "set `requests.documents`"
        problem = Problem("DOCUMENTS", "no trusted documents are set", "requests.documents_only", hint)
        return [problem] if limits.documents_only else []
    if isinstance(app_documents := read_trusted_documents(limits), Refusal):
        return app_documents.problems
    if app_documents and not any(limits.documents.glob("*.json")):
        return []  # Only the typed API has any.
    documents_by_id = read_manifests(limits.documents)
    return documents_by_id.problems if isinstance(documents_by_id, Refusal) else documents.add_trusted(documents_by_id)


@cache
def schema_text() -> str:
    """Return the schema in the GraphQL schema language."""
    return format_schema(_create_types())
