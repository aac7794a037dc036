"""Select the words of a clause that belong into a fact, and judge whether they say enough."""

from collections.abc import Collection, Sequence

from engine.text.english import read_words
from engine.text.english.grammar import THING_PRONOUNS
from engine.text.facts.scope import NEGATIONS
from engine.text.facts.vocabulary import FAMILIAR_THINGS, is_possession
from engine.text.parse_tree import SUBJECTS, Sentence, Token, join_tokens
from engine.text.parsing.boundaries import REASONS
from engine.text.parsing.clauses import Clause
from engine.text.parsing.vocabulary import (
    ALWAYS_VAGUE_NOUNS,
    QUANTITIES,
    SOLITARY_VERBS,
    TASTE_VERBS,
    UNCLEAR_WORDS,
    VAGUE_NOUNS,
    WORK_NOUNS,
)

OBJECTS = ("dobj", "attr", "acomp", "oprd", "xcomp")
_MAX_WORDS = 32
"""Words after the verb. The parser rarely gets more of them right."""
_MAX_NOUN_WORDS, _MAX_MEASURE_CHARACTERS = 6, 100
_EVENT_ASPECTS = ("past", "perfect", "progressive", "perfect progressive")
_CAUSATIVE_VERBS = read_words("verbs.classes.causative")
_EXAMPLES = read_words("words.complements.examples")


def select_complements(sentence: Sentence, clause: Clause, known: Collection[int]) -> list[Token] | None:
    """Return what follows the verb in a fact, with what stood before the subject at the end; None if that can't be
    understood alone. `known` are the positions of names, times, and pronouns whose meaning is known.

    Words are only left out at the end, where the clause stays true without them."""
    tail, circumstances = clause.tail, clause.lead.circumstances
    if not stands_alone(sentence, circumstances, known):
        return None
    for end in range(min(len(tail), _MAX_WORDS), -1, -1):
        if end == len(tail) or (end and _is_optional(clause, end)):
            tokens = [*tail[:end]]
            while tokens and tokens[-1].text == ",":
                tokens.pop()
            if stands_alone(sentence, tokens, known) and _is_one_clause(sentence, clause, tokens):
                return [*tokens, *circumstances]
    return None


def _is_optional(clause: Clause, start: int) -> bool:
    """Return whether the tail from `start` on is a reason, an example, or a detail of something that happens."""
    first, previous, words = clause.tail[start], clause.tail[start - 1], [token.lower for token in clause.tail]
    is_reason = first.lower in REASONS and first.dep == "mark" and "as" not in words[:start]
    if is_reason or (previous.text == "," and first.lower in _EXAMPLES):
        return previous.lower not in ("not", "just", "only")
    # Without a detail, a denial or an ending says more than was said.
    is_denial = clause.is_negated or not NEGATIONS.isdisjoint(words) or clause.verb.lemma in ("stop", "quit", "give")
    if is_denial or clause.verb.lemma == "be" or clause.aspect not in _EVENT_ASPECTS:
        return False
    if first.lower in ("that", "which", "where") and first.tag[0] == "W" and start <= _MAX_NOUN_WORDS:
        return words[0] in ("a", "an", "this")
    phrases = [each for each in clause.tail[start:] if each.first == first.index and each.dep in ("prep", "advcl")]
    is_detail = any(each.head == clause.verb.index for each in phrases) and first.lower not in ("of", "as", "into")
    return (is_detail or previous.text == ",") and previous.pos in ("NOUN", "PROPN", "PUNCT", "NUM")


def _is_one_clause(sentence: Sentence, clause: Clause, tokens: Sequence[Token]) -> bool:
    """Return whether the words after a verb are complete, and have no statement that runs on."""
    last, text, quoted = tokens[-1] if tokens else clause.verb, join_tokens(tokens), sentence.find_quoted()
    is_stranded = last.tag in ("TO", "IN") and not any(token.dep in (*SUBJECTS, "relcl") for token in tokens)
    is_cut = last.pos in ("CCONJ", "DET", "SCONJ") or last.tag == "PRP$" or last.text in "|/="
    is_unknown = last.dep in ("npadvmod", "appos") and not last.is_common and not last.entity_type
    is_open = sum(token.text in '"“”' for token in tokens) % 2 or text.count("(") != text.count(")")
    if is_stranded or is_cut or is_unknown or is_open or last.dep in ("intj", "dep"):
        return False
    verbs = (token for token in tokens if token.is_verb and token.dep not in ("aux", "auxpass", "amod"))
    return all(verb.index in quoted or _is_subordinate(sentence, clause, verb, tokens) for verb in verbs)


def _is_subordinate(sentence: Sentence, clause: Clause, verb: Token, tokens: Sequence[Token]) -> bool:
    """Return whether a verb among these tokens is a part of the clause, and not what it reports or another one."""
    head, opener = sentence.head(verb), sentence.tokens[verb.first]
    if not clause.verb.covers(verb):
        return False
    if verb.dep == "relcl":  # "the book I read" lacks its object.
        return opener.tag != "PRP" or not verb.child("dobj", "attr", "acomp")
    is_finite = (verb.child("aux", "auxpass") or verb).tag in ("VBD", "VBP", "VBZ", "MD")
    is_caused = verb.dep == "ccomp" and head.lemma in _CAUSATIVE_VERBS
    is_reported = (verb.dep, head) == ("ccomp", clause.verb) and verb.child(*SUBJECTS) is not None
    is_marked = opener.dep == "mark" or opener.tag[0] == "W" or (verb.dep == "conj" and head in tokens)
    return not is_finite or is_caused or (is_marked and not is_reported)


def stands_alone(sentence: Sentence, tokens: Sequence[Token], known: Collection[int]) -> bool:
    """Return whether no word refers to something outside of these."""
    return all(token.index in known or _is_clear(sentence, tokens, number) for number, token in enumerate(tokens))


def _is_clear(sentence: Sentence, tokens: Sequence[Token], number: int) -> bool:
    token, before = tokens[number], tokens[:number]
    head, tags = sentence.head(token), {each.tag.replace("NNP", "NN") for each in before if each.dep != "compound"}
    if (token.dep in ("expl", "mark") and head.is_verb) or token.tag == "WDT":
        return True
    if token.lower in THING_PRONOUNS:
        is_misspelt = token.lower == "its" and (head.pos, token.dep) != ("NOUN", "poss")
        is_part = head.lower in ("on", "in") and any(each.lower == "with" for each in before)  # "with nuts on it"
        return THING_PRONOUNS[token.lower] in tags and (token.dep != "pobj" or is_part) and not is_misspelt
    if token.lower in ("this", "these"):  # "I found this great café" introduces it.
        is_object = number < 3 and (head.dep == "dobj" or sentence.head(head).lower in ("to", "at"))
        return token.dep == "det" and is_object and (len(head.children) > 1 or head is not tokens[-1])
    if (token.lower, token.dep, number) == ("that", "det", 0):
        return head.child("compound", "relcl") is not None
    if token.lower in ("one", "ones"):
        return token.dep == "nummod" or bool(token.child("prep")) or not tags.isdisjoint(("NN", "NNS"))
    return token.lower not in UNCLEAR_WORDS or (token.lower == "mine" and bool(token.child("det")))


def find_meant_noun(head: Token) -> Token:
    """Return "books" for "a lot of books", and the object of a preposition or of an infinitive."""
    while True:
        child = head.child("pobj", "pcomp", "prep") if head.pos == "ADP" or head.lower in QUANTITIES else None
        if child is None or (head.pos != "ADP" and child.lower != "of"):
            return head
        head = child


def is_specific(head: Token, tokens: Collection[Token], *, is_generic: bool = False) -> bool:
    """Return whether a phrase names something that is worth knowing, unlike "a great time" or "my best". Only `tokens`
    count. `is_generic`: "the" may stand before a kind of thing, as in "I play the oboe"."""
    noun = find_meant_noun(head)
    if noun not in tokens:
        return False
    if noun.pos in ("VERB", "AUX"):
        objects = [child for child in noun.find_children(*OBJECTS, "prep") if child in tokens]
        return is_specific(objects[0], tokens) if objects else noun.tag == "VBG" and noun.lemma in SOLITARY_VERBS
    if noun.pos in ("PRON", "DET", "ADJ", "ADV", "INTJ", "PART", "SCONJ") or noun.lower in ALWAYS_VAGUE_NOUNS:
        return noun.pos in ("ADJ", "ADV") and noun.text != noun.lower
    shortened = noun.lower.rstrip(noun.lower[-1]) + noun.lower[-1]  # "himmm"
    if shortened != noun.lower and (shortened in VAGUE_NOUNS or shortened in UNCLEAR_WORDS):
        return False
    is_known = (
        noun.lemma in WORK_NOUNS
        or noun.lower in FAMILIAR_THINGS
        or is_possession(noun.lower)
        or noun.text != noun.lower
    )
    is_last = all(token.index <= noun.index for token in tokens)
    if [child.lower for child in noun.children] == ["the"] and is_last and not is_known and not is_generic:
        return False  # "I finished the game" doesn't say which.
    if noun.lower not in VAGUE_NOUNS or noun.text != noun.lower:
        return noun.pos != "NUM" or (noun.lower != "one" and bool(noun.children))
    return any(is_specific(child, tokens) for child in noun.find_children("compound", "nummod", "acl", "relcl"))


def find_measure(clause: Clause, words: Sequence[Token]) -> str | None:
    """Return what a clause gives an amount of: "mg sertraline" for "I take 50 mg of sertraline". Another amount of the
    same is a change. The number in "a 5-year-old son" and in "Fallout 4" is none."""
    amounts = [
        token for token in words
        if token.lower in ("once", "twice")
        or (token.pos == "NUM" and (token.head > token.index or token.child("nmod", "quantmod")))
    ]  # fmt: skip
    if not amounts or clause.verb.lemma in TASTE_VERBS or words[0].lower in ("a", "an", "the"):
        return None
    if any(token.lower in ("more", "another", "other", "extra", "new") for token in words):
        return None
    nouns = (
        token for token in words if token not in amounts and token.pos in ("NOUN", "PROPN", "ADJ", "VERB", "SYM", "X")
    )
    lemmas = [token.lemma for token in nouns if token.lower != "times"]
    measure = " ".join([lemma for lemma in lemmas if lemma not in ("day", "daily")] or lemmas)
    return measure[:_MAX_MEASURE_CHARACTERS] or None
