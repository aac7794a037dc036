"""After any erasure, each word of the erased text is in no file, or in an item that the result and the receipt
name. What others wrote is still there, and each value that a person has set is still there at its time. The model's
replies are scripted."""

import random
from contextlib import ExitStack
from datetime import UTC, datetime

import pytest

from engine.model.answer_query import MAX_LINKED_NODES
from tests.harness.clients.operations import mutate
from tests.harness.erasure_reports import TYPES, call, erase_and_compare
from tests.harness.example_counts import list_seeds
from tests.harness.files import find_in_files
from tests.harness.partitions import name_users, open_tenant
from tests.harness.scripted_claims import open_with_claims, wait_for_nodes

pytestmark = pytest.mark.slow

STEPS = 24
USERS = name_users(2)
STAFF = "the staff"
COMPANIES = ("Norvik", "Halden")
FORMS = ("{} is run by {Word}.", "{} is run by {Word}.", "{} makes {word}.", "{} is based in {Word}.")
QUERIES = (
    None,
    "MATCH (c:Company) WHERE c.boss <> 'Al' RETURN toUpper(c.boss) AS boss",
    "MATCH (c:Company) UNWIND c.products AS product RETURN product",
    "MATCH (:Company)-[:BASED_IN]->(p:Place) RETURN p.name AS town",
    "MATCH (d:Deal) RETURN d.name AS name",
    "MATCH (t:Tag) RETURN t.name AS name, t.remark AS remark",
)
NODE_HISTORY = "MATCH (n:Company|Place|Deal|Customer|Tag|Note) RETURN elementId(n) AS id, properties(n) AS properties"


class Story:
    def __init__(self, seed, db, model):
        self.random = random.Random(seed)
        self.db = db
        self.home = db.in_partition("home")
        self.model = model
        self.words = {}
        """The words that occur only once, each with its writer or with the key of its document."""
        self.messages = {}
        self.tags = ["plain"]
        self.erased_words = []
        self.named_ids = set()
        self.edits = []
        """What the staff has set in companies, each with a time at which it held."""
        self.log = [seed]

    def run(self):
        # With that many, an answer isn't linked to each node that it has read.
        count = self.random.choice((1, MAX_LINKED_NODES + 1))
        self.db.execute("UNWIND range(1, $n) AS n CREATE (:Company {name: 'Works ' + n, boss: 'Al'})", n=count)
        self.db.execute("CREATE (:Company {name: 'Halden', boss: 'Al'}), (:Tag {name: 'plain'})")

        writes = [self.put, self.touch, self.say, self.tag, self.remark, self.note, self.ask, self.put, self.ask]
        endings = [self.remove, self.forget, self.erase_document, self.erase_message, self.erase_user]
        for action in self.random.choices(writes * 2 + endings, k=STEPS) + endings[2:]:
            self.log.append(action.__name__)
            action(self.random.choice(USERS))
            wait_for_nodes(self.db)

    def create_word(self, source):
        word = "zq" + "".join(self.random.choices("bcdfghjklm", k=10))
        self.words[word] = source
        return word

    # Writes

    def put(self, _):
        key = self.random.choice("ab")
        sentences = []
        for form in self.random.sample(FORMS, 3):
            word = self.create_word(key)
            sentences.append(form.format(self.random.choice(COMPANIES), word=word, Word=word.title()))
        self.db.put_document(key, "\n\n".join(sentences), domain="organization")

    def touch(self, _):
        """Change a node by hand, so that it outlasts its texts. The second edit leaves the first only in the past."""
        name = self.random.choice(COMPANIES)
        for _ in range(2):
            self.edit(name)

    def edit(self, name):
        statement = "MATCH (c:Company {name: $name}) SET c.tier = $word RETURN elementId(c) AS id"
        if self.random.random() < 0.5:  # The list also has members from texts.
            statement = statement.replace("SET", "SET c.products = coalesce(c.products, []) + $word,")

        word = self.create_word(STAFF)
        rows = list(self.home.execute(statement, name=name, word=word))
        self.edits += [(row["id"], datetime.now(UTC), word, "products" in statement) for row in rows]
        if not rows:
            del self.words[word]

    def say(self, user):
        word = self.create_word(user)
        (id_,) = self.db.user(user).add(f"My deal {word.title()} is worth 5.", conversation=f"chat{len(self.log)}").ids
        self.messages[id_] = user, word

    def tag(self, user):
        self.tags.append(self.create_word(user))
        call(self.db, user, f'addTag(name: "{self.tags[-1]}")')

    def remark(self, user):
        call(self.db, user, f'remark(name: "{self.random.choice(self.tags)}", text: "{self.create_word(user)}")')

    def note(self, user):
        statement = "MATCH (t:Tag {name: $name}) CREATE (:Note {text: $text})-[:TAGGED]->(t)"
        self.db.user(user).execute(statement, name=self.random.choice(self.tags), text=self.create_word(user))

    def ask(self, user):
        # An answer whose context quotes a document goes with it, whatever its query has read.
        query = self.random.choice(QUERIES)
        self.model.ask(self.db.user(user), query, "How many?" if query else "Who runs Norvik and Halden?")

    def remove(self, _):
        if documents := self.db.documents():
            document = self.random.choice(sorted(documents, key=lambda each: each.key))
            self.db.remove_document(document.key, domain="organization")
            if self.random.random() < 0.5:
                wait_for_nodes(self.db)
                self.erase(self.db, self.list_words(document.key), ids=[document.id])

    def forget(self, user):
        if ids := [id_ for id_, (author, _) in self.messages.items() if author == user]:
            self.db.user(user).forget(ids[0])
            del self.messages[ids[0]]

    # Erasures

    def erase_document(self, _):
        if documents := self.db.documents():
            document = self.random.choice(sorted(documents, key=lambda each: each.key))
            self.erase(self.db, self.list_words(document.key), ids=[document.id])

    def erase_message(self, user):
        if ids := [id_ for id_, (author, _) in self.messages.items() if author == user]:
            word = self.messages.pop(ids[-1])[1]
            self.erase(self.choose_eraser(user), [word], ids=[ids[-1]])

    def erase_user(self, user):
        self.messages = {id_: message for id_, message in self.messages.items() if message[0] != user}
        self.erase(self.choose_eraser(user), self.list_words(user), owner=user)

    def choose_eraser(self, user):
        return self.random.choice((self.db, self.db.user(user)))

    def list_words(self, source):
        return [word for word, own in self.words.items() if own == source]

    def erase(self, client, words, **selection):
        links = self.read_links(selection.get("owner"))
        self.named_ids |= set(erase_and_compare(client, **selection) or ())
        self.erased_words += words
        self.words = {word: source for word, source in self.words.items() if word not in words}

        history = self.read_history()
        named = str([properties for id_, properties in history if id_ in self.named_ids]).lower()
        assert [word for word in words if word not in named and self.is_in_files(word)] == [], self.log

        # The words of others are in a node's history, or else in a text.
        texts = str([*history, *self.read_texts()]).lower()
        assert [word for word in self.words if word not in texts] == [], (self.log, self.words)
        assert self.read_links(selection.get("owner")) == links, self.log
        self.check_edits()

    def check_edits(self):
        for id_, time, word, is_in_list in self.edits:
            query = "MATCH (c:Company) WHERE elementId(c) = $id RETURN c.tier AS tier, c.products AS products"
            rows = list(self.home.query(f"AS OF $time {query}", id=id_, time=time))
            assert [row["tier"] for row in rows] == [word], self.log
            assert not is_in_list or word in rows[0]["products"], self.log

    def read_history(self):
        readers = [self.db.user(user) for user in USERS]
        return [(row["id"], row["properties"]) for it in readers for row in it.query(f"WITH HISTORY {NODE_HISTORY}")]

    def read_texts(self):
        query = "WITH HISTORY MATCH (e:Event) RETURN e.content AS text"
        return [row["text"] for user in USERS for row in self.db.user(user).query(query)]

    def read_links(self, erased_user):
        query = "MATCH (n:Note)-[:TAGGED]->(t:Tag) RETURN n.text AS text, t.name AS name ORDER BY text"
        return [list(self.db.user(user).query(query)) for user in USERS if user != erased_user]

    def is_in_files(self, word):
        return bool(find_in_files(self.db.path / "tenants", word[1:]))

    def erase_named(self):
        """Nothing but the named items, and what follows from them, has kept a word."""
        if self.named_ids:
            assert mutate(self.db, "erase", "purged", selection={"ids": sorted(self.named_ids)}) == {"purged": True}
        assert list(filter(self.is_in_files, self.erased_words)) == [], self.log


@pytest.fixture(scope="module")
def server():
    with ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            patch.delenv("MEMQL_EXAMPLES", raising=False)  # A server would take it for a setting.
            opened = stack.enter_context(open_with_claims())
        yield opened


@pytest.mark.parametrize("partitions", [None, 2])
def test_erased_words_are_gone_or_named(server, partitions):
    for seed in list_seeds(10, failed=[1_960_007] if partitions is None else []):
        with open_tenant(server[1], partitions) as db:
            db.apply_typedefs(TYPES)
            story = Story(f"{seed} {partitions}", db, server[0])
            story.run()
            story.erase_named()
