"""Asynchronous execution of MemQL statements by a server, over HTTP."""

import sys
from collections.abc import AsyncGenerator, Mapping, Sequence
from typing import Any

from .protocol import Document, Resumption
from .runtime import PROBLEMS, Change, Delta, KeyedRow, Row, Snapshot, raise_problems, to_json
from .transport import Transport

RESULT = f"{{ ... on MemqlResult {{ rows }} {PROBLEMS} }}"
QUERY = Document(
    "RunQuery",
    "query RunQuery($statement: String!, $params: JSON) "
    f"{{ result: memql(query: $statement, params: $params) {RESULT} }}",
)
WRITE = Document(
    "RunWrite",
    f"""mutation RunWrite($statement: String!, $params: JSON, $key: String) {{
    result: memqlWrite(input: {{statement: $statement, params: $params, idempotencyKey: $key}}) {RESULT}
}}""",
    key_paths=(("key",),),
)
LIVE_QUERY = Document(
    "RunLiveQuery",
    f"""subscription RunLiveQuery($statement: String!, $params: JSON, $after: String) {{
    result: memqlLive(query: $statement, params: $params, after: $after) {{
        __typename
        ... on LiveSnapshot {{ cursor rows {{ key row place }} }}
        ... on LiveDelta {{ cursor added {{ key row place }} changed {{ key row place }} removed }}
        ... on ResumeAfter {{ after }}
        {PROBLEMS}
    }}
}}""",
    resumption=Resumption("after", "result", "ResumeAfter"),
)


class HttpExecutor(Transport):
    """Runs statements on a server. A live query reconnects until the caller closes it."""

    _default_max_reconnects = sys.maxsize

    async def rows(self, statement: str, parameters: Mapping[str, object]) -> Sequence[Row]:
        return await self._execute(QUERY, _variables(statement, parameters), _parse_rows)

    async def write(
        self, statement: str, parameters: Mapping[str, object], idempotency_key: str | None = None
    ) -> Sequence[Row]:
        return await self._execute(WRITE, {**_variables(statement, parameters), "key": idempotency_key}, _parse_rows)

    def live(self, statement: str, parameters: Mapping[str, object]) -> AsyncGenerator[Change[Row]]:
        return self._subscribe(LIVE_QUERY, _variables(statement, parameters), _parse_change)


def _variables(statement: str, parameters: Mapping[str, object]) -> dict[str, Any]:
    return {"statement": statement, "params": to_json(parameters)}


def _parse_rows(data: Any) -> Sequence[Row]:
    rows: Sequence[Row] = raise_problems(data["result"])["rows"]
    return rows


def _parse_change(data: Any) -> Change[Row]:
    result = raise_problems(data["result"])
    if "rows" in result:
        return Snapshot(result["cursor"], _parse_keyed_rows(result["rows"]))
    added, changed = _parse_keyed_rows(result["added"]), _parse_keyed_rows(result["changed"])
    return Delta(result["cursor"], added, changed, tuple(result["removed"]))


def _parse_keyed_rows(rows: Sequence[Mapping[str, Any]]) -> tuple[KeyedRow[Row], ...]:
    return tuple(KeyedRow(each["key"], each["row"], each["place"]) for each in rows)
