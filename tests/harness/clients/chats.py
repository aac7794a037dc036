"""Chats of a user through the client, and what became of the requests to forget in them."""

import json
from pathlib import Path

from tests.harness.clients.operations import mutate

PROPOSALS = (
    "MATCH (p:Proposal) WHERE p.category = 'plea' AND p.decision IS NULL RETURN p.id AS id, p.command AS command"
)
_ALL_KINDS = ["Memory", "Event", "Fact", "Entity", "Insight", "Task"]

FORMS = [json.loads(line) for line in Path(__file__).with_name("attachment_messages.jsonl").read_text().splitlines()]
"""Messages with attachments, in the forms that both clients must read."""

CHAT = [
    {"role": "system", "content": "You are a cook."},
    {"role": "user", "content": "I am allergic to peanuts."},
    {"role": "assistant", "content": None, "tool_calls": [{"id": "c1", "function": {"name": "find", "n": 2**70}}]},
    {"role": "tool", "tool_call_id": "c1", "content": "\x1b[31mpeanuts: 3 recipes\x1b[0m \ud83d"},
    {"role": "assistant", "content": "Then no satay."},
]


def to_messages(*texts):
    """Return messages of the user and of the assistant in turn."""
    return [{"role": "assistant" if index % 2 else "user", "content": text} for index, text in enumerate(texts)]


def tell(user, *texts, conversation="default", is_at_once=False):
    """Add such messages. Each is consolidated before the next, as in a chat."""
    for part in [to_messages(*texts)] if is_at_once else to_messages(*texts):
        user.add(part, conversation=conversation)
        user.memories(limit=1)


def list_memories(user):
    return [memory.text for memory in user.memories()]


def list_proposals(user):
    return [(row["id"], row["command"]) for row in user.query(PROPOSALS)]


def accept_erasures(user):
    ids = [id_ for id_, command in list_proposals(user) if command == "EraseItem"]
    assert ids
    for id_ in ids:
        assert "problems" not in mutate(user, "acceptProposal", id=id_)


def list_plea_records(db):
    query = '{ audit(actor: "memql:pleas", first: 10) { nodes { position } } }'
    return sorted(node["position"] for node in db.graphql(query)["audit"]["nodes"])


def read_as_model(user, request):
    """Return in lower case what a model gets for a request: the context, the profile, and the results of its tools."""
    tools = user.tools(names=["search", "query"])
    names = {tool.action: tool.name for tool in tools}
    query = "WITH HISTORY MATCH (n) RETURN DISTINCT coalesce(n.text, n.content, n.title, n.name) AS a, n.payload AS b"
    results = [
        tools.call(names["search"], {"text": request, "kinds": _ALL_KINDS, "min_relevance": 0}),
        tools.call(names["query"], {"memql": query}),
    ]
    assert not [each for each in results if each.startswith("Error")]
    return "\n".join([user.context(request).text, str(user.profile()), *results]).lower()
