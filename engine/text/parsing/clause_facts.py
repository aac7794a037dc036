"""Turn one asserted clause into the facts that it tells, if they are worth knowing next month."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile

from engine.text.endings import find_ended_predicates
from engine.text.english import read_table, read_words
from engine.text.facts.changes import find_endings
from engine.text.facts.clauses import Tense
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.idioms import has_other_object, is_other_sense
from engine.text.facts.scope import LIMITING_ADVERBS, narrows
from engine.text.facts.tenses import MIN_LASTING, STATE_CATEGORIES
from engine.text.facts.vocabulary import FAMILIAR_THINGS
from engine.text.parse_tree import Token
from engine.text.parsing.catalog_phrases import PhraseMatch, match_phrases, split_list
from engine.text.parsing.clauses import Clause
from engine.text.parsing.phrases import OBJECTS, find_meant_noun, find_measure, is_specific
from engine.text.parsing.referents import Referents
from engine.text.parsing.verb_endings import find_passive, find_verb_endings
from engine.text.parsing.vocabulary import LIGHT_VERBS, REQUEST_VERBS, SOLITARY_VERBS, TALK_VERBS, TASTE_VERBS
from engine.text.parsing.wording import Wording, third_person
from engine.text.parsing.worth import is_worth_knowing
from engine.text.time_expressions import DAY, TimeExpression
from memql.catalog.predicates import OPPOSITES, PARTNER_ROLES, PREDICATES, Predicate

_NAMED_KINDS = ("name", "place", "person", "language", "employer", "street")
_CATEGORIES = {"employer": "organization", "place": "place", "street": "place", "person": "person"}
"""The category of the entity that an object of each kind names."""
_ARTICLES = read_words("words.clause_facts.articles")
_CATALOG_CONFIDENCE, _OPEN_CONFIDENCE = 0.9, 0.8
_TENSES: Mapping[str, Mapping[str, Tense]] = read_table("verbs")["tenses"]
_CAREER_WORDS = read_words("words.clause_facts.career_words")
_ABILITIES = ("dislikes", "speaks", "eats", "drinks", "plays")
"""Predicates that "can" and "can't" express too."""
_PLAN_VERBS = read_words("words.clause_facts.plan_verbs")


class ClauseReader:
    """Reads one clause about `subject`. `complements` are the tokens after its verb that belong into a fact."""

    def __init__(
        self, clause: Clause, subject: Mention, complements: Sequence[Token], referents: Referents, wording: Wording
    ) -> None:
        self._clause, self._subject, self._tokens = clause, subject, complements
        self._referents, self._wording = referents, wording
        times = [time for token in complements if self._dates_verb(token) and (time := wording.find_time(token))]
        self._time: TimeExpression | None = times[0] if times else None
        self._words = [token for token in complements if not wording.find_time(token)]
        """The complements without times."""
        children = [child for child in clause.verb.children if child in self._words and child.index > clause.verb.index]
        children += (
            each for child in children if child.lower in ("back", "out") for each in child.find_children("prep")
        )
        heads = [each for dependencies in (OBJECTS, ("prep", "agent")) for each in children if each.dep in dependencies]
        self._head = next(iter(heads), None)
        """The object of the verb, or else its first preposition."""
        self._verb_endings = find_verb_endings(clause, self._words, referents) if subject.category != "thing" else []

    def read(self) -> list[Fact]:
        """Return the facts of the clause: by the catalog if it has the phrase, otherwise with the verb as predicate."""
        clause = self._clause
        is_lasting = clause.aspect in ("present", "ability") or clause.has_adverb("never", "longer", "anymore")
        if clause.is_negated and not is_lasting:
            return []  # It says what somebody didn't do or isn't doing, rather than never does.
        if clause.aspect in ("past", "perfect") and self._is_misdated():
            return []
        if clause.aspect == "future" or self._is_arranged():
            return list(self._read_plan())
        if ending := self._read_ending_by_other():
            return [ending]
        words = self._tokens if clause.verb.lower == "born" else self._words
        matches = match_phrases(self._wording.sentence, clause, words, self._referents)
        is_unknown = self._subject.category == "thing" and self._referents.is_named(self._subject)
        if is_unknown and any(
            each.row.predicate.category in STATE_CATEGORIES and each.row.name != "has" for each in matches
        ):
            self._subject = replace(self._subject, category="person")  # "Isla is allergic to sesame"
        if not matches or self._subject.category not in ("person", "animal", "group", "agent"):
            return list(self._read_open())
        tenses = [(match, tense) for match in matches if (tense := self._find_tense(match))]
        if not tenses:
            return list(self._read_open(matches[0]))
        return [fact for each in tenses for fact in self._read_match(*each)]

    def _read_ending_by_other(self) -> Fact | None:
        """Return the fact of "Acme fired me". Its subject is the speaker, since it ends a fact about them."""
        verb = find_passive(self._clause, self._words)
        if verb is None or not (self._referents.is_named(self._subject) and re.fullmatch("[a-z ]+", verb)):
            return None
        speaker = next(filter(None, map(self._referents.resolve, self._words)), None)
        endings = tuple(f"{name} {self._subject.text}" for name in find_ended_predicates(verb, is_named=True))
        if not (speaker and endings):
            return None
        fact = self._create(Predicate(verb.replace(" ", "_"), "event"), self._subject, "past", endings)
        return replace(fact, subject=speaker, object_entity=self._subject, confidence=_OPEN_CONFIDENCE)

    def _dates_verb(self, token: Token) -> bool:
        """Return whether a time is that of the clause, and not of another one in it."""
        sentence = self._wording.sentence
        while (head := sentence.head(token)) is not token and head in self._tokens:
            if head.dep in ("relcl", "advcl", "acl", "ccomp") and head.child("nsubj", "nsubjpass"):
                return False
            token = head
        return True

    def _is_misdated(self) -> bool:
        """Return whether something that has happened has two dates, or one that is still to come."""
        children = (each for each in self._tokens if each.head == self._clause.verb.index)
        times = (self._wording.find_time(each) for each in children if each.lower not in ("for", "to", "from"))
        spans = {time.time_span for time in times if time and time.relation == "during"}
        return len(spans) > 1 or any(span.start > self._wording.now + DAY for span in spans)

    def _is_arranged(self) -> bool:
        """Return whether a verb in the present is about the future: "I'm flying to Oslo on Friday"."""
        is_present = self._clause.aspect in ("present", "progressive") and self._subject.category != "thing"
        if not is_present or self._time is None or self._time.relation != "during":
            return False
        is_plan_verb = self._clause.verb.lemma in _PLAN_VERBS
        return not is_plan_verb and self._time.time_span.start > self._wording.now

    def _is_passing(self, predicate: Predicate) -> bool:
        """Return whether a state holds only for some days: "I'm working at the harbour today"."""
        time = self._time
        if time is None or time.relation != "during":
            return False
        return predicate.category in STATE_CATEGORIES and time.time_span.end - time.time_span.start < MIN_LASTING

    def _lasts(self) -> bool:
        """Return whether a perfect says what is still so."""
        is_since = self._time is not None and self._time.relation == "from"
        return (
            self._clause.aspect == "perfect"
            and not self._clause.is_negated
            and (is_since or self._clause.has_adverb("always", "long"))
        )

    # Predicates of the catalog

    def _find_tense(self, match: PhraseMatch) -> Tense | None:
        clause, row = self._clause, match.row
        kind = "start" if row.is_start else row.predicate.category if row.predicate.category in _TENSES else "state"
        if (row.is_start and clause.is_negated) or (clause.aspect == "ability" and row.name not in _ABILITIES):
            return None
        if clause.verb.tag == "VBG" and (
            clause.aspect == "past" or (row.name == "decides" and clause.verb.lemma != "go")
        ):
            return None
        if kind == "state" and clause.aspect in ("past", "used to") and row.predicate.is_functional and self._time:
            return "past" if self._time.time_span.end - self._time.time_span.start >= MIN_LASTING else None
        return "present" if kind == "state" and self._lasts() else _TENSES[kind].get(clause.aspect)

    def _read_match(self, match: PhraseMatch, tense: Tense) -> Iterator[Fact]:
        """Yield the facts of a phrase of the catalog: one for each member of a plain list."""
        row = match.row
        if self._is_figurative(match) or (self._is_passing(row.predicate) and not row.is_start):
            return
        if match.object is None or row.object_kind in ("none", "end"):
            yield self._create(row.predicate, None, tense, self._name_partner(find_endings(row, "")))
            return
        for head, tokens in split_list(self._clause, match, self._tokens):
            if row.object_kind in ("trait", "job", *_NAMED_KINDS) or self._has_telling_object(match, head, tokens):
                value, entity = self._read_object(match, head, tokens)
                endings = (
                    self._find_stopped_habits(head, tokens) if row.name == "stops" else find_endings(row, value.text)
                )
                is_sure = self._is_same_sort(match, head)
                fact = self._create(row.predicate, value, tense, endings if is_sure else (), tokens)
                fact = replace(fact, object_entity=entity, is_limited=fact.is_limited or not is_sure)
                yield replace(fact, is_start=True, text=None, is_limited=False) if row.is_start else fact

    def _is_same_sort(self, match: PhraseMatch, head: Token) -> bool:
        """Return whether an object is surely like that of the facts which the phrase ends."""
        rest = [token for token in self._words if token.index > head.index]
        if "has" in match.row.ends:  # Who has sold "a car" may have kept theirs.
            return not any(child.lower in ("a", "an", "some", "another") for child in head.children)
        if "works_at" in match.row.ends and rest and rest[0].lower in ("for", "to"):  # "I left Acme for lunch"
            return any(token.lemma in _CAREER_WORDS or token.entity_type == "ORG" for token in rest)
        # People also work for their bosses, and are working at cafés.
        is_boss = head.entity_type == "PERSON" and self._wording.sentence.word_at(match.first - 1) == "for"
        return match.row.object_kind != "employer" or not (is_boss or self._clause.aspect == "progressive")

    def _name_partner(self, endings: tuple[str, ...]) -> tuple[str, ...]:
        """Return the endings of "Jon and I broke up" with the partner, who need not be the present one."""
        subject = self._clause.subject
        if "partner" not in endings or subject is None or (conjunct := subject.child("conj")) is None:
            return endings
        people = map(self._referents.resolve, (subject, conjunct))
        other = next((each for each in people if each is None or each.text != self._subject.text), None)
        if other and self._referents.is_named(other):
            return tuple(f"partner {other.text}" if ending == "partner" else ending for ending in endings)
        return endings if other and other.text.partition("'s ")[2] in PARTNER_ROLES else ()

    def _is_figurative(self, match: PhraseMatch) -> bool:
        """Return whether a phrase means something else by what follows it: "I left Dana in charge"."""
        row, name = match.row, self._referents.find_name(match.object) if match.object else None
        last = name.last if name else self._clause.verb.index
        following = next((token.lower for token in self._words if token.index > last and token.dep != "prt"), "")
        if row.continuations and following not in ("", *row.continuations):
            return name is not None or row.object_kind == "end"
        return (row.name == "dies" and self._referents.is_speaker(self._subject)) or is_other_sense(
            self._clause.verb.lower, following
        )

    def _has_telling_object(self, match: PhraseMatch, head: Token, tokens: Sequence[Token]) -> bool:
        row, clause = match.row, self._clause
        if has_other_object(row.name, [token.lower for token in tokens if token.index >= match.first]):
            return False
        if head.is_verb and head.lemma in TALK_VERBS | {"be"} | (REQUEST_VERBS if row.name == "wants" else set()):
            return False
        is_activity = (head.tag == "VBG" and head.lemma not in LIGHT_VERBS - {"run"}) or head.lemma in SOLITARY_VERBS
        if not (is_specific(head, tokens, is_generic=row.predicate.category in STATE_CATEGORIES) or is_activity):
            return False
        if clause.verb.lemma in TASTE_VERBS:  # "I love the colours" is about a picture at hand.
            article, name = head.child("det"), self._referents.find_name(head)
            if article is None or article.lower not in ("the", "this", "these"):
                return True
            return (name is not None and name.first == article.index + 1) or head.lower in FAMILIAR_THINGS
        return not (row.name in ("eats", "drinks") and clause.aspect == "progressive")

    def _read_object(self, match: PhraseMatch, head: Token, tokens: Sequence[Token]) -> tuple[Mention, Mention | None]:
        """Return an object in words, and the entity that it is."""
        row = match.row
        is_whole = row.predicate.category not in STATE_CATEGORIES and row.object_kind not in _NAMED_KINDS
        phrase = [token for token in tokens if token.index >= match.first and (is_whole or head.covers(token))]
        if not is_whole and row.object_kind != "thing":
            end = next((child.first for child in head.find_children("prep", "acl", "relcl", "appos")), head.last + 1)
            phrase = [token for token in phrase if token.index < max(end, head.index + 1)]
        entity = self._find_entity(head)
        if entity is None and row.object_kind in ("name", "place", "employer") and head.pos != "NUM":
            is_name = not head.child("det", "poss", "amod") and not self._wording.find_time(head)
            entity = Mention(self._wording.write(phrase).title(), head.start, head.end, "thing") if is_name else None
        if entity and row.object_kind in _NAMED_KINDS:
            category = _CATEGORIES.get(row.object_kind, entity.category)
            if row.predicate.category == "relationship":
                category = "person"
            elif row.name == "leaves" and head.entity_type != "GPE":
                category = "organization"
            entity = replace(entity, category=category)
            return entity, entity if row.object_kind != "language" and row.name != "named" else None
        return self._quote(phrase or [head], keeps_times=row.name in ("born_in", "birthday")), entity

    def _find_stopped_habits(self, head: Token, tokens: Sequence[Token]) -> tuple[str, ...]:
        """Return what "I stopped taking metformin", "I gave up coffee" and "I quit Acme" end."""
        is_action = head.lower.endswith("ing") and not self._referents.find_name(head)
        thing = head.child("dobj") if is_action else head
        words = [token for token in tokens if thing and thing.first <= token.index <= thing.index]
        text = self._quote(words).text if words else ""
        if narrows([token.lower for token in self._find_rest(tokens, (thing or head).end)]):
            return ()
        if is_action:
            guesses = (verb for verb in SOLITARY_VERBS if head.lower.startswith(verb[:-1]))
            verb = head.lemma if head.is_verb else min(guesses, default="")
            is_clear = text or verb in SOLITARY_VERBS - {"drink"}  # "I stopped drinking" isn't about tea.
            return (f"{third_person(verb)} {text}".strip(),) if verb and is_clear else ()
        predicates = ["works_at"] if self._referents.find_name(head) else ["drinks", "eats", "plays"]
        return tuple(f"{predicate} {text}" for predicate in predicates if text)

    # Other predicates

    def _is_worth_knowing(self, clause: Clause) -> bool:
        features = {
            "name": any(map(self._referents.find_name, self._words)),
            "time": self._time is not None,
            "thing": self._subject.category not in ("person", "animal", "group"),
            "own": "'s " in self._subject.text,
        }
        return is_worth_knowing(clause, self._head, self._words, [name for name in features if features[name]])

    def _read_plan(self) -> Iterator[Fact]:
        """Yield a plan if it has a time or names something. Otherwise it is mostly for the next minutes."""
        clause = replace(self._clause, aspect="future")
        is_concrete = self._time is not None or any(map(self._referents.find_name, self._words))
        if is_concrete and not clause.is_negated and self._is_worth_knowing(clause):
            words = f"{clause.verb.lemma} {self._wording.write(self._words, subject=self._subject.text)}".strip()
            fact = self._create(
                PREDICATES["plans"], Mention(words, clause.verb.start, self._tokens[-1].end), "future", ()
            )
            yield replace(fact, object_entity=self._find_entity(find_meant_noun(self._head)) if self._head else None)

    def _read_open(self, match: PhraseMatch | None = None) -> Iterator[Fact]:
        """Yield a fact whose predicate is the verb, with its particle and its preposition. `match` is a phrase of the
        catalog that the clause has in another tense."""
        clause, noun = self._clause, self._head
        is_former_trait = clause.aspect == "used to" and match and match.row.name == "is"
        if not (is_former_trait or self._verb_endings or self._is_worth_knowing(clause)):
            return
        is_past = clause.aspect in ("past", "used to", "perfect") and not self._lasts()
        noun = (noun.child("prep") or noun) if noun and noun.dep == "acomp" else noun
        noun = noun.child("pobj", "pcomp", "prep") if noun and noun.dep in ("prep", "agent") else noun
        name = self._name_predicate(is_past=is_past)
        if name in PREDICATES and PREDICATES[name].category not in STATE_CATEGORIES:
            name = f"usually_{name}"
        predicate = PREDICATES.get(name) or Predicate(name, "event" if is_past else "attribute")
        is_home = name == "lives_in" and noun is not None and not self._referents.find_name(noun)
        if (
            not re.fullmatch("[a-z_]+", name)
            or self._is_passing(predicate)
            or (predicate.is_functional and not is_home)
        ):
            return  # The catalog's phrase didn't fit: "I live in Slack".
        phrase = [each for each in self._words if noun and (noun.covers(each) or (is_past and each.index > noun.index))]
        purpose: list[Token] = []
        if name == "uses" and noun:  # What serves the same purpose may replace it.
            words = [token for token in self._words if token.index >= noun.first]
            phrase = [*takewhile(lambda token: token.pos not in ("ADP", "PART", "SCONJ", "ADV"), words)] or phrase
            rest = words[len(phrase) :]
            thing = rest[0].child("pobj", "pcomp") if rest and rest[0].lower == "for" else None
            purpose = [each for each in rest[1:] if thing and each.index <= thing.index and is_specific(thing, rest)]
        value = self._quote(phrase) if phrase else None
        state = match.row.name if match else self._name_predicate(is_past=False)
        has_ended = clause.aspect == "used to" and (value or not self._words)
        endings = (f"{state} {value.text if value else ''}".strip(),) if has_ended else ()
        fact = self._create(predicate, value, "past" if is_past else "present", endings)
        if purpose:
            fact = replace(
                fact,
                object=value,
                qualifier=self._quote(purpose).text.lower(),
                is_limited=purpose[-1] is not self._words[-1],
            )
        elif value and clause.has_adverb("anymore", "longer") and clause.is_negated and not fact.is_limited:
            fact = replace(fact, ends=(f"{name} {value.text}",))  # in any amount
        entity = self._find_entity(find_meant_noun(noun)) if noun else None
        yield replace(fact, object_entity=entity, confidence=_OPEN_CONFIDENCE)

    def _name_predicate(self, *, is_past: bool) -> str:
        clause, verb, head = self._clause, self._clause.verb, self._head
        if clause.is_passive:
            words = ["was" if is_past else "is", verb.lower]
        elif not is_past:
            words = ["can", verb.lemma] if clause.aspect == "ability" else [third_person(verb.lemma)]
        elif clause.aspect == "used to":
            words = ["used", "to", verb.lemma]
        else:
            words = ["was" if verb.lemma == "be" else verb.lower] if verb.tag in ("VBD", "VBN") else ["did", verb.lower]
        words += [child.lower for child in verb.find_children("prt")]
        if head and head.dep == "acomp" and (preposition := head.child("prep")):
            words += [head.lower, preposition.lower]
        return "_".join([*words, head.lower] if head and head.dep in ("prep", "agent") else words)

    # Words

    def _find_entity(self, head: Token) -> Mention | None:
        entity = self._referents.resolve(head)
        return None if entity is None or entity.text == self._subject.text else entity

    def _quote(self, tokens: Sequence[Token], *, keeps_times: bool = False) -> Mention:
        """Return an object in words, without its article and without times."""
        kept = [token for token in tokens if (keeps_times or token in self._words) and token.lower != "anymore"]
        if len(kept) > 1 and kept[0].lower in _ARTICLES and not self._referents.find_name(kept[0]):
            kept = kept[1:]
        while kept and kept[-1].pos in ("ADP", "CCONJ", "PUNCT") and kept[-1].text not in "\"”')+#":
            kept.pop()
        return Mention(self._wording.write(kept, subject=self._subject.text), tokens[0].start, tokens[-1].end)

    def _find_rest(self, tokens: Sequence[Token], end: int) -> list[Token]:
        """Return the circumstances: the words after the character `end`, and those from before the subject."""
        return [
            each
            for each in tokens
            if each in self._words and (each.start >= end or each.index < self._clause.verb.index)
        ]

    def _create(
        self, predicate: Predicate, value: Mention | None, tense: Tense, endings: tuple[str, ...],
        tokens: Sequence[Token] | None = None,
    ) -> Fact:  # fmt: skip
        clause, tokens = self._clause, self._tokens if tokens is None else tokens
        is_negated = clause.is_negated and not (predicate.name == "dislikes" and clause.aspect == "ability")
        endings = tuple(dict.fromkeys((*endings, *self._verb_endings)))
        fact = Fact(
            self._subject, predicate, value, is_negated=is_negated, tense=tense, time=self._time,
            confidence=_CATALOG_CONFIDENCE, ends=endings if tense == "past" and not clause.is_negated else (),
            is_hedged=clause.lead.is_hedged, text=write_clause(clause, self._subject, tokens, self._wording),
        )  # fmt: skip
        if tense != "present" or predicate.category not in STATE_CATEGORIES:
            return fact
        rest = self._find_rest(tokens, value.end if value else clause.verb.end)
        is_place = not is_negated and all(
            each.lower in ("in", ",", "not") or self._referents.find_name(each) for each in rest
        )
        adverbs = [token for token in clause.middle if token.lower in LIMITING_ADVERBS]
        is_narrowed = narrows([token.lower for token in rest], is_negated=is_negated) and not is_place
        limits = rest + adverbs if is_narrowed else adverbs
        is_measurable = not (is_negated or predicate.is_functional)
        measure = find_measure(clause, [each for each in tokens if each in self._words]) if is_measurable else None
        if limits and (measure or is_negated or predicate.name in OPPOSITES):
            # With its circumstances in the object, an exception doesn't contradict the rule.
            words = f"{value.text if value else ''} {self._wording.write(limits, subject=self._subject.text)}"
            fact = replace(fact, object=Mention(words.strip(), (value or limits[0]).start, limits[-1].end))
        is_temporary = self._time is not None and self._time.relation != "from"
        return replace(fact, is_limited=bool(limits) or is_temporary, qualifier=measure, is_measure=measure is not None)


def write_clause(clause: Clause, subject: Mention, complements: Sequence[Token], wording: Wording) -> str:
    """Return a clause as a sentence that stands alone."""
    verbs = sorted((*clause.middle, clause.verb), key=lambda token: token.index)
    finite, head = next(token for token in verbs if token.is_verb), clause.subject
    is_singular = (head is None or head.lower in ("i", "we")) and not (head and head.child("conj"))
    is_unchanged = finite.tag == "MD" or (finite is clause.verb and clause.aspect == "past" and finite.lemma != "be")
    words = wording.write(
        [*verbs, *complements], subject=subject.text, singular_verb=finite if is_singular and not is_unchanged else None
    )
    words = words.replace("isn't", "is not").replace("gonna", "going to").replace("hasn't", "has not")
    words = f"has {words}" if finite.lower == "been" else words
    name = describe_subject(subject)
    if head and (conjunct := head.child("conj")):
        phrase = [
            each for each in wording.sentence.phrase(head) if each.index < verbs[0].index and each.lower != "both"
        ]
        if conjunct is phrase[-1] and conjunct.lower in ("i", "me"):  # "My wife and I" is "Ada and their wife".
            phrase = [conjunct, phrase[-2], *phrase[:-2]]
        name = wording.write(phrase)
        name = name[0].upper() + name[1:]
    is_marked = not clause.lead.is_hedged or clause.has_adverb("probably")
    return f"{name} {words}" if is_marked else f"{name} {words} (not certain)"


def describe_subject(subject: Mention, *, is_first: bool = True) -> str:
    """Return the words for an entity in a sentence, by default at its beginning."""
    last_word = subject.text.rpartition(" ")[2]
    is_description = (
        (last_word.islower() or last_word == "API") and subject.category == "thing" and "'s " not in subject.text
    )
    words = f"the {subject.text}" if is_description else subject.text
    return f"T{words[1:]}" if is_first and words.startswith("the ") else words
