"""The example of `memql serve --demo`: a shop's typed graph, its handbook and its customers' chats.

It is loaded with the Python client, as an application would do it, so all that is derived is the server's own work.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from pathlib import Path

import orjson

from memql.client import Context, Database

TENANT = "demo-shop"
QUESTION = "Who leads the team that deals with leaking stoves?"
COMPLAINTS_QUERY = """MATCH (m:Memory {role: 'user'})-[:MENTIONS]->(product:Product)<-[:SUPPLIES]-(supplier:Supplier)
SEARCH m SIMILAR TO 'a complaint about a product', MATCHES 'leak faulty' LIMIT 5
RETURN supplier.name, product.name, m.text ORDER BY supplier.name, m.text"""
"""The home page of the console has these two as well."""

_OLD_TIME_LIMIT, _NEW_TIME_LIMIT = "30 days", "14 days"
_SECONDS_PER_TURN = 20

RETURNS_CONVERSATION = "two-returns"
_RETURNS_REQUEST = "Please take back my orders 1044 and 1048, the trip is off. When do I get the refund?"
_RETURNED_ORDERS = (1044, 1048)
_REFUND_TIME = "five working days"


def load_shop(db: Database, folder: Path, now: datetime) -> bool:
    """Load the files of `folder`, with the chats in the weeks before `now`. Return false if that was done before.

    The last steps record answers. A start that was interrupted before them is completed by the next one.
    """
    # The audit log still has that step if somebody has since changed or erased the example, which must stay so.
    if db.graphql('{ audit(command: "recordAnswer", first: 0) { totalCount } }')["audit"]["totalCount"]:
        return False
    db.apply_typedefs((folder / "types.graphql").read_text("utf-8"))
    if not db.query("MATCH (p:Product) RETURN p.sku LIMIT 1"):
        db.execute((folder / "graph.cypher").read_text("utf-8"))
    for file in sorted((folder / "handbook").iterdir()):
        db.put_document(file.stem, file=file, domain="organization")
    for line in (folder / "chats.jsonl").read_bytes().splitlines():
        chat = orjson.loads(line)
        user = db.user(chat["user"], name=chat["name"])
        if chat["conversation"] in {conversation.key for conversation in user.conversations()}:
            continue
        start = now - timedelta(days=chat["daysAgo"])
        messages = [
            {
                "role": "assistant" if number % 2 else "user",
                "content": text,
                "time": start + timedelta(seconds=number * _SECONDS_PER_TURN),
            }
            for number, text in enumerate(chat["turns"])
        ]
        user.add(messages, conversation=chat["conversation"])

    context, reply = _return_orders(db)
    _answer_and_change_policy(db, folder / "handbook" / "returns.md")
    context.answered(reply, conversation=RETURNS_CONVERSATION, author="Assistant")
    return True


def find_outdated_answer(db: Database) -> str | None:
    """Return the ID of an outdated answer, once all chats and documents are consolidated and linked to their nodes."""
    query = "{ memories(first: 0, waitForMemories: true) { position } answers(outdated: true) { nodes { id } } }"
    return next((str(node["id"]) for node in db.graphql(query)["answers"]["nodes"]), None)


def _return_orders(db: Database) -> tuple[Context, str]:
    """Record a turn in which the shop's tool refuses one return and registers another. Return its context and reply."""
    jonas = db.user("jonas", name="Jonas")
    context = jonas.context(_RETURNS_REQUEST)
    tools = jonas.tools()

    messages: list[Mapping[str, object]] = [{"role": "user", "content": _RETURNS_REQUEST}]
    for number in _RETURNED_ORDERS:
        call_id = f"return-{number}"
        arguments = orjson.dumps({"number": number, "reason": "The trip is off."}).decode()
        result = tools.call("requestReturn", arguments, idempotency_key=call_id)

        call = {"id": call_id, "type": "function", "function": {"name": "requestReturn", "arguments": arguments}}
        messages.append({"role": "assistant", "tool_calls": [call]})
        messages.append({"role": "tool", "tool_call_id": call_id, "content": result})

    reply = (
        "Order 1044 is too old to be returned, but I have registered the return of 1048. You get the refund at most "
        f"{_REFUND_TIME} after the parcel has reached us {_cite(context, _REFUND_TIME)}."
    )
    if RETURNS_CONVERSATION not in {conversation.key for conversation in jonas.conversations()}:
        jonas.add([*messages, {"role": "assistant", "content": reply}], conversation=RETURNS_CONVERSATION)
    return context, reply


def _cite(context: Context, words: str) -> str:
    """Return the labels of the lines that have these words."""
    return "".join(line.partition(" ")[0] for line in context.text.splitlines() if words in line)


def _answer_and_change_policy(db: Database, policy: Path) -> None:
    """Record an answer that cites the time limit for returns, and then shorten that limit."""
    context = db.user("elin", name="Elin").context("How long do I have to return it?")
    answer = f"You have {_OLD_TIME_LIMIT} from delivery {_cite(context, _OLD_TIME_LIMIT)}."
    context.answered(answer, conversation="wrong-size", author="Assistant")
    text = policy.read_text("utf-8").replace(_OLD_TIME_LIMIT, _NEW_TIME_LIMIT)
    db.put_document(policy.stem, file=(policy.name, text.encode()), domain="organization")
