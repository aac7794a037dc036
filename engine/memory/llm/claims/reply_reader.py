"""Check a model's reply against the types and the sentences, and turn it into statements with their sources."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import orjson

from engine.memory.llm.claims.passages import Passage, Sentence
from engine.memory.llm.claims.prompt import ClaimsReply, GoneReply, KnownNode, ThingReply, ValueReply
from engine.memory.llm.claims.values import is_grounded, parse_value
from engine.model.claims import Statement, Thing, create_thing_key
from engine.text.names.identity import create_identity_key, has_name
from memql.catalog.extraction_rules import ORGANIZATION, ExtractedProperty, ExtractedRelation, ExtractedType
from memql.types.values import Value

MAX_NAME_CHARACTERS = 200


class FoundClaim(NamedTuple):
    """A statement of a sentence. `other_sentences` have the names that this one lacks."""

    statement: Statement
    sentence: Sentence
    other_sentences: tuple[Sentence, ...] = ()


class Rejection(NamedTuple):
    """A part of a reply that is left out. `reason` is a key of `REJECTION_REASONS`."""

    reason: str
    message: str


class _RejectedError(Exception):
    """Has the fields of a `Rejection` as its arguments."""


@dataclass(frozen=True, slots=True)
class _NamedThing:
    thing: Thing
    type: ExtractedType
    sentence: Sentence
    """One that has its name; without a name, the first about it."""


def create_name_key(audience: str, label: str, name: str) -> str:
    return create_thing_key(audience, label, create_identity_key(name))


class ReplyReader:
    """Reads the reply to one prompt. What is wrong costs only its own entry, and those that refer to it."""

    def __init__(
        self, types: Sequence[ExtractedType], audience: str, passage: Passage, known: Sequence[KnownNode]
    ) -> None:
        self._types = {type_.title: type_ for type_ in types}
        self._audience = audience
        self._passage = passage
        self._new = set(passage.new)
        self._known = {f"k{number}": node for number, node in enumerate(known, 1)}
        self._things: dict[str, _NamedThing] = {}
        self._claims: list[FoundClaim] = []
        self.rejections: list[Rejection] = []

    def read(self, reply: ClaimsReply) -> list[FoundClaim]:
        """Return the claims in the order of their sentences. Within one, what ends comes before what begins."""
        entries: list[ThingReply | ValueReply | GoneReply] = [*reply.things, *reply.values, *reply.gone]
        for entry in entries:
            try:
                if isinstance(entry, ThingReply):
                    self._claims += self._read_thing(entry)
                elif isinstance(entry, ValueReply):
                    self._claims += self._read_value(entry)
                else:
                    self._claims += self._read_end(entry)
            except _RejectedError as error:
                self.rejections.append(Rejection(*error.args))

        numbers = {sentence: number for number, sentence in enumerate(self._passage.sentences)}
        claims = dict.fromkeys(self._claims)
        return sorted(claims, key=lambda claim: (numbers[claim.sentence], not claim.statement.negated))

    # Things

    def _read_thing(self, reply: ThingReply) -> list[FoundClaim]:
        type_ = self._types.get(reply.type)
        sentence = self._passage.get_sentence(reply.sentence)
        if type_ is None or reply.id in self._things:
            raise _RejectedError("invalid", "a thing has no type of the prompt, or the id of another")

        if type_.identifier is None:
            named = self._things[reply.id] = self._create_nameless(type_, self._require_new(reply.sentence))
            return list(self._list_namings(named, named.sentence))

        # A model may spell out a name that only its record has.
        names = [" ".join(name.split()) for name in (reply.name, *reply.other_names)]
        places = {name: place for name in names if (place := self._find_name(type_.identifier, name, sentence))}
        if not places:
            raise _RejectedError("invented", f"the name of a `{type_.title}` is in none of the sentences")
        (name, place), *aliases = places.items()

        thing = self._create_thing(type_, name)
        known = self._known.get(reply.known or "")
        if known and known.label == type_.label and thing.key not in known.unique_keys:
            thing = thing._replace(node=known.id)
        named = self._things[reply.id] = _NamedThing(thing, type_, place)

        claims = list(self._list_namings(named, place)) if place in self._new else []
        for alias, first_place in aliases if type_.is_filled_by(self._audience) else ():
            other = self._create_thing(type_, alias)
            with_both = (each for each in self._passage.new if has_name(each.text, alias) and _names(each, name))
            alias_place = next(with_both, first_place)
            if alias_place in self._new and other.key != thing.key:
                statement = Statement("alias", thing, type_.aliases.name if type_.aliases else "", alias, other)
                claims += self._claim(statement, alias_place, named)
        return claims

    def _create_nameless(self, type_: ExtractedType, sentence: Sentence) -> _NamedThing:
        number = sum((other.type, other.sentence) == (type_, sentence) for other in self._things.values())
        key = create_thing_key(self._audience, type_.label, sentence.parent.event.id, sentence.span[0], number)
        return _NamedThing(Thing(type_.label, "", key), type_, sentence)

    def _create_thing(self, type_: ExtractedType, name: str) -> Thing:
        audience = ORGANIZATION if type_.domain == "organization" else self._audience
        return Thing(type_.label, name, create_name_key(audience, type_.label, name))

    def _find_name(self, field: ExtractedProperty, name: str, likely: Sentence | None) -> Sentence | None:
        """Return a sentence that has a name, itself or in its heading. One that is read now is best."""
        if len(name) > MAX_NAME_CHARACTERS or not create_identity_key(name) or parse_value(field, name) is None:
            return None
        sentences = [*filter(None, [likely]), *self._passage.sentences]
        sentences.sort(key=lambda sentence: sentence not in self._new)
        return next((sentence for sentence in sentences if _names(sentence, name)), None)

    def _find_source(self, named: _NamedThing, sentence: Sentence) -> Sentence:
        """Return the sentence from which another has a name. One of the same text is best: no edit parts them."""
        name = named.thing.name
        if not name:
            return named.sentence
        own = (other for other in self._passage.sentences if other.parent is sentence.parent)
        return next((other for other in (sentence, *own) if _names(other, name)), named.sentence)

    def _list_namings(self, named: _NamedThing, sentence: Sentence) -> Iterator[FoundClaim]:
        """Yield the claim that keeps a node in existence for as long as a sentence tells of it."""
        if not named.type.is_filled_by(self._audience):
            return
        field = named.type.identifier
        value = parse_value(field, named.thing.name) if field else None
        statement = Statement("name", named.thing, field.name if field else "", value)

        source = self._find_source(named, sentence)
        yield FoundClaim(statement, source) if source in self._new else FoundClaim(statement, sentence, (source,))

    def _claim(self, statement: Statement, sentence: Sentence, *things: _NamedThing) -> list[FoundClaim]:
        """Return a claim, after those that name its things."""
        namings = [naming for named in things for naming in self._list_namings(named, sentence)]
        sources = dict.fromkeys(self._find_source(named, sentence) for named in things)
        return [*namings, FoundClaim(statement, sentence, tuple(other for other in sources if other != sentence))]

    # Values

    def _require_new(self, number: int) -> Sentence:
        sentence = self._passage.get_sentence(number)
        if sentence is None:
            raise _RejectedError("quotation", "an entry has the number of no sentence")
        if sentence not in self._new:
            raise _RejectedError("unstated", "an entry is from a sentence that was only context")
        return sentence

    def _require_subject(self, id_: str) -> _NamedThing:
        named = self._things.get(id_)
        if named is None or not named.type.is_filled_by(self._audience):
            raise _RejectedError("invalid", "an entry is about no thing that this text may fill")
        return named

    def _read_end(self, reply: GoneReply) -> list[FoundClaim]:
        named = self._require_subject(reply.thing)
        if not named.type.may_delete:
            raise _RejectedError("refused", f"the writer of the text may not delete a `{named.type.title}`")
        return self._claim(Statement("end", named.thing), self._require_new(reply.sentence), named)

    def _read_value(self, reply: ValueReply) -> list[FoundClaim]:
        sentence = self._require_new(reply.sentence)
        named = self._require_subject(reply.thing)
        type_ = named.type
        text = _to_text(reply.value)
        name = reply.field.removeprefix(f"{type_.title}.")

        if relation := next((field for field in type_.relations if field.field == name), None):
            return self._read_relation(reply, named, relation, sentence)
        if type_.identifier and type_.identifier.field == name and type_.may_rename and not reply.ends:
            return self._read_new_name(named, type_.identifier, text, sentence)
        field = next((field for field in type_.properties if field.field == name), None)
        if field is None:
            raise _RejectedError("invalid", f"a value is for no field of `{type_.title}` that this text may fill")

        statement = Statement("member" if field.value.is_list else "value", named.thing, field.name, negated=reply.ends)
        if text or not reply.ends:
            statement = replace(statement, value=self._convert(field, text, sentence))
        return self._claim(statement, sentence, named)

    def _read_new_name(
        self, named: _NamedThing, field: ExtractedProperty, name: str, sentence: Sentence
    ) -> list[FoundClaim]:
        other = self._create_thing(named.type, name)
        if other.key == named.thing.key:
            return []
        if self._find_name(field, name, sentence) != sentence:
            raise _RejectedError("invented", f"the new `{field.field}` is not in its sentence")
        return self._claim(
            Statement("value", named.thing, field.name, parse_value(field, name), other), sentence, named
        )

    def _read_relation(
        self, reply: ValueReply, named: _NamedThing, field: ExtractedRelation, sentence: Sentence
    ) -> list[FoundClaim]:
        statement = Statement("relation", named.thing, field.type, direction=field.direction, negated=reply.ends)
        if reply.ends and not reply.value:
            return self._claim(replace(statement, other=Thing(field.label, "", "")), sentence, named)

        other = self._things.get(_to_text(reply.value))
        if other is None or other.type.label != field.label or other.thing.key == named.thing.key:
            raise _RejectedError("invalid", f"`{field.field}` leads to no other thing of its type")
        details = "" if reply.ends else self._read_details(reply, field, sentence)
        statement = replace(statement, value=other.thing.name or None, other=other.thing, details=details)
        return self._claim(statement, sentence, named, other)

    def _read_details(self, reply: ValueReply, relation: ExtractedRelation, sentence: Sentence) -> str:
        fields = {field.field: field for field in relation.properties}
        details = {}
        for detail in reply.details:
            text = _to_text(detail.value)
            try:
                if detail.field not in fields:
                    raise _RejectedError("invalid", f"a detail is for no field of `{relation.field}`")
                self._convert(fields[detail.field], text, sentence)
                details[fields[detail.field].name] = text
            except _RejectedError as error:  # The relation holds without it.
                self.rejections.append(Rejection(*error.args))
        return orjson.dumps(details, option=orjson.OPT_SORT_KEYS).decode() if details else ""

    @staticmethod
    def _convert(field: ExtractedProperty, text: str, sentence: Sentence) -> Value:
        value = parse_value(field, text)
        if value is None:
            raise _RejectedError("invalid", f"a value of `{field.field}` is no valid `{field.value.type_name}`")
        if not is_grounded(field, value, sentence.text, sentence.parent.heading):
            raise _RejectedError("invented", f"a value of `{field.field}` is not in its sentence")
        return value


def _names(sentence: Sentence, name: str) -> bool:
    return has_name(sentence.text, name) or has_name(sentence.parent.heading, name)


def _to_text(value: object) -> str:
    return "" if value is None else " ".join(str(value).split())
