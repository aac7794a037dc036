"""A help desk with access rules, a team, own operations, a synced table, bulk rows and values from `@extract`.

The sentences are model-written, in the forms that `tests/harness/scripted_claims.py` reads.
"""

import json

import httpx

from tests.harness.partitions import name_users
from tests.harness.scripted_claims import wait_for_nodes
from tests.harness.waiting import MAX_SECONDS
from tests.releases.sample_chats import mutate

TENANTS = {"whole": None, "partitioned": 2}
"""The desk is stored twice, with these numbers of partitions."""
CUSTOMERS = name_users(2)
MEMBER = "hana"
FORMER_MEMBER = "ivo"
USERS = (*CUSTOMERS, MEMBER, FORMER_MEMBER)

_BULK_ROWS = 70
"""A statement stores 32 or more relations as a run in its record, and each 32 as a block in the journal's index. So
these fill two blocks, and some are left."""
DEVICES = [
    {
        "number": number,
        "name": f"Router {number}",
        "price": 10.0 * number,
        "released": f"{1980 + number}-05-14",
        "ports": "usb;lan" if number % 2 else None,
        "shelf_code": "AB"[number % 2],
    }
    for number in range(1, 41)
]
"""The table as it was last synced."""
RETIRED_DEVICE = DEVICES[0] | {"number": 99, "name": "Modem"}
"""An earlier sync had this row too."""
_PARTS = [{"code": f"P{row:02}", "grams": 3 * row, "device": 1 + row % 30} for row in range(1, _BULK_ROWS + 1)]

REGISTER_WORD = "zeppelinite"
"""Only the document `register` has this word, and the value that was read from it."""
_DOCUMENTS = {
    "history": "Norvik was founded in 1993. It makes valves. It is based in Tartu.",
    "register": f"Norvik was founded in 1994. It makes {REGISTER_WORD}.",
}

_TICKETS = """
type Ticket @node @access(team: "support", read: TEAM, update: [OWNER, TEAM], delete: STAFF) {
  subject: String!
  isSolved: Boolean @access(create: TEAM, update: TEAM)
}

type Contract @node @access(read: STAFF, create: STAFF, update: STAFF) {
  number: Int! @unique(scope: TENANT)
}
"""
"""A tenant with partitions refuses these rules."""

_LOAD_PARTS = """UNWIND $rows AS row
    MATCH (d:Device {number: row.device})
    CREATE (:Part {code: row.code, grams: row.grams})-[:FITS {screws: row.device % 4}]->(d)"""
_LOAD_CABLES = """UNWIND range(1, $count) AS number
    CREATE (:Socket {number: number, domain: 'organization'})
        -[:WIRED_TO]->(:Plug {number: number, domain: 'organization'})"""

_QUERIES = {
    "devices": """MATCH (d:Device)-[r:STORED_ON]->(s)
        RETURN id(d), d.number, d.name, d.price, d.released, d.ports, id(r), s.code""",
    "parts": "MATCH (p:Part)-[r:FITS]->(d) RETURN id(p), p.code, p.grams, id(r), r.screws, d.number",
    "cables": "MATCH (s:Socket)-[r:WIRED_TO]->(p) RETURN id(s), s.number, id(r), id(p), p.number",
    "companies": "MATCH (c:Company)-[:BASED_IN]->(p) RETURN id(c), c.name, c.founded, c.products, c.tier, p.name",
}
"""All users get the same rows for these."""
_USER_QUERIES = {
    "repairs": "MATCH (r:Repair)-[:OF]->(d) RETURN id(r), r.owner, r.hours, r.euros, r.note, d.number",
    "tips": "MATCH (t:Tip) RETURN id(t), t.owner, t.advice, t.stars",
    "playbook": "MATCH (p:Playbook) RETURN id(p), p.owner, p.step",
    "tickets": "MATCH (t:Ticket) RETURN id(t), t.owner, t.subject, t.isSolved",
    "contracts": "MATCH (c:Contract) RETURN id(c), c.owner, c.number",
    "deals": "MATCH (d:Deal)-[:WITH]->(c) RETURN id(d), d.name, d.value, c.name",
    "memories": "MATCH (m:Memory) RETURN id(m), m.owner, m.text",
    "claims": "MATCH (c:ModelClaim)-[:SUBJECT]->(n) RETURN id(c), n.name, c.property, c.value, c.sentence",
}
_READ = "query ($text: String!) { memql(query: $text, waitForMemories: true) { ... on MemqlResult { rows } } }"
_TOOLS = "{ tools { name description parameters writes } }"
_SOURCES = '{ company(name: "Norvik") { _sources { field value sentence source isApplied } } }'


def fill(db, typedefs, *, has_partitions):
    """Write the desk to a tenant whose server has the scripted model."""
    db.apply_typedefs(typedefs if has_partitions else typedefs + _TICKETS)
    _add_catalog(db)
    _add_team(db)

    for number, customer in enumerate(map(db.user, CUSTOMERS), 1):
        call_tool(customer, "orderRepair", number=number, hours=2)
        customer.execute("MATCH (r:Repair) SET r.note = 'Ring twice'")
        customer.execute("CREATE (:Tip {advice: $advice, stars: 4})", advice=f"Restart router {number}")
    if not has_partitions:
        _add_tickets(db)

    _add_texts(db)


def _add_catalog(db):
    db.sync_table("Shelf", [{"code": "A"}, {"code": "B"}], key="code")
    sync_devices(db, [DEVICES[0] | {"price": 12.0}, *DEVICES[1:], RETIRED_DEVICE])
    sync_devices(db, DEVICES)

    home = db.in_partition("home")
    home.execute(_LOAD_PARTS, rows=_PARTS)
    home.execute(_LOAD_CABLES, count=_BULK_ROWS)

    # A change dissolves the first block of each statement, and the second stays.
    home.execute("MATCH (:Part {code: 'P01'})-[r:FITS]->() SET r.screws = 9")
    home.execute("MATCH (:Socket {number: 1})-[r:WIRED_TO]->() DELETE r")


def _add_team(db):
    team = db.team("support")
    team.add(MEMBER, FORMER_MEMBER)
    db.put_document("goodwill", "Support may refund up to 50 euros without asking.", team="support")
    db.remember("The spare keys are in the blue drawer.", team="support")
    call_tool(db.user(FORMER_MEMBER), "addStep", step="Ask for the serial number")
    team.remove(FORMER_MEMBER)


def _add_tickets(db):
    for number, name in enumerate(CUSTOMERS, 1):
        db.user(name).execute("CREATE (:Ticket {subject: $subject})", subject=f"Router {number} blinks")
        db.execute("CREATE (:Contract {number: $number, owner: $owner})", number=number, owner=name)
    db.user(MEMBER).execute("MATCH (t:Ticket {subject: 'Router 1 blinks'}) SET t.isSolved = true")


def _add_texts(db):
    # The latest text wins, so each is read before the next.
    for key, text in _DOCUMENTS.items():
        db.put_document(key, text, domain="organization", title=key)
        wait_for_nodes(db)

    db.in_partition("home").execute("MATCH (c:Company {name: 'Norvik'}) SET c.tier = 'gold'")
    db.user(CUSTOMERS[0]).add("My deal Aurora is worth 500. My deal Aurora is with Norvik.", conversation="sales")
    wait_for_nodes(db)


def sync_devices(db, rows):
    return db.sync_table("Device", rows, key="number", delete=True)


def call_tool(user, name, /, **arguments):
    """Return the result of a tool, which must succeed."""
    output = user.tools().call(name, arguments)
    assert not output.startswith("Error"), output
    return json.loads(output)["result"]


def erase(db, id_):
    mutate(db, "erase", selection={"ids": [id_]})
    wait_for_nodes(db)


def ask_typed_api(db, tenant, user, query):
    """Return the data of an operation of `/graphql/app` for a user."""
    key = (db.path / "admin.key").read_text().strip()
    headers = {"authorization": f"Bearer {key}", "x-memql-tenant": tenant, "x-memql-principal": user}
    url = db.url.removesuffix("/graphql") + "/graphql/app"

    body = httpx.post(url, json={"query": query}, headers=headers, timeout=MAX_SECONDS, trust_env=False).json()
    assert "errors" not in body, body
    return body["data"]


def read_sources(db, tenant):
    """Return where the values of the company come from."""
    sources = ask_typed_api(db, tenant, CUSTOMERS[0], _SOURCES)["company"]["_sources"]
    return sorted(sources, key=lambda source: source["sentence"])


def read_rows(user, name):
    """Return the rows that a user gets for one of the desk's queries, as JSON."""
    text = (_QUERIES | _USER_QUERIES)[name]
    rows = user.graphql(_READ, {"text": text})["memql"]["rows"]
    return sorted(rows, key=lambda row: row[0])


def read_user_state(user):
    state = {name: read_rows(user, name) for name in _USER_QUERIES}
    state["documents"] = sorted(document.key for document in user.documents())
    state["tools"] = user.graphql(_TOOLS)["tools"]
    return state


def read_state(db, tenant):
    """Return the shared rows, and what each user sees and may call, as JSON."""
    state = {name: read_rows(db.user(CUSTOMERS[0]), name) for name in _QUERIES}
    state["sources"] = read_sources(db, tenant)
    state["members"] = db.team("support").members()
    state["typedefs"] = db.typedefs()
    state["users"] = {name: read_user_state(db.user(name)) for name in USERS}
    return state
