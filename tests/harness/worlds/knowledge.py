"""A user who talks to a tenant, and what it knows afterwards."""

import itertools
from datetime import timedelta

from engine.database.read.read_options import ReadOptions
from engine.model.commands import EventInput, RecordEvents
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from memql.types.values import FOREVER
from tests.harness.worlds.consolidation import NOON

OWNERS = (f"usr_{number}" for number in itertools.count())


class User:
    """An owner, who sees only their own items. So the tests can share a tenant."""

    def __init__(self, world, domain="user"):
        self.world, self.principal, self.domain, self.day = world, Principal(next(OWNERS)), domain, 0

    def say(self, *texts, author="Ada", role="user", day=None, stream="talk"):
        """Record texts on consecutive days, and return their ids once they are consolidated."""
        self.day = self.day if day is None else day
        times = [NOON + timedelta(days=self.day + number) for number in range(len(texts))]
        self.day += len(texts)
        events = [
            EventInput(content=a, author=author, role=role, occurred_at=b) for a, b in zip(texts, times, strict=True)
        ]
        command = RecordEvents(stream=stream, events=tuple(events), domain=self.domain)
        ids = unwrap(self.world.tenant.write_sync(command, self.principal)).ids
        self.items("Stream")
        return ids

    def read(self, query):
        options = ReadOptions(valid_at=None, wait_for_memories=True)
        return unwrap(self.world.tenant.read_sync(query, self.principal, options))

    def items(self, kind):
        return [
            item for item in self.read(lambda view: view.page([kind], limit=1_000)) if item.owner == self.principal.id
        ]

    def facts(self, *, marks_doubts=False):
        """Return the texts of all facts; those that have ended in parentheses, and possibly outdated ones with "?"."""
        texts = {}
        for fact in self.items("Fact"):
            text, is_doubted = fact.properties["text"], marks_doubts and self.relations(fact, "POSSIBLY_OUTDATED_BY")
            texts[text] = f"({text})" if fact.valid_to != FOREVER else f"{text} ?" if is_doubted else text
        return sorted(texts.values())

    def entities(self):
        return sorted((each.properties["name"], each.properties.get("category")) for each in self.items("Entity"))

    def relations(self, item, kind, direction="out"):
        return self.read(lambda view: view.relations(unwrap(view.expand([item.root], direction, [kind])).rows))
