"""Find out whom or what the phrases of a sentence mean: the speaker, a name, somebody's sister, or a thing."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from engine.text.english import read_words
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.facts.fact import Mention
from engine.text.facts.subjects import Antecedents
from engine.text.facts.vocabulary import is_possession
from engine.text.parse_tree import Sentence, Token, join_tokens
from engine.text.parsing.names import Name, find_names
from engine.text.parsing.vocabulary import (
    ANONYMOUS_ROLES,
    GROUP_ROLES,
    LASTING_ADJECTIVES,
    VAGUE_NOUNS,
    WORK_NOUNS,
    singular_role,
)

_GENERIC_ADJECTIVES = read_words("words.referents.generic_adjectives")
SPEAKER_WORDS = read_words("words.referents.speaker_words")
_NAMING_WORDS = read_words("words.referents.naming_words") | {","}
_FORMER = read_words("words.referents.former")
_UNREAL = _FORMER - {"ex", "former"}
"""Words before a role with which it names nobody who is there."""
_OWNING_VERBS = read_words("words.referents.owning_verbs")
_PARTS = frozenset("poss compound amod nmod nummod conj punct case".split())
_ENDEARMENTS = read_words("words.referents.endearments")
_MAX_NAMING_WORDS = 3
_PART_WORDS = read_words("words.referents.part_words")
_PERSON_PRONOUNS = read_words("words.referents.person_pronouns")


@dataclass(frozen=True, slots=True)
class Relation:
    """Somebody's relative, friend or pet with a name: the `role` of `person` for `holder`."""

    holder: Mention
    role: str
    person: Mention
    role_token: Token


class DocumentTopic:
    """Decides whom "he" and "she" may mean in a section. Once it speaks of the person that its document is about,
    by name or by a pronoun without an antecedent, they mean nobody else."""

    def __init__(self, title: str) -> None:
        self._words = frozenset(re.findall(r"\w+", title.lower()))
        self.is_present = False

    def admit(self, name: str, *, is_subject: bool) -> bool:
        """Note that a person is named, and return whether the next pronouns may mean them."""
        words = re.findall(r"\w+", name.lower())
        # "John Henry Smith" is the subject of "John Smith", and "Peter Smith" isn't.
        is_topic = bool(words) and (self._words >= {words[0], words[-1]} or set(words) >= self._words != set())
        self.is_present |= is_topic
        return is_topic or (is_subject and not self.is_present)


class Referents:
    """What the phrases of one sentence refer to. `antecedents` are whom "he" and "she" mean before it, and
    `known_names` the names, in lower case, that count even where the parser sees none."""

    def __init__(
        self,
        sentence: Sentence,
        speaker: str,
        antecedents: Antecedents,
        known_names: frozenset[str],
        topic: DocumentTopic | None = None,
    ) -> None:
        self._sentence, self._speaker, self._topic = sentence, speaker, topic
        self._names = find_names(sentence)
        self._names += [
            Name(token.text, "thing", token.index, token.index)
            for token in sentence.tokens
            if token.lower in known_names and token.text != token.lower and not self.find_name(token)
        ]
        if all(token.text == token.lower for token in sentence.tokens):  # Some write without capitals.
            self._names += [
                Name(token.text.title(), "thing", token.index, token.index)
                for token in sentence.tokens
                if (token.tag, token.dep) == ("NNP", "nsubj")
                and not token.children
                and sentence.word_at(token.index + 2) in LASTING_ADJECTIVES
            ]
        self.relations = list(self._find_relations())
        self.pronouns: dict[int, str] = {}
        """The names for which pronouns stand, by their positions."""
        self.antecedents = self._resolve_pronouns(antecedents)
        """Whom "he" and "she" mean after the sentence."""

    def find_name(self, token: Token) -> Name | None:
        """Return the name of which a token is a part."""
        return next((name for name in self._names if name.first <= token.index <= name.last), None)

    def is_speaker(self, mention: Mention) -> bool:
        return mention.text == self._speaker

    def is_named(self, mention: Mention) -> bool:
        """Return whether a mention is a name in the sentence, rather than a description."""
        return any(name.text == mention.text for name in self._names)

    def is_plain_subject(self, head: Token) -> bool:
        """Return whether its entity says all that a subject does, unlike "neither Tom nor I" and "my aunt in Rome"."""
        is_named = any(self.find_name(each) for each in (head, *head.find_children("appos")))
        for child in head.children:
            is_aside = (
                child.dep == "appos"
                or self._sentence.word_at(child.first - 1) == ","
                or (is_named and child.index > head.index and child.dep != "cc")
            )
            is_part = child.dep in _PARTS or self.find_name(child) or child.lower in _PART_WORDS
            if not (is_aside or is_part) or (is_named and child.lower in _FORMER - {"ex", "former", "late"}):
                return False
        return True

    def resolve(self, head: Token) -> Mention | None:
        """Return the entity that the phrase of a token means, or None if it means no particular one."""
        if head.index in self.pronouns:
            words = self.pronouns[head.index]
            return Mention(words, head.start, head.end, "person", words if "'s " in words else None)
        for relation in self.relations:
            if relation.person.start <= head.start < relation.person.end or self._is_named_role(head, relation):
                return relation.person
        if own_name := self.find_name(head):
            return self._mention(own_name)
        called = next((child for child in head.find_children("acl") if child.lower in ("named", "called")), None)
        apposition = (called.child("oprd", "dobj") if called else None) or head.child("appos")
        if apposition and head.tag == "NN" and head.lower not in VAGUE_NOUNS and (name := self.find_name(apposition)):
            return self._mention(name)
        return self._resolve_description(head) if head.pos in ("NOUN", "PROPN") else None

    def _is_named_role(self, head: Token, relation: Relation) -> bool:
        """Return whether a token is the "sister" of "my sister Ada"."""
        is_only_one = sum(other.role_token is head for other in self.relations) == 1
        return relation.role_token is head and is_only_one and head.lower == relation.role

    def _mention(self, name: Name) -> Mention:
        tokens = self._sentence.tokens
        return Mention(name.text, tokens[name.first].start, tokens[name.last].end, name.category)

    def _resolve_description(self, head: Token) -> Mention | None:
        """Return what "my sister", "our billing service" and "the database" mean."""
        compounds = _find_compounds(self._sentence, head)
        words = join_tokens([*compounds, head])
        words = words.lower() if (compounds or [head])[0].index == 0 and head.pos == "NOUN" else words
        start, role = self._sentence.tokens[head.first].start, singular_role(head.lower)
        possessor, article = head.child("poss"), head.child("det")
        holder = self.resolve(possessor) if possessor else None
        if holder and (role in ROLE_PREDICATES or head.lower in GROUP_ROLES):
            if role in ANONYMOUS_ROLES or any(child.lower in _UNREAL for child in head.children):
                return None
            category = "animal" if ROLE_PREDICATES.get(role) == "pet" else "person" if role == head.lower else "group"
            name = f"{holder.text}'s {self._describe_role(head, head.lower)}"
            return Mention(name, start, head.end, "group" if head.lower in GROUP_ROLES else category, name)
        is_work = head.lemma in WORK_NOUNS or (possessor is None and any(each.pos == "NOUN" for each in compounds))
        purpose = next((each.child("pobj") for each in head.find_children("prep") if each.lower == "for"), None)
        if is_work and not compounds and purpose and purpose.pos in ("NOUN", "PROPN") and head.dep.startswith("nsubj"):
            compounds = [*_find_compounds(self._sentence, purpose), purpose]  # "our budget for the kitchen"
            words = f"{join_tokens(compounds)} {head.lower}"
        if possessor and holder and (is_work or is_possession(head.lower)):
            is_shared = is_work and bool(compounds) and possessor.lower == "our"
            return Mention(words if is_shared else f"{holder.text}'s {words}", start, head.end, "thing")
        if possessor or (head.lower in VAGUE_NOUNS and head.lemma not in WORK_NOUNS) or not is_work:
            return None
        if not compounds and (head.tag == "NNS" or head.lower in VAGUE_NOUNS):
            return None
        is_system_subject = head.lemma in WORK_NOUNS and head.dep.startswith("nsubj")
        is_definite = article.lower == "the" if article else bool(compounds) and is_system_subject
        return Mention(words, start, head.end, "thing") if is_definite else None

    def _describe_role(self, head: Token, role: str) -> str:
        """Return a role with the words that tell two people apart: "big sister"."""
        words = [token for token in _find_compounds(self._sentence, head) if token.lower not in _ENDEARMENTS]
        description = join_tokens([*words, head]).lower().replace("ex ", "ex-", bool(words) and words[0].lower == "ex")
        return description.removesuffix(head.lower) + role

    # Relations

    def _find_relations(self) -> Iterator[Relation]:
        for token in self._sentence.tokens:
            role = singular_role(token.lower)
            if role not in ROLE_PREDICATES or token.pos not in ("NOUN", "PROPN", "ADJ"):
                continue
            if holder := self._find_holder(token):
                names = self._find_names_after(token, is_plural=role != token.lower) or self._find_name_before(token)
                category = "animal" if ROLE_PREDICATES[role] == "pet" else "person"
                for name in names:
                    relation = f"{holder.text}'s {self._describe_role(token, role)}"
                    person = replace(self._mention(name), category=category, relation=relation)
                    yield Relation(holder, role, person, token)

    def _find_holder(self, role: Token) -> Mention | None:
        """Return whose sister or dog it is: after "my" or "Ada's", or the subject of "have"."""
        tokens, index = self._sentence.tokens, role.index - 1
        while index >= 0 and role.index - index < 5 and tokens[index].pos in ("ADJ", "NUM", "NOUN", "PUNCT", "ADV"):
            if tokens[index].lower in _FORMER or tokens[index].text == "," or tokens[index].lower in ROLE_PREDICATES:
                return None
            index -= 1
        if self._sentence.word_at(index) in ("my", "our"):
            return Mention(self._speaker, tokens[index].start, tokens[index].end, "person")
        if index > 0 and tokens[index].tag == "POS" and (name := self.find_name(tokens[index - 1])):
            return replace(self._mention(name), category="person")
        verb = self._sentence.head(role)
        verb = self._sentence.head(verb) if role.dep == "conj" else verb
        subject = verb.child("nsubj")
        is_owned = verb.lemma in _OWNING_VERBS and verb.tag != "VB" and not verb.child("neg")
        if is_owned and subject and subject.lower in ("i", "we"):
            return Mention(self._speaker, subject.start, subject.end, "person")
        return None

    def _find_names_after(self, role: Token, *, is_plural: bool) -> list[Name]:
        tokens, index = self._sentence.tokens, role.index + 1
        while index - role.index <= _MAX_NAMING_WORDS and self._sentence.word_at(index) in _NAMING_WORDS:
            index += 1
        between = [token.lower for token in tokens[role.index + 1 : index]]
        if index >= len(tokens) or between == ["'s"] or (is_plural and not between and role.dep == "pobj"):
            return []
        name = self.find_name(tokens[index])
        if name is None and {"called", "named", "name"} & {*between} and between[-1] != "name":
            word = tokens[index]
            if word.text.isalpha() and word.pos in ("PROPN", "NOUN", "ADJ", "X") and len(between) > 1:
                name = Name(word.text.capitalize(), "person", index, index)  # Some write without capitals.
        if name is None or name.first != index or self._sentence.word_at(name.last + 1) == "'s":
            return []
        names = [name]
        while is_plural and self._sentence.word_at(names[-1].last + 1) in (",", "and"):
            index = names[-1].last + 2 + (self._sentence.word_at(names[-1].last + 2) == "and")
            if index >= len(tokens) or (name := self.find_name(tokens[index])) is None:
                break
            names.append(name)
        is_addressed = between in ([","], ["-"]) and len(names) == 1 and tokens[names[0].last].dep != "appos"
        is_described = between[-1:] in (["is"], ["are"]) and tokens[names[0].last].dep not in ("attr", "conj")
        return [] if is_addressed or is_described or (is_plural and len(names) == 1) else names

    def _find_name_before(self, role: Token) -> list[Name]:
        """Return the name in "Ada is my sister" and "Ada, my sister,"."""
        head = self._sentence.head(role)
        is_statement = role.dep == "attr" and head.lower in ("is", "'s") and not head.child("neg")
        person = head.child("nsubj") if is_statement else head if role.dep == "appos" else None
        name = self.find_name(person) if person and person.index < role.index and role.child("poss") else None
        return [name] if name and (is_statement or (person and person.dep != "npadvmod")) else []

    # Pronouns

    def _resolve_pronouns(self, antecedents: Antecedents) -> Antecedents:
        """Note whom each pronoun means. Return the antecedents after the sentence."""
        quoted = self._sentence.find_quoted(parentheses=False)
        for token in self._sentence.tokens:
            if token.lower in SPEAKER_WORDS and token.index not in quoted and _is_pronoun(self._sentence, token):
                self.pronouns[token.index] = self._speaker
            elif token.lower in _PERSON_PRONOUNS:
                if name := (antecedents.he if token.lower in ("he", "him", "his") else antecedents.she):
                    self.pronouns[token.index] = name
                elif self._topic:
                    self._topic.is_present = True
            elif token.dep not in ("compound", "npadvmod", "appos") and token.pos in ("NOUN", "PROPN"):
                antecedents = self._after_noun(token, antecedents)
        return antecedents

    def _after_noun(self, noun: Token, antecedents: Antecedents) -> Antecedents:
        mention = self.resolve(noun)
        if mention and mention.category in ("person", "animal"):
            role = mention.relation.rpartition(" ")[2] if mention.relation else ""
            is_topic = noun.dep.startswith("nsubj") or mention.relation or not (antecedents.he or antecedents.she)
            is_same = mention.text in (antecedents.he, antecedents.she)
            if mention.text == self._speaker or is_same:
                return antecedents
            if self._topic:
                is_topic = self._topic.admit(mention.text, is_subject=noun.dep.startswith("nsubj")) and is_topic
            return antecedents.after_subject(mention.text, role) if is_topic else Antecedents()
        return antecedents.after_stranger(noun.lower) if noun.lower in ROLE_PREDICATES else antecedents


def _is_pronoun(sentence: Sentence, token: Token) -> bool:
    """Return whether "I" or "my" means the speaker, and is no part of a name or a title."""
    before, following = sentence.tokens[max(0, token.index - 1)], sentence.tokens[token.index + 1 : token.index + 3]
    if len(following) == 2 and following[0].text == "-" and following[1].start == token.end + 1:
        return False
    if token.index == 0 or token.text == token.lower or before.pos in ("PUNCT", "INTJ") or sentence.root.text.isupper():
        return token.text != "US"
    is_subject = token.dep == "conj" or (
        token.dep.startswith("nsubj")
        and sentence.head(token).is_verb
        and not re.search(r"[^asu]s\Z", sentence.head(token).lower)
    )
    is_title = bool(following) and following[0].text.istitle()
    return token.text == "I" and is_subject and not is_title


def _find_compounds(sentence: Sentence, head: Token) -> Sequence[Token]:
    """Return the words before a noun that are part of its name: "billing" in "the new billing service"."""
    index = head.index
    while index > head.first:
        token = sentence.tokens[index - 1]
        is_noun = token.dep in ("compound", "nmod") or (token.dep == "amod" and token.pos in ("NOUN", "VERB", "PROPN"))
        is_distinctive = token.dep == "amod" and token.lower not in _GENERIC_ADJECTIVES
        if not (is_noun or is_distinctive or token.text == "-" or sentence.word_at(index) == "-"):
            break
        index -= 1
    return sentence.tokens[index : head.index]
