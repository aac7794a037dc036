"""MemQL in the process, as its server uses it."""

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from bench.harness.measure import CLOCK
from bench.peers.database import RESULT_COUNT, START_COUNT, UserMemoryDatabase, Vectors
from bench.peers.sample_memories import BATCH_SIZE, SINGLE_USER, Memory
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.embedding.contract import Embedder
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Embedding, EraseItem, EventInput, Link, RecordEvents, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant

if TYPE_CHECKING:
    from bench.harness.locomo import Conversation

_ADMIN = Principal(SINGLE_USER, admin=True)
"""Writes for all users, as the backend of an application does."""
_SEARCH = "SEARCH m:Memory SIMILAR TO $text, MATCHES $text "
_TWO_LINKS = "-[e:SIMILAR_TO]->(:Memory)-[f:SIMILAR_TO]->(c:Memory)"


class MemQL(UserMemoryDatabase):
    def __init__(self, path: Path, embedder: Embedder) -> None:
        super().__init__(path, embedder)
        # Otherwise themes would be derived during the measurement or not, depending on how long it takes.
        limits = Limits(wait_ms=600_000, memory_wait_ms=3_600_000, theme_quiet_ms=3_600_000)
        tenant = Tenant.open("memories", path, Environment(CLOCK, limits, embedder=embedder, consolidate=True))
        assert isinstance(tenant, Tenant), tenant
        self._tenant = tenant
        self._ids_file = path.with_suffix(".ids")
        """The ids that MemQL gave to the memories, which a client would have stored."""
        self._ids = self._ids_file.read_text().split() if self._ids_file.exists() else []
        self._numbers = {id_: number for number, id_ in enumerate(self._ids)}

    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        for start in range(0, len(memories), BATCH_SIZE):
            batch = memories[start : start + BATCH_SIZE]
            commands = [(self._create_command(memory, vectors[memory.number]), None) for memory in batch]
            self._add_ids(self._tenant.write_batch(commands, _ADMIN))
        self.finish_writes()

    def write(self, memory: Memory, vector: Vectors) -> None:
        self._add_ids([self._tenant.write_sync(self._create_command(memory, vector), _ADMIN)])

    def _create_command(self, memory: Memory, vector: Vectors) -> Remember:
        links = tuple(Link(kind="SIMILAR_TO", target=self._ids[n], weight=weight) for n, weight in memory.links)
        embedding = Embedding(model=self.embedder.model, vector=vector.tobytes())
        return Remember(text=memory.text, owner=memory.user, links=links, embedding=embedding)

    def _add_ids(self, receipts: Sequence[object]) -> None:
        for receipt in receipts:
            assert isinstance(receipt, Receipt), receipt
            self._numbers[receipt.ids[0]] = len(self._ids)
            self._ids.append(receipt.ids[0])

    def finish_writes(self) -> None:
        assert self._tenant.wait_for_stores(600)

    def _run(self, query: str, user: str = SINGLE_USER, **params: Any) -> list[tuple[Any, ...]]:
        result = run(self._tenant, query, params, Principal(user))
        assert isinstance(result, QueryResult), result
        return result.rows

    def search_as(self, user: str, text: str) -> list[int]:
        rows = self._run(f"{_SEARCH} LIMIT {RESULT_COUNT} RETURN m.id, m.text", user, text=text)
        return [self._numbers[id_] for id_, _ in rows]

    def erase_user(self, user: str) -> None:
        receipt = self._tenant.write_sync(EraseItem(owner=user), _ADMIN)
        assert isinstance(receipt, Receipt), receipt
        assert self._tenant.wait_until_purged()

    def follow_two_links(self, number: int) -> list[int]:
        query = (
            f"MATCH (:Memory {{id: $id}}){_TWO_LINKS} "
            "RETURN c.id, sum(e.weight * f.weight) AS score ORDER BY score DESC LIMIT 10"
        )
        return [self._numbers[id_] for id_, _ in self._run(query, id=self._ids[number])]

    def search_and_follow(self, text: str) -> list[int]:
        query = (
            f"{_SEARCH} LIMIT {START_COUNT} SCORE AS score MATCH (m){_TWO_LINKS} "
            "RETURN c.id, sum(score * e.weight * f.weight) AS s ORDER BY s DESC LIMIT 10"
        )
        return [self._numbers[id_] for id_, _ in self._run(query, text=text)]

    def load_conversation(self, conversation: Conversation) -> None:
        """Record the messages as events, from which MemQL derives the memories itself."""
        for session in sorted({message.session for message in conversation.messages}):
            events = tuple(
                EventInput(
                    content=message.text or ".", author=message.speaker, role="user", occurred_at=message.occurred_at,
                    external_key=message.id,
                )
                for message in conversation.messages
                if message.session == session
            )  # fmt: skip
            receipt = self._tenant.write_sync(RecordEvents(stream=f"session-{session}", events=events), _ADMIN)
            assert isinstance(receipt, Receipt), receipt
        options = ReadOptions(stores=("vectors", "texts"), at_least=receipt.position, wait_for_memories=True)
        unwrap(self._tenant.read_sync(lambda _: None, _ADMIN, options))

    def find_messages(self, conversation: Conversation, question: str) -> list[str]:
        query = f"{_SEARCH} LIMIT {RESULT_COUNT} MATCH (m)-[:DERIVED_FROM]->(e:Event) RETURN e.external_key"
        return [key for (key,) in self._run(query, text=question)]

    def close(self) -> None:
        self._tenant.close()
        self._ids_file.write_text("\n".join(self._ids))
