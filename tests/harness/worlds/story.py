"""Two users and an administrator use all features that take something away, in a random order, through the client.

After each step, its preview has said what it did, nobody has lost an item to another's action unless the manual says
so, and no erased word is in a result or a file. Each text has a word of its own, its marker.
"""

import random
import re
from collections import defaultdict
from contextlib import suppress

from memql.client import OperationError
from tests.harness.clients.operations import apply_rules, mutate, preview_erasure, settle
from tests.harness.files import read_files

USERS, ADMIN = ("ann", "bob"), "local"
SENTENCES = (
    "I live in {}.", "I work at {}.", "My sister {} lives in Ghent.", "I'll send the report to {} by Friday.",
    "Maria Lopez works at {}.", "I moved to {}. I am allergic to nuts.",
)  # fmt: skip
RULES = (
    {"template": "chats", "days": 1}, {"template": "old", "days": 3},
    {"query": "MATCH (m:Memory) RETURN m ORDER BY m.recorded_at, m.id LIMIT 2"},
    {"query": "MATCH (m:Event|Fact) RETURN m ORDER BY m.id DESC SKIP 6"},
)  # fmt: skip
STATEMENTS = (
    "CREATE (:Place {name: $word})",
    "MATCH (m:Memory) WITH m ORDER BY m.id DESC LIMIT 1 CREATE (:Place {name: $word})-[:NOTED_IN]->(m)",
    "MATCH (n:Place) WHERE n.owner = $owner SET n.name = $word",
    "MATCH (n:Place) WHERE n.owner = $owner DETACH DELETE n",
)
STEPS = {
    "add": 5, "remember": 3, "put": 5, "remove": 2, "write": 2, "share": 2, "revoke": 1, "answer": 4, "correct": 1,
    "accept": 1, "derive_insights": 1, "run_rules": 2, "undo": 3, "forget": 2, "erase": 4, "erase_user": 0.3,
    "restart": 1,
}  # fmt: skip
HISTORY = """WITH HISTORY MATCH (n) RETURN id(n) AS id, kind(n) AS kind, n.owner AS owner, n.domain AS domain,
    properties(n) AS properties, retired_at(n) IS NULL AS is_current ORDER BY recorded_at(n)"""
NAMED_BY = """MATCH (e:Entity)-[:DERIVED_FROM]->(:Event {role: 'document'}) WITH DISTINCT e
    MATCH (e)<-[:MENTIONS|ABOUT|SUBJECT|OBJECT]-(n:Memory|Fact|Stream) RETURN id(e) AS id, collect(id(n)) AS sources"""
UNDO_PREVIEW = "query ($at: Position) { undoPreview(position: $at, first: 1000) { effects { node { id } } } }"


def find_markers(value):
    return set(re.findall("zorv[b-z]{4}ia", str(value).lower()))


class Story:
    """Each step is a method that takes the name of who acts. It may return the IDs of what others lose by right."""

    weights = STEPS
    steps_of_users = "add", "share", "revoke", "answer", "erase_user"

    def __init__(self, server, seed):
        self.server, self.rng = server, random.Random(seed)
        self.steps, self.markers, self.erased_markers = [], [], set()
        self.markers_by_key = defaultdict(set)
        """By owner and key, in all lives of that key."""
        self.echoed_markers = set()
        """Those that a reply repeats in its own words. To erase one of the two messages leaves the other."""
        self.independent_answers = set()
        """Those that use nothing of another user."""
        self.writes, self.items, self.visible = defaultdict(list), {}, defaultdict(set)

    def take_step(self):
        (step,), actor = (
            self.rng.choices([*self.weights], self.weights.values()),
            self.rng.choice([*USERS, *USERS, ADMIN]),
        )
        actor = self.rng.choice(USERS) if step in self.steps_of_users else actor
        self.steps.append(f"{actor}: {step}")
        position, visible = settle(self.server.db), self.visible
        allowed = getattr(self, step)(actor) or set()
        if settle(self.server.db) > position and step in (
            "put",
            "remove",
            "write",
            "forget",
            "undo",
            "correct",
            "accept",
        ):
            self.writes[actor].append(position + 1)
        self.read_state()
        for name in {*USERS, ADMIN} - (set() if step in ("restart", "run_rules") else {actor}):
            lost = [self.items[id_] for id_ in visible[name] - self.visible[name] - allowed]
            # An answer that repeats a shared item is hidden or erased when its owner takes that back.
            assert not [it for it in lost if it["kind"] != "AgentAnswer" or it["id"] in self.independent_answers]
        assert not self.erased_markers & find_markers(self.items)

    def read_state(self):
        settle(self.server.db)
        self.items = {}
        for row in self.server.db.query(HISTORY):
            markers = find_markers(row) | self.items.get(row["id"], {}).get("markers", set())
            self.items[row["id"]] = row | {"markers": markers}
        query = "MATCH (n) WHERE n.owner = $owner RETURN id(n) AS id"
        self.visible = {it: {row["id"] for row in self.client(it).query(query, owner=it)} for it in (*USERS, ADMIN)}

    def list_ids(self, field):
        """Return the items that are current, or that have their `properties`."""
        return {id_ for id_, item in self.items.items() if item[field] and item["kind"] != "ConsolidationRun"}

    def client(self, actor):
        return self.server.db if actor == ADMIN else self.server.db.user(actor, name=actor.title())

    def create_marker(self, actor, key=None):
        self.markers.append(marker := f"zorv{''.join(self.rng.choices('bdgklmnoprstu', k=4))}ia")
        if marker in self.markers[:-1]:
            return self.create_marker(actor, key)
        self.markers_by_key[actor, key].add(marker)
        return marker.title()

    def create_sentence(self, actor, key=None):
        return self.rng.choice(SENTENCES).format(self.create_marker(actor, key))

    def pick(self, actor, *kinds):
        """Return a list with one of the actor's current items, if there is any."""
        items = [it for id_, it in self.items.items() if id_ in self.visible[actor] and it["kind"] in kinds]
        return self.rng.sample(items, min(1, len(items)))

    def check_erased(self):
        """Check that what has left the history has also left the files and the contexts."""
        assert mutate(self.server.db, "erase", "ids purged", selection={"derivedFromErased": True}) == {
            "ids": [],
            "purged": True,
        }
        self.erased_markers = set(self.markers) - find_markers(self.items)
        for path, content in read_files(self.server.directory):
            assert not find_markers(re.findall(rb"[Zz]orv....ia", content)) & self.erased_markers, path
        for user in map(self.client, USERS):
            assert not find_markers([user.context("Where do I live?").text, user.profile()]) & self.erased_markers

    # The steps

    def add(self, actor):
        key = self.rng.choice(["home", "work"])
        self.client(actor).add([self.create_sentence(actor, key) for _ in range(2)], conversation=key)

    def remember(self, actor):
        key = self.rng.choice([None, "note"])
        self.client(actor).remember(self.create_sentence(actor, key), key=key)

    def put(self, actor):
        key = self.rng.choice(["manual", "policy"])
        self.change_document(actor, "putDocument", key=key, text=f"Keep it dry.\n\n{self.create_sentence(actor, key)}")

    def remove(self, actor):
        self.change_document(actor, "removeDocument", key=self.rng.choice(["manual", "policy"]))

    def change_document(self, actor, mutation, **fields):
        fields["domain"] = "ORGANIZATION" if actor == ADMIN else "USER"
        request = self.client(actor), mutation, "removedSections outdatedAnswerIds"
        assert mutate(*request, **fields, dryRun=True) == mutate(*request, **fields)

    def write(self, actor):
        statement, values = self.rng.choice(STATEMENTS), {"word": self.create_marker(actor), "owner": actor}
        self.client(actor).execute(statement, **{name: it for name, it in values.items() if f"${name}" in statement})

    def share(self, actor):
        recipient = USERS[actor == USERS[0]]
        grant = self.client(actor).share(recipient, kinds=["Memory", "Fact"], sources=self.rng.random() < 0.5)
        self.client(recipient).accept(grant.id)

    def revoke(self, actor):
        for grant in self.client(actor).grants(received=False):
            self.client(actor).revoke(grant.id)

    def answer(self, actor):
        user = self.client(actor)
        hits = user.search("Who lives or works where?", min_relevance=0, limit=5)
        given = [hit.item for hit in hits if find_markers(hit.text)]
        if given:
            id_ = user.record_answer(f"{min(find_markers(given[0].text))} [1]", given)
            if self.items[given[0].id]["owner"] in (actor, ADMIN):
                self.independent_answers.add(id_)

    def correct(self, actor):
        for item in self.pick(actor, "Memory", "Fact"):
            values = (
                {"object": self.create_marker(actor)}
                if item["kind"] == "Fact"
                else {"text": self.create_sentence(actor)}
            )
            mutate(self.client(actor), "correctItem", id=item["id"], set=values)

    def accept(self, actor):
        for item in self.pick(actor, "Proposal"):
            mutate(self.client(actor), "acceptProposal", id=item["id"])

    def derive_insights(self, actor):
        mutate(self.server.db, "updateInsights")
        return {id_ for id_, item in self.items.items() if item["kind"] == "Insight"}

    def run_rules(self, actor):
        db = self.server.db
        self.server.pass_days(2)
        preview = db.preview_retention(**self.rng.choice(RULES), all_owners=True, limit=100)
        rule = db.add_retention_rule("rule", preview, erase_after_days=self.rng.choice([None, 1, 1]))
        (alone,) = mutate(db, "applyRetentionRules", "results { items }", rules=[rule.id], dryRun=True)["results"]
        assert {item.id for item in preview.items} <= set(alone["items"])
        assert preview.derived_count in (None, len(alone["items"]) - preview.count)
        current, unerased = self.list_ids("is_current"), self.list_ids("properties")
        dry_run = apply_rules(db, "items", "erasedItems", is_dry=True)
        sources = {row["id"]: set(row["sources"]) for row in db.query(NAMED_BY)}
        counts, before = apply_rules(db), self.items
        forgotten, erased = (set().union(*lists) for lists in zip(*dry_run, strict=True))
        self.read_state()
        assert not [before[id_] for id_ in (unerased - self.list_ids("properties")) ^ erased]
        assert counts == [tuple(map(len, lists)) for lists in dry_run]
        assert current - self.list_ids("is_current") == (forgotten | erased) & current
        self.check_erased()
        # The manual: an entity that came from documents ends when nothing names it any more.
        return forgotten | erased | {id_ for id_, own in sources.items() if own <= forgotten | erased}

    def undo(self, actor):
        for position in self.writes[actor][-self.rng.choice([1, 1, 2]) :][:1]:
            listed = None
            with suppress(OperationError):
                listed = self.client(actor).graphql(UNDO_PREVIEW, {"at": position})["undoPreview"]["effects"]
            current = self.list_ids("is_current")
            result = mutate(self.client(actor), "undo", position=position)
            assert not ("problems" in result and listed), result
            self.read_state()
            assert current - self.list_ids("is_current") <= {effect["node"]["id"] for effect in listed or ()}

    def forget(self, actor):
        for item in self.pick(actor, "Memory", "Event", "Fact", "Stream", "RetentionRule"):
            assert "problems" not in mutate(self.client(actor), "forgetItem", id=item["id"])

    def erase(self, actor):
        kinds = self.rng.choice([["Stream"], ["Memory"], ["Event"], ["Fact", "Plain node", "Task"]])
        for item in self.pick(actor, *kinds):
            key = item["properties"].get("external_key") or ""
            lives = [
                it for it in self.items.values() if (it["owner"], it["properties"].get("external_key")) == (actor, key)
            ]
            is_latest = all(it["id"] <= item["id"] for it in lives)
            erased, named = self.erase_selection(actor, ids=[item["id"]])
            markers = item["markers"] | (self.markers_by_key[actor, key] if is_latest else set())
            left = markers & find_markers(self.items) - find_markers([self.items[id_] for id_ in named])
            # One statement gives several nodes the same name.
            assert left <= self.echoed_markers or item["kind"] == "Plain node", (
                item,
                [it for it in self.items.values() if it["markers"] & left],
            )
            # The manual: an answer is erased with any item of the organization that it was given.
            return {id_ for id_ in erased if actor == ADMIN and self.items[id_]["kind"] == "AgentAnswer"}
        return None

    def erase_user(self, actor):
        if self.visible[actor]:
            self.erase_selection(actor, owner=actor)
            assert all(it <= self.erased_markers for (owner, _), it in self.markers_by_key.items() if owner == actor)

    def erase_selection(self, actor, **selection):
        """Return the IDs of the erased items, and of those that the result names as remaining."""
        client, unerased = self.client(actor), self.list_ids("properties")
        preview = preview_erasure(client, **selection)
        result = mutate(client, "erase", "ids remaining { effects { node { id } } }", selection=selection)
        named = {effect["node"]["id"] for effect in result["remaining"]["effects"]}
        self.read_state()
        erased = unerased - self.list_ids("properties")
        # A preview doesn't show the answers that the actor can't see.
        assert preview["ERASED"] <= set(result["ids"]) <= erased
        assert all(self.items[id_]["kind"] == "AgentAnswer" for id_ in erased - preview["ERASED"])
        assert named == preview["RETAINED"], [self.items[id_] for id_ in named ^ preview["RETAINED"]]
        self.check_erased()
        return erased, named

    def restart(self, actor):
        visible = dict(self.visible)
        self.server.restart()
        self.read_state()
        assert all(self.visible[name] == ids for name, ids in visible.items())
