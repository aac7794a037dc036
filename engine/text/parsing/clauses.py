"""Find the clauses of a sentence that assert something, with their subjects and tenses. Questions, conditions, wishes
and what others say assert nothing."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Literal, TypeAlias

from engine.text.parsing.tree import Sentence, Token

Aspect: TypeAlias = Literal[
    "present", "progressive", "perfect", "perfect progressive", "past", "used to", "future", "ability", "wish"
]

SUBJECTS = ("nsubj", "nsubjpass", "csubj")
_WITHOUT_SUBJECT = ("past", "perfect", "perfect progressive")
"""Tenses in which people leave out "I": "Been working on my thesis"."""
_FINITE = ("VBD", "VBP", "VBZ", "MD")
_CONDITIONS = frozenset("if unless whether whenever assuming suppose supposing provided".split())
_REASONS = frozenset("because since as although though while so cause 'cause cuz after".split())
"""Conjunctions after which a clause is asserted too."""
_DOUBTS = frozenset("maybe perhaps hopefully possibly ideally almost nearly apparently supposedly allegedly".split())
_FACTIVE = frozenset("turn know realize realise remember mention note forget find learn announce confirm admit".split())
"""Verbs that assert the clause after them, as "glad" and the like do."""
_ANNOUNCING = frozenset("tell say share glad".split())
_HEDGES = frozenset("think guess believe reckon suppose".split())
_REQUESTS = frozenset("hear see know ask chat talk discuss understand get have add make use check explore".split())
"""What people "would like to" do in this conversation."""
_QUESTION_TAGS = ("WP", "WRB", "WDT", "WP$")


@dataclass(frozen=True, slots=True)
class Clause:
    """A verb with its subject, which is None in "Bought a kayak!". `auxiliaries` are the words between them that make
    its tense and negate it. `is_hedged`: the speaker isn't sure."""

    verb: Token
    subject: Token | None
    auxiliaries: tuple[Token, ...]
    aspect: Aspect
    is_hedged: bool = False
    outer_verb: Token | None = None
    """The "going" or "used" on which the verb depends."""

    @property
    def is_negated(self) -> bool:
        return any(token.lower in ("not", "n't", "nt", "never", "no") for token in self.auxiliaries)

    @property
    def is_passive(self) -> bool:
        return self.verb.tag == "VBN" and any(token.dep == "auxpass" for token in self.auxiliaries)

    @property
    def dependents(self) -> list[Token]:
        """What depends on the verb, or on its outer verb."""
        outer = [child for child in self.outer_verb.children if child is not self.verb] if self.outer_verb else []
        return [*outer, *self.verb.children]


def find_clauses(sentence: Sentence) -> Iterator[Clause]:
    """Yield the asserted clauses of a sentence, in the order of their verbs."""
    clauses = [*_read_clause(sentence, sentence.root, None), *_read_relative_clauses(sentence)]
    yield from sorted(clauses, key=lambda clause: clause.verb.index)


def _read_clause(
    sentence: Sentence, verb: Token, previous: Clause | None, *, is_hedged: bool = False
) -> Iterator[Clause]:
    """Yield the clause of a verb if it is asserted, and those that depend on it. `previous` is the clause that it
    continues after "and"."""
    is_conditional = _is_conditional(sentence, verb)
    clause = None
    if verb.pos in ("VERB", "AUX") and not is_conditional and not _is_question(sentence, verb):
        clause = _create_clause(sentence, verb, previous, is_hedged=is_hedged)
    if clause:
        yield clause
    inner_children = clause.verb.children if clause and clause.outer_verb else ()
    for child in (*verb.children, *inner_children):
        has_subject = child.child(*SUBJECTS) is not None
        if child.dep == "conj" and not is_conditional and (clause or has_subject):
            yield from _read_clause(sentence, child, clause, is_hedged=is_hedged)
        elif child.dep in ("ccomp", "parataxis", "advcl", "dep", "relcl", "acl") and has_subject:
            certainty = _find_certainty(sentence, verb, child, clause)
            if certainty and not (is_conditional and child.index > verb.index):
                yield from _read_clause(sentence, child, None, is_hedged=is_hedged or certainty == "hedged")
        elif child.dep in ("xcomp", "acomp") and clause and not clause.is_negated and child.lemma in _ANNOUNCING:
            for inner in child.find_children("ccomp"):  # "I wanted to tell you that …"
                yield from _read_clause(sentence, inner, None, is_hedged=is_hedged)


def _find_certainty(
    sentence: Sentence, verb: Token, child: Token, clause: Clause | None
) -> Literal["asserted", "hedged"] | None:
    """Return how a clause is asserted that depends on a verb; None if it isn't."""
    opener = sentence.tokens[child.first]
    if opener.tag in _QUESTION_TAGS or opener.lower in ("until", "once", "before", "like"):
        return None
    if child.dep == "advcl" and (mark := child.child("mark")):
        is_purpose = sentence.word_at(mark.index + 1) in ("that", "if", "though", "long", "soon")
        return "asserted" if mark.lower in _REASONS and not is_purpose else None
    subject = verb.child(*SUBJECTS)
    is_own = subject is None or subject.lower in ("i", "we", "it", "you")
    is_separate = child.index < verb.index or sentence.word_at(child.first - 1) in ("-", "–", "—", ";", ",", "!")
    if verb.lemma in ("say", "write", "claim", "tell", "pretend", "imagine", "dream", "wish", "hope", "hear", "ask"):
        is_told = subject is not None and subject.lower == "i" and verb.lemma in ("say", "tell")
        return "asserted" if is_told or (is_own and is_separate and verb.lemma in ("hope", "ask")) else None
    if verb.lemma in _HEDGES and not (is_separate and len(verb.find_children("ccomp", "prep")) > 1):
        is_present = clause is not None and clause.aspect == "present" and not clause.is_negated
        return "hedged" if is_own and is_present else None
    return "asserted" if is_separate or (verb.lemma in _FACTIVE and is_own and not verb.child("neg")) else None


def _read_relative_clauses(sentence: Sentence) -> Iterator[Clause]:
    """Yield the clauses about a person who is known by other words: "Anna, who lives in Graz"."""
    for verb in sentence.tokens:
        subject = verb.child(*SUBJECTS)
        if verb.dep == "relcl" and subject and subject.lower == "who" and not _is_conditional(sentence, sentence.root):
            clause = _create_clause(sentence, verb, None, is_hedged=False)
            if clause:
                yield replace(clause, subject=sentence.head(verb))


def _is_conditional(sentence: Sentence, verb: Token) -> bool:
    """Return whether a clause is a condition, depends on one, or is doubted."""
    for child in verb.children:
        if child.lower in _CONDITIONS or child.lower in _DOUBTS:
            return True
        if child.dep == "advcl" and any(each.lower in _CONDITIONS for each in child.children):
            return True
    return False


def _is_question(sentence: Sentence, verb: Token) -> bool:
    """Return whether a clause asks. A sentence may tell something first: "I'm vegetarian, where can I eat?"."""
    if _is_inverted(sentence, verb):
        return True
    if sentence.tokens[-1].text[-1] != "?" and sentence.word_at(len(sentence.tokens) - 2) != "?":
        return False
    return not any(_is_inverted(sentence, token) for token in sentence.tokens[verb.index + 1 :] if token.children)


def _is_inverted(sentence: Sentence, verb: Token) -> bool:
    subject = verb.child(*SUBJECTS)
    if verb.pos not in ("VERB", "AUX") or subject is None:
        return False
    finite = next((child for child in verb.children if child.dep in ("aux", "auxpass")), verb)
    return finite.index < subject.index or (subject.tag == "WP" and verb.dep != "relcl")


def _create_clause(sentence: Sentence, verb: Token, previous: Clause | None, *, is_hedged: bool) -> Clause | None:
    subjects = [child for child in verb.find_children(*SUBJECTS) if child.index < verb.index]
    subject = subjects[-1] if subjects else None
    auxiliaries = _find_auxiliaries(sentence, verb)
    if subject is None and previous:
        subject = previous.subject
        if verb.tag not in _FINITE and not any(token.dep != "neg" for token in auxiliaries):
            if previous.outer_verb or (
                verb.tag != previous.verb.tag and (verb.tag, previous.verb.tag) != ("VB", "VBP")
            ):
                return None
            auxiliaries = previous.auxiliaries
    finite = next((token for token in auxiliaries if token.dep != "neg"), verb)
    if subject and subject.lower in ("i", "we") and (finite.tag == "VBZ" or finite.lower in ("d", "wanna")):
        return None  # It is the verb of another subject, or of "Id buy".
    if subject and subject.tag == "NNP" and finite.tag in ("VB", "VBP", "VBN") and not subject.child("conj"):
        return None  # An order or a headline: "Tom take the keys", "Tom found safe".
    aspect = _find_aspect(verb, auxiliaries)
    if aspect is None or (subject is None and (verb.first < verb.index - 3 or aspect not in _WITHOUT_SUBJECT)):
        return None
    is_hedged = is_hedged or any(child.lower == "probably" for child in verb.children)
    inner = verb.child("xcomp")
    if aspect == "wish":
        is_wish = verb.lemma in ("love", "like") and inner is not None and inner.lemma not in _REQUESTS
        return Clause(verb, subject, auxiliaries, "wish") if is_wish and inner and not inner.child(*SUBJECTS) else None
    if inner and inner.tag == "VB" and inner.index - verb.index <= 3:
        if verb.lower == "used" and aspect == "past":
            return Clause(inner, subject, auxiliaries, "used to", is_hedged, verb)
        if verb.lower in ("going", "gon") and aspect == "progressive":
            return Clause(inner, subject, auxiliaries, "future", is_hedged, verb)
    return Clause(verb, subject, auxiliaries, aspect, is_hedged)


def _find_auxiliaries(sentence: Sentence, verb: Token) -> tuple[Token, ...]:
    tokens = [child for child in verb.children if child.dep in ("aux", "auxpass", "neg")]
    for child in verb.children:
        if child.lower == "longer" and sentence.word_at(child.index - 1) == "no":
            tokens += sentence.tokens[child.index - 1 : child.index + 1]
        elif child.lower == "never" and child.dep != "neg":
            tokens.append(child)
    if verb.lemma == "be" and (sentence.word_at(verb.index + 1), sentence.word_at(verb.index + 2)) == ("no", "longer"):
        tokens += sentence.tokens[verb.index + 1 : verb.index + 3]
    return tuple(sorted(set(tokens), key=lambda token: token.index))


def _find_aspect(verb: Token, auxiliaries: tuple[Token, ...]) -> Aspect | None:
    """Return the tense of a verb, or None if it is no statement: an infinitive, "would" or "should"."""
    helpers = [token for token in auxiliaries if token.dep in ("aux", "auxpass")]
    if not helpers:
        if verb.lower == "quit":  # Its past looks like its present.
            return "past"
        return "present" if verb.tag in ("VBP", "VBZ", "VB") else "past" if verb.tag in ("VBD", "VBN") else None
    first = helpers[0]
    if first.lower in ("will", "'ll", "wo", "ll"):
        return "future"
    if first.lower in ("can", "ca"):
        return "ability"
    if first.lower in ("would", "'d") and verb.tag == "VB":
        return "wish"
    if first.tag in ("MD", "TO") or first.lower == "'d":
        return None
    if first.tag == "VBD":
        return "past"
    if first.lower in ("have", "has", "'ve", "ve") or (
        first.lower == "'s" and first.dep == "aux" and verb.tag == "VBN"
    ):
        if verb.lower == "got" and not verb.child("prt", "acomp", "xcomp"):  # "I've got a dog"
            return "present"
        return "perfect progressive" if verb.tag == "VBG" else "perfect"
    if first.lower == "been":
        return "perfect progressive"
    return "progressive" if verb.tag == "VBG" else "present"
