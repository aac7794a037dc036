"""A tenant in which owners write, share and answer at random, beside a simple model of who may read what.

Every version has a word of its own, which nothing else has but the answers that quote it.
"""

import random
import re
from collections.abc import Iterator, Set
from dataclasses import dataclass, field
from typing import Any

from engine.model.principal import Principal
from memql.types.values import FOREVER, iso
from tests.harness.worlds.live_tenant import ManualClock
from tests.server.conftest import Caller

OWNERS = ("ann", "bob", "alice")
RECIPIENTS = (*OWNERS, "team", None)
LABELS = ("Family", "Work")
STREAMS = ("chat", "town")
MARKER = re.compile(r"zq[a-z]\d+x")
HOUR = 3_600_000_000


@dataclass
class Version:
    text: str
    labels: list[str] = field(default_factory=list)
    ended_at: int = FOREVER
    """The position at which it was replaced or forgotten."""


@dataclass
class Item:
    id: str
    kind: str
    owner: str
    versions: list[Version]
    stream: str = ""
    sources: list[Item] = field(default_factory=list)
    given: set[tuple[str, int]] = field(default_factory=set)

    @property
    def is_current(self) -> bool:
        return self.versions[-1].ended_at == FOREVER


@dataclass
class Grant:
    id: str
    owner: str
    position: int
    until: int
    fields: dict[str, Any]
    is_revoked: bool = False

    def select(self, items: list[Item]) -> Iterator[tuple[str, int]]:
        """Yield the id and the number of each version that it shares while it is in force."""
        stream, labels = self.fields.get("stream", {}).get("key"), set(self.fields.get("labels", ()))
        for item in items:
            sources = [event for event in item.sources if stream in (None, event.stream)]
            if (
                item.owner != self.owner
                or item.kind not in self.fields.get("kinds", ("Memory", "Fact"))
                or item.id not in self.fields.get("itemIds", [item.id])
                or (stream and not sources)
                or (labels and labels.isdisjoint(item.versions[-1].labels))
            ):
                continue
            for number, version in enumerate(item.versions, 1):
                if version.ended_at > self.position and not (labels and labels.isdisjoint(version.labels)):
                    yield item.id, number
                    yield from ((event.id, 1) for event in sources if self.fields["includeSources"])


class SharingWorld:
    def __init__(self, server: Caller, clock: ManualClock, seed: int, *, are_end_users: bool = False) -> None:
        self.server, self.clock, self.rng = server, clock, random.Random(seed)
        self.callers = {name: server.acting_as(Principal(name, is_end_user=are_end_users)) for name in OWNERS}
        self.items: list[Item] = []
        self.grants: list[Grant] = []
        self.positions, self.times = [1], [clock.now()]
        self.markers: dict[str, set[str]] = {name: set() for name in OWNERS}
        """All words that each owner has written, also in reasons and names."""
        self._entities: dict[str, str] = {}

    async def start(self) -> None:
        for label in LABELS:
            await self.server.do("declareLabel", label=label)
        for owner in OWNERS:
            self._entities[owner] = await self._write(owner, "rememberEntity", name="Ada", aliases=[self._mark(owner)])
            for stream in STREAMS:
                await self._tell(owner, stream)

    async def step(self) -> None:
        actions = {
            self._tell: 2, self._change: 5, self._forget: 1, self._share: 4, self._revoke: 2, self._wait: 1,
            self._answer: 3, self._rate: 1,
        }  # fmt: skip
        (action,) = self.rng.choices(list(actions), list(actions.values()))
        await action(self.rng.choice(OWNERS))

    # The model

    def find_readable(self, owners: Set[str]) -> dict[tuple[str, int], str]:
        """Return the texts that a principal of these owners may read now, by id and number of their versions."""
        readable, now = set(), self.clock.now()
        for grant in self.grants:
            if not grant.is_revoked and grant.until > now and grant.fields.get("recipient") in (None, *owners):
                readable.update(grant.select(self.items))
        for item in self.items:
            if item.owner in owners and item.given <= readable:
                readable.update((item.id, number) for number in range(1, len(item.versions) + 1))
        items = {item.id: item for item in self.items}
        return {(id_, number): items[id_].versions[number - 1].text for id_, number in readable}

    def find_hidden_markers(self, owners: Set[str]) -> set[str]:
        """Return the words of the versions that they may not read, and those of the entities of others."""
        written = " ".join(version.text for item in self.items for version in item.versions)
        aliases = {f"zq{owner[-1]}0x" for owner in OWNERS if owner not in owners}
        return (
            set(MARKER.findall(written)) - set(MARKER.findall(" ".join(self.find_readable(owners).values()))) | aliases
        )

    # Actions

    def _mark(self, owner: str) -> str:
        marker = f"zq{owner[-1]}{len(self.markers[owner])}x"
        self.markers[owner].add(marker)
        return marker

    def _create_text(self, owner: str) -> str:
        words = self.rng.choices(("tea", "secret", "recipe", "cellar", "cup", "morning"), k=self.rng.randint(1, 6))
        return f"{' '.join(words)} {self._mark(owner)}"

    async def _write(self, owner: str, mutation: str, **fields: Any) -> str:
        receipt = await self.callers[owner].do(mutation, **fields)
        self.positions.append(receipt["position"])
        self.times.append(self.clock.now())
        return receipt["ids"][0]

    def _choose(self, owner: str, *kinds: str) -> Item | None:
        items = [item for item in self.items if item.owner == owner and item.kind in kinds and item.is_current]
        return self.rng.choice(items) if items else None

    async def _tell(self, owner: str, stream: str = "") -> None:
        """Record an event, a memory of it, and a fact that may have another source too."""
        stream, text = stream or self.rng.choice(STREAMS), self._create_text(owner)
        id_ = await self._write(owner, "recordEvents", stream={"key": stream}, events=[{"content": text}])
        event, other = Item(id_, "Event", owner, [Version(text)], stream), self._choose(owner, "Event")
        self.items.append(event)
        fact = {"subject": {"id": self._entities[owner]}, "predicate": "likes", "object": f"tea {len(self.items)}"}
        for kind, mutation, sources, fields in (
            ("Memory", "remember", [event], {}),
            ("Fact", "rememberFact", [event, other] if other and self.rng.random() < 0.4 else [event], fact),
        ):
            version = Version(self._create_text(owner), self.rng.sample(LABELS, self.rng.randint(0, 1)))
            links = [{"kind": "DERIVED_FROM", "target": {"id": source.id}} for source in sources]
            id_ = await self._write(owner, mutation, text=version.text, labels=version.labels, links=links, **fields)
            self.items.append(Item(id_, kind, owner, [version], sources=sources))

    async def _change(self, owner: str) -> None:
        if item := self._choose(owner, "Memory", "Fact"):
            version = Version(self._create_text(owner), self.rng.sample(LABELS, self.rng.randint(0, 2)))
            fields = {"set": {"text": version.text}, "labels": version.labels, "keepDerived": True}
            await self._write(owner, "correctItem", id=item.id, **fields)
            item.versions[-1].ended_at = self.positions[-1]
            item.versions.append(version)

    async def _forget(self, owner: str) -> None:
        if item := self._choose(owner, "Memory", "Fact"):
            await self._write(owner, "forgetItem", id=item.id, keepDerived=True)
            item.versions[-1].ended_at = self.positions[-1]

    async def _share(self, owner: str) -> None:
        rng, item = self.rng, self._choose(owner, "Memory", "Fact")
        stream, labels = {"stream": {"key": rng.choice(STREAMS)}}, {"labels": rng.sample(LABELS, rng.randint(1, 2))}
        kinds = {"kinds": [rng.choice(("Memory", "Fact"))]}
        selection = rng.choice(
            [
                stream,
                labels,
                kinds,
                stream | labels,
                stream | kinds,
                *[{"itemIds": [item.id]} for _ in range(2) if item],
            ]
        )
        recipient = rng.choice([each for each in RECIPIENTS if each != owner])
        until = rng.choice((FOREVER, self.clock.now() + HOUR, self.clock.now() + 3 * HOUR))
        fields = {
            **selection,
            "recipient": recipient,
            "organization": not recipient,
            "includeSources": rng.random() < 0.4,
        }
        valid_to = None if until == FOREVER else iso(until)
        id_ = await self._write(owner, "createGrant", **fields, validTo=valid_to, name=self._mark(owner))
        self.grants.append(Grant(id_, owner, self.positions[-1], until, fields))

    async def _revoke(self, caller: str) -> None:
        grants = [
            each for each in self.grants if caller in (each.owner, each.fields["recipient"]) and not each.is_revoked
        ]
        if grants:
            grant = self.rng.choice(grants)
            reason = self._mark(caller) if caller == grant.owner else None
            await self._write(caller, "revokeGrant", id=grant.id, reason=reason)
            grant.is_revoked = True

    async def _wait(self, _: str) -> None:
        self.clock.advance(2 * HOUR)

    async def _answer(self, owner: str) -> None:
        """Record an answer that quotes what it was given. Most were given something that another owner has shared."""
        readable, owners = self.find_readable({owner}), {item.id: item.owner for item in self.items}
        versions = sorted(each for each in readable if each[0].startswith(("mem", "fact")))
        shared = [each for each in versions if owners[each[0]] != owner]
        given = dict([self.rng.choice(versions), self.rng.choice(shared or versions)])
        quotations = [f"{readable[each]} [{label}]" for label, each in enumerate(given.items(), 1)]
        text = " ".join([*quotations, self._mark(owner)])
        entries = [
            {"id": id_, "version": number, "label": str(label)} for label, (id_, number) in enumerate(given.items(), 1)
        ]
        id_ = await self._write(owner, "recordAnswer", content=text, givenItems=entries, stream={"key": "answers"})
        self.items.append(Item(id_, "AgentAnswer", owner, [Version(text)], given=set(given.items())))

    async def _rate(self, owner: str) -> None:
        answer = self._choose(owner, "AgentAnswer")
        if answer and len(answer.versions) == 1 and (answer.id, 1) in self.find_readable({owner}):
            feedback = self.rng.choice(("HELPFUL", "WRONG"))
            await self._write(owner, "rateAnswer", id=answer.id, feedback=feedback, reason=self._mark(owner))
            answer.versions.append(Version(answer.versions[0].text))
