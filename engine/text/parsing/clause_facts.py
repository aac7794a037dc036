"""Turn one asserted clause into the facts that it tells, if they are worth knowing next month."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from engine.text.facts.changes import find_endings
from engine.text.facts.clauses import Tense
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.idioms import has_other_object, is_other_sense
from engine.text.facts.tenses import MIN_LASTING, STATE_CATEGORIES
from engine.text.facts.vocabulary import FAMILIAR_THINGS, ROLE_PREDICATES, is_possession
from engine.text.parsing.catalog_phrases import PhraseMatch, find_conjuncts, match_phrases
from engine.text.parsing.clauses import Clause
from engine.text.parsing.phrases import OBJECTS, find_meant_noun, is_specific
from engine.text.parsing.referents import Referents
from engine.text.parsing.tree import Token
from engine.text.parsing.vocabulary import (
    HABIT_WORDS,
    LASTING_ADJECTIVES,
    LIGHT_VERBS,
    PURSUITS,
    SOLITARY_VERBS,
    TALK_VERBS,
    TASTE_VERBS,
    VAGUE_NOUNS,
    WORK_VERBS,
)
from engine.text.parsing.wording import Wording, third_person
from engine.text.time_expressions import TimeExpression
from memql.catalog.predicates import PREDICATES, Predicate

_NAMED_KINDS = ("name", "place", "person", "language", "employer", "street")
_ARTICLES = frozenset(["a", "an", "the", "some", "this", "these"])
_OPINIONS = frozenset(
    "amazing awesome beautiful best big cool fantastic good great huge important incredible little lovely nice perfect "
    "real special such true wonderful".split()
)
_CATALOG_CONFIDENCE, _OPEN_CONFIDENCE = 0.9, 0.8
_MAX_WORDS = 32
"""Words after the verb. The parser rarely gets more of them right."""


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

    def read(self) -> list[Fact]:
        """Return the facts of the clause: by the catalog if it has the phrase, otherwise with the verb as predicate."""
        clause = self._clause
        if len(self._tokens) > _MAX_WORDS or self._is_passing_denial():
            return []
        if clause.aspect == "future" or self._is_arranged():
            return list(self._read_plan())
        words = self._tokens if clause.verb.lower == "born" else self._words
        matches = match_phrases(self._wording.sentence, clause, words, self._referents)
        if matches and matches[0].row.predicate.category in STATE_CATEGORIES and self._is_unknown_name():
            self._subject = replace(self._subject, category="person")  # "Isla is allergic to sesame"
        if not matches or self._subject.category not in ("person", "animal", "group", "agent"):
            return list(self._read_open())
        results = [self._read_match(match) for match in matches]
        if all(result is None for result in results):
            return list(self._read_open(matches[0]))
        return [fact for result in results for fact in result or ()]

    def _is_unknown_name(self) -> bool:
        is_owning = self._clause.verb.lemma in ("have", "own")
        return self._subject.category == "thing" and self._referents.is_named(self._subject) and not is_owning

    def _dates_verb(self, token: Token) -> bool:
        """Return whether a time is that of the clause, and not of another one in it."""
        sentence = self._wording.sentence
        while (head := sentence.head(token)) is not token and head in self._tokens:
            if head.dep in ("relcl", "advcl", "acl", "ccomp") and head.child("nsubj", "nsubjpass"):
                return False
            token = head
        return True

    def _is_passing_denial(self) -> bool:
        """Return whether the clause says what somebody didn't do or isn't doing, rather than never does."""
        clause = self._clause
        is_never = any(token.lower in ("never", "longer") for token in clause.auxiliaries)
        is_lasting = clause.aspect in ("present", "ability") or (is_never and clause.aspect in ("perfect", "past"))
        return clause.is_negated and not is_lasting and not self._says_anymore()

    def _says_anymore(self) -> bool:
        return any(token.lower in ("anymore", "longer") for token in (*self._tokens, *self._clause.auxiliaries))

    def _is_arranged(self) -> bool:
        """Return whether a verb in the present is about the future: "I'm flying to Oslo on Friday"."""
        is_present = self._clause.aspect in ("present", "progressive") and self._subject.category != "thing"
        if not is_present or self._time is None or self._time.relation != "during":
            return False
        is_plan_verb = self._clause.verb.lemma in ("plan", "hope", "intend", "want", "be", "have")
        return not is_plan_verb and self._time.time_span.start > self._wording.moment.timestamp() * 1e6

    # Predicates of the catalog

    def _read_match(self, match: PhraseMatch) -> list[Fact] | None:
        """Return the facts of a phrase of the catalog; None if it doesn't fit in this tense."""
        row = match.row
        tense = self._find_tense(match)
        if tense is None:
            return None
        if self._is_figurative(match):
            return []
        if match.object is None or row.object_kind in ("none", "end"):
            return [self._create(row.predicate, None, tense, find_endings(row, ""))]
        if match.object is self._clause.verb:  # "I'm married" is parsed as a passive.
            return [
                self._create(
                    row.predicate, Mention(match.object.lower, match.object.start, match.object.end), tense, ()
                )
            ]
        conjuncts = list(find_conjuncts(match.object, self._tokens)) if row.object_kind != "action" else [match.object]
        facts = []
        for head in conjuncts:
            others = {token for token in self._tokens if self._is_in_other_conjunct(token, head, conjuncts)}
            tokens = [token for token in self._tokens if token not in others]
            if not self._is_worth_knowing(match, head, tokens):
                continue
            value, entity = self._read_object(match, head, tokens)
            endings = find_endings(row, value.text) + (self._find_stopped_habits(head) if row.name == "stops" else ())
            fact = self._create(row.predicate, value, tense, endings, tokens)
            text = None if row.is_start else fact.text
            facts.append(replace(fact, object_entity=entity, is_start=row.is_start, text=text))
        return facts

    def _is_figurative(self, match: PhraseMatch) -> bool:
        """Return whether a phrase means something else by what follows it: "I left Dana in charge"."""
        name = self._referents.find_name(match.object) if match.object else None
        last = name.last if name else self._clause.verb.index
        following = next((token.lower for token in self._words if token.index > last and token.dep != "prt"), "")
        match match.row.name:
            case "dies":
                return self._referents.is_speaker(self._subject)
            case "leaves":
                return following not in ("", "after", "because", "to", "for")
            case "breaks_up" | "named":
                return following not in ("", "after", "because") and (name is not None or match.row.name != "named")
        return is_other_sense(self._clause.verb.lower, following)

    def _find_tense(self, match: PhraseMatch) -> Tense | None:
        clause, predicate = self._clause, match.row.predicate
        is_done = clause.aspect in ("past", "perfect")
        if match.row.is_start:
            return "present" if is_done and not clause.is_negated else None
        if clause.aspect == "ability" and predicate.name not in ("dislikes", "speaks", "eats", "drinks", "plays"):
            return None
        if predicate.category in ("event", "decision"):
            is_under_way = clause.aspect == "progressive" and (predicate.name != "decides" or clause.verb.lemma == "go")
            return (
                "past" if is_done else ("future" if predicate.category == "event" else "past") if is_under_way else None
            )
        if clause.aspect in ("past", "used to"):
            is_dated = self._time is not None and self._time.time_span.end - self._time.time_span.start >= MIN_LASTING
            return "past" if is_dated and predicate.category == "attribute" and predicate.is_functional else None
        if clause.aspect == "perfect" and not clause.is_negated:
            is_always = any(child.lower in ("always", "long") for child in clause.verb.children)
            return "present" if is_always or (self._time and self._time.relation == "from") else None
        return None if clause.aspect == "perfect" else "present"

    def _is_in_other_conjunct(self, token: Token, head: Token, conjuncts: Sequence[Token]) -> bool:
        if len(conjuncts) == 1 or not conjuncts[0].covers(token):
            return False
        while token not in conjuncts:
            if token.dep in ("cc", "punct", "preconj") and self._wording.sentence.head(token) in conjuncts:
                return token.text != "-" and token.text not in '"“”'
            if token.head == token.index:  # It stands within the list, but belongs elsewhere.
                return False
            token = self._wording.sentence.head(token)
        return token is not head

    def _is_worth_knowing(self, match: PhraseMatch, head: Token, tokens: Sequence[Token]) -> bool:
        row, clause = match.row, self._clause
        if row.object_kind in ("trait", "job", *_NAMED_KINDS):
            return row.is_start or not self._is_passing(row.predicate)
        if has_other_object(row.name, [token.lower for token in tokens if token.index >= match.first]):
            return False
        if head.pos == "VERB" and (head.lemma in TALK_VERBS or head.lemma == "be"):
            return False
        is_activity = (head.tag == "VBG" and head.lemma not in LIGHT_VERBS) or head.lemma in SOLITARY_VERBS
        is_activity = is_activity and all(child in self._tokens for child in head.find_children("prep", *OBJECTS))
        if not (is_specific(head, tokens) or is_activity or head.index in self._referents.pronouns):
            return False
        if clause.verb.lemma in TASTE_VERBS and match.object:  # "I love the colours" is about a picture at hand.
            article = head.child("det") or match.object.child("det")
            is_at_hand = article is not None and article.lower in ("the", "this", "these", "that")
            return not is_at_hand or head.lower in FAMILIAR_THINGS or self._follows_article(head)
        if row.name in ("starts", "finishes") and any(token.lower in ("some", "few") for token in tokens):
            return False  # "I just finished some chores"
        if row.name in ("eats", "drinks", "plays") and clause.aspect == "progressive":
            return row.name == "plays" and not self._is_passing(row.predicate)
        return not self._is_passing(row.predicate)

    def _follows_article(self, head: Token) -> bool:
        """Return whether a name comes right after "the", as in "the Beatles" but not in "the idea Tom!"."""
        name = self._referents.find_name(head)
        return name is not None and self._wording.sentence.word_at(name.first - 1) == "the"

    def _is_passing(self, predicate: Predicate) -> bool:
        """Return whether a state holds only for some days: "I'm working at the harbour today"."""
        time = self._time
        is_short = time is not None and time.time_span.end - time.time_span.start < MIN_LASTING
        return predicate.category in STATE_CATEGORIES and is_short and time is not None and time.relation == "during"

    def _read_object(self, match: PhraseMatch, head: Token, tokens: Sequence[Token]) -> tuple[Mention, Mention | None]:
        """Return an object in words, and the entity that it is."""
        row = match.row
        is_whole = row.predicate.category not in STATE_CATEGORIES and row.object_kind not in _NAMED_KINDS
        phrase = [token for token in tokens if token.index >= match.first and (is_whole or head.covers(token))]
        if not is_whole and row.object_kind != "thing":
            end = next((child.index for child in head.find_children("prep", "acl", "relcl", "appos")), head.last + 1)
            phrase = [token for token in phrase if token.index < max(end, head.index + 1)]
        entity = self._find_entity(head)
        if entity is None and row.object_kind in ("name", "place", "employer") and head.pos != "NUM":
            is_name = not head.child("det", "poss", "amod") and not self._wording.find_time(head)
            entity = Mention(self._wording.write(phrase).title(), head.start, head.end, "thing") if is_name else None
        if entity and row.object_kind in _NAMED_KINDS:
            is_job = row.object_kind == "employer" or row.name == "leaves"
            category = "organization" if is_job else "place" if row.object_kind in ("place", "street") else None
            category = "place" if (row.name, entity.category) == ("leaves", "place") else category
            entity = replace(entity, category=category or entity.category)
            is_entity = row.object_kind != "language" and row.name != "named"
            return entity, entity if is_entity else None
        return self._quote(phrase, head, keeps_times=row.name in ("born_in", "birthday")), entity

    def _find_stopped_habits(self, head: Token) -> tuple[str, ...]:
        """Return what "I stopped taking metformin", "I gave up coffee" and "I quit Acme" end."""
        if head.tag == "VBG" or head.lower.endswith("ing"):
            thing = head.child("dobj")
            verb = head.lemma if head.pos == "VERB" else next((v for v in SOLITARY_VERBS if v[:-1] in head.lower), "")
            words = self._quote([t for t in self._words if thing.covers(t)], thing).text if thing else ""
            return (f"{third_person(verb)} {words}".strip(),) if verb else ()
        if self._referents.find_name(head):
            return (f"works_at {self._quote([t for t in self._words if head.covers(t)], head).text}",)
        return tuple(f"{predicate} {head.lower}" for predicate in ("drinks", "eats", "plays") if not head.children)

    # Other predicates

    def _read_plan(self) -> Iterator[Fact]:
        """Yield a plan if it has a time or names something. Otherwise it is mostly for the next minutes."""
        clause = self._clause
        is_concrete = self._time is not None or any(map(self._referents.find_name, self._words))
        if is_concrete and not clause.is_negated and self._has_content() and clause.verb.lemma != "be":
            words = f"{clause.verb.lemma} {self._wording.write(self._words)}".strip()
            value = Mention(words, clause.verb.start, self._tokens[-1].end)
            head = self._find_object()
            fact = self._create(PREDICATES["plans"], value, "future", ())
            yield replace(fact, object_entity=self._find_entity(find_meant_noun(head)) if head else None)

    def _read_open(self, match: PhraseMatch | None = None) -> Iterator[Fact]:
        """Yield a fact whose predicate is the verb, with its particle and its preposition. `match` is a phrase of the
        catalog that the clause has in another tense."""
        clause, head = self._clause, self._find_object()
        is_former_trait = clause.aspect == "used to" and match is not None and match.row.name == "is"
        if not is_former_trait and not (self._has_content() and self._fits_open_predicate(head)):
            return
        is_past = clause.aspect in ("past", "used to") or (clause.aspect == "perfect" and not self._lasts())
        words, noun = self._name_predicate(head, is_past=is_past), self._find_open_object(head)
        name = "_".join(words)
        if not name.replace("_", "").isascii() or not name.replace("_", "").isalpha():
            return
        if name in PREDICATES and PREDICATES[name].category not in STATE_CATEGORIES:
            name = f"usually_{name}"
        predicate = PREDICATES.get(name) or Predicate(name, "event" if is_past else "attribute")
        is_home = name == "lives_in" and noun is not None and not self._referents.find_name(noun)
        if self._is_passing(predicate) or (predicate.is_functional and not is_home):
            return  # The catalog's phrase didn't fit: "I live in Slack".
        phrase = [
            token for token in self._words if noun and (noun.covers(token) or (is_past and token.index > noun.index))
        ]
        purpose = self._find_purpose(noun) if noun and not is_past else []
        phrase = [token for token in phrase if token not in purpose and not self._is_frequency(token)]
        if clause.verb.lemma == "use" and noun and not is_past:
            rest = takewhile(lambda token: token.pos not in ("ADP", "PART", "SCONJ", "ADV"), self._words)
            phrase = [token for token in rest if token.index >= noun.first] or phrase
        value = self._quote(phrase, noun) if noun and phrase else None
        endings: tuple[str, ...] = ()
        if clause.aspect == "used to":
            state = match.row.name if match else "_".join(self._name_predicate(head, is_past=False))
            endings = (f"{state} {value.text if value else ''}".strip(),)
        fact = self._create(predicate, value, "past" if is_past else "present", endings)
        entity = self._find_entity(find_meant_noun(noun)) if noun else None
        qualifier = self._quote(purpose[1:], purpose[0]).text.lower() if len(purpose) > 1 else None
        yield replace(fact, object_entity=entity, qualifier=qualifier, confidence=_OPEN_CONFIDENCE)

    def _lasts(self) -> bool:
        is_always = any(child.lower == "always" for child in self._clause.verb.children)
        return is_always or (self._time is not None and self._time.relation == "from")

    def _find_object(self) -> Token | None:
        """Return the object of the verb, or else its first preposition."""
        children = [child for child in self._clause.verb.children if child in self._words]
        candidates = [child for child in children if child.dep in OBJECTS and child.index > self._clause.verb.index]
        return next(iter(candidates or [child for child in children if child.dep in ("prep", "agent")]), None)

    def _find_open_object(self, head: Token | None) -> Token | None:
        """Return the head of what remains as object after the words of the predicate."""
        if head and head.dep == "acomp" and (preposition := head.child("prep")):
            head = preposition
        return head.child("pobj", "pcomp", "prep") if head and head.dep in ("prep", "agent") else head

    def _name_predicate(self, head: Token | None, *, is_past: bool) -> list[str]:
        clause, verb = self._clause, self._clause.verb
        if clause.is_passive:
            words = ["was" if is_past else "is", verb.lower]
        elif not is_past:
            words = [*(["can", verb.lemma] if clause.aspect == "ability" else [third_person(verb.lemma)])]
        elif clause.aspect == "used to":
            words = ["used", "to", verb.lemma]
        else:
            words = ["was" if verb.lemma == "be" else verb.lower] if verb.tag in ("VBD", "VBN") else ["was", verb.lower]
        words += [child.lower for child in verb.find_children("prt")]
        if head and head.dep == "acomp" and (preposition := head.child("prep")):
            return [*words, head.lower, preposition.lower]
        return [*words, head.lower] if head and head.dep in ("prep", "agent") else words

    def _find_purpose(self, noun: Token) -> list[Token]:
        """Return "for billing" in "we use Postgres for billing". What serves the same purpose may replace it."""
        if self._clause.verb.lemma != "use":
            return []
        preposition = next((token for token in self._words if token.lower == "for" and token.index > noun.index), None)
        thing = preposition.child("pobj", "pcomp") if preposition else None
        if preposition is None or thing is None or not is_specific(thing, self._words):
            return []
        return [token for token in self._words if preposition.index <= token.index <= thing.index]

    def _is_frequency(self, token: Token) -> bool:
        head = self._wording.sentence.head(token)
        is_adverbial = any(each.dep == "npadvmod" and each.head == self._clause.verb.index for each in (token, head))
        return token.lower in HABIT_WORDS or (is_adverbial and token.pos != "NUM")

    def _has_content(self) -> bool:
        """Return whether the verb and its object say something that is more than talk."""
        verb, head = self._clause.verb, self._find_object()
        is_thing = self._subject.category not in ("person", "animal", "group")
        particles = "".join(f"_{child.lower}" for child in verb.find_children("prt"))
        has_name = head is not None and self._referents.find_name(find_meant_noun(head)) is not None
        if is_thing:
            return verb.lemma in WORK_VERBS and head is not None and is_specific(head, self._words)
        if verb.lemma in ("see", "try", "stay", "give", "come", "keep") and self._clause.aspect in ("past", "perfect"):
            is_event = has_name or (self._time is not None and verb.lemma != "keep")
            return is_event and head is not None and is_specific(head, self._words)
        words = (verb.lemma, self._wording.sentence.word_at(verb.index + 1))
        if words in PURSUITS and head is not None and self._clause.aspect in ("progressive", "perfect progressive"):
            return is_specific(head, self._words)
        if words[1] in ("the", "a") and (chance := verb.child("dobj")) and chance.lower in ("chance", "opportunity"):
            action = chance.child("acl", "relcl")
            return (
                self._clause.aspect in ("past", "perfect") and action is not None and is_specific(action, self._words)
            )
        if verb.lemma in TALK_VERBS or f"{verb.lemma}{particles}" in TALK_VERBS:
            return False
        if head is None or head.lower == "like":
            return verb.lemma in SOLITARY_VERBS and verb.lemma != "run" and not particles
        if head.dep == "acomp" and (preposition := head.child("prep")):
            return head.lower in LASTING_ADJECTIVES and is_specific(preposition, self._words)
        is_activity = verb.lemma == "go" and head.tag == "VBG"
        return is_activity or is_specific(head, self._words) or verb.lemma in SOLITARY_VERBS

    def _fits_open_predicate(self, head: Token | None) -> bool:
        """Return whether a clause lasts or has happened, rather than being about this moment."""
        clause, verb = self._clause, self._clause.verb
        has_detail = self._time is not None or any(map(self._referents.find_name, self._words))
        is_habit = any(token.lower in HABIT_WORDS for token in (*self._tokens, *verb.children))
        if verb.lemma in TASTE_VERBS or (verb.lemma == "want" and clause.aspect != "used to"):
            return clause.aspect == "used to" or (has_detail and verb.lemma != "want" and clause.aspect == "past")
        if verb.lemma == "be":
            return self._describes(head, has_detail=has_detail)
        if head and head.dep == "xcomp" and head.tag == "VB":  # "I had to", "I got to"
            return clause.aspect in ("past", "perfect") and head.lemma not in TALK_VERBS and has_detail
        if clause.aspect in ("ability", "wish") or (clause.aspect == "past" and verb.tag == "VBG"):
            return False
        if clause.aspect == "progressive":
            is_sport = verb.lemma == "do" and head is not None and not head.child("det", "poss")
            return (
                verb.lemma not in ("go", "get", "have", "do", "eat", "drink", "watch", "head") or has_detail or is_sport
            )
        if clause.aspect in ("past", "perfect") and not clause.is_negated:  # "I went to a store" is soon forgotten.
            nouns = [token for token in self._words if token.pos in ("NOUN", "NUM") and token.lower not in VAGUE_NOUNS]
            is_notable = verb.lemma in SOLITARY_VERBS or any(is_possession(noun.lower) for noun in nouns)
            return has_detail or is_notable or len(nouns) > 1 or (head is not None and head.tag == "VBG")
        if clause.aspect == "present" and verb.lemma in ("get", "go", "find", "make"):
            return is_habit
        return True

    def _describes(self, head: Token | None, *, has_detail: bool) -> bool:
        """Return whether "to be" says what somebody is or where they were, rather than how they feel."""
        if head is None or head.dep == "acomp":
            return head is not None and head.child("prep") is not None
        if head.dep == "prep":
            is_past = self._clause.aspect in ("past", "perfect", "used to")
            if find_meant_noun(head).lower in ("diet", "medication", "leave"):
                return head.lower == "on"
            return is_past and has_detail and head.lower in ("in", "at", "to", "on")
        article = head.child("det")
        is_opinion = any(token.lower in _OPINIONS for token in self._words)
        is_noun = head.pos == "NOUN" and article is not None and (article.lower != "the" or len(head.children) > 1)
        return is_noun and not is_opinion and head.lower not in ROLE_PREDICATES

    # Words

    def _find_entity(self, head: Token) -> Mention | None:
        entity = self._referents.resolve(head)
        return None if entity is None or entity.text == self._subject.text else entity

    def _quote(self, tokens: Sequence[Token], head: Token, *, keeps_times: bool = False) -> Mention:
        """Return an object in words, without its article and without times."""
        kept = [token for token in tokens if keeps_times or not self._wording.find_time(token)]
        kept = [token for token in kept if token.lower != "anymore"]
        if len(kept) > 1 and kept[0].lower in _ARTICLES and not self._referents.find_name(kept[0]):
            kept = kept[1:]
        while kept and kept[-1].pos in ("ADP", "CCONJ", "PUNCT") and kept[-1].text not in '"”)+#':
            kept.pop()
        return Mention(self._wording.write(kept), head.start, head.end)

    def _create(
        self, predicate: Predicate, value: Mention | None, tense: Tense, endings: tuple[str, ...],
        tokens: Sequence[Token] | None = None,
    ) -> Fact:  # fmt: skip
        clause = self._clause
        is_negated = clause.is_negated and clause.verb.lemma not in ("stand", "bear")
        has_happened = tense == "past" and not clause.is_negated
        return Fact(
            self._subject, predicate, value, is_negated=is_negated, tense=tense, time=self._time,
            confidence=_CATALOG_CONFIDENCE, ends=endings if has_happened else (), is_hedged=clause.is_hedged,
            text=write_clause(clause, self._subject, self._tokens if tokens is None else tokens, self._wording),
        )  # fmt: skip


def write_clause(clause: Clause, subject: Mention, complements: Sequence[Token], wording: Wording) -> str:
    """Return a clause as a sentence that stands alone."""
    outer = clause.outer_verb
    between = wording.sentence.tokens[outer.index : clause.verb.index] if outer else ()
    habits = [child for child in clause.verb.children if child.lower in HABIT_WORDS and child.index < clause.verb.index]
    verbs = sorted({*clause.auxiliaries, *between, *habits, clause.verb}, key=lambda token: token.index)
    is_first_person = (
        clause.subject is None or clause.subject.lower in ("i", "we") or bool(clause.subject.child("conj"))
    )
    finite = next(token for token in verbs if token.pos in ("VERB", "AUX") or token is clause.verb)
    is_unchanged = finite.tag == "MD" or (finite is clause.verb and clause.aspect == "past" and finite.lemma != "be")
    singular_verbs = [finite] if is_first_person and not is_unchanged else []
    words = wording.write(
        [*verbs, *(token for token in complements if token not in verbs)], singular_verbs=singular_verbs
    )
    words = words.replace("isn't", "is not").replace("gonna", "going to").replace("hasn't", "has not")
    if clause.subject is None and words.startswith("been "):
        words = f"has {words}"
    return f"{describe_subject(subject)} {words}"


def describe_subject(subject: Mention, *, is_first: bool = True) -> str:
    """Return the words for an entity in a sentence, by default at its beginning."""
    last_word = subject.text.rpartition(" ")[2]
    is_description = (
        (last_word.islower() or last_word == "API") and subject.category == "thing" and "'s " not in subject.text
    )
    words = f"the {subject.text}" if is_description else subject.text
    return f"T{words[1:]}" if is_first and words.startswith("the ") else words
