"""A language model that has a written reply for each message. It tests the protocol, never the quality."""

from collections import defaultdict

from tests.harness.chat_api import chat_response, fact, read_data
from tests.harness.waiting import wait_until

FICTION, MATERIAL = ({"passages": [{"source": source}]} for source in ("fiction", "material"))


def claim(text, predicate, object_, *topics, **changes):
    """Return a fact about Ada with the fields that the schema asks for."""
    fields = fact("", text=text, predicate=predicate, object=object_, object_type=None, topics=topics, is_vital=False)
    return {name: value for name, value in (fields | changes).items() if name not in ("quote", "event")}


def paid(value, purpose="", **changes):
    return {"value": value, "unit": "EUR", "purpose": purpose} | changes


class ScriptedReadings:
    """An entry quotes its whole message, and refers to what is known by words of its text after a `~`."""

    def __init__(self, replies):
        self.replies, self.documents, self.pair_count, self.is_down = replies, [], 0, False

    @property
    def read_texts(self):
        return [event["text"] for data in self.documents for event in data["events"]]

    def respond(self, handler):
        if self.is_down:
            return handler.send(503, b"{}")
        data, reply = read_data(handler.recorded_request), defaultdict(list, facts=[], amounts=[], plans=[])
        self.documents += [data] if "events" in data else []
        self.pair_count += len(data.get("pairs", ()))
        known = [each for part in ("known", "plans", "amounts") for each in data.get(part, ())]
        for event in data.get("events", ()):
            for part, entries in ({"passages": [{"source": "own"}]} | self.replies.get(event["text"], {})).items():
                place = {"quote": event["text"].partition("[…]")[0], "event": event["number"]}
                reply[part] += (place | {name: _resolve(it, known) for name, it in each.items()} for each in entries)
        return chat_response(reply)(handler)


def _resolve(value, known):
    if isinstance(value, list):
        return [_resolve(each, known) for each in value]
    is_reference = isinstance(value, str) and value.startswith("~")
    return next((each["id"] for each in known if is_reference and value[1:] in str(each)), value)


def wait_for_model(user):
    user.memories(limit=1)
    wait_until(lambda: not list(user.query("MATCH (s:Stream) WHERE s.facts_read < s.consolidated RETURN s.id")))


def consolidate(db):
    mutation = (
        "mutation ($after: ID) { consolidate(input: {after: $after}) { ... on ConsolidatePayload { lastEvent } } }"
    )
    after = None
    while after := db.graphql(mutation, {"after": after})["consolidate"]["lastEvent"]:
        pass
