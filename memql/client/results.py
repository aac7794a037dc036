"""What the client returns: items, hits and profiles."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal

from memql.text.call_formats import OFF_RECORD_FIELD

from .messages import IS_USER_FIELD

_TEXT_PROPERTIES = ("text", "content", "title", "name")


@dataclass(frozen=True, slots=True)
class LaterSentence:
    """A sentence that may have outdated an earlier fact."""

    text: str
    said_at: datetime = field(repr=False)
    relation_id: str = field(repr=False)
    """The link from the fact. Forget that relation if the fact is still true."""


@dataclass(frozen=True, slots=True)
class Item:
    """One version of a memory, fact, event or any other item. `str(item)` is its text."""

    id: str
    kind: str
    """Such as Memory, Fact or Event."""
    text: str
    version: int = field(repr=False)
    valid_from: datetime = field(repr=False)
    """From when it is true; for an event, when it happened."""
    valid_to: datetime | None = field(repr=False)
    recorded_at: datetime = field(repr=False)
    retired_at: datetime | None = field(repr=False)
    """When this version was replaced or forgotten."""
    properties: Mapping[str, Any] = field(repr=False, hash=False)
    """All properties, by their names in MemQL, such as `predicate` of a fact."""
    conversation: str | None = field(default=None, repr=False)
    """The key of an event's conversation."""
    sources: tuple[Item, ...] = field(default=(), repr=False)
    """The events that it was derived from. Only `memories`, `facts` and `get` load them."""
    actor: str | None = field(default=None, repr=False)
    """Who wrote this version. Only `history` loads it, and the reason."""
    reason: str | None = field(default=None, repr=False)
    shared_by: str | None = field(default=None, repr=False)
    """Its owner, if that is somebody who has shared it with this user."""
    possibly_outdated_by: tuple[LaterSentence, ...] = field(default=(), repr=False, compare=False)
    """The later sentences that may have outdated a fact, the newest first. Only `facts` loads them."""
    caption: str = field(default="", repr=False, compare=False)
    """What stands for it in a list, in one line. For a node of your own, its `@name`, a usual name, or else a key."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Item:
        properties, provenance = node["properties"], node.get("provenance") or {}
        return cls(
            node["id"],
            node["kind"],
            next((str(properties[name]) for name in _TEXT_PROPERTIES if properties.get(name)), ""),
            node["version"],
            datetime.fromisoformat(node["validFrom"]),
            node["validTo"] and datetime.fromisoformat(node["validTo"]),
            datetime.fromisoformat(node["recordedAt"]),
            node["retiredAt"] and datetime.fromisoformat(node["retiredAt"]),
            properties,
            (node.get("stream") or {}).get("externalKey"),
            tuple(map(cls.parse, node.get("sources", ()))),
            provenance.get("actor"),
            provenance.get("reason"),
            node.get("sharedBy"),
            tuple(
                LaterSentence(later["text"], datetime.fromisoformat(later["saidAt"]), later["relationId"])
                for later in node.get("possiblyOutdatedBy", ())
            ),
            node.get("caption", ""),
        )

    @property
    def key(self) -> str | None:
        return self.properties.get("external_key")

    @property
    def author(self) -> str | None:
        return self.properties.get("author")

    @property
    def role(self) -> str | None:
        return self.properties.get("role")

    @property
    def metadata(self) -> Mapping[str, Any]:
        return self.properties.get("metadata") or {}

    @property
    def pinned(self) -> bool | None:
        """Whether it is in every prompt; None if that was never set."""
        value = self.properties.get("pinned")
        return value if isinstance(value, bool) else None

    @property
    def payload(self) -> Any:
        """The value that was stored with it, or None. A text that is not JSON is returned as it is."""
        text = self.properties.get("payload")
        try:
            value = None if text is None else json.loads(text)
        except ValueError:
            return text
        if self.kind == "Event" and isinstance(value, dict):
            value.pop(IS_USER_FIELD, None)
            value.pop(OFF_RECORD_FIELD, None)
        return value

    @property
    def message(self) -> dict[str, Any]:
        """An event as the message that was added."""
        payload = self.payload
        return payload if isinstance(payload, dict) else {"role": self.role or "user", "content": self.text}

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True)
class Hit:
    """An item that a search has found."""

    id: str
    text: str
    """The passage that matches best; the whole text if it is short."""
    score: float
    """Comparable only within one search."""
    relevance: float = field(repr=False)
    """From 0 to 1, comparable between searches."""
    item: Item = field(repr=False)
    sources: tuple[Item, ...] = field(repr=False)
    """The events that it was derived from."""
    facts: tuple[Item, ...] = field(repr=False)
    """The facts that these events tell. One with `valid_to` may be no longer true."""

    @classmethod
    def parse(cls, edge: Mapping[str, Any]) -> Hit:
        item = Item.parse(edge["node"])
        text = edge["passage"]["text"] if edge["passage"] else item.text
        sources, facts = tuple(map(Item.parse, edge["sources"])), tuple(map(Item.parse, edge["facts"]))
        return cls(item.id, text, edge["score"], edge["relevance"], item, sources, facts)

    @property
    def shared_by(self) -> str | None:
        return self.item.shared_by

    def __str__(self) -> str:
        return self.text


class Hits(list[Hit]):
    """The hits of a search, the best first. `notices` are notes of the server, such as why there are none."""

    def __init__(self, search: Mapping[str, Any]) -> None:
        super().__init__(map(Hit.parse, search["edges"]))
        self.notices: tuple[str, ...] = tuple(search["notices"])


@dataclass(frozen=True, slots=True)
class Profile:
    """The few facts that say most about a user. `str(profile)` is text for a prompt. It is false if it has none."""

    text: str
    sections: Mapping[str, tuple[Item, ...]] = field(repr=False, hash=False)
    """The facts under each heading of the text."""
    quoted: tuple[Item, ...] = field(default=(), repr=False, compare=False)
    """The current statements and notes that the text quotes. Only `profile` loads them."""

    @classmethod
    def parse(cls, profile: Mapping[str, Any] | None) -> Profile:
        if profile is None:
            return cls("", {})
        sections = {
            section["title"]: tuple(Item.parse(line["fact"]) for line in section["lines"])
            for section in profile["sections"]
            if section["lines"]
        }
        quoted = {it["item"]["id"]: it["item"] for each in profile["sections"] for it in each.get("quotations", ())}
        return cls(profile["text"], sections, tuple(map(Item.parse, quoted.values())))

    @property
    def facts(self) -> tuple[Item, ...]:
        """All facts. The first has the number `[P1]` in the text."""
        return tuple(fact for facts in self.sections.values() for fact in facts)

    def __str__(self) -> str:
        return self.text

    def __bool__(self) -> bool:
        return bool(self.text)


@dataclass(frozen=True, slots=True)
class Added:
    """What became of the messages that were passed to `add`."""

    ids: tuple[str, ...]
    """The IDs of the new events."""
    known_count: int
    """Messages that the conversation had already."""
    system_count: int
    """System messages. They are left out, since they may contain a context: what is forgotten would stay in them."""


@dataclass(frozen=True, slots=True)
class Change:
    """One thing that a message has changed. `str(change)` is its action and its text."""

    id: str = field(repr=False)
    """What `undo` takes."""
    action: Literal["added", "pinned", "changed", "finished", "ended", "forgotten"]
    text: str
    """The item's text, or the forgotten words, shortened."""
    item: Item = field(repr=False)
    event_id: str = field(repr=False)
    """The ID of the message."""

    @classmethod
    def parse(cls, node: Mapping[str, Any]) -> Change:
        return cls(node["id"], node["action"].lower(), node["text"], Item.parse(node["item"]), node["eventId"])

    def __str__(self) -> str:
        return f"{self.action}: {self.text}"


class Changes(list[Change]):
    """The changes of some messages, in the order of these. `total_count` includes those beyond the limit."""

    def __init__(self, page: Mapping[str, Any]) -> None:
        super().__init__(map(Change.parse, page["nodes"]))
        self.total_count: int = page["totalCount"]


@dataclass(frozen=True, slots=True)
class Erased:
    ids: tuple[str, ...]
    is_purged: bool
    """Whether no file holds the content any more. If not, the server continues by itself."""
    remaining_sources: tuple[str, ...] = ()
    """The IDs of the messages from which the erased items came, at most 100. They stay until you `erase` them too."""
    notice: str = ""
    """Says so if there are any, or any `retained`, or if fragments may stay in a file on the server's system."""
    retained: tuple[str, ...] = ()
    """The IDs of other items that stay although they may repeat what was erased: they have further sources, belong to
    others, are protected by `@access`, or were changed because of it, as by a merge of entities."""
    retained_count: int = 0
    """How many items stay. The two lists together name the first 100."""

    @classmethod
    def parse(cls, ids: Sequence[str], receipt: Mapping[str, Any]) -> Erased:
        """Return the result of an erasure from the `ids` of all its requests, and the `receipt` of the last."""
        effects = receipt["remaining"]["effects"]
        sources = tuple(effect["node"]["id"] for effect in effects if effect["reason"] == "SOURCE")
        retained = tuple(effect["node"]["id"] for effect in effects if effect["reason"] != "SOURCE")
        count = sum(each["count"] for each in receipt["remaining"]["counts"] if each["outcome"] == "RETAINED")
        notices = {
            "the messages that said it remain; to erase them too, pass `remaining_sources` to `erase`": sources,
            "the items in `retained` stay, and may repeat it": retained,
            f"{count:,} items stay in all; `memql erase --dry-run` lists more of them": count > len(effects),
            "on this system, fragments may stay in the graph's file: see `memql doctor`": receipt["mayLeaveFragments"],
        }
        return cls(tuple(ids), receipt["purged"], sources, "; ".join(filter(notices.get, notices)), retained, count)
