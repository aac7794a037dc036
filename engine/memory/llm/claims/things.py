"""Decide which thing an entry of a reply is about: a known node, a new one, a namesake, or one that nobody can tell."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from engine.memory.llm.claims.confirmation import is_spelling
from engine.memory.llm.claims.passages import Passage, Sentence
from engine.memory.llm.claims.prompt import ANOTHER_THING, KnownNode, ThingReply
from engine.model.claim_values import parse_value
from engine.model.claims import Doubt, Thing, create_thing_key
from engine.text.names.identity import create_identity_key, has_name, is_part_of_name, list_name_words
from memql.catalog.extraction_rules import ORGANIZATION, ExtractedType
from memql.types.values import Value

MAX_NAME_CHARACTERS = 200


@dataclass(frozen=True, slots=True)
class NamedThing:
    """`sentence` has its name; without a name, it is the first about it. A `known` node may need neither."""

    thing: Thing
    type: ExtractedType
    sentence: Sentence | None
    known: KnownNode | None = None
    doubt: Doubt | None = None
    other_names: tuple[tuple[str, Sentence], ...] = ()


def create_name_key(audience: str, label: str, name: str) -> str:
    return create_thing_key(audience, label, create_identity_key(name))


def names(sentence: Sentence, name: str) -> bool:
    """Return whether a sentence or its heading has a name."""
    return has_name(sentence.text, name) or has_name(sentence.parent.heading, name)


def is_valid_name(type_: ExtractedType, name: str) -> bool:
    field = type_.identifier
    is_usable = len(name) <= MAX_NAME_CHARACTERS and bool(create_identity_key(name))
    return field is not None and is_usable and parse_value(field, name) is not None


class ThingReader:
    """Reads the things of one reply, in its order."""

    def __init__(self, audience: str, passage: Passage, known: Mapping[str, KnownNode]) -> None:
        self._audience = audience
        self._passage = passage
        self._new = set(passage.new)
        self._known = known
        self._things: list[NamedThing] = []

    def create_thing(self, type_: ExtractedType, name: str, *namesake: str | int) -> Thing:
        identity = create_identity_key(name)
        return Thing(type_.label, name, create_thing_key(self._find_audience(type_), type_.label, identity, *namesake))

    def refer_to(self, type_: ExtractedType, node: KnownNode) -> NamedThing:
        """Return a node that no sentence names, as in "both have left". Its claims hold no word of other texts."""
        key = create_thing_key(self._find_audience(type_), type_.label, "", node.id)
        return NamedThing(Thing(type_.label, "", key, node.id), type_, None, node)

    def read_nameless(self, type_: ExtractedType, sentence: Sentence) -> NamedThing:
        number = sum((other.type, other.sentence) == (type_, sentence) for other in self._things)
        key = create_thing_key(self._audience, type_.label, sentence.parent.event.id, sentence.span[0], number)
        self._things.append(named := NamedThing(Thing(type_.label, "", key), type_, sentence))
        return named

    def read(self, type_: ExtractedType, reply: ThingReply, keys: Mapping[str, Value]) -> NamedThing | None:
        """Return the thing of a reply, which gives it these values of unique fields; None if it has no valid name."""
        known = self._known.get(reply.known or "")
        known = known if known and known.label == type_.label else None
        likely = self._passage.get_sentence(reply.sentence)

        # A model may spell out a name that only its record has.
        candidates = (" ".join(name.split()) for name in (reply.name, *reply.other_names))
        valid = [name for name in dict.fromkeys(candidates) if is_valid_name(type_, name)]
        places = [(name, place) for name in valid if (place := self._find_name(name, likely))]

        if places:
            (name, place), *other_names = places
            named = self._identify(type_, name, place, known, keys, is_another=reply.known == ANOTHER_THING)
            named = NamedThing(named.thing, type_, place, named.known, named.doubt, tuple(other_names))
        elif known:
            named = self.refer_to(type_, known)
        elif valid:
            named = self._read_misspelled(type_, valid[0], likely if likely in self._new else None, keys)
        else:
            return None
        self._things.append(named)
        return named

    def _find_audience(self, type_: ExtractedType) -> str:
        return ORGANIZATION if type_.domain == "organization" else self._audience

    def _find_name(self, name: str, likely: Sentence | None) -> Sentence | None:
        """Return a sentence that has a name. One that is read now is best."""
        sentences = [*filter(None, [likely]), *self._passage.sentences]
        sentences.sort(key=lambda sentence: sentence not in self._new)
        return next((sentence for sentence in sentences if names(sentence, name)), None)

    def _read_misspelled(
        self, type_: ExtractedType, name: str, likely: Sentence | None, keys: Mapping[str, Value]
    ) -> NamedThing:
        """Return a thing whose name no sentence has as it is. The model may have corrected a typo, or invented it."""
        for sentence in (*filter(None, [likely]), *self._passage.new):
            written = list_name_words(sentence.text)
            if all(any(each == word or is_spelling(each, word) for each in written) for word in list_name_words(name)):
                return self._identify(type_, name, sentence, None, keys, is_another=False)
        return NamedThing(self.create_thing(type_, name), type_, likely or self._passage.new[0], doubt="name")

    # Among things with the same words

    def _identify(
        self,
        type_: ExtractedType,
        name: str,
        place: Sentence,
        known: KnownNode | None,
        keys: Mapping[str, Value],
        *,
        is_another: bool,
    ) -> NamedThing:
        thing = self.create_thing(type_, name)
        holders = [node for node in self._list_known(type_) if thing.key in node.keys]
        fitting = [] if is_another else [node for node in holders if not _has_other_key(node, keys)]
        known = known or next((node for node in fitting if _has_same_key(node, keys)), None)
        if known or not type_.is_filled_by(self._audience):
            return NamedThing(_point_to(thing, known), type_, place, known)

        namesake = self.create_thing(type_, name, place.parent.event.id, len(self._things))
        if (holders and not fitting) or self._has_namesake(thing, place, is_another=is_another):
            is_taken = type_.identifier is not None and type_.identifier.is_unique
            return NamedThing(namesake, type_, place, doubt="taken" if is_taken else None)
        if len(fitting) == 1:
            return NamedThing(_point_to(thing, fitting[0]), type_, place, fitting[0])
        if fitting:
            # People can tell their own nodes apart by changing a name, and the claims then follow.
            are_loaded = not any(node.keys[thing.key] for node in fitting)
            return NamedThing(thing if are_loaded else namesake, type_, place, doubt="ambiguous")

        longer = (node for node in self._list_known(type_) if any(is_part_of_name(name, each) for each in node.names))
        is_doubtful = not is_another and any(not self._is_listed(node) for node in longer)
        return NamedThing(thing, type_, place, doubt="ambiguous" if is_doubtful else None)

    def _list_known(self, type_: ExtractedType) -> Iterator[KnownNode]:
        return (node for node in self._known.values() if node.label == type_.label)

    def _has_namesake(self, thing: Thing, place: Sentence, *, is_another: bool) -> bool:
        """Return whether the reply has listed another thing with this name. It may list one thing for each document."""
        return any(
            create_identity_key(other.thing.name) == create_identity_key(thing.name)
            and other.thing.label == thing.label
            for other in self._things
            if other.sentence and (is_another or other.sentence.stream == place.stream)
        )

    def _is_listed(self, node: KnownNode) -> bool:
        """Return whether the reply has a node as a thing of its own, which it then keeps apart from the others."""
        return any(other.known is node for other in self._things)


def _point_to(thing: Thing, node: KnownNode | None) -> Thing:
    """Return a thing so that it leads to a node. A key does so even after the node was created anew, unlike its ID."""
    if node is None:
        return thing
    if key := node.keys.get(thing.key):
        return thing._replace(key=key)
    return thing if thing.key in node.unique_keys else thing._replace(node=node.id)


def _has_other_key(node: KnownNode, keys: Mapping[str, Value]) -> bool:
    return any(name in node.values and not is_same_value(node.values[name].value, keys[name]) for name in keys)


def _has_same_key(node: KnownNode, keys: Mapping[str, Value]) -> bool:
    return any(name in node.values and is_same_value(node.values[name].value, keys[name]) for name in keys)


def is_same_value(one: Value, other: Value) -> bool:
    return one.casefold() == other.casefold() if isinstance(one, str) and isinstance(other, str) else one == other


def may_be_confused(name: str, others: Sequence[str]) -> bool:
    """Return whether a name is a part of one of some others, or has one as its part."""
    return any(is_part_of_name(name, other) or is_part_of_name(other, name) for other in others)
