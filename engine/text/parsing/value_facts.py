"""Read clauses that give a value: "My name is Ines", "I'm 34", "The launch deadline moved to 12 May"."""

import re
from collections.abc import Sequence
from itertools import takewhile

from engine.text.english import read_words
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.scope import LIMITING_ADVERBS
from engine.text.facts.vocabulary import ATTRIBUTES, BIRTHDAYS, NUMBER_WORDS
from engine.text.parse_tree import Token, join_tokens
from engine.text.parsing.clause_facts import describe_subject, write_clause
from engine.text.parsing.clauses import Clause
from engine.text.parsing.phrases import is_specific
from engine.text.parsing.referents import Referents
from engine.text.parsing.wording import Wording
from engine.text.time_expressions import DAY
from memql.catalog.predicates import PREDICATES

_CHANGE_VERBS = read_words("words.value_facts.change_verbs")
_AIMS = read_words("words.value_facts.aims")
_ADDRESS = re.compile(r"\w[.:/@]\w|\d")
"""The shape of a host, a path or a number."""
_MAX_VALUE_WORDS = 12
_RECENT = 300 * DAY
"""Whoever turned 35 longer ago may be older by now."""
_VAGUE_TOPICS = read_words("words.value_facts.vague_topics")
_BEFORE_VALUE = read_words("words.value_facts.before_value")


def read_value_fact(
    clause: Clause, complements: Sequence[Token], referents: Referents, wording: Wording
) -> Fact | None:
    """Return the fact of a clause that gives a value; None if it is another kind of clause."""
    subject, verb = clause.subject, clause.verb
    is_state = verb.lemma == "be" and clause.aspect == "present"
    is_change = verb.lemma in _CHANGE_VERBS and clause.aspect in ("past", "perfect", "present")
    if subject is None or not complements or clause.is_negated or not (is_state or is_change or verb.lemma == "turn"):
        return None
    reader = _ValueReader(clause, subject, complements, referents, wording)
    person = referents.resolve(subject) if referents.is_plain_subject(subject) and not subject.child("conj") else None
    has_turned = verb.lemma == "turn" and clause.aspect in ("past", "perfect")
    if person and person.category in ("person", "animal"):
        return reader.read_identity(person) if (is_state or has_turned) and subject.lower != "we" else None
    holder = referents.resolve(possessor) if (possessor := subject.child("poss")) else None
    attribute = reader.read_attribute(holder) if is_state and holder and holder.category == "person" else None
    return attribute or (reader.read_value_of_thing(person) if person else None)


class _ValueReader:
    def __init__(
        self, clause: Clause, subject: Token, complements: Sequence[Token], referents: Referents, wording: Wording
    ) -> None:
        self._clause, self._subject, self._tokens = clause, subject, complements
        self._referents, self._wording = referents, wording

    def read_identity(self, author: Mention) -> Fact | None:
        """Read "I'm Ines" and "I'm 34"."""
        first = self._tokens[0]
        words = [token.lower for token in self._tokens if not self._wording.find_time(token)] or [""]
        name = self._referents.find_name(first)
        if name and self._subject.lower == "i" and name.first == first.index and len(words) <= 3:
            is_person = first.entity_type == "PERSON" or name.text.split()[0] in author.text.split()
            if is_person and name.last == self._tokens[-1].index:
                return self._create(
                    author, "named", name.text, text=f"{describe_subject(author)} is called {name.text}"
                )
        is_number = (words[0].isdigit() and len(words[0]) <= 2) or words[0] in NUMBER_WORDS
        is_age = is_number and words[1:] in ([], ["years", "old"])
        is_age |= words[0] == "a" and words[2:6] == ["-", "year", "-", "old"] and words[1].isdigit()
        times = filter(None, map(self._wording.find_time, self._tokens))
        if is_age and all(0 <= self._wording.now - time.time_span.start < _RECENT for time in times):
            age = words[0] if is_number else words[1]
            return self._create(author, "age", age, text=f"{describe_subject(author)} is {age} years old")
        return None

    def read_attribute(self, author: Mention) -> Fact | None:
        """Read "My email is …", "My favourite colour is …" and "My mum's birthday is …"."""
        subject, possessor = self._subject, self._subject.child("poss")
        if possessor is None or possessor.first != subject.first or subject.lower in ROLE_PREDICATES:
            return None
        phrase = self._wording.sentence.tokens[possessor.last + 1 : subject.last + 1]
        words = [token for token in phrase if token.lower not in ("new", "current", "absolute", ",")]
        topic, value = join_tokens(words).lower(), self._write_value(self._tokens)
        verb = self._wording.write([self._clause.verb, *self._clause.middle])
        noun, rest = (self._wording.write(each, subject=author.text) for each in (words, self._tokens))
        text = f"{describe_subject(author)}'s {noun} {verb} {rest}"
        head = next((token for token in self._tokens if token.head == self._clause.verb.index), self._tokens[0])
        if (len(self._tokens) > _MAX_VALUE_WORDS and subject.lower not in _AIMS) or not value:
            return None
        if topic in ("name", "full name") and possessor.pos == "PRON":
            value = value if value != value.lower() else value.title()
            is_name = len(self._tokens) <= 4 and head.pos != "VERB" and all(word[0].isupper() for word in value.split())
            text = f"{describe_subject(author)} is called {value}"
            return self._create(author, "named", value, text=text) if is_name else None
        if topic in BIRTHDAYS:
            day = join_tokens([token for token in self._tokens if token.lower != "on"])
            text = text.replace(self._wording.write(self._tokens), day)
            return self._create(author, "birthday", day, text=text) if any(map(str.isdigit, day)) else None
        first, _, rest = topic.partition(" ")
        if first in ("favorite", "favourite", "fave", "fav") and rest and is_specific(head, self._tokens):
            if any(word in rest.split() for word in _VAGUE_TOPICS):
                return None
            return self._create(author, "favorite", value, qualifier=rest, text=text, head=head)
        if subject.lower in _AIMS and head.pos == "VERB" and is_specific(head, self._tokens):
            return self._create(author, "wants", value.removeprefix("to "), text=text)
        is_value = head.pos != "ADJ" and (is_specific(head, self._tokens) or _ADDRESS.search(value))
        if topic in ATTRIBUTES and is_value:
            return self._create(author, "attribute", value, qualifier=topic, text=text)
        return None

    def read_value_of_thing(self, thing: Mention) -> Fact | None:
        """Read the date, the amount or the location of a thing. A later one replaces it."""
        if thing.category not in ("thing", "product", "event"):
            return None
        tokens = self._tokens
        if self._referents.is_named(thing) and tokens[0].pos != "ADP" and tokens[0].lower != "due":
            return None  # It may be a person.
        if self._clause.verb.lemma != "be":
            starts = [n for n, token in enumerate(tokens) if token.lower == "to" or (token.lower == "for" and not n)]
            tokens = tokens[starts[0] :] if starts else ()
        end = next((n for n, token in enumerate(tokens) if token.lower in ("because", "instead", "from", ",")), None)
        tokens = [token for token in tokens[:end] if token.lower != "due"]
        if not tokens or len(tokens) > _MAX_VALUE_WORDS:
            return None
        start = tokens[1:] if tokens[0].pos == "ADP" and not self._wording.find_time(tokens[0]) else tokens
        if not start:
            return None
        if time := self._wording.find_time(start[0]):
            qualifier, tokens = "date", [token for token in start if self._wording.find_time(token) is time]
        elif any(token.pos in ("NUM", "SYM") for token in start[:2]) and tokens[0].lower not in ("at", "on", "in"):
            qualifier = "amount"
        elif start is not tokens and (self._referents.find_name(start[-1]) or _ADDRESS.search(join_tokens(start))):
            if tokens[0].lower not in ("at", "on", "in", "to"):
                return None
            qualifier = "location"
        else:
            return None
        text = write_clause(self._clause, thing, self._tokens, self._wording)
        return self._create(
            thing, "attribute", self._write_value(tokens), qualifier=qualifier, text=text, head=start[-1]
        )

    def _is_limited(self) -> bool:
        """Return whether a circumstance follows the value: "The fee is 5 euros on Sundays"."""
        words = takewhile(lambda token: token.lower not in ("because", "instead", "from"), self._tokens[2:])
        return self._clause.has_adverb(*LIMITING_ADVERBS) or any(
            token.pos in ("ADP", "SCONJ")
            and token.lower not in ("of", "to", "per")
            and not self._wording.find_time(token)
            for token in words
        )

    def _write_value(self, tokens: Sequence[Token]) -> str:
        while len(tokens) > 1 and tokens[0].lower in _BEFORE_VALUE:
            tokens = tokens[1:]
        return self._wording.write(tokens)

    def _create(
        self, subject: Mention, predicate: str, value: str, *, text: str, qualifier: str | None = None,
        head: Token | None = None,
    ) -> Fact:  # fmt: skip
        is_name = head is not None and self._referents.find_name(head) is not None
        return Fact(
            subject, PREDICATES[predicate], Mention(value, self._tokens[0].start, self._tokens[-1].end),
            qualifier=qualifier, text=text, is_hedged=self._clause.lead.is_hedged, is_limited=self._is_limited(),
            object_entity=self._referents.resolve(head) if head and is_name else None,
        )  # fmt: skip
