"""Check a model's reply against the types and the sentences, and turn it into statements with their sources."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import NamedTuple

import orjson

from engine.memory.llm.claims.confirmation import is_confirmed, tells_text
from engine.memory.llm.claims.passages import Passage, Sentence
from engine.memory.llm.claims.prompt import ClaimsReply, DateReply, GoneReply, KnownNode, ThingReply, ValueReply
from engine.memory.llm.claims.things import NamedThing, ThingReader, is_same_value, is_valid_name, names
from engine.memory.llm.findings import Source
from engine.model.claim_values import MAX_VALUE_CHARACTERS, fits, parse_scalar, parse_value
from engine.model.claims import Doubt, Statement, Thing
from engine.model.documents import is_section
from engine.model.local_time import local_time
from engine.text.corrections import has_phrase
from engine.text.names.identity import create_identity_key, has_name
from memql.catalog.extraction_rules import ExtractedProperty, ExtractedRelation, ExtractedType
from memql.types.values import Value

_EARLIER_SENTENCES, _EARLIER_SECTION_SENTENCES = 8, 2
"""Sentences before that of a value in which the value itself may stand. In a chat, a correction comes later."""


class FoundClaim(NamedTuple):
    """A statement of a sentence. `other_sentences` have the names and values that this one lacks, and `other_sources`
    those of known nodes. With a `doubt`, a person has to confirm it. `is_new`: it names none of the known nodes."""

    statement: Statement
    sentence: Sentence
    other_sentences: tuple[Sentence, ...] = ()
    other_sources: tuple[Source, ...] = ()
    doubt: Doubt | None = None
    is_new: bool = False


class Rejection(NamedTuple):
    """A part of a reply that is left out. `reason` is a key of `REJECTION_REASONS`. The `message` has no user's words,
    unlike the `value` and its `sentence`."""

    reason: str
    message: str
    value: str = ""
    sentence: str = ""


class _RejectedError(Exception):
    """Has the reason and the message of a `Rejection` as its arguments."""


class _Support(NamedTuple):
    """What else a value needs beside its sentence."""

    sentences: tuple[Sentence, ...] = ()
    sources: tuple[Source, ...] = ()
    doubt: Doubt | None = None


_NO_SUPPORT, _UNCONFIRMED = _Support(), _Support(doubt="value")
_MISFIT = _Support(doubt="misfit")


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
        self._thing_reader = ThingReader(audience, passage, self._known)

        by_label = {type_.label: type_ for type_ in types}
        self._things = {id_: self._thing_reader.refer_to(by_label[it.label], it) for id_, it in self._known.items()}
        self._listed_ids: set[str] = set()
        self._claims: list[FoundClaim] = []
        self.rejections: list[Rejection] = []
        self.dates: dict[int, datetime] = {}
        """By the roots of their streams, the dates that documents give themselves."""

    def read(self, reply: ClaimsReply) -> list[FoundClaim]:
        """Return the claims in the order of their sentences. Within one, what ends comes before what begins."""
        # The known things come first, since a short name may mean one of them unless the reply has it too.
        things = sorted(reply.things, key=lambda thing: thing.known not in self._known)
        entries: list[ThingReply | ValueReply | GoneReply] = [*things, *reply.values, *reply.gone]
        for entry in entries:
            try:
                if isinstance(entry, ThingReply):
                    self._claims += self._read_thing(entry, reply.values)
                elif isinstance(entry, ValueReply):
                    self._claims += self._read_value(entry)
                else:
                    self._claims += self._read_end(entry)
            except _RejectedError as error:
                self._reject(error, entry.sentence, getattr(entry, "value", getattr(entry, "name", "")))
        for date in reply.dates:
            self._read_date(date)

        numbers = {sentence: number for number, sentence in enumerate(self._passage.sentences)}
        claims = dict.fromkeys(self._claims)
        return sorted(claims, key=lambda claim: (numbers[claim.sentence], not claim.statement.negated))

    def _reject(self, error: _RejectedError, number: int, value: object) -> None:
        sentence = self._passage.get_sentence(number)
        reason, message = error.args
        self.rejections.append(Rejection(reason, message, _to_text(value), sentence.text if sentence else ""))

    def _read_date(self, reply: DateReply) -> None:
        sentence = self._passage.get_sentence(reply.sentence)
        if sentence and is_section(sentence.parent.event) and reply.date[:4] in _read_words(sentence):
            with suppress(ValueError):
                date = datetime.fromisoformat(reply.date[:10]).replace(tzinfo=UTC)
                self.dates.setdefault(sentence.stream, date)

    # Things

    def _read_thing(self, reply: ThingReply, values: Sequence[ValueReply]) -> list[FoundClaim]:
        type_ = self._types.get(reply.type)
        if type_ is None or reply.id in self._listed_ids:
            raise _RejectedError("invalid", "a thing has no type of the prompt, or the id of another")
        self._listed_ids.add(reply.id)

        if type_.identifier is None:
            sentence = self._require_new(reply.sentence)
            named = self._things[reply.id] = self._thing_reader.read_nameless(type_, sentence)
            return list(self._list_namings(named, sentence))

        if reply.id in self._known and not reply.known:
            reply = reply.model_copy(update={"known": reply.id})
        found = self._thing_reader.read(type_, reply, _read_keys(type_, [it for it in values if it.thing == reply.id]))
        if found is None:
            raise _RejectedError("invalid", f"a `{type_.title}` has no valid name, and is no known record")
        self._things[reply.id] = found

        namings = self._list_namings(found, found.sentence) if found.sentence and found.sentence in self._new else ()
        return [*namings, *self._read_aliases(found)]

    def _read_aliases(self, named: NamedThing) -> Iterator[FoundClaim]:
        type_ = named.type
        for alias, first_place in named.other_names if type_.is_filled_by(self._audience) else ():
            with_both = (it for it in self._passage.new if has_name(it.text, alias) and names(it, named.thing.name))
            place = next(with_both, first_place)
            if place in self._new and create_identity_key(alias) != create_identity_key(named.thing.name):
                other = self._thing_reader.create_thing(type_, alias)
                statement = Statement("alias", named.thing, type_.aliases.name if type_.aliases else "", alias, other)
                yield from self._claim(statement, place, [named])

    def _find_source(self, named: NamedThing, sentence: Sentence) -> Sentence:
        """Return the sentence from which another has a name. The nearer the better: no edit parts those of a text."""
        name = named.thing.name
        if not name:
            return named.sentence or sentence
        stream = sentence.stream
        own = (other for other in self._passage.sentences if other.parent is sentence.parent)
        first = [named.sentence] if named.sentence and named.sentence.stream == stream else []
        near = (other for other in self._passage.sentences if other.stream == stream)
        return next((it for it in (sentence, *own, *first, *near) if names(it, name)), named.sentence or sentence)

    def _list_namings(self, named: NamedThing, sentence: Sentence) -> Iterator[FoundClaim]:
        """Yield the claim that keeps a node in existence for as long as a sentence tells of it."""
        if not named.type.is_filled_by(self._audience) or named.sentence is None:
            return
        field = named.type.identifier
        value = parse_value(field, named.thing.name) if field else None
        statement = Statement("name", named.thing, field.name if field else "", value)

        source = self._find_source(named, sentence)
        naming = FoundClaim(statement, source, doubt=named.doubt, is_new=named.known is None)
        is_own = source in self._new and source.stream == sentence.stream
        yield naming if is_own else naming._replace(sentence=sentence, other_sentences=(source,))

    def _claim(
        self, statement: Statement, sentence: Sentence, things: Sequence[NamedThing], support: _Support = _NO_SUPPORT
    ) -> list[FoundClaim]:
        """Return a claim, after those that name its things."""
        namings = [naming for named in things for naming in self._list_namings(named, sentence)]
        sources = dict.fromkeys([*(self._find_source(named, sentence) for named in things), *support.sentences])
        others = tuple(other for other in sources if other != sentence)

        # The values of a new thing wait with its name. But an invented name may be that of a node.
        doubt = "name" if any(named.doubt == "name" for named in things) else support.doubt
        return [*namings, FoundClaim(statement, sentence, others, support.sources, doubt)]

    # Values

    def _require_new(self, number: int) -> Sentence:
        sentence = self._passage.get_sentence(number)
        if sentence is None:
            raise _RejectedError("quotation", "an entry has the number of no sentence")
        if sentence not in self._new:
            raise _RejectedError("unstated", "an entry is from a sentence that was only context")
        return sentence

    def _require_subject(self, id_: str) -> NamedThing:
        named = self._things.get(id_)
        if named is None or not named.type.is_filled_by(self._audience):
            raise _RejectedError("invalid", "an entry is about no thing that this text may fill")
        return named

    def _read_end(self, reply: GoneReply) -> list[FoundClaim]:
        named = self._require_subject(reply.thing)
        if not named.type.may_delete:
            raise _RejectedError("refused", f"the writer of the text may not delete a `{named.type.title}`")
        return self._claim(Statement("end", named.thing), self._require_new(reply.sentence), [named])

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
        if reply.ends and not text:
            return self._claim(statement, sentence, [named])
        if not reply.ends and (misfit := _find_misfit(field, text, sentence)) is not None:
            return self._claim(replace(statement, value=misfit), sentence, [named], _MISFIT)

        value = _convert(field, text)
        support = self._find_support(field, value, sentence, named.known, is_end=reply.ends)
        return self._claim(replace(statement, value=value), sentence, [named], support)

    def _read_new_name(
        self, named: NamedThing, field: ExtractedProperty, name: str, sentence: Sentence
    ) -> list[FoundClaim]:
        if not is_valid_name(named.type, name):
            raise _RejectedError("invalid", f"a value of `{field.field}` is no valid name")
        old = named.known.values.get(field.name) if named.known else None
        if create_identity_key(name) == create_identity_key(str(old.value) if old else named.thing.name):
            return []

        # A correction repeats only the word that was wrong.
        if tells_text(f"{_read_words(sentence)}\n{named.thing.name}", name):
            support = _NO_SUPPORT
        elif old and tells_text(f"{_read_words(sentence)}\n{old.value}", name):
            support = _Support(sources=old.sources)
        else:
            support = _UNCONFIRMED

        other = self._thing_reader.create_thing(named.type, name)
        statement = Statement("value", named.thing, field.name, parse_value(field, name), other)
        return self._claim(statement, sentence, [named], support)

    def _read_relation(
        self, reply: ValueReply, named: NamedThing, field: ExtractedRelation, sentence: Sentence
    ) -> list[FoundClaim]:
        statement = Statement("relation", named.thing, field.type, direction=field.direction, negated=reply.ends)
        if reply.ends and not reply.value:
            return self._claim(replace(statement, other=Thing(field.label, "", "")), sentence, [named])

        other = self._things.get(_to_text(reply.value))
        is_itself = other is not None and (other.thing == named.thing or (other.known and other.known is named.known))
        if other is None or other.type.label != field.label or is_itself:
            raise _RejectedError("invalid", f"`{field.field}` leads to no other thing of its type")

        statement = replace(statement, value=other.thing.name or None, other=other.thing)
        confirmed, told = ({}, {}) if reply.ends else self._read_details(reply, field, sentence)
        claims = self._claim(replace(statement, details=_format_details(confirmed)), sentence, [named, other])
        if told != confirmed:  # The relation holds without its doubtful details.
            doubtful = replace(statement, details=_format_details(told))
            has_misfit = any(it.name in told and parse_value(it, told[it.name]) is None for it in field.properties)
            claims += self._claim(doubtful, sentence, [named, other], _MISFIT if has_misfit else _UNCONFIRMED)
        return claims

    def _read_details(
        self, reply: ValueReply, relation: ExtractedRelation, sentence: Sentence
    ) -> tuple[dict[str, str], dict[str, str]]:
        """Return the texts of a relation's properties: those that its sentence confirms, and all."""
        fields = {field.field: field for field in relation.properties}
        confirmed = {}
        told = {}
        for detail in reply.details:
            text = _to_text(detail.value)
            try:
                if (field := fields.get(detail.field)) is None:
                    raise _RejectedError("invalid", f"a detail is for no field of `{relation.field}`")
                moment = local_time(sentence.parent.event)
                is_misfit = _find_misfit(field, text, sentence) is not None
                if not is_misfit and is_confirmed(field, _convert(field, text), _read_words(sentence), moment):
                    confirmed[field.name] = text
                told[field.name] = text
            except _RejectedError as error:  # The relation holds without it.
                self._reject(error, reply.sentence, text)
        return confirmed, told

    def _find_support(
        self, field: ExtractedProperty, value: Value, sentence: Sentence, node: KnownNode | None, *, is_end: bool
    ) -> _Support:
        """Return where a value is told: in its sentence, in one shortly before, or with a value of a known node."""
        words = _read_words(sentence)
        moment = local_time(sentence.parent.event)
        if is_confirmed(field, value, words, moment):
            return _NO_SUPPORT

        is_message = not is_section(sentence.parent.event)
        old = node.values.get(field.name) if node else None
        old = old if is_message or is_end else None  # A document stands alone.
        if old and (_has_value(old.value, value) or is_confirmed(field, value, words, moment, old.value)):
            return _Support(sources=old.sources)

        reach = _EARLIER_SENTENCES if is_message else _EARLIER_SECTION_SENTENCES
        for earlier in self._passage.list_before(sentence, reach):
            if is_confirmed(field, value, f"{earlier.text}\n{words}", local_time(earlier.parent.event)):
                return _Support(sentences=(earlier,))

        # "swap the two weights", "same town"
        stored = (each for other in self._known.values() for name, each in other.values.items() if name == field.name)
        same = next((each for each in stored if is_message and _has_value(each.value, value)), None)
        return _Support(sources=same.sources) if same else _UNCONFIRMED


def _read_keys(type_: ExtractedType, values: Sequence[ValueReply]) -> dict[str, Value]:
    """Return the values of unique fields that a reply gives a thing, unless it says that an earlier one ends."""
    ended = {each.field for each in values if each.ends}
    fields = {it.field: it for it in type_.properties if it.is_unique and it.field not in ended}
    told = {
        fields[it.field].name: parse_value(fields[it.field], _to_text(it.value)) for it in values if it.field in fields
    }
    return {name: value for name, value in told.items() if value is not None}


def _has_value(stored: Value, value: Value) -> bool:
    return any(is_same_value(member, value) for member in (stored if isinstance(stored, list) else [stored]))


def _find_misfit(field: ExtractedProperty, text: str, sentence: Sentence) -> Value:
    """Return a value that its field doesn't allow, but that a person should see, or else None. A word of the wrong type
    counts only if the sentence has it: models write "unknown" and the like for what a text leaves open."""
    if isinstance(value := parse_scalar(field, text), int | float):
        return None if fits(field, value) else value
    if parse_value(field, text) is None and 0 < len(text) <= MAX_VALUE_CHARACTERS and has_phrase(sentence.text, text):
        return text
    return None


def _convert(field: ExtractedProperty, text: str) -> Value:
    if (value := parse_value(field, text)) is None:
        raise _RejectedError("invalid", f"a value of `{field.field}` is no valid `{field.value.type_name}`")
    return value


def _read_words(sentence: Sentence) -> str:
    return f"{sentence.parent.heading}\n{sentence.text}"


def _format_details(details: dict[str, str]) -> str:
    return orjson.dumps(details, option=orjson.OPT_SORT_KEYS).decode() if details else ""


def _to_text(value: object) -> str:
    return "" if value is None else " ".join(str(value).split())
