"""The names of items: external keys and, for entities, names and aliases."""

import unicodedata
from collections.abc import Mapping
from dataclasses import dataclass
from hashlib import blake2b

from memql.catalog.predicates import HOLDER_EXCLUSIVITIES
from memql.types.values import Value


def normalize_name(name: str) -> str:
    """Return a name in the form in which names are compared: without case, repeated spaces, and different encodings of
    the same character."""
    return " ".join(unicodedata.normalize("NFKC", name).casefold().split())


def digest_texts(*texts: str) -> str:
    """Return a digest of texts that doesn't depend on their white space, or on how their accents are composed."""
    words = unicodedata.normalize("NFC", " ".join("\0".join(texts).split()))
    return blake2b(words.encode(), digest_size=12).hexdigest()


def fact_topic(subject: Value, predicate: Value, qualifier: Value) -> str:
    """Return the name under which facts are found that may contradict each other: those with the same subject,
    predicate and qualifier. `subject` is the id of an entity."""
    return f"{subject} {predicate} {qualifier or ''}".strip()


def fact_claim(topic: str, object_: Value) -> str:
    """Return the name under which a fact and its denial are found. People like thousands of things, so that the facts
    with the same topic are too many to compare."""
    return f"{topic}: {normalize_name(str(object_ or ''))}"


def fact_holders(predicate: Value, object_: Value) -> str:
    """Return the name under which the facts are found that say who owns or leads a thing."""
    return fact_claim(f"holders {predicate}", object_)


def fact_endings(subject: Value, predicate: Value) -> str:
    """Return the name under which the events are found that end facts with this subject and predicate."""
    return f"endings {subject} {predicate}"


def message_name(message_id: str) -> str:
    """Return the name under which the versions of a message are found."""
    return f"message {message_id}"


def item_names(kind: str, properties: Mapping[str, Value]) -> list[str]:
    """Return the names under which an item of that kind can be found, the one that identifies it best first."""
    names: list[Value] = [properties.get("external_key")]
    if kind == "Entity":
        aliases = properties.get("aliases")
        names += [properties.get("name"), *(aliases if isinstance(aliases, list) else ())]
    elif kind == "Event" and isinstance(message_id := properties.get("message_id"), str):
        names.append(message_name(message_id))
    elif kind == "Fact":
        topic = fact_topic(*(properties.get(name) for name in ("subject", "predicate", "qualifier")))
        names += [topic, fact_claim(topic, properties.get("object"))]
        if properties.get("exclusivity") and properties.get("qualifier"):  # An event ends it, whatever the qualifier.
            names.append(fact_topic(properties.get("subject"), properties.get("predicate"), None))
        if properties.get("exclusivity") in HOLDER_EXCLUSIVITIES:
            names.append(fact_holders(properties.get("predicate"), properties.get("object")))
        if isinstance(endings := properties.get("ends"), list):
            predicates = dict.fromkeys(str(ending).partition(" ")[0] for ending in endings)
            names += [fact_endings(properties.get("subject"), predicate) for predicate in predicates]
    return [name for name in names if isinstance(name, str)]


MAX_NAMED_ITEMS = 100
"""Most items that a reference is compared with. Its name is ambiguous long before."""


@dataclass(frozen=True, slots=True)
class NameQuery:
    """The items to look up by name: of these kinds (empty: any), and of these owners (None: any) or, if
    `includes_organization`, of the domain `organization`. At most `limit` are returned (None: all). With `stream`, the
    index returns only items of the stream with that root."""

    name: str
    kinds: tuple[str, ...] = ()
    owners: frozenset[str] | None = None
    includes_organization: bool = False
    limit: int | None = MAX_NAMED_ITEMS
    stream: int = 0

    def includes(self, kind: str, owner: str, domain: str) -> bool:
        """Return whether the query covers items of that kind, owner and domain."""
        is_owned = self.owners is None or owner in self.owners
        is_shared = self.includes_organization and domain == "organization"
        return (not self.kinds or kind in self.kinds) and (is_owned or is_shared)
