"""The story of `story.py` with all that derives again, between the decisions of people.

- Deriving again gives what deriving anew gives, apart from what people have decided.
- Those decisions survive every step.
- Erasing never shows a model more than forgetting does, or more than before.
"""

from collections import defaultdict
from dataclasses import dataclass, field, replace

from tests.harness.clients.chats import read_as_model
from tests.harness.clients.operations import apply_rules, derive_again, mutate, set_labels, settle
from tests.harness.worlds.story import USERS, Story, find_markers

HOME, SERIES = "I live in {}.", "Remind me every Thursday at 7pm to call {}."
SENTENCES = (
    HOME, SERIES, "I am allergic to {}.", "I have a cat called {}.", "I need to visit {}.",
    "I spent £{price} on {} tickets.", "Coeliac here, ever since {}.",
)  # fmt: skip
LABELS = {"ignored": ["health", "todo", "about"], "pinned": ["health", "about"], "withheld": ["health"]}
OVERRIDE_STEPS = {
    "tell": 9, "tell_off_record": 1, "edit": 5, "mark_fiction": 4, "change_labels": 4, "backfill": 1, "pin": 4,
    "rename": 3, "finish": 4, "remove_item": 4, "forget_inactive": 0.5, "compare_with_new": 3, "compare_removals": 1,
}  # fmt: skip
DERIVED = """MATCH (n:Fact|Task|Insight)
    WHERE n.owner = $owner AND (NOT n:Insight OR n.category IN ['amount', 'statement'])
    RETURN n.id AS id, kind(n) AS kind, coalesce(n.text, n.title) AS text, n.status AS status, n.pinned AS pinned,
        n.category AS category, n.recurrence AS recurrence"""
REQUEST = "What do you know about me, my health and my tasks?"


@dataclass
class Message:
    """`sentences` has the patterns by their markers."""

    conversation: str
    id: str
    time: str
    sentences: dict
    ending: str = "Thnks"

    def send(self, user, **options):
        # The same price on the same day may count as one expense.
        texts = [text.format(marker.title(), price=self.id[1:]) for marker, text in self.sentences.items()]
        message = {"role": "user", "content": " ".join([*texts, self.ending]), "id": self.id, "time": self.time}
        user.add(message, conversation=self.conversation, **options)


@dataclass
class Decisions:
    """Those of one user, by markers. `hidden` ones reach no model, and `removed` ones have no item. A sentence
    may give a task and a statement, so `kinds` has that of the one that was removed or renamed."""

    hidden: set = field(default_factory=set)
    removed: set = field(default_factory=set)
    kinds: dict = field(default_factory=dict)
    pins: dict = field(default_factory=dict)
    new_names: dict = field(default_factory=dict)
    finished_counts: dict = field(default_factory=dict)

    @property
    def changed(self):
        return {*self.pins, *self.new_names, *self.new_names.values(), *self.finished_counts}


class OverrideStory(Story):
    weights = OVERRIDE_STEPS | {"restart": 1}
    steps_of_users = tuple(OVERRIDE_STEPS)

    def __init__(self, server, seed):
        super().__init__(server, seed)
        self.messages, self.decisions = defaultdict(list), defaultdict(Decisions)
        self.sent = defaultdict(list)
        """With all edits: the reader sees each message beside the one that came before it."""
        self.fiction, self.labels, self.patterns = defaultdict(set), {}, {}

    def take_step(self):
        super().take_step()
        for actor in USERS:
            self.check_decisions(actor)

    def check_decisions(self, actor):
        decisions, rows = self.decisions[actor], self.list_derived(self.client(actor))
        for row in rows:
            for marker in find_markers(row) & {*decisions.removed, *decisions.new_names}:
                assert decisions.kinds.get(marker, row["kind"]) != row["kind"], f"{row} {decisions}"
        if decisions.hidden:
            assert not find_markers(read_as_model(self.client(actor), REQUEST)) & decisions.hidden
        for marker in decisions.changed - decisions.removed - decisions.new_names.keys():
            own = [row for row in rows if marker in find_markers(row)]
            is_derived = self.is_derived(actor, marker)
            assert own or self.patterns[marker] == HOME or not is_derived, (marker, decisions, rows)
            if own and marker in decisions.pins:
                assert decisions.pins[marker] in [row["pinned"] for row in own], own
            if own and marker in decisions.finished_counts:
                statuses = [row["status"] for row in own]
                assert statuses.count("done") == decisions.finished_counts[marker], own
                assert statuses.count("open") == any(row["recurrence"] for row in own) or not is_derived, own

    def is_derived(self, actor, marker):
        """Return False if its sentence may give nothing now. An edit then has no item that could keep a decision."""
        names = {new: old for old, new in self.decisions[actor].new_names.items()}
        (message,) = (each for each in self.messages[actor] if names.get(marker, marker) in each.sentences)
        return message.conversation not in self.fiction[actor] and not self.labels.get("ignored")

    def list_derived(self, user):
        settle(self.server.db)
        return sorted((it for it in user.query(DERIVED, owner=user.id) if find_markers(it)), key=lambda it: it["text"])

    def pick_row(self, actor, is_wanted=bool):
        """Return a list with one derived item and its marker, if there is any."""
        rows = [row for row in self.list_derived(self.client(actor)) if is_wanted(row)]
        return [(row, min(find_markers(row))) for row in self.rng.sample(rows, min(1, len(rows)))]

    def create_message(self, actor):
        patterns = self.rng.sample(SENTENCES, self.rng.choice([1, 2, 3]))
        sentences = {self.create_marker(actor).lower(): pattern for pattern in patterns}
        self.patterns |= sentences
        (now,) = self.server.db.query("RETURN toString(datetime()) AS time")
        return Message(self.rng.choice(["home", "work", "club"]), f"m{len(self.markers)}", now["time"], sentences)

    def create_twin(self, actor, suffix=""):
        return self.server.db.user(f"twin{len(self.steps)}{suffix}", name=actor.title())

    def send(self, actor, message, **options):
        self.sent[actor].append((replace(message), options))
        message.send(self.client(actor), **options)

    # What derives again

    def tell(self, actor):
        self.messages[actor].append(message := self.create_message(actor))
        self.send(actor, message)

    def tell_off_record(self, actor):
        self.messages[actor].append(message := self.create_message(actor))
        self.send(actor, message, consolidate=False)
        self.decisions[actor].hidden.update(message.sentences)
        self.decisions[actor].removed.update(message.sentences)

    def edit(self, actor):
        for message in self.rng.sample(self.messages[actor], min(1, len(self.messages[actor]))):
            message.ending = f"{message.ending.replace('Thnks', 'Thanks')}!"
            self.send(actor, message)

    def mark_fiction(self, actor):
        key = min(self.fiction[actor], default=self.rng.choice(["home", "work", "club"]))
        self.fiction[actor] ^= {key}
        self.client(actor).conversation(key).set_fiction(key in self.fiction[actor])

    def change_labels(self, actor):
        name = self.rng.choice(["ignored", *LABELS])
        self.labels[name] = [] if self.labels.get(name) else self.rng.sample(LABELS[name], 1)
        set_labels(self.server.db, **self.labels)
        return {id_ for id_, item in self.items.items() if item["kind"] in ("Fact", "Task", "Insight", "Proposal")}

    def backfill(self, actor):
        derive_again(self.server.db)

    def forget_inactive(self, actor):
        db, user = self.server.db, self.client(actor)
        needed = [it for it in self.list_derived(user) if it["pinned"] or (it["recurrence"] and it["status"] == "open")]
        self.server.pass_days(2)
        query = db.preview_retention(template="inactive", days=1).query.replace(
            "RETURN", f"AND m.owner = '{actor}' RETURN"
        )
        rule = db.add_retention_rule(
            "inactive", preview := db.preview_retention(query=query, all_owners=True, limit=100)
        )
        apply_rules(db)
        mutate(db, "forgetItem", id=rule.id)
        decisions, markers = self.decisions[actor], find_markers([item.text for item in preview.items])
        decisions.removed |= markers | {decisions.new_names.get(marker) for marker in markers}
        assert find_markers(needed) <= find_markers(self.list_derived(user))

    # What people decide

    def pin(self, actor):
        for row, marker in self.pick_row(actor, lambda row: row["kind"] == "Fact" or row["category"] == "statement"):
            if "problems" not in mutate(self.client(actor), "pinItem", id=row["id"], pinned=not row["pinned"]):
                self.decisions[actor].pins[marker] = not row["pinned"]

    def rename(self, actor):
        decisions, rows = self.decisions[actor], self.list_derived(self.client(actor))
        for row, marker in self.pick_row(
            actor, lambda row: not find_markers(row) & (decisions.changed | decisions.removed)
        ):
            if sum(marker in find_markers(each) for each in rows) == 1:
                decisions.new_names[marker] = new = self.create_marker(actor).lower()
                self.patterns[new], decisions.kinds[marker] = self.patterns[marker], row["kind"]
                text = row["text"].replace(marker, new).replace(marker.title(), new.title())
                values = {"title" if row["kind"] == "Task" else "text": text}
                assert "problems" not in mutate(self.client(actor), "correctItem", id=row["id"], set=values)

    def finish(self, actor):
        counts = self.decisions[actor].finished_counts
        for row, marker in self.pick_row(actor, lambda row: row["status"] == "open"):
            self.client(actor).finish_task(row["id"])
            counts[marker] = counts.get(marker, 0) + 1

    def remove_item(self, actor):
        user, decisions = self.client(actor), self.decisions[actor]
        for row, marker in self.pick_row(actor, lambda row: not find_markers(row) & decisions.changed):
            self.rng.choice([user.forget, user.erase])(row["id"])
            decisions.removed.add(marker)
            decisions.kinds[marker] = row["kind"]
            if row["kind"] == "Fact" or row["category"] == "statement":
                decisions.hidden.add(marker)

    # The laws that need a second user

    def compare_with_new(self, actor):
        twin, decisions = self.create_twin(actor), self.decisions[actor]
        for key in self.fiction[actor]:
            twin.conversation(key).set_fiction()
        for message, options in self.sent[actor]:
            message.send(twin, **options)
            settle(self.server.db)
        decided = decisions.changed | decisions.removed
        if any(self.patterns.get(marker) == HOME for marker in decided):  # Each home ends the one before it.
            decided |= {marker for marker, pattern in self.patterns.items() if pattern == HOME}
        again, anew = (
            [row | {"id": None} for row in self.list_derived(user) if not find_markers(row) & decided]
            for user in (self.client(actor), twin)
        )
        assert again == anew, f"{self.messages[actor]} {decisions} {self.labels} {self.fiction[actor]}"

    def compare_removals(self, actor):
        """The replies have markers of their own, which tell whether they are shown."""
        message, kind, twins = self.create_message(None), self.rng.choice(["Event", "Memory", "derived"]), {}
        marker = self.rng.choice([*message.sentences])
        replies = [f"I have noted {marker.title()} under {self.create_marker(None)}." for _ in range(2)]
        for removal in ("forget", "erase"):
            message.send(twin := self.create_twin(actor, removal))
            for reply, key in zip(replies, (message.conversation, "later"), strict=True):
                twin.add({"role": "assistant", "content": reply}, conversation=key)
            rows = [row for row in self.list_derived(twin) if marker in find_markers(row)]
            rows = rows if kind == "derived" else twin.query(f"MATCH (n:{kind} {{role: 'user'}}) RETURN n.id AS id")
            twins[removal] = find_markers(read_as_model(twin, REQUEST))
            for row in list(rows)[:1]:
                getattr(twin, removal)(row["id"])
        self.server.restart()
        settle(self.server.db)
        shown = {removal: find_markers(read_as_model(self.create_twin(actor, removal), REQUEST)) for removal in twins}
        assert shown["erase"] <= shown["forget"] & twins["erase"], (message, kind, replies, self.labels)
