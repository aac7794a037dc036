"""Responses of a language model, for the API in `tests.harness.embedding_api`. They are written by the tests: no model
runs."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from engine.memory.llm.language_model import LanguageModelOptions
from tests.harness.embedding_api import Api, RecordedRequest, RequestHandler, Responder, serve_api

INPUT_TOKENS, OUTPUT_TOKENS = 100, 10
"""The usage that each response reports."""

Data = dict[str, Any]

OPTIONS = LanguageModelOptions(
    base_url="", model="m", timeout_seconds=20, attempts=3, wait_seconds=20, breaker_failures=100, rest_seconds=30,
    output_tokens=100, request_characters=1_000, context_characters=100, calls_per_segment=100,
    tokens_per_segment=100_000, calls_per_day=1_000, tokens_per_day=1_000_000,
)  # fmt: skip


def read_data(request: RecordedRequest) -> Data:
    """Return the JSON document with the texts that a request contains."""
    data: Data = json.loads(request.body["messages"][1]["content"])
    return data


def is_probe(request: RecordedRequest) -> bool:
    """Return whether a request only tests what the API supports."""
    return read_data(request) == {}


def chat_response(content: Any, finish_reason: str = "stop", **changes: Any) -> Responder:
    """Return a responder that sends a text, or anything else as JSON. `changes` replaces fields of the response."""
    text = content if isinstance(content, str) else json.dumps(content)
    usage = {"prompt_tokens": INPUT_TOKENS, "completion_tokens": OUTPUT_TOKENS}
    choice = {"index": 0, "finish_reason": finish_reason, "message": {"role": "assistant", "content": text}}
    body = {"id": "c", "object": "chat.completion", "model": "m", "choices": [choice], "usage": usage} | changes
    return lambda handler: handler.send(200, json.dumps(body).encode())


def fact(quote: str, **changes: Any) -> Data:
    """Return a fact as a model writes it: Ada lives in Porto, as event 1 tells."""
    return {
        "event": 1, "quote": quote, "subject": "Ada", "subject_type": "person", "predicate": "lives_in",
        "category": "attribute", "qualifier": None, "object": "Porto", "object_type": "place", "negated": False,
        "tense": "present", "is_new": False, "is_explicit": True, "from_date": None, "to_date": None,
        "text": f"Ada lives in {changes.get('object', 'Porto')}.",
    } | changes  # fmt: skip


def fact_of_event(event: Data, **changes: Any) -> Data:
    """Return a fact that quotes a whole event: Ada lives in its last word."""
    place = event["text"].split()[-1].strip(".")
    return fact(event["text"], event=event["number"], object=place, text=f"Ada lives in {place}.") | changes


@contextmanager
def serve_model(find_facts: Callable[[Data], list[Data]] = lambda data: []) -> Iterator[Api]:
    """Run an API whose model returns the facts that `find_facts` finds in the data."""

    def respond(handler: RequestHandler) -> None:
        data = read_data(handler.recorded_request)
        chat_response({"facts": find_facts(data) if "events" in data else []})(handler)

    with serve_api(respond) as api:
        yield api


def requests(api: Api) -> list[Data]:
    """Return the data of all requests."""
    return [read_data(request) for request in api.requests]
