"""Read the facts of a parsed text, sentence by sentence. Only the speaker's own, serious words tell any."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from engine.text.english import read_words
from engine.text.english.predicates import ROLE_PREDICATES
from engine.text.english.wording import DATE_WITHOUT_YEAR
from engine.text.facts import Speech, extract_procedures
from engine.text.facts.changes import adjust_changes
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.scope import has_doubt
from engine.text.facts.subjects import Antecedents
from engine.text.facts.tenses import add_validity
from engine.text.facts.vocabulary import is_possession
from engine.text.parse_tree import ParsedText, Sentence, Token
from engine.text.parsing.clause_facts import ClauseReader, describe_subject
from engine.text.parsing.clauses import Clause, find_clauses
from engine.text.parsing.implied_facts import find_consequences, find_household, read_benefit
from engine.text.parsing.instructions import read_instruction
from engine.text.parsing.phrases import select_complements
from engine.text.parsing.referents import DocumentTopic, Referents, Relation
from engine.text.parsing.value_facts import read_value_fact
from engine.text.parsing.vocabulary import TASTE_VERBS, WORK_VERBS
from engine.text.parsing.wording import Wording
from engine.text.time_expressions import TimeExpression, find_time_expressions
from memql.catalog.predicates import PREDICATES

MAX_SENTENCE_TOKENS = 150
"""A longer sentence is a list or a table rather than speech."""
_QUOTATION = re.compile(r'"[^"\n]{0,2000}"|“[^“”]{0,2000}”')
_BOOKING_VERBS = read_words("words.text_facts.booking_verbs")


class TextReader:
    """Reads one text."""

    def __init__(self, speech: Speech, parsed: ParsedText) -> None:
        self.antecedents: Antecedents = speech.antecedents
        self._speech, self._parsed = speech, parsed
        self._own_words = _QUOTATION.sub(lambda quotation: " " * len(quotation[0]), speech.message.sincere_words)
        self._names = frozenset(name.lower() for name in speech.names)
        self._topic = None if speech.title is None else DocumentTopic(speech.title)
        self._times = find_time_expressions(self._own_words, speech.moment)

    def read(self) -> list[Fact]:
        """Return the facts in the order of their sentences."""
        sentences = (sentence for sentence in self._parsed.sentences if len(sentence.tokens) <= MAX_SENTENCE_TOKENS)
        facts = [fact for sentence in sentences for fact in self._read_sentence(sentence)]
        facts += (fact for fact in extract_procedures(self._speech) if fact.predicate.name == "how_to")
        return [fact for fact in facts if not (fact.object and fact.object.text == fact.subject.text)]

    def _read_sentence(self, sentence: Sentence) -> list[Fact]:
        speech, start, end = self._speech, sentence.start, sentence.end
        referents = Referents(sentence, speech.author, self.antecedents, self._names, self._topic)
        self.antecedents = referents.antecedents
        times = [time for time in self._times if start <= time.start < end]
        times = [time for time in times if not (_is_booked(sentence, time, speech) or _is_undated(sentence, time))]
        wording = Wording(sentence, referents.pronouns, times, speech.moment)
        timed = {token.index for token in sentence.tokens if wording.find_time(token)}
        instruction = read_instruction(sentence, speech.author, wording) if self._is_own(sentence.tokens[0]) else None
        clauses = [clause for clause in find_clauses(sentence, timed) if self._is_own(clause.verb)]
        facts = [_describe_relation(each) for each in referents.relations if self._is_told(sentence, each, clauses)]
        facts += [instruction] if instruction else []
        for clause in clauses:
            first = min(token.start for token in (clause.verb, *clause.middle, *clause.lead.circumstances))
            told = list(self._read_clause(clause, referents, wording, timed))
            facts += adjust_changes(speech.text, first, sentence.tokens[clause.end - 1].end, told, facts)
            facts += (each for each in find_household(clause, speech.author, referents, wording) if each not in facts)
        if facts and speech.message.may_be_ironic(start, end):
            facts = [fact for fact in facts if fact.predicate.name != "likes"]
        return [replace(add_validity(fact, [fact.time] if fact.time else []), start=start, end=end) for fact in facts]

    def _is_own(self, token: Token) -> bool:
        return not self._own_words[token.start].isspace()

    def _is_told(self, sentence: Sentence, relation: Relation, clauses: Sequence[Clause]) -> bool:
        """Return whether a relation is true. "My sister Ada" is so in a question too, unlike "Ada is my sister"."""
        role, person = relation.role_token, relation.person
        start, end = min(relation.holder.start, person.start), max(role.end, person.end)
        verbs = {each for each in sentence.tokens if start <= each.start < end and each.is_verb and each.dep != "amod"}
        is_asserted = any(each.verb in verbs and each.aspect != "wish" and not each.is_negated for each in clauses)
        is_presupposed = (
            not verbs
            and (person.start > role.start or sentence.word_at(role.first - 1) == ",")
            and not has_doubt([token.lower for token in sentence.tokens[: role.index]])
        )
        return self._is_own(role) and (is_asserted or is_presupposed)

    def _read_clause(self, clause: Clause, referents: Referents, wording: Wording, timed: set[int]) -> Iterator[Fact]:
        sentence, speaker = wording.sentence, self._speech.author
        named = (token.index for token in sentence.tokens if referents.find_name(token))
        known = {*timed, *referents.pronouns, *named, *sentence.find_quoted()}
        if len(clause.tail) > 1 and clause.tail[-1].text == self._speech.addressee and clause.tail[-2].pos == "NOUN":
            clause = replace(clause, tail=clause.tail[:-1])
        complements = select_complements(sentence, clause, known)
        if complements is None:
            return
        fact = read_value_fact(clause, complements, referents, wording)
        if fact := fact or read_benefit(clause, complements, speaker, known, wording):
            yield fact
            return
        for subject in self._find_subjects(clause, referents):
            facts = ClauseReader(clause, subject, complements, referents, wording).read()
            facts = find_consequences(clause, facts, referents)
            yield from (fact for fact in facts if not _repeats_relation(fact, referents.relations))

    def _find_subjects(self, clause: Clause, referents: Referents) -> Iterator[Mention]:
        """Yield whom or what a clause is about: two of them for "Tom and I"."""
        head = clause.subject
        if head is None:  # "Bought a kayak yesterday!"
            yield Mention(self._speech.author, clause.verb.start, clause.verb.start, "person")
            return
        if head.lower == "we" and any(token.lower in ("together", "each") for token in clause.tail):
            return
        subjects = [head, *head.find_children("conj")]
        mentions = [mention for token in subjects if (mention := referents.resolve(token))]
        if not referents.is_plain_subject(head):
            return
        if any(map(referents.is_speaker, mentions)):
            mentions = [mention for mention in mentions if referents.is_speaker(mention) or referents.is_named(mention)]
        if not mentions and head.index == 0 == head.last and head.pos == "NOUN" and head.tag == "NN":
            is_system = clause.verb.lemma in WORK_VERBS and clause.verb.tag == "VBZ"
            has_entity = any(map(referents.resolve, clause.tail))
            mentions = [Mention(head.text, head.start, head.end, "thing")] if is_system and has_entity else []
        yield from mentions


def _is_undated(sentence: Sentence, time: TimeExpression) -> bool:
    """Return whether a time is no date: "my May interview", "I ski in the winter". It stays in words then."""
    tokens = [token for token in sentence.tokens if time.start <= token.start < time.end]
    if not tokens:
        return True
    before, last = sentence.tokens[max(0, tokens[0].index - 1)], tokens[-1]
    verb = last
    while not verb.is_verb and verb.head != verb.index:
        verb = sentence.head(verb)
    is_habit = (
        verb.tag in ("VBP", "VB")
        and verb.lemma not in ("be", "have", "start")
        and not any(each.tag in ("MD", "TO") for each in verb.children)
    )
    if tokens[0].lower in ("in", "during") and is_habit and not any(token.pos == "NUM" for token in tokens):
        return True
    is_cut = sentence.word_at(last.index + 1) == "and" and sentence.word_at(last.index + 2).isdigit()
    if is_cut or [token.lower for token in tokens[:-1]] == ["for", "the"]:
        return True
    is_modifier = last.head > last.index and last.dep in ("compound", "nmod", "nummod", "poss", "amod")
    return (
        is_modifier
        or (before is not tokens[0] and before.dep in ("det", "poss", "amod"))
        or (last.dep == "dobj" and sentence.head(last).lemma in ("spend", *TASTE_VERBS))
    )


def _is_booked(sentence: Sentence, time: TimeExpression, speech: Speech) -> bool:
    """Return whether a time that was taken for a past one may be that of what is booked: "I signed up for a race in
    October". It stays in words then."""
    is_booking = any(token.lemma in _BOOKING_VERBS and token.start < time.start for token in sentence.tokens)
    has_no_year = DATE_WITHOUT_YEAR.fullmatch(speech.text, time.start, time.end) is not None
    return is_booking and has_no_year and time.time_span.end <= speech.moment.timestamp() * 1e6


def _describe_relation(relation: Relation) -> Fact:
    text = f"{describe_subject(relation.holder)}'s {relation.role} is {relation.person.text}"
    predicate = PREDICATES[ROLE_PREDICATES[relation.role]]
    return Fact(
        relation.holder, predicate, relation.person, qualifier=relation.role, text=text, object_entity=relation.person
    )


def _repeats_relation(fact: Fact, relations: Sequence[Relation]) -> bool:
    """Return whether a fact says no more than that somebody's sister or dog has this name."""
    if fact.object is None:
        return False
    name, text = fact.predicate.name, fact.object.text
    is_naming = name in ("named", "is") or (name == "has" and len(relations) == 1 and is_possession(text))
    return is_naming and any(each.person.text.lower() in text.lower() or text.endswith(each.role) for each in relations)
