"""A model for real agents, with OpenAI's Responses and Chat Completions APIs. It says what the check tells it to."""

import json
import uuid
from typing import Any

from tests.harness.embedding_api import RequestHandler, Responder


def say(text: str) -> Responder:
    def respond(handler: RequestHandler) -> None:
        if handler.path.endswith("/responses"):
            content = [{"type": "output_text", "text": text}]
            _send_item(handler, {"type": "message", "id": "m", "role": "assistant", "content": content})
        elif handler.path.endswith("/chat/completions"):
            _send_completion(handler, {"content": text})
        else:
            handler.send(404, b"{}")

    return respond


def call_tool(name: str, namespace: str | None = None, /, **arguments: object) -> Responder:
    def respond(handler: RequestHandler) -> None:
        id_, function = uuid.uuid4().hex, {"name": name, "arguments": json.dumps(arguments)}
        if handler.path.endswith("/responses"):
            _send_item(handler, {"type": "function_call", "call_id": id_, "namespace": namespace, **function})
        else:
            _send_completion(
                handler, {"tool_calls": [{"index": 0, "id": id_, "type": "function", "function": function}]}
            )

    return respond


def fill_context(name: str, /, **arguments: object) -> Responder:
    """Call a tool in the Responses API, and report so many tokens that the agent compacts its history."""
    item = {"type": "function_call", "call_id": uuid.uuid4().hex, "name": name, "arguments": json.dumps(arguments)}
    usage = {"input_tokens": 900_000, "output_tokens": 1, "total_tokens": 900_001}
    return lambda handler: _send_item(handler, item, usage=usage)


def _send_item(handler: RequestHandler, item: dict[str, Any], **fields: object) -> None:
    events = [
        {"type": "response.created", "response": {"id": "r"}},
        {"type": "response.output_item.done", "item": item},
        {"type": "response.completed", "response": {"id": "r", **fields}},
    ]
    _send_stream(handler, [json.dumps(event) for event in events])


def _send_completion(handler: RequestHandler, fields: dict[str, Any]) -> None:
    message, reason = {"role": "assistant", **fields}, "stop" if "content" in fields else "tool_calls"
    usage = {"prompt_tokens": 100, "completion_tokens": 10, "total_tokens": 110}
    is_stream = handler.recorded_request.body.get("stream")
    choice = {"index": 0, "finish_reason": reason, "delta" if is_stream else "message": message}
    body = json.dumps({"id": "c", "created": 0, "model": "scripted", "choices": [choice], "usage": usage})
    if is_stream:
        _send_stream(handler, [body, "[DONE]"])
    else:
        handler.send(200, body.encode())


def _send_stream(handler: RequestHandler, events: list[str]) -> None:
    body = "".join(f"data: {event}\n\n" for event in events).encode()
    handler.send(200, body, **{"content-type": "text/event-stream"})
