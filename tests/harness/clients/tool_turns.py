"""Turns with calls of tools in OpenAI's format, and the items that they become."""

import json

CALLS = """MATCH (c:AgentCall) RETURN c.id AS id, c.tool AS tool, c.arguments AS arguments, c.result AS result,
    c.failed AS failed, c.error AS error, c.read_only AS read_only ORDER BY c.id"""


def to_call(tool, arguments, id_="c1", **fields):
    call = {"id": id_, "type": "function", "function": {"name": tool, "arguments": json.dumps(arguments)}}
    return {"role": "assistant", "content": None, "tool_calls": [call], **fields}


def to_result(result, id_="c1", **fields):
    content = result if isinstance(result, str) else json.dumps(result)
    return {"role": "tool", "tool_call_id": id_, "content": content, **fields}


def to_turn(question, *calls, answer="That is done."):
    """Return the messages of a turn. Each call is its tool, its arguments and its result."""
    messages = [{"role": "user", "content": question}]
    for number, (tool, arguments, result) in enumerate(calls):
        messages += [to_call(tool, arguments, f"c{number}"), to_result(result, f"c{number}")]
    return [*messages, {"role": "assistant", "content": answer}]


def list_calls(user, *names):
    """Return the user's calls, or these of their properties."""
    rows = list(user.query_all(CALLS))
    return sorted((tuple(row[name] for name in names) for row in rows), key=str) if names else rows
