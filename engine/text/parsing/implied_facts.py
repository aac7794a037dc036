"""Find the facts that a sentence implies: who has taken over a service owns it, and "my wife" says there is one."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from engine.text.english import read_words
from engine.text.facts.fact import Fact, Mention
from engine.text.facts.scope import narrows
from engine.text.facts.vocabulary import is_trait
from engine.text.parse_tree import Token
from engine.text.parsing.clause_facts import describe_subject
from engine.text.parsing.clauses import Clause
from engine.text.parsing.phrases import is_specific, stands_alone
from engine.text.parsing.referents import Referents
from engine.text.parsing.vocabulary import singular_role
from engine.text.parsing.wording import Wording
from memql.catalog.predicates import PREDICATES, Predicate

_OWNS, _USES, _VALUES = (
    Predicate("owns", "attribute"),
    Predicate("uses", "attribute"),
    Predicate("values", "preference"),
)
_SWITCH_VERBS = read_words("words.implied_facts.switch_verbs")
_HELPING_VERBS = read_words("words.implied_facts.helping_verbs")
_GIVING_VERBS = read_words("words.implied_facts.giving_verbs")
_BENEFITS = read_words("words.implied_facts.benefits")
_MOMENTS = read_words("words.implied_facts.moments")
_HOUSEHOLD = read_words("words.implied_facts.household")
_IMPLIED_CONFIDENCE = 0.7
_MAX_WORDS = 8
_NO_EMPLOYMENT = read_words("words.implied_facts.no_employment")


def find_consequences(clause: Clause, facts: Sequence[Fact], referents: Referents) -> list[Fact]:
    """Return the facts of a clause with what is true since it happened: a new employer, owner or tool."""
    if len(facts) != 1 or facts[0].is_negated:
        return [*facts]
    event = facts[0]
    if employer := _find_employer(clause, event, referents):
        job = replace(event, predicate=PREDICATES["works_at"], object=employer, object_entity=employer, text=None)
        rest = [token.lower for token in clause.tail if token.start >= employer.end]
        is_start = event.tense == "past"
        return [event, replace(job, tense="present", is_start=is_start, is_limited=not is_start and narrows(rest))]
    if event.tense != "past":
        return [event]
    state = replace(event, tense="present", is_start=True, ends=(), qualifier=None)
    if event.predicate.name in ("took_over", "taken_over") and (thing := event.object_entity):
        text = f"{describe_subject(event.subject)} owns {describe_subject(thing, is_first=False)}"
        return [event, replace(state, predicate=_OWNS, object=thing, text=text)]
    if clause.verb.lemma not in _SWITCH_VERBS:
        return [event]
    old, new = (_find_tool(clause, word, referents) for word in ("from", "to"))
    if new is None or event.predicate.name == "moves_to":
        return [event]
    purposes = (token.child("pobj") for token in clause.tail if token.lower == "for")
    purpose = next((token.lower for token in purposes if token and token.pos == "NOUN" and not token.children), None)
    text = f"{describe_subject(event.subject)} uses {new.text}{f' for {purpose}' if purpose else ''}"
    return [
        replace(event, ends=(f"uses {old.text}",) if old else ()),
        replace(state, predicate=_USES, object=new, object_entity=new, qualifier=purpose, text=text),
    ]


def _find_employer(clause: Clause, fact: Fact, referents: Referents) -> Mention | None:
    """Return the name in "I'm a nurse at Norvik" and "I started a new job at Norvik"."""
    words = fact.object.text.split() if fact.object else []
    is_job = fact.predicate.name == "works_as" or (
        fact.predicate.name == "is" and bool(words) and is_trait(" ".join(words), words[-1])
    )
    is_job = is_job and fact.tense == "present" and _NO_EMPLOYMENT.isdisjoint(words)
    if not (is_job or (fact.predicate.name == "starts" and fact.tense == "past" and "job" in words[:3])):
        return None
    nouns = (token.child("pobj") for token in clause.tail[:8] if token.lower == "at")
    employer = next((referents.resolve(noun) for noun in nouns if noun and referents.find_name(noun)), None)
    return employer and replace(employer, category="organization")


def _find_tool(clause: Clause, preposition: str, referents: Referents) -> Mention | None:
    """Return the product that is named after "from" or "to"."""
    for token in clause.tail:
        if token.lower == preposition and (noun := token.child("pobj")) and referents.find_name(noun):
            tool = referents.resolve(noun)
            return tool if tool and (tool.category == "product" or clause.verb.lemma in ("switch", "migrate")) else None
    return None


def read_benefit(
    clause: Clause, complements: Sequence[Token], speaker: str, known: Collection[int], wording: Wording
) -> Fact | None:
    """Return what the speaker values, from "Painting helps me relax" and "Chess is my passion"."""
    subject, verb, sentence = clause.subject, clause.verb, wording.sentence
    if subject is None or clause.is_negated or clause.aspect not in ("present", "perfect", "perfect progressive"):
        return None
    phrase, words = sentence.phrase(subject), {token.lower for token in complements}
    is_benefit = verb.lemma in _HELPING_VERBS or (verb.lemma in _GIVING_VERBS and not _BENEFITS.isdisjoint(words))
    if not is_benefit or words.isdisjoint(("me", "my")) or len(phrase) > _MAX_WORDS or clause.lead.is_hedged:
        return None
    is_activity = subject.tag == "VBG" and not subject.children
    is_plain = phrase[0].pos != "DET" and stands_alone(sentence, phrase, known) and subject.lemma not in _MOMENTS
    if not (is_plain and (is_activity or is_specific(subject, phrase))) or verb.dep == "relcl":
        return None
    thing = wording.write(phrase)
    thing = thing[0].lower() + thing[1:] if subject.pos != "PROPN" and phrase[0].lower not in ("my", "our") else thing
    text = wording.write([*phrase, *sorted((*clause.middle, verb), key=lambda token: token.index), *complements])
    return Fact(
        Mention(speaker, subject.start, subject.end, "person"), _VALUES, Mention(thing, subject.start, subject.end),
        confidence=_IMPLIED_CONFIDENCE, text=text[0].upper() + text[1:],
    )  # fmt: skip


def find_household(clause: Clause, speaker: str, referents: Referents, wording: Wording) -> Iterator[Fact]:
    """Yield whom the speaker lives with, from "my wife" and "my dogs" in a clause about the present."""
    if clause.aspect not in ("present", "progressive", "perfect progressive") or clause.is_negated:
        return
    for noun in (*(wording.sentence.phrase(clause.subject) if clause.subject else ()), *clause.tail):
        role, before = singular_role(noun.lower), wording.sentence.word_at(noun.index - 1)
        is_named = any(relation.role_token is noun for relation in referents.relations)
        if (
            role in _HOUSEHOLD
            and before == "my"
            and noun.dep != "compound"
            and not is_named
            and clause.verb.lemma != "miss"
        ):
            author = Mention(speaker, noun.start, noun.end, "person")
            words = f"a {role}" if role == noun.lower else noun.lower
            yield Fact(
                author, PREDICATES["has"], Mention(noun.lower, noun.start, noun.end), confidence=_IMPLIED_CONFIDENCE,
                text=f"{describe_subject(author)} has {words}",
            )  # fmt: skip
