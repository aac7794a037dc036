"""The story of `story.py` with statements, which are told, replaced, corrected, pinned, forgotten and erased.

Nobody sees another's statements, and the past keeps those that it had unless they are erased. Each current one has its
sentence. An answer is outdated once a statement that it cites has changed, and an undo brings that back.
"""

from tests.harness.clients.operations import mutate, settle
from tests.harness.worlds.story import USERS, Story, find_markers

SENTENCES = (
    "coeliac here, ever since {}",
    "welder here, at the shipyard in {}",
    "Going forward I want miles and Fahrenheit, as in {}.",
    "from now on i want very short answers, like my boss {} gives",
    "from now on i want long detailed answers with the reasoning, like my boss {} gives",
)
"""The classifiers must read each alike with any marker. Without "my boss", a few markers pass for a language."""
PROFILE_STEPS = {"state": 10, "steer": 6, "replace": 3, "outdate_answer": 5, "erase_statement": 3}
STATEMENTS = """MATCH (s:Insight {category: 'statement'})
    RETURN s.id AS id, s.owner AS owner, s.text AS text, s.pinned AS pinned ORDER BY id"""
SOURCES = """MATCH (s:Insight {category: 'statement'})-[:DERIVED_FROM]->(m:Memory) WHERE retired_at(m) IS NULL
    RETURN s.id AS id, m.text AS text"""
UNRELATED = "How many legs does a spider have?"
"""It must match none of the sentences: a match brings later messages along, since all markers sound alike."""


class ProfileStory(Story):
    weights = {name: weight / 2 for name, weight in Story.weights.items()} | PROFILE_STEPS
    steps_of_users = (*Story.steps_of_users, *PROFILE_STEPS)

    def __init__(self, server, seed):
        super().__init__(server, seed)
        self.snapshots, self.steered = [], set()

    def take_step(self):
        super().take_step()
        (now,) = self.server.db.query("RETURN datetime() AS time")
        for actor in USERS:
            user, rows = self.client(actor), self.list_statements(actor)
            assert {row["owner"] for row in rows} <= {actor}
            sources = {(row["id"], marker) for row in user.query(SOURCES) for marker in find_markers(row["text"])}
            derived = (row for row in rows if row["id"] not in self.steered)
            assert {(row["id"], marker) for row in derived for marker in find_markers(row["text"])} <= sources
            self.snapshots.append((actor, now["time"], rows))
        actor, time, rows = self.rng.choice(self.snapshots)
        past = self.client(actor).query(f"AS OF $time {STATEMENTS}", time=time)
        assert [it for it in past if it["text"]] == [it for it in rows if self.items[it["id"]]["properties"]]

    def list_statements(self, actor):
        settle(self.server.db)
        return list(self.client(actor).query(STATEMENTS))

    def pick_statement(self, actor):
        rows = self.list_statements(actor)
        return self.rng.sample(rows, min(1, len(rows)))

    def read_prompt(self, actor):
        settle(self.server.db)
        return self.client(actor).context(UNRELATED, max_tokens=4_000, explain=True, where={"owner": actor})

    def tell(self, actor, sentence):
        """Return the ID of the message, and its statement."""
        marker, key = self.create_marker(actor), f"chat{len(self.markers)}"
        (event,) = self.client(actor).add(sentence.format(marker), conversation=key).ids
        rows = [row for row in self.list_statements(actor) if marker in row["text"]]
        assert len(rows) == 1, (sentence, marker, self.client(actor).facts())
        return event, rows[0]

    # The steps

    def state(self, actor):
        self.tell(actor, self.rng.choice(SENTENCES))

    def steer(self, actor):
        for row in self.pick_statement(actor):
            user, other = self.client(actor), self.client(USERS[actor == USERS[0]])
            assert "problems" in mutate(other, "pinItem", id=row["id"], pinned=not row["pinned"])
            (user.unpin if row["pinned"] else user.pin)(row["id"])
            self.steered.add(row["id"])
            pinned = [line.text for line in self.read_prompt(actor).lines if line.reason == "always"]
            assert (find_markers(row["text"]) <= find_markers(pinned)) != bool(row["pinned"])

    def replace(self, actor):
        _, old = self.tell(actor, SENTENCES[3])
        event, _ = self.tell(actor, SENTENCES[4])
        assert old not in (rows := self.list_statements(actor)), (old, rows[-1])
        if self.rng.random() < 0.5:
            self.client(actor).forget(event)
        else:
            self.client(actor).erase(event)
        assert old in self.list_statements(actor)

    def outdate_answer(self, actor):
        user, (_, row) = self.client(actor), self.tell(actor, SENTENCES[0])
        context = self.read_prompt(actor)
        (label,) = (line.label for line in context.lines if row["id"] in line.item_ids)
        answer, position = context.answered(f"Take the rice [{label}]."), settle(self.server.db)
        assert answer not in [each.id for each in user.answers(outdated=True)]
        if self.rng.random() < 0.5:
            user.forget(row["id"])
        else:
            user.update(row["id"], f"no wheat since {self.create_marker(actor)}")
        assert answer in [each.id for each in user.answers(outdated=True)]
        assert not find_markers(row["text"]) & find_markers(self.read_prompt(actor).text)
        assert "problems" not in mutate(user, "undo", position=position + 1)
        assert row in self.list_statements(actor)
        assert find_markers(row["text"]) <= find_markers(self.read_prompt(actor).text)

    def erase_statement(self, actor):
        for row in self.pick_statement(actor):
            self.erase_selection(actor, ids=[row["id"]])
            self.state(actor)
            assert not find_markers(row["text"]) & find_markers(self.list_statements(actor))
