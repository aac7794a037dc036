"""Send MemQL statements and queries through GraphQL."""

from typing import Any

_RESULT_FIELDS = """
    __typename
    ... on MemqlResult {
        columns { name type } rows position notices plan
        nodes { id ... on Memory { text provenance { command reason } sources { content } } }
        receipt { position repeated ids } changes { action kind id summary } changeCount
    }
    ... on MemqlError { problems { code message line column hint rendered } }
    ... on Error { message problems { code place hint } }
"""
CURATE_MUTATION = f"mutation ($input: MemqlWriteInput!) {{ memqlWrite(input: $input) {{ {_RESULT_FIELDS} }} }}"
MEMQL_QUERY = (
    f"query ($query: String!, $params: JSON) {{ memql(query: $query, params: $params) {{ {_RESULT_FIELDS} }} }}"
)


async def run_statement(caller: Any, statement: str, /, key: str | None = None, **params: Any) -> Any:
    curate_input = {"statement": statement, "params": params, "idempotencyKey": key}
    return (await caller.ask(CURATE_MUTATION, None, input=curate_input))["memqlWrite"]


async def run_query(caller: Any, query: str, **params: Any) -> Any:
    return (await caller.ask(MEMQL_QUERY, None, query=query, params=params))["memql"]
