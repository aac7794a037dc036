"""The parser reads what a weak or late language model fails on. The replies are scripted."""

import pytest

from tests.harness.chat_api import chat_response, fact, serve_model
from tests.harness.embedding_api import silent_response
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

HOME = "I live in Porto and work at Norvik."


@pytest.fixture
def api():
    with serve_model() as running_api:
        yield running_api


def wait_for_facts(user, *texts):
    wait_until(lambda: sorted(each.text for each in user.facts()) == list(texts))


@pytest.mark.slow
def test_parser_stands_in_for_a_wrong_or_late_model(api):
    settings = {"language_model": "openai", "llm.base_url": api.url, "llm.timeout_seconds": 1, "llm.rest_seconds": 0}
    with open_with_defaults(settings=settings | {"limits.model_gather_ms": 1}) as db:
        ada, ben = db.user("ada", name="Ada"), db.user("ben", name="Ben")
        wrong = fact(HOME, object="Norvik", object_type="organization", tense="past", text="Ada lives in Porto.")
        api.default = chat_response({"facts": [wrong]})
        ada.add(HOME)
        wait_for_facts(ada, "Ada lives in Porto", "Ada works at Norvik")
        ada.add("I'm allergic to peanuts.")
        ada.add("I don't eat meat.")
        wait_until(lambda: all(word in str(ada.profile()) for word in ("peanuts", "meat")))

        api.default = silent_response(3)
        ben.add("I live in Porto. Ich mag Tee.")
        wait_for_facts(ben, "Ben lives in Porto")
        tea = fact("Ich mag Tee.", subject="Ben", predicate="likes", object="Tee", object_type=None, text="Ben mag Tee")
        api.default = chat_response({"facts": [fact("I live in Porto.", subject="Ben", text="Ben is in Porto"), tea]})
        wait_for_facts(ben, "Ben lives in Porto", "Ben mag Tee")
