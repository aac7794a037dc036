"""Select the words of a clause that belong into a fact, and judge whether they say enough."""

from collections.abc import Collection, Sequence

from engine.text.parsing.clauses import SUBJECTS, Clause
from engine.text.parsing.tree import Sentence, Token
from engine.text.parsing.vocabulary import ALWAYS_VAGUE_NOUNS, FILLERS, QUANTITIES, UNCLEAR_WORDS, VAGUE_NOUNS

OBJECTS = ("dobj", "attr", "acomp", "oprd", "xcomp")
_ADJUNCTS = ("prep", "agent", "advmod", "npadvmod", "prt", "dative", "advcl")
_OPTIONAL = frozenset("prep relcl acl advcl appos conj npadvmod advmod agent ccomp".split())
"""What a phrase can do without, if it can't be understood alone."""
_NEVER = frozenset("intj parataxis dep meta".split())
_BREAKS = frozenset("- – — -- ; : ( ... … ! ?".split())
_CLAUSE_OPENERS = frozenset("because when after before while to since".split())
_MAX_OPTIONAL_TOKENS = 16
"""Tokens of a subordinate clause that stays in a fact. Longer ones are rarely parsed right."""


class PhraseSelector:
    """Selects tokens of one sentence. `resolved` are the positions of the pronouns whose meaning is known, `timed`
    those of tokens in time expressions."""

    def __init__(self, sentence: Sentence, resolved: Collection[int], timed: Collection[int]) -> None:
        self._sentence, self._resolved, self._timed = sentence, resolved, timed

    def select_complements(self, clause: Clause) -> list[Token] | None:
        """Return what follows the verb in a fact, with what stood before the subject at the end. Return None if an
        object can't be understood alone."""
        after: list[Token] = []
        before: list[Token] = []
        end = self._find_break(clause.verb.index)
        for child in clause.dependents:
            if child.dep not in (*OBJECTS, *_ADJUNCTS) or child in clause.auxiliaries or child.index >= end:
                continue
            is_fronted = child.index < clause.verb.index
            if (is_fronted and not self._is_circumstance(child)) or self._is_aside(child):
                continue
            tokens = self.select(child, end)
            is_needed = child.dep in (*OBJECTS, "dative") or (child.dep in ("prep", "agent") and not after)
            # Without a part, a denial says more than was said: "I never had cheese on it".
            is_needed |= clause.is_negated and child.dep == "prep"
            if tokens is None and is_needed and not is_fronted:
                return None
            (before if is_fronted else after).extend(token for token in tokens or () if token not in clause.auxiliaries)
        return [*_trim(sorted(after, key=lambda token: token.index)), *_trim(before)]

    def select(self, head: Token, end: int | None = None) -> list[Token] | None:
        """Return the phrase of a token without what can't be understood alone, up to the position `end`. Return None if
        the token itself can't be."""
        end = self._find_break(head.index) if end is None else end
        if self._is_unclear(head):
            return None
        tokens = [head]
        for child in head.children:
            if child.index >= end or child.dep in _NEVER or self._is_aside(child):
                continue
            phrase = self.select(child, end)
            is_needed = child.dep not in _OPTIONAL or child.tag == "WRB" or (child.dep, head.pos) == ("ccomp", "VERB")
            if phrase is None and is_needed:
                return None
            tokens += phrase or ()
        if head.pos == "ADP" and head.dep != "prt" and len(tokens) == 1 and head.index not in self._timed:
            return None
        return _remove_loose_marks(sorted(tokens, key=lambda token: token.index)) if head.children else tokens

    def _is_unclear(self, token: Token) -> bool:
        if token.index in self._resolved or token.index in self._timed:
            return False
        verb = self._sentence.head(token)
        if token.dep in SUBJECTS and verb.dep == "relcl":
            return token.lower in ("you", "u")
        if token.lower in ("it", "its", "they", "them") and self._is_reason(verb):
            return False  # A reason is about the object: "chose Go because it is fast".
        if token.tag == "WRB":
            return verb.dep != "relcl" and self._sentence.word_at(token.index + 1) != "to"
        if token.lower in ("this", "that", "these") and token.dep != "mark":
            is_dated = bool(self._timed)  # "I painted that lake last year" says enough.
            return verb.dep != "relcl" if token.dep != "det" else token.lower == "that" and not is_dated
        return token.lower in UNCLEAR_WORDS and token.dep != "expl"

    def _is_reason(self, verb: Token) -> bool:
        return verb.dep == "advcl" and self._sentence.word_at(verb.first) in ("because", "since")

    def _is_aside(self, token: Token) -> bool:
        """Return whether a phrase is a filler, addresses somebody, or is a clause that says something else."""
        if token.index in self._timed or self._sentence.word_at(token.index + 1) == "-":
            return False
        before, size = self._sentence.word_at(token.first - 1), token.last - token.first + 1
        if token.lower == "myself" and token.dep in ("npadvmod", "appos"):
            return True
        if token.lower == "by" and (noun := token.child("pobj")) and noun.lower == "way":
            return True
        match token.dep:
            case "advmod":
                return token.lower in FILLERS and not token.child("npadvmod")
            case "npadvmod":
                return token.pos in ("PROPN", "INTJ") or before == ","
            case "advcl":
                opener = self._sentence.word_at(token.first)
                is_fronted = token.index < token.head
                return opener not in _CLAUSE_OPENERS or size > _MAX_OPTIONAL_TOKENS or (is_fronted and opener == "to")
            case "relcl" | "acl" | "ccomp":
                is_opinion = token.lemma == "be" and token.dep == "relcl" and token.child("acomp") is not None
                return before in (",", "-") or size > _MAX_OPTIONAL_TOKENS or is_opinion
            case "conj":
                return token.pos in ("VERB", "AUX") and (token.child(*SUBJECTS) is not None or token.tag[:3] == "VBD")
        return False

    def _is_circumstance(self, token: Token) -> bool:
        """Return whether what stands before the verb says when or where, unlike "by the way"."""
        phrase = self._sentence.phrase(token)
        if self._sentence.word_at(token.last + 1) == ":":  # a label
            return False
        if token.dep == "advcl":
            return phrase[0].lower in ("when", "after", "while")
        is_specific = any(each.index in self._timed or each.pos in ("PROPN", "NUM") for each in phrase)
        return (is_specific and token.dep in ("prep", "npadvmod", "advmod")) or phrase[0].lower in ("every", "each")

    def _find_break(self, index: int) -> int:
        """Return the position of the first mark after a token at which another thought begins."""
        tokens = self._sentence.tokens
        for token in tokens[index + 1 :]:
            is_last = token is tokens[-1]
            is_in_word = not is_last and tokens[token.index - 1].end == token.start == tokens[token.index + 1].start - 1
            if (token.text in _BREAKS and not is_in_word and token.index not in self._timed) or (
                is_last and token.text == "."
            ):
                return token.index
        return len(tokens)


def _remove_loose_marks(tokens: Sequence[Token]) -> list[Token]:
    """Return the tokens without the commas and conjunctions that led to something that was left out."""
    kept: list[Token] = []
    for token in reversed(tokens):
        is_link = token.dep == "cc" or token.text == ","
        if not is_link or (kept and kept[-1].index == token.index + 1):
            kept.append(token)
    return kept[::-1]


def _trim(tokens: Sequence[Token]) -> list[Token]:
    """Return the tokens without marks at their end, and without quotation marks that have no partner."""
    kept = list(tokens)
    while kept and kept[-1].text in ",.;:!?-":
        kept.pop()
    quotes = [token for token in kept if token.text in '"“”']
    return [token for token in kept if token not in quotes] if len(quotes) % 2 else kept


def find_meant_noun(head: Token) -> Token:
    """Return "books" for "a lot of books", and the object of a preposition or of an infinitive."""
    while True:
        child = head.child("pobj", "pcomp", "prep") if head.pos == "ADP" or head.lower in QUANTITIES else None
        if child is None or (head.pos != "ADP" and child.lower != "of"):
            return head
        head = child


def is_specific(head: Token, tokens: Collection[Token]) -> bool:
    """Return whether a phrase names something that is worth knowing, unlike "a great time" or "my best". Only `tokens`
    count."""
    noun = find_meant_noun(head)
    if noun not in tokens:
        return False
    if noun.pos in ("VERB", "AUX"):
        objects = [child for child in noun.find_children(*OBJECTS, "prep") if child in tokens]
        return is_specific(objects[0], tokens) if objects else False
    if noun.pos in ("PRON", "DET", "ADJ", "ADV", "INTJ", "PART", "SCONJ") or noun.lower in ALWAYS_VAGUE_NOUNS:
        return noun.pos in ("ADJ", "ADV") and noun.text != noun.lower
    shortened = noun.lower.rstrip(noun.lower[-1]) + noun.lower[-1]  # "himmm"
    if shortened != noun.lower and (shortened in VAGUE_NOUNS or shortened in UNCLEAR_WORDS):
        return False
    if noun.lower not in VAGUE_NOUNS or noun.text != noun.lower:
        return noun.pos != "NUM" or (noun.lower != "one" and bool(noun.children))
    return any(child.dep in ("compound", "nummod") and is_specific(child, tokens) for child in noun.children)
