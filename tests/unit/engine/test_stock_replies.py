"""Which replies only say that the assistant doesn't know. The sentences are model-written and model-labelled."""

import pytest

from engine.database.search.duplicates import is_stock_reply


@pytest.mark.parametrize(
    "text",
    [
        "As an AI, I cannot access earlier conversations.",
        "I apologize, but I can't recall which hotel you chose. Please remind me.",
        "I'm not sure which one you mean; could you say more?",
        "Sorry! I do not have enough context, so let me know what you need.",
        "Hmm. You never mentioned a deadline.",
    ],
)
def test_stock_reply(text: str) -> None:
    assert is_stock_reply(text)


@pytest.mark.parametrize(
    "text",
    [
        "I have no access to your calendar, but you said Friday.",
        "I don't know the price. The shop opens at nine.",
        "I can't find any trains to Ghent on Sunday.",
        "You don't have access to the archive.",
        "Let me know if the glue holds.",
    ],
)
def test_reply_that_tells_something(text: str) -> None:
    assert not is_stock_reply(text)
