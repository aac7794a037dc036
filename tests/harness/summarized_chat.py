"""A chat that is long enough for a summary, and an imitated language model that writes one."""

import memql
from tests.harness.chat_api import chat_response, read_data
from tests.harness.servers.opened_directory import SETTINGS, forked_program

FILLER = " That sounds interesting, and it feels like something worth a longer chat when there is more time for it."
TALK = [
    text + FILLER
    for text in (
        "I live in Old Harbour Town.",
        "We decided to use Redis for the job queue.",
        "How is the weather?",
        "Is it raining?",
        "Actually, we dropped Redis for the job queue.",
        "Any quinces?",
    )
]

SUMMARY = {"summary": "They gave up on Redis.", "messages": [2, 5]}


def open_with_model(path, api, **limits):
    settings = {**SETTINGS, "fact_extractor": "auto", "llm.base_url": api.url, "llm.attempts": 1}
    settings |= {f"limits.{name}": value for name, value in limits.items()}
    return memql.open(path, language_model="ollama:tiny:1b", settings=settings, program=forked_program())


def respond(handler):
    chat_response(SUMMARY if "messages" in read_data(handler.recorded_request) else {"facts": []})(handler)
