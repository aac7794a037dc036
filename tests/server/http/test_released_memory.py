"""What belongs to a request is released with its response, and not only by the next search for reference cycles: the
server makes these rarely, and a read view has masks over all items."""

import gc
from typing import Any

import pytest

from engine.database.projections.columns.visibility import Scope
from engine.database.write.commit_group import CommitGroup
from server.graphql.context import Context
from tests.server.conftest import needs_owner

REQUESTS = 5
OPERATIONS = {
    "write": """mutation { remember(input: {text: "Ada has a parrot.", links: [
        {kind: "MENTIONS", target: {key: "Ada"}, newEntity: {}}
    ]}) { ... on RememberPayload { memory { id relations { totalCount } } } } }""",
    "refused write": 'mutation { remember(input: {text: ""}) { ... on Error { message } } }',
    "list": "{ memories(first: 5) { nodes { text } } }",
    "search": '{ search(input: {text: "What does Ada have?"}) { nodes { id } } }',
    "query": """{ memql(query: "MATCH (m:Memory)-[:MENTIONS]->(e) WHERE m.text CONTAINS 'Ada' RETURN m, count(e)") {
        ... on MemqlResult { rows } } }""",
}


@needs_owner
@pytest.mark.parametrize("operation", OPERATIONS.values(), ids=OPERATIONS)
@pytest.mark.slow
async def test_requests_leave_no_reference_cycles(caller: Any, operation: str) -> None:
    await caller.do("remember", text="Ada has a cat.")
    await caller.ask(operation)
    gc.collect()
    gc.disable()
    try:
        for _ in range(REQUESTS):
            await caller.ask(operation)
        remaining = [each for each in gc.get_objects() if isinstance(each, Context | Scope | CommitGroup)]
    finally:
        gc.enable()
    assert len(remaining) < REQUESTS
