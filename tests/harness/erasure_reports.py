"""Erase, and check that the preview, the result, the receipt and a repetition all name the same items that stay."""

import uuid

import jwt

from tests.harness.clients.operations import mutate
from tests.harness.film_shop import open_http

TYPES = """
type Company @node(domain: ORGANIZATION) @context @extract(fields: ["boss", "founded", "products", "seat"]) {
  name: String! @unique @name
  boss: String!
  founded: Int
  products: [String!]
  tier: String
  seat: Place @relationship(type: "BASED_IN", direction: OUT)
}
type Place @node(domain: ORGANIZATION) @extract { name: String! @unique @name }
type Deal @node @context @extract @access(delete: STAFF) { name: String! @name  value: Float }
type Customer @node(domain: ORGANIZATION) { login: String @unique @user  phone: String }
type Tag @node(domain: ORGANIZATION) { name: String! @unique  remark: String  uses: Int }
type Note @node { text: String!  tags: [Tag!]! @relationship(type: "TAGGED", direction: OUT) }
type Mutation {
  addTag(name: String!): Tag! @access(call: USER, writeAs: STAFF)
    @cypher(statement: "MERGE (t:Tag {name: $name}) SET t.uses = coalesce(t.uses, 0) + 1 RETURN t")
  remark(name: String!, text: String!): Tag @access(call: USER, writeAs: STAFF)
    @cypher(statement: "MATCH (t:Tag {name: $name}) SET t.remark = $text RETURN t")
  signUp(phone: String!): Customer! @access(call: USER, writeAs: STAFF)
    @cypher(statement: "CREATE (c:Customer {login: $caller, phone: $phone}) RETURN c")
}
"""
_EFFECTS = "isEmpty effects { outcome reason node { id } }"
_PREVIEW = f"""query ($selection: ErasureSelection!) {{
    erasurePreview(selection: $selection, first: 1000) {{ {_EFFECTS} }}
}}"""
_PAYLOAD = f"ids purged signedReceipt remaining {{ {_EFFECTS} }}"


def create_headers(db):
    return {"authorization": f"Bearer {(db.path / 'admin.key').read_text().strip()}", "x-memql-tenant": db.tenant_name}


def call(db, user, mutation):
    """Run a mutation of the types as a user."""
    with open_http(db) as http:
        headers = create_headers(db) | {"x-memql-principal": user}
        body = http.post("/graphql/app", json={"query": f"mutation {{ {mutation} {{ __typename }} }}"}, headers=headers)
    assert "errors" not in body.json(), body.text


def erase_and_compare(client, **selection):
    """Return the reasons of the items that stay, by their IDs; None if the selection has nothing."""
    preview = client.graphql(_PREVIEW, {"selection": selection})["erasurePreview"]
    key = uuid.uuid4().hex
    payload = mutate(client, "erase", _PAYLOAD, selection=selection, idempotencyKey=key)
    if "problems" in payload:
        assert (payload["problems"][0]["code"], preview["effects"]) == ("NOTHING_SELECTED", [])
        return None

    retained = _list_effects(preview, "RETAINED")
    assert payload["purged"]
    assert set(payload["ids"]) <= _list_effects(preview, "ERASED").keys()
    repetitions = [mutate(client, "erase", _PAYLOAD, selection=selection, idempotencyKey=each) for each in (key, None)]
    for result in (payload, *repetitions):
        claims = jwt.decode(result["signedReceipt"], options={"verify_signature": False})
        assert _list_effects(result["remaining"], "RETAINED") == retained
        assert (claims["complete"], claims["retained_items"]) == (True, len(retained))
        assert sorted(claims["retained_ids"]) == sorted(retained)
    return retained


def _list_effects(preview, outcome):
    return {each["node"]["id"]: each["reason"] for each in preview["effects"] if each["outcome"] == outcome}
