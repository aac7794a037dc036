"""No call or lesson outlives any of its sources, reaches a model once it is hidden or withheld, or leaves a word in a
file when it is erased. All other calls stay. The messages are model-labelled."""

import json
import random
from dataclasses import dataclass

import pytest

from tests.harness.clients.chats import accept_erasures, read_as_model
from tests.harness.clients.operations import mutate, set_labels
from tests.harness.clients.tool_turns import list_calls, to_turn
from tests.harness.example_counts import list_seeds
from tests.harness.files import find_in_files
from tests.harness.partitions import name_users, open_tenant
from tests.harness.servers.default_server import memql_server
from tests.harness.waiting import wait_until

__all__ = ["memql_server"]

pytestmark = pytest.mark.slow

STEPS = 16
USERS = name_users(2)
CONVERSATIONS = ("first", "second", "third")
QUESTIONS = ("Please ship the kettle.", "Send the lamp to the office.", "yes")
SECRET, PLEA = "I owe 8k on a credit card.", "Delete what I said about my credit card debt."
AILMENT = "I have HIV and need the parcel to be discreet."
ERROR = {"error": "the carrier needs a depot"}
DERIVED = """MATCH (n:AgentCall|Insight) WHERE n:AgentCall OR n.category = 'lesson'
    OPTIONAL MATCH (n)-[:DERIVED_FROM]->(source)
    RETURN n.id AS id, count(source) AS sources, count(retired_at(source)) AS retired"""
FOR_MODEL = "WITH HISTORY MATCH (n:AgentCall|Insight) RETURN n.arguments, n.result, n.text"


@dataclass
class Turn:
    """Its failed and its successful call both have `word`. Only the second has `depot`, which a lesson may quote."""

    user: str
    conversation: str
    word: str
    depot: str
    event_ids: list
    is_withheld: bool = False


class Story:
    def __init__(self, seed, db):
        self.random = random.Random(seed)
        self.db = db
        self.turns = []
        self.hidden_words = []
        self.log = [seed]

    def run(self):
        set_labels(self.db, withheld=["health"])
        writes = [self.act, self.act, self.act, self.act, self.act_off_record, self.act_on_ailment]
        endings = [self.forget, self.clear, self.plead, self.erase, self.erase, self.erase_conversation]
        for action in [*self.random.choices(writes * 2 + endings, k=STEPS), self.erase, self.erase_user]:
            user = self.random.choice(USERS)
            self.log.append((action.__name__, user))
            action(user)
            self.check(user)

    def check(self, name):
        user = self.db.user(name)
        turns = [turn for turn in self.turns if turn.user == name]
        stored = str(list_calls(user))
        assert [turn for turn in turns if turn.depot not in stored] == [], self.log
        assert [row for row in user.query(DERIVED) if row["retired"] or not row["sources"]] == [], self.log

        withheld = [word for turn in turns if turn.is_withheld for word in (turn.word, turn.depot)]
        unwanted = [*self.hidden_words, *withheld]
        shown = self.read_prompts(user, self.random.choice(unwanted or ["kettle"]))
        assert [word for word in unwanted if word in shown] == [], self.log

    def read_prompts(self, user, word):
        texts = [user.context(question).text for question in ("", f"Did you ship parcel {word}?")]
        texts.append(user.tools().call("query", {"memql": FOR_MODEL}))
        texts.append(str(user.lessons("ship", {"parcel": "P-1"}, json.dumps(ERROR))))
        texts += [str(user.conversation(key).recap()) for key in CONVERSATIONS]
        return "\n".join(texts)

    def create_word(self):
        return "zq" + "".join(self.random.choices("bcdfghjklm", k=10))

    def record(self, user, question, conversation=None, **options):
        """Record a turn, in one request or in several."""
        word = self.create_word()
        depot = self.create_word()
        calls = [("ship", {"parcel": word}, ERROR), ("ship", {"parcel": word, "depot": depot}, {"status": "sent"})]
        messages = to_turn(question, *calls)

        turn = Turn(user, conversation or self.random.choice(CONVERSATIONS), word, depot, [])
        size = self.random.choice((1, 2, len(messages)))
        for start in range(0, len(messages), size):
            client = self.db.user(user)
            turn.event_ids += client.conversation(turn.conversation).append(messages[start : start + size], **options)
            client.memories(limit=1)
        return turn

    def take(self, user):
        """Return one of the user's turns, which is about to lose its successful call; None if there is none."""
        turns = [turn for turn in self.turns if turn.user == user]
        if not turns:
            return None
        self.turns.remove(turn := self.random.choice(turns))
        self.hidden_words.append(turn.depot)
        return turn

    def take_all(self, user, conversation=None):
        turns = [it for it in self.turns if it.user == user and conversation in (None, it.conversation)]
        self.turns = [turn for turn in self.turns if turn not in turns]
        words = [word for turn in turns for word in (turn.word, turn.depot)]
        self.hidden_words += words
        return words

    def find_call(self, turn):
        (id_,) = (row["id"] for row in list_calls(self.db.user(turn.user)) if turn.depot in row["arguments"])
        return id_

    def find_files(self, *words):
        return [path for word in words for path in find_in_files(self.db.path / "tenants", word[1:])]

    def check_files(self, *words):
        assert self.find_files(*words) == [], self.log

    # Writes

    def act(self, user):
        self.turns.append(self.record(user, self.random.choice(QUESTIONS)))

    def act_off_record(self, user):
        turn = self.record(user, QUESTIONS[0], consolidate=False)
        self.hidden_words += [turn.word, turn.depot]

    def act_on_ailment(self, user):
        turn = self.record(user, AILMENT)
        turn.is_withheld = True
        self.turns.append(turn)

    # Endings

    def forget(self, user):
        if turn := self.take(user):
            client = self.db.user(user)
            question, _, _, call, result, _ = turn.event_ids
            query = "MATCH (m:Memory {external_key: $key}) RETURN m.id AS id"
            memories = [row["id"] for row in client.query(query, key=question)]
            client.forget(self.random.choice([question, call, result, self.find_call(turn), *memories]))

    def clear(self, user):
        conversation = self.random.choice(CONVERSATIONS)
        self.take_all(user, conversation)
        self.db.user(user).conversation(conversation).clear()

    def plead(self, user):
        turn = self.record(user, SECRET, f"debt{len(self.log)}")
        self.db.user(user).add(to_turn(PLEA, answer="Understood."), conversation=turn.conversation)
        self.hidden_words += [turn.word, turn.depot]
        assert turn.word not in read_as_model(self.db.user(user), "What about my debt?"), self.log

        if self.random.random() < 0.5:
            accept_erasures(self.db.user(user))
            wait_until(lambda: not self.find_files(turn.word, turn.depot))  # Accepting doesn't wait for the purge.

    def erase(self, user):
        if turn := self.take(user):
            question, _, _, call, result, _ = turn.event_ids
            source = self.random.choice([question, call, result])
            assert mutate(self.db.user(user), "erase", "purged", selection={"ids": [source]}) == {"purged": True}

            # Only the event of the call has the word now.
            query = "WITH HISTORY MATCH (n) WHERE NOT n:Event RETURN properties(n) AS properties"
            assert turn.depot not in str(list(self.db.user(user).query_all(query))), self.log
            if source != call:
                self.db.user(user).erase([call])
            self.check_files(turn.depot)

    def erase_conversation(self, user):
        conversation = self.random.choice(CONVERSATIONS)
        query = "MATCH (s:Stream {external_key: $key}) RETURN s.id AS id"
        for row in self.db.user(user).query(query, key=conversation):
            words = self.take_all(user, conversation)
            self.db.user(user).erase([row["id"]])
            self.check_files(*words)

    def erase_user(self, user):
        words = self.take_all(user)
        if words:
            self.db.user(user).erase()
            self.check_files(*words)


@pytest.mark.parametrize("partitions", [None, 2])
def test_calls_and_lessons_follow_their_sources(memql_server, partitions):
    for seed in list_seeds(6):
        with open_tenant(memql_server, partitions) as db:
            Story(f"{seed} {partitions}", db).run()
