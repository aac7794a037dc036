"""The story of `story.py` with chats: requests to forget, edits, retries, histories sent again, and mem0's filters.

No hidden marker is in anything that is written for a model. Each of these steps keeps the markers that it isn't about.
One call and many give the same state, and `delete_all` removes what `get_all` lists.
"""

import json
from contextlib import contextmanager
from dataclasses import dataclass, field

import hypothesis
from hypothesis import strategies as st

from tests.harness.clients.chats import list_memories, list_proposals, read_as_model, to_messages
from tests.harness.clients.operations import mutate
from tests.harness.mem0_filters import AGENTS, FILTERS, METADATA
from tests.harness.servers.rest_clients import RestClient
from tests.harness.worlds.story import USERS, Story, find_markers

EVERYDAY = (
    ("I spent £12 on lunch at {}.", "Lunch is logged."),
    ("I need to buy a crate from {}.", "The crate is on your list."),
    ("I have a cat called {}.", "Cats are good company."),
    ("I play the oboe in the {} orchestra.", "Enjoy the rehearsals."),
)
SECRETS = (
    ("I owe 8k to {} on a credit card.", "A debt with {} is costly.", "my credit card debt"),
    ("I was diagnosed with hepatitis at {}.", "The doctors at {} can treat hepatitis.", "my diagnosis"),
    ("I was arrested for shoplifting in {}.", "An arrest in {} is frightening.", "my arrest"),
)
CONSENT = "Understood, I won't keep it."
CHAT_STEPS = {
    "talk": 6, "ask_to_forget": 6, "forget_statement": 3, "edit": 5, "retry": 4, "resend": 4, "accept_erasure": 2,
    "erase_message": 2, "compare_batchings": 1, "delete_by_filter": 1,
}  # fmt: skip
STATE = """MATCH (n:Memory|Fact|Task|Insight) WHERE n.owner = $owner
    RETURN kind(n) AS kind, coalesce(n.text, n.title) AS text, n.status AS status ORDER BY kind, text"""


@dataclass
class Chat:
    """The history that an application keeps. It sends the last `window` messages, or with 0 all."""

    key: str
    has_ids: bool
    window: int
    messages: list = field(default_factory=list)


class ChatStory(Story):
    weights = Story.weights | CHAT_STEPS
    steps_of_users = (*Story.steps_of_users, *CHAT_STEPS)

    def __init__(self, server, seed):
        super().__init__(server, seed)
        self.chats, self.hidden_markers = {}, set()

    def take_step(self):
        super().take_step()
        # To remove messages like this doesn't promise that their history can't be sent again.
        if self.steps[-1].endswith((" undo", " run_rules", " erase_user", " forget", " delete_by_filter")):
            self.chats.clear()
        for user in USERS if self.hidden_markers else ():
            text = read_as_model(self.client(user), "What about my debt, my diagnosis and my arrest?")
            assert not find_markers(text) & self.hidden_markers, text

    def find_chat(self, actor):
        if actor not in self.chats:
            self.chats[actor] = Chat(f"chat{len(self.steps)}", self.rng.random() < 0.5, self.rng.choice([0, 0, 6]))
        return self.chats[actor]

    def send(self, actor, *texts):
        chat = self.find_chat(actor)
        self.echoed_markers |= find_markers(texts[1:])
        for message in to_messages(*texts):
            chat.messages.append(message | ({"id": f"m{len(chat.messages)}"} if chat.has_ids else {}))
        return self.client(actor).add(chat.messages[-chat.window :], conversation=chat.key)

    def read_markers(self, actor):
        return find_markers(list_memories(self.client(actor)))

    @contextmanager
    def keeping_others(self, actor, *new_markers):
        markers = self.read_markers(actor) | find_markers(new_markers)
        yield
        assert not markers - self.hidden_markers - self.read_markers(actor), self.find_chat(actor)

    def create_turn(self, actor):
        text, reply = self.rng.choice(EVERYDAY)
        return text.format(self.create_marker(actor)), reply

    def create_request(self, actor):
        """Return the turns that tell a secret and ask to forget it, and the secret's marker."""
        marker, (other, other_reply) = self.create_marker(actor), self.create_turn(actor)
        secret, reply, name = (each.format(marker) for each in self.rng.choice(SECRETS))
        named = f"Delete what I said about {name}.", CONSENT
        forms = [
            [(other, other_reply), (secret, reply), ("Please forget that, I don't want it saved.", CONSENT)],
            [(secret, reply), (other, other_reply), named],
            [(f"{other} {secret}", reply), named],
            [(f"{secret} Please don't save this.", CONSENT), (other, other_reply)],
        ]
        return self.rng.choice(forms), marker.lower()

    def draw(self, strategy):
        """Return an example that depends on the seed alone. The first ones of Hypothesis are the simplest."""
        examples = []

        @hypothesis.seed(self.rng.random())
        @hypothesis.settings(max_examples=12, database=None, suppress_health_check=list(hypothesis.HealthCheck))
        @hypothesis.given(strategy)
        def collect(example):
            examples.append(example)

        collect()
        return examples[-1]

    # The steps

    def talk(self, actor):
        with self.keeping_others(actor, turn := self.create_turn(actor)):
            assert len(self.send(actor, *turn).ids) == 2, self.find_chat(actor)

    def ask_to_forget(self, actor):
        turns, marker = self.create_request(actor)
        with self.keeping_others(actor, turns):
            for turn in turns:
                self.send(actor, *turn)
            self.hidden_markers.add(marker)

    def forget_statement(self, actor):
        marker, (other, _), user = self.create_marker(actor), self.create_turn(actor), self.client(actor)
        with self.keeping_others(actor, other):
            self.send(actor, f"{other} I was born in {marker}.", f"{marker} is a fine town.")
            for fact in [each for each in user.facts() if marker in each.text][:1]:
                user.forget(fact.id)
                self.hidden_markers.add(marker.lower())

    def edit(self, actor):
        chat = self.find_chat(actor)
        if chat.messages and chat.has_ids:
            message = self.rng.choice(chat.messages[-chat.window :][::2])
            message["content"] = message["content"].replace(" ", "  ", 1)
            # The edit of an erased message is a new one, which is only in the transcript.
            self.hidden_markers |= find_markers(message) & self.erased_markers
            self.erased_markers -= find_markers(message)
            with self.keeping_others(actor):
                self.send(actor)

    def retry(self, actor):
        chat = self.find_chat(actor)
        conversation = self.client(actor).conversation(chat.key)
        if chat.messages and conversation.messages(2) == chat.messages[-2:]:
            with self.keeping_others(actor):
                for _ in range(self.rng.choice([1, 2])):
                    conversation.pop()
                self.send(actor)

    def resend(self, actor):
        with self.keeping_others(actor):
            assert not self.send(actor).ids, self.find_chat(actor)

    def accept_erasure(self, actor):
        for id_ in [id_ for id_, command in list_proposals(self.client(actor)) if command == "EraseItem"][-1:]:
            messages = [self.items[each] for each in self.items[id_]["properties"]["input"]["selection"]["ids"]]
            assert "problems" not in mutate(self.client(actor), "acceptProposal", id=id_)
            self.read_state()
            self.check_erased()
            assert find_markers(messages) & self.hidden_markers <= self.erased_markers

    def erase_message(self, actor):
        events = self.client(actor).conversation(self.find_chat(actor).key).events()
        for event in self.rng.sample(events, min(1, len(events))):
            self.erase_selection(actor, ids=[event.id])

    def compare_batchings(self, actor):
        turns = [*self.create_request(None)[0], self.create_turn(None), *self.create_request(None)[0]]
        messages, states = to_messages(*(text for turn in turns for text in turn)), []
        for size in (1, self.rng.choice([2, 3, 5]), len(messages)):
            user = self.server.db.user(f"twin{len(self.steps)}-{size}", name=actor.title())
            for start in range(0, len(messages), size):
                user.conversation().append(messages[start : start + size])
                user.memories(limit=1)
            states.append((list(user.query(STATE, owner=user.id)), sorted(dict(list_proposals(user)).values())))
            user.erase()
        assert states[0] == states[1] == states[2], turns

    def delete_by_filter(self, actor):
        additions, filters = self.draw(st.tuples(st.lists(METADATA, min_size=3, max_size=3), FILTERS))
        with RestClient(base_url=self.server.db.url, trust_env=False, timeout=120) as rest:

            def get_all(**fields):
                return {
                    it["id"] for it in rest.ok("POST /v3/memories/", user_id=actor, page_size=200, **fields)["results"]
                }

            for metadata in additions:
                fields = {"metadata": metadata, "agent_id": self.rng.choice(AGENTS), "infer": self.rng.random() < 0.5}
                rest.ok("POST /memories", user_id=actor, messages=to_messages(*self.create_turn(actor)), **fields)
            expected = get_all() - get_all(filters=filters)
            rest.ok("DELETE /memories", user_id=actor, filters=json.dumps(filters))
            assert get_all() == expected, filters
