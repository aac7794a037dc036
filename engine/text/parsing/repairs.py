"""Correct the parses that the small model gets wrong most often, where the vocabulary knows better."""

from collections.abc import Sequence

from engine.text.english import read_words
from engine.text.facts.vocabulary import TRAITS
from engine.text.parse_tree import Token, join_tokens
from engine.text.parsing.vocabulary import HUMAN_VERBS, LASTING_ADJECTIVES, TASTE_VERBS

_BEFORE_NOUN = read_words("words.repairs.before_noun")
_BE = read_words("words.repairs.be")


def repair_parse(tokens: Sequence[Token]) -> None:
    """Change the labels and heads of a sentence's tokens, which have no children yet."""
    for token in tokens:
        if token.lower in _BE:
            _repair_description(tokens, token)
        if token.lower == "'s" and token.is_verb and _is_perfect(tokens, token):
            token.lemma, token.dep = "have", "aux"
        if token.lower in HUMAN_VERBS and token.tag in ("NN", "VB") and tokens[token.index - 1].lower == "and":
            _repair_second_verb(tokens, token)
        before = [each.lower for each in tokens[max(0, token.index - 2) : token.index]]
        is_last = token is tokens[-1] or tokens[token.index + 1].pos in ("PUNCT", "CCONJ", "ADV", "ADP", "SCONJ")
        is_misread = token.tag in ("VB", "VBN", "VBP") or (token.tag == "JJ" and token.dep in ("advcl", "advmod"))
        if is_misread and is_last and not _BEFORE_NOUN.isdisjoint([*before[-1:], " ".join(before)]):
            head = tokens[token.index - 1]  # A food was taken for a verb.
            if head.lower == "to":
                _attach(head, head.index - 1, "prep", "ADP", "IN")
            if token.index not in (head.head, token.head):
                _attach(token, head.index, "pobj" if head.lower == "to" else "dobj", "NOUN", "NN")


def _repair_second_verb(tokens: Sequence[Token], word: Token) -> None:
    """Make a verb of the "work" in "I live in Porto and work at Acme"."""
    verb = next((each for each in tokens[: word.index][::-1] if each.is_verb), None)
    following = tokens[word.index + 1] if word is not tokens[-1] else word
    if (
        verb
        and verb.tag == "VBP"
        and verb.lemma not in TASTE_VERBS
        and following.pos in ("ADP", "DET", "PROPN")
        and word.dep == "conj"
    ):
        _attach(word, verb.index, "conj", "VERB", "VBP")
        following.head = word.index if following.pos == "ADP" else following.head


def _is_perfect(tokens: Sequence[Token], auxiliary: Token) -> bool:
    """Return whether "'s" stands for "has"."""
    verb = tokens[auxiliary.head]
    has_object = any(each.head == verb.index < each.index and each.dep in ("dobj", "ccomp") for each in tokens)
    has_been = any(each.lower in ("been", "got", "had") for each in tokens[auxiliary.index : verb.index + 1])
    return auxiliary.dep in ("aux", "auxpass") and (
        has_been or (verb.tag == "VBN" and (has_object or auxiliary.dep == "aux"))
    )


def _repair_description(tokens: Sequence[Token], verb: Token) -> None:
    """Make a trait the complement of the "to be" before it."""
    start = verb.index + 1 + (verb is not tokens[-1] and tokens[verb.index + 1].dep == "neg")
    for words in (tokens[start : start + size] for size in (3, 2, 1) if start + size <= len(tokens)):
        following = tokens[words[-1].index + 1] if words[-1] is not tokens[-1] else None
        text = join_tokens(words).lower()
        is_trait = text in TRAITS and (following is None or following.pos not in ("NOUN", "PROPN", "ADJ"))
        if not (is_trait or (text in LASTING_ADJECTIVES and following and following.lower in ("to", "of", "in"))):
            continue
        if (head := tokens[tokens[verb.head].head if verb.dep == "case" else verb.head]) in words:
            _attach(verb, verb.index if head.head == head.index else head.head, head.dep, "AUX", "VBP")
            verb.lemma, verb.tag = "be", "VBZ" if verb.lower.endswith("s") else "VBP"
        elif verb.dep in ("aux", "auxpass", "case"):
            return
        for token in tokens:
            if tokens[token.head] in words and token is not verb and not (token is following and token.dep == "prep"):
                token.head, token.dep = verb.index, "nsubj" if token.dep in ("poss", "nsubjpass") else token.dep
        for word in words:
            _attach(word, words[-1].index, "amod", "ADJ", "JJ")
        _attach(words[-1], verb.index, "acomp", "ADJ", "JJ")
        return


def _attach(token: Token, head: int, dependency: str, pos: str, tag: str) -> None:
    token.head, token.dep, token.pos, token.tag = head, dependency, pos, tag
