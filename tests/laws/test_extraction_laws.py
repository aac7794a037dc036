"""After any edits, erasures and restarts, the typed graph equals one that is built anew from what remains.

The stories share a server, which is restarted in the middle of all of them, without waiting for its workers. The
model's replies are scripted, and come in any order. Some documents have dates.
"""

import itertools
import random
import time
from dataclasses import dataclass

import pytest

import memql
from tests.harness.clients.operations import mutate
from tests.harness.example_counts import list_seeds
from tests.harness.files import find_in_files
from tests.harness.partitions import CREATE, USERS
from tests.harness.scripted_claims import TYPES, read_graph, serve_claims, wait_for_nodes
from tests.harness.servers.opened_directory import forked_program

pytestmark = pytest.mark.slow

STEPS = 14
KEYS = "abcd"
FILLER = " ".join(f"Line {number} tells nothing." for number in range(200))
"""A document with it needs a call of its own."""
COMPANIES = ("Norvik", "Halden", "Valvia", "Loaded", "Kestrel")
LOADED = "CREATE (:Company {name: 'Loaded', founded: 1900, products: ['nails'], tier: 'gold'})"
COMPANY_FORMS = (
    "{company} was founded in {year}.",
    "{company} makes {product}.",
    "{company} makes {unique}.",
    "{company} stopped making {product}.",
    "{company} is based in {place}.",
    "{company} is based in {Unique}.",
    "{company} has left {place}.",
    "{company} belongs to {other}.",
    "{company} belongs to {other} by {percent} percent.",
    "{company} is also called {other}.",
    "{company} was renamed {other}.",
    "{company} has closed.",
)
DEAL_FORMS = ("My deal {deal} is worth {year}.", "My deal {deal} is with {company}.", "My deal {Unique} is worth 5.")


@dataclass(eq=False)
class Text:
    """A section of the document with the key `place`, or a message of that user, whose memory has the ID."""

    place: str
    sentences: list[str]
    id: str = ""
    remark: str = ""
    """A sentence that states nothing."""

    def write(self):
        return " ".join([*self.sentences, self.remark]).strip()

    def list_companies(self):
        return {name for name in COMPANIES for sentence in self.sentences if name in sentence}


class Story:
    """`texts` are those that remain, in the order in which they were first written."""

    def __init__(self, seed):
        self.name = f"story{seed}"
        self.random = random.Random(seed)
        self.texts = []
        self.words = {}
        """The words that occur only once, each with the place of its text."""
        self.erased_words = []
        self.log = []
        self.years = {key: self.random.choice((None, 2019, 2019, 2024)) for key in KEYS}
        """Those in the titles of the documents."""

    def write_sentences(self, forms, place):
        sentences = []
        for _ in range(self.random.randint(1, 3)):
            company, other = self.random.sample(COMPANIES, 2)
            unique = "zq" + "".join(self.random.choices("bcdfghjklm", k=10))
            sentence = self.random.choice(forms).format(
                company=company,
                other=other,
                year=self.random.randint(1990, 1993),
                product=self.random.choice(("valves", "pumps", "nails")),
                place=self.random.choice(("Tartu", "Oslo")),
                percent=self.random.choice((20, 60)),
                deal=self.random.choice(("Aurora", "Borealis")),
                unique=unique,
                Unique=unique.title(),
            )
            self.words[unique[1:]] = place
            sentences.append(sentence)
        return sentences

    def take_steps(self, db, count):
        actions = [self.edit, self.edit_several] * 3 + [self.say] * 2
        actions += [self.remove, self.erase, self.forget, self.erase_user]
        for action in self.random.choices(actions, k=count):
            action(db)
            self.log.append(action.__name__)
            if self.random.random() < 0.6:
                wait_for_nodes(db)

    def edit(self, db, key=None):
        """Remove some sections, reword others without changing what they state, and add one."""
        key = key or self.random.choice(KEYS)
        old = [text for text in self.texts if text.place == key]
        self.texts = [text for text in self.texts if text.place != key or self.random.random() < 0.6]
        reworded = [text for text in self.texts if text.place == key and self.random.random() < 0.4]
        for text in reworded:
            text.remark = f"Draft {self.random.getrandbits(32)} is done."

        # A statement that moves from a changed section to the new one would keep its time.
        told = {word for text in old if text in reworded or text not in self.texts for word in text.list_companies()}
        new = Text(key, self.write_sentences(COMPANY_FORMS, key))
        if not (told & new.list_companies() or any(new.sentences == text.sentences for text in old)):
            self.texts.append(new)

        sections = [text.write() for text in self.texts if text.place == key] + [FILLER] * (key in "ab")
        db.put_document(key, "\n\n".join(sections or ["Empty."]), title=self.name_document(key), domain="organization")

    def edit_several(self, db):
        for key in self.random.sample(KEYS, 3):
            self.edit(db, key)

    def name_document(self, key):
        return f"Notes of {self.years[key]}" if self.years[key] else "Notes"

    def remove(self, db):
        if key := self.choose_document():
            db.remove_document(key, domain="organization")
            self.drop(key, is_erased=False)

    def erase(self, db):
        if key := self.choose_document():
            (document,) = (each for each in db.documents() if each.key == key)
            assert mutate(db, "erase", "purged", selection={"ids": [document.id]}) == {"purged": True}
            self.drop(key, is_erased=True)

    def say(self, db):
        user = self.random.choice(USERS)
        sentences = self.write_sentences(DEAL_FORMS, user)
        (event,) = db.user(user).add(" ".join(sentences), conversation=f"chat{len(self.log)}").ids
        self.texts.append(Text(user, sentences, event))

    def forget(self, db):
        if messages := [text for text in self.texts if text.id]:
            message = self.random.choice(messages)
            db.user(message.place).forget(message.id)
            self.texts.remove(message)

    def erase_user(self, db):
        if messages := [text for text in self.texts if text.id]:
            user = self.random.choice(messages).place
            db.user(user).erase()
            self.drop(user, is_erased=True)

    def choose_document(self):
        keys = sorted({text.place for text in self.texts if not text.id})
        return self.random.choice(keys) if keys else None

    def drop(self, place, *, is_erased):
        self.texts = [text for text in self.texts if text.place != place]
        self.erased_words += [word for word, own in self.words.items() if own == place and is_erased]
        self.words = {word: own for word, own in self.words.items() if own != place}

    def rebuild(self, db):
        """Tell the remaining sentences once, with no history and no dates: the oldest first."""
        texts = sorted((text for text in self.texts if not text.id), key=lambda text: self.years[text.place] or 9999)
        if sections := [" ".join(text.sentences) for text in texts]:
            db.put_document("all", "\n\n".join(sections), title="Notes", domain="organization")
        for text in (text for text in self.texts if text.id):
            db.user(text.place).add(" ".join(text.sentences), conversation=text.id)


def create_tenant(server, name, partitions):
    assert server.graphql(CREATE, {"input": {"name": name, "partitions": partitions}})["createTenant"]["created"]
    with memql.open(server.path, tenant=name) as db:
        db.apply_typedefs(TYPES)
        db.execute(LOADED)


def read_graphs(db):
    """Return what each user sees. The members of a list stay in the order in which they arrived."""
    users = [db.user(user) for user in USERS]
    wait_for_nodes(db)
    graphs = [read_graph(user) for user in users]
    for node in itertools.chain.from_iterable(nodes for nodes, _ in graphs):
        node.update({name: sorted(value) for name, value in node.items() if isinstance(value, list)})
    return graphs


@pytest.mark.parametrize("partitions", [None, 2])
def test_graph_follows_from_what_remains(tmp_path, monkeypatch, partitions):
    stories = [Story(seed) for seed in list_seeds(2 if partitions else 3)]
    monkeypatch.delenv("MEMQL_EXAMPLES", raising=False)  # A server would take it for a setting.
    with serve_claims() as (model, settings):
        model.failure = lambda _: time.sleep(random.random() / 5)
        settings |= {"embedder": "none"}
        with memql.open(tmp_path, settings=settings, program=forked_program()) as server:
            for story in stories:
                create_tenant(server, story.name, partitions)
                with memql.open(tmp_path, tenant=story.name) as db:
                    story.take_steps(db, STEPS // 2)

        with memql.open(tmp_path, settings=settings, program=forked_program()) as server:
            for story in stories:
                create_tenant(server, f"new-{story.name}", None)
                with (
                    memql.open(tmp_path, tenant=story.name) as db,
                    memql.open(tmp_path, tenant=f"new-{story.name}") as new,
                ):
                    story.take_steps(db, STEPS // 2)
                    story.rebuild(new)
                    check_story(story, db, new)


def check_story(story, db, new):
    log = f"{story.name}: {story.log} left {[(text.place, *text.sentences) for text in story.texts]}"
    for graph, rebuilt in zip(read_graphs(db), read_graphs(new), strict=True):
        assert graph == rebuilt, f"{log}\n{graph}\n{rebuilt}"

    for user in USERS:
        claimed = {row["sentence"] for row in db.user(user).query("MATCH (c:ModelClaim) RETURN c.sentence AS sentence")}
        remaining = {each for text in story.texts if text.place == user or not text.id for each in text.sentences}
        assert claimed <= remaining, log
    assert [word for word in story.erased_words if find_in_files(db.path / "tenants", word)] == [], log
