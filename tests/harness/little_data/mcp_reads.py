"""A read for each tool that the MCP server lists as read-only, also those of the types, and for each resource."""

from functools import partial
from typing import Any

import httpx

from tests.harness.little_data.reads import KINDS, TIMES, Draw, Input, Read, Reply
from tests.harness.little_data.states import RECORD_KEY, LittleTenant
from tests.harness.waiting import MAX_SECONDS


def list_mcp_reads(tenant: LittleTenant) -> list[Read]:
    reads = [
        Read(tool["name"], partial(_call_tool, tool), Input.TEXT)
        for tool in _list(tenant, "tools/list")["tools"]
        if tool["annotations"]["readOnlyHint"]
    ]
    for resource in _list(tenant, "resources/templates/list")["resourceTemplates"]:
        reads.append(Read(resource["name"], partial(_read_resource, resource["uriTemplate"]), Input.OPTIONS))
    return reads


def _list(tenant: LittleTenant, method: str) -> dict[str, Any]:
    headers = {"accept": "application/json, text/event-stream", **tenant.headers_of(tenant.callers[0])}
    request = {"jsonrpc": "2.0", "id": 1, "method": method}
    response = httpx.post(f"{tenant.url}/mcp", json=request, headers=headers, timeout=MAX_SECONDS, trust_env=False)
    return response.json()["result"]


def _list_arguments(draw: Draw) -> dict[str, list[Any]]:
    """Return the possible values of arguments, by their names."""
    references = [draw.id, draw.text, RECORD_KEY]
    return {
        "text": [draw.text],
        "memql": [draw.statement],
        "parameters": [{"text": draw.text}],
        "item": references,
        "of": references,
        "stream": [draw.text],
        "conversation": ["first", draw.text],
        "tool": ["bash"],
        "result": [f"Error: {draw.text}"],
        "kinds": list(KINDS),
        "max_tokens": [100],
        "min_relevance": [0, 0.5],
        "profile": [False],
        "limit": [1],
        "since": [TIMES[0]],
        "status": ["done"],
        "interval": ["week", "month"],
        "utc_offset": [-3_600],
    }


def _call_tool(tool: dict[str, Any], draw: Draw) -> Reply:
    values = _list_arguments(draw)
    names = tool["inputSchema"]["properties"]
    required = [name for name in names if name in tool["inputSchema"].get("required", ()) or name == "parameters"]
    assert set(required) <= set(values), f"`{tool['name']}` needs values for {required} in `_list_arguments`"

    arguments = draw.choose_options({name: values[name] for name in names if name in values})
    arguments |= {name: draw.choose(name, values[name]) for name in required}
    return _send(draw, "tools/call", {"name": tool["name"], "arguments": arguments})


def _read_resource(template: str, draw: Draw) -> Reply:
    return _send(draw, "resources/read", {"uri": template.format(item=draw.id)})


def _send(draw: Draw, method: str, params: dict[str, Any]) -> Reply:
    response = draw.send("POST", "/mcp", json={"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
    body = response.json()
    is_answer = "result" in body and not body["result"].get("isError")
    return Reply(params, response.text, is_answer, has_crashed=response.status_code == 500)
