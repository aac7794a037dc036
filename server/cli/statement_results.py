"""Send one MemQL statement to the server, and print its result."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import typer

from memql.types.plain_nodes import PLAIN_KIND
from server.cli.output import OutputFormat, main_text, print_json, print_note, print_rows, replace_control_characters

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

_OUTCOME_FIELDS = """
            __typename
            ... on MemqlResult {
                columns { name type } rows captions position notices plan
                planNodes {
                    parent role operator detail engine filtering searchVariables time visibility estimatedRows reason
                    storeQuery storeCalls { store reason query } rows ms totalMs
                }
                receipt { position recordedAt repeated ids }
                changes { action kind id summary }
            }
            ... on MemqlError { problems { code message line column length hint rendered } }
            ... on Error { retryable problems { code message place hint } }
"""
READ_OPERATION = f"""
    query ($query: String!, $params: JSON, $waitForMemories: Boolean!) {{
        answer: memql(query: $query, params: $params, waitForMemories: $waitForMemories) {{ {_OUTCOME_FIELDS} }}
    }}
"""
WRITE_OPERATION = f"""
    mutation ($query: String!, $params: JSON, $waitForMemories: Boolean!, $key: String) {{
        answer: memqlWrite(
            input: {{statement: $query, params: $params, waitForMemories: $waitForMemories, idempotencyKey: $key}}
        ) {{ {_OUTCOME_FIELDS} }}
    }}
"""
WRITES_CODE = "Q503"
"""The error code of the field `memql` for a statement that writes."""

EXPLAIN_PREFIX = re.compile(r"\s*(EXPLAIN|PROFILE)\b", re.IGNORECASE)
_TRANSACTIONS = re.compile(r"`memql undo (\d+) --through (\d+)` takes them back\Z")


async def run_statement(
    client: Client,
    statement: str,
    params: Mapping[str, Any],
    *,
    wait_for_memories: bool = True,
    key: str | None = None,
    is_write: bool = False,
) -> dict[str, Any] | Refusal:
    """Run a MemQL statement and return a `MemqlResult`, or a `MemqlError` if the statement has errors.

    With `wait_for_memories`, it covers the memories of all events recorded so far; if they are not ready, the result
    covers those that are and has a notice. `key` is the idempotency key of a write. Unless `is_write` says that it is
    one, the statement is first sent as a query, which needs no right to write.
    """
    from memql.errors import Refusal
    from server.graphql_calls import parse_refusal

    variables = {"query": statement, "params": params, "waitForMemories": False, "key": key}
    complete_variables = variables | {"waitForMemories": wait_for_memories}
    operation = WRITE_OPERATION if is_write else READ_OPERATION
    response, notices = await client.execute_with_fallback(operation, complete_variables, variables)
    if isinstance(response, dict) and any(
        problem["code"] == WRITES_CODE for problem in response["answer"].get("problems", ())
    ):
        response, notices = await client.execute_with_fallback(WRITE_OPERATION, complete_variables, variables)
    if isinstance(response, Refusal):
        return response
    result: dict[str, Any] = response["answer"]
    if "notices" in result:
        result["notices"] += notices
    return parse_refusal(result) or result


def find_transactions(texts: Iterable[str | None]) -> list[int]:
    """Return the first and last position that IN TRANSACTIONS has written, from its notices or the hints of its error.
    A receipt has only one position, and an error none."""
    return [int(each) for text in texts if (match := _TRANSACTIONS.search(text or "")) for each in match.groups()]


def print_result(result: Mapping[str, Any], output_format: OutputFormat) -> None:
    """Print the rows of a MemQL result, or its plan if it has one."""
    columns = [column["name"] for column in result["columns"]]
    if output_format == "json":
        rows = [dict(zip(columns, row, strict=True)) for row in result["rows"]]
        metadata = {
            name: result[name] for name in ("position", "notices", "plan", "receipt") if result[name] is not None
        }
        if result["changes"]:
            metadata["changes"] = result["changes"]
        if result["planNodes"]:
            metadata["plan_tree"] = _build_plan_tree(result["planNodes"])
        print_json({"columns": result["columns"], "rows": rows, **metadata})
        return
    if result["plan"] and output_format == "table":
        typer.echo(replace_control_characters(result["plan"].rstrip()))
    elif result["plan"] and not result["rows"]:
        columns, result = ["plan"], {**result, "rows": [[line] for line in result["plan"].splitlines()]}
    elif not result["rows"]:
        typer.echo("no rows", err=True)
    captions = result.get("captions", {})
    rows_as_shown = [
        [_to_cell(value, captions) for value in row] if output_format == "table" else row for row in result["rows"]
    ]
    print_rows([dict(zip(columns, row, strict=True)) for row in rows_as_shown], output_format, columns)
    if receipt := result["receipt"]:
        repetition = " by an earlier request with the same key" if receipt["repeated"] else ""
        print_note(f"written at position {receipt['position']}{repetition}")
    for notice in result["notices"]:
        print_note(f"note: {notice}")


def _build_plan_tree(nodes: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Nest the steps of a plan below the first one, without the fields that are empty."""
    steps: list[dict[str, Any]] = []
    for node in nodes:
        steps.append({name: value for name, value in node.items() if name != "parent" and value not in (None, "", [])})
        if node["parent"] is not None:
            steps[node["parent"]].setdefault("children", []).append(steps[-1])
    return steps[0]


def _to_cell(value: Any, captions: Mapping[str, Any]) -> Any:
    """Return the value of a table cell. An item is shown by its kind or labels, its ID and its text."""
    if isinstance(value, dict) and "id" in value and "kind" in value:
        labels = value.get("labels") if value["kind"] == PLAIN_KIND else None
        # A node whose own `id` or `kind` is hidden has its properties apart.
        properties = value["properties"] if isinstance(value.get("properties"), dict) else value
        text = main_text(properties, captions.get(str(value["id"]), {}).get("property"))
        return f"{':'.join(labels) if labels else value['kind']} {value['id']} {text or ''}".rstrip()
    return value
