"""A shop whose customers use the typed API directly, and callers with real keys."""

from dataclasses import dataclass, field

import httpx

from tests.harness.clients.typed_api import GRAPHS
from tests.harness.waiting import MAX_SECONDS

FILM_TYPES = (GRAPHS / "films.graphql").read_text("utf-8")
TICKET_TYPES = """
type Ticket @node @context @access(team: "support", read: TEAM, update: [OWNER, TEAM], delete: TEAM) {
  id: ID! @id
  subject: String! @name
  state: String @default(value: "new") @access(create: TEAM, update: TEAM)
  film: Film @relationship(type: "NAMES", direction: OUT)
  replies: [Reply!]! @relationship(type: "ANSWERS", direction: IN)
}
type Reply @node @access(team: "support", read: TEAM, create: TEAM, update: STAFF, delete: STAFF) {
  text: String!
  ticket: Ticket @relationship(type: "ANSWERS", direction: OUT)
}
type Note @node(team: "support") @access(create: TEAM, update: TEAM) {
  id: ID! @id
  text: String
  film: Film @relationship(type: "CONCERNS", direction: OUT)
  ticket: Ticket @relationship(type: "NOTE_ON", direction: OUT)
}
extend type Mutation {
  escalate: Int @access(call: USER, writeAs: STAFF)
    @cypher(statement: "MATCH (t:Ticket) CREATE (:Note {id: randomUUID()})-[:NOTE_ON]->(t) RETURN count(t)")
}
"""
FILMS = """CREATE
    (:Film {id: 1, title: 'Harbour Lights', year: 1998, price: 4.5})<-[:COSTING_OF]-(:Costing {cost: 1.25}),
    (:Film {id: 2, title: 'The Salt Road', year: 2011, price: 9.0})"""
OUTCOME = "__typename ... on Error { problems { code message hint } } ... on Receipt { ids position }"
_CREATE_KEY = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"


@dataclass
class KeyHolder:
    """Sends requests with a key. `id` is the principal for whom they run."""

    http: httpx.Client
    id: str
    key: str
    headers: dict[str, str] = field(default_factory=dict)

    def acting_for(self, user):
        return KeyHolder(self.http, user, self.key, {"x-memql-principal": user})

    def request(self, method, path, body=None):
        headers = {"authorization": f"Bearer {self.key}", "accept": "application/json, text/event-stream"}
        return self.http.request(method, path, json=body, headers=headers | self.headers)

    def post(self, query, path="/graphql/app", /, **variables):
        headers = {"authorization": f"Bearer {self.key}", **self.headers}
        return self.http.post(path, json={"query": query, "variables": variables}, headers=headers).json()

    def ask(self, query, path="/graphql/app", /, **variables):
        """Run an operation that must succeed, and return the value of its only field."""
        body = self.post(query, path, **variables)
        assert "errors" not in body, body
        (value,) = body["data"].values()
        return value

    def mutate(self, call):
        """Run a generated mutation, and return its receipt or its problems."""
        return self.ask(f"mutation {{ {call} {{ {OUTCOME} }} }}")

    def send(self, mutation, /, **input_):
        """Run a mutation of the main API. The result is empty if the key lacks its scope."""
        selection = OUTCOME.partition("... on Receipt")[0] if mutation in ("memqlWrite", "writeBatch") else OUTCOME
        type_name = f"{mutation[0].upper()}{mutation[1:]}Input"
        document = f"mutation ($input: {type_name}!) {{ result: {mutation}(input: $input) {{ {selection} }} }}"
        body = self.post(document, "/graphql", input=input_)
        assert "data" in body or body["errors"][0]["extensions"]["code"] == "FORBIDDEN", body
        return (body.get("data") or {}).get("result") or {}

    def execute(self, statement, /, **params):
        return self.send("memqlWrite", statement=statement, params=params)

    def query(self, text):
        document = (
            "query ($text: String!) { memql(query: $text) { ... on MemqlResult { rows } ... on Error { message } } }"
        )
        result = self.ask(document, "/graphql", text=text)
        assert "rows" in result, result
        return result["rows"]

    def call_tool(self, name, /, **arguments):
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
        return self.request("POST", "/mcp", call).text


def open_http(db):
    return httpx.Client(base_url=db.url.removesuffix("/graphql"), trust_env=False, timeout=MAX_SECONDS)


def create_holder(db, http, principal, role="USER", **fields):
    input_ = {"name": "test", "principal": principal, "role": role, **fields}
    return KeyHolder(http, principal, db.graphql(_CREATE_KEY, {"input": input_})["createKey"]["secret"])
