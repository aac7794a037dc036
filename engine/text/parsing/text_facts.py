"""Read the facts of a parsed text, sentence by sentence. Only the speaker's own, serious words tell any."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.text.facts import Speech, extract_facts
from engine.text.facts.antecedents import Antecedents
from engine.text.facts.changes import adjust_changes, tells_of_change
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.sincerity import is_joke, is_sincere
from engine.text.facts.tenses import add_validity
from engine.text.facts.vocabulary import ROLE_PREDICATES, is_possession
from engine.text.own_words import keep_own_words
from engine.text.parsing.clause_facts import ClauseReader, describe_subject
from engine.text.parsing.clauses import Clause, find_clauses
from engine.text.parsing.implied_facts import find_consequences, find_household, read_benefit
from engine.text.parsing.instructions import read_instruction
from engine.text.parsing.phrases import PhraseSelector
from engine.text.parsing.referents import Referents, Relation
from engine.text.parsing.tree import ParsedText, Sentence, Token
from engine.text.parsing.value_facts import read_value_facts
from engine.text.parsing.vocabulary import TASTE_VERBS, WORK_VERBS
from engine.text.parsing.wording import Wording
from engine.text.time_expressions import TimeExpression, find_time_expressions
from memql.catalog.predicates import PREDICATES

MAX_SENTENCE_TOKENS = 150
"""A longer sentence is a list or a table rather than speech."""
_QUOTATION = re.compile(r'"[^"\n]{0,2000}"|“[^“”]{0,2000}”')
_ROLE_PLAY = re.compile(r"\b(?:pretend|imagine|suppose|role-?play|let's say|hypothetically|act as)\b", re.IGNORECASE)
_REQUEST = re.compile(r"\b(?:(?:can|could) you|help me|how (?:do|can|should) I|I need help|I'm trying to)\b|```", re.I)
_BOOKING_VERBS = frozenset("sign register book enroll enrol apply reserve schedule".split())
_DATE_WITHOUT_YEAR = re.compile(r"(?:in|on|for) (?!.*\d{4}).*")
_HABITS = frozenset("eat drink play use".split())


class TextReader:
    """Reads one text. `liked_thing` is what the speaker last said they like or use: "it" in "I hate it now"."""

    def __init__(self, speech: Speech, parsed: ParsedText, liked_thing: str | None = None) -> None:
        self.antecedents: Antecedents = speech.antecedents
        self.liked_thing = liked_thing
        self._speech, self._parsed = speech, parsed
        own_words = keep_own_words(speech.text, speech.author)
        self._own_words = _QUOTATION.sub(lambda quotation: " " * len(quotation[0]), own_words)
        self._names = frozenset(name.lower() for name in speech.names)
        self._times = find_time_expressions(own_words, speech.moment)

    def read(self) -> list[Fact]:
        """Return the facts in the order of their sentences."""
        facts: list[Fact] = []
        for sentence in self._parsed.sentences:
            if _ROLE_PLAY.search(self._own_words, sentence.start, sentence.tokens[:3][-1].end):
                break
            if len(sentence.tokens) <= MAX_SENTENCE_TOKENS:
                facts += self._read_sentence(sentence)
        found = {(fact.predicate.name, fact.start) for fact in facts}
        found |= {("has", fact.start) for fact in facts}
        by_rules = (fact for fact in extract_facts(self._speech) if _is_read_better_by_rules(fact, self._speech.author))
        facts += (fact for fact in by_rules if (fact.predicate.name, fact.start) not in found)
        facts = [fact for fact in facts if not (fact.object and fact.object.text == fact.subject.text)]
        if _REQUEST.search(self._speech.text):  # What the speaker wants is the task at hand.
            facts = [fact for fact in facts if fact.predicate.category != "plan" or fact.time]
        return [] if is_joke(self._speech.text) else facts

    def _read_sentence(self, sentence: Sentence) -> list[Fact]:
        speech, start, end = self._speech, sentence.start, sentence.end
        referents = Referents(sentence, speech.author, self.antecedents, self._names)
        self.antecedents = referents.antecedents
        if not is_sincere(speech.text, start, end):
            return []
        times = [time for time in self._times if start <= time.start < end and not _is_booked(sentence, time, speech)]
        wording = Wording(sentence, referents.pronouns, times, speech.moment)
        facts = [_describe_relation(each) for each in referents.relations if self._is_own(each.role_token)]
        if self._is_own(sentence.tokens[0]) and (instruction := read_instruction(sentence, speech.author, wording)):
            facts.append(instruction)
        else:
            for clause in find_clauses(sentence):
                if self._is_own(clause.verb):
                    facts += self._read_clause(clause, referents, wording)
                    facts += (
                        each for each in find_household(clause, speech.author, referents, wording) if each not in facts
                    )
        facts = [add_validity(fact, [fact.time] if fact.time else []) for fact in facts]
        return [replace(fact, start=start, end=end) for fact in adjust_changes(speech.text, start, end, facts)]

    def _is_own(self, token: Token) -> bool:
        return not self._own_words[token.start].isspace()

    def _read_clause(self, clause: Clause, referents: Referents, wording: Wording) -> Iterator[Fact]:
        sentence, thing = wording.sentence, clause.verb.child("dobj")
        is_habit = clause.verb.lemma in TASTE_VERBS | _HABITS and thing is not None
        is_pronoun = is_habit and thing is not None and thing.lower in ("it", "them")
        words = self._speech.text[(clause.subject or clause.verb).start : sentence.end] if is_pronoun else ""
        if thing and self.liked_thing and tells_of_change(words):
            referents.add_thing(thing, self.liked_thing)
        timed = {token.index for token in sentence.tokens if wording.find_time(token)}
        selector = PhraseSelector(sentence, referents.pronouns, timed)
        if is_habit and thing and thing.pos != "PRON" and (phrase := selector.select(thing)):
            self.liked_thing = wording.write([token for token in phrase if token.dep != "det"])
        complements = selector.select_complements(clause)
        if complements is None:
            return
        values = read_value_facts(clause, complements, self._speech.author, referents, wording)
        if values is not None:
            yield from values
            return
        if benefit := read_benefit(clause, complements, self._speech.author, selector, wording):
            yield benefit
            return
        for subject in self._find_subjects(clause, referents):
            facts = ClauseReader(clause, subject, complements, referents, wording).read()
            facts = find_consequences(clause, facts, referents)
            yield from (fact for fact in facts if not _repeats_relation(fact, referents.relations))

    def _find_subjects(self, clause: Clause, referents: Referents) -> Iterator[Mention]:
        """Yield whom or what a clause is about: two of them for "Tom and I"."""
        head = clause.subject
        if head is None:  # "Bought a kayak yesterday!"
            if clause.verb.dep in ("ROOT", "ccomp", "conj", "parataxis") and not clause.is_passive:
                yield Mention(self._speech.author, clause.verb.start, clause.verb.start, "person")
            return
        subjects = [head, *head.find_children("conj")]
        mentions = [mention for token in subjects if (mention := referents.resolve(token))]
        if any(map(referents.is_speaker, mentions)):
            mentions = [mention for mention in mentions if referents.is_speaker(mention) or referents.is_named(mention)]
        if not mentions and head.index == 0 == head.last and head.pos == "NOUN" and head.tag == "NN":
            is_system = clause.verb.lemma in WORK_VERBS and clause.verb.tag == "VBZ"
            has_entity = any(map(referents.resolve, referents.tokens_after(clause.verb)))
            mentions = [Mention(head.text, head.start, head.end, "thing")] if is_system and has_entity else []
        for mention in mentions:
            is_acting = referents.is_named(mention) and mention.category != "product" and _is_human(clause)
            yield replace(mention, category="person") if is_acting else mention


def _is_read_better_by_rules(fact: Fact, speaker: str) -> bool:
    """Return whether a fact is a procedure, or a trait of the speaker. The model misreads "I'm lactose intolerant"."""
    is_trait = (
        fact.predicate.name in ("is", "allergic_to", "has") and fact.subject.text == speaker and fact.tense == "present"
    )
    return is_trait or fact.predicate.name == "how_to"


def _is_booked(sentence: Sentence, time: TimeExpression, speech: Speech) -> bool:
    """Return whether a time that was taken for a past one may be that of what is booked: "I signed up for a race in
    October". It stays in words then."""
    is_booking = any(token.lemma in _BOOKING_VERBS and token.start < time.start for token in sentence.tokens)
    has_no_year = _DATE_WITHOUT_YEAR.fullmatch(speech.text, time.start, time.end) is not None
    return is_booking and has_no_year and time.time_span.end <= speech.moment.timestamp() * 1e6


def _is_human(clause: Clause) -> bool:
    """Return whether only people do what a verb says. The model takes many first names for those of firms or towns."""
    return clause.verb.lemma in TASTE_VERBS or clause.verb.lemma in _HUMAN_VERBS


_HUMAN_VERBS = frozenset(
    "live work own lead manage study teach marry meet visit eat drink speak play decide join leave quit take".split()
)


def _describe_relation(relation: Relation) -> Fact:
    text = f"{describe_subject(relation.holder)}'s {relation.role} is {relation.person.text}"
    predicate = PREDICATES[ROLE_PREDICATES[relation.role]]
    return Fact(
        relation.holder, predicate, relation.person, qualifier=relation.role, text=text, object_entity=relation.person
    )


def _repeats_relation(fact: Fact, relations: Sequence[Relation]) -> bool:
    """Return whether a fact says no more than that somebody's sister or dog has this name."""
    is_naming = fact.predicate.name in ("named", "is") or (fact.predicate.name == "has" and len(relations) == 1)
    is_about_role = fact.object is not None and (fact.predicate.name != "has" or is_possession(fact.object.text))
    return (
        is_naming
        and is_about_role
        and any(
            relation.person.text.lower() in (fact.object.text.lower() if fact.object else "")
            or (fact.object is not None and fact.object.text.endswith(relation.role))
            for relation in relations
        )
    )
