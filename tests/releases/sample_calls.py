"""The conversations with calls of tools that 0.7.0 has stored without reading them, in `unread-calls.tar.xz`.

That release has run `add_conversations` in the tenant `default`, and in `shop` with two partitions. The sentences are
model-written.
"""

import json

USER = "ann"


def create_turn(question, tool, arguments, result, **fields):
    call = {"id": "c1", "type": "function", "function": {"name": tool, "arguments": json.dumps(arguments)}}
    return [
        {"role": "user", "content": question, **fields},
        {"role": "assistant", "content": None, "tool_calls": [call]},
        {"role": "tool", "tool_call_id": "c1", "content": json.dumps(result)},
        {"role": "assistant", "content": "That is done."},
    ]


def add_conversations(db):
    """The calls of the tool `book` were kept out of memory in one way each, and may never be read."""
    user = db.user(USER)
    user.add(
        create_turn("Please refund my kettle.", "refund", {"order": "A-17"}, {"amount": 784}), conversation="refund"
    )
    user.add(create_turn("What is my pay?", "get_salary", {}, {"salary": 5120}), conversation="salary")

    failure = create_turn("Ship my lamp.", "ship", {"order": "B-2", "speed": "fast"}, {"error": "unknown speed"})
    success = create_turn("", "ship", {"order": "B-2", "speed": "express"}, {"status": "shipped"})
    user.add([*failure[:3], *success[1:]], conversation="retry")

    user.add(create_turn("Book the clinic.", "book", {}, {"room": 1}, consolidate=False), conversation="message")
    user.add(create_turn("Book the lawyer.", "book", {}, {"room": 2}), conversation="addition", consolidate=False)
    user.conversation("unremembered").set_consolidation(False)
    user.add(create_turn("Book the notary.", "book", {}, {"room": 3}), conversation="unremembered")

    user.add(create_turn("I owe 8k on a credit card.", "book", {}, {"room": 4}), conversation="plea")
    user.add("Please forget that, I don't want it saved.", conversation="plea")
    user.add(create_turn("I want to visit the debt counsellor.", "book", {}, {"room": 5}), conversation="forgotten")
    user.forget(next(memory.id for memory in user.memories() if "counsellor" in memory.text))
