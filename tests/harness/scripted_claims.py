"""A language model that reads sentences of a few fixed forms for claims. It tests the protocol, never quality."""

import re
from contextlib import contextmanager

from tests.harness.chat_api import chat_response, read_data
from tests.harness.clients.operations import settle
from tests.harness.embedding_api import serve_api
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

TYPES = """
"A business."
type Company @node(domain: ORGANIZATION) @context @extract(fields: ["founded", "products", "seat", "owners"]) {
  name: String! @unique @name
  aliases: [String!] @name
  founded: Int @range(min: 1500)
  products: [String!]
  tier: String
  seat: Place @relationship(type: "BASED_IN", direction: OUT)
  owners: [Company!]! @relationship(type: "OWNS", direction: IN, properties: "Stake")
}
type Stake @relationshipProperties { percent: Float }
type Place @node(domain: ORGANIZATION) @extract { name: String! @unique @name }
type Deal @node(domain: USER) @context @extract {
  name: String! @name
  value: Float
  status: String! @default(value: "open") @access(create: STAFF, update: STAFF)
  company: Company @relationship(type: "WITH", direction: OUT)
}
"""

_WAITING = "{ operations { modelBacklog { waitingEvents } } }"
_NAME = r"(It|[A-Z]\w+(?: [A-Z]\w+)*)"
_FORMS = {
    # The type of the subject, its field, the type of the value if that is a thing, and whether it ends.
    rf"{_NAME} was founded in (\w+)": ("Company", "founded", None, False),
    rf"{_NAME} is run by {_NAME}": ("Company", "boss", None, False),
    rf"{_NAME} makes (\w+)": ("Company", "products", None, False),
    rf"{_NAME} stopped making (\w+)": ("Company", "products", None, True),
    rf"{_NAME} is based in {_NAME}": ("Company", "seat", "Place", False),
    rf"{_NAME} has left {_NAME}": ("Company", "seat", "Place", True),
    rf"{_NAME} belongs to {_NAME}(?: by (\d+) percent)?": ("Company", "owners", "Company", False),
    rf"{_NAME} was renamed {_NAME}": ("Company", "name", None, False),
    rf"{_NAME} has the tier (\w+)": ("Company", "tier", None, False),
    rf"{_NAME} is also called {_NAME}": ("Company", "alias", None, False),
    rf"{_NAME} has (closed)": ("Company", "gone", None, False),
    rf"My deal {_NAME} is worth (\d+)": ("Deal", "value", None, False),
    rf"My deal {_NAME} is (paid)": ("Deal", "status", None, False),
    rf"My deal {_NAME} is with {_NAME}": ("Deal", "company", "Company", False),
}


class ScriptedClaims:
    """The word "It" means the last subject, also in the context. `documents` are those of the calls for claims."""

    def __init__(self):
        self.documents = []
        self.failure = None
        self._query = None

    def ask(self, user, query=None, question="What do we know?"):
        """Return an answer that repeats the rows of a query, or without one all that the model was given."""
        self._query = query
        return user.ask(question)

    def _answer(self, data):
        if "result" in data:
            return {"answer": f"So it is: {data['result']['rows']} [{data['result']['label']}]."}
        if self._query:
            return {"query": self._query, "answer": None}
        return {"answer": f"So it is: {data.get('context')}"}

    @property
    def read_sentences(self):
        return [text for each in self.documents for part in each["texts"] for text in part.get("read", {}).values()]

    def respond(self, handler):
        data = read_data(handler.recorded_request)
        if "question" in data:
            return chat_response(self._answer(data))(handler)
        if "texts" not in data:
            return chat_response({"facts": []})(handler)
        if self.failure and (responder := self.failure(data)):
            return responder(handler)
        self.documents.append(data)
        return chat_response(write_reply(data))(handler)


def write_reply(data):
    things, values, gone = {}, [], []

    def name_thing(type_, name, number):
        known = [each["id"] for each in data["known"] if each["names"][0].startswith(f"{name} ")]
        thing = {"id": f"t{len(things)}", "type": type_, "name": name, "sentence": number, "other_names": []}
        return things.setdefault((type_, name), thing | {"known": known[0] if len(known) == 1 else ""})

    subject = None
    for part in data["texts"]:
        for number, sentence in (part.get("read") or part["context"]).items():
            matches = ((re.fullmatch(form + r"\.", sentence), meaning) for form, meaning in _FORMS.items())
            match, (type_, field, other_type, ends) = next((each for each in matches if each[0]), (None, (None,) * 4))
            if match and match[1] != "It":
                subject = (type_, match[1], int(number))
            if not (match and subject and "read" in part):
                continue

            thing, value = name_thing(*subject), match[2]
            entry = {"sentence": int(number), "thing": thing["id"]}
            if field == "alias":
                thing["other_names"].append(value)
            elif field == "gone":
                gone.append(entry)
            else:
                value = name_thing(other_type, value, int(number))["id"] if other_type else value
                details = [{"field": "percent", "value": each} for each in match.groups()[2:] if each]
                values.append(entry | {"field": field, "value": value, "ends": ends, "details": details})
    return {"things": list(things.values()), "values": values, "gone": gone}


@contextmanager
def serve_claims():
    """Yield the model, and the settings of a server that uses it."""
    model = ScriptedClaims()
    with serve_api(model.respond) as api:
        settings = {"llm.base_url": api.url, "limits.model_gather_ms": 0, "llm.attempts": 1}
        yield model, settings | {"language_model": "openai", "fact_extractor": "auto"}


@contextmanager
def open_with_claims(path=None):
    with serve_claims() as (model, settings), open_with_defaults(path, settings) as database:
        yield model, database


def wait_for_nodes(db):
    """Wait until the model has read all texts, and the nodes follow. `db` is an administrator's client."""
    settle(db)
    wait_until(lambda: not db.graphql(_WAITING)["operations"]["modelBacklog"]["waitingEvents"])
    settle(db)


def read_graph(client):
    """Return the typed nodes and their relations, without IDs."""
    nodes = client.query("MATCH (n) WHERE n:Company OR n:Place OR n:Deal RETURN properties(n) AS properties")
    relations = client.query("MATCH (a)-[r:BASED_IN|OWNS|WITH]->(b) RETURN a.name, type(r), b.name, r.percent")
    described = sorted((row["properties"] for row in nodes), key=lambda node: node["name"])
    lines = (" ".join(str(value) for value in row.values() if value is not None) for row in relations)
    return described, sorted(lines)
