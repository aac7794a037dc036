"""Find the clauses of a sentence that assert something, with their subjects and tenses. Questions, conditions, wishes
and what others say assert nothing."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import Literal

from engine.text.facts import scope
from engine.text.parse_tree import SUBJECTS, Sentence, Token
from engine.text.parsing.boundaries import Boundaries, Lead
from engine.text.parsing.vocabulary import HUMAN_VERBS, LIGHT_VERBS, REQUEST_VERBS, SOLITARY_VERBS, TASTE_VERBS

type Aspect = Literal[
    "present", "progressive", "perfect", "perfect progressive", "past", "used to", "future", "ability", "wish"
]

_WITHOUT_SUBJECT = ("past", "perfect", "perfect progressive")
"""Tenses in which people leave out "I": "Been working on my thesis"."""
_FREQUENT_VERBS = HUMAN_VERBS | LIGHT_VERBS | SOLITARY_VERBS | {"avoid", "drive", "follow", "refuse"}
_OUTER_VERBS: dict[tuple[str, Aspect], Aspect] = {
    ("used", "past"): "used to",
    ("going", "progressive"): "future",
    ("gon", "progressive"): "future",
}


@dataclass(frozen=True, slots=True)
class Clause:
    """A verb with its subject, which is None in "Bought a kayak!". `middle` are the words between them that a fact
    keeps, and `tail` those after the verb. `end` is the position after the clause."""

    verb: Token
    subject: Token | None
    middle: tuple[Token, ...]
    tail: tuple[Token, ...]
    aspect: Aspect
    lead: Lead
    end: int

    @property
    def is_negated(self) -> bool:
        return any(token.lower in scope.NEGATIONS for token in self.middle)

    @property
    def is_passive(self) -> bool:
        return self.verb.tag == "VBN" and any(token.dep == "auxpass" for token in self.middle)

    def has_adverb(self, *words: str) -> bool:
        return any(token.lower in words for token in (*self.middle, *self.lead.circumstances[:1], *self.tail[-1:]))


def find_clauses(sentence: Sentence, timed: Collection[int]) -> Iterator[Clause]:
    """Yield the asserted clauses of a sentence, in order. `timed` are the positions of its time expressions."""
    boundaries = Boundaries(sentence, timed)
    previous: Clause | None = None
    embedded: Token | None = None
    for verb in sentence.tokens:
        if not verb.is_verb or verb.dep in ("aux", "auxpass", "amod", "xcomp", "pcomp", "csubj"):
            continue
        clause = _read_clause(sentence, boundaries, verb, previous)
        if clause and not (embedded and _continues(sentence, clause, embedded)):
            previous, embedded = clause, None
            yield clause
        elif verb.child(*SUBJECTS) and (clause or (verb.dep in ("ccomp", "acl") and verb.head < verb.index)):
            embedded = verb


def _continues(sentence: Sentence, clause: Clause, embedded: Token) -> bool:
    """Return whether a clause may be under the same verb as an earlier one: "I hope you come and we eat"."""
    start = (clause.subject or clause.verb).first
    return sentence.word_at(start - 1) == "and" and (
        sentence.word_at(start - 2) != "," or clause.verb.head == embedded.index
    )


def _read_clause(sentence: Sentence, boundaries: Boundaries, verb: Token, previous: Clause | None) -> Clause | None:
    """Return the clause of a verb, if each word that governs or modifies it is accounted for."""
    subject = next((child for child in verb.find_children(*SUBJECTS)[::-1] if child.index < verb.index), None)
    start = _find_middle(sentence, subject, verb)
    middle, lead = [token for token in sentence.tokens[start : verb.index] if token.text != ","], None
    if subject and subject.lower == "who" and verb.dep == "relcl":
        subject = sentence.head(verb)
        lead = None if scope.is_governed([token.cue for token in sentence.tokens[:start]]) else Lead()
    elif subject:
        lead = boundaries.read_lead(subject.first)
    elif previous and verb.dep == "conj" and boundaries.continues(previous.end, start):
        has_own_tense = any(token.is_verb for token in middle) or sentence.word_at(start - 1) == "but"
        if not _shares_subject(previous, verb) or not (has_own_tense or _shares_tense(previous, verb)):
            return None
        shared = (each for each in previous.middle if each.index < previous.verb.index and not has_own_tense)
        middle[:0] = (each for each in shared if each.is_verb or each.lower in scope.LIMITING_ADVERBS)
        subject, lead = previous.subject, previous.lead
    elif not any(token.dep in SUBJECTS for token in sentence.tokens[:start]) and not verb.child(*SUBJECTS):
        lead = boundaries.read_lead(start) if verb.dep not in ("acl", "relcl") else None
    aspect, inner = _find_aspect(verb, middle), verb.child("xcomp")
    if lead is None or aspect is None or not _agrees(subject, verb, middle, aspect):
        return None
    if aspect == "wish" and not (verb.lemma in ("love", "like") and inner and inner.lemma not in REQUEST_VERBS):
        return None
    if (verb.lower, aspect) in _OUTER_VERBS and inner and (inner.tag, inner.index) == ("VB", verb.index + 2):
        middle += sentence.tokens[verb.index : inner.index]
        verb, aspect = inner, _OUTER_VERBS[verb.lower, aspect]
    return _complete_clause(sentence, boundaries, Clause(verb, subject, tuple(middle), (), aspect, lead, 0))


def _find_middle(sentence: Sentence, subject: Token | None, verb: Token) -> int:
    """Return where the words between a subject and its verb begin; without a subject, its auxiliaries and adverbs."""
    if subject:
        start = min(subject.last + 1, verb.index)
        return start - (sentence.word_at(start - 1) in ("all", "both"))
    return verb.index - len([*takewhile(_is_middle, reversed(sentence.tokens[: verb.index]))])


def _shares_subject(previous: Clause, verb: Token) -> bool:
    """Return whether a verb after "and" has the subject of a clause, and not that of another one in its tail."""
    has_other = any(token.dep in SUBJECTS and token.lower != "i" for token in previous.tail)
    is_attached = verb.head == previous.verb.index
    return (is_attached or not has_other) and all(token.dep != "ccomp" for token in previous.tail)


def _shares_tense(previous: Clause, verb: Token) -> bool:
    """Return whether the auxiliaries of a clause also belong to a verb after "and"."""
    if previous.is_negated or previous.is_passive or previous.aspect in ("wish", "used to", "future"):
        return False
    tags = {verb.tag, previous.verb.tag}
    may_be_noun = verb.tag in ("VB", "VBP") and verb.lemma not in _FREQUENT_VERBS  # "seafood and fish dishes"
    is_attached = verb.head == previous.verb.index or verb.child("dobj", "xcomp") is not None
    return (len(tags) == 1 or tags in ({"VB", "VBP"}, {"VBD", "VBN"})) and is_attached and not may_be_noun


def _complete_clause(sentence: Sentence, boundaries: Boundaries, clause: Clause) -> Clause | None:
    """Return a clause with the words after its verb, and without harmless ones."""
    verb, middle, end, fillers = clause.verb, [*clause.middle], boundaries.find_end(clause.verb), boundaries.fillers
    end = min(end, verb.last + 1) if verb.dep == "relcl" else end
    tail, rest = [*sentence.tokens[verb.index + 1 : end]], Lead() if verb.dep == "relcl" else boundaries.read_rest(end)
    if rest is None or scope.has_doubt([*takewhile(lambda word: word != "because", (each.cue for each in tail))]):
        return None
    is_whole = any(each.dep in (*SUBJECTS, "aux") for each in sentence.tokens[end : end + 4])
    needs_both = not tail or (clause.is_negated and verb.lemma not in TASTE_VERBS | {"be"})
    if sentence.word_at(end) == "and" and needs_both and not is_whole:
        return None  # "I buy and sell cars", "I don't drink and drive"
    while verb.lemma == "be" and len(tail) > 1 and _is_middle(tail[0]) and not tail[0].is_verb and tail[1].text != "-":
        middle.append(tail.pop(0))
    if not scope.are_understood([token.lower for token in middle if not token.is_verb and token.tag != "TO"]):
        return None
    is_hedged = clause.lead.is_hedged or rest.is_hedged or any(token.lower == "probably" for token in middle)
    # In "a really old car", the article has to fit the next word.
    degrees = {each.index - 1 for each in tail if each.pos in ("ADJ", "ADV") and each.index not in fillers}
    tail = [
        each for each in tail if each.index not in fillers or (each.index in degrees and each.head == each.index + 1)
    ]
    middle = [each for each in middle if each.index not in fillers and each.lower not in scope.DROPPED_ADVERBS]
    lead = replace(clause.lead, is_hedged=is_hedged)
    return replace(clause, middle=tuple(middle), tail=tuple(tail), lead=lead, end=end)


def _is_middle(token: Token) -> bool:
    return token.dep in ("aux", "auxpass", "neg") or token.pos == "ADV"


def _agrees(subject: Token | None, verb: Token, middle: Sequence[Token], aspect: Aspect) -> bool:
    """Return whether a verb has the form that its subject needs. Otherwise it is an order, a headline or misread."""
    finite = next((token for token in middle if token.is_verb), verb)
    if subject is None:
        return (
            aspect in _WITHOUT_SUBJECT
            and not verb.child("auxpass")
            and (finite.tag != "VBN" or finite.lower == "been" or bool(verb.child("dobj")))
        )
    if subject.lower in ("me", "us") and not subject.child("conj"):
        return False
    if subject.lower in ("i", "we"):
        return finite.tag != "VBZ" and finite.lower not in ("d", "wanna")
    return not (subject.tag in ("NN", "NNP") and finite.tag in ("VB", "VBP", "VBN") and not subject.child("conj"))


def _find_aspect(verb: Token, middle: Sequence[Token]) -> Aspect | None:
    """Return the tense of a verb, or None if it is no statement: an infinitive, "would" or "should"."""
    helpers = [token for token in middle if token.is_verb or token.tag == "TO"]
    if not helpers:
        if verb.lower == "been":
            return "perfect"
        if verb.lower == "quit":  # Its past looks like its present.
            return "past"
        return "present" if verb.tag in ("VBP", "VBZ", "VB") else "past" if verb.tag in ("VBD", "VBN") else None
    first = helpers[0]
    if first.tag == "VBG" or verb.tag == "VBZ" or (first.lemma in ("have", "be") and verb.tag in ("VB", "VBP")):
        return None
    if first.lower in ("will", "'ll", "wo", "ll"):
        return "future"
    if first.lower in ("can", "ca"):
        return "ability"
    if first.lower in ("would", "'d") and verb.tag == "VB":
        return "wish"
    if first.tag in ("MD", "TO") or first.lower == "'d" or any(each.dep not in ("aux", "auxpass") for each in helpers):
        return None
    if first.tag == "VBD":
        return "past"
    if first.lower in ("have", "has", "'ve", "ve") or (first.lower == "'s" and first.lemma == "have"):
        if verb.lower == "got" and not verb.child("prt", "acomp", "xcomp"):  # "I've got a dog"
            return "present"
        return "perfect progressive" if verb.tag == "VBG" else "perfect"
    if first.lower == "been":
        return "perfect progressive"
    return "progressive" if verb.tag == "VBG" else "present"
